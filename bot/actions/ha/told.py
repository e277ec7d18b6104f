"""What is told after one of HA's verbs: what HA was told, and whether it has done it. `ha-manager` itself only queues."""

from __future__ import annotations

from bot.action import Finding, Level, NoArgs, Report
from bot.actions.ha import words
from bot.actions.ha.adding import state as asked_state
from bot.actions.ha.facts import Adding, Disarming, Facts, OfService, Setting
from bot.actions.ha.table import data, services
from bot.cluster.ha import DISARMED, ERROR
from bot.text import Text

SETTLE_S = 180  # its manager acts every 10 s, the LRM too, and a guest has 60 s to shut down
IGNORED = "ignored"


def added(args: Adding, _before: Facts, after: Facts) -> Report:
    sid = after.name(args.sid)
    level, text = _kept(after, args, asked_state(args))
    return _report(after, level, text.fill(sid=sid, state=asked_state(args)))


def was_set(args: Setting, _before: Facts, after: Facts) -> Report:
    level, text = _kept(after, args, str(args.state))
    return _report(after, level, text.fill(sid=after.name(args.sid), state=args.state))


def _kept(after: Facts, args: Adding | Setting, state: str) -> tuple[Level, Text]:
    told = after.told(args.sid)
    if after.wanted is None or after.state is None:
        return Level.UNKNOWN, words.NOT_SEEN
    if told is None or told.state != state:
        return Level.BAD, NOT_TOLD
    shown = after.state.shown(after.name(args.sid))
    if shown == ERROR:
        return Level.BAD, FAILED
    is_so = shown == state or (state == IGNORED and not shown)
    return (Level.GOOD, KEPT) if is_so else (Level.WARNING, NOT_YET)


def removed(args: OfService, _before: Facts, after: Facts) -> Report:
    level, text = _gone(args, after)
    return _report(after, level, text.fill(sid=after.name(args.sid)))


def _gone(args: OfService, after: Facts) -> tuple[Level, Text]:
    if after.wanted is None or after.state is None:
        return Level.UNKNOWN, words.NOT_SEEN
    if after.told(args.sid) is not None:
        return Level.BAD, STILL_TOLD
    return (Level.WARNING, STILL_SEEN) if after.seen(args.sid) else (Level.GOOD, GONE)


def disarmed(_args: Disarming, _before: Facts, after: Facts) -> Report:
    if after.state is None:
        return _report(after, Level.UNKNOWN, words.NOT_SEEN)
    if after.state.disarm == DISARMED:
        armed = ", ".join(sorted(after.armed))
        level, text = (Level.WARNING, KEEPS_SOME.fill(nodes=armed)) if armed else (Level.GOOD, IS_DISARMED)
        return _report(after, level, text, Finding(Level.WARNING, UNTIL, ask="ha arm"))
    return _report(after, Level.WARNING, DISARMS if after.state.disarm else STILL_ARMED)


def armed(_args: NoArgs, _before: Facts, after: Facts) -> Report:
    if after.state is None:
        return _report(after, Level.UNKNOWN, words.NOT_SEEN)
    return _report(after, Level.WARNING, STILL_DISARMED) if after.state.disarm else _report(after, Level.GOOD, IS_ARMED)


def left(report: Report) -> Report:
    """After a step that did not succeed: what HA was told all the same it does."""
    level = Level.WARNING if report.level is Level.GOOD else report.level
    return Report(
        level,
        report.headline,
        findings=(Finding(Level.NOTE, MAYBE), *report.findings),
        tables=report.tables,
        next=report.next,
        data=report.data,
    )


def _report(after: Facts, level: Level, headline: Text, *findings: Finding) -> Report:
    if problem := after.master_problem:
        findings = (problem, *after.offerable(findings))
    return Report(level, headline, findings=findings, tables=(services(after),), next=(words.STATUS,), data=data(after))


KEPT = Text(en="HA keeps {sid} {state}", fr="La HA garde {sid} {state}")
NOT_YET = Text(
    en="HA was told that {sid} shall be {state}, and has not done it yet",
    fr="La HA sait que {sid} doit être {state}, et ne l'a pas encore fait",
)
NOT_TOLD = Text(en="HA was not told that {sid} shall be {state}", fr="La HA n'a pas appris que {sid} doit être {state}")
FAILED = Text(
    en="HA was told that {sid} shall be {state}, and gave up: it is in error",
    fr="La HA sait que {sid} doit être {state}, et a renoncé : il est en erreur",
)
GONE = Text(en="HA no longer looks after {sid}", fr="La HA ne s'occupe plus de {sid}")
STILL_SEEN = Text(
    en="HA was told to let go of {sid}, and has not done it yet",
    fr="La HA doit lâcher {sid}, et ne l'a pas encore fait",
)
STILL_TOLD = Text(en="HA still looks after {sid}", fr="La HA s'occupe toujours de {sid}")
IS_DISARMED = Text(
    en="HA is disarmed: no node resets itself, and nothing is recovered",
    fr="La HA est désarmée : aucun nœud ne se réinitialise, rien n'est récupéré",
)
KEEPS_SOME = Text(
    en="HA is disarmed, but its watchdog is still armed on {nodes}",
    fr="La HA est désarmée, mais son watchdog est encore armé sur {nodes}",
)
UNTIL = Text(
    code="ha.rearm-needed",
    en="It stays so until somebody arms it again",
    fr="Cela reste ainsi jusqu'à ce que quelqu'un la réarme",
)
DISARMS = Text(en="HA is on its way to being disarmed", fr="La HA est en train d'être désarmée")
STILL_ARMED = Text(en="HA is still armed", fr="La HA est encore armée")
IS_ARMED = Text(en="HA is armed", fr="La HA est armée")
STILL_DISARMED = Text(en="HA is still disarmed", fr="La HA est encore désarmée")
MAYBE = Text(
    code="ha.request-may-apply",
    en="HA does what it was told, also when the command broke off after that: what it is told now is below",
    fr="La HA fait ce qu'on lui a dit, même si la commande s'est interrompue après : ce qu'elle sait est ci-dessous",
)
