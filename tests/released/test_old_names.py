"""These tests check that the old name of a module, function, class or member behaves as it did."""

import importlib
import importlib.util
import inspect
import io
import pickle
import pydoc
import re
import shutil
import subprocess
import sys
import warnings
from pathlib import Path
from unittest import mock

import pytest

from app import compat
from app._old_names import _Alias, old_name_of
from app.checker.check_all_models import Finding
from app.consistency.engine import transactions
from app.consistency.primary_backup import Primary
from app.demo.console_output import Story
from app.demo.demo_run import Demo
from app.jobs.checksummed_files import ByteSlice
from app.mapreduce.master import result_retention
from app.mapreduce.uploads import UploadAdmission
from tests.commands import ROOT
from tests.released import modules_that_use

pytestmark = pytest.mark.filterwarnings("ignore:.* old name:DeprecationWarning")


@pytest.mark.parametrize(
    ("name", "today"),
    [
        ("app.zk", "app.zookeeper.client"),
        ("app.paths", "app.zookeeper.paths"),
        ("app.cluster.guest_words", "app.cluster.messages"),
        ("app.demo.quorum_variants", "app.demo.quorum_replicas"),
        ("app.demo.remote", "app.demo.remote_participants"),
        ("app.demo.users", "app.demo.primary_backup_group"),
        ("proof.bench.pictures", "proof.bench.image_baseline"),
        ("proof.bench.worker", "proof.bench.worker_speed"),
        *(
            (f"app.consistency.{module}", f"app.consistency.engine.{module}")
            for module in ("disk", "replicas", "transactions")
        ),
    ],
)
def test_a_moved_module_imports_by_its_old_name(name, today):
    sys.modules.pop(name, None)
    assert importlib.import_module(name) is importlib.import_module(today)


def test_every_old_module_name_leads_to_a_module_that_exists():
    assert [old for old, new in compat.MOVED.items() if importlib.util.find_spec(new) is None] == []


@pytest.mark.slow
@pytest.mark.parametrize("name", ["app.look", "proof.power.load", "app.checker.timeline"])
def test_a_moved_command_runs_under_its_old_name(name):
    command = [sys.executable, "-m", name, "--help"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=60, check=False)
    assert (result.returncode, result.stdout.split()[:1]) == (0, ["usage:"])


@pytest.mark.parametrize(
    ("old_module", "old_name", "current_module", "current_name"),
    [
        ("app.jobs.files", "kind_of", "app.jobs.file_type_detection", "kind_of"),
        ("app.checker.verdict", "substance", "app.checker.success_rate", "require_enough_successes"),
        ("app.cluster.nodes", "Slot", "app.cluster.replica_slots", "ReplicaSlot"),
        ("app.web.answers", "careful", "app.web.security_headers", "add_security_headers"),
        ("app.web.actions", "configure", "app.web.config_change", "publish_setting"),
        ("app.web.site", "probe_site", "app.web.health_probes", "create_probe_app"),
    ],
)
def test_a_name_that_moved_to_another_file_is_found_in_its_old_module(
    old_module, old_name, current_module, current_name
):
    found = getattr(importlib.import_module(old_module), old_name)
    assert found is getattr(importlib.import_module(current_module), current_name)


def test_a_split_module_still_refuses_an_unknown_name():
    assert not hasattr(importlib.import_module("app.jobs.files"), "no_such_name")


def test_an_old_method_name_calls_the_current_method():
    assert ByteSlice.of(b"content").is_whole()


def test_a_subclass_may_override_a_method_under_its_old_name():
    class Inverted(ByteSlice):
        def is_whole(self):
            return not super().is_whole()

    assert not Inverted(**ByteSlice.of(b"content").model_dump()).is_intact()


def test_an_old_attribute_name_reads_and_writes_the_current_attribute():
    admission = UploadAdmission(1024, lambda: 0)
    admission.under_way = 3
    assert (admission.in_progress, admission.under_way) == (3, 3)


def test_the_old_names_of_the_exercises_work_if_app_was_not_imported_first():
    command = [sys.executable, "-c", "from docs.exercises.scene import Five, play"]
    subprocess.run(command, cwd=Path(__file__).parents[2], check=True)


def aliases(owner):
    return {old: alias._current for old, alias in vars(owner).items() if isinstance(alias, _Alias)}


def test_every_old_name_in_a_module_leads_to_its_current_name():
    checked = 0
    for module in modules_that_use("with OldNames("):
        for old, current in aliases(type(module)).items():
            assert getattr(module, old) is vars(module)[current], f"{module.__name__}.{old}"
            checked += 1
    assert checked > 350


def test_every_old_member_name_leads_to_a_member_of_its_class():
    checked = 0
    for module in modules_that_use("= old_name_of("):
        source = inspect.getsource(module)
        for cls in filter(inspect.isclass, vars(module).values()):
            for old, current in aliases(cls).items() if cls.__module__ == module.__name__ else ():
                is_set_on_instances = re.search(rf"\bself\.{current}\b", source)
                assert hasattr(cls, current) or current in cls.__annotations__ or is_set_on_instances, old
                checked += 1
    assert checked > 80


def import_again(name):
    sys.modules.pop(name, None)
    return __import__(name)


@pytest.mark.parametrize(
    ("use", "current"),
    [
        (lambda: transactions.forget_old, "delete_expired"),
        (lambda: ByteSlice.of(b"content").is_whole(), "is_intact"),
        (lambda: result_retention.RetentionLimits(1, most_bytes=2), "max_bytes"),
        (lambda: import_again("app.zk"), "app.zookeeper.client"),
        (lambda: import_again("app.checker.timeline"), "app.viewer"),
        (lambda: importlib.import_module("app.cluster.live_workers").Slot, "replica_slots.ReplicaSlot"),
    ],
)
def test_an_old_name_warns_its_user_of_the_current_name(use, current):
    with pytest.warns(DeprecationWarning, match=f"use .*{current}") as warned:
        use()
    assert [warning.filename for warning in warned] == [__file__]


def test_a_module_of_a_moved_package_is_not_loaded_twice():
    old = importlib.import_module("app.checker.timeline.replay.storyboard")
    assert old is importlib.import_module("app.viewer.replay.storyboard")


def test_patching_an_old_function_name_replaces_the_current_function_for_a_while():
    original = transactions.delete_expired
    with mock.patch("app.consistency.engine.transactions.forget_old") as replacement:
        assert transactions.delete_expired is replacement
    assert transactions.delete_expired is transactions.forget_old is original


def test_assigning_to_an_old_constant_changes_that_constant_alone(monkeypatch):
    before = dict(vars(transactions))
    monkeypatch.setattr(transactions, "TIDY_EVERY", -1)
    assert [name for name, value in vars(transactions).items() if value is not before[name]] == [
        "EXPIRE_EVERY"
    ]


def test_patching_a_name_that_moved_to_another_file_replaces_it_there_for_a_while():
    from app.cluster import replica_slots

    original = replica_slots.ReplicaSlot
    with mock.patch("app.cluster.nodes.Slot") as replacement:
        assert replica_slots.ReplicaSlot is replacement
    assert replica_slots.ReplicaSlot is original


def test_patching_an_old_method_name_on_an_instance_replaces_the_current_method_for_a_while():
    story = Story(io.StringIO(), silent=False, color=False, step=False)
    current = aliases(Story)["passing"]
    with mock.patch.object(story, "passing") as replacement:
        assert getattr(story, current) is replacement
    assert getattr(story, current).__func__ is vars(Story)[current]


def test_a_mixin_may_override_a_method_under_its_old_name():
    class Mixin:
        def drop_the_aborted(self):
            return "overridden"

    class Mine(Mixin, Primary):
        pass

    assert Mine(None, None, None).discard_aborted() == "overridden"


@pytest.mark.parametrize(
    ("module", "old"),
    [("app.consistency.engine.transactions", "forget_old"), ("app.cluster.live_workers", "Slot")],
)
def test_import_star_takes_the_old_names_without_a_warning(module, old):
    names = {}
    with warnings.catch_warnings(action="error"):
        exec(f"from {module} import *", names)
    assert old in names


def test_a_module_with_old_names_is_pickled_by_its_name():
    assert pickle.loads(pickle.dumps(transactions)) is transactions


def test_help_shows_the_parameters_of_a_demo():
    assert re.search(r"Demo\([\s|]*name: str.*judge: .*world: str", pydoc.plain(pydoc.render_doc(Demo)), re.S)


def test_help_does_not_show_the_old_names_of_a_module():
    assert "forget_old" not in pydoc.render_doc(transactions)


class Released:
    def current(self):
        return "released"

    @property
    def size(self):
        return 1

    old = old_name_of("current")
    old_size = old_name_of("size")


def test_super_with_an_old_name_reaches_a_subclass_that_overrides_the_current_name():
    class Middle(Released):
        def current(self):
            return f"middle, {super().current()}"

    class Mine(Middle):
        def old(self):
            return f"mine, {super().old()}"

    assert Mine().current() == "mine, middle, released"


def test_a_subclass_may_override_a_property_under_its_old_name():
    class Mine(Released):
        @property
        def old_size(self):
            return super().old_size + 1

    assert Mine().size == 2


def test_listing_the_members_of_an_object_gives_no_warning():
    with warnings.catch_warnings(action="error"):
        assert dict(inspect.getmembers(Released()))["old_size"] == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    [
        ("-c", "from proof.simulation.worlds import quorum_world"),
        ("-c", "from proof.power import trial"),
        ("-m", "lab.weeks"),
    ],
    ids=" ".join,
)
def test_an_old_module_name_works_as_the_first_import(arguments):
    subprocess.run([sys.executable, *arguments], cwd=ROOT, timeout=60, check=True)


def test_the_gradebook_function_of_release_12_fills_in_scores():
    sheet = b"Identifier,Full name,Grade\nParticipant 1,Ada,\nParticipant 2,Bob,\n"
    result = importlib.import_module("homework.grading.gradebook").filled(sheet, {"1": 80, "3": 5}, None)
    assert (result.sheet, result.absent, result.unknown) == (
        sheet.replace(b"Ada,", b"Ada,80"),
        ["Bob 2"],
        ["3"],
    )


def test_the_similarity_function_of_release_12_yields_pairs():
    source = inspect.getsource(transactions).encode()
    alike = importlib.import_module("homework.grading.alike").alike
    assert list(alike({"ada": source, "bob": source, "eve": b"pass"}, b"")) == [("ada", "bob", 100)]


def test_the_archive_function_of_release_12_unpacks_a_class(tmp_path):
    (tmp_path / "given").mkdir()
    (tmp_path / "given" / "quorum.py").write_text("pass")
    archive = Path(shutil.make_archive(tmp_path / "class", "zip", tmp_path / "given"))
    folder = importlib.import_module("homework.grading.archives").unpacked(archive, tmp_path)
    assert (folder / "quorum.py").read_text() == "pass"


def test_the_site_benchmark_keeps_its_condition_of_release_14():
    assert "firstStep" in importlib.import_module("proof.bench.site_loading").PICTURE_HAS_MOVED


def test_a_pickle_from_before_the_last_fields_of_a_class_gets_their_defaults():
    finding = Finding("held", 1, "a sentence")
    with mock.patch.object(Finding, "__getstate__", return_value=["held", 1, "a sentence", ()]):
        stored = pickle.dumps(finding)
    assert pickle.loads(stored) == finding
