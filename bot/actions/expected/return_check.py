"""What `expected` reads of HA and replication, so that it offers no `return` that would be refused."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from bot.cluster.changes.ha_overwrites import FailbackFacts
from bot.cluster.changes.return_offers import check_return_buttons
from bot.cluster.pve.storage.replication import Replication
from bot.cluster.quorum.checks import check_forced_quorum
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, PerNode


@dataclass(frozen=True, kw_only=True)
class ReturnCheckFacts:
    failback: FailbackFacts = field(default_factory=FailbackFacts)
    replication: PerNode[Replication] = NOT_QUERIED

    def check_buttons(self, findings: Iterable[Finding], views: ClusterViews) -> list[Finding]:
        return [*check_return_buttons(findings, views, self.failback.scheduler(views), self.replication.any)]


def return_check_reads(views: ClusterViews) -> FollowupReads:
    is_lowered = views.forced or (views.best and check_forced_quorum(views, views.best))  # even with a real majority
    if not (is_lowered and views.bmc_reads()):
        return {}
    reader = views.lowest_node
    return {**FailbackFacts.followup_reads([reader]), "replication": {reader: Replication.ARGV}}
