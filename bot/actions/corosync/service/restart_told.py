"""What is told after `corosync restart`: each node's corosync is a new one and back in every ring; or where the roll stopped."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, Report
from bot.actions.corosync.service import words
from bot.actions.corosync.service.facts import Facts, Rolling
from bot.actions.corosync.service.restart import targets
from bot.actions.corosync.service.table import data, table
from bot.cluster.ha_standing import stays_disarmed
from bot.names import NodeName
from bot.text import Text

SETTLE_S = 60  # HA arms again in ten seconds and some, pmxcfs finds corosync again in as many


def report(args: Rolling, before: Facts, after: Facts) -> Report:
    nodes = targets(args, before)
    level, text = _outcome(nodes, before, after)
    return _told(level, text, after, tuple(_disarmed(before, after)), (words.STATUS,))


def _outcome(nodes: tuple[NodeName, ...], before: Facts, after: Facts) -> tuple[Level, Text]:
    best = after.views.best
    if best is None:
        return Level.UNKNOWN, words.NOT_SEEN
    if not best.quorate:
        return Level.BAD, words.LOST_QUORUM.fill(present=best.total, needed=best.needed)
    if away := [node for node in after.ids if not _is_back(node, after)]:
        return Level.BAD, NOT_BACK.fill(nodes=", ".join(away))
    if before is after:  # whoever began it died, and what was seen then with it
        return Level.WARNING, ALL_THERE.fill(nodes=", ".join(nodes), count=len(best.members))
    if same_ := [node for node in nodes if not _is_new(node, before, after)]:
        return Level.BAD, NOT_RESTARTED.fill(nodes=", ".join(same_))
    level = Level.WARNING if any(_disarmed(before, after)) else Level.GOOD
    return level, DONE.fill(nodes=", ".join(nodes), count=len(best.members))


def _is_back(node: NodeName, facts: Facts) -> bool:
    """By its own word where it answers: it sees all that are listed, and its /etc/pve takes writes; else by the others'."""
    view = facts.view(node)
    if node in facts.quorum.silent or node not in facts.quorum.by_node:
        return facts.in_ring(node)
    return view is not None and view.member_ids >= {*facts.ids.values()} and facts.is_written(node)


def _is_new(node: NodeName, before: Facts, after: Facts) -> bool:
    """Another start than the one before."""
    was, now = before.unit.by_node.get(node), after.unit.by_node.get(node)
    return was is None or now is None or now.invocation != was.invocation


def left(args: Rolling, before: Facts, after: Facts, number: int) -> Report:
    """Those before *number* are done; it is not begun a second time, and none after it was touched."""
    nodes = targets(args, before)
    if after.views.best is None or number >= len(nodes):
        return _told(Level.UNKNOWN, words.NOT_SEEN, after, (), (words.STATUS,))
    done, node, rest = nodes[:number], nodes[number], nodes[number + 1 :]
    text, level, cures = _standing(node, before, after)
    findings = (
        *([Finding(Level.GOOD, RESTARTED.fill(nodes=", ".join(done)))] if done else ()),
        *([Finding(Level.NOTE, UNTOUCHED.fill(nodes=", ".join(rest)), LATER)] if rest else ()),
        *_disarmed(before, after),
    )
    again = tuple(words.restart(one) for one in rest)
    return _told(level, text.fill(node=node), after, findings, (*cures, *again, words.STATUS))


def _standing(node: NodeName, before: Facts, after: Facts) -> tuple[Text, Level, tuple[Text, ...]]:
    """Which of the half-finished states *node* is in, and what is safe next there."""
    log = words.log(node)
    runs = after.runs(node)
    if runs is None:
        return UNSEEN, Level.UNKNOWN, ()
    if not runs:
        return STOPPED, Level.BAD, (log, words.start(node))
    if not after.in_ring(node):
        return ALONE, Level.BAD, (log, words.LINKS)
    if not after.is_written(node):
        return STILL_READ_ONLY, Level.BAD, (log,)
    return _in_the_ring(node, before, after)


def _in_the_ring(node: NodeName, before: Facts, after: Facts) -> tuple[Text, Level, tuple[Text, ...]]:
    again = (words.restart(node),)
    if before is after:
        return THERE, Level.WARNING, again
    if not _is_new(node, before, after):
        return NOT_TOUCHED, Level.WARNING, again
    return ALL_THE_SAME, Level.WARNING, ()


def _told(level: Level, text: Text, after: Facts, findings: tuple[Finding, ...], next_: tuple[Text, ...]) -> Report:
    quorum = tuple(_quorum(after))
    return Report(level, text, findings=(*quorum, *findings), tables=(table(after),), next=next_, data=data(after))


def _disarmed(before: Facts, after: Facts) -> Iterator[Finding]:
    return stays_disarmed(None if before is after else before.ha, after.ha)


def _quorum(facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best is not None:
        text = HOLDS if best.quorate else words.LOST_QUORUM
        yield Finding(Level.GOOD if best.quorate else Level.BAD, text.fill(present=best.total, needed=best.needed))


HOLDS = Text(
    code="corosync.restart-quorum-kept",
    en="The quorum holds: {present} {present:vote is|votes are} present, {needed} needed",
    fr="Le quorum tient : {present} voix {present:présente|présentes}, il en faut {needed}",
)
DONE = Text(
    en="corosync was restarted on {nodes}: all {count} nodes are in the ring, and /etc/pve takes writes",
    fr="corosync a été redémarré sur {nodes} : les {count} nœuds sont dans l'anneau, et /etc/pve accepte les écritures",
)
ALL_THERE = Text(
    en="All {count} nodes are in the ring, and /etc/pve takes writes; that corosync was restarted on {nodes} only the output of the steps says",
    fr="Les {count} nœuds sont dans l'anneau, et /etc/pve accepte les écritures ; que corosync a été redémarré sur {nodes}, seule la sortie des étapes le dit",
)
NOT_BACK = Text(en="Not back as before: {nodes}", fr="Pas revenus comme avant : {nodes}")
NOT_RESTARTED = Text(
    en="On {nodes} the corosync of before still runs", fr="Sur {nodes} tourne encore le corosync d'avant"
)
RESTARTED = Text(
    code="corosync.restart-completed-nodes", en="Restarted and back: {nodes}", fr="Redémarrés et revenus : {nodes}"
)
UNTOUCHED = Text(code="corosync.restart-skipped-nodes", en="Not touched: {nodes}", fr="Pas touchés : {nodes}")
LATER = Text(
    en="Only when all nodes are in the ring again, one at a time",
    fr="Seulement quand tous les nœuds sont de nouveau dans l'anneau, un à la fois",
)
STOPPED = Text(
    en="It stopped at {node}: corosync does not run there now; see why, then start it",
    fr="Arrêt à {node} : corosync n'y tourne plus ; voyez pourquoi, puis démarrez-le",
)
ALONE = Text(
    en="It stopped at {node}: corosync runs there, but the others do not have it in their ring",
    fr="Arrêt à {node} : corosync y tourne, mais les autres ne l'ont pas dans leur anneau",
)
STILL_READ_ONLY = Text(
    en="It stopped at {node}: it is in the ring, but its /etc/pve is still read-only; if that stays, on {node}: systemctl restart pve-cluster",
    fr="Arrêt à {node} : il est dans l'anneau, mais son /etc/pve est encore en lecture seule ; si cela dure, sur {node} : systemctl restart pve-cluster",
)
NOT_TOUCHED = Text(
    en="It stopped before {node}: the corosync of before runs there, and it is in the ring",
    fr="Arrêt avant {node} : le corosync d'avant y tourne, et il est dans l'anneau",
)
THERE = Text(
    en="It stopped at {node}: corosync runs there and is in the ring; whether it was restarted nobody saw",
    fr="Arrêt à {node} : corosync y tourne et est dans l'anneau ; personne n'a vu s'il a été redémarré",
)
ALL_THE_SAME = Text(
    en="The step on {node} did not end as it should, but its corosync is a new one, in the ring, and /etc/pve takes writes",
    fr="L'étape sur {node} ne s'est pas terminée comme prévu, mais son corosync est un nouveau, dans l'anneau, et /etc/pve accepte les écritures",
)
UNSEEN = Text(
    en="It stopped at {node}, which does not say whether its corosync runs",
    fr="Arrêt à {node}, qui ne dit pas si son corosync tourne",
)
