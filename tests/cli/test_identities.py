"""Logins by user ID, and requests from before a person was listed in [people]."""

import os
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from bot.app.factories.base import audit_settings, build_processor
from bot.app.factories.people import ShellDirectory, shell_account
from bot.commands.request_history import EmptyHistory
from bot.config.loader import load
from bot.config.logins import login_of
from bot.core.identity import Account, MembershipStatus
from tests.cli.server import local_environment, serving
from tests.cli.shell import NODES, SLACK, Shell
from tests.support.secured_config import secure

UNNAMED = 2_000_000_123


@pytest.mark.parametrize(("uid", "person"), [(0, "alice"), (UNNAMED, "alice"), (UNNAMED + 1, f"os/uid:{UNNAMED + 1}")])
def test_a_user_id_matches_with_or_without_a_name(tmp_path, uid, person):
    people = f'[people.alice]\nlogins = ["uid:0", "uid:{UNNAMED}"]\n'
    config = load(Shell(tmp_path).configure(SLACK, NODES, people).config)
    who = ShellDirectory(config).who(Account("os", login_of(uid)))
    assert who.person == person
    is_own = str(who.account) in audit_settings(config, build_processor(config, {}, EmptyHistory())).people["alice"]
    assert is_own == (who.standing is MembershipStatus.OPERATOR) == (person == "alice")


def test_a_name_takes_precedence_over_its_user_id(tmp_path):
    people = '[people.bob]\nlogins = ["root"]\n[people.alice]\nlogins = ["uid:0"]\n'
    config = load(Shell(tmp_path).configure(SLACK, NODES, people).config)
    assert ShellDirectory(config).who(Account("os", "root")).person == "bob"


@pytest.mark.integration
def test_earlier_requests_stay_the_persons_own(tmp_path):
    with local_environment(tmp_path) as outside:
        shell = Shell(tmp_path, outside.secrets).configure(outside.slack_table(), secure(tmp_path), outside.tables)
        assert shell.run("db upgrade").code == 0
        with serving(shell):
            outside.send_command("ha add 100")
            outside.send_command("ha add 101", "U0CAROL")
        people = f'[people.alice]\naccounts = ["T0LOCAL/U0ALICE"]\nlogins = ["{shell_account().user}"]\n'
        shell.configure(shell.config.read_text(), people)
        [request] = shell.run("do", "--json", "requests mine").json["data"]["requests"]
        events = shell.run("audit list", "--mine", "--json").json["events"]
        assert "T0LOCAL/U0ALICE" in {event["actor"] for event in events}
        with serving(shell):
            assert "Your requests: 1" in outside.send_command("requests mine")
            assert "Only the requester" in outside.send_command(f"requests cancel {request['id']}", "U0CAROL")
            outside.send_command(f"requests cancel {request['id']}")
            assert "cancelled" in outside.send_command("requests mine")


@pytest.mark.integration
@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_a_user_id_without_a_name_or_a_home():
    user = ("setpriv", f"--reuid={UNNAMED}", f"--regid={UNNAMED}", "--clear-groups", "env", "-u", "HOME")
    with TemporaryDirectory() as folder:
        shell = Shell(Path(folder), inside=user).configure(SLACK, NODES)
        for path in (folder, shell.config):
            os.chown(path, UNNAMED, UNNAMED)
        if "Permission denied" in (created := shell.run("db upgrade")).stderr or "No module" in created.stderr:
            pytest.skip("other users cannot read this checkout")
        assert shell.run("init", "--shell-user", f"uid:{UNNAMED}=alice").code == 0
        assert "Your requests: 0" in shell.run("do", "requests mine").stdout
