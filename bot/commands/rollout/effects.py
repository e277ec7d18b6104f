"""Say on a change's card what it does to the cluster's rollouts."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State
from bot.approvals.requirements import ApprovalRequirements
from bot.approvals.rollout_halts import GUEST_FAILED, GUEST_UNCHECKED, may_change_node_plans, places_guests
from bot.approvals.rollout_outcomes import first_start_us, node_runs
from bot.approvals.routine import is_routine
from bot.cluster.changes.approved_guests import ApprovedGuests
from bot.cluster.operations.rollout.failed_guests import RUNNING_KEY, FailedGuestFacts, has_failed_since
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.obstacles import migration_obstacle
from bot.cluster.placement.transfer import copied_disks
from bot.commands.reads.gather import FactCollector
from bot.commands.rollout.format import list_nodes
from bot.commands.rollout.schedule import find_schedule, find_skipped_nodes
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.plan import Plan
from bot.core.rollout import NodeScope, Scope
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US

_GUEST_ACTION = "guest"


@dataclass(frozen=True)
class _Rollout:
    """An approved rollout, with one child for each node that it has reached."""

    parent: Request
    scope: Scope
    children: Sequence[Request]

    @property
    def begun_us(self) -> int | None:
        return first_start_us(self.children)

    @property
    def remaining(self) -> Sequence[NodeScope]:
        started = [child for child in self.children if child.state is not State.APPROVED]
        return self.scope.nodes[len(started) :]

    def has_seen_running(self, vmid: int) -> bool:
        recorded = (child.plan.preconditions.get(RUNNING_KEY) for child in self.children)
        return any(isinstance(vmids, list) and vmid in vmids for vmids in recorded)


@dataclass(frozen=True)
class RolloutSchedule:
    """A cluster's approved rollouts at `now_us`, without those that are held, and its other approved changes."""

    rollouts: Sequence[_Rollout] = ()
    now_us: int = 0
    waiting_changes: Sequence[Request] = ()


def load_schedule(requests: RequestRepository, cluster: str) -> RolloutSchedule:
    rollouts = []
    for parent in find_schedule(requests, cluster):
        children = node_runs(requests.children(parent.id))
        is_held = not children and requests.find_holding_rollout(parent)
        if parent.plan.scope and not is_held and not parent.stop_by:
            rollouts.append(_Rollout(parent, parent.plan.scope, children))
    approved = requests.find((State.APPROVED,), cluster=cluster)
    changes = [request for request in approved if not (request.is_rollout or request.parent_id)]
    return RolloutSchedule(rollouts, requests.clock_us(), changes)


def with_rollout_effects(
    plan: Plan, requirements: ApprovalRequirements, schedule: RolloutSchedule, facts: Any, collector: FactCollector
) -> Plan:
    """Put the findings about rollouts first. The plan must have its routine verdict."""
    start_within_s = requirements.cooldown_s + max(requirements.execute_within_s, requirements.max_wait_s)
    latest_start_us = schedule.now_us + (requirements.approve_within_s + start_within_s) * SECOND_US
    findings: list[Finding] = []
    for rollout in schedule.rollouts:
        if plan.scope:
            findings += _describe_skips(plan.scope, rollout)
        elif may_change_node_plans(plan):
            findings += _describe_effect(plan, rollout, latest_start_us, facts, collector)
    return replace(plan, findings=(*findings, *plan.findings))


def _describe_skips(scope: Scope, other: _Rollout) -> Iterator[Finding]:
    values = {"id": other.parent.id, "words": other.parent.plan.summary}
    if other.scope.start_us <= scope.start_us:
        text, nodes = _SKIPS, find_skipped_nodes(other.scope, scope)
    else:
        text, nodes = _OTHER_SKIPS, find_skipped_nodes(scope, other.scope)
    if nodes:
        yield Finding(Severity.NOTE, text.format(**values, nodes=list_nodes(nodes)))


def _describe_effect(
    plan: Plan, rollout: _Rollout, latest_start_us: int, facts: Any, collector: FactCollector
) -> list[Finding]:
    has_begun = rollout.begun_us is not None
    if has_begun and rollout.remaining and not is_routine(plan):
        nodes = list_nodes([work.node for work in rollout.remaining])
        return [Finding(Severity.WARNING, _HALTS.format(id=rollout.parent.id, nodes=nodes))]
    if plan.action == _GUEST_ACTION and (failures := [*_check_failed_guests(plan, rollout, facts, collector)]):
        return failures
    findings = [*_check_scope(plan, rollout, facts.model)] if places_guests(plan) else []
    if not has_begun and not is_routine(plan) and rollout.scope.start_us <= latest_start_us:
        text = _HALTS_IF_LATE.format(id=rollout.parent.id, moment=format_timestamp(rollout.scope.start_us))
        findings.append(Finding(Severity.NOTE, text))
    if has_begun and rollout.remaining and not findings:
        findings.append(Finding(Severity.NOTE, _CONTINUES.format(id=rollout.parent.id)))
    return findings


def _check_failed_guests(plan: Plan, rollout: _Rollout, facts: Any, collector: FactCollector) -> Iterator[Finding]:
    if rollout.begun_us is None:
        return
    evidence = collector.gather_more(FailedGuestFacts, facts, lambda _fact, _node: True, lambda _facts: {})
    for approved in ApprovedGuests.from_stored(plan.preconditions).distinct:
        for vmid in (approved.vmid, *approved.partners):
            guest = facts.model.guest(vmid)
            # The guest's own node gave this status. The one that the cluster publishes can be 10 s old.
            status = approved.status if vmid == approved.vmid else ""
            has_failed = guest and has_failed_since(
                rollout.begun_us, guest, evidence, status=status, was_running=rollout.has_seen_running(vmid)
            )
            if has_failed is not False:
                text = GUEST_FAILED if has_failed else GUEST_UNCHECKED
                yield Finding(
                    Severity.WARNING, text.format(id=rollout.parent.id, guest=_label(guest) if guest else vmid)
                )


def _check_scope(plan: Plan, rollout: _Rollout, model: ClusterModel) -> Iterator[Finding]:
    """Name the guests that will run on a node that is yet to be drained, and whose move was not approved."""
    drained = {work.node for work in rollout.remaining if work.drains}
    for approved in ApprovedGuests.from_stored(plan.preconditions).distinct:
        node = NodeName(approved.target or approved.node)
        guest = model.guest(approved.vmid)
        will_run = plan.subcommand == "start" or (guest is not None and guest.runs)
        if guest and will_run and node in drained and (why := _find_excess(rollout.scope, model, guest, node)):
            text = _EXCEEDS_SCOPE.format(id=rollout.parent.id, guest=_label(guest), node=node, why=why)
            yield Finding(Severity.WARNING, text)


def _find_excess(scope: Scope, model: ClusterModel, guest: Guest, node: NodeName) -> Text | None:
    if guest.id in scope.guests.shutdown:
        return None
    targets = [target for target in scope.targets if target != node]
    # A guest that has just migrated can go back, and the model describes it on its present node.
    if guest.node == node and all(migration_obstacle(model, guest, target) for target in targets):
        return _CANNOT_MIGRATE
    if guest_type(guest.kind) == "CT" and guest.id not in scope.guests.restarted:
        return _RESTART
    is_copied = any(copied_disks(model, guest, target) for target in targets if target != guest.node)
    return _COPY if is_copied and guest.id not in scope.guests.copied else None


def _label(guest: Guest) -> str:
    return f"{guest_type(guest.kind)} {guest.label}"


_HALTS = Text(
    "This change halts rollout {id}. Its remaining nodes will need a new request and approval: {nodes}",
    code="rollout.halted-by-change",
    traits=FindingTrait.ENDS_OTHER_RUN | FindingTrait.SHOWN_TO_DELEGATES,
)
_HALTS_IF_LATE = Text(
    "Rollout {id} may start from {moment}. If this change runs after that rollout has begun, it halts it",
    code="rollout.halted-by-late-change",
    traits=FindingTrait.CAUTION | FindingTrait.SHOWN_TO_DELEGATES,
)
_EXCEEDS_SCOPE = Text(
    "Rollout {id} will halt at {node} if {guest} is running there by then: {why}",
    code="rollout.exceeds-scope",
    traits=FindingTrait.ENDS_OTHER_RUN,
)
_CANNOT_MIGRATE = Text("it cannot migrate, and shutting it down was not approved")
_RESTART = Text("restarting this container was not approved")
_COPY = Text("copying its local disks was not approved")
_CONTINUES = Text(
    "Rollout {id} continues after this change, provided that its remaining nodes stay within the approved scope",
    code="rollout.continues",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SKIPS = Text(
    "This rollout will skip {nodes} if rollout {id} ({words}) has done its work there first",
    code="rollout.will-skip",
    traits=FindingTrait.CAUTION | FindingTrait.SKIPS_NODES,
)
_OTHER_SKIPS = Text(
    "The later rollout {id} ({words}) will skip {nodes} if this one has done its work there",
    code="rollout.other-skips",
    traits=FindingTrait.CAUTION | FindingTrait.SKIPS_NODES,
)
