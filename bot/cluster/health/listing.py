"""What the reports that list guests, storages or jobs share: their base facts, their problems and their length limit."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from bot.cluster.health.coverage import not_checked
from bot.cluster.health.evidence import ORDER, rank_findings
from bot.cluster.health.facts import Facts
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.host.clock import Clock
from bot.cluster.parsing.results import no_answer_finding
from bot.cluster.pve.node_metrics import FullMetrics, NodeMetrics
from bot.cluster.quorum.membership import Membership
from bot.core.action import (
    NOT_QUERIED,
    Cell,
    Finding,
    FollowupReads,
    Json,
    PerNode,
    Report,
    Severity,
    Subject,
    Table,
)
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, abbreviate

MAX_ROWS, MAX_FINDINGS = 12, 5


@dataclass(frozen=True)
class ListingFacts(Membership):
    """Membership from every node, then the published status from one member. Subclasses add their own reads."""

    clocks: PerNode[Clock]
    full_metrics: PerNode[FullMetrics] = NOT_QUERIED

    @cached_property
    def base(self) -> Facts:
        """These facts as the health checks take them."""
        return Facts(
            quorum=self.quorum,
            members=self.members,
            conf=self.conf,
            measures=self.measures,
            fitness=self.fitness,
            work=self.work,
            clocks=self.clocks,
            metrics=PerNode[NodeMetrics](self.full_metrics.by_node, self.full_metrics.errors),
        )

    @cached_property
    def member(self) -> NodeName | None:
        """The cluster member whose /etc/pve is read; None if none is usable."""
        return next((node for node in self.base.readers if node not in self.base.standalone_hosts), None)

    @property
    def sources(self) -> tuple[NodeName, ...]:
        """One node for each distinct /etc/pve: a member, and every standalone host."""
        return (*filter(None, [self.member]), *self.base.standalone_hosts)

    def sources_for(self, node: NodeName | None) -> tuple[NodeName, ...]:
        """Return the sources to report on. Beside a cluster, a standalone host appears only if it is asked for.

        Raises:
            UserError: `node` is neither a member nor configured.
        """
        known = sorted({*self.base.views.ids, *self.members.by_node, *self.members.errors})
        if node is not None and node not in known:
            raise UserError(NO_SUCH_NODE.format(node=node, known=", ".join(known)))
        if node is not None and node in self.base.standalone_hosts:
            return (node,)
        if self.member or self.base.views.ids or node:
            return (self.member,) if self.member else ()
        return self.base.standalone_hosts

    def followups(self, **reads: tuple[str, ...]) -> FollowupReads:
        """Request the published status and `reads` from the sources."""
        wanted = {"full_metrics": FullMetrics.ARGV, **reads}
        return {name: dict.fromkeys(self.sources, argv) for name, argv in wanted.items()}

    def is_offline(self, node: str) -> bool:
        """Return whether the node is outside the main partition. It may still be powered on."""
        return node in self._offline

    @cached_property
    def _offline(self) -> frozenset[str]:
        views = self.base.views
        return frozenset(views.missing() if views.best else ())

    def check_sources(self, nodes: Collection[str], *, uses_status: bool = True) -> Iterator[Finding]:
        """Explain why what is shown for `nodes` is unknown or may be outdated."""
        best = self.base.views.best
        if self.member and (best is None or not best.quorate):
            yield Finding(Severity.WARNING, NO_QUORUM.format(node=self.member), command="status")
        if offline := tuple(map(NodeName, sorted(self._offline.intersection(nodes)))):
            text = OFFLINE.format(n=len(offline), nodes=abbreviate(offline))
            yield Finding(Severity.BAD, text, command=f"impact {offline[0]}", subject=Subject(offline))
        usages = self.base.usage_by_node.items()
        silent = tuple(n for n, usage in usages if n in nodes and n not in offline and not usage.is_current(n))
        if silent and uses_status and not self.base.metrics.errors:
            text = NOT_PUBLISHING.format(nodes=abbreviate(silent))
            yield Finding(Severity.UNKNOWN, text, command="status", subject=Subject(silent))

    def check_reads(self, **reads: Sequence[PerNode[Any]]) -> Iterator[Finding]:
        """Report the failed reads of each topic, except on offline nodes and on silent hosts outside the cluster."""
        members = self.base.views.ids
        outsiders = [node for node in self.members.errors if members and node not in members]
        return not_checked(reads, [*map(NodeName, self._offline), *outsiders], Severity.UNKNOWN)

    def unreadable_report(self, headline: Text, key: str, *reads: PerNode[Any]) -> Report:
        """Report that there is nothing to list from, with the reason for each node."""
        errors = {node: why for each in (self.members, *reads) for node, why in each.errors.items()}
        findings = [no_answer_finding(node, why) for node, why in errors.items()]
        report = Report(Severity.UNKNOWN, headline, data={key: None}, commands=("status",))
        return replace(with_problems(report, findings), level=Severity.UNKNOWN)


def with_problems(report: Report, findings: Iterable[Finding], *, show_all: bool = False) -> Report:
    """Add the worst findings to `report` and raise its level to theirs. `data["problems"]` gets them all.

    The worst becomes the headline, unless `report` already states a problem.
    """
    ranked = rank_findings(findings)
    shown = ranked if show_all else ranked[:MAX_FINDINGS]
    more = [MORE_PROBLEMS.format(n=len(ranked) - len(shown))] if len(shown) < len(ranked) else []
    result = replace(
        report,
        level=min((report.level, *(finding.level for finding in ranked)), key=ORDER.index),
        findings=shown,
        next=(*more, *report.next),
        data={**report.data, "problems": [_problem_to_json(finding) for finding in ranked]},
    )
    return lead_with_cause(result) if report.level in {Severity.GOOD, Severity.NOTE} else result


def with_table(
    report: Report, columns: tuple[Text, ...], rows: Sequence[tuple[Cell, ...]], narrow: str, *, show_all: bool
) -> Report:
    """Add the first rows to `report`. If there are more, say that the arguments in `narrow` select fewer."""
    shown = rows if show_all else rows[:MAX_ROWS]
    cut = [MORE_ROWS.format(shown=len(shown), n=len(rows), narrow=narrow)] if len(shown) < len(rows) else []
    return replace(report, tables=(Table(columns, tuple(shown)),) if rows else (), next=(*cut, *report.next))


def _problem_to_json(finding: Finding) -> Json:
    return {
        "code": finding.code,
        "level": finding.level.value,
        "text": finding.text.render("en"),
        "subject": finding.subject.to_json(),
    }


NO_SUCH_NODE = Text(
    "This cluster has no node “{node}”. Nodes: {known}",
    code="listing.unknown-node",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
NO_QUORUM = Text(
    "{node} has no quorum, so this view of the cluster may be outdated",
    code="listing.no-quorum",
    traits=FindingTrait.NO_QUORUM | FindingTrait.SHOWN_TO_DELEGATES,
)
OFFLINE = Text(
    "{nodes} {n:is|are} offline: the state of guests, storage and jobs there is unknown",
    code="listing.node-offline",
    traits=FindingTrait.NODE_ABSENT | FindingTrait.SHOWN_TO_DELEGATES,
)
NOT_PUBLISHING = Text(
    "No current status from pvestatd on {nodes}: the state of guests and storage there is unknown",
    code="listing.no-status",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
MORE_PROBLEMS = Text("{n} more {n:finding|findings}: add --all")
MORE_ROWS = Text("Showing {shown} of {n}, problems first. Narrow the list with {narrow}, or add --all")
