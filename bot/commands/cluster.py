"""A configured cluster, and the connections to it."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from bot.cluster.backups.record import BackupRecord
from bot.cluster.pve.web_interface import WebInterface
from bot.cluster.work import NO_WORK, Work
from bot.commands.cluster_access import ApiReader, LoadedMeasures, NodeReader, SlowReader
from bot.commands.reads.backup_neighbors import Neighbor
from bot.commands.reads.followups import BACKGROUND
from bot.commands.reads.gather import FactCollector
from bot.core.finding_traits import FindingTrait
from bot.core.guest_profile import GuestProfile
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName, NodeName
from bot.core.node_access import BmcClient, StepExecutor
from bot.core.supplied_facts import BackupExemptions, ClaimedVmids

_READ_ONLY = Text(
    "Cluster {cluster} is read-only", code="policy.cluster-read-only", traits=FindingTrait.SHOWN_TO_DELEGATES
)


@dataclass(frozen=True)
class Cluster:
    """A configured cluster and the connections to it.

    Attributes:
        channels: The Slack channels in which this cluster is the default.
        api: An optional second way to check whether a node is alive.
        executor: The step executor; None if the cluster is read-only.
        secrets: References, by name, to the secrets that steps may read from stdin.
        is_default: Whether it is the default in all other channels.
        beside: External hosts that `nodes` and `executor` can also reach.
        hosts: The SSH host of each node, which users may type instead of its name.
        protected_guests: The VMIDs of guests that must never be stopped.
        cache: The slow reads that commands and the health watch share.
        bmcs: The nodes' BMCs, if any is configured.
        load_measures: Loads the record of its open measures.
        load_dismissals: Loads who dismissed which failed tasks and stopped guests.
        load_work: Loads the bot's own runs in it.
        load_claimed_vmids: Loads the VMIDs that its open requests change or create.
        load_profiles: Loads its guests by VMID, as the health watch has last seen them.
        load_frozen: Loads the VMIDs of the guests that the health watch reports as frozen.
        load_backup_record: Loads what the last poll has recorded of its backups.
        neighbors: The other configured clusters, which may use the same Proxmox Backup Server.
        web_url: The address of its web interface, if one is configured.
    """

    name: ClusterName
    nodes: NodeReader
    channels: frozenset[str] = frozenset()
    api: ApiReader | None = None
    executor: StepExecutor | None = None
    secrets: Mapping[str, str] = field(default_factory=dict)
    is_default: bool = False
    beside: tuple[NodeName, ...] = ()
    hosts: Mapping[str, str] = field(default_factory=dict)
    protected_guests: frozenset[int] = frozenset()
    backup_exemptions: BackupExemptions = field(default_factory=BackupExemptions)
    cache: SlowReader | None = None
    bmcs: BmcClient | None = None
    load_measures: Callable[[], LoadedMeasures] | None = None
    load_dismissals: Callable[[], Mapping[str, Text]] = field(default=dict, kw_only=True)
    load_work: Callable[[int | None], Work] = field(default=lambda _read_us: NO_WORK, kw_only=True)
    load_claimed_vmids: Callable[[], ClaimedVmids] = field(default=ClaimedVmids, kw_only=True)
    load_profiles: Callable[[], Mapping[int, GuestProfile]] = field(default=dict, kw_only=True)
    load_frozen: Callable[[], set[int]] = field(default=set, kw_only=True)
    load_backup_record: Callable[[], BackupRecord] = field(default=BackupRecord, kw_only=True)
    neighbors: tuple[Neighbor, ...] = field(default=(), kw_only=True)
    web_url: str = field(default="", kw_only=True)

    @property
    def web_interface(self) -> WebInterface:
        return WebInterface(self.name, {node: self.hosts.get(node, node) for node in self.nodes.names}, self.web_url)

    def passive_collector(self) -> FactCollector:
        """Return a collector whose facts have the open measures as they are recorded. It makes no read for them."""
        return FactCollector(
            self.nodes, load_measures=self.load_measures, updates_measures=False, load_work=self.load_work
        )

    def background_collector(self) -> FactCollector:
        """Return a collector for the health watch, which starts slow reads but never waits for them."""
        return FactCollector(
            self.nodes,
            beside=self.beside,
            protected=self.protected_guests,
            backup_exemptions=self.backup_exemptions,
            cache=self.cache,
            cache_policy=BACKGROUND,
            bmcs=self.bmcs,
            load_measures=self.load_measures,
            load_dismissals=self.load_dismissals,
            load_work=self.load_work,
            load_backup_record=self.load_backup_record,
            neighbors=self.neighbors,
        )

    def require_executor(self) -> StepExecutor:
        """Return the step executor. Raise `UserError` if the cluster is read-only."""
        if self.executor is None:
            raise UserError(_READ_ONLY.format(cluster=self.name))
        return self.executor
