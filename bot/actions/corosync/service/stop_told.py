"""What is told after `corosync stop`: whether it stopped, and what the others see."""

from __future__ import annotations

from bot.action import Finding, Level, Report
from bot.actions.corosync.service import words
from bot.actions.corosync.service.facts import Args, Facts
from bot.actions.corosync.service.table import data, table
from bot.text import Text

SETTLE_S = 30  # the others miss it at once: it says goodbye


def report(args: Args, _before: Facts, after: Facts) -> Report:
    level, text = _outcome(args, after)
    findings = (Finding(Level.NOTE, UNTIL.fill(node=args.node)),) if level is Level.GOOD else ()
    return _told(args, level, text, after, findings)


def _outcome(args: Args, after: Facts) -> tuple[Level, Text]:
    best, runs = after.views.best, after.runs(args.node)
    if runs is None:
        return Level.UNKNOWN, UNSEEN
    if runs:
        return Level.BAD, STILL_RUNS
    if best is None:
        return Level.BAD, NO_RING
    if after.in_ring(args.node):
        return Level.WARNING, STILL_SEEN
    return (Level.GOOD, STOPPED) if best.quorate else (Level.WARNING, WITHOUT_QUORUM)


def left(args: Args, _before: Facts, after: Facts, _number: int) -> Report:
    level, text = _outcome(args, after)
    return _told(args, level if level is not Level.GOOD else Level.WARNING, text, after, ())


def _told(args: Args, level: Level, text: Text, after: Facts, findings: tuple[Finding, ...]) -> Report:
    best = after.views.best
    counts = {"present": best.total, "needed": best.needed} if best else {"present": 0, "needed": 0}
    next_ = (words.start(args.node),) if after.runs(args.node) is False else (words.log(args.node),)
    return Report(
        level,
        text.fill(node=args.node, **counts),
        findings=findings,
        tables=(table(after),),
        next=(*next_, words.STATUS),
        data=data(after),
    )


STOPPED = Text(
    en="corosync is stopped on {node}; the others keep the quorum: {present} {present:vote is|votes are} present, {needed} needed",
    fr="corosync est arrêté sur {node} ; les autres gardent le quorum : {present} voix {present:présente|présentes}, il en faut {needed}",
)
WITHOUT_QUORUM = Text(
    en="corosync is stopped on {node}; the others have no quorum: {present} of {needed} votes needed {present:is|are} present",
    fr="corosync est arrêté sur {node} ; les autres n'ont pas le quorum : {present} voix {present:présente|présentes} sur {needed} nécessaires",
)
STILL_RUNS = Text(en="corosync still runs on {node}", fr="corosync tourne encore sur {node}")
STILL_SEEN = Text(
    en="corosync is stopped on {node}, and the others still have it in their ring",
    fr="corosync est arrêté sur {node}, et les autres l'ont encore dans leur anneau",
)
NO_RING = Text(
    en="corosync is stopped on {node}, and no other node says which ring it is in",
    fr="corosync est arrêté sur {node}, et aucun autre nœud ne dit dans quel anneau il est",
)
UNSEEN = Text(en="{node} does not say whether its corosync runs", fr="{node} ne dit pas si son corosync tourne")
UNTIL = Text(
    code="corosync.stop-pmxcfs-read-only",
    en="Its guests go on; /etc/pve is read-only there until corosync runs again",
    fr="Ses machines continuent ; /etc/pve y est en lecture seule jusqu'à ce que corosync tourne de nouveau",
)
