"""A cluster change between approval and execution supersedes the request before any step starts."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

import pytest

from bot.actions import load_actions
from bot.approvals.staleness import stale_reason
from bot.cluster.changes.conf_lock import LOCK, ConfChange
from bot.cluster.conf.parser import parse as parse_conf
from bot.cluster.conf.parser import render, with_version_bumped
from bot.commands.plans.planner import build_plan
from bot.commands.policy import requirements_for
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import Command, parse
from bot.core.action import CommandResult, NodeUnreachableError, RemoteCommand
from bot.core.names import ClusterName
from bot.core.plan import Plan
from bot.demo.cluster.handlers.corosync.conf_update import with_text
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.demo.cluster.output.files import corosync_conf
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.corosync import restore_helpers
from tests.actions.qdevice import helpers
from tests.support.healthy_cluster import ACME_FILES, ACME_LINES, ADD, THREE, HealthyNodes

WITH_ACME = replace(THREE, files=(*THREE.files, *ACME_FILES))
WITH_HA = replace(THREE, files=(*THREE.files, ("ha/resources.cfg", "vm: 100\n\tstate started\n")))
THIRD_STOPPED = "corosync start --node pve03"
# The line, on which nodes it is asked.
LINES: dict[str, Layout] = {
    helpers.SETUP: helpers.PAIR,
    helpers.REMOVE: helpers.WITH_QDEVICE,
    restore_helpers.LINE: THREE,
    "qdevice restore": helpers.WITH_QDEVICE,
    **dict.fromkeys(ACME_LINES, WITH_ACME),
    **dict.fromkeys(
        [
            *("certs update", "certs update --node pve02", "certs renew --node pve02", "certs renew-ca"),
            *("corosync set totem.token=5000", "corosync reload", "corosync restart", "corosync restart --node pve02"),
            *("corosync stop --node pve02", THIRD_STOPPED),
            *(ADD, "links remove 1", "links priority 1=10", "links test 1 --node pve02"),
        ],
        THREE,
    ),
    **dict.fromkeys(
        ["maintenance enter pve02", "ha remove vm:100", "ha set vm:100 --state stopped", "ha disarm", "evacuate pve02"],
        WITH_HA,
    ),
}
Nodes = HealthyNodes


def nodes_of(line: str) -> Nodes:
    layout = LINES[line]
    made = helpers.pair(layout) if len(layout.nodes) == 2 else HealthyNodes(SimulatedCluster(ClusterState(layout)))
    if line == THIRD_STOPPED:
        made.cluster.service("pve03", "corosync", runs=False)
    if line == restore_helpers.LINE:
        made.cluster.change(lambda state: restore_helpers.with_conf(state, "pve03", key="other"))
    if line == "qdevice restore":
        made.cluster.service("pve01", "corosync-qdevice", runs=False)
    return made


def seen(line: str, nodes: Nodes) -> tuple[Command, Any]:
    command = parse(line, load_actions())
    look = FactCollector(nodes, on=command.subcommand.on(command.args))
    return command, look.gather(command.subcommand.facts, partial(command.subcommand.followup_reads, command.args))


def planned(line: str, nodes: Nodes) -> Plan | None:
    """Return the new plan, or None if a check now blocks it, which also supersedes the request."""
    command, facts = seen(line, nodes)
    assert command.subcommand.change is not None
    if any(found.blocks for found in command.subcommand.change.check(command.args, facts)):
        return None
    name = ClusterName("pve-lab")
    return build_plan(command, name, line, facts, requirements_for(command, name, ()))


def lose_member(nodes: Nodes) -> None:
    """Power off the last member."""
    nodes.cluster.power(str(nodes.names[-1]), Power.OFF)
    nodes.silent |= {str(nodes.names[-1])}


def add_member(nodes: Nodes) -> None:
    """Add a node outside the bot."""

    def joined(now: ClusterState) -> ClusterState:
        conf = now.member_conf("pve01")
        rings = "".join(f"    ring{link}_addr: 10.9.{link}.9\n" for link in conf.links)
        node = f"nodelist {{\n  node {{\n    name: pve09\n    nodeid: 9\n    quorum_votes: 1\n{rings}  }}\n"
        text = render(with_version_bumped(parse_conf(corosync_conf(conf).replace("nodelist {\n", node))))
        return pmxcfs.write(now, "pve01", conf=with_text(conf, text, conf.version + 1))

    nodes.cluster.change(joined)


def bump_version(nodes: Nodes) -> None:
    """Raise the version of corosync.conf outside the bot."""

    def written(now: ClusterState) -> ClusterState:
        conf = now.member_conf("pve01")
        return pmxcfs.write(now, "pve01", conf=replace(conf, version=conf.version + 1))

    nodes.cluster.change(written)


def returned(nodes: Nodes) -> None:
    nodes.cluster.power(str(nodes.names[-1]), Power.ON)
    nodes.silent -= {str(nodes.names[-1])}


@pytest.mark.parametrize("line", LINES)
@pytest.mark.parametrize("happens", [lose_member, add_member, bump_version])
def test_state_change_supersedes_plan(line: str, happens: Callable[[Nodes], None]) -> None:
    nodes = nodes_of(line)
    approved = planned(line, nodes)
    assert approved is not None
    happens(nodes)
    now = planned(line, nodes)
    assert now is None or stale_reason(approved, now) is not None


@pytest.mark.parametrize("line", LINES)
def test_unreachable_step_node_supersedes_plan(line: str) -> None:
    nodes = nodes_of(line)
    approved = planned(line, nodes)
    assert approved is not None
    for node in {step.on for step in approved.steps} & {*nodes.names}:
        now = planned(line, replace(nodes, silent=frozenset({node})))
        assert now is None or stale_reason(approved, now) is not None, node


class LockedNodes(helpers.OverriddenNodes):
    """Nodes on which another pvecm holds the corosync.conf lock."""

    def _answer(self, call: RemoteCommand) -> CommandResult | NodeUnreachableError:
        if call.argv == ConfChange.ARGV and call.node in self.names:
            return CommandResult(
                call.node, 1, f"{LOCK}\n", "find: ‘/etc/pve/corosync.conf.new’: No such file or directory\n"
            )
        return super()._answer(call)


@pytest.mark.parametrize(
    "line", [line for line in LINES if LINES[line] is not WITH_HA and not line.startswith(("certs", "links test"))]
)
def test_new_lock_supersedes_corosync_conf_changes(line: str) -> None:
    """Certificate changes, link tests and HA changes do not depend on that lock."""
    nodes = nodes_of(line)
    assert planned(line, nodes) is not None
    assert planned(line, LockedNodes(nodes.cluster, names=nodes.names)) is None


@pytest.mark.parametrize("line", LINES)
def test_returning_member_supersedes_plan(line: str) -> None:
    """This excludes changes that need every node, since they cannot be approved with a member offline."""
    nodes = nodes_of(line)
    lose_member(nodes)
    approved = planned(line, nodes)
    if approved is None:
        return
    returned(nodes)
    now = planned(line, nodes)
    assert now is None or stale_reason(approved, now) is not None


@pytest.mark.parametrize("line", LINES)
def test_unchanged_state_keeps_plan_valid(line: str) -> None:
    nodes = nodes_of(line)
    approved, now = planned(line, nodes), planned(line, nodes)
    assert approved is not None
    assert now is not None
    assert stale_reason(approved, now) is None


def test_every_relevant_subcommand_has_a_case() -> None:
    actions = load_actions()
    named = {(parse(line, actions).action.name, parse(line, actions).subcommand.name) for line in LINES}
    ours = {
        (name, subcommand.name)
        for name in ("qdevice", "certs", "corosync", "links")
        for subcommand in actions[name].subcommands
        if subcommand.change is not None
    }
    assert ours - named == {("corosync", "replace")}, "which goes the way of set"
