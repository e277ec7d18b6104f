"""Check for VMs that QEMU has stopped because of a fault."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.health.declaration import NODE, Alert, InRollout, InStatus, OnCard, Topic, declare, without_status
from bot.cluster.health.facts import Facts
from bot.cluster.packages.summaries import abbreviate
from bot.core.action import Finding, Severity, Subject
from bot.core.evidence_links import guest_report, link_evidence
from bot.core.i18n import Text
from bot.core.names import NodeName


def check(facts: Facts) -> Iterator[Finding]:
    """Yield one finding per node and state. A node that publishes no status is reported by other checks."""
    groups: dict[tuple[NodeName, str], list[int]] = {}
    for node, usage in facts.usage_by_node.items():
        for vmid, guest in usage.guests.items() if usage.is_current(node) else ():
            if guest.node == node and guest.has_failed:
                groups.setdefault((node, guest.state), []).append(vmid)
    for (node, state), vmids in groups.items():
        vmids.sort()
        values = {"node": node, "state": state, "n": len(vmids), "guests": abbreviate([*map(str, vmids)], 10)}
        text, fix = (IO_ERROR, RESUME) if state == "io-error" else (FAILED, RESTART)
        finding = Finding(
            Severity.BAD,
            text.format(**values),
            fix.format(node=node, vmid=vmids[0]),
            subject=Subject((node,), tuple(vmids)),
        )
        yield link_evidence(finding, guest_report(vmids[0], node if node in facts.standalone_hosts else ""))


IO_ERROR = Text("{n:VM|VMs} {guests} on {node} {n:is|are} paused by a disk error (io-error)", code="guest.io-error")
RESUME = Text("Once the storage has space and works again, resume each VM on {node}: qm resume {vmid}")
FAILED = Text("{n:VM|VMs} {guests} on {node} stopped working ({state})", code="guest.failed")
RESTART = Text("Look for the cause in the VM's console and in {log_command} on {node}, then reset the VM").suggest_log(
    "journalctl -e"
)

CHECK = declare(
    "guests",
    check,
    Topic("guests", Text("guest states"), lambda facts: (facts.metrics,), unknown=without_status),
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    is_on_cards=True,
    on_card=OnCard(for_guests=(IO_ERROR.code, FAILED.code)),
    alerts=(
        Alert(
            "io-error", {NODE: (IO_ERROR,)}, is_severe=True, resolved=Text("No VM on {node} is paused by a disk error")
        ),
        Alert("guests", {NODE: (FAILED,)}, is_severe=True, resolved=Text("No VM on {node} is in a failed state")),
    ),
)
