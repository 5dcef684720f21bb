"""This pytest plugin decides which tests share a process, and in which order the groups of tests start."""

import gc
import importlib
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import pytest
from xdist.scheduler import LoadScopeScheduling

from tests.parts import chosen_part, is_fast_run

# The tests of a group run in one process, to share an image build, demo runs or five workers. Any other file
# is a group of its own.
_TOGETHER = {
    "containers": ("tests/k8s/containers/", "tests/k8s/test_image.py"),
    "workers": ("tests/app/worker/",),
    "pods": ("tests/app/demo/test_pods",),
    "demos on real servers": (
        "tests/app/demo/test_default_runs.py",
        "tests/app/demo/test_interruption.py",
        "tests/app/demo/test_narration.py",
        "tests/app/demo/test_on_real_servers.py",
        "tests/app/demo/test_traces.py",
        "tests/app/demo/test_without_the_lab.py",
        "tests/lab/simulated/test_differential.py",
        "tests/app/zookeeper/test_ipv6.py",
        "tests/app/zookeeper/test_link.py",
    ),
    "classroom lesson": tuple(
        f"tests/app/classroom/live/test_{name}.py" for name in ("lesson", "one_lesson", "phone", "voting")
    ),
    "classroom": ("tests/app/classroom/live/",),
    "page": ("tests/app/web/page/",),
    # A browser optimises Python's WebAssembly once, which takes several seconds.
    "homework on the site": tuple(
        f"tests/browser/test_{name}.py"
        for name in ("site", "workbench", "second_attempt", "drafts", "translated")
    ),
    "lab on the site": tuple(
        f"tests/browser/test_{name}.py" for name in ("lab", "serving", "offline", "models")
    ),
    "tests/docs/commands": ("tests/docs/test_commands.py", "tests/docs/test_expected_output.py"),
    "replays": ("tests/app/viewer/replay/",),
}
# The fast tests that need real servers share one ensemble.
_FAST_TOGETHER = {
    "workers": (
        "tests/app/worker/",
        "tests/app/zookeeper/test_link.py",
        "tests/app/zookeeper/test_client.py",
        "tests/app/demo/test_options.py",
        "tests/app/demo/test_show_znode.py",
    )
}
# The slowest groups start first, so that the other processes do not wait for them at the end. Groups that
# mostly wait alternate with groups that compute, so that no core is idle. A folder stands for its files.
_LONGEST = (
    "containers",
    "workers",
    "homework on the site",
    "lab on the site",
    "demos on real servers",
    "tests/homework/grading/test_full_marks.py",
    "tests/browser/test_course.py",
    "classroom lesson",
    "tests/released/test_manual.py",
    "tests/proof/simulation/test_workloads.py",
    "tests/proof/bench/test_bench.py",
    "classroom",
    "tests/browser/",
    "pods",
    "page",
    "tests/proof/matrix/test_matrix.py",
    "tests/proof/mutation/test_mutation.py",
    "tests/lab/test_up.py",
    "tests/homework/",
    "tests/lab/real_servers/test_ensemble.py",
    "tests/app/demo/test_course_modules.py",
    "tests/docs/",
    "tests/lab/",
    "tests/scripts/",
    "tests/repository/",
    "tests/released/",
    "tests/proof/chaos/test_chaos.py",
    "replays",
    "tests/proof/simulation/",
    "tests/app/jobs/test_on_dask.py",
    "tests/app/demo/",
    "tests/k8s/",
    "tests/app/jobs/pictures/test_image_limits.py",
    "tests/app/viewer/",
    "tests/app/web/",
)


def group_of(node_id: str, config: pytest.Config) -> str:
    """Return the name of the group to which a test belongs."""
    file = node_id.partition("::")[0]
    groups = [*(_FAST_TOGETHER.items() if is_fast_run(config) else ()), *_TOGETHER.items()]
    return next((group for group, files in groups if file.startswith(files)), file)


class _Groups(LoadScopeScheduling):  # type: ignore[misc]  # pytest-xdist has no types
    """A scheduler that keeps the tests of a group in one process, so that they share servers."""

    def _split_scope(self, nodeid: str) -> str:
        return group_of(nodeid, self.config)

    def remove_node(self, node: Any) -> str | None:
        """Return the test that has ended this process, and give only the tests after it to the others.

        pytest-xdist would queue the finished groups again too, and then wait for ever for their results.
        """
        groups = self.assigned_work[node]
        pending = [test for tests in groups.values() for test, is_done in tests.items() if not is_done]
        self.assigned_work[node] = remaining = {}
        for test in pending[1:]:
            remaining.setdefault(self._split_scope(test), {})[test] = False
        super().remove_node(node)
        return pending[0] if pending else None


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> _Groups:
    """Return the group scheduler.

    The mark of --dist loadgroup has no effect with this version of pytest, which makes node ids itself.
    """
    return _Groups(config, log)


@pytest.hookimpl(wrapper=True)
def pytest_collection(session: pytest.Session) -> Iterator[None]:
    """Pause the garbage collector while collecting: none of the thousands of tests becomes garbage."""
    gc.disable()
    try:
        _import_own_share(session.config)
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


def _import_own_share(config: pytest.Config) -> None:
    """Import every nth test file, so that the processes of a first run do not all compile the same files."""
    worker = getattr(config, "workerinput", None)
    if worker is None or config.args != config.getini("testpaths") or chosen_part(config) != "all":
        return
    files = sorted(config.rootpath.glob("tests/**/test_*.py"))
    for file in files[int(worker["workerid"].removeprefix("gw")) :: worker["workercount"]]:
        with suppress(Exception, pytest.skip.Exception):  # the collection then reports it
            importlib.import_module(".".join(file.relative_to(config.rootpath).with_suffix("").parts))


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Sort the tests so that the slowest groups start first, if several processes run them."""
    if not hasattr(config, "workerinput"):
        return

    def rank(item: pytest.Item) -> int:
        group = group_of(item.nodeid, config)
        return next((index for index, name in enumerate(_LONGEST) if group.startswith(name)), len(_LONGEST))

    items.sort(key=rank)
