"""These tests check that each package is locked by hash, and that pip takes no untested release of it."""

import re
import tomllib
from importlib.metadata import requires

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from packaging.version import Version

from tests.conftest import ROOT

STALE = "requirements.lock is stale: make lock"
# Images run Linux. These are the processors of common laptops.
PLACES = [
    {
        "python_version": "3.15",
        "python_full_version": "3.15.0",
        "platform_machine": machine,
        "sys_platform": "linux",
        "platform_system": "Linux",
        "os_name": "posix",
    }
    for machine in ("x86_64", "aarch64")
]


def is_for(place, one):
    return one.marker is None or one.marker.evaluate(place)


def wanted(place):
    """Return the entries of requirements.txt for this platform."""
    lines = (ROOT / "requirements.txt").read_text(encoding="utf-8").splitlines()
    requirements = [Requirement(text) for line in lines if (text := line.partition("#")[0].strip())]
    return [requirement for requirement in requirements if is_for(place, requirement)]


def locked(place):
    """Return the locked version of each package on this platform, by name."""
    text = (ROOT / "requirements.lock").read_text(encoding="utf-8").replace("\\\n", " ")
    found = {}
    for line in text.splitlines():
        if not line.startswith("#"):
            stated, *hashes = line.split("--hash=sha256:")
            requirement = Requirement(stated.strip())
            assert all(re.fullmatch("[0-9a-f]{64}", digest.strip()) for digest in hashes), line
            assert hashes, f"{requirement} has no hash. {STALE}"
            if is_for(place, requirement):
                (version,) = requirement.specifier
                found[canonicalize_name(requirement.name)] = version.version
    return found


@pytest.mark.parametrize(
    "place", PLACES, ids=lambda place: f"{place['python_version']} {place['platform_machine']}"
)
def test_every_transitive_requirement_is_locked(place):
    lock = locked(place)
    pending, seen = wanted(place), set()
    while pending:
        requirement = pending.pop()
        name = canonicalize_name(requirement.name)
        assert name in lock, f"{name} isn't in it for {place}. {STALE}"
        assert requirement.specifier.contains(lock[name], prereleases=True), (
            f"{requirement} is wanted. {STALE}"
        )
        if (name, *requirement.extras) not in seen:
            seen.add((name, *requirement.extras))
            for text in requires(name) or []:
                dependency = Requirement(text)
                extras = requirement.extras or {""}
                if dependency.marker is None or any(
                    dependency.marker.evaluate({**place, "extra": extra}) for extra in extras
                ):
                    pending.append(dependency)


@pytest.mark.parametrize("place", PLACES[::2], ids=lambda place: place["python_version"])
def test_every_locked_package_has_a_pin_or_an_upper_limit(place):
    # pydantic is pinned, and itself pins pydantic-core.
    requirements = [*wanted(place), *map(Requirement, requires("pydantic"))]
    unlimited = set()
    for name, version in locked(place).items():
        major = Version(version).major
        limits = [one.specifier for one in requirements if canonicalize_name(one.name) == name]
        for untested in (f"{major}.9999", f"{major + 1}.0"):
            if all(untested in limit for limit in limits):
                unlimited.add(name)
    assert unlimited == {"certifi"}, "add a pin or an upper limit to requirements.txt"


def test_the_lock_names_no_package_index():
    assert "://" not in (ROOT / "requirements.lock").read_text(encoding="utf-8")


@pytest.mark.parametrize(("name", "breaking_version"), [("werkzeug", "3.2.0"), ("httpx", "1.0.0")])
def test_the_installed_package_excludes_a_release_that_breaks_it(name, breaking_version):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    (declared,) = (one for one in map(Requirement, project["dependencies"]) if one.name.lower() == name)
    tested_version = locked(PLACES[0])[name]
    assert list(declared.specifier.filter([tested_version, breaking_version])) == [tested_version]
