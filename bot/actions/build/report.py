"""Reports after a successful or failed `build`."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.build.checks import current_votes, even_votes_warning
from bot.actions.build.facts import Args, Facts
from bot.actions.build.plan import step_nodes
from bot.actions.build.state import BuildState
from bot.cluster.links.node_args import NodeLinks
from bot.cluster.operations.create import report as create_report
from bot.cluster.operations.create.report import verify_creation
from bot.cluster.operations.join import report as join_report
from bot.cluster.operations.join.report import verify_join
from bot.core.action import Finding, Json, Report, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.introspect import format_line

STATUS = suggest("status")

_PVECM_ADD_STEP = 2  # assumed failed step of a join: at that point the temporary login still exists


def report(args: Args, _before: Facts, after: Facts) -> Report:
    now = BuildState(args, after)
    missing = tuple({finding.text.render("en"): finding for finding in _verify_nodes(now)}.values())
    names = [str(each.node) for each in now.existing]
    data: dict[str, Json] = {
        "cluster": args.name,
        "members": [*names],
        "missing": [m.text.render("en") for m in missing],
    }
    if not now.existing:
        return Report(Severity.BAD, NO_CLUSTER.format(name=args.name), findings=missing, next=(STATUS,), data=data)
    votes = current_votes(now)
    values = {"name": args.name, "count": len(names), "wanted": len(args.nodes), "nodes": ", ".join(names)}
    level = max(
        (finding.level for finding in missing), key=[Severity.WARNING, Severity.BAD].index, default=Severity.GOOD
    )
    text = BUILT if level is Severity.GOOD else INCOMPLETE
    headline = text.format(**values, present=votes.present, expected=votes.expected, survives=votes.survives)
    device = (even_votes_warning(now),) if level is Severity.GOOD and votes.expected % 2 == 0 else ()
    return Report(level, headline, findings=(*missing, *device), next=_next_commands(bool(device)), data=data)


def _verify_nodes(now: BuildState) -> Iterator[Finding]:
    args, facts = now.create_inputs
    if args.node not in facts.members.by_node:
        yield Finding(Severity.BAD, UNREACHABLE.format(node=args.node))
    elif (first := verify_creation(args, facts)) is not None:
        yield Finding(Severity.BAD, first)
    for each in now.args.nodes:
        if now.existing and each is not now.first:
            yield from verify_join(now.join_state(each, now.facts))


def _next_commands(wants_device: bool) -> tuple[Text, ...]:  # noqa: FBT001 - private, one caller
    links = suggest("links status")
    return (STATUS, links, suggest("qdevice setup IP", has_button=False)) if wants_device else (STATUS, links)


def failure_report(args: Args, before: Facts, after: Facts, number: int) -> Report:
    """Report how far the build got. The same command resumes it, because it skips existing members."""
    now, retry = BuildState(args, after), suggest(format_line("build", args))
    result = _node_failure_report(now, _failed_node(now, before, number), retry)
    members = ", ".join(each.node for each in now.existing) or "—"
    values = {"name": args.name, "count": len(now.existing), "wanted": len(args.nodes), "nodes": members}
    resume = (*(() if retry in result.next else (retry,)), USE_WIZARD) if now.pending else ()
    return replace(result, headline=PROGRESS.format(**values, what=result.headline), next=(*result.next, *resume))


def _failed_node(now: BuildState, before: Facts, number: int) -> NodeLinks:
    """Return the host whose step failed.

    If the facts from before the run were lost, `before` holds the current ones; assume the next pending host.
    """
    if before is now.facts:
        return next(iter(now.pending), now.args.nodes[-1]) if now.existing else now.first
    return step_nodes(BuildState(now.args, before))[number]


def _node_failure_report(now: BuildState, failed: NodeLinks, retry: Text) -> Report:
    if failed == now.first:
        return create_report.describe_failure(*now.create_inputs, retry)
    return join_report.describe_failure(now.join_state(failed, now.facts), _PVECM_ADD_STEP, retry)


BUILT = Text(
    "Cluster {name} is ready: {count} {count:node|nodes} ({nodes}), {present} of {expected} votes, all links "
    "connected, tolerates {survives} {survives:failure|failures}"
)
INCOMPLETE = Text("Cluster {name} needs attention: {count} of {wanted} nodes ({nodes}), {present} of {expected} votes")
NO_CLUSTER = Text("None of these hosts is in cluster {name}")
UNREACHABLE = Text("{node} does not respond", code="build.node-unreachable", traits=FindingTrait.NODE_ABSENT)

USE_WIZARD = Text("Or review the checks first: {suggestion}").suggest("wizard")
PROGRESS = Text("{count} of {wanted} nodes are in cluster {name}: {nodes}. {what}")
