"""Checks of `build`: those of `create` and `join` for every host, and the resulting vote count."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from bot.actions.build.facts import Args, Facts
from bot.actions.build.state import BuildState
from bot.cluster.changes.create import checks as create_checks
from bot.cluster.changes.join import checks as join_checks
from bot.cluster.changes.join import impact
from bot.cluster.changes.join.checks import check_new_node, check_new_node_answers
from bot.cluster.changes.join.state import JoinState, votes_after_join
from bot.cluster.links.node_args import NodeLinks
from bot.cluster.quorum.votes import as_votes, count_tolerated_failures, votes_needed
from bot.core.action import Finding, Severity, Votes, blocker
from bot.core.i18n import Text

_SINGLE_NODE = Votes(1, 1, 1, quorate=True, survives=0)


def current_votes(building: BuildState) -> Votes:
    """Return the current votes, all zero if there is no cluster yet."""
    view = building.views.best
    return as_votes(view) if view else Votes(0, 0, 0, quorate=False, survives=0)


def final_votes(building: BuildState) -> Votes:
    """Return the votes after the last join."""
    joined = votes_after_join(building.joins[-1]) if building.joins else None
    return joined or (current_votes(building) if building.existing else _SINGLE_NODE)


def parity_findings(building: BuildState) -> Iterator[Finding]:
    """Describe the final vote count, with a warning if it is even."""
    votes = final_votes(building)
    values = {"votes": votes.expected, "needed": votes.needed, "survives": votes.survives}
    if votes.expected % 2:
        yield Finding(Severity.NOTE, ODD.format(**values))
    else:
        yield even_votes_warning(votes)


def even_votes_warning(votes: Votes) -> Finding:
    """Recommend a QDevice, which adds one vote to an even number of nodes."""
    with_device = count_tolerated_failures([1] * (votes.expected + 1), votes_needed(votes.expected + 1))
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
    return Text(en="{n} {n:address|addresses}", fr="{n} {n:adresse|adresses}").format(n=len(of.links))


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
        own = conf.nodes[each.node].addresses if conf and each.node in conf.nodes else each.links
        if dict(own) != dict(each.links):
            values = {"node": each.node, "name": name, "own": ",".join(own.values())}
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
    for found in join_checks.check(join.args, join.facts):
        if found.text.code == impact.REPLACED.code and len(building.joins) > 1:
            yield replace(found, text=found.text.format(node=EACH_JOINING_NODE))
        elif found.text.code not in superseded:
            yield found


def _deduplicate(found: Iterable[Finding]) -> list[Finding]:
    """Drop findings with identical text and put blockers first."""
    kept: dict[str, Finding] = {}
    for each in sorted(found, key=lambda finding: not finding.blocks):
        kept.setdefault(each.text.render("en"), each)
    return [*kept.values()]


DUPLICATE_NODE = Text(code="build.duplicate-node", en="{node} is listed twice", fr="{node} figure deux fois")
LINKS_MISMATCH = Text(
    code="build.links-mismatch",
    en="{node} has {links}, but {first} has {wanted}: every node needs an address on every link",
    fr="{node} a {links}, mais {first} a {wanted} : chaque nœud doit avoir une adresse par lien",
)
ADDRESS_MISMATCH = Text(
    code="build.address-mismatch",
    en="{node} is already in cluster {name} with {own}, not {typed}",
    fr="{node} est déjà dans le cluster {name} avec {own}, et non {typed}",
)
ALREADY_COMPLETE = Text(
    code="build.already-complete",
    en="All these nodes are already in cluster {name}: {nodes}",
    fr="Tous ces nœuds sont déjà dans le cluster {name} : {nodes}",
)

ODD = Text(
    code="build.odd-votes",
    en="{votes} {votes:vote|votes} afterwards, {needed} needed: tolerates {survives} {survives:failure|failures}",
    fr="{votes} voix ensuite, quorum à {needed} : tolère {survives} {survives:panne|pannes}",
)
EVEN = Text(
    code="build.even-votes",
    en="Even vote count ({votes}, {needed} needed): tolerates {survives} {survives:failure|failures}, or {more} "
    "with a QDevice",
    fr="Nombre pair de voix ({votes}, quorum à {needed}) : tolère {survives} {survives:panne|pannes}, ou {more} "
    "avec un QDevice",
)
QDEVICE = Text(
    en="Add one later on an external host: /pve-cluster wizard, or /pve-cluster qdevice setup IP",
    fr="Ajoutez-en un ensuite sur un hôte externe : /pve-cluster wizard, ou /pve-cluster qdevice setup IP",
)

NAME_ONCE = Text(en="List each host once", fr="Indiquez chaque hôte une seule fois")
SAME_NUMBER = Text(
    en="Give each host the same number of addresses, in link order",
    fr="Indiquez le même nombre d'adresses par hôte, dans l'ordre des liens",
)
SEE_STATUS = Text(en="Check the cluster: /pve-cluster status", fr="Vérifiez le cluster : /pve-cluster status")
USE_CURRENT_ADDRESSES = Text(
    en="Use the current addresses: {node}={own}", fr="Utilisez les adresses actuelles : {node}={own}"
)
EACH_JOINING_NODE = Text(en="each joining node", fr="chaque nœud ajouté")
