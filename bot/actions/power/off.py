"""The checks of `power off` and `power cycle`, and what their approvers are told."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.actions.power.facts import Args, Facts
from bot.cluster.changes.guest_runs import find_runs_on, warn_of_interruption
from bot.cluster.changes.way_back import warn_of_manual_boot
from bot.cluster.fitness import NodeFault, Part
from bot.cluster.impact.outage import Outage, assess_outages
from bot.cluster.impact.storage import check_manager
from bot.cluster.impact.verdicts import GuestImpact, Verdict
from bot.cluster.operations.fencing import (
    ATTEST_NOT_WORKING,
    check_bmc,
    check_protected,
    check_protected_guests,
    describe_ceph,
    find_witness,
)
from bot.cluster.placement.messages import format_guests
from bot.cluster.quorum.rival_check import check_rivals
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Finding, Json, Severity, Subject, Votes, blocker
from bot.core.bmc import Power
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate
from bot.core.overrides import BROKEN_NODE
from bot.core.silence import is_silence

_INTERRUPTED_KEY = "interrupted_requests"


def check_cut(node: NodeName, facts: Facts, *, is_cycle: bool) -> list[Finding]:
    refusals = [*_check_health(node, facts, is_cycle=is_cycle)]
    fault = facts.fault_of(node)
    if fault and refusals and refusals[0].code in {_HEALTHY.code, _WORKS.code}:
        return [*_check_broken(fault, facts, is_cycle=is_cycle), *_check_effects(node, facts, is_cycle=is_cycle)]
    return refusals or _check_effects(node, facts, is_cycle=is_cycle)


def _check_broken(fault: NodeFault, facts: Facts, *, is_cycle: bool) -> Iterator[Finding]:
    """Let the override cover the guests of a broken member, but not the quorum or the watchdogs of the others."""
    yield replace(fault.refuse(_BROKEN), override=BROKEN_NODE)
    if fault.node in facts.nodes:
        yield from _check_vote(assess_outages(facts, [fault.node])[0], is_cycle=is_cycle)
    if is_cycle and fault.part in {Part.DISK, Part.TASKS, Part.NAME}:
        yield Finding(Severity.WARNING, _OUTLASTS_BOOT.format(node=fault.node))


def _check_vote(outage: Outage, *, is_cycle: bool) -> Iterator[Finding]:
    if outage.fenced:
        yield blocker(_VOTE_NEEDED.format(node=outage.node))
    elif outage.votes and not outage.votes.quorate and outage.votes.present:
        if is_cycle:
            yield Finding(Severity.BAD, _INTERRUPTS_QUORUM.format(node=outage.node))
        else:
            yield blocker(_LOSES_QUORUM.format(node=outage.node))


def _check_effects(node: NodeName, facts: Facts, *, is_cycle: bool) -> list[Finding]:
    if refused := [*check_bmc(node, facts.power, _BY_HAND)]:
        return refused
    if facts.power.power(node) is Power.OFF:
        return [Finding(Severity.NOTE, _ONLY_ON.format(node=node)) if is_cycle else blocker(_IS_OFF.format(node=node))]
    interruptions = warn_of_interruption(node, facts.views)
    if not facts.views.ring or node not in facts.nodes:
        # Any protected guest could be on a node that no member reports on.
        protected = check_protected_guests(
            facts.verdict(node), facts.protected, () if facts.views.ring else facts.protected
        )
        return [Finding(Severity.WARNING, _BLIND.format(node=node), _CHECK_NETWORK), *interruptions, *protected]
    outage = assess_outages(facts, [node])[0]
    return [
        *check_protected(node, facts),
        *_warn_of_life(outage, facts),
        *interruptions,
        *_describe_guests(outage, is_cycle=is_cycle),
        *(() if is_cycle else warn_of_manual_boot([node], facts.views)),
        *check_rivals(facts.views, node),
        *_describe_others(outage),
        *describe_ceph(node, facts),
        *check_manager(outage.ceph, node),
    ]


def bind_interruptions(node: NodeName, facts: Facts) -> dict[str, Json]:
    """Void the approval if a guest change has since begun on a node that runs commands, but not if one has ended."""
    approved = facts.placement.rechecked.get(_INTERRUPTED_KEY)
    requests = set(map(str, approved)) if isinstance(approved, list) else set()
    if facts.has_output(node) or not facts.placement.rechecked:
        requests.update(run.request for run in find_runs_on(node, facts.views))
    return {_INTERRUPTED_KEY: [*sorted(requests)]} if requests else {}


def attestation(args: Args, facts: Facts) -> Text | None:
    """Ask the approver if the node may be working where neither the bot nor a quorate member would see it."""
    return ATTEST_NOT_WORKING.format(nodes=args.node) if facts.verdict(args.node).may_be_quorate else None


def _check_health(node: NodeName, facts: Facts, *, is_cycle: bool) -> Iterator[Finding]:
    """Let the power be cut only to a node that does not respond, or that a quorate cluster has lost."""
    views, error = facts.views, facts.quorum.errors.get(node)
    is_quorate = bool(views.best and views.best.quorate)
    instead = _DRAIN_FIRST.format(command=f"{'reboot' if is_cycle else 'poweroff'} {node}")
    if views.is_unjoined(node) or (is_quorate and views.online(node) and facts.has_output(node)):
        yield blocker(_HEALTHY.format(node=node), instead)
    elif is_quorate and views.online(node):
        # A member counts as online in /cluster/resources only while its pvestatd reports (pve-manager, API2Tools.pm).
        if facts.resources.any is None or node in facts.resources.any.nodes:
            yield blocker(_WORKS.format(node=node, why=error or ""), _RESTORE_ACCESS)
    elif not (is_quorate and find_witness(node, facts)):
        if facts.has_output(node) or node in facts.api.by_node:
            yield blocker(_RESPONDS.format(node=node), _FROM_SHELL.format(node=node))
        elif error and not is_silence(error):
            yield blocker(_CANNOT_TELL.format(node=node, why=error))


def _warn_of_life(outage: Outage, facts: Facts) -> Iterator[Finding]:
    node = outage.node
    if outage.is_member:
        if not facts.has_output(node):
            yield Finding(Severity.WARNING, _HUNG_MEMBER.format(node=node))
    elif facts.verdict(node).is_running:
        yield Finding(Severity.WARNING, _ISOLATED.format(node=node), _FIND_CAUSE)
    elif facts.verdict(node).may_be_quorate:
        yield Finding(Severity.WARNING, _MAY_BE_QUORATE.format(node=node), _CHECK_NETWORK)


def _describe_guests(outage: Outage, *, is_cycle: bool) -> Iterator[Finding]:
    node, running = outage.node, [impact for impact in outage.guests if not impact.is_idle]
    if outage.unread:
        yield Finding(Severity.WARNING, _GUESTS_UNKNOWN.format(node=node, why=outage.unread))
        return
    if running:
        subject = Subject(guests=tuple(impact.guest.id for impact in running))
        yield Finding(Severity.WARNING, _KILLED.format(guests=_format(running)), subject=subject)
    else:
        yield Finding(Severity.NOTE, _NO_GUESTS.format(node=node))
    managed = [impact for impact in running if impact.ha is not None]
    restarting = [impact for impact in managed if impact.verdict is Verdict.RESTARTS]
    if restarting:
        text = _HA_RESTARTS_UNLESS_BACK if is_cycle else _HA_RESTARTS
        yield Finding(Severity.NOTE, text.format(node=node, guests=_format(restarting)))
    if doubtful := [impact for impact in managed if impact not in restarting]:
        yield Finding(Severity.WARNING, _HA_MAY_NOT.format(guests=_format(doubtful)), _SEE_IMPACT.format(node=node))
    if others := [impact for impact in running if impact.ha is None]:
        text = _START_AT_BOOT if is_cycle else _STAY_DOWN
        yield Finding(Severity.NOTE, text.format(node=node, guests=_format(others)))


def _describe_others(outage: Outage) -> Iterator[Finding]:
    if outage.fenced and outage.is_member:
        text = _RESETS_OTHERS.format(nodes=abbreviate(outage.fenced), n=len(outage.fenced_guests))
        yield Finding(Severity.BAD, text)
    if outage.stalled_guests:
        guests = abbreviate([*map(str, outage.stalled_guests)], 10)
        yield Finding(Severity.BAD, _STALLS_OTHERS.format(node=outage.node, guests=guests))


def _format(impacts: Sequence[GuestImpact]) -> str:
    return format_guests(sorted((impact.guest for impact in impacts), key=lambda guest: guest.id))


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Return the votes now and while the node is off."""
    best = facts.views.best
    if best is None or args.node not in facts.nodes:
        return None, None
    return as_votes(best), assess_outages(facts, [args.node])[0].votes


_BY_HAND = Text("Use the node's power button, or its BMC's own interface")
_HEALTHY = Text("{node} is running normally, and cutting its power would kill its guests", code="power.node-healthy")
_BROKEN = Text("{fault}. The node cannot be drained, but its guests may be working", code="power.node-broken")
_VOTE_NEEDED = Text("The other nodes need the vote of {node} while HA is armed", code="power.vote-needed")
_LOSES_QUORUM = Text(
    "Without the vote of {node}, the cluster loses quorum: no guest can start, and /etc/pve becomes read-only",
    code="power.loses-quorum",
)
_INTERRUPTS_QUORUM = Text(
    "The cluster has no quorum until {node} is back: no guest can start, and /etc/pve is read-only",
    code="power.interrupts-quorum",
)
_OUTLASTS_BOOT = Text(
    "A boot may not repair this fault. {node} may then need its console, and start no guest",
    code="power.fault-may-remain",
)
_DRAIN_FIRST = Text("To move or shut down its guests first: {suggestion}").suggest("{command:words}")
_WORKS = Text(
    "{node} is a working member of the cluster. Only the bot cannot reach it: {why}", code="power.member-works"
)
_RESTORE_ACCESS = Text("Restore the bot's access, then use `reboot` or `poweroff`")
_RESPONDS = Text(
    "{node} responds, and no quorate cluster is running without it, so it may hold the only running guests",
    code="power.node-responds",
)
_FROM_SHELL = Text("Shut {node} down from its own shell, or find the cause first: {suggestion}").suggest("diagnose")
_CANNOT_TELL = Text("Cannot tell whether {node} is running normally: {why}", code="power.health-unknown")
_IS_OFF = Text("The BMC reports that {node} is already off", code="power.already-off")
_ONLY_ON = Text("The BMC reports that {node} is off, so it is only powered on", code="power.off-before-cycle")
_BLIND = Text(
    "No cluster member can report on {node}. Every guest that runs on it is killed, and the effect on quorum, Ceph "
    "and HA is unknown",
    code="power.effects-unknown",
)
_CHECK_NETWORK = Text("Before approving, make sure that the fault is not in the network between the bot and the node")
_HUNG_MEMBER = Text(
    "{node} is still a corosync member, but neither runs the bot's commands nor reports its status. Its guests may "
    "be working",
    code="power.hung-member",
)
_ISOLATED = Text("{node} has left the cluster, but still responds. Its guests may be working", code="power.isolated")
_FIND_CAUSE = Text("A network or corosync fault needs no power cut. See {suggestion}").suggest("diagnose")
_MAY_BE_QUORATE = Text(
    "The nodes that respond have no majority, so {node} may be working in another partition",
    code="power.may-be-quorate",
)
_GUESTS_UNKNOWN = Text(
    "Every guest that runs on {node} is killed. They could not be listed: {why}", code="power.guests-unknown"
)
_KILLED = Text(
    "These guests are killed without a shutdown, if they still run: {guests}",
    code="power.guests-killed",
    traits=FindingTrait.DOWNTIME,
)
_NO_GUESTS = Text("The cluster knows of no running guest on {node}", code="power.no-guests")
_HA_RESTARTS = Text(
    "HA restarts {guests} on other nodes about 2 minutes after {node} left the cluster. Cutting the power does not "
    "shorten that",
    code="power.ha-restarts",
    traits=FindingTrait.CAUTION,
)
_HA_RESTARTS_UNLESS_BACK = Text(
    "HA restarts {guests} on other nodes about 2 minutes after {node} left the cluster, or on {node} if it rejoins "
    "before that",
    code="power.ha-restarts-unless-back",
    traits=FindingTrait.CAUTION,
)
_HA_MAY_NOT = Text("HA may not restart {guests} on another node", code="power.ha-may-not-restart")
_SEE_IMPACT = Text("See why: {suggestion}").suggest("impact {node}")
_STAY_DOWN = Text(
    "These guests are not in HA, and stay down until {node} is on again or `recover` moves them: {guests}",
    code="power.guests-stay-down",
    traits=FindingTrait.DOWNTIME | FindingTrait.CAUTION,
)
_START_AT_BOOT = Text(
    "These guests are not in HA, and start again with {node} only if they have onboot set: {guests}",
    code="power.guests-need-onboot",
    traits=FindingTrait.CAUTION,
)
_RESETS_OTHERS = Text(
    "Without quorum, the HA watchdog also resets {nodes} within a minute, which stops {n} more {n:guest|guests}",
    code="power.resets-others",
    traits=FindingTrait.DOWNTIME,
)
_STALLS_OTHERS = Text(
    "These guests on other nodes have disks on storage that fails without {node}: {guests}", code="power.stalls-others"
)
