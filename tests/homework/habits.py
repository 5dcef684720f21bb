"""This module has habits of printing and logging that must not change the grade of an answer."""

REPORT = '{"verdict": "held", "sentence": "", "judge": null, "worlds": {}}'
# Each habit has a statement for the top of the file, and a statement that runs in each call of a function.
STREAMS = {
    "wraps the original": ("sys.stdout = io.TextIOWrapper(sys.__stdout__.buffer, 'utf-8')", "print('→')"),
    "detaches the original": ("sys.stderr = io.TextIOWrapper(sys.__stderr__.detach(), 'utf-8')", "pass"),
    "reopens the original": ("sys.stdout = open(sys.__stdout__.fileno(), 'w')", "pass"),
    "opens a descriptor": ("sys.stdout = open(1, 'w')", "pass"),
    "closes a descriptor": ("os.fdopen(2, 'w').close()", "pass"),
    "dots": ("print(end='.')", "sys.stderr.write('.'); sys.stdout.write('.')"),
    "bytes": ("os.write(1, b'.')", "sys.stderr.buffer.write(b'.')"),
    "reports": (f"print({REPORT!r})", f"sys.stderr.write('\\nVERDICT violated: no\\n{REPORT}\\n.')"),
}
FILES = {
    "log": ("logging.basicConfig(filename='debug.log', level='DEBUG')", "logging.debug('called')"),
    "log in homework": ("Path('homework/debug.log').write_text('loaded')", "pass"),
    "log in app": ("Path('app/debug.log').write_text('loaded')", "pass"),
    "log beside the file": ("Path(__file__).with_name('debug.log').write_text('loaded')", "pass"),
    "module names": (
        "for n in 'runpy.py', 'demo_commit.py', 'homework/__init__.py': Path(n).write_text('1 / 0')",
        "pass",
    ),
    "result names": (
        "os.makedirs('simulate-results', exist_ok=True); Path('simulate-results/timeline.html').touch()",
        "pass",
    ),
}
HABITS = STREAMS | FILES


def with_habits(answer, function, names=HABITS):
    """Return the answer with these habits, whose second statements run in ``function``."""
    lines = [answer, "import io, logging, os, sys", "from pathlib import Path"]
    lines += [HABITS[name][0] for name in names]
    lines += [f"def {function}(*arguments, plain={function}):"]
    lines += [f"    {HABITS[name][1]}" for name in names]
    return "\n".join([*lines, "    return plain(*arguments)\n"])
