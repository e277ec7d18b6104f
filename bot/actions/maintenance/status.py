"""`maintenance status`: show the nodes in maintenance, since when, and their displaced services."""

from collections.abc import Iterator
from dataclasses import dataclass

from bot.actions.maintenance.reporting import node_table, report_data
from bot.cluster.ha.log import HaLog
from bot.cluster.operations.maintenance import checks, messages
from bot.cluster.operations.maintenance.facts import Facts as MaintenanceFacts
from bot.cluster.operations.maintenance.impact import no_failback_note
from bot.cluster.parsing.results import no_answer_finding
from bot.cluster.quorum.standalone import NO_HA, report_cluster_only
from bot.core.action import Finding, NoArgs, PerNode, Report, Severity
from bot.core.i18n import Text
from bot.core.names import NodeName, format_list
from bot.core.times.parsing import format_timestamp


@dataclass(frozen=True, kw_only=True)
class Facts(MaintenanceFacts):
    log: PerNode[HaLog]

    def since_us(self, node: NodeName) -> int | None:
        """Return when maintenance began, from the logs of all nodes: the master may have changed since."""
        timestamps = (log.maintenance_since_us(node) for log in self.log.by_node.values())
        return max((at_us for at_us in timestamps if at_us is not None), default=None)


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    if facts.views.standalone:
        return report_cluster_only(NO_HA, {"maintenance": None})
    if facts.views.best is None or facts.state is None or facts.lrm_statuses is None:
        unreachable = tuple(no_answer_finding(*item) for item in facts.quorum.errors.items())
        return Report(
            Severity.UNKNOWN,
            STATE_UNKNOWN,
            findings=unreachable,
            next=(messages.slash_command("status"),),
            data={"maintenance": None},
        )
    nodes = [node for node in facts.nodes if node in facts.maintenance_nodes]
    headline = SOME_NODES.format(nodes=", ".join(nodes)) if nodes else NO_NODES
    master = facts.master_problem
    return Report(
        Severity.BAD if master else Severity.WARNING if nodes else Severity.GOOD,
        NO_MASTER.format(summary=headline) if master else headline,
        findings=(
            *([master] if master else []),
            *facts.offerable(_node_finding(node, facts) for node in nodes),
            *(item for node in nodes for item in no_failback_note(facts.staying_away(node), node)),
            *_warn_disarmed(facts),
            *checks.manager_notes(facts),
        ),
        tables=(node_table(facts),),
        data={**report_data(facts), "since_us": {node: facts.since_us(node) for node in nodes}},
    )


def _node_finding(node: NodeName, facts: Facts) -> Finding:
    since_us = facts.since_us(node)
    since = SINCE.format(moment=format_timestamp(since_us)) if since_us is not None else SINCE_UNKNOWN
    if not facts.is_requested(node):
        return Finding(Severity.NOTE, SHUTDOWN_POLICY.format(node=node, since=since))
    away = [sid for sid in facts.returning_services(node) if facts.node_of(sid) != node]
    text = IN_MAINTENANCE if away else NOTHING_RETURNS
    return Finding(
        Severity.WARNING,
        text.format(node=node, since=since, services=format_list(away)),
        TO_END.format(node=node),
        command=messages.leave_command(node),
    )


def _warn_disarmed(facts: Facts) -> Iterator[Finding]:
    if facts.state is not None and facts.state.disarm:
        yield Finding(
            Severity.WARNING,
            DISARMED.format(state=facts.state.disarm),
            messages.ARM if facts.accepts_commands else None,
        )


STATE_UNKNOWN = Text("Maintenance status is unknown: cannot read the HA status from any node")
NO_NODES = Text("No node is in maintenance")
NO_MASTER = Text("HA has no active master. {summary}")
SOME_NODES = Text("In maintenance: {nodes}")
IN_MAINTENANCE = Text(
    "{node} has been in maintenance {since}. Due to return afterwards: {services}", code="maintenance.enabled"
)
NOTHING_RETURNS = Text(
    "{node} has been in maintenance {since}. No HA resources are due to return",
    code="maintenance.enabled-nothing-returns",
)
SHUTDOWN_POLICY = Text(
    "{node} has been in maintenance {since} with no active request: it is shutting down or leaving maintenance",
    code="maintenance.node-shutting-down",
)
SINCE = Text("since {moment}")
SINCE_UNKNOWN = Text("for an unknown time")
TO_END = Text("To end maintenance: {suggestion}").suggest("maintenance leave {node}")
DISARMED = Text("HA is {state} and migrates no guests", code="maintenance.ha-disarmed")
