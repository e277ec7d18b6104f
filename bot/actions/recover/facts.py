"""The facts of `recover`: those of an impact assessment, and the evidence that the node is off."""

from dataclasses import dataclass, field, replace

from bot.actions.recover.args import Args
from bot.cluster.backups import facts as backups
from bot.cluster.backups.facts import BackupFacts
from bot.cluster.changes.absence import Absence, address_probes
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.host.network.reachability import Paths
from bot.cluster.impact import facts as impact
from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.links.state import LinkStats
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.operations.fencing import PowerFacts
from bot.cluster.pve.api_status import ApiStatus
from bot.cluster.pve.guests.onboot import Startup
from bot.cluster.pve.key_lists import KeyLists
from bot.cluster.pve.recovery_state import RecoveryState
from bot.core.action import (
    NOT_QUERIED,
    ApprovedPreconditions,
    FollowupReads,
    PerNode,
    RecheckedPreconditions,
    followups_in,
)
from bot.core.bmc import BmcState
from bot.core.names import NodeName

TARGETS, TO_START, TO_ABANDON = "targets", "guests_to_start", "guests_to_abandon"
TO_STOP, DETACHED, UNEVEN = "jobs_to_stop", "detached_disks", "uneven_guests"
WAS_RUNNING, ABANDONED_DETAILS = "was_running", "abandoned_guests"


@dataclass(frozen=True)
class Facts(ImpactFacts):
    keys: PerNode[KeyLists] = NO_ANSWERS
    api: PerNode[ApiStatus] = NO_ANSWERS
    link_stats: PerNode[LinkStats] = NO_ANSWERS
    paths: PerNode[Paths] = NOT_QUERIED
    startup: PerNode[Startup] = NOT_QUERIED
    progress: PerNode[RecoveryState] = NOT_QUERIED
    backups: BackupFacts = field(kw_only=True)
    approved: ApprovedPreconditions = field(default_factory=ApprovedPreconditions)
    rechecked: RecheckedPreconditions = field(default_factory=RecheckedPreconditions)
    power: PowerFacts = field(default_factory=PowerFacts)

    @property
    def bmc_states(self) -> PerNode[BmcState]:
        return self.power.states

    def probed_verdict(self, node: NodeName) -> NodeVerdict:
        """Return the node's verdict, with the answers to the members' probes."""
        return Absence(node, self).verdict(replace(self.views, api=self.api), self.link_stats)


def followup_facts(args: Args, facts: Facts) -> FollowupReads:
    absence = Absence(args.node, facts)
    if not absence.ring:
        return {}
    reader = absence.executor
    return {
        **impact.followup_facts(facts, args.node),
        **impact.retry_ceph(facts),
        **address_probes(absence.ring, absence.addresses),
        **(backups.followup_facts(facts.backups) if _needs_listings(args, facts) else {}),
        **followups_in("power", facts.power.followups(args.node, facts, switches=args.fence and not facts.approved)),
        "startup": {reader: Startup.ARGV},
        "progress": {reader: RecoveryState.argv(args.node)},
    }


def _needs_listings(args: Args, facts: Facts) -> bool:
    """Return whether a guest may be left behind. A recheck shows no backups, so it never waits for a slow listing."""
    if facts.rechecked:
        return False
    if args.abandon:
        return True
    config = facts.scheduler.config
    vmids = (id_ for id_, guest in facts.backups.usage.guests.items() if guest.node == args.node)
    is_online = facts.views.online(args.node)
    return not is_online and any(not (config.manages(f"vm:{id_}") or config.manages(f"ct:{id_}")) for id_ in vmids)
