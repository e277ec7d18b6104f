"""Lead a read about one node with the reason why that node is out of the cluster. A member costs no read."""

import re
from dataclasses import replace
from typing import Any

from bot.cluster.conf.files import LocalConf
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.health.facts import quick_followups
from bot.cluster.health.node_problems import explains_absence, find_problems, with_node_problems
from bot.cluster.health.overview import OverviewFacts
from bot.cluster.pve.members import Members
from bot.cluster.quorum.quorumtool import Quorum
from bot.commands.reads.collectors import Observation
from bot.commands.reads.read_runner import results_by_fact
from bot.commands.syntax.parser import Command
from bot.core.action import NOT_QUERIED, Finding, Report, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.introspect import argument_value
from bot.core.names import NodeName

_ENDED = re.compile(r"corosync\.service: (?:Failed with result|Deactivated successfully)")


def find_subject_node(command: Command, observation: Observation, report: Report) -> NodeName | None:
    """Return the one node that a read is about, unless it is silent. A delegate reads only about guests.

    A report names it in its data if only the facts tell that an argument is a node, as in `tasks pve02`.
    """
    if observation.collector.visible_guests.guests is not None:
        return None
    named = argument_value(command.args, "node") or report.data.get("node")
    silent = observation.collector.failed_nodes()  # its verdict explains it, and gives the way out
    return next((node for node in observation.cluster.nodes.names if node == named and node not in silent), None)


def explain_absence(report: Report, node: NodeName, observation: Observation, *, may_run_status: bool) -> Report:
    """Ask all nodes, as `status` does."""
    collector = observation.collector
    if not _is_out(node, observation.facts) or explains_absence(report, node):
        return report
    if may_run_status and not collector.replays_reads:
        everywhere = replace(collector, nodes=observation.cluster.nodes, on=None, read_errors={})
        report = with_node_problems(
            report, node, find_problems(everywhere.gather(OverviewFacts, quick_followups), node)
        )
    if report.level is Severity.BAD:
        return report
    absence = Finding(Severity.BAD, _OUT.format(node=node), command="diagnose quorum", subject=Subject((node,)))
    return with_node_problems(report, node, [absence])


def is_quorate_member(node: NodeName, observation: Observation) -> bool:
    """Return whether the node itself has just said so. Not every read asks."""
    members = results_by_fact(observation.facts).get(Members, NOT_QUERIED).by_node.get(node)
    return bool(members and members.cluster and members.quorate) and not _is_out(node, observation.facts)


def _is_out(node: NodeName, facts: Any) -> bool:
    """Go by the node's own answers. pmxcfs lists no cluster if corosync has not run since it started."""
    results = results_by_fact(facts)
    members = results.get(Members, NOT_QUERIED).by_node.get(node)
    quorum = results.get(Quorum, NOT_QUERIED).by_node.get(node)
    if members and members.cluster and not members.quorate:
        return True
    log = results.get(CorosyncLog, NOT_QUERIED).by_node.get(node)
    local = results.get(LocalConf, NOT_QUERIED).by_node.get(node)
    if quorum is None and log and local and local.text:
        return any(_ENDED.match(line.text) for line in log.current_run)
    is_joined = node in results.get(CorosyncConf, NOT_QUERIED).by_node or bool(members and members.cluster)
    return is_joined and quorum is not None and not (quorum.view and quorum.view.quorate)


_OUT = Text("{node} is not part of a quorate cluster", code="node.without-quorum", traits=FindingTrait.ABOUT_MEMBERSHIP)
