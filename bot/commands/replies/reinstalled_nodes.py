"""Lead a reply about a reinstalled node with what `status` says of it. Most commands see only a symptom."""

from dataclasses import dataclass, replace

from bot.cluster.conf.files import LocalConf
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.views import ClusterViews
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import Command
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, PerNode, Report, Severity
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.introspect import argument_value
from bot.core.names import NodeName
from bot.core.traits import Trait


@dataclass(frozen=True)
class _Facts(Membership):
    local: PerNode[LocalConf]
    index: PerNode[GuestIndex] = NOT_QUERIED

    @property
    def views(self) -> ClusterViews:
        return self.build_views(local=self.local)

    def followup_reads(self) -> FollowupReads:
        readers = [node for node in self.views.ring if node in self.conf.by_node]
        return {"index": dict.fromkeys(readers[:1], GuestIndex.ARGV)}

    def guests_on(self, node: NodeName) -> list[int] | None:
        index = self.index.any
        return None if index is None else [guest.id for guest in index.by_id.values() if guest.node == node]


def find_suspects(command: Command, report: Report, collector: FactCollector) -> list[NodeName]:
    """Return the nodes that the reply is about and that may have been reinstalled, without a further read."""
    named = argument_value(command.args, "node")
    if command.subcommand.change is None and not command.has(Trait.EXPLAINS_REINSTALLED_NODES):
        return []
    if command.action.name == "diagnose" and not named:  # it runs the health check itself
        return []
    suspects = list(collector.fitness.unclustered)
    suspects += [node for node, verdict in report.verdicts.items() if verdict.has_new_host_key]
    if command.subcommand.change is None:
        return [node for node in suspects if named in {None, node}]
    blamed = [finding.text.values.get("node") for finding in report.findings if finding.blocks]
    return [node for node in suspects if node == named or node in blamed]


def explain_reinstalled(command: Command, report: Report, suspects: list[NodeName], collector: FactCollector) -> Report:
    """Ask all nodes, since only the members know whether the cluster lists a host."""
    facts: _Facts = collector.gather(_Facts, _Facts.followup_reads)
    for node in suspects:
        cause = facts.views.explain_reinstalled(node, facts.guests_on(node))
        if cause is None:
            continue
        others = [
            _without_wrong_advice(finding, node)
            for finding in report.findings
            if finding.blocks or (finding.code, finding.subject.nodes) != (cause.code, (node,))
        ]
        report = replace(report, level=Severity.BAD, findings=(cause, *others))
        if command.action.name == "diagnose":  # its headline is a finding, and so no summary
            report = replace(report, headline=cause.text)
        elif command.subcommand.change is None:
            report = lead_with_cause(report)
    return report


def _without_wrong_advice(finding: Finding, node: NodeName) -> Finding:
    assumes_rejoin = has_trait(finding.code, FindingTrait.NODE_ABSENT, FindingTrait.WRONG_IF_REINSTALLED)
    is_wrong = assumes_rejoin and finding.text.values.get("node") == node
    return replace(finding, fix=None, command="") if is_wrong else finding
