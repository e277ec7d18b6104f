"""Powering a node on, for `power on` and `power cycle`: the checks and the steps."""

from collections.abc import Iterator

from bot.actions.power.facts import BootArgs, Facts
from bot.cluster.changes import guards
from bot.cluster.changes.power import power_on_step
from bot.cluster.changes.return_offers import offer_return
from bot.cluster.ha.arrivals import is_deferred
from bot.cluster.impact.reversal import find_jobs_reversed_by_ha, find_reversed_jobs
from bot.cluster.operations.boot_check import check_boot
from bot.cluster.operations.fencing import check_bmc, find_witness
from bot.cluster.operations.outage.record import Outage
from bot.cluster.operations.reboot import boot
from bot.cluster.placement.arrival_notes import describe_arrivals
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.cluster.quorum.votes import as_votes, likely_votes_with, votes_with
from bot.core.action import Finding, Severity, Step, Votes, blocker
from bot.core.bmc import Power
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.step_intents import WakeOnLan


def check_on(node: NodeName, facts: Facts) -> list[Finding]:
    verdict = facts.verdict(node)
    if verdict.is_running:
        return [blocker(_RUNS.format(node=node))]
    if node not in facts.power.bmcs:
        return [*_check_wake_on_lan(node, facts)]
    if refused := [*check_bmc(node, facts.power, _BY_HAND)]:
        return refused
    if verdict.power is Power.ON:
        return [blocker(_IS_ON.format(node=node), _MAY_BOOT)]
    if verdict.power is Power.CHANGING:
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
    """Yield a blocker for each harm of the node's return, and name the command that does more than power it on."""
    outage = Outage.of(facts.outage)
    has_failed = node in facts.views.measures.back_from_power_off
    is_planned = outage is not None and node in outage.boot_ids and not has_failed
    jobs = endangering_jobs(node, facts)
    harms = list(check_boot(node, facts.views, jobs, facts.scheduler, is_planned=is_planned, unread=facts.unread))
    yield from harms
    if node in facts.nodes and not is_deferred(facts.scheduler, node):
        yield from describe_arrivals(facts.model, node, facts.online, facts.protected)
    record = facts.record_of(node)
    if not has_failed and (facts.outage or (record and record.powers_off)):
        yield Finding(Severity.NOTE, _PLANNED.format(node=node), _advise_return(node, facts, harms))


def _advise_return(node: NodeName, facts: Facts, harms: list[Finding]) -> Text:
    if not facts.outage:
        return _RETURN.format(command=f"return {node}")
    if any(harm.blocks for harm in harms):  # `return --all` refuses a harmful boot, and refers to `power on`
        return _RETURN_AFTER_BOOT.format(node=node)
    return _RETURN.format(command="return --all")


def offer_return_beside(findings: list[Finding], node: NodeName, facts: Facts) -> list[Finding]:
    """Return the offers of `return`, without the warnings that the boot check has among its `findings`."""
    shown = {(finding.code, finding.subject) for finding in findings}
    offers = offer_return(node, facts.views, facts.scheduler, facts.replication.any)
    return [offer for offer in offers if (offer.code, offer.subject) not in shown]


def endangering_jobs(node: NodeName, facts: Facts) -> list[ReplicationJob]:
    """Return the jobs that would overwrite the node's newer disks if they ran."""
    if not facts.views.ring or is_unlisted(node, facts):
        return []
    jobs = [*find_reversed_jobs(facts, node), *find_jobs_reversed_by_ha(facts, node)]
    return sorted(jobs, key=lambda job: job.id)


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
    wake = Step(sender, _WAKE.format(node=node), ("pvenode", "wakeonlan", node), guard, declares=WakeOnLan(node))
    return wake, wait


def predict_votes(args: BootArgs, facts: Facts) -> tuple[Votes | None, Votes | None]:
    best, after = facts.views.best, likely_votes_with(facts.views, args.node)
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
).with_web_link()
_WAKES = Text(
    "{node} has no BMC, so the bot cannot tell whether it is off. The packet goes to {mac}, and works only if "
    "Wake-on-LAN is enabled there",
    code="power.wake-on-lan",
)
_PLANNED = Text("The bot powered {node} off, and booting it does not undo the rest of that", code="power.planned-off")
_RETURN = Text("To put it back in service: {suggestion}").suggest("{command:words}")
_RETURN_AFTER_BOOT = Text("Once {node} runs, put the cluster back in service: {suggestion}").suggest(
    "return --all", has_button=False
)
_WAKE = Text("Send a Wake-on-LAN packet to {node}")
_WAIT_SSH = Text("Wait until {node} responds")
