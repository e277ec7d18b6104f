"""Powering a node on, for `power on` and `power cycle`: the checks and the steps."""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.power.facts import BootArgs, Facts
from bot.cluster.changes import guards
from bot.cluster.changes.power import power_on_step
from bot.cluster.impact.reversal import find_reversed_jobs, warn_of_reversal
from bot.cluster.operations.fencing import check_bmc, find_witness
from bot.cluster.operations.reboot import boot
from bot.cluster.quorum.votes import as_votes, votes_with
from bot.core.action import Finding, Severity, Step, Votes, blocker
from bot.core.bmc import WAKE_ON_LAN, Power
from bot.core.i18n import Text
from bot.core.names import NodeName


def check_on(node: NodeName, facts: Facts) -> list[Finding]:
    if facts.responds(node) or facts.views.online(node):
        return [blocker(_RUNS.format(node=node))]
    if node not in facts.power.bmcs:
        return [*_check_wake_on_lan(node, facts)]
    if refused := [*check_bmc(node, facts.power, _BY_HAND)]:
        return refused
    if facts.power.power(node) is Power.ON:
        return [blocker(_IS_ON.format(node=node), _MAY_BOOT)]
    if facts.power.power(node) is Power.CHANGING:
        return [blocker(_IS_CHANGING.format(node=node), _TRY_AGAIN)]
    return []


def _check_wake_on_lan(node: NodeName, facts: Facts) -> Iterator[Finding]:
    sender = find_witness(node, facts)
    if sender is None:
        yield blocker(_NO_SENDER.format(node=node), _BY_HAND)
    elif sender in facts.wake.errors:
        yield blocker(_MAC_UNKNOWN.format(node=node, why=facts.wake.errors[sender]), _BY_HAND)
    elif node not in facts.nodes or node not in facts.wake.by_node[sender].macs:
        yield blocker(_NO_WAY.format(node=node), _SET_MAC.format(node=node))
    else:
        yield Finding(Severity.NOTE, _WAKES.format(node=node, mac=facts.wake.by_node[sender].macs[node]))


def warn_of_boot(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Name what the node's return can damage, and the command that does more than power it on."""
    views, record = facts.views, facts.record_of(node)
    if is_unlisted(node, facts):
        yield Finding(Severity.BAD, _UNLISTED.format(node=node, cluster=views.name))
    if views.best and views.file and views.best.expected < views.file.votes:
        yield Finding(Severity.WARNING, _FORCED, _ONE_AT_A_TIME)
    if views.ring:
        yield from warn_of_reversal(node, [*find_reversed_jobs(facts, node)])
    else:
        yield Finding(Severity.NOTE, _UNCHECKED.format(node=node))
    if facts.outage or (record and record.powers_off):
        command = "return --all" if facts.outage else f"return {node}"
        yield Finding(Severity.NOTE, _PLANNED.format(node=node), _RETURN.format(command=command))


def is_unlisted(node: NodeName, facts: Facts) -> bool:
    return bool(facts.nodes) and node not in facts.nodes


def boot_steps(args: BootArgs, facts: Facts) -> tuple[Step, Step]:
    """Wait for quorum only if the node can have it. Otherwise, the request would hold up the next node's."""
    node, minutes = args.node, args.minutes or boot.DEFAULT_WAIT_MINUTES
    if (votes := votes_with(facts.views, node)) and votes.quorate:
        wait = boot.cold_start_step(node, minutes)
    else:
        wait = Step(node, _WAIT_SSH.format(node=node), ("true",), timeout_s=minutes * 60, wait=True, disrupts=(node,))
    if node in facts.power.bmcs:
        return power_on_step(node, facts.power.bmcs[node]), wait
    sender = find_witness(node, facts) or node
    guard = guards.build_guard(guards.require_hostname(sender), guards.require_cluster_name(facts.views.name))
    return Step(sender, _WAKE.format(node=node), (*WAKE_ON_LAN, node), guard), wait


def predict_votes(args: BootArgs, facts: Facts) -> tuple[Votes | None, Votes | None]:
    best, after = facts.views.best, votes_with(facts.views, args.node)
    return (as_votes(best), after) if best and after else (None, None)


_BY_HAND = Text("Power the node on by hand")
_RUNS = Text("{node} is already running", code="power.already-running")
_IS_ON = Text("The BMC reports that {node} is already on, although it does not respond", code="power.already-on")
_MAY_BOOT = Text("The node may be booting. If it is frozen, use `power cycle`")
_IS_CHANGING = Text("The BMC reports that {node} is powering on or off", code="power.changing")
_TRY_AGAIN = Text("Try again in a minute")
_NO_SENDER = Text(
    "{node} has no BMC, and no cluster member responds that could send a Wake-on-LAN packet", code="power.no-sender"
)
_MAC_UNKNOWN = Text("{node} has no BMC, and its Wake-on-LAN address could not be read: {why}", code="power.mac-unknown")
_NO_WAY = Text("Neither a BMC nor a Wake-on-LAN address is configured for {node}", code="power.no-way")
_SET_MAC = Text(
    "Power it on by hand. If its firmware has Wake-on-LAN enabled, you can instead set its address in Proxmox VE, "
    "under {node} > System > Options, and try again"
)
_WAKES = Text(
    "{node} has no BMC, so the bot cannot tell whether it is off. The packet goes to {mac}, and works only if "
    "Wake-on-LAN is enabled there",
    code="power.wake-on-lan",
)
_UNLISTED = Text(
    "{node} is not a node of {cluster}. If it was removed and not reinstalled, it can damage the cluster when it boots",
    code="power.not-a-member",
)
_FORCED = Text(
    "Expected votes were lowered. Nodes that boot together could form a second quorum and start guests twice",
    code="power.quorum-forced",
)
_ONE_AT_A_TIME = Text("Let each node rejoin before you power on the next")
_UNCHECKED = Text(
    "No member responds, so it was not checked whether {node} was removed from the cluster, or whether replication "
    "will overwrite its disks",
    code="power.boot-unchecked",
)
_PLANNED = Text("The bot powered {node} off, and booting it does not undo the rest of that", code="power.planned-off")
_RETURN = Text("To put it back in service: /pve-cluster {command}")
_WAKE = Text("Send a Wake-on-LAN packet to {node}")
_WAIT_SSH = Text("Wait until {node} responds")
