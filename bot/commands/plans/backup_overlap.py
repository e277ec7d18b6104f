"""Warn if `guest backup` would hold up a rollout, which waits for every backup task in its cluster."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from bot.commands.rollout.effects import RolloutSchedule
from bot.core.action import Finding, Severity
from bot.core.i18n import Text
from bot.core.plan import Plan
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US


def with_backup_overlap(plan: Plan, load_schedule: Callable[[], RolloutSchedule]) -> Plan:
    """Call this before the routine verdict, which the warning decides."""
    if (plan.action, plan.verb) != ("guest", "backup"):
        return plan
    schedule = load_schedule()
    end_us = schedule.now_us + int(str(plan.preconditions["backup_duration_s"])) * SECOND_US
    findings = []
    for rollout in schedule.rollouts:
        if rollout.begun_us is not None or rollout.scope.start_us <= end_us:
            moment = format_timestamp(rollout.begun_us or rollout.scope.start_us)
            findings.append(Finding(Severity.WARNING, _OVERLAPS.format(id=rollout.parent.id, moment=moment)))
    return replace(plan, findings=(*findings, *plan.findings))


_OVERLAPS = Text(
    "Rollout {id} (from {moment}) would wait for this backup, and may then not finish in its window",
    code="guest.backup-overlaps-rollout",
)
