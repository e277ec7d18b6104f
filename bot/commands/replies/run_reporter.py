"""Report on a plan that has run: its result or failure, later drift, and reminders. All come from fresh facts."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from bot.actions.run import report_result
from bot.cluster.operations.failed_moves import lead_with_outage
from bot.cluster.operations.rollout.child import ChildFacts
from bot.commands.delegation.departures import with_departures
from bot.commands.plans import planner
from bot.commands.plans.parsed_commands import with_parsed_offers
from bot.commands.plans.stored_commands import StoredCommands
from bot.commands.policy import Rule
from bot.commands.reads.collectors import CollectorFactory, gather_facts
from bot.commands.replies.powered_off import PoweredOff
from bot.commands.replies.suggestions import add_suggestions
from bot.commands.rollout.child import with_newer_packages
from bot.core.action import FollowupReads, Report
from bot.core.declared_command import RUN_ACTION
from bot.core.names import ClusterName
from bot.core.plan import Plan

LocalExecutor = Callable[[Plan], Report]
"""Execute an approved plan that involves no cluster, and report the result."""


@dataclass(frozen=True)
class RunReporter:
    """Builds the reports of runs. A method that reads facts raises `UserError` if they are unavailable.

    Attributes:
        local_executors: The executors, by action name, of the plans that have no cluster and no steps.
    """

    commands: StoredCommands
    collectors: CollectorFactory
    rules: Sequence[Rule]
    local_executors: Mapping[str, LocalExecutor]

    def final_report(self, approved: Plan, before: Any) -> Report:
        """Report on an executed plan. `before` is None if the earlier facts were lost.

        A plan without a cluster is executed by this call.
        """
        if not approved.cluster:
            return self.local_executors[approved.action](approved)
        if approved.action == RUN_ACTION:  # a reload during the run may have removed the command
            return report_result(approved.preconditions)

        command = self.commands.parse(approved)
        cluster = self.commands.cluster_of(approved)
        collector = self.collectors.build(cluster, command, approved)
        facts_type = ChildFacts if approved.parent else command.subcommand.facts
        after = collector.gather(facts_type, partial(command.subcommand.followup_reads, command.args))

        report = lead_with_outage(command.subcommand.report(command.args, after if before is None else before, after))
        if approved.parent:
            report = with_newer_packages(report, approved, after)
        report = PoweredOff.read(collector, collector.verdicts(after)).explain_result(report, approved, before)
        report = cluster.web_interface.link_result(report, approved)
        return self._with_buttons(report, approved, cluster.name)

    def failure_report(self, approved: Plan, before: Any, number: int) -> Report | None:
        """Describe the state left by unsuccessful step `number`, or return None if the action has no such report."""
        command = self.commands.parse(approved)
        cluster = self.commands.cluster_of(approved)
        build_report = planner.change_of(command).failure_report
        if build_report is None:
            return None

        collector = self.collectors.build(cluster, command, approved)
        after = gather_facts(collector, command)
        report = lead_with_outage(build_report(command.args, after if before is None else before, after, number))
        report = PoweredOff.read(collector, collector.verdicts(after)).explain_failure(report, approved, before)
        report = cluster.web_interface.link_result(report, approved)
        report = planner.with_last_step(report, approved, number)
        report = self._with_buttons(report, approved, cluster.name)
        return with_departures(report, approved, collector)

    def settle_s(self, approved: Plan) -> int:
        """Return how long the cluster may take to settle; 0 if the command or cluster no longer exists."""
        command = self.commands.parse_if_valid(approved)
        if command is None:
            return 0
        change = planner.change_of(command)
        if approved.cluster and self.commands.cluster_of(approved).bmcs:
            return max(change.settle_s, change.bmc_settle_s)
        return change.settle_s

    def watch_s(self, approved: Plan) -> int:
        """Return how long to check for drift after the run; 0 if the command or cluster no longer exists."""
        command = self.commands.parse_if_valid(approved)
        if command is None:
            return 0
        return planner.change_of(command).watch_s

    def drift_report(self, approved: Plan) -> Report | None:
        """Return a report if the change no longer holds, or else None."""
        command = self.commands.parse(approved)
        cluster = self.commands.cluster_of(approved)
        change = planner.change_of(command)

        def followup_reads(facts: Any) -> FollowupReads:
            if change.watch_followup_reads:
                return change.watch_followup_reads(command.args, facts, approved.preconditions)
            return command.subcommand.followup_reads(command.args, facts)

        facts = self.collectors.build(cluster, command, approved).gather(command.subcommand.facts, followup_reads)
        report = change.watch(command.args, facts)
        if report is None:
            return None
        return self._with_buttons(report, approved, cluster.name)

    def reminder_key(self, approved: Plan) -> str | None:
        """Return the plan's reminder key; None if it has none, or its command or cluster no longer exists."""
        command = self.commands.parse_if_valid(approved)
        if command is None:
            return None
        reminder = planner.change_of(command).reminder
        return reminder.of(command.args) if reminder else None

    def reminder_report(self, approved: Plan) -> Report | None:
        """Return the reminder, or None if the condition has ended."""
        command = self.commands.parse(approved)
        cluster = self.commands.cluster_of(approved)
        reminder = planner.change_of(command).reminder
        if reminder is None:
            return None

        facts = self.collectors.build(cluster, command, approved).gather(
            command.subcommand.facts, reminder.followup_reads
        )
        report = reminder.remind(command.args, facts)
        if report is None:
            return None
        return self._with_buttons(report, approved, cluster.name)

    def _with_buttons(self, report: Report, approved: Plan, cluster: ClusterName) -> Report:
        report = add_suggestions(report, self.commands.actions, self.rules, cluster, source=approved.action)
        return with_parsed_offers(report, approved, self.commands.actions)
