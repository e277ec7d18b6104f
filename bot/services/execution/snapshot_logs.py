"""Hand the output of `guest snapshot` to its report: only the task's log tells whether the guest was frozen and thawed."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from bot.cluster.changes.approved_guests import LIST_KEY, split_preconditions
from bot.cluster.pve.guests.freeze import SNAPSHOT_LOG_KEY
from bot.core.action import Json
from bot.core.plan import Plan


def with_snapshot_logs(plan: Plan, outputs: Sequence[str]) -> Plan:
    """Return the plan for a report. `outputs` has the output of each step, and each guest has one step."""
    if (plan.action, plan.verb) != ("guest", "snapshot"):
        return plan
    if LIST_KEY not in plan.preconditions:
        return replace(plan, preconditions={**plan.preconditions, SNAPSHOT_LOG_KEY: outputs[0]})
    listed = split_preconditions(plan.preconditions)
    guests: list[Json] = [{**guest, SNAPSHOT_LOG_KEY: output} for guest, output in zip(listed, outputs, strict=True)]
    return replace(plan, preconditions={**plan.preconditions, LIST_KEY: guests})
