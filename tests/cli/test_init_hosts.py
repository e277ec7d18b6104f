"""`init` with several hosts and with existing configs, using the real ssh client and one sshd per host."""

import io
import json
import os
import shutil
import sqlite3
import tempfile
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pytest

from bot.cli.options import CONFIG_VARIABLE
from bot.config.loader import load
from bot.connectors.ssh import enrollment
from tests.cli.init_cluster import running_cluster
from tests.cli.node import skip_reason
from tests.cli.shell import SLACK, Shell
from tests.connectors.ssh.sshd import free_port, new_key

SKIP = skip_reason()
pytestmark = [pytest.mark.integration, pytest.mark.skipif(SKIP is not None, reason=str(SKIP))]
NOBODY = 65534


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with (
        running_cluster(tmp_path_factory.mktemp("first")) as first,
        running_cluster(tmp_path_factory.mktemp("second")) as second,
    ):
        shutil.copy(first.folder / "admin.pub", second.folder)
        yield first, second


@pytest.fixture
def first(running):
    """A member of a three-node cluster."""
    running[0].reset()
    return running[0]


@pytest.fixture
def second(running):
    """An empty host."""
    running[1].reset()
    running[1].set_members(standalone=True, me="pve04")
    return running[1]


@pytest.fixture
def shell(tmp_path):
    return Shell(tmp_path / "bot")


@pytest.fixture
def init(first, second, shell, tmp_path, monkeypatch, capsys):
    """Run init with typed `answers`, or unattended without them. It skips `status`, which other tests cover."""
    for name in ("SSH_AUTH_SOCK", "SUDO_USER", CONFIG_VARIABLE):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("LC_ALL", "C.UTF-8")
    monkeypatch.setattr("bot.cli.init.command.do", lambda *_: None)
    (tmp_path / "ssh_config").write_text(
        f"Host second\n HostName 127.0.0.1\n Port {second.sshd.port}\n" + first.ssh_config(tmp_path / "known_hosts")
    )

    def run(*words, answers=None):
        monkeypatch.setattr("sys.stdin", io.StringIO("".join(f"{answer}\n" for answer in answers or ())))
        flags = ("--yes", "--host-key", first.fingerprint(), "--host-key", second.fingerprint())
        local = ("-F", str(tmp_path / "ssh_config"), "--no-slack")
        return shell.here(capsys, "init", *local, *(flags if answers is None else ()), *words)

    return run


def clusters(shell):
    return {name: [node.name for node in table.nodes] for name, table in load(shell.config).clusters.items()}


def recorded(shell):
    """Return the audit log's changes of hosts, oldest first."""
    with closing(sqlite3.connect(shell.folder / "pve-cluster-bot.db")) as database:
        rows = database.execute("SELECT body FROM audit_event WHERE kind = 'config.edited' ORDER BY seq").fetchall()
    return [(name, host["change"]) for (row,) in rows for name, host in json.loads(row)["detail"]["hosts"].items()]


def bot_lines(host):
    return [line for line in host.authorized_keys.read_text().splitlines() if line.endswith(" pve-cluster-bot")]


def hand_written(shell, first, *, ssh="", pin=""):
    shell.folder.mkdir()
    node = f'name = "pve01"  # rack 3\nhost = "127.0.0.1"\nport = {first.sshd.port}\n{pin}'
    shell.config.write_text(f"# Ours\n{SLACK}\n[ssh]\n{ssh}\n[[clusters.prod.nodes]]\n{node}")


def test_an_empty_host_goes_to_the_cluster_named_after_it(init, first, second, shell):
    result = init("second", "node", answers=["y"] * 4)
    assert result.code == 0, result
    assert clusters(shell) == {"pve-prod": ["pve01", "pve02", "pve03", "pve04"]}
    assert bot_lines(first) == bot_lines(second) != []
    log, config = recorded(shell), shell.config.read_text()
    assert log[-1] == ("pve04", "added, host key trusted, bot key installed")
    assert init("second", "node", answers=[]).code == 0
    assert (recorded(shell), shell.config.read_text(), len(bot_lines(second))) == (log, config, 1)


def test_the_same_command_resumes_after_a_failure_and_an_interruption(init, first, second, shell):
    first.set_members(standalone=True)
    words = ("node", "second", "--name", "pve-new")
    with patch.object(enrollment, "append_line", side_effect=KeyboardInterrupt):
        assert init(*words).code == 130
    down = f"127.0.0.1:{free_port()}"
    failed = init(down, *words[1:])
    assert (failed.code, "Connection refused" in failed.stderr) == (1, True)
    assert "1 host: 127.0.0.1" in failed.stderr.splitlines()[-1]
    assert clusters(shell) == {"pve-new": ["pve04"]}
    assert init(*words).code == 0
    assert clusters(shell) == {"pve-new": ["pve04", "pve01"]}


def test_several_empty_hosts_need_a_cluster_name(init, first, shell):
    first.set_members(standalone=True)
    assert "needs --name" in init("node", "second").stderr
    assert init("node", "second", answers=["y", "y", "no spaces", "pve-new", "y", "y"]).code == 0
    assert clusters(shell) == {"pve-new": ["pve01", "pve04"]}


def test_a_changed_key_is_replaced_only_on_request(init, second, shell, tmp_path):
    assert init("second").code == 0
    old = f"[127.0.0.1]:{second.sshd.port} {new_key(tmp_path / 'old').with_suffix('.pub').read_text()}"
    for path in (shell.folder / "known_hosts", tmp_path / "known_hosts"):
        path.write_text(old)
    second.authorized_keys.write_text((second.folder / "admin.pub").read_text())
    assert "--replace-host-key" in init("second").stderr
    assert init("second", answers=["n"]).code == 1
    assert init("second", "--replace-host-key", answers=[]).code == 2
    assert ((shell.folder / "known_hosts").read_text(), bot_lines(second)) == (old, [])
    assert init("second", "--replace-host-key").code == 0
    assert old not in (shell.folder / "known_hosts").read_text()
    assert recorded(shell)[-1] == ("pve04", "host key replaced, bot key installed")


@pytest.mark.parametrize("alias", ["127.0.0.1", "127.0.0.12"])
def test_a_stale_key_of_an_unlisted_address_is_replaced_only_on_request(init, second, shell, tmp_path, alias):
    assert init("node").code == 0
    old = f"[{alias}]:{second.sshd.port} {new_key(tmp_path / 'old').with_suffix('.pub').read_text()}"
    with (shell.folder / "known_hosts").open("a") as file:
        file.write(old)
    words = ("second", "--node", f"pve04={alias}")
    assert "--replace-host-key" in init(*words).stderr
    assert init(*words, "--replace-host-key").code == 0
    assert old not in (shell.folder / "known_hosts").read_text()


def test_behind_a_jump_host_the_admins_own_address_is_not_authorized(init, first, second, shell):
    jump = f'jump = "b"\n[ssh.jump_hosts.b]\nhost = "127.0.0.1"\nport = {second.sshd.port}\nkey = "{first.folder}/user"'
    hand_written(shell, first, ssh=jump)
    (shell.folder / "known_hosts").write_text(second.sshd.known_hosts.read_text())
    assert ("with --from" in init("node").stderr, bot_lines(first)) == (True, [])
    result = init("node", "--from", "127.0.0.1")
    assert result.code == 0, result


def test_a_member_known_by_another_key_type_has_not_changed(init, first, shell):
    assert init("node").code == 0
    result = init("127.0.0.12")
    assert result.code == 0, result
    assert "has changed" not in result.stderr


def test_another_host_with_a_configured_name_needs_confirmation(init, first, second, shell):
    assert init("node").code == 0
    second.set_members(standalone=True, me="pve03")
    assert (init("second").code, bot_lines(second)) == (1, [])
    assert init("second", answers=["y", "y", "y"]).code == 0
    assert load(shell.config).clusters["pve-prod"].nodes[2].port == second.sshd.port


def test_a_second_cluster_leaves_the_first_one_the_default(init, second, shell):
    assert init("node").code == 0
    second.reset()
    assert (init("second").code, bot_lines(second)) == (1, [])
    assert init("second", "--name", "pve-lab").code == 0
    assert {name: one.default for name, one in load(shell.config).clusters.items()} == {
        "pve-prod": True,
        "pve-lab": False,
    }
    assert init("second").code == 0


def test_the_qdevice_host_gets_a_key_of_its_own(init, first, second, shell):
    assert "needs a configured cluster" in init("second", "--qdevice").stderr
    second.roots_keys.unlink()
    shutil.copy(second.folder / "admin.pub", second.roots_keys)
    assert init("node").code == 0
    for words in (("--qdevice",), ()):
        result = init("second", *words)
        assert result.code == 0, result
    assert load(shell.config).clusters["pve-prod"].qnetd.port == second.sshd.port
    assert second.roots_keys.read_text().count((shell.folder / "id_qnetd.pub").read_text()) == 1
    assert (bot_lines(second), len(clusters(shell)["pve-prod"])) == ([], 3)


def test_a_hand_written_config_gets_new_members_and_a_new_pin(init, first, shell):
    old = "SHA256:" + "A" * 43
    hand_written(shell, first, pin=f'fingerprints = ["{old}"]\n')
    before = shell.config.read_text()
    result = init("node", answers=["y", "y"])
    assert result.code == 0, result
    assert clusters(shell) == {"prod": ["pve01", "pve02", "pve03"]}
    assert shell.config.read_text().startswith(before.replace(old, first.fingerprint()))


def test_a_non_root_login_never_puts_the_key_in_roots_file(init, first, shell):
    hand_written(shell, first, ssh='user = "no-such-user"\nsudo = true')
    before = shell.config.read_text()
    assert "has no such user" in init("node").stderr
    assert (bot_lines(first), shell.config.read_text()) == ([], before)


def test_a_host_on_another_route_extends_the_clusters_line(init, first, second):
    assert init("node").code == 0
    result = init(f"[::1]:{second.sshd.port}")
    if "Cannot connect" in result.stderr:
        pytest.skip("no IPv6 loopback")
    assert result.code == 0, result
    assert bot_lines(second)[0].startswith('from="127.0.0.1,::1",')
    assert bot_lines(first)[1:] == bot_lines(second)


def test_under_sudo_ssh_runs_as_the_caller_and_new_files_suit_the_service(init, first, shell, monkeypatch):
    shell.folder.mkdir(0o750)
    os.chown(shell.folder, 0, NOBODY)
    monkeypatch.setenv("SUDO_USER", "nobody")
    with tempfile.TemporaryDirectory() as name:
        home = Path(name)
        shutil.copy(first.folder / "user", home)
        only_nobody = first.ssh_config(home / "known_hosts").replace("Host *", "Match localuser nobody")
        (home / "config").write_text(only_nobody.replace(str(first.folder), name))
        for path in (home, *home.iterdir()):
            os.chown(path, NOBODY, NOBODY)
        result = init(f"node:{first.sshd.port}", "-F", str(home / "config"))
    assert result.code == 0, result
    for name in ("id_ed25519", "known_hosts", "config.toml"):
        status = (shell.folder / name).stat()
        assert (status.st_gid, status.st_mode & 0o777) == (NOBODY, 0o640)
