"""Commands as Proxmox VE guides spell them, on a simulated cluster with the config that `init` writes."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from bot.app.factories import base
from bot.cli.init import config_file, template
from bot.commands.request_history import EmptyHistory
from bot.core.action import CommandResult
from bot.core.plan import Host
from bot.demo.cluster.handlers.membership.keys import root_public_key
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.patch_day.harness import PatchDay
from tests.support.builders import make_user
from tests.support.in_process import Result
from tests.support.simulated_nodes import SimulatedNodes

NODES = ("pve01", "pve02", "pve03")
THREE = ClusterState(Layout(nodes=NODES, has_qdevice=False))
EMPTY = ClusterState(Layout(nodes=NODES, has_qdevice=False, standalone=True, empty=frozenset(NODES)))
STATES = {
    "cluster": THREE,
    "empty": EMPTY,
    "one link": ClusterState(Layout(nodes=NODES, has_qdevice=False, links=1)),
    "dead node": ClusterState(Layout(has_qdevice=False, empty=frozenset({"pve04"}))).with_power("pve04", Power.OFF),
    "no quorum": THREE.with_power("pve02", Power.OFF).with_power("pve03", Power.OFF),
    "pair": ClusterState(Layout(nodes=NODES[:2], has_qdevice=False)),
    "qdevice": ClusterState(Layout(nodes=NODES[:2])),
}
OPERATOR = make_user("alice", "operators")
BOT_KEY = " ".join(root_public_key("bot").split()[:2])


def _host(node):
    return Host(f"root@{node}:22", "SHA256:key")


class LoggedInNodes(SimulatedNodes):
    """Report the login key, as the SSH connector does."""

    def ask(self, calls):
        return [replace(one, key=BOT_KEY) if isinstance(one, CommandResult) else one for one in super().ask(calls)]


@pytest.fixture
def ask(tmp_path):
    def answer(state, line):
        layout = state.layout
        nodes = "\n".join(f'{{ name = "{node}", host = "{layout.address(node)}" }},' for node in layout.nodes)
        config = config_file.validate(tmp_path / "config.toml", template.render("pve-prod", nodes))
        reader = LoggedInNodes(SimulatedCluster(replace(state, busy_until=()), defects=NONE, pace=0))
        reader.cluster.bot_key = BOT_KEY
        executor = SimpleNamespace(host=_host, trusted_host=_host)
        with base.open_clusters(config) as clusters:
            simulated = {name: replace(cluster, nodes=reader, executor=executor) for name, cluster in clusters.items()}
            return Result(base.build_processor(config, simulated, EmptyHistory()).process(line, OPERATOR))

    return answer


@pytest.mark.parametrize(
    ("line", "action"),
    [
        *((action, action) for action in ("status", "nodes", "expected", "qdevice", "certs", "corosync", "links")),
        ("--wizard", "wizard"),
        ("pvecm status", "status"),
        ("pvecm nodes", "nodes"),
        ("pvecm expected", "expected"),
        ("corosync-quorumtool -s", "status"),
        ("corosync-cfgtool -s", "links"),
        ("corosync-cfgtool -c", "corosync"),
        ("cat /etc/pve/corosync.conf", "corosync"),
        ("journalctl -u corosync -f", "corosync"),
        ("pvenode acme cert list", "certs"),
    ],
)
def test_reads(ask, line, action):
    result = ask(THREE, line)
    assert (result.answer.action, result.refused, result.report is None) == (action, False, False), result.text


@pytest.mark.parametrize(
    ("state", "line", "change"),
    [
        ("empty", "create pve-prod --link0 10.0.1.11", "create create"),
        ("empty", "create pve-prod --ring0_addr 10.0.1.11 --ring1_addr 10.0.2.11 --votes 1", "create create"),
        ("empty", "pvecm create pve-prod --link0 10.0.1.11 --link1 10.0.2.11", "create create"),
        ("dead node", "remove pve04", "remove remove"),
        ("dead node", "pvecm delnode pve04", "remove remove"),
        ("no quorum", "pvecm expected 1", "expected set"),
        ("pair", "pvecm qdevice setup 10.0.1.100", "qdevice setup"),
        ("qdevice", "pvecm qdevice remove", "qdevice remove"),
        ("cluster", "pvecm updatecerts", "certs update"),
        ("cluster", "pvecm updatecerts --force --node pve01", "certs renew"),
        (
            "cluster",
            "pvenode acme account register default mail@example.com",
            "certs acme account register",
        ),
        ("cluster", "systemctl restart corosync", "corosync restart"),
        ("cluster", "systemctl stop corosync pve03", "corosync stop"),
        ("cluster", "corosync-cfgtool -R", "corosync reload"),
        ("cluster", "corosync set token=5000", "corosync set"),
        ("one link", "links add 1 pve01=10.0.0.11 pve02=10.0.0.12 pve03=10.0.0.13", "links add"),
        ("no quorum", "pmxcfs backup", "pmxcfs backup"),
        ("cluster", "qm migrate 100 pve02 --online", "guest migrate"),
        ("cluster", "pct migrate 202 pve01 --restart 1", "guest migrate"),
    ],
)
def test_changes(ask, state, line, change):
    result = ask(STATES[state], line)
    assert not result.refused, result.text
    assert f"{result.plan.action} {result.plan.subcommand}" == change


@pytest.mark.parametrize(
    "line",
    [
        "join 10.0.1.11 --link0 10.0.1.12 --use_ssh",
        "pvecm add 10.0.1.11 --link0 10.0.1.12 --link1 10.0.2.12",
    ],
)
def test_join_after_create(ask, line):
    day = PatchDay(EMPTY)
    day.run("create pve-prod --node pve01 --link0 10.0.1.11" + (" --link1 10.0.2.11" if "--link1" in line else ""))
    result = ask(day.cluster.situation, line)
    assert not result.refused, result.text
    assert "pve02" in {step.on for step in result.plan.steps}


def test_ha_commands(ask):
    day = PatchDay(THREE)
    day.run("ha add vm:100")
    state = day.cluster.situation
    assert ask(state, "ha-manager remove vm:100").plan.subcommand == "remove"
    assert "maintenance enter NODE" in ask(state, "ha-manager set vm:100 --state disabled").text


@pytest.mark.parametrize("line", ["pvecm create pve-prod", "pvecm add 10.0.1.11", "pvecm updatecerts --force"])
def test_a_command_that_lacks_its_node_opens_a_form(ask, line):
    assert ask(THREE, line).answer.is_incomplete


@pytest.mark.parametrize(
    ("line", "offer"),
    [
        ("pvecm updatecerts --force", "certs renew --node NODE"),
        ("pvecm updatecerts --node pve01 --force", "certs renew --node NODE"),
    ],
)
def test_other_commands_get_the_nearest_one(ask, line, offer):
    assert f"/pve-cluster {offer}" in ask(THREE, line).answer.refusal.render("en")


def test_a_short_consensus_is_refused_with_the_smallest_that_works(ask):
    line = "corosync set token=5000 token_retransmits_before_loss_const=10 join=60 max_messages=20 consensus="
    finding = ask(THREE, f"{line}6000").finding("conf.edit-invalid")
    assert "invalid: consensus is 6000 ms" in finding.text.render("en")
    least = finding.fix.values["least"]
    assert [ask(THREE, f"{line}{ms}").refused for ms in (least - 1, least)] == [True, False]
