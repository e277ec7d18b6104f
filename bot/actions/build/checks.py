"""Checks of `build`: those of `create` and `join` for every host, and the resulting vote count."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from bot.actions.build.facts import Args, Facts
from bot.actions.build.state import BuildState
from bot.cluster.links.node_args import NodeLinks
from bot.cluster.operations.create import checks as create_checks
from bot.cluster.operations.join import checks as join_checks
from bot.cluster.operations.join import impact
from bot.cluster.operations.join.checks import check_new_node, check_new_node_answers
from bot.cluster.operations.join.state import JoinState, voters_after_join, votes_after_join
from bot.cluster.quorum.votes import as_votes, tally, tally_with_qdevice, voters
from bot.core.action import Finding, Severity, Votes, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

_SINGLE_NODE = tally((1,), 1)


def current_votes(building: BuildState) -> Votes:
    """Return the current votes, all zero if there is no cluster yet."""
    view = building.views.best
    return as_votes(view) if view else Votes(0, 0, 0, quorate=False, survives=0)


def final_votes(building: BuildState) -> Votes:
    """Return the votes after the last join."""
    joined = votes_after_join(building.joins[-1]) if building.joins else None
    return joined or (current_votes(building) if building.existing else _SINGLE_NODE)


def _final_voters(building: BuildState) -> tuple[int, ...]:
    if building.joins and votes_after_join(building.joins[-1]):
        return voters_after_join(building.joins[-1])
    view = building.views.best
    return voters(view) if view else ()


def parity_findings(building: BuildState) -> Iterator[Finding]:
    """Describe the final vote count, with a warning if it is even."""
    votes = final_votes(building)
    values = {"votes": votes.expected, "needed": votes.needed, "survives": votes.survives}
    if votes.expected % 2:
        yield Finding(Severity.NOTE, ODD.format(**values))
    else:
        yield even_votes_warning(building)


def even_votes_warning(building: BuildState) -> Finding:
    """Recommend a QDevice, which adds one vote to an even number of nodes."""
    votes = final_votes(building)
    with_device = tally_with_qdevice(_final_voters(building), votes.expected).survives
    values = {"votes": votes.expected, "needed": votes.needed, "survives": votes.survives}
    return Finding(Severity.WARNING, EVEN.format(**values, more=with_device), QDEVICE)


def check(args: Args, facts: Facts) -> list[Finding]:
    building = BuildState(args, facts)
    return [*_check_args(args)] or _deduplicate(_check_hosts(building))


def _check_args(args: Args) -> Iterator[Finding]:
    first, *others = args.nodes
    names = [each.node for each in args.nodes]
    for node in sorted({name for name in names if names.count(name) > 1}):
        yield blocker(DUPLICATE_NODE.format(node=node), NAME_ONCE)
    for other in others:
        if len(other.links) != len(first.links):
            values = {
                "node": other.node,
                "links": _address_count(other),
                "first": first.node,
                "wanted": _address_count(first),
            }
            yield blocker(LINKS_MISMATCH.format(**values), SAME_NUMBER)


def _address_count(of: NodeLinks) -> Text:
    return Text("{n} {n:address|addresses}").format(n=len(of.links))


def _check_hosts(building: BuildState) -> Iterator[Finding]:
    yield from _check_existing(building)
    if not building.existing:
        yield from create_checks.check(*building.create_inputs)
    for each in building.joins:
        yield from _check_join(building, each)
    yield from parity_findings(building)


def _check_existing(building: BuildState) -> Iterator[Finding]:
    name = building.args.name
    if building.existing and not building.pending:
        nodes = ", ".join(each.node for each in building.existing)
        yield blocker(ALREADY_COMPLETE.format(name=name, nodes=nodes), SEE_STATUS)
    for each in building.existing:
        conf = building.facts.conf.by_node.get(each.node)
        addresses = conf.nodes[each.node].addresses if conf and each.node in conf.nodes else each.links
        if dict(addresses) != dict(each.links):
            values = {"node": each.node, "name": name, "own": ",".join(addresses.values())}
            fix = USE_CURRENT_ADDRESSES.format(node=each.node, own=values["own"])
            yield blocker(ADDRESS_MISMATCH.format(**values, typed=",".join(each.links.values())), fix)


def _check_join(building: BuildState, join: JoinState) -> Iterator[Finding]:
    """Check one join. If the first host is unreachable, check only the joining node."""
    if building.first.node not in building.facts.identity.by_node:
        yield from check_new_node_answers(join) or check_new_node(join)
        return
    # Only the finished cluster's vote count matters, and its token timeout is the longest.
    superseded = {impact.EVEN.code, impact.ODD.code}
    if join is not building.joins[-1]:
        superseded.add(impact.TOKEN_TIMEOUT_HIGH.code)
    for finding in join_checks.check(join.args, join.facts):
        if finding.text.code == impact.REPLACED.code and len(building.joins) > 1:
            yield replace(finding, text=finding.text.format(node=EACH_JOINING_NODE))
        elif finding.text.code not in superseded:
            yield finding


def _deduplicate(findings: Iterable[Finding]) -> list[Finding]:
    """Drop findings with identical text and put blockers first."""
    kept: dict[str, Finding] = {}
    for each in sorted(findings, key=lambda finding: not finding.blocks):
        kept.setdefault(each.text.render("en"), each)
    return [*kept.values()]


DUPLICATE_NODE = Text("{node} is listed twice", code="build.duplicate-node")
LINKS_MISMATCH = Text(
    "{node} has {links}, but {first} has {wanted}: every node needs an address on every link",
    code="build.links-mismatch",
)
ADDRESS_MISMATCH = Text("{node} is already in cluster {name} with {own}, not {typed}", code="build.address-mismatch")
ALREADY_COMPLETE = Text("All these nodes are already in cluster {name}: {nodes}", code="build.already-complete")

ODD = Text(
    "{votes} {votes:vote|votes} afterwards, {needed} needed: tolerates {survives} {survives:failure|failures}",
    code="build.odd-votes",
    traits=FindingTrait.INFORMATIONAL,
)
EVEN = Text(
    "Even vote count ({votes}, {needed} needed): tolerates {survives} {survives:failure|failures}, or {more} "
    "with a QDevice",
    code="build.even-votes",
    traits=FindingTrait.OPTIONAL_ADVICE,
)
QDEVICE = Text("Add one later on an external host: {suggestion}, or /pve-cluster qdevice setup IP").suggest("wizard")

NAME_ONCE = Text("List each host once")
SAME_NUMBER = Text("Give each host the same number of addresses, in link order")
SEE_STATUS = Text("Check the cluster: {suggestion}").suggest("status")
USE_CURRENT_ADDRESSES = Text("Use the current addresses: {node}={own}")
EACH_JOINING_NODE = Text("each joining node")
