"""Bind a change's steps to a cluster: add the secrets, the host keys and the checks of the nodes that run them."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial

from bot.approvals.queue import find_ended
from bot.approvals.repository import QueueEntry
from bot.approvals.request import State
from bot.approvals.requirements import ApprovalRequirements
from bot.commands.cluster import Cluster
from bot.commands.plans import broken_nodes, planner
from bot.commands.plans.clocks import check_clocks
from bot.commands.plans.conflicts import with_backup_overlap, with_snapshot_conflicts
from bot.commands.plans.filing import with_filing
from bot.commands.reads.collectors import Observation
from bot.commands.request_history import RequestHistory
from bot.commands.rollout.plan import with_scope
from bot.commands.rollout.window import is_rollout
from bot.commands.syntax.parser import Command
from bot.core.action import Finding, Severity, Step
from bot.core.bmc import powered_on
from bot.core.claims import EndedRun
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName, NodeName
from bot.core.plan import Host, Plan
from bot.core.traits import Trait

_NO_SECRET = Text("This command needs {name} in [clusters.{cluster}]. Add it to the config.")


@dataclass(frozen=True)
class PlanBuilder:
    """Builds the plan of a new request, of its recheck and of a rollout's node."""

    history: RequestHistory
    now_us: Callable[[], int]

    def build(
        self,
        command: Command,
        observation: Observation,
        line: str,
        requirements: ApprovalRequirements,
        findings: tuple[Finding, ...],
    ) -> Plan:
        """Build the plan of a change whose own checks have passed with `findings`.

        Raises:
            UserError: The cluster is read-only, or lacks a secret.
            NodeUnreachableError: A step's node cannot be reached.
        """
        cluster = observation.cluster
        executor = cluster.require_executor()
        plan = planner.build_plan(command, cluster.name, line, observation.facts, requirements, findings)
        node_faults = broken_nodes.check_steps(command, plan.steps, findings, observation.collector.fitness)
        plan = _with_node_faults(plan, tuple(node_faults))

        if is_rollout(command):
            plan = with_scope(plan, observation.facts, executor.host, self.now_us())
            running_nodes = list(plan.hosts)
        else:
            steps = tuple(with_secret(step, cluster) for step in plan.steps)
            plan = replace(plan, steps=steps, hosts=self._find_hosts(command, observation, steps))
            running_nodes = [node for node in plan.hosts if node not in powered_on(steps)]

        plan = with_filing(plan, command, observation.facts, cluster.nodes.names)
        clock_faults = check_clocks(observation.collector, running_nodes)
        return replace(plan, findings=(*clock_faults, *plan.findings))

    def with_conflicts(self, plan: Plan, cluster: ClusterName) -> Plan:
        """Warn about the approved requests that get in the way of a backup or a snapshot."""
        load_schedule = partial(self.history.load_schedule, cluster)
        plan = with_backup_overlap(plan, load_schedule)
        return with_snapshot_conflicts(plan, load_schedule)

    def with_ended_runs(self, plan: Plan, requester: str) -> Plan:
        """Record which requests an urgent plan would end, if it were approved now."""
        if plan.claims is None or not plan.claims.is_urgent:
            return plan
        target = QueueEntry("", plan.cluster, State.PENDING, None, None, claims=plan.claims)
        entries = find_ended(self.history.load_queue(), target, plan)
        runs = tuple(EndedRun(entry.id, is_own=entry.person == requester) for entry in entries)
        return replace(plan, claims=replace(plan.claims, ended_runs=runs))

    def _find_hosts(self, command: Command, observation: Observation, steps: Sequence[Step]) -> dict[NodeName, Host]:
        """Return the login and host key of each node that runs a step or a guard."""
        executor = observation.cluster.require_executor()
        awaited = self._find_awaited_hosts(observation) if command.has(Trait.AWAITS_NODES) else {}
        hosts = {}
        for node in _list_nodes(steps):
            if node in powered_on(steps):  # it is off, so no connection can show its key
                hosts[node] = executor.trusted_host(node)
            elif node in awaited:
                hosts[node] = awaited[node]
            else:
                hosts[node] = executor.host(node)
        return hosts

    def _find_awaited_hosts(self, observation: Observation) -> dict[NodeName, Host]:
        """`return --all` waits for nodes that are off. Return them as their power-off saw them."""
        facts = observation.facts
        outage = self.history.find_outage(observation.cluster.name)
        if outage is None:
            return {}
        return {node: host for node, host in outage.plan.hosts.items() if facts.is_unreachable(node)}


def has_blocker(findings: Sequence[Finding]) -> bool:
    return any(finding.blocks for finding in findings)


def with_secret(step: Step, cluster: Cluster) -> Step:
    """Replace the step's secret name with its configured reference, or raise `UserError` if there is none."""
    if not step.secret:
        return step
    if step.secret not in cluster.secrets:
        raise UserError(_NO_SECRET.format(name=step.secret, cluster=cluster.name))
    return replace(step, secret=cluster.secrets[step.secret])


def _with_node_faults(plan: Plan, faults: tuple[Finding, ...]) -> Plan:
    findings = plan.findings
    if has_blocker(faults):  # the notes describe a run, and their advice needs the node too
        findings = tuple(finding for finding in findings if finding.level is not Severity.NOTE)
    return replace(plan, findings=faults + findings)


def _list_nodes(steps: Sequence[Step]) -> list[NodeName]:
    nodes = set()
    for step in steps:
        node = step.guard_on if step.on_bmc else step.on
        if node:
            nodes.add(NodeName(node))
    return sorted(nodes)
