"""`power status`: each node's power state and, for one node that is down, whether it can boot safely."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from bot.actions.power import on
from bot.actions.power.facts import Args, BootArgs, Facts, followup_facts
from bot.cluster.changes.return_offers import offer_return
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.node_verdict import NodeState, NodeVerdict
from bot.cluster.parsing.results import absent_hosts
from bot.cluster.quorum.views import UNREACHABLE
from bot.core import overrides
from bot.core.action import Finding, FollowupReads, Json, Report, Severity, Subcommand
from bot.core.bmc import BmcState, Power
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError, join_texts, suggest
from bot.core.names import NodeName


@dataclass(frozen=True)
class _Args:
    node: NodeName | None = None


def _nodes(args: _Args, facts: Facts) -> list[NodeName]:
    return [args.node] if args.node else sorted({*facts.quorum.by_node, *facts.quorum.errors})


def _followups(args: _Args, facts: Facts) -> FollowupReads:
    if args.node and not facts.verdict(args.node).is_running:
        return followup_facts(Args(args.node), facts)
    reads = {"power.states": dict.fromkeys(_nodes(args, facts), BmcState.POWER)}
    if args.node and facts.views.ring and facts.views.measures.disks_on(args.node):
        reads["placement.balancer"] = {facts.views.lowest_node: LoadBalancer.ARGV}
    return reads


def _report(args: _Args, facts: Facts, _after: Facts) -> Report:
    if args.node and not facts.is_configured(args.node):
        raise UserError(UNKNOWN_NODE.format(node=args.node))
    verdicts = [facts.verdict(node) for node in _nodes(args, facts)]
    expected = verdicts if args.node else [verdict for verdict in verdicts if _counts(verdict, facts)]
    findings = [finding for verdict in expected for finding in _check_reads(verdict)]
    absent = [verdict for verdict in expected if not verdict.is_running]
    level = Severity.WARNING if absent or findings else Severity.GOOD
    if any(verdict.state is NodeState.UNKNOWN for verdict in absent):
        level = Severity.UNKNOWN
    data: dict[str, Json] = {"nodes": [_to_json(verdict) for verdict in verdicts]}
    if args.node:
        findings += _advise(verdicts[0], facts)
        return Report(level, _describe(verdicts[0]), findings=tuple(findings), data=data)
    return Report(
        level,
        _RUNNING.format(n=len(expected) - len(absent), total=len(expected)),
        summary=join_texts(map(_describe, verdicts), "\n"),
        findings=tuple(findings),
        next=tuple(suggest(f"power status {verdict.node}") for verdict in absent),
        data=data,
    )


def _counts(verdict: NodeVerdict, facts: Facts) -> bool:
    """Return False for a silent host outside the cluster, such as a removed node, unless it is known to have power."""
    is_absent = verdict.node in absent_hosts(facts.quorum, facts.views.ids)
    return not is_absent or verdict.is_running or verdict.is_on_but_silent


def _describe(verdict: NodeVerdict) -> Text:
    if not verdict.is_running:
        return verdict.describe()
    return (_ON_AND_MEMBER if verdict.is_member else _ON_OUTSIDE).format(node=verdict.node)


def _check_reads(verdict: NodeVerdict) -> Iterator[Finding]:
    """Report what the verdict's own sentence leaves out."""
    if verdict.state is NodeState.UNKNOWN and verdict.ssh_error:
        yield Finding(Severity.UNKNOWN, UNREACHABLE.format(node=verdict.node, why=verdict.ssh_error))
    elif verdict.is_running and verdict.bmc_error:
        yield Finding(Severity.WARNING, _BMC_UNREAD.format(node=verdict.node, why=verdict.bmc_error))
    elif verdict.is_running and verdict.power is Power.OFF:
        yield Finding(Severity.WARNING, _BMC_DISAGREES.format(node=verdict.node))


def _advise(verdict: NodeVerdict, facts: Facts) -> list[Finding]:
    node = verdict.node
    if verdict.is_running:
        return [*offer_return(node, facts.views, facts.scheduler, facts.replication.any)]
    if verdict.is_on_but_silent:
        return [Finding(Severity.NOTE, _MAY_RUN_GUESTS.format(node=node), command=f"impact {node}")]
    # The harms also apply to a node that someone has to power on by hand.
    checks = [*on.warn_of_boot(node, facts), *on.check_on(node, facts)]
    if node in facts.views.ids:
        checks += facts.views.fitness.check_membership_change(node)
    offers = on.offer_return_beside(checks, node, facts)
    if offers:
        offered = {offer.command for offer in offers if offer.command}
        findings = [finding for finding in checks if finding.command not in offered] + offers
    else:
        findings = overrides.with_offer(checks, "power on", BootArgs(node))
    if not offers and not any(finding.blocks for finding in findings):
        advice = _BOOT_AFTER_REPAIR if facts.views.measures.fence_of(node) else _MAY_BOOT
        findings.append(Finding(Severity.NOTE, advice.format(node=node), command=f"power on {node}"))
    if not offers and facts.views.measures.recovered_from(node):
        findings.append(Finding(Severity.NOTE, _RETURN_LATER.format(node=node)))
    return [
        replace(finding, level=Severity.WARNING, blocks=False) if finding.blocks else finding for finding in findings
    ]


def _to_json(verdict: NodeVerdict) -> Json:
    return {"node": verdict.node, "power": str(verdict.power) if verdict.power else None, "verdict": verdict.to_json()}


STATUS = Subcommand(
    name="status",
    summary=Text("Show the power state of the nodes"),
    args=_Args,
    facts=Facts,
    followup_reads=_followups,
    report=_report,
)
UNKNOWN_NODE = Text(
    "{node} is not a node in the bot's config", code="power.unknown-node", traits=FindingTrait.UNKNOWN_NODE
)
_RUNNING = Text("Nodes seen running: {n} of {total}")
_ON_AND_MEMBER = Text("{node} is on, and a member of the cluster")
_ON_OUTSIDE = Text("{node} is on, and runs outside the cluster")
_BMC_UNREAD = Text("The BMC of {node} was not read: {why}", code="power.bmc-unread")
_BMC_DISAGREES = Text(
    "{node} runs, but its BMC reports that it is off. The reading is outdated, or from another machine",
    code="power.bmc-disagrees",
)
_MAY_RUN_GUESTS = Text(
    "{node} may be starting, frozen, or cut off and still running guests", code="power.may-run-guests"
)
_RETURN_LATER = Text("Once {node} has rejoined, `return {node}` finishes the recovery", code="power.return-later")
_MAY_BOOT = Text("No check objects to powering on {node}", code="power.may-boot")
_BOOT_AFTER_REPAIR = Text("After that, {node} can be powered on").with_code(_MAY_BOOT.code)
