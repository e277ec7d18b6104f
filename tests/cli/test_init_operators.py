"""Adding an operator and removing a leaver take one command each."""

import io

import pytest

from bot.app.factories import database
from bot.cli.init.operators import add_operators
from bot.config.loader import load
from bot.demo.slack.server import LocalSlack
from tests.cli.server import secrets, slack_table
from tests.cli.shell import NODES, SLACK, Shell

ALICE, BOB, CAROL, GUEST = (f"T0LOCAL/U0{name}" for name in ("ALICE", "BOB", "CAROL", "DAVE"))
PEOPLE = f'[people.robert]\naccounts = ["{BOB}"]\nlogins = ["rob"]'
GROUPS = f"""[groups.operators]
people = [
  "{ALICE}",  # Alice
  "robert",
  "{GUEST}",  # Dave
]
[groups.night]
people = ["{BOB}"]
usergroups = ["S0NIGHT"]"""


@pytest.fixture
def configure(tmp_path, monkeypatch):
    monkeypatch.setenv("LC_ALL", "C.UTF-8")
    monkeypatch.setattr("sys.stdin", io.StringIO())

    def configure(*tables):
        shell = Shell(tmp_path).configure(*tables)
        database.upgrade(load(shell.config))
        return shell

    return configure


@pytest.mark.parametrize(
    "group",
    [
        "",
        "[groups.operators]",
        "[groups.operators]\npeople = []",
        '[groups.operators]\npeople = ["robert"]  # the team',
        '[groups.operators]\npeople = [  # the team\n  "robert"  # no comma\n]',
        '[groups]\noperators = { people = ["robert"] }',
    ],
)
def test_operator_is_added_to_the_others(configure, group):
    shell = configure(SLACK, NODES, PEOPLE, group)
    assert add_operators(shell.config, {CAROL: "Carol (@carol)"})
    assert load(shell.config).groups["operators"].people == ({CAROL, "robert"} if "robert" in group else {CAROL})
    assert ("# the team" in shell.config.read_text()) == ("# the team" in group)


def test_operator_who_is_listed_by_name_is_not_added_again(configure):
    assert not add_operators(configure(SLACK, NODES, PEOPLE, GROUPS).config, {BOB: "Bob"})


@pytest.mark.parametrize("name", ["robert", BOB])
def test_leaver_loses_every_group_and_login_without_slack(configure, capsys, name):
    shell = configure(SLACK, NODES, PEOPLE, GROUPS)
    result = shell.here(capsys, "init", "--remove-operator", name)
    assert result.code == 0
    printed = " ".join(result.stderr.split())
    assert all(
        part in printed for part in ("Slack could not be asked", "S0NIGHT", "Lock these logins on this host: rob")
    )
    config = load(shell.config)
    assert (config.groups["operators"].people, config.groups["night"].people) == ({ALICE, GUEST}, set())
    assert (config.people["robert"].accounts, config.people["robert"].logins) == ({BOB}, set())


def test_leaver_is_found_although_no_longer_a_full_member(configure, capsys, monkeypatch):
    with LocalSlack() as slack:
        shell = configure(slack_table(slack, "socket"), NODES, PEOPLE, GROUPS)
        for name, secret in secrets(slack).items():
            monkeypatch.setenv(name, secret)
        before = shell.config.read_text()
        assert shell.here(capsys, "init", "--remove-operator", "dave", "--remove-operator", "nobody").code == 1
        assert shell.here(capsys, "init", "--remove-operator", "dave", "--watch").code == 2
        assert "no group or login for carol" in shell.here(capsys, "init", "--remove-operator", "carol").stderr
        assert shell.config.read_text() == before
        assert shell.here(capsys, "init", "--remove-operator", "dave").code == 0
    assert shell.config.read_text().strip() == before.replace(f'  "{GUEST}",  # Dave\n', "")
