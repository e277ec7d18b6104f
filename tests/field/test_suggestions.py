"""A suggested bot command is not refused in the same state, and a suggested shell command does no harm there."""

import json
import re
from dataclasses import replace
from functools import cache

import pytest

from bot.cluster.ha.config import HaResources
from bot.cluster.ha.status import Ha
from bot.cluster.pve.guests.config import LocalGuests
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.recovery_state import RecoveryState
from bot.commands.replies.suggestions import extract_command
from bot.core.action import CommandResult, RemoteCommand
from bot.core.names import NodeName
from bot.demo.cluster.model.state import QNETD
from bot.demo.cluster.simulated import SimulatedCluster
from scripts.translations import extract
from tests.actions.remove.helpers import failed_probes
from tests.field.player import CASES, FieldNodes
from tests.field.suggestions_helpers import DEMO
from tests.real_pve.replay import STATES, ReplayedNodes, commands
from tests.support.in_process import ACTIONS, run
from tests.support.simulated_nodes import SimulatedNodes

REPORTS = ("status", "diagnose", "nodes", "links", "expected", "qdevice", "certs", "corosync", "ha", "maintenance")
CLUSTER_CHANGES = (
    "expected 1",
    "qdevice remove",
    "qdevice restore",
    "qdevice setup 10.0.1.100",
    "corosync restart",
    "corosync reload",
    "corosync set totem.token=5000",
    "links remove 1",
    "certs renew-ca",
    "ha disarm",
    "ha arm",
)


def changes(nodes):
    subcommands = (
        "evacuate",
        "maintenance enter",
        "remove",
        "reset",
        f"join {nodes.names[0]} --node",
        "corosync stop --node",
        "corosync start --node",
        "certs update --node",
    )
    per_node = (f"{subcommand} {node}" for subcommand in subcommands for node in nodes.names[-2:])
    return (*per_node, *CLUSTER_CHANGES)


@pytest.fixture(params=["reports", pytest.param("changes", marks=pytest.mark.integration)])
def lines(request):
    return changes if request.param == "changes" else lambda _nodes: REPORTS


# Commands that can get a node fenced: by taking its quorum, or by moving the clock that watchdog-mux compares.
FENCES = re.compile(r"(?<!not )(?:restart|stop) corosync|ifreload|restart chrony|(?:full|dist)-upgrade|pmxcfs -l")
DISARMS = re.compile(r"disarm HA|HA is disarmed|ha disarm", re.IGNORECASE)
# Messages that may name such a command without disarming HA first, by module and a part of their text.
HARMLESS = {
    # Two only mention it, and the third is for a cluster that already lacks quorum.
    "bot/actions/corosync/restore/checks.py": ("as under `pmxcfs -l`", "before you restart", "These files differ"),
    "bot/actions/corosync/service/restart.py": ("/pve-cluster corosync stop",),  # which checks HA itself
    "bot/actions/reset/__init__.py": ("Separates a node",),  # these three only describe the action
    "bot/actions/updates/__init__.py": ("Simulates",),
    "bot/actions/updates/repair.py": ("Packages may restart",),
    "bot/cluster/operations/create/checks.py": ("On {node}:",),  # a standalone host
    "bot/cluster/operations/create/plan.py": ("Create cluster",),
    "bot/cluster/operations/join/report.py": ("Only while {node} is outside the cluster",),
    "bot/cluster/quorum/rival_check.py": ("stop corosync-qdevice` on {rivals}",),  # they already lack quorum
    "bot/commands/plans/clocks.py": ("On both {node}",),  # the node is ahead, so its clock steps back
    "bot/services/command_replies.py": ("Evacuate the node",),
}
MOVES_CONFIG = re.compile(r"mv /etc/pve/nodes/([^/]+)/(?:qemu-server|lxc)/(\w+)\.conf")
UNREAD = (".read-failed", "corosync.service-read-failed", "daemon.watchdog-unknown")
UNFILLED = re.compile(r"\{[a-z_]+\}|\bNone\b")


def unsafe_advice(nodes, result):
    """Describe the fixes in `result` that have unfilled placeholders, or move a guest that HA or its node may run."""
    for finding in result.findings:
        fix = finding.fix.render("en") if finding.fix else ""
        if UNFILLED.search(fix):
            yield f"{finding.code} has an unfilled placeholder: {fix}"
        for node, vmid in MOVES_CONFIG.findall(fix):
            states = nodes.ask([RemoteCommand(name, Ha.ARGV) for name in nodes.names])
            answers = [state for state in states if isinstance(state, CommandResult)]
            managed = {sid.partition(":")[2] for state in answers for sid in Ha.parse(state).services}
            if not vmid.isdecimal() or vmid in managed or node in {state.node for state in answers}:
                yield f"{finding.code} moves a guest that is not known to be unmanaged and off: {fix}"


def refused_suggestions(nodes, answer, lines):
    """Follow the suggestions of `lines`, including those of refusals, and describe each one that is refused."""
    answer, refused = cache(answer), set()
    for line in lines:
        assert answer(line).answer.action, answer(line).text
        refused.update(unsafe_advice(nodes, answer(line)))
        if answer(line).answer.proposal:
            continue  # a plan's advice is for the state after the change
        for finding in answer(line).findings:
            for suggested in {finding.command, extract_command(finding.fix, ACTIONS) if finding.fix else ""} - {""}:
                if (result := answer(suggested)).refused:
                    reasons = sorted({blocker.code for blocker in result.findings if blocker.blocks}) or result.text
                    if getattr(nodes, "unknown", ()) and all(code.endswith(UNREAD) for code in reasons):
                        continue  # the case does not model that read
                    refused.add(f"{finding.code} suggests `{suggested}`, refused: {reasons}")
    return sorted(refused)


@pytest.mark.parametrize("case", CASES)
def test_field_case(case, lines):
    nodes = FieldNodes(case)
    assert refused_suggestions(nodes, lambda line: run(nodes, line), lines(nodes)) == []


@pytest.mark.parametrize("state", STATES)
def test_recording(state):
    lines = {*REPORTS, *(line.removesuffix(" --dry-run") for line in commands(state))}
    assert refused_suggestions(ReplayedNodes(state), lambda line: run(ReplayedNodes(state, line), line), lines) == []


@pytest.mark.parametrize("situation", DEMO)
def test_demo(situation, lines):
    nodes = SimulatedNodes(SimulatedCluster(DEMO[situation]))
    assert refused_suggestions(nodes, lambda line: run(nodes, line, beside=(NodeName(QNETD),)), lines(nodes)) == []


def dead_node(state, requested, **status):
    """The recording in which pve02 has just died with VM 100, with that guest in another HA state."""

    def override(call):
        if call.node == "pve02":
            return None
        if call.argv == Ha.ARGV:
            (recorded,) = ReplayedNodes("node-off-30s").ask([call])
            services = {"vm:100": {"node": "pve02", "state": state}} if state else {}
            document = json.loads(recorded.stdout) | {"service_status": services, **status}
            return replace(recorded, stdout=json.dumps(document))
        stdout = {
            HaResources.ARGV: f"vm: 100\n\tstate {requested}\n",
            LocalGuests.ARGV: "/etc/pve/nodes/pve02/qemu-server/100.conf\n",
            GuestIndex.ARGV: "/etc/pve/nodes/pve02/qemu-server/100.conf:onboot: 1\n",
            GuestConfigs.argv("pve02"): "/etc/pve/nodes/pve02/qemu-server/100.conf:memory: 512\n",
            GuestConfigs.argv("pve01", "pve02"): "/etc/pve/nodes/pve02/qemu-server/100.conf:memory: 512\n",
            RecoveryState.argv("pve02"): f"{'0' * 64}  pve02/qemu-server/100.conf\n",
        }.get(call.argv, failed_probes(call.argv[4:]) if call.argv[3:4] == ("paths",) else None)
        return None if stdout is None else CommandResult(call.node, 0, stdout)

    return ReplayedNodes("node-off-30s", override=override)


@pytest.mark.parametrize(
    ("state", "requested", "status", "advice"),
    [
        ("started", "started", {}, "ha status"),
        ("recovery", "started", {}, "HA rules"),
        ("error", "started", {}, "--state stopped"),
        ("stopped", "disabled", {}, "ha set vm:100 --state stopped"),
        ("freeze", "started", {}, "ha set vm:100 --state ignored"),
        ("freeze", "started", {"disarm": {"state": "disarmed", "mode": "freeze"}}, "ha arm"),
        ("", "ignored", {}, "recover pve02"),
    ],
)
def test_ha_guest_on_a_dead_node(state, requested, status, advice):
    nodes = dead_node(state, requested, **status)
    assert advice in run(nodes, "remove pve02").text
    assert refused_suggestions(nodes, lambda line: run(nodes, line), ["remove pve02"]) == []


@pytest.fixture(scope="module")
def messages():
    """Every message of the bot, with its module."""
    return [(path, entry.id) for entry in extract() if entry.id for path, _ in entry.locations]


def test_commands_that_can_fence_a_node_come_after_disarming_ha(messages):
    unguarded = [
        (path, text)
        for path, text in messages
        if (command := FENCES.search(text)) and not DISARMS.search(text[: command.start()])
    ]
    assert [text for path, text in unguarded if not any(part in text for part in HARMLESS.get(path, ()))] == []


def test_disabling_an_ha_resource_comes_with_its_consequence(messages):
    assert [text for _, text in messages if "--state disabled" in text and "stops the guest" not in text] == []
