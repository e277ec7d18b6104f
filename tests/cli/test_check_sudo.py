"""`check --ssh` reports missing permissions and their fixes, against a real sshd and sudo."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from bot.actions import load_actions
from bot.app.factories.base import node_reader
from bot.cluster.health.nodes.time_sync import TimeSync
from bot.commands.reads.allowed_reads import list_allowed_reads
from bot.connectors.ssh.reader import Reader, sudoers_rule
from tests.cli.node import NEEDED, USER, Node, running_node, skip_reason
from tests.cli.shell import SLACK, Shell, ShellResult
from tests.support.unsafe_sudo import per_command_rule

pytestmark = [pytest.mark.integration, pytest.mark.skipif(bool(skip_reason()), reason=str(skip_reason()))]
LINES = tuple(per_command_rule(USER, read.argv) for read in NEEDED if read.is_required)
MEMBERS = ("cat", "/etc/pve/.members")


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with running_node() as running:
        yield running


@pytest.fixture
def shell(tmp_path: Path) -> Shell:
    """Provide a valid database, so that only the node can cause a failure."""
    shell = Shell(tmp_path, {"TEST_BOT_TOKEN": "x", "TEST_APP_TOKEN": "x"})
    shell.configure(SLACK, "[clusters.pve-prod]", 'nodes = [{ name = "pve01", host = "127.0.0.1" }]')
    assert shell.run("db upgrade").code == 0
    return shell


def init_command(node: Node, *, reader: bool = False) -> str:
    """Updating a reader must not turn changes off for other clusters."""
    return f"`sudo pve-cluster-bot init root@127.0.0.1:{node.sshd.port}{'' if reader else ' --read-only'}`"


def finding(ran: ShellResult, code: str) -> dict:
    (found,) = (one for one in json.loads(ran.stdout)["findings"] if one["code"] == code)
    return found


def node_codes(ran: ShellResult) -> list[str]:
    codes = [one["code"] for one in json.loads(ran.stdout)["findings"] if one["component"] == "pve-prod"]
    return [code for code in codes if code != "check.node-slow"]


def checked(shell: Shell, node: Node, user: str, *, sudo: bool = False, reader: bool = False) -> ShellResult:
    sshd = node.sshd
    shell.configure(
        f"read_only = {json.dumps(reader)}",
        SLACK,
        f'[ssh]\nuser = "{user}"\nkey = "{node.folder}/user"\nknown_hosts = "{sshd.known_hosts}"',
        f"sudo = {json.dumps(sudo)}\nreader = {json.dumps(reader)}",
        f'[clusters.pve-prod]\nnodes = [{{ name = "pve01", host = "127.0.0.1", port = {sshd.port} }}]',
    )
    return shell.run("check", "--ssh", "--json")


def test_root_passes_all_checks(node: Node, shell: Shell) -> None:
    ran = checked(shell, node, "root")
    assert ran.bad == []
    assert ran.code == 0
    assert f"{len(NEEDED)} read commands tested" in ran.stdout


def test_non_root_user_without_sudo_gets_both_remedies(node: Node, shell: Shell) -> None:
    ran = checked(shell, node, USER)
    (bad,) = ran.bad
    assert bad["message"] == (
        f"pve01: {USER} on 127.0.0.1 is not root and sudo is off: set sudo = true, or log in as root"
    )
    assert ran.code == 1


def test_per_command_rules_are_called_unsafe(node: Node, shell: Shell) -> None:
    node.allow(*LINES)
    ran = checked(shell, node, USER, sudo=True)
    assert ran.bad == []
    assert ran.code == 0
    assert init_command(node) in finding(ran, "check.sudo-rules-unsafe")["fix"]


def test_denied_command_is_reported_without_advising_an_unsafe_rule(node: Node, shell: Shell) -> None:
    node.allow(*(line for line in LINES if line != per_command_rule(USER, MEMBERS)))
    ran = checked(shell, node, USER, sudo=True)
    (bad,) = ran.bad
    assert bad["message"].startswith("pve01: cannot run `cat /etc/pve/.members`")
    assert f"sudo on 127.0.0.1 refuses {USER}: " in bad["message"]
    assert init_command(node) in bad["fix"]
    assert "NOPASSWD" not in ran.stdout
    assert ran.code == 1


@pytest.mark.parametrize("reader", [False, True])
def test_user_missing_from_sudoers_is_reported_once(node: Node, shell: Shell, *, reader: bool) -> None:
    node.allow()
    ran = checked(shell, node, USER, sudo=True, reader=reader)
    (bad,) = ran.bad
    assert f"and {len(NEEDED) - 5} more" in bad["message"]
    assert init_command(node, reader=reader) in bad["message"] + (bad["fix"] or "")
    assert "reads work" not in ran.stdout
    assert ran.code == 1


def test_reader_runs_every_read(node: Node, shell: Shell) -> None:
    node.allow(sudoers_rule(USER))
    node.install(node_reader())
    ran = checked(shell, node, USER, reader=True)
    assert node_codes(ran) == ["check.node-ready", "check.reader-ready"]
    assert ran.code == 0


def test_outdated_reader_and_extra_rights_are_reported(node: Node, shell: Shell) -> None:
    node.allow(sudoers_rule(USER), LINES[0], f"{USER} ALL=(root) NOPASSWD: /usr/bin/apt-get")
    node.install(Reader(read for read in list_allowed_reads(load_actions()) if read.fact is not TimeSync))
    ran = checked(shell, node, USER, reader=True)
    assert node_codes(ran)[1:] == ["check.optional-read-refused", "check.sudo-rules-unsafe", "check.sudo-rules-extra"]
    assert init_command(node, reader=True) in finding(ran, "check.optional-read-refused")["message"]
    assert finding(ran, "check.sudo-rules-extra")["message"].endswith(": (root) NOPASSWD: /usr/bin/apt-get")


@pytest.mark.parametrize(("user", "sudo"), [("root", False), (USER, True)])
def test_missing_program_is_reported_with_its_dependents(node: Node, shell: Shell, user: str, *, sudo: bool) -> None:
    node.allow(*LINES)
    with node.without("dpkg-query"):
        ran = checked(shell, node, user, sudo=sudo)
    words = [
        f"pve01: dpkg-query not found. Needed for: {', '.join(one.actions)}"
        for one in NEEDED
        if one.argv[0] == "dpkg-query" and one.is_required
    ]
    assert [bad["message"] for bad in ran.bad] == words
    runs = [one for one in NEEDED if one.argv[0] == "dpkg-query" and (one.is_required or not sudo)]
    assert node_codes(ran).count("check.program-missing") == len(runs)
    assert all("Install dpkg-query on 127.0.0.1" in bad["fix"] for bad in ran.bad)
    assert ran.code == 1


def test_unparsable_output_is_reported_with_its_line(node: Node, shell: Shell) -> None:
    program = node.folder / "bin" / "dpkg-query"
    kept = program.read_text()
    program.write_text("#!/bin/sh\necho welcome to this machine\n")
    try:
        bad = checked(shell, node, "root").bad
    finally:
        program.write_text(kept)
    asked = [" ".join(one.argv) for one in NEEDED if one.argv[0] == "dpkg-query" and one.is_required]
    assert len(bad) == len(asked), bad
    for one, argv in zip(bad, asked, strict=True):
        assert f"cannot parse the output of `{argv}` (line 1: 'welcome to this machine')" in one["message"]
        assert one["fix"] == "Run the command on 127.0.0.1 as root and fix any error it reports"
