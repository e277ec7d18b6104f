"""Handing a guest to HA while its node is missing, with `ha add` or `ha set`.

HA then takes the guest from that node, and trusts the node's watchdog to have stopped it. But a guest that was no
resource, or an ignored or failed one, did not arm the watchdog (pve-ha-manager 5.2.0, Tools.pm: count_active_services).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.ha.facts import AddArgs, Facts, SetArgs
from bot.cluster.changes import off_proof
from bot.cluster.ha.status import ERROR
from bot.cluster.node_verdict import NodeVerdict
from bot.core.action import Finding, Severity, Step, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName


def _must_be_off(args: AddArgs | SetArgs, facts: Facts) -> list[NodeVerdict]:
    guest = facts.guest(args.sid)
    status = facts.service_status(args.sid)
    is_watched = status is not None and status[1] != ERROR
    if guest is None or is_watched or args.state == "ignored":
        return []
    verdict = replace(facts.views, bmc=facts.bmc).verdict(NodeName(guest.node))
    return [] if verdict.is_member else [verdict]


def check(args: AddArgs | SetArgs, facts: Facts) -> Iterator[Finding]:
    for verdict in _must_be_off(args, facts):
        if verdict.is_running:
            text = _STILL_RUNS.format(evidence=verdict.describe(), sid=facts.full_sid(args.sid))
            yield blocker(text, _POWER_OFF.format(node=verdict.node))
        else:
            yield from off_proof.check_power(verdict)
            yield Finding(Severity.WARNING, _MOVES.format(sid=facts.full_sid(args.sid), node=verdict.node), _KEEP_DISKS)


def confirm_steps(args: AddArgs | SetArgs, facts: Facts) -> tuple[Step, ...]:
    return off_proof.confirm_off_steps(_must_be_off(args, facts), facts.bmcs)


def statement(args: AddArgs | SetArgs, facts: Facts) -> Text | None:
    nodes = off_proof.unverified_nodes(_must_be_off(args, facts))
    return _ATTEST_OFF.format(node=nodes[0]) if nodes else None


_STILL_RUNS = Text(
    "{evidence}. HA would take {sid} from it, and a second copy corrupts the disks", code="ha.guest-node-answers"
)
_MOVES = Text(
    "{node} is missing, so HA moves {sid} to another node. A replicated guest then lacks its changes since the last "
    "sync, and replication overwrites them on {node} when that node returns",
    code="ha.takes-from-missing-node",
)
_KEEP_DISKS = Text("To keep them, run `replication disable` before the node boots")
_POWER_OFF = Text("Reconnect {node} to the cluster, or power it off and try again. Stopping corosync is not enough")
_ATTEST_OFF = Text("How do you know that {node} is powered off, and not just cut off from the network?")
