"""Answer a change with a refusal, a dry run or a proposal for people to approve."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from bot.approvals.delegation_record import terms_of
from bot.approvals.requirements import ApprovalRequirements, describe_approvers, require_reason_and_ticket
from bot.cluster.operations.rollout.command import RolloutChange
from bot.commands import policy
from bot.commands.at_rest import at_rest
from bot.commands.cluster import Cluster
from bot.commands.cluster_choice import ClusterChooser
from bot.commands.delegation import binding
from bot.commands.delegation.admission import Admission
from bot.commands.gatekeeper import cluster_of, requirements_of
from bot.commands.plans import broken_nodes, planner
from bot.commands.plans.builder import PlanBuilder, has_blocker
from bot.commands.plans.cut_evidence import with_cut_evidence
from bot.commands.plans.guest_profiles import with_guest_profiles
from bot.commands.plans.known_freezes import with_known_freezes
from bot.commands.plans.receiver_health import with_receiver_health
from bot.commands.reads.collectors import Observation
from bot.commands.replies.powered_off import restate_plan
from bot.commands.result import LocalChange, Proposal, Response
from bot.commands.rollout.effects import with_rollout_effects
from bot.commands.syntax.parser import Command
from bot.core.action import Finding, Report
from bot.core.delegation import Delegation
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.plan import Plan

ReportMarker = Callable[[Command, ClusterName, Report], Report]
"""Add what the bot's own data says about a report's findings."""


@dataclass(frozen=True)
class Proposer:
    """Checks and plans new requests. Its methods complete the response that they are given."""

    rules: Sequence[policy.Rule]
    delegations: Sequence[Delegation]
    chooser: ClusterChooser[Cluster]
    builder: PlanBuilder
    mark: ReportMarker

    def propose(
        self, response: Response, command: Command, user: User, observation: Observation, admission: Admission | None
    ) -> Response:
        """Propose a change to a cluster. Raise `UserError` if it cannot be planned."""
        cluster = observation.cluster
        collector = observation.collector
        facts = at_rest(command, observation.facts, collector.work)
        if isinstance(command.subcommand.change, RolloutChange):
            facts = command.subcommand.change.prepare(command.args, facts)

        requirements = self._find_requirements(command, cluster.name)
        findings = self.chooser.name_in_fixes(planner.run_checks(command, facts), cluster.name)
        if has_blocker(findings):
            return _refuse(response, command, broken_nodes.with_causes(command, findings, collector.fitness))

        plan = self.builder.build(command, replace(observation, facts=facts), response.line, requirements, findings)
        if has_blocker(plan.findings):
            return _refuse(response, command, plan.findings)

        plan = self.builder.with_conflicts(plan, cluster.name)
        plan = self.builder.with_ended_runs(plan, user.person)
        plan = self._judge(plan, command, facts, admission)
        requirements = requirements_of(plan, command, self.rules, self.delegations)

        plan = with_receiver_health(plan, command, facts, collector, partial(self.mark, command, cluster.name))
        plan = with_known_freezes(plan, facts, cluster, collector)
        plan = with_cut_evidence(plan, cluster.bmcs, cluster.load_measures)
        if admission is None:  # a delegated team may not see a node's power state
            plan = restate_plan(plan, facts, collector)
        if not command.dry_run:  # only a card shows them
            plan = with_guest_profiles(plan, facts, cluster, collector)
        schedule = self.builder.history.load_schedule(cluster.name)
        plan = with_rollout_effects(plan, requirements, schedule, facts, collector)
        # A delegated team cannot approve the plan if it may not read one of these last findings.
        return _offer(response, command, plan, requirements_of(plan, command, self.rules, self.delegations))

    def propose_local(self, response: Response, command: Command, change: LocalChange) -> Response:
        """Propose an operation on the bot's own data. Its plan has no cluster and no steps."""
        requirements = self._find_requirements(command, None)
        findings = planner.run_checks(command, change.facts)
        if has_blocker(findings):
            return _refuse(response, command, findings)

        plan = planner.build_plan(command, "", change.line, change.facts, requirements, findings)
        if has_blocker(plan.findings):
            return _refuse(response, command, plan.findings)

        plan = self._judge_routine(plan, command, change.facts)
        return _offer(response, command, plan, requirements_of(plan, command, self.rules, self.delegations))

    def _find_requirements(self, command: Command, cluster: ClusterName | None) -> ApprovalRequirements:
        """Return what a plan that is not routine needs. Raise `UserError` if a reason or ticket is missing."""
        requirements = policy.requirements_for(command, cluster, self.rules)
        require_reason_and_ticket(requirements, command.reason, command.ticket)
        return requirements

    def _judge(self, plan: Plan, command: Command, facts: Any, admission: Admission | None) -> Plan:
        """Record in the plan what decides who approves it. A delegation never takes away an operator's confirmation."""
        ordinary = self._judge_routine(plan, command, facts)
        if admission is None:
            return ordinary
        if admission.is_optional and requirements_of(ordinary, command, self.rules, ()).needs_only_requester:
            return ordinary

        delegated = binding.with_admission(plan, admission)
        terms = terms_of(delegated, self.delegations)
        if terms and terms.may_confirm_alone:
            return planner.judge_routine(delegated, command, facts)
        return delegated

    def _judge_routine(self, plan: Plan, command: Command, facts: Any) -> Plan:
        """Record in the plan whether it is routine, if that decides who approves it."""
        if_routine = policy.requirements_for(command, cluster_of(plan), self.rules, is_routine=True)
        otherwise = policy.requirements_for(command, cluster_of(plan), self.rules, is_routine=False)
        if if_routine == otherwise:
            return plan
        return planner.judge_routine(plan, command, facts)


def _refuse(response: Response, command: Command, findings: tuple[Finding, ...]) -> Response:
    return replace(response, report=planner.blocked_report(command, findings), blocked=True)


def _offer(response: Response, command: Command, plan: Plan, requirements: ApprovalRequirements) -> Response:
    if command.dry_run:
        return replace(response, report=planner.dry_run_report(plan, describe_approvers(requirements)))
    return replace(response, proposal=Proposal(plan, requirements, command.reason, command.ticket))
