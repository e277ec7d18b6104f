"""`join --use_ssh`: the trust scripts, run by a real shell on temporary files."""

import os
import re
import signal
import subprocess
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from bot.cluster.host.ssh_keys import LoginKey
from bot.cluster.operations.join import trust
from bot.core.names import NodeName
from tests.connectors.ssh.sshd import until

NEW = NodeName("pve04")
LINE = "ssh-rsa AAAAB3NzaC1yc2EAAAADAQABAAACAQ+/pve04== root@pve04"
KEY = LoginKey("ssh-rsa", LINE.split()[1], "root@pve04")
OTHERS = "# people\nssh-ed25519 AAAAbot bot\nssh-rsa AAAApve01 root@pve01\n"
KNOWN = trust.known_hosts_lines("10.0.1.11", [KEY], NEW)


@pytest.fixture
def ssh(tmp_path: Path) -> Path:
    """Create a /root/.ssh whose authorized_keys is a symlink, as on a node."""
    folder, priv = tmp_path / "ssh", tmp_path / "priv"
    folder.mkdir()
    priv.mkdir()
    (priv / "authorized_keys").write_text(OTHERS)
    (folder / "authorized_keys").symlink_to(priv / "authorized_keys")
    return folder


def run(argv: tuple[str, ...], ssh: Path, tools: str = "") -> subprocess.CompletedProcess[str]:
    """Use the given directory in place of /root/.ssh, and retry for only 2 seconds."""
    words = [word.replace("/root/.ssh", str(ssh)).replace("retry_for 30", "retry_for 2") for word in argv]
    env = {"PATH": f"{tools}:/usr/bin:/bin"}
    return subprocess.run(words, env=env, capture_output=True, text=True, check=False)


def merged(text: str, own: str) -> str:
    """Mimic ssh_merge_keys (PVE::Cluster::Setup): keep the node's own key and the first line of each RSA key."""
    seen: set[str] = set()
    kept = []
    for line in [*text.splitlines(), own]:
        found = re.search(r"(^|\s)ssh-(rsa|dsa)\s+(\S+)\s+\S+$", line)
        if found and not line.startswith("#"):
            if found[3] in seen:
                continue
            seen.add(found[3])
        kept.append(line)
    return "\n".join(kept) + "\n"


def admit(ssh: Path) -> str:
    done = run(trust.grant_join_login(KEY, ("10.0.0.14", "fd00::14"), NEW), ssh)
    assert done.returncode == 0, done.stderr
    return (ssh / "authorized_keys").read_text()


def test_key_is_limited_to_node_addresses_and_one_hour(ssh: Path) -> None:
    before = datetime.now()  # noqa: DTZ005 - sshd and date go by the node's own zone
    line = admit(ssh).splitlines()[-1]
    found = re.fullmatch(
        r'restrict,from="10\.0\.0\.14,fd00::14",expiry-time="(\d{12})" (\S+ \S+) pve-cluster-bot join pve04', line
    )
    assert found is not None, line
    assert LINE.startswith(f"{found[2]} ")
    until = datetime.strptime(found[1], "%Y%m%d%H%M")  # noqa: DTZ007 - as above
    assert timedelta(minutes=58) <= until - before <= timedelta(minutes=61)


def test_other_keys_and_symlink_are_preserved(ssh: Path) -> None:
    assert admit(ssh).startswith(OTHERS)
    assert (ssh / "authorized_keys").is_symlink()
    assert (ssh / "authorized_keys").resolve().stat().st_mode & 0o777 == 0o600
    assert not list((ssh / "authorized_keys").resolve().parent.glob("*.pve-cluster-bot"))


def test_proxmox_key_merge_keeps_permanent_and_temporary_entries(ssh: Path) -> None:
    """A one-word comment would break this, which is why ours has several words."""
    text = admit(ssh)
    assert LINE in merged(text, LINE).splitlines()
    one_word = text.replace(trust.key_comment(NEW), "pve-cluster-bot")
    assert LINE not in merged(one_word, LINE).splitlines()


def test_revoking_trust_keeps_permanent_entry(ssh: Path) -> None:
    text = merged(admit(ssh), LINE)
    (ssh / "authorized_keys").write_text(text)
    done = run(trust.revoke_join_login(KEY, NEW), ssh)
    assert (done.returncode, done.stdout) == (0, "pve-cluster-bot join pve04: temporary login removed\n")
    assert (ssh / "authorized_keys").read_text() == f"{OTHERS}{LINE}\n"


def test_missing_permanent_entry_is_added(ssh: Path) -> None:
    admit(ssh)
    assert run(trust.revoke_join_login(KEY, NEW), ssh).returncode == 0
    assert (ssh / "authorized_keys").read_text() == f"{OTHERS}{LINE}\n"


@pytest.mark.parametrize("tool", ["awk", "mv"])
def test_unwritable_authorized_keys_fails_unchanged(ssh: Path, tmp_path: Path, tool: str) -> None:
    text = admit(ssh)
    tools = tmp_path / "tools"
    tools.mkdir()
    for name in {tool, "mv"}:
        (tools / name).write_text("#!/bin/sh\nexit 1\n")
        (tools / name).chmod(0o755)
    assert run(trust.revoke_join_login(KEY, NEW), ssh, str(tools)).returncode == 1
    assert (ssh / "authorized_keys").read_text() == text


def test_partial_read_does_not_truncate_authorized_keys(ssh: Path, tmp_path: Path) -> None:
    tools = tmp_path / "tools"
    tools.mkdir()
    (tools / "cat").write_text('#!/bin/sh\nhead -n 1 "$1"\nexit 1\n')
    (tools / "cat").chmod(0o755)
    assert run(trust.grant_join_login(KEY, ("10.0.0.14",), NEW), ssh, str(tools)).returncode == 1
    assert (ssh / "authorized_keys").read_text() == OTHERS


def test_unsynced_file_does_not_replace_authorized_keys(ssh: Path, tmp_path: Path) -> None:
    """Otherwise a power cut could leave the file empty."""
    tools = tmp_path / "tools"
    tools.mkdir()
    (tools / "sync").write_text("#!/bin/sh\nexit 1\n")
    (tools / "sync").chmod(0o755)
    assert run(trust.grant_join_login(KEY, ("10.0.0.14",), NEW), ssh, str(tools)).returncode == 1
    assert (ssh / "authorized_keys").read_text() == OTHERS
    text = admit(ssh)
    assert run(trust.revoke_join_login(KEY, NEW), ssh, str(tools)).returncode == 1
    assert (ssh / "authorized_keys").read_text() == text


@pytest.mark.parametrize("argv", [trust.grant_join_login(KEY, ("10.0.0.14",), NEW), trust.revoke_join_login(KEY, NEW)])
def test_termination_leaves_no_temporary_file(ssh: Path, tmp_path: Path, argv: tuple[str, ...]) -> None:
    """At the time limit, systemd signals all of the unit's processes."""
    admit(ssh)
    text = (ssh / "authorized_keys").read_text()
    (tmp_path / "sync").write_text(f"#!/bin/sh\ntouch {tmp_path}/waits\nexec /bin/sleep 20\n")
    (tmp_path / "sync").chmod(0o755)
    words = [word.replace("/root/.ssh", str(ssh)) for word in argv]
    env = {"PATH": f"{tmp_path}:/usr/bin:/bin"}
    with subprocess.Popen(words, env=env, start_new_session=True) as process:
        until((tmp_path / "waits").exists)
        os.killpg(process.pid, signal.SIGTERM)
    assert process.returncode == 143
    assert (ssh / "authorized_keys").read_text() == text
    assert [path.name for path in (tmp_path / "priv").iterdir()] == ["authorized_keys"]


def test_an_empty_list_is_never_put_in_place_of_one_with_keys(ssh: Path) -> None:
    (ssh / "authorized_keys").write_text("")
    assert run(trust.revoke_join_login(KEY, NEW), ssh).returncode == 1


@pytest.mark.parametrize("before", ["", "10.9.9.9 ssh-rsa AAAA\n", "10.9.9.9 ssh-rsa AAAA", None])
def test_known_hosts_removes_only_added_lines(ssh: Path, before: str | None) -> None:
    file = ssh / "known_hosts"
    if before is not None:
        file.write_text(before)
    assert run(trust.add_known_hosts_argv(KNOWN), ssh).returncode == 0
    rest = f"{before}\n".lstrip("\n") if before and not before.endswith("\n") else before or ""
    assert file.read_text() == rest + f"{KNOWN[0]}\n"
    assert run(trust.remove_known_hosts_argv(KNOWN), ssh).returncode == 0
    assert file.read_text() == rest


@pytest.mark.parametrize("argv", [trust.add_known_hosts_argv(KNOWN), trust.remove_known_hosts_argv(KNOWN)])
def test_known_hosts_is_written_whole_or_not_at_all(ssh: Path, argv: tuple[str, ...]) -> None:
    """A nearly full disk could leave a partial line, which the cleanup would never match."""
    file, text = ssh / "known_hosts", "#".ljust(500, ".") + f"\n{'x' * 100}\n"
    file.write_text(text[: 501 if argv[3] == "know" else None])
    before = file.read_text()
    small = ("sh", "-c", "trap '' XFSZ; ulimit -f 1; exec \"$@\"", "small")
    done = run((*small, *argv), ssh)
    assert (done.returncode != 0, file.read_text()) == (True, before)
    assert [path.name for path in ssh.iterdir() if "known_hosts" in path.name] == ["known_hosts"]


@pytest.mark.parametrize("argv", [trust.add_known_hosts_argv(KNOWN), trust.remove_known_hosts_argv(KNOWN)])
def test_known_hosts_keeps_mode_and_symlink(ssh: Path, tmp_path: Path, argv: tuple[str, ...]) -> None:
    (tmp_path / "hosts").write_text("10.9.9.9 ssh-rsa AAAA\n")
    (tmp_path / "hosts").chmod(0o644)
    (ssh / "known_hosts").symlink_to(tmp_path / "hosts")
    assert run(argv, ssh).returncode == 0
    assert (ssh / "known_hosts").is_symlink()
    assert (tmp_path / "hosts").stat().st_mode & 0o777 == 0o644


def test_stale_temporary_file_is_not_merged_into_known_hosts(ssh: Path) -> None:
    (ssh / "known_hosts.pve-cluster-bot").write_text("10.9.9.9 ssh-rsa AAAA\n10.")
    assert run(trust.add_known_hosts_argv(KNOWN), ssh).returncode == 0
    assert (ssh / "known_hosts").read_text() == f"{KNOWN[0]}\n"


def test_forgetting_unknown_host_succeeds(ssh: Path) -> None:
    assert run(trust.remove_known_hosts_argv(KNOWN), ssh).returncode == 0


def test_shell_syntax_is_valid() -> None:
    for argv in (
        trust.add_known_hosts_argv(KNOWN),
        trust.remove_known_hosts_argv(KNOWN),
        trust.grant_join_login(KEY, (), NEW),
        trust.revoke_join_login(KEY, NEW),
    ):
        assert subprocess.run(["/bin/sh", "-n"], input=argv[2], text=True, check=False).returncode == 0
        assert argv[2].startswith("set -eu\n")
