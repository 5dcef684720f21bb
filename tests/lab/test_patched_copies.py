"""These tests check the patcher's advice for an outdated patch, and that a patched copy runs its patch."""

import os
import py_compile
import time

import pytest

from lab import patched_copies
from lab.patched_copies import PatchError, apply, copy_source_tree
from tests.commands import python


def patch_file(path, name, old="VALUE = 1"):
    path.write_text(f"--- a/{name}\n+++ b/{name}\n@@ -1 +1 @@\n-{old}\n+VALUE = 2\n")
    return path


def test_an_outdated_patch_is_refused_with_a_remedy(tmp_path):
    (tmp_path / "module.py").write_text("VALUE = 1\n")
    with pytest.raises(PatchError, match=r"make the same change .*mine.patch.* Keep the text"):
        apply(patch_file(tmp_path / "mine.patch", "module.py", old="EARLIER = 1"), tmp_path)


@pytest.mark.parametrize("end", ["", "\n\n\n", "\n \n"])
def test_the_white_space_at_the_end_of_a_patch_does_not_matter(end, tmp_path):
    (tmp_path / "module.py").write_text("VALUE = 1\nOTHER = 3\n")
    patch = patch_file(tmp_path / "mine.patch", "module.py")
    patch.write_text(patch.read_text().rstrip() + end)
    apply(patch, tmp_path)
    assert (tmp_path / "module.py").read_text() == "VALUE = 2\nOTHER = 3\n"


@pytest.fixture
def copy_of_module(tmp_path, monkeypatch):
    def copy(age_s, mode=py_compile.PycInvalidationMode.TIMESTAMP):
        source = tmp_path / "module.py"
        source.write_text("VALUE = 1\n")
        os.utime(source, (time.time() - age_s,) * 2)
        py_compile.compile(source, invalidation_mode=mode)
        monkeypatch.setattr(patched_copies, "files", lambda _: {"module.py": source})
        return copy_source_tree(tmp_path / "copy", [])

    return copy


def test_an_unchanged_module_of_a_copy_is_not_compiled_again(copy_of_module):
    log = python("-v", "-c", "import module", cwd=copy_of_module(60)).stderr
    assert any("module." in line and ".pyc matches" in line for line in log.splitlines())


@pytest.mark.parametrize("age_s", [0, 60])
@pytest.mark.parametrize("mode", py_compile.PycInvalidationMode)
def test_a_patch_that_keeps_the_size_of_a_file_takes_effect(age_s, mode, copy_of_module, tmp_path):
    tree = copy_of_module(age_s, mode)
    apply(patch_file(tmp_path / "mine.patch", "module.py"), tree)
    assert python("-c", "import module; print(module.VALUE)", cwd=tree).stdout == "2\n"
