"""These tests run the examples of docs/guides/term-project.md in a student's own folder."""

from tests.docs.pages import blocks
from tests.lab.testing.student_folder import new_folder, run_pytest

EXAMPLES = [block.text for block in blocks("docs/guides/term-project.md") if block.kind == "python"]


def test_the_examples_end_as_the_page_says(tmp_path):
    counter, register = EXAMPLES
    without_sync = register.replace('client.sync("/x")', "").replace("test_register", "test_without_sync")
    (new_folder(tmp_path) / "test_manual.py").write_text("\n".join([counter, register, without_sync]))

    failures = run_pytest(tmp_path, "test_manual.py", "--zookeeper", "simulated")

    assert "AssertionError" in failures["test_counter"]
    assert failures["test_register"] is None
    assert "violated" in failures["test_without_sync"]
