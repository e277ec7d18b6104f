"""With any login, a read that is not on the list is never sent, and the answer names it."""

import re
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from bot.app.factories import base
from bot.app.factories.allowed_reads import allowed_reads
from bot.cli.init import config_file, template
from bot.cluster.host.network.reachability import Paths, Ping
from bot.cluster.host.ssh_trust import SshTrust
from bot.cluster.packages.transaction import PackageChange, PinnedUpgrade
from bot.cluster.pve import combined_reads
from bot.cluster.pve.members import Members
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.storage.snapshot_support import VolumeSnapshots
from bot.cluster.pve.tasks.running import BackupJobs, Tasks
from bot.core.action import NOT_QUERIED, CommandResult, NoArgs, PerNode, RemoteCommand, Report, Severity
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.core.read_list import RefusedReadError
from bot.core.silence import is_silence
from tests.support import in_process

PVE01 = NodeName("pve01")
SHADOW = ("cat", "/etc/shadow")
READ_PATHS = {
    "command": lambda cluster, calls: cluster.nodes.ask(calls),
    "watch": lambda cluster, calls: cluster.nodes.heartbeat(int).ask(calls),
    "cache": lambda cluster, calls: cluster.cache.ask(calls, 0, 60),
}


@pytest.fixture
def connections():
    return []


@pytest.fixture(params=["root", "reader"])
def cluster(request, tmp_path, connections):
    """The cluster of the config that `init` writes. Its node refuses every connection."""

    def connect(host, _port, _timeout_s):
        connections.append(host)
        raise ConnectionRefusedError

    text = template.render("lab", '{ name = "pve01", host = "127.0.0.1" },')
    config = config_file.validate(tmp_path / "config.toml", text)
    ssh = config.ssh.model_copy(update={"reader": request.param == "reader"})
    with base.open_clusters(config.model_copy(update={"ssh": ssh}), connect) as clusters:
        yield clusters["lab"]


@pytest.mark.parametrize("path", READ_PATHS)
def test_unlisted_read_opens_no_connection(cluster, connections, path):
    (answer,) = READ_PATHS[path](cluster, [RemoteCommand(PVE01, SHADOW)])
    assert isinstance(answer, RefusedReadError)
    assert "`cat /etc/shadow` was not sent to pve01" in answer.text.render("en")
    assert not is_silence(answer.text)
    assert connections == []


def test_other_reads_of_the_round_are_tried(cluster):
    answers = cluster.nodes.ask([RemoteCommand(PVE01, argv) for argv in (SHADOW, Members.ARGV, SHADOW)])
    assert [isinstance(answer, RefusedReadError) for answer in answers] == [True, False, True]


@pytest.mark.parametrize(
    "argv",
    [
        PinnedUpgrade.argv([PackageChange("libc6:i386", "1", "2:2.41-12+deb13u1~bpo"), PackageChange("g++-14", "1")]),
        VolumeSnapshots.argv(["tank/guest disks/vm-100-disk-0"]),
        Paths.argv([Ping("10.0.0.1"), Ping("10.0.0.2/24")]),
        SshTrust.argv({"[fd00::2]": "pve02"}),
    ],
    ids=["pinned upgrade", "dataset with a space", "mistyped ping target", "mistyped ssh target"],
)
def test_reads_of_a_root_login_stay_out_of_the_reader(argv):
    assert allowed_reads().allows(argv)
    assert base.node_reader().command(argv, 20) is None


def test_combined_read_is_allowed():
    sent = []

    def ask(calls):
        sent.extend(calls)
        return [CommandResult(call.node, 0, "[]\n[]\n[]\n") for call in calls]

    combined_reads.ask_combined(ask, [RemoteCommand(PVE01, fact.ARGV) for fact in (Resources, Tasks, BackupJobs)])
    assert [allowed_reads().allows(call.argv) for call in sent] == [True]


@pytest.mark.parametrize(
    "argv",
    [
        (*Members.ARGV, "/etc/shadow"),
        Members.ARGV[:-1],
        (*combined_reads.COMMAND, "/cluster/resources", "/access/users"),
        PinnedUpgrade.PREFIX,
        (*PinnedUpgrade.PREFIX, "--no-simulate", "vim=1"),
        (*PinnedUpgrade.PREFIX, "./local.deb"),
        VolumeSnapshots.argv(["-r"]),
        Paths.argv([Ping("-f")]),
    ],
)
def test_variation_of_an_allowed_read_is_refused(argv):
    assert not allowed_reads().allows(argv)


class Unlisted:
    @classmethod
    def parse(cls, _output):
        return cls()


@dataclass(frozen=True)
class UnlistedFacts:
    answers: PerNode[Unlisted] = NOT_QUERIED


def run_with_unlisted_read(cluster, monkeypatch, name, level=Severity.GOOD):
    """Run the first subcommand of an action, with a report that ignores its only read."""
    action = in_process.ACTIONS[name]
    subcommand = replace(
        action.subcommands[0],
        args=NoArgs,
        facts=UnlistedFacts,
        followup_reads=lambda _args, _facts: {"answers": {PVE01: SHADOW}},
        report=lambda _args, _before, _after: Report(level, verbatim("the action's headline")),
    )
    monkeypatch.setitem(in_process.ACTIONS, name, replace(action, subcommands=(subcommand,)))
    return in_process.run(cluster.nodes, f"{name} {subcommand.name}" if subcommand.name != name else name)


@pytest.mark.parametrize(("level", "shown"), [(Severity.GOOD, Severity.UNKNOWN), (Severity.BAD, Severity.BAD)])
def test_report_names_the_refused_read(cluster, monkeypatch, level, shown):
    result = run_with_unlisted_read(cluster, monkeypatch, "backups", level)
    assert result.report.level is shown
    assert "cat /etc/shadow" in result.finding("ssh.command-not-allowed").text.render("en")


def test_change_with_a_refused_read_is_not_planned(cluster, monkeypatch):
    result = run_with_unlisted_read(cluster, monkeypatch, "reboot")
    assert result.answer.proposal is None
    assert result.answer.refusal.code == "ssh.command-not-allowed"


def test_only_init_uses_unchecked_nodes():
    """It probes logins with them, and edits the key copy and sshd's config with the administrator's consent."""
    source = Path(base.__file__).parents[2]
    users = [path for path in source.rglob("*.py") if re.search(r"(?<!class )\bSshNodes\(", path.read_text("utf-8"))]
    assert {path.relative_to(source).parent.as_posix() for path in users} == {"cli/init"}
