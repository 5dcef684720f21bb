"""A test file with each of pytest's outcomes, for test_pytest_reports.py. Many are meant to fail."""

import logging
import sys
import unittest

import pytest


@pytest.fixture
def bad_setup():
    raise OSError("setup")


@pytest.fixture
def bad_teardown():
    yield
    raise OSError("teardown")


@pytest.fixture
def skipping():
    pytest.skip("in a fixture")


def test_passes(zookeeper, record_property):
    record_property("answer", 42)


@pytest.mark.skip(reason="by a marker")
def test_skip_marker(zookeeper):
    pass


@pytest.mark.skipif("sys.maxsize", reason="by a condition")
def test_skip_condition(zookeeper):
    pass


def test_skip_call(zookeeper):
    pytest.importorskip("no_such_module")


def test_skip_in_a_fixture(zookeeper, skipping):
    pass


@pytest.mark.parametrize("number", [1, 2], ids=["one", "zwei ü"])
def test_fails(zookeeper, number):
    sys.stdout.write("out\n")
    sys.stderr.write("err\n")
    logging.getLogger("own").warning("log")
    assert number == 1


def test_setup_error(zookeeper, bad_setup):
    pass


def test_missing_fixture(zookeeper, missing):
    pass


def test_teardown_error(zookeeper, bad_teardown):
    pass


def test_failure_and_teardown_error(bad_teardown, zookeeper):
    pytest.fail("call")


@pytest.mark.xfail(reason="known")
@pytest.mark.parametrize("holds", [False, True])
def test_xfail(zookeeper, holds):
    assert holds


@pytest.mark.xfail(strict=True)
def test_strict_xpass(zookeeper):
    pass


@pytest.mark.xfail(raises=KeyError)
def test_xfail_with_another_error(zookeeper):
    raise OSError("call")


@pytest.mark.xfail(run=False)
def test_xfail_that_does_not_run(zookeeper):
    raise OSError("call")


def test_xfail_call(zookeeper):
    pytest.xfail("imperative")


@pytest.mark.parametrize("ending", ["passes", "fails", "skips"])
def test_subtests(zookeeper, subtests, ending):
    for number in range(3):
        with subtests.test("case", number=number):
            if number == 1 and ending != "passes":
                (pytest.fail if ending == "fails" else pytest.skip)("subtest")


@pytest.mark.usefixtures("zookeeper")
class TestCase(unittest.TestCase):
    def test_fails(self):
        self.fail("call")

    def test_skips(self):
        self.skipTest("unittest")

    def test_subtest(self):
        with self.subTest(number=1):
            self.fail("subtest")


class TestTeardownOfAnotherTestsFixture:
    @pytest.fixture(scope="class")
    @classmethod
    def shared(cls):
        yield
        raise OSError("class teardown")

    def test_without_servers(self, shared):
        pass

    def test_with_servers(self, zookeeper):
        pass


def test_stops_pytest(zookeeper):
    pytest.exit("enough", 7)


def test_never_runs(zookeeper):
    pass
