"""This is a small demo to copy. It shows that a cache without invalidation returns stale values.

Run it with ``python -m lab demo cache``. docs/teaching/course-modules.md explains how to write a demo.
"""

from functools import partial

from app.checker.demo_checks import judge_registers
from app.demo.demo_run import Demo, exit_process, run_demo
from app.demo.stage import Stage

PATH = "/greeting"


def opening(stage: Stage) -> Stage:
    """Create the znode. The result is passed to :func:`play`."""
    stage.client.create(PATH)  # the path is below this run's own root, which is removed after the run
    return stage


def play(stage: Stage, protocol: str) -> None:
    """Run the act. This is called first with "notes" (the naive version), and then with "full"."""
    stage.perform(bob_reads_after_ada, stage)


def bob_reads_after_ada(stage: Stage) -> None:
    """Let Ada write twice, and let Bob read after each write."""
    use_cache = stage.protocol == "notes"
    bobs_client = stage.session()
    cache: dict[str, str] = {}
    if use_cache:
        stage.story.act("Naive version: Bob keeps the first value that he reads in a cache")
    else:
        stage.story.act("Correct version: Bob asks ZooKeeper for every read")

    def read() -> str:
        if use_cache and PATH in cache:
            return cache[PATH]
        bobs_client.sync(PATH)  # without this, a server that lags behind could return an old value
        data, _ = bobs_client.get(PATH)
        cache[PATH] = data.decode()
        return cache[PATH]

    key = stage.key(PATH)
    for _ in range(2):
        greeting = stage.unique("hello")  # the checker needs every written value to be unique
        stage.write("ada", key, greeting, partial(stage.client.set, PATH, greeting.encode()))
        value = stage.read("bob", key, read)
        stage.story.say(f"Ada writes {greeting}. Then Bob reads {value}.")


DEMO = Demo(
    name="cache",
    program="demo_cache.py",
    claim="Show that a cache without invalidation returns old values.",
    guarantee="linearizable",
    opening=opening,
    play=play,
    judge=judge_registers,
)

if __name__ == "__main__":
    exit_process(run_demo(DEMO, None))
