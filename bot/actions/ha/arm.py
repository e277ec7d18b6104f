"""ha arm: HA takes up its watchdogs again, and looks after its services."""

from __future__ import annotations

from bot.actions.ha import steps
from bot.actions.ha.facts import Facts
from bot.core.action import NoArgs, Step
from bot.core.i18n import Text

rests_on, votes = steps.crm_preconditions, steps.predict_votes


def words(_args: NoArgs, facts: Facts) -> Text:
    return SUMMARY.format(cluster=facts.views.name)


def plan(_args: NoArgs, facts: Facts) -> tuple[Step, ...]:
    return (steps.crm_step(facts, ARM, "arm-ha"),)


def undo(_args: NoArgs, _facts: Facts) -> Text:
    return steps.undo_command("ha disarm")


SUMMARY = Text(en="Arm HA of the cluster {cluster} again", fr="Réarmer la HA du cluster {cluster}")
ARM = Text(
    en="Tell HA to take up its watchdogs again, and to look after its services",
    fr="Dire à la HA de reprendre ses watchdogs, et de s'occuper de ses services",
)
