"""This module is a second pytest process, which collects one test file and forks for each run of a test.

A seed repeats exactly only in a new interpreter: virtual time must begin before the test's imports, and
PYTHONHASHSEED must fix the order of sets. A fork for each run is cheap, and leaves no state or memory behind.

Standard input has one JSON line with the settings, and then one for each run. Each run is answered with one
JSON line on standard output, or with an empty line if it has died. Only the user's process passes the reports
on to its plugins.
"""

import faulthandler
import gc
import json
import os
import pdb
import shutil
import sys
import tempfile
import threading
import traceback
from collections.abc import Generator, Mapping
from contextlib import suppress
from functools import partial
from itertools import takewhile
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any, NoReturn

import pytest
from _pytest._code.code import ReprEntryNative

from lab.pytest_plugin.own_modules import hide_project, hide_tool_frames
from lab.pytest_plugin.runner import measured_lines
from lab.pytest_plugin.runner.failure_text import failure_text
from lab.pytest_plugin.runner.run_request import SERVER_PLUGIN, RunRequest, add_section
from lab.pytest_plugin.runner.run_supervision import supervise
from lab.simulated.__main__ import begin

if TYPE_CHECKING:
    from lab.pytest_plugin.runner.single_run import SingleRun

# Options that concern only the user's own pytest process, including those of common plugins.
_NEUTRAL_OPTIONS = {
    **dict.fromkeys(("usepdb", "trace", "lf", "stepwise", "pyargs"), False),
    **dict.fromkeys(("numprocesses", "timeout"), 0),
    "reruns": None,  # with any number, pytest-rerunfailures reports a failure only after the teardown
    "dist": "no",
    "log_file": os.devnull,
    "zookeeper": "simulated",  # until the tests run, so that the servers are not checked a second time
    "zookeeper_processes": "imitated",
}
# pytest-randomly would replace the run's seed with its own, and we record the exceptions of threads.
_UNWANTED_PLUGINS = ("randomly", "pytest_randomly", "threadexception")
# The hooks through which plugins tell a terminal, an editor or a file about the tests.
_REPORTING_HOOKS = (
    "pytest_collectreport",
    "pytest_runtest_logstart",
    "pytest_runtest_logreport",
    "pytest_runtest_logfinish",
    "pytest_report_teststatus",
    "pytest_exception_interact",
)
_NO_DEBUGGER = "a debugger cannot stop in a test that uses the fixture zookeeper: use print and the replay"
_NOT_FOUND_AGAIN = (
    b"A second collection did not find the test. If a file was edited during this run, run pytest again. "
    b"Otherwise give the test a constant id.\n"
)
_OBJECTS_PER_COLLECTION = 100_000  # a run is short, and most of its objects stay
_COLLECTION_S = 300
_CLEAN_UP_S = 30
_START_THREAD = threading.Thread.start
_HAS_REPLIED = 97  # an exit status that a test's own os._exit is unlikely to have


class _RunServer:
    """The plugin that replaces pytest's loop over the tests. ``run`` exists in a fork."""

    run: SingleRun

    def __init__(self) -> None:
        self.__name__ = SERVER_PLUGIN
        self._pid = os.getpid()
        self._pytest_pid = os.getppid()
        self._requests = os.fdopen(os.dup(0), encoding="utf-8")
        self._replies = os.fdopen(os.dup(1), "w", encoding="utf-8")
        self._log = os.dup(2)
        os.dup2(2, 1)
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # a test must not read our requests, or wait for them
        faulthandler.dump_traceback_later(_COLLECTION_S, exit=True, file=self._log)
        self.settings = json.loads(self._requests.readline())
        if not self.settings["has_safe_path"]:  # a script that the test starts imports from its own folder
            del os.environ["PYTHONSAFEPATH"]
        os.environ.update(_proxy_setting(sys.platform, os.environ))
        self._folder = Path(self.settings["folder"], "run")
        self._reports: list[pytest.TestReport] = []
        self._measurement = self.settings["coverage"] and measured_lines.prepare(self.settings["coverage"])

        is_simulated = not self.settings["hosts"]
        if is_simulated:
            begin(0)
        # These modules import kazoo, which must find the virtual clocks.
        from lab.pytest_plugin.failures import Failures
        from lab.pytest_plugin.plain_clients import Redirection
        from lab.pytest_plugin.runner.blocking_calls import BlockingCalls
        from lab.pytest_plugin.runner.green_threads import separate_children
        from lab.pytest_plugin.runner.imported_clients import ImportedClients
        from lab.pytest_plugin.runner.single_run import SingleRun

        self._blocking = BlockingCalls(lambda message: self._failures.refuse(message), is_simulated)
        self._failures: Failures = Failures()
        self._imported = ImportedClients(self.settings["hosts"])
        self._redirection = Redirection(self._imported, self._blocking, self._failures.add)
        self._new_run = partial(
            SingleRun, hash_seed=self.settings["hash_seed"], blocking=self._blocking, failures=self._failures
        )
        self._separate_children = separate_children
        hide_tool_frames()
        sys.path[:] = self.settings["path"]
        self._restore_project = hide_project()
        # A child that multiprocessing spawns imports the main module, and the user's path may lack this one.
        sys.modules["__main__"] = ModuleType("__main__")

    @pytest.hookimpl(wrapper=True)
    def pytest_cmdline_main(self, config: pytest.Config) -> Generator[None, object, object]:
        config.args = [_argument_for(Path(self.settings["file"]), config.invocation_params.dir)]
        vars(config.option).update(_NEUTRAL_OPTIONS, basetemp=self._folder / "pytest")
        for name in _UNWANTED_PLUGINS:
            config.pluginmanager.set_blocked(name)
        if not self.settings["hosts"]:
            # Plugins start threads that wait on sockets, which would stop virtual time. No run needs them.
            threading.Thread.start = lambda thread: None if thread.daemon else _START_THREAD(thread)  # type: ignore[method-assign, assignment]
        return (yield)

    @pytest.hookimpl(tryfirst=True)
    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        """Collect only the test's file, even if the argument is a folder."""
        is_needed = Path(self.settings["file"]).is_relative_to(collection_path)
        return None if is_needed or collection_path.name == "__init__.py" else True

    def pytest_plugin_registered(self, plugin: object, manager: pytest.PytestPluginManager) -> None:
        """Take the reporting hooks from a plugin. The session and subtests use them to decide outcomes."""
        if plugin is self or manager.get_name(plugin) in ("session", "subtests"):
            return
        for name in _REPORTING_HOOKS:
            with suppress(ValueError):  # the plugin does not have this hook
                getattr(manager.hook, name)._remove_plugin(plugin)  # noqa: SLF001

    @pytest.hookimpl(tryfirst=True)
    def pytest_collection(self) -> None:
        threading.Thread.start = _START_THREAD  # type: ignore[method-assign]
        pdb.set_trace = lambda *_, **__: self._failures.refuse(_NO_DEBUGGER)  # breakpoint() calls it

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.failed:
            os.write(self._log, report.longreprtext.encode())

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> NoReturn:
        try:
            session.config.option.zookeeper = self.settings["zookeeper"]
            self._imported.retire(self._failures.refuse)
            self._blocking.handlers.clear()
            faulthandler.cancel_dump_traceback_later()
            self._serve({item.nodeid.partition("::")[2]: item for item in session.items})
        except Exception:  # noqa: BLE001 (the user's process shows the log)
            os.write(self._log, traceback.format_exc().encode())
        finally:
            if os.getpid() == self._pid:
                with suppress(OSError):  # a surviving fork has the pipe too, so pytest may see no end of file
                    print(file=self._replies, flush=True)
            os._exit(0)  # other plugins must not write their reports a second time

    def _serve(self, items: dict[str, pytest.Item]) -> None:
        gc.freeze()
        gc.set_threshold(_OBJECTS_PER_COLLECTION)
        for line in self._requests:
            request = RunRequest(**json.loads(line))
            if (item := items.get(request.test.partition("::")[2])) is None:
                os.write(self._log, _NOT_FOUND_AGAIN)
                return
            self._folder.mkdir(exist_ok=True)
            self._empty_log()
            if not hasattr(os, "fork"):
                self._run_and_exit(item, request)
            status = supervise(partial(self._run_and_exit, item, request), self._folder, self._pytest_pid)
            shutil.rmtree(self._folder, ignore_errors=True)
            if status != _HAS_REPLIED:
                return

    def _empty_log(self) -> None:
        """Remove pytest's header and the output of earlier runs, so that a report shows only its own run."""
        sys.stdout.flush()
        os.ftruncate(self._log, 0)
        os.lseek(self._log, 0, os.SEEK_SET)  # on Windows, an inherited file does not append

    def _run_and_exit(self, item: pytest.Item, request: RunRequest) -> NoReturn:
        # A loop that never lets another green thread run also stops eventlet's timers.
        real_limit_s = request.limit_s + (_CLEAN_UP_S if request.hosts else 0)
        faulthandler.dump_traceback_later(real_limit_s, exit=True, file=self._log)
        tempfile.tempdir = str(self._folder)
        self._item = item
        if request.hosts and hasattr(os, "fork"):
            self._separate_children()
        if self._measurement:
            self._measurement.start()
        self.run = self._redirection.destination = self._new_run(request, abandon=self._abandon)
        try:
            item.ihook.pytest_runtest_protocol(item=item, nextitem=None)
        except pytest.exit.Exception as stop:
            self._reply_and_exit(exit=[stop.msg, stop.returncode])
        self._reply_and_exit()

    def _abandon(self, failure: BaseException) -> NoReturn:
        def fail() -> NoReturn:
            raise failure

        phases: Any = ("setup", "call", "teardown")
        ended = sum(type(report) is pytest.TestReport for report in self._reports)  # subtests have a subclass
        call = pytest.CallInfo.from_call(fail, phases[ended])
        self._reports.append(self._item.ihook.pytest_runtest_makereport(item=self._item, call=call))
        self._reply_and_exit()

    def _reply_and_exit(self, **reply: object) -> NoReturn:
        self.run.close()
        faulthandler.cancel_dump_traceback_later()
        if self._measurement:
            reply["measured"] = measured_lines.finish(self._measurement)
        self._restore_project()
        config = self._item.config
        failed = next((report for report in self._reports if report.failed), None)
        for title, text in self.run.outputs if failed else ():
            add_section(failed, title, text)
        if failed and self.run.exits:
            _begin_with(failed, "\n".join(self.run.exits))
        reply["exits"] = self.run.exits
        reply["imitated"] = self.run.imitated
        serialize = config.hook.pytest_report_to_serializable
        reply["reports"] = [serialize(config=config, report=report) for report in self._reports]
        reply["replay"] = self.run.write_replay(failure_text(failed)) if failed else ""
        print(json.dumps(reply, default=str), file=self._replies, flush=True)
        os._exit(_HAS_REPLIED)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        config = self._item.config
        config.hook.pytest_report_teststatus(report=report, config=config)  # a failed subtest fails its test
        self._reports.append(report)
        if report.failed and type(report) is pytest.TestReport:
            self.run.note_failure()

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> Generator[None]:
        with self.run.setup(item):
            return (yield)

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None]:
        with self.run.call(item):
            return (yield)

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_teardown(self, item: pytest.Item) -> Generator[None]:
        with self.run.teardown(item):
            return (yield)


def _proxy_setting(platform: str, variables: Mapping[str, str]) -> dict[str, str]:
    """Return the variable that keeps urllib from asking macOS for proxies, which can crash a fork."""
    has_own = any(value and name.lower().endswith("_proxy") for name, value in variables.items())
    return {"no_proxy": "*"} if platform == "darwin" and not has_own else {}


def _argument_for(file: Path, working_directory: Path) -> str:
    """Return a path that leads pytest to ``file``. pytest refuses an argument with a square bracket."""
    if "[" not in str(file):
        return str(file)
    parts = Path(os.path.relpath(file, working_directory)).parts
    return str(Path(*takewhile(lambda part: "[" not in part, parts)))


def _begin_with(report: Any, text: str) -> None:
    """Put ``text`` at the top of a failure's report, and into its line of pytest's summary."""
    if chain := getattr(report.longrepr, "chain", None):
        entries = chain[0][0].reprentries
        chain[0][0].reprentries = [ReprEntryNative([f"{text}\n"]), *entries]
        if crash := report.longrepr.reprcrash:
            crash.message = f"{text}\n{crash.message}"
    else:
        report.longrepr = f"{text}\n{report.longrepr}"


def _would_debugger_hang() -> bool:
    """Return whether pydevd, the debugger of VS Code and PyCharm, would follow a run's fork and hang there.

    It starts its threads inside ``os.fork``, where the locks are green. In its gevent mode it has real locks.
    """
    follows_forks = hasattr(os, "fork") and "pydev" in os.fork.__module__
    settings = sys.modules.get("_pydevd_bundle.pydevd_constants")
    return follows_forks and not getattr(settings, "SUPPORT_GEVENT", False)


def main() -> int:
    """Serve runs until standard input ends, and return the exit status."""
    if _would_debugger_hang():
        print(_NO_DEBUGGER, file=sys.stderr)
        return 0  # the missing reply fails the test, and a debugger would stop at another status
    server = _RunServer()
    return pytest.main([*server.settings["arguments"], "--capture=sys"], plugins=[server])


if __name__ == "__main__":
    sys.exit(main())
