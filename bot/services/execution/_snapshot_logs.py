"""Hand the output of `guest snapshot` to its report: only the task's log tells whether the guest was frozen and thawed."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from bot.cluster.pve.guest_freeze import SNAPSHOT_LOG_KEY
from bot.core.plan import Plan


def with_snapshot_logs(plan: Plan, outputs: Sequence[str]) -> Plan:
    """Return the plan for a report. `outputs` has the output of each step, and each guest has one step."""
    if (plan.action, plan.verb) != ("guest", "snapshot"):
        return plan
    guests: Any = plan.preconditions.get("guest_list")
    if guests is None:
        return replace(plan, preconditions={**plan.preconditions, SNAPSHOT_LOG_KEY: outputs[0]})
    guests = [{**guest, SNAPSHOT_LOG_KEY: output} for guest, output in zip(guests, outputs, strict=True)]
    return replace(plan, preconditions={**plan.preconditions, "guest_list": guests})
