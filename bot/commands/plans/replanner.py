"""Plan an approved request again from fresh facts, just before it runs, and plan the nodes of a rollout."""

from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from bot.approvals.delegation_record import record_of
from bot.approvals.requirements import ApprovalRequirements
from bot.approvals.routine import is_routine
from bot.approvals.staleness import stale_reason
from bot.approvals.team_limits import stays_within_team
from bot.commands.at_rest import at_rest
from bot.commands.cluster import Cluster
from bot.commands.delegation import binding
from bot.commands.delegation.guests import read_guests
from bot.commands.earlier_changes import with_approved_power_state
from bot.commands.plans import planner
from bot.commands.plans.builder import PlanBuilder, has_blocker
from bot.commands.plans.stored_commands import StoredCommands
from bot.commands.reads.collectors import CollectorFactory, Observation, gather_facts
from bot.commands.reads.gather import FactCollector
from bot.commands.result import ReplanResult
from bot.commands.rollout.child import ChildPlanner
from bot.commands.rollout.effects import with_rollout_effects
from bot.commands.syntax import parser
from bot.commands.syntax.parser import Command
from bot.commands.verdicts import Halt, Ready, Skip, Wait
from bot.core.action import Finding
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError
from bot.core.plan import Plan, hash_plan

_CLUSTER_REMOVED = Text("Cluster {name} is no longer configured")
_BEHIND_OWN_WORK = Text(
    "Waiting for an earlier request to release its guests",
    code="request.behind-own-work",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)


@dataclass(frozen=True)
class Replanner:
    """Plans what has been approved. The caller compares the result with the approval."""

    commands: StoredCommands
    collectors: CollectorFactory
    builder: PlanBuilder

    def replan(self, approved: Plan, requirements: ApprovalRequirements) -> ReplanResult:
        """Gather fresh facts and plan the command again.

        Raises:
            UserError: The facts are unavailable, or only a lock or task of the bot's own run is in the way.
        """
        if not approved.cluster:
            return ReplanResult(None, approved)
        if approved.parent:
            return self._child_planner(approved).replan(approved, requirements)

        command = self.commands.parse(approved)
        cluster = self.commands.cluster_of(approved)
        collector = replace(self.collectors.build(cluster, command), rechecked=approved.preconditions)
        record = record_of(approved)
        departures = tuple(binding.check_guests(record, read_guests(collector))) if record else ()
        if departures:
            return ReplanResult(None, replace(approved, findings=departures))

        observation = Observation(cluster, collector, gather_facts(collector, command))
        result = self._plan_again(approved, requirements, command, observation)

        later_facts = at_rest(command, observation.facts, collector.work.ahead_of(hash_plan(approved.text)))
        if later_facts is observation.facts or stale_reason(approved, result.plan) is None:
            return result

        # If the approval holds once the bot's own runs have ended, the request waits instead of being superseded.
        later = self._plan_again(approved, requirements, command, replace(observation, facts=later_facts))
        if stale_reason(approved, later.plan) is None:
            raise UserError(_BEHIND_OWN_WORK)
        return later

    def _plan_again(
        self, approved: Plan, requirements: ApprovalRequirements, command: Command, observation: Observation
    ) -> ReplanResult:
        facts = observation.facts
        findings = planner.run_checks(command, facts)
        if has_blocker(findings):
            return ReplanResult(facts, replace(approved, findings=findings))

        plan = self.builder.build(command, observation, approved.line, requirements, findings)
        if record := record_of(approved):
            plan = binding.with_record(plan, record)
        # Unless another operator has approved it, the plan must not have come to harm other runs meanwhile.
        if is_routine(approved) or stays_within_team(approved):
            cluster = observation.cluster.name
            plan = self.builder.with_conflicts(plan, cluster)
            if is_routine(approved):
                plan = planner.judge_routine(plan, command, facts)
            schedule = self.builder.history.load_schedule(cluster)
            plan = with_rollout_effects(plan, requirements, schedule, facts, observation.collector)
        return ReplanResult(facts, with_approved_power_state(approved, plan))

    def plan_child(
        self, parent: Plan, parent_id: str, position: int, requirements: ApprovalRequirements
    ) -> Ready | Skip | Wait | Halt:
        """Plan a rollout's node. The caller checks with `scope_violations` that its turn has come."""
        return self._child_planner(parent).plan(parent, parent_id, position, requirements)

    def check_soak(self, child: Plan, boot_id: str) -> Wait | Halt | None:
        """Return None if the child's node is still well. `boot_id` is the node's at the child's last step."""
        return self._child_planner(child).check_soak(child, boot_id)

    def recheck_rollout(self, parent: Plan, requirements: ApprovalRequirements) -> Wait | Halt | None:
        """Return why a rollout would not get through all its nodes now, apart from backups and other passing work."""
        return self._child_planner(parent).recheck(parent, requirements)

    def is_window_open_on_nodes(self, parent: Plan) -> bool:
        """Return whether the clock of every node that answers is before the end of a rollout's window."""
        return self._child_planner(parent).is_window_open(parent)

    def _child_planner(self, plan: Plan) -> ChildPlanner:
        """Look the cluster up only on first use, so that the child planner handles its removal like a failed read."""

        def build_collector(command: Command) -> FactCollector:
            return self.collectors.build(self._require_cluster(plan), command)

        def build_plan(
            command: Command,
            collector: FactCollector,
            facts: Any,
            line: str,
            requirements: ApprovalRequirements,
            findings: tuple[Finding, ...],
        ) -> Plan:
            observation = Observation(self._require_cluster(plan), collector, facts)
            return self.builder.build(command, observation, line, requirements, findings)

        return ChildPlanner(partial(parser.parse, actions=self.commands.actions), build_collector, build_plan)

    def _require_cluster(self, plan: Plan) -> Cluster:
        if plan.cluster not in self.commands.clusters:
            raise UserError(_CLUSTER_REMOVED.format(name=plan.cluster))
        return self.commands.cluster_of(plan)
