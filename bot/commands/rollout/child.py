"""Plan the children of an approved rollout from fresh facts, and judge whether it may continue."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, cast

from bot.approvals.requirements import ApprovalRequirements
from bot.cluster.operations.reboot import record
from bot.cluster.operations.reboot.leftovers import AWAY
from bot.cluster.operations.reboot.plan import NodeChange
from bot.cluster.operations.rollout import child, obstacles, soak, window
from bot.cluster.operations.rollout.child import ChildFacts
from bot.cluster.operations.rollout.effects import effects_of
from bot.cluster.operations.rollout.failed_guests import RUNNING_KEY, list_running
from bot.commands.plans import planner
from bot.commands.reads.gather import FactCollector
from bot.commands.result import ReplanResult
from bot.commands.syntax.parser import Command
from bot.commands.verdicts import Halt, Ready, Skip, Wait
from bot.core import scope_check
from bot.core.action import Finding, NodeUnreachableError, Report, blocker
from bot.core.filing import Filing
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.introspect import format_line
from bot.core.plan import Plan, hash_plan
from bot.core.rollout import PLANNER_VERSION, PREPARATION_KEY, ChildLink, Effects, NodeScope, Scope, caveats_of

_MAX_REASONS = 3


@dataclass(frozen=True)
class ChildPlanner:
    """The planning of one cluster's children.

    Attributes:
        collector: Returns a new collector for the cluster.
        build: Builds a plan with its hosts from (command, collector, facts, line, requirements, findings).
    """

    parse: Callable[[str], Command]
    collector: Callable[[Command], FactCollector]
    build: Callable[[Command, FactCollector, Any, str, ApprovalRequirements, tuple[Finding, ...]], Plan]

    def plan(
        self, parent: Plan, parent_id: str, position: int, requirements: ApprovalRequirements
    ) -> Ready | Skip | Wait | Halt:
        scope = _scope_of(parent)
        remaining = scope.nodes[position:]
        link = ChildLink(parent_id, hash_plan(parent.text), position, Effects(remaining[0]))
        try:
            collector = self._collector_for(parent)
            facts = collector.gather(ChildFacts, partial(child.child_followups, remaining, scope.guests.shutdown))
            attempt = (
                window.check_clocks(scope, requirements.start_hours, facts)
                or child.check_remaining(scope, remaining, facts)
                or window.check_clock_read(remaining[0].node, facts)
                or self._attempt(parent, link, collector, facts, requirements)
            )
        except UserError as error:
            attempt = [_as_obstacle(remaining[0], error)]
        if isinstance(attempt, Plan):
            return Ready(attempt) if attempt.steps else Skip(attempt)
        return _judge(attempt)

    def recheck(self, parent: Plan, requirements: ApprovalRequirements) -> Wait | Halt | None:
        scope, findings = _scope_of(parent), list[Finding]()
        work = scope.nodes[0]
        try:
            collector = self._collector_for(parent)
            facts = collector.gather(ChildFacts, partial(child.recheck_followups, scope))
            for position, work in enumerate(scope.nodes):
                link, node_facts = ChildLink("", "", position, Effects(work)), child.ahead_of_turn(work.node, facts)
                attempt = child.check_remaining(scope, (work,), node_facts) or self._attempt(
                    parent, link, collector, node_facts, requirements
                )
                findings += () if isinstance(attempt, Plan) else obstacles.lasting(attempt)
        except UserError as error:
            findings.append(_as_obstacle(work, error))
        return _judge(findings) if findings else None

    def is_window_open(self, parent: Plan) -> bool:
        return window.is_open(_scope_of(parent), self._collector_for(parent).gather(window.ClockFacts))

    def check_soak(self, plan: Plan, boot_id: str) -> Wait | Halt | None:
        """Check a node after its run. The run saw its guests return, so they may have moved since, but must run."""
        effects = _link_of(plan).effects
        if effects.skipped:
            return None
        try:
            collector = replace(self.collector(self.parse(plan.line)), approved=plan.preconditions)
            facts = collector.gather(ChildFacts, partial(soak.soak_followups, effects.node))
        except UserError as error:
            return _judge([_as_obstacle(effects.work, error)])
        findings = [finding for finding in soak.check_soak(effects.work, facts, boot_id) if finding.code != AWAY.code]
        return _judge(findings) if findings else None

    def replan(self, approved: Plan, requirements: ApprovalRequirements) -> ReplanResult:
        """Plan a child's command line again, for the same versions."""
        link, command = _link_of(approved), self.parse(approved.line)
        collector = replace(self.collector(command), rechecked=approved.preconditions)
        followups = partial(child.child_followups, (link.effects.work,), link.effects.guests.shutdown)
        facts = collector.gather(ChildFacts, followups)
        return self._plan_node(approved.line, collector, facts, link, requirements, approved)

    def _collector_for(self, parent: Plan) -> FactCollector:
        if _scope_of(parent).planner_version != PLANNER_VERSION:
            raise UserError(scope_check.PLANNER_CHANGED)
        return self.collector(self.parse(parent.line))

    def _attempt(
        self,
        parent: Plan,
        link: ChildLink,
        collector: FactCollector,
        facts: ChildFacts,
        requirements: ApprovalRequirements,
    ) -> Plan | list[Finding]:
        """Return the node's plan if it is within scope, else the obstacles."""
        scope, work = _scope_of(parent), link.effects.work
        line = _line_for(self.parse(parent.line), work, facts)
        if child.is_done(work, facts):
            return _skipped(parent, line, link, facts)
        plan = self._plan_node(line, collector, facts, link, requirements, parent).plan
        blockers = [finding for finding in plan.findings if finding.blocks] or _violations(scope, plan)
        return [*child.check_backups(work, facts), *child.explain_by_refresh(work.node, facts, blockers)] or plan

    def _plan_node(
        self,
        line: str,
        collector: FactCollector,
        facts: ChildFacts,
        link: ChildLink,
        requirements: ApprovalRequirements,
        fallback: Plan,
    ) -> ReplanResult:
        """Plan one node. If a check blocks, the result is `fallback` with the findings."""
        command, work = self.parse(line), link.effects.work
        pinned = child.pin(work, facts)
        findings = (*planner.run_checks(command, pinned), *_note_newer(command.action.name, work, facts))
        if any(finding.blocks for finding in findings):
            return ReplanResult(pinned, replace(fallback, findings=findings))
        plan = self.build(command, collector, pinned, line, requirements, findings)
        run = cast("NodeChange[Any]", planner.change_of(command)).run(command.args, pinned)
        baseline = (
            fallback.preconditions[soak.BASELINE_KEY] if fallback.parent else soak.health_baseline(run.node, facts)
        )
        preconditions = {**plan.preconditions, soak.BASELINE_KEY: baseline}
        preconditions[PREPARATION_KEY] = record.steps_before(run.node, plan.steps)
        if not fallback.parent:
            preconditions[RUNNING_KEY] = list_running(facts.for_guests.model)
        elif RUNNING_KEY in fallback.preconditions:  # releases up to 0.8.0 did not record it
            preconditions[RUNNING_KEY] = fallback.preconditions[RUNNING_KEY]
        link = replace(link, effects=effects_of(run, plan.findings))
        return ReplanResult(pinned, replace(plan, preconditions=preconditions, parent=link))


def with_newer_packages(report: Report, plan: Plan, after: ChildFacts) -> Report:
    """Add to a child's report the updates that remain because they were not approved."""
    newer = _note_newer(plan.action, _link_of(plan).effects.work, after)
    return replace(report, findings=(*report.findings, *newer))


def _note_newer(action: str, work: NodeScope, facts: ChildFacts) -> tuple[Finding, ...]:
    return tuple(child.note_newer(work, facts)) if action == "update" else ()


def _line_for(rollout: Command, work: NodeScope, facts: ChildFacts) -> str:
    here = {guest.id for guest in facts.for_guests.inventory.on(work.node)} if work.drains else set()
    args = rollout.args.for_node(rollout.action.subcommands[0].args, work.node, here)
    return format_line(rollout.action.name, args)


def _skipped(parent: Plan, line: str, link: ChildLink, facts: ChildFacts) -> Plan:
    work = link.effects.work
    summary = ALREADY_BOTH if work.packages and work.reboots else ALREADY_UPDATED if work.packages else ALREADY_REBOOTED
    return Plan(
        parent.cluster,
        line,
        parent.action,
        parent.subcommand,
        parent.risk,
        summary.format(node=work.node),
        steps=(),
        undo=verbatim("–"),
        preconditions={},
        findings=_note_newer(parent.action, work, facts),
        parent=replace(link, effects=Effects(work, skipped=True)),
        filing=Filing(nodes=(work.node,)),
    )


def _violations(scope: Scope, plan: Plan) -> list[Finding]:
    """Return the violations as obstacles. New warnings keep their codes, since some of them clear by themselves."""
    violations = scope_check.plan_violations(scope, plan)
    if others := [blocker(text) for text in violations if text.code != scope_check.NEW_WARNING.code]:
        return others
    node, accepted = _link_of(plan).effects.node, {*scope.warnings}
    new = [
        replace(finding, text=scope_check.NEW_WARNING.format(warning=finding.text).with_code(finding.code))
        for finding in plan.findings
        if finding.code not in scope.tolerated and not accepted.issuperset(caveats_of([finding], node))
    ]
    return new or [*map(blocker, violations)]


def _as_obstacle(work: NodeScope, error: UserError) -> Finding:
    may_pass = isinstance(error, NodeUnreachableError) and not has_trait(
        error.text.code, FindingTrait.HOST_KEY_REJECTED
    )
    return blocker(obstacles.UNREAD.format(node=work.node, why=error.text) if may_pass else error.text)


def _judge(findings: Sequence[Finding]) -> Wait | Halt:
    """Give the reasons for the verdict first. The text has the code of the first, and a halt also the first fix."""
    waits = obstacles.may_clear(findings)
    ordered = sorted(findings, key=lambda finding: obstacles.is_transient(finding) != waits)
    texts = [*{finding.text.render("en"): finding.text for finding in ordered}.values()]
    why = join_texts(texts[:_MAX_REASONS], ". ").with_code(texts[0].code)
    if waits:
        return Wait(why)
    fix = next((finding.fix for finding in ordered[:_MAX_REASONS] if finding.fix), None)
    return Halt(join_texts((why, fix), "\n").with_code(why.code) if fix else why)


def _scope_of(parent: Plan) -> Scope:
    if parent.scope is None:
        raise TypeError("not the plan of a rollout")
    return parent.scope


def _link_of(plan: Plan) -> ChildLink:
    if plan.parent is None:
        raise TypeError("not the plan of a rollout's child")
    return plan.parent


ALREADY_BOTH = Text("{node} already has the approved packages and has rebooted")
ALREADY_UPDATED = Text("{node} already has the approved packages")
ALREADY_REBOOTED = Text("{node} has already rebooted")
