"""Add the health of the nodes that receive guests to a new plan, for its approvers.

A recheck and the plans of a rollout's nodes do not come here, so these findings never refuse, supersede or halt anything.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from bot.cluster.health import receivers
from bot.cluster.operations.rollout.plan import Rollout
from bot.commands.plans.planner import change_of
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import Command
from bot.core.action import Report, Severity, as_context
from bot.core.plan import Plan


def with_receiver_health(
    plan: Plan, command: Command, facts: Any, collector: FactCollector, mark: Callable[[Report], Report]
) -> Plan:
    """`mark` adds what the bot's own requests explain, such as a restart after its power cut."""
    change = change_of(command)
    nodes = frozenset(change.receivers(command.args, facts))
    if not nodes:
        return plan
    guests = tuple(change.moved_guests(command.args, facts))
    health = collector.gather_more(
        receivers.FactsWithTasks if guests else receivers.ReceiverFacts,
        facts.facts if isinstance(facts, Rollout) else facts,
        lambda fact, node: node in nodes or fact in receivers.FROM_ALL_MEMBERS,
        receivers.followup_facts,
    )
    faults = receivers.check_receivers(health, nodes, plan.findings)
    marked = mark(Report(Severity.WARNING, plan.summary, findings=faults)).findings
    failures = receivers.check_tasks(health, nodes, guests, plan.findings) if guests else []
    leading = as_context(receivers.as_warnings(marked))
    trailing = as_context([*failures, *receivers.note_unread(health, nodes)])
    return replace(plan, findings=(*leading, *plan.findings, *trailing))
