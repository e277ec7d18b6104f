"""Add a cluster's scheduled or running rollout to the report of `updates`."""

from __future__ import annotations

from dataclasses import replace

from bot.approvals.repository import CorruptRequestError, RequestRepository
from bot.approvals.request import State
from bot.commands.parser import Command
from bot.commands.rollout_status import describe_activity, is_scheduled
from bot.core.action import Finding, Json, Report, Severity
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName


def with_rollout(requests: RequestRepository, command: Command, cluster: ClusterName, report: Report) -> Report:
    """Name the rollout first, and drop the suggestions that conflict with it. Other reports are unchanged."""
    if command.action.name != "updates":
        return report
    try:
        active = requests.find((State.ACTIVE,), cluster=cluster, limit=1)
        if not active:
            return report
        rollout, now_us = active[0], requests.clock_us()
        activity = describe_activity(rollout, requests.children(rollout.id), now_us)
    except (UserError, CorruptRequestError):  # the nodes' answers are still worth showing
        return replace(report, findings=(Finding(Severity.NOTE, _UNKNOWN), *report.findings))
    is_waiting = is_scheduled(rollout, now_us)
    text = (_SCHEDULED if is_waiting else _RUNNING).format(
        id=rollout.id, words=rollout.plan.summary, activity=activity or ""
    )
    note = Finding(Severity.NOTE, text, fix=_SEE_CARD.format(id=rollout.id))
    # A cluster has one rollout at a time, and any other change ends one that has begun.
    steps = tuple(step for step in report.next if is_waiting and not _suggests_rollout(step))
    data: Json = {"id": rollout.id, "scheduled": is_waiting, "not_before_us": rollout.not_before_us}
    return replace(report, findings=(note, *report.findings), next=steps, data={**report.data, "rollout": data})


def _suggests_rollout(step: Text) -> bool:
    return any("--all" in line.split() for line, _ in step.suggestions())


_SCHEDULED = Text("Rollout {id} ({words}): {activity}", code="rollout.scheduled")
_RUNNING = Text("Rollout {id} ({words}) is in progress: {activity}", code="rollout.in-progress")
_UNKNOWN = Text("Cannot read the bot's database to check for a rollout", code="rollout.unknown")
_SEE_CARD = Text("To see or stop it: {suggestion}").suggest("requests {id}")
