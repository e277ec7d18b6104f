"""What the runner and the rollouts need from the code that knows Proxmox. `bot.app` supplies the implementations.

The core compares each plan that it gets here with the approved one. Every other answer is wording, a report on steps
that have run, or a reason to run less. None of them can approve a request or start a step.
"""

from collections.abc import Callable, Sequence
from typing import Any, Protocol

from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request
from bot.approvals.requirements import ApprovalRequirements
from bot.commands.result import ReplanResult
from bot.commands.verdicts import Halt, Ready, Skip, Wait
from bot.core.action import Report
from bot.core.i18n import Text
from bot.core.plan import Plan
from bot.services.approval_service import PolicySource


class PlanSource(Protocol):
    """Plans and checks from fresh facts. Every method reads the nodes, and may raise `UserError`."""

    def replan(self, approved: Plan, requirements: ApprovalRequirements) -> ReplanResult:
        """Plan the approved command again."""

    def plan_child(
        self, parent: Plan, parent_id: str, position: int, requirements: ApprovalRequirements
    ) -> Ready | Skip | Wait | Halt:
        """Plan a rollout's node."""

    def check_soak(self, child: Plan, boot_id: str) -> Wait | Halt | None:
        """Return None if the child's node is still healthy."""

    def recheck_rollout(self, parent: Plan, requirements: ApprovalRequirements) -> Wait | Halt | None:
        """Return why a scheduled rollout would not get through all its nodes now."""

    def is_window_open_on_nodes(self, parent: Plan) -> bool:
        """Return whether the nodes' clocks are before the end of a rollout's window."""


class Workflow(PolicySource, Protocol):
    """The current policy, and the planner that works under it."""

    @property
    def replanner(self) -> PlanSource: ...


class RunFinisher(Protocol):
    """Ends a run with a report on the cluster. `before` is the facts from just before the first step, or None."""

    def finish(self, request: Request, before: Any) -> Request:
        """End a run whose steps have all succeeded. The run itself succeeds only if the cluster shows the result."""

    def end_with_failure_report(
        self, request: Request, number: int, before: Any, end: Callable[[Report | None], Request]
    ) -> Request:
        """Call `end` once, with the report on a run that did not get past this step."""

    def query_task_report(self, request: Request) -> Report:
        """Report on a run in the background whose tasks have ended."""

    def finish_tasks(self, request: Request, report: Report) -> None:
        """End a run in the background with that report."""


class RunSupport(Protocol):
    """The checks, wording and follow-up of a run that depend on what its steps do."""

    @property
    def finisher(self) -> RunFinisher: ...

    def find_failed_save(self, request: Request) -> Text | None:
        """Return why the request must not discard data, if an earlier one has failed to save that data."""

    def has_node_failed(self, request: Request, number: int) -> bool:
        """Return whether there is proof that the step's node has failed during this run."""

    def explain_stale(self, request: Request, reason: Text) -> Text:
        """Add to the reason for an early end what the request leaves undone."""

    def explain_missed_start(self, request: Request) -> Text | None:
        """Say what kept an approved request from starting, if that is known."""

    def watch_step(self, request: Request, number: int, due_us: float) -> Callable[[str], None]:
        """Return the function that records a step's output, and warns if the step is still running at `due_us`."""

    def warn_of_disks(self, request: Request) -> None:
        """Post a warning if the request has ended without protecting the disks that it was meant to."""

    def follow_up(self, request: Request, ended: Request) -> None:
        """Record what the run has left, and supersede the pending requests that it has made stale."""


class RolloutCalendar(Protocol):
    """How a cluster's rollouts fit together. `bot.commands.rollout.schedule` is the implementation."""

    def find_schedule(self, requests: RequestRepository, cluster: str) -> list[Request]:
        """Return the cluster's approved rollouts."""

    def find_conflict(
        self, requests: RequestRepository, rollout: Request, others: Sequence[Request]
    ) -> tuple[Request, Text] | None:
        """Return the first of `others` that rules out the rollout, and why."""

    def replaces(self, rollout: Request, held: Request) -> bool:
        """Return whether the rollout requests a held one's work again."""

    def describe_hold(self, halted_id: str) -> Text:
        """Say that a rollout is held because this one did not finish."""

    def describe_release(self, held: Request, now_us: int) -> Text:
        """Say how to release a held rollout."""
