"""qdevice restore: give the QDevice its configured votes back after `expected N` suspended them."""

from __future__ import annotations

from dataclasses import dataclass, replace

from bot.action import EachNode, Finding, Json, Level, NoArgs, Report, Step, Votes, no
from bot.actions.qdevice import status
from bot.actions.qdevice.check import conf_change_refusals
from bot.cluster import guard, qdevice_findings, qdevice_votes
from bot.cluster.conf_change import ConfChange
from bot.cluster.views import Views
from bot.cluster.votes_without import as_votes
from bot.names import NodeName
from bot.text import Text, same

SETTLE_S = 20


@dataclass(frozen=True)
class Facts(status.Facts):
    change: EachNode[ConfChange]


def _views(facts: Facts) -> Views:
    return Views(facts.quorum, facts.members, facts.conf)


def check(_args: NoArgs, facts: Facts) -> list[Finding]:
    views = _views(facts)
    if refusals := qdevice_votes.restore_refusals(views):
        return refusals
    missing_packages = [
        no(qdevice_findings.NO_PACKAGE.fill(node=node), qdevice_findings.INSTALL.fill(node=node))
        for node, daemon in facts.daemon.by_node.items()
        if node in views.ring and not daemon.installed
    ]
    return [*missing_packages, *conf_change_refusals(facts.change.by_node.get(views.lowest))]


def words(_args: NoArgs, facts: Facts) -> Text:
    views = _views(facts)
    return WORDS.fill(cluster=views.name, nodes=", ".join(qdevice_votes.nodes_to_restore(views)))


def plan(_args: NoArgs, facts: Facts) -> tuple[Step, ...]:
    views = _views(facts)
    nodes = qdevice_votes.nodes_to_restore(views)
    return tuple(_step(views, node, is_first=node == nodes[0]) for node in nodes)


def _step(views: Views, node: NodeName, *, is_first: bool) -> Step:
    """The first step changes the vote counts of all members, so later steps check only the membership."""
    conf, view = views.conf.by_node[node], views.ring[node]
    worth = conf.device.votes if conf.device else 0
    state = (*guard.ring(view), guard.cells(view)) if is_first else guard.membership(view)
    script = guard.guard(guard.host(node), *guard.conf(conf.name, conf.version), *state)
    return Step(node, STEP.fill(node=node, votes=worth), qdevice_votes.restore_argv(worth), script)


def rests_on(_args: NoArgs, facts: Facts) -> dict[str, Json]:
    views = _views(facts)
    view = views.ring[views.lowest]
    return {
        "cluster": views.name,
        "config_version": views.conf.by_node[views.lowest].version,
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "expected": view.expected,
        "quorate": view.quorate,
        "nodes": [*qdevice_votes.nodes_to_restore(views)],
    }


def votes(_args: NoArgs, facts: Facts) -> tuple[Votes, Votes]:
    """If qnetd already votes for one member, it will vote for the others once their daemons run."""
    views = _views(facts)
    before = views.ring[qdevice_votes.nodes_to_restore(views)[0]]
    voting = next(filter(qdevice_votes.is_voting, views.ring.values()), before)
    return as_votes(before), as_votes(qdevice_votes.restored(voting, views.conf.by_node[views.lowest]))


def undo(_args: NoArgs, _facts: Facts) -> Text:
    return UNDO


def report(_args: NoArgs, _before: Facts, after: Facts) -> Report:
    views, commands = _views(after), (same("/pve-cluster qdevice status"),)
    if views.best is None or views.file is None or qdevice_votes.unreachable_members(views):
        return Report(Level.UNKNOWN, qdevice_votes.STATE_UNKNOWN, next=commands, data={"restored": None})
    pending = qdevice_votes.nodes_to_restore(views)
    if pending:
        level, text = Level.BAD, INCOMPLETE
    elif not views.best.quorate:
        level, text = Level.BAD, NO_QUORUM
    elif all(map(qdevice_votes.is_voting, views.ring.values())):
        level, text = Level.GOOD, RESTORED
    else:
        level, text = Level.WARNING, NOT_VOTING
    return Report(
        level,
        text.fill(nodes=", ".join(pending), votes=views.best.total, expected=views.best.expected),
        findings=tuple(qdevice_findings.daemon_findings(views, after.daemon)),
        next=commands,
        data={"restored": not pending, "pending": [*pending]},
    )


def left(args: NoArgs, before: Facts, after: Facts, number: int) -> Report:
    result = report(args, before, after)
    return replace(result, data={**result.data, "step": number + 1})


WORDS = Text(
    en="Restore the QDevice's votes in {cluster} (on {nodes})",
    fr="Rétablir les voix du QDevice de {cluster} (sur {nodes})",
)
STEP = Text(
    en="Set the QDevice's votes to {votes} on {node} and start corosync-qdevice",
    fr="Régler les voix du QDevice à {votes} sur {node} et démarrer corosync-qdevice",
)
UNDO = Text(
    en="Nothing to undo: this returns to the votes configured in corosync.conf",
    fr="Rien à annuler : c'est un retour aux voix configurées dans corosync.conf",
)
RESTORED = Text(
    en="The QDevice votes again: {votes} of {expected} votes",
    fr="Le QDevice vote de nouveau : {votes} voix sur {expected}",
)
NOT_VOTING = Text(
    en="The QDevice's votes are restored, but it is not voting for every member yet",
    fr="Les voix du QDevice sont rétablies, mais il ne vote pas encore pour chaque membre",
)
NO_QUORUM = Text(
    en="The QDevice's votes are restored, but there is no quorum: {votes} of {expected} votes",
    fr="Les voix du QDevice sont rétablies, mais il n'y a pas de quorum : {votes} voix sur {expected}",
)
INCOMPLETE = Text(
    en="The QDevice's votes are not restored on {nodes}", fr="Les voix du QDevice ne sont pas rétablies sur {nodes}"
)
