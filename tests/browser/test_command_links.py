"""These tests check which commands in the docs get a button, and which page of the site it opens."""

import pytest

from browser.build.command_links import address
from tests.docs.pages import PAGES, commands


@pytest.mark.parametrize(
    ("command", "place"),
    [
        ("make demo", None),
        ("python3 demo_easy_eventual.py", None),
        ("python3 -m app.demo easy", "index.html?demo=easy&seed=7"),
        ("make tour", "index.html?demo=hard&seed=7"),
        ('make demo OPTIONS="easy --simulated"', None),
        ("python3 -m app.demo hard --simulated --seed 5", "index.html?demo=hard&seed=5"),
        (".venv/bin/python -m lab tour hard --weak --r 2", "index.html?demo=hard&seed=7&weak=on&r=2"),
        (".venv/bin/python -m lab demo cache", "index.html?demo=cache&seed=7"),
        ("make homework OPTIONS=quorum", "homework.html?assignment=quorum"),
        ("make homework", "homework.html?assignment=eventual"),
        ("patch -p1 < docs/exercises/clients_id.patch", "break.html?exercise=clients_id"),
        ('make play OPTIONS="docs/exercises/ack_first.txt --compare full"', "break.html?exercise=ack_first"),
        ("make play OPTIONS=docs/exercises/naive_pair.txt", None),
        ("patch -p1 -R < docs/exercises/clients_id.patch", None),
        (".venv/bin/python -m app.demo hard --watch 60", None),
        (".venv/bin/python -m homework collect class --csv grades.csv", None),
        ("kubectl exec -it deployment/zk-app -- python3 demo_easy_eventual.py", None),
        ("docker build -t zk-app:latest .", None),
    ],
)
def test_command_maps_to_the_page_that_runs_it(command, place):
    assert address(command) == place


def test_every_command_of_the_docs_is_understood():
    """No command in the docs makes the build fail, and several of them get a button."""
    found = [address(command) for page in PAGES for command in commands(page)]
    assert sum(place is not None for place in found) > 5
