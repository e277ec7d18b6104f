"""The phases that cards show for `reboot`, `update` and `return`."""

from __future__ import annotations

from dataclasses import replace

from bot.core.action import Step
from bot.core.i18n import Text


def in_phase(phase: Text, *steps: Step) -> tuple[Step, ...]:
    return tuple(replace(step, phase=phase) for step in steps)


PREPARE = Text(en="Check and prepare", fr="Contrôle et préparation")
DRAIN = Text(en="Drain", fr="Évacuation")
INSTALL = Text(en="Install packages", fr="Installation")
RECHECK = Text(en="Check again", fr="Nouveau contrôle")
REBOOT = Text(en="Reboot once", fr="Redémarrage unique")
RECOVER = Text(en="Wait for recovery", fr="Rétablissement")
RETURN = Text(en="Return to service", fr="Remise en service")
