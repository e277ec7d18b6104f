"""Report a Ceph daemon that is down together with the faults of its node that can stop it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from bot.cluster.health.evidence import extend_text
from bot.cluster.health.facts import Facts
from bot.cluster.health.general import check_clocks
from bot.cluster.pveceph._detail import CephHealthDetail
from bot.core.action import Finding, Severity
from bot.core.i18n import Text
from bot.core.units import SECOND_US

_MON_LEASE_US = 5 * SECOND_US  # Ceph's default mon_lease. A smaller skew only raises MON_CLOCK_SKEW.
_NODE_FAULTS = (
    (("disk.root-full", "disk.inodes-full"), Text("A possible cause is the full root disk of {node}")),
    (
        ("hardware.disk-errors", "hardware.device-lost", "hardware.controller-faults"),
        Text("A possible cause is the disk or controller fault on {node}"),
    ),
    (("node.out-of-memory",), Text("A possible cause is that {node} ran out of memory")),
    (("network.nic-down", "network.bond-down"), Text("A possible cause is the network fault on {node}")),
)


def explain_down_daemons(facts: Facts, findings: Sequence[Finding]) -> list[Finding]:
    detail = facts.read(CephHealthDetail).any or CephHealthDetail()
    explained = []
    for finding in findings:
        check = str(finding.text.values.get("check")) if finding.code == "ceph.warning" else ""
        daemons = detail.daemons(check) if check in {"OSD_DOWN", "MON_DOWN"} else {}
        explained.append(_explain(facts, finding, daemons, findings) if daemons else finding)
    return explained


def _explain(facts: Facts, down: Finding, daemons: dict[str, str], findings: Sequence[Finding]) -> Finding:
    for clock in check_clocks(facts):
        node, *others = clock.subject.nodes  # if all nodes agree, the bot's clock is wrong
        is_far_off = facts.clocks.by_node[node].is_off_by_more_than(_MON_LEASE_US)
        if node in daemons.values() and is_far_off and not others and clock.fix:
            units = " ".join(f"ceph-{name.replace('.', '@', 1)}" for name, host in daemons.items() if host == node)
            text = extend_text(down.text, _WRONG_CLOCK.format(node=node, seconds=clock.text.values["seconds"]))
            fix = extend_text(clock.fix, _START.format(node=node, units=units))
            return replace(down, text=text.format(has_wrong_clock=True), fix=fix, command="")
    for codes, sentence in _NODE_FAULTS:
        for fault in findings:
            nodes = [node for node in fault.subject.nodes if node in daemons.values()]
            if nodes and fault.code.startswith(codes) and fault.level is not Severity.NOTE:
                return replace(down, text=extend_text(down.text, sentence.format(node=nodes[0])))
    return down


_WRONG_CLOCK = Text("The likely cause is the clock of {node}, which is off by {seconds} s")
_START = Text("Once the clock is right, run on {node}: `systemctl reset-failed {units}; systemctl start {units}`")
