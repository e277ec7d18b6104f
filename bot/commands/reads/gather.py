"""Gather the facts that a subcommand declares.

`FactCollector.gather` takes these steps, each of which has a module beside this one:

1. `first_round` reads the facts that have a fixed command.
2. `followups` makes the reads that depend on those, and `task_annotations` completes the facts about tasks.
   After both, `replaced_files` repeats a read that missed one of HA's files.
3. `measure_record` updates the record of open measures from all answers.

`read_runner` runs the commands of every step, and `fact_fields` puts the results into the dataclass.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from bot.cluster.backups.neighbors import BackupNeighbors
from bot.cluster.backups.record import BackupRecord
from bot.cluster.conf.files import LocalConf
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.fitness import Fitness
from bot.cluster.host.clock import Clock
from bot.cluster.measures import NO_MEASURES, OpenMeasures
from bot.cluster.node_faults import FaultEvidence, facts_for_change
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.operations.measures.observation import WantedRead
from bot.cluster.pve.api_status import ApiStatus
from bot.cluster.pve.members import Members
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.quorumtool import Quorum
from bot.cluster.work import NO_WORK, Work
from bot.commands.cluster_access import ApiReader, LoadedMeasures, NodeReader, SlowReader
from bot.commands.reads import measure_record
from bot.commands.reads.backup_neighbors import Neighbor, with_neighbors
from bot.commands.reads.fact_fields import (
    build_facts,
    fact_of,
    first_round_fields,
    get_field,
    is_per_node,
    per_node_fields,
    with_field,
    with_value,
)
from bot.commands.reads.first_round import FirstRound
from bot.commands.reads.followups import INTERACTIVE, CachePolicy, FollowupReader, FollowupSelector
from bot.commands.reads.read_log import OutputDigest
from bot.commands.reads.read_runner import ReadRunner, results_by_fact
from bot.commands.reads.replaced_files import HA_FILES, reread_gaps
from bot.commands.reads.task_annotations import with_dismissals, with_hook_output
from bot.core.action import (
    NOT_QUERIED,
    ApprovedPreconditions,
    FactGroup,
    Json,
    NodeUnreachableError,
    PerNode,
    ProtectedGuests,
    RecheckedPreconditions,
)
from bot.core.bmc import Bmcs, BmcState
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName
from bot.core.node_access import BmcClient
from bot.core.silence import is_silence
from bot.core.supplied_facts import (
    BackupExemptions,
    ClaimedVmids,
    ExternalHosts,
    MissingSecrets,
    OpenOutage,
    OtherClusters,
    RequestOrigin,
    VisibleGuests,
)


@dataclass
class FactCollector:
    """A collector that fills in a facts dataclass by querying a cluster.

    Attributes:
        on: The nodes to query; None for all.
        beside: External hosts that follow-up reads may query.
        elsewhere: The names of the other configured clusters.
        seen: A digest of each read so far, for the ledger.
        approved: The preconditions of the plan being reported on.
        protected: The VMIDs of guests that must never be stopped.
        missing_secrets: The optional secrets that are not configured.
        cache: The source of `SlowFact`s. Without it they are read like any other fact, within the usual time limit.
        rechecked: The preconditions of the plan being rechecked before it runs.
        outage: Returns the value of an `OpenOutage` field.
        reader_errors: The nodes whose reader was missing or outdated for a read so far.
        bmcs: The source of `BmcState`. Like slow facts, it is read afresh only if there is no `cache`.
        awaits_bmcs: Read them afresh all the same.
        read_errors: Each node's latest failed read.
        load_measures: Loads the record of open measures, for `Membership`.
        updates_measures: Whether every read of the quorum updates that record, which may take further reads.
        replays_reads: Whether `nodes` repeats earlier answers, which may predate the record and so must not change it.
        is_for_change: Whether to also read what shows that a node can run a step.
        fitness: The faults that the latest facts show.
        clocks: The clocks among the latest facts.
        load_dismissals: Loads the dismissals, which every `TaskHistory` and `GuestExits` gets.
        load_work: Loads the bot's own runs, given when the reads began if that is known.
        work: Those that go with the latest facts.
        measures: The open measures as of the latest read of the quorum.
        shows_hook_output: Whether `TaskLogs` may quote hook scripts. Only a private reply to a reader of `logs` may.
        quoted_hooks: The UPIDs of the tasks for which that has made a difference.
        load_claimed_vmids: Loads the value of a `ClaimedVmids` field.
        load_backup_record: Loads the value of a `BackupRecord` field.
        neighbors: The other configured clusters, for a `BackupNeighbors` field.
    """

    nodes: NodeReader
    api: ApiReader | None = None
    on: tuple[NodeName, ...] | None = None
    beside: tuple[NodeName, ...] = ()
    elsewhere: tuple[str, ...] = ()
    seen: list[OutputDigest] = field(default_factory=list)
    approved: Mapping[str, Json] = field(default_factory=dict)
    protected: frozenset[int] = frozenset()
    missing_secrets: frozenset[str] = frozenset()
    backup_exemptions: BackupExemptions = field(default_factory=BackupExemptions)
    cache: SlowReader | None = None
    cache_policy: CachePolicy = INTERACTIVE
    rechecked: Mapping[str, Json] = field(default_factory=dict)
    outage: Callable[[], Mapping[str, Json]] = dict
    reader_errors: dict[NodeName, Text] = field(default_factory=dict)
    bmcs: BmcClient | None = None
    awaits_bmcs: bool = False
    read_errors: dict[NodeName, NodeUnreachableError] = field(default_factory=dict)
    load_measures: Callable[[], LoadedMeasures] | None = None
    updates_measures: bool = True
    replays_reads: bool = False
    is_for_change: bool = False
    fitness: Fitness = field(default_factory=Fitness)
    clocks: PerNode[Clock] = NOT_QUERIED
    load_dismissals: Callable[[], Mapping[str, Text]] = field(default=dict, kw_only=True)
    load_work: Callable[[int | None], Work] = field(default=lambda _read_us: NO_WORK, kw_only=True)
    work: Work = field(default=NO_WORK, kw_only=True)
    measures: OpenMeasures = field(default=NO_MEASURES, init=False)
    origin: RequestOrigin = field(default_factory=RequestOrigin, kw_only=True)
    visible_guests: VisibleGuests = field(default_factory=VisibleGuests, kw_only=True)
    shows_hook_output: bool = field(default=False, kw_only=True)
    quoted_hooks: set[str] = field(default_factory=set, kw_only=True)
    load_claimed_vmids: Callable[[], ClaimedVmids] = field(default=ClaimedVmids, kw_only=True)
    load_backup_record: Callable[[], BackupRecord] = field(default=BackupRecord, kw_only=True)
    neighbors: Sequence[Neighbor] = field(default=(), kw_only=True)

    def gather(self, facts: type[Any], followup_reads: FollowupSelector = lambda _facts: {}) -> Any:
        """Read `PerNode` fields from all nodes, other fields from one node, then the follow-ups from `followup_reads`.

        If the facts include a `ConfigDigest`, nodes with the same /etc/pve share one read of each cluster-wide fact.

        Raises:
            UserError: A selected node is not in the cluster.
            NodeUnreachableError: No node could provide a single-node fact.
        """
        kinds = self._first_round_kinds(facts)
        reads_quorum = PerNode[Quorum] in kinds
        # The record is loaded first, so that only reads made after an entry was stored can end it.
        record = None
        if reads_quorum:
            record, self.measures = measure_record.load_record(self.load_measures)

        gathered = self._gather_first_round(facts, kinds)
        gathered = self.gather_followups(gathered, followup_reads)

        read_us = None
        if record:
            read_us = record.at_us
            if self.updates_measures:
                gathered = self._with_observed_measures(gathered, record)
        if reads_quorum or Work in kinds:
            gathered = self._with_work(gathered, read_us)
        return gathered

    def gather_more(
        self,
        facts: type[Any],
        known: Any,
        is_wanted: Callable[[type, NodeName], bool],
        followup_reads: FollowupSelector,
    ) -> Any:
        """Fill in a class of `PerNode` fields from the `known` facts, and read what they lack where it `is_wanted`.

        Only nodes that have already answered are asked. A `Membership` gets the collector's measures, fitness and
        work, none of which is updated.
        """
        kinds = [kind for kind in first_round_fields(facts).values() if is_per_node(kind)]
        results = find_known_results([fact_of(kind) for kind in kinds], known)

        answering = self._answering_hosts().intersection(self.nodes.names)
        missing: list[WantedRead] = []
        for fact, result in results.items():
            unasked = sorted(answering.difference(result.by_node, result.errors))
            missing += [(fact, node) for node in unasked if is_wanted(fact, node)]
        self._runner.read_missing(results, missing)

        values: dict[Any, Any] = {kind: results[fact_of(kind)] for kind in kinds}
        values |= {OpenMeasures: self.measures, Fitness: self.fitness, Work: self.work}
        values[ExternalHosts] = ExternalHosts(self.beside)
        return self.gather_followups(build_facts(facts, values), followup_reads)

    def gather_followups(self, facts: Any, followup_reads: FollowupSelector) -> Any:
        """Run follow-up reads, on configured hosts only. Batched facts come last; the rest run in parallel."""
        reader = FollowupReader(
            self._runner,
            hosts={*self.nodes.names, *self.beside},
            cache=self.cache,
            cache_policy=self.cache_policy,
            bmcs=self.bmcs,
            awaits_bmcs=self.awaits_bmcs or self.cache is None,
        )
        facts = self._with_reread_followups(facts, reader.read(facts, followup_reads))
        facts = with_neighbors(facts, self.neighbors, may_wait=self.cache_policy.wait_s > 0)
        if self.shows_hook_output:
            facts = with_hook_output(facts, self.quoted_hooks)
        return with_dismissals(facts, self.load_dismissals)

    def failed_nodes(self) -> dict[NodeName, NodeUnreachableError]:
        """Return the latest error of each node on which every read has failed."""
        answering = self._answering_hosts()
        return {node: error for node, error in self.read_errors.items() if node not in answering}

    def silent_nodes(self) -> dict[NodeName, NodeUnreachableError]:
        """Return the nodes that have answered no read so far, not even with a refusal."""
        return {node: error for node, error in self.failed_nodes().items() if is_silence(error.text)}

    def verdicts(self, facts: Any) -> dict[NodeName, NodeVerdict]:
        """Judge each of the `failed_nodes` by all evidence of membership and power that is among the facts."""
        failed = self.failed_nodes()
        if not failed:
            return {}
        results = results_by_fact(facts)
        membership = Membership(
            quorum=results.get(Quorum, NOT_QUERIED),
            members=results.get(Members, NOT_QUERIED),
            conf=results.get(CorosyncConf, NOT_QUERIED),
            measures=self.measures,
            fitness=self.fitness,
            work=self.work,
        )
        views = membership.build_views(
            bmc=results.get(BmcState, NOT_QUERIED),
            api=results.get(ApiStatus, NOT_QUERIED),
            local=results.get(LocalConf, NOT_QUERIED),
        )
        verdicts = {}
        for node, error in failed.items():
            verdicts[node] = replace(views.verdict(node), has_output=False, ssh_error=error.text)
        return verdicts

    @property
    def _runner(self) -> ReadRunner:
        return ReadRunner(self.nodes, self.seen, self.read_errors, self.reader_errors)

    def _answering_hosts(self) -> set[NodeName]:
        return {digest.node for digest in self.seen if digest.exit is not None}

    def _target_nodes(self) -> tuple[NodeName, ...]:
        if not self.on:
            return self.nodes.names
        for node in self.on:
            if node not in self.nodes.names:
                raise UserError(NO_SUCH_NODE.format(node=node, known=", ".join(self.nodes.names)))
        return self.on

    def _first_round_kinds(self, facts: type[Any]) -> list[Any]:
        """Return the types of the fields to fill in first, each once."""
        unread_groups: tuple[str, ...] = ()
        if self.approved and issubclass(facts, FactGroup):  # the run is over, so its checks are not needed
            unread_groups = facts.UNREAD_IN_RESULTS
        kinds = []
        for path, kind in first_round_fields(facts).items():
            group, _, _ = path.partition(".")
            if group not in unread_groups and kind not in kinds:
                kinds.append(kind)
        return kinds

    def _gather_first_round(self, facts: type[Any], kinds: Sequence[Any]) -> Any:
        per_node = {kind: fact_of(kind) for kind in kinds if is_per_node(kind)}
        if per_node and self.is_for_change:
            per_node |= facts_for_change(per_node)
        first_round = FirstRound(self._runner, self.api, self._target_nodes())
        shared = facts.SHARED_FACTS if issubclass(facts, FactGroup) else None
        results = first_round.read_per_node(per_node.values(), shared)
        for fact in HA_FILES:
            if fact in results:
                results[fact] = reread_gaps(self._runner, fact, results)
        values: dict[Any, Any] = {kind: results[fact] for kind, fact in per_node.items()}
        if per_node:
            self.fitness = self._assess_fitness(FaultEvidence.from_reads(values))
            self.clocks = results.get(Clock, NOT_QUERIED)

        values |= self._supplied_values()
        loaders = self._loaders()
        for kind in kinds:
            if kind in loaders:
                values[kind] = loaders[kind]()
            elif kind not in values:
                values[kind] = first_round.read_from_any(kind, results.values())
        for kind in first_round_fields(facts).values():
            values.setdefault(kind, PerNode({}, {}))  # in a group that is left unread
        return build_facts(facts, values)

    def _with_reread_followups(self, before: Any, facts: Any) -> Any:
        """Fill the gaps in those of HA's files that the follow-ups have read."""
        paths = {path: fact for path, fact in per_node_fields(type(facts)).items() if fact in HA_FILES}
        known = find_known_results(HA_FILES, facts)
        for path, fact in paths.items():
            result = get_field(facts, path)
            if result is get_field(before, path):
                continue
            completed = reread_gaps(self._runner, fact, {**known, fact: result})
            if completed is not result:
                facts = with_field(facts, path, completed)
        return facts

    def _supplied_values(self) -> dict[type, object]:
        """Return the values of the fields that cause no read, by type."""
        return {
            ApprovedPreconditions: ApprovedPreconditions(self.approved),
            RecheckedPreconditions: RecheckedPreconditions(self.rechecked),
            RequestOrigin: self.origin,
            VisibleGuests: self.visible_guests,
            ProtectedGuests: ProtectedGuests(self.protected),
            BackupExemptions: self.backup_exemptions,
            OtherClusters: OtherClusters(self.elsewhere),
            ExternalHosts: ExternalHosts(self.beside),
            MissingSecrets: MissingSecrets(self.missing_secrets),
            Bmcs: Bmcs(self.bmcs.configured if self.bmcs else {}),
            OpenMeasures: self.measures,
            Fitness: self.fitness,
            Work: NO_WORK,  # until the reads have ended
            BackupNeighbors: BackupNeighbors(),  # until the follow-ups have
        }

    def _loaders(self) -> dict[Any, Callable[[], object]]:
        """Return how to load the fields that cost a query, and so are loaded only for facts that have them."""
        return {
            OpenOutage: lambda: OpenOutage(self.outage()),
            ClaimedVmids: self.load_claimed_vmids,
            BackupRecord: self.load_backup_record,
        }

    def _assess_fitness(self, evidence: FaultEvidence) -> Fitness:
        if self.is_for_change and evidence.followup_reads():
            evidence = self.gather_followups(evidence, FaultEvidence.followup_reads)
        return evidence.assess()

    def _with_observed_measures(self, facts: Any, record: LoadedMeasures) -> Any:
        observed = measure_record.observe(record, facts, self._runner, may_store=not self.replays_reads)
        if observed == self.measures and not observed.last_guests:
            return facts
        self.measures = observed
        return with_value(facts, OpenMeasures, observed)

    def _with_work(self, facts: Any, read_us: int | None) -> Any:
        """Load the runs last, because one may have locked its guest during the reads."""
        try:
            self.work = self.load_work(read_us)
        except UserError:  # without the database, Proxmox's tasks still explain the locks
            return facts
        if self.work.is_idle:
            return facts
        return with_value(facts, Work, self.work)


def find_known_results(wanted: Sequence[type], known: Any) -> dict[type, PerNode[Any]]:
    """Return each wanted fact from the field of `known` that asked the most nodes for it, or else empty."""
    results: dict[type, PerNode[Any]] = {fact: PerNode({}, {}) for fact in wanted}
    for path, fact in per_node_fields(type(known)).items():
        if fact in results:
            results[fact] = max(results[fact], get_field(known, path), key=_count_asked)
    return results


def _count_asked(result: PerNode[Any]) -> int:
    return len(result.by_node) + len(result.errors)


NO_SUCH_NODE = Text("This cluster has no node “{node}”. Nodes: {known}")
