"""MERGED

ha disarm: every watchdog is let go, and HA recovers nothing until it is armed again.

What people are reminded of while HA is disarmed.
"""

from __future__ import annotations

from bot.actions.ha import messages, steps
from bot.actions.ha.facts import DisarmArgs, Facts
from bot.actions.ha.reporting import report_data
from bot.core.action import Finding, ReminderSpec, Report, Severity, Step
from bot.core.i18n import Text, UserError

rests_on, votes = steps.crm_preconditions, steps.predict_votes

FREEZE = "freeze"


def words(args: DisarmArgs, facts: Facts) -> Text:
    return SUMMARY.format(cluster=facts.views.name, mode=mode(args))


def plan(args: DisarmArgs, facts: Facts) -> tuple[Step, ...]:
    return (steps.crm_step(facts, DISARM, "disarm-ha", mode(args)),)


def mode(args: DisarmArgs) -> str:
    return str(args.mode or FREEZE)


def undo(_args: DisarmArgs, _facts: Facts) -> Text:
    return steps.undo_command("ha arm")


SUMMARY = Text(en="Disarm HA of the cluster {cluster} ({mode})", fr="Désarmer la HA du cluster {cluster} ({mode})")
DISARM = Text(
    en="Tell HA to let go of every watchdog: no node resets itself, and nothing is recovered",
    fr="Dire à la HA de lâcher tous les watchdogs : aucun nœud ne se réinitialise, rien n'est récupéré",
)


def remind(_args: DisarmArgs, facts: Facts) -> Report | None:
    """None once it is armed again. Raise `Refused` where nobody with quorum says: another has an old state."""
    best = facts.views.best
    if best is None or not best.quorate or facts.state is None:
        raise UserError(messages.STATE_UNKNOWN)
    if not facts.state.disarm:
        return None
    found = Finding(Severity.WARNING, NO_RECOVERY, ask="ha arm")
    return Report(
        Severity.WARNING,
        STILL_DISARMED.format(state=facts.state.disarm),
        findings=facts.offerable([found]),
        data=report_data(facts),
    )


REMINDER = ReminderSpec(of=lambda _args: "ha disarm", remind=remind)
STILL_DISARMED = Text(en="HA is still {state}", fr="La HA est encore {state}")
NO_RECOVERY = Text(
    code="ha.still-disarmed",
    en="No guest is started elsewhere when its node fails",
    fr="Aucune machine n'est redémarrée ailleurs si son nœud tombe",
)
