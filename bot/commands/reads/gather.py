"""Gather the facts that a subcommand declares, and define the protocols for reaching nodes."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, field, fields, replace
from functools import reduce
from hashlib import sha256
from itertools import islice
from typing import Any, Protocol, get_args, get_origin, runtime_checkable

from bot.cluster.fitness import Fitness
from bot.cluster.ha.config import HaResources
from bot.cluster.ha.status import Ha
from bot.cluster.host.clock import Clock
from bot.cluster.measures import NO_MEASURES, OpenMeasures
from bot.cluster.node_faults import FaultEvidence, facts_for_change
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.operations.measures.departures import with_baseline
from bot.cluster.operations.measures.observation import Baseline, Observation, WantedRead
from bot.cluster.operations.measures.observed_measures import apply_observation, find_missing_reads
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.members import Members
from bot.cluster.pve.tasks.history import TaskHistory, TaskLogs
from bot.cluster.quorum.quorumtool import Quorum
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.work import NO_WORK, Work
from bot.commands.reads.read_log import OutputDigest as OutputDigest  # noqa: PLC0414 - its public name
from bot.commands.reads.read_log import log_read
from bot.commands.reads.shared_reads import Answer, Read, SharedReader, can_share
from bot.core import progress
from bot.core.action import (
    MAX_OUTPUT_BYTES,
    NOT_QUERIED,
    READ_TIMEOUT_S,
    UNUSED,
    ApiFact,
    ApprovedPreconditions,
    BackupExemptions,
    CommandResult,
    ExternalHosts,
    Fact,
    FactGroup,
    FollowupReads,
    Json,
    MissingSecrets,
    NodeUnreachableError,
    OpenOutage,
    OtherClusters,
    ParseError,
    PerNode,
    ProtectedGuests,
    RecheckedPreconditions,
    RemoteCommand,
    RequestOrigin,
)
from bot.core.bmc import Bmc, Bmcs, BmcState, Power
from bot.core.command_names import name_command
from bot.core.fallback_reads import FallbackReads
from bot.core.i18n import Text, UserError
from bot.core.introspect import field_types
from bot.core.keyed_reads import KEY_MARK, split_rounds, with_answers
from bot.core.names import NodeName
from bot.core.plan import Host
from bot.core.silence import is_reader_error
from bot.core.staged_reads import PromptReads, StagedReads
from bot.core.step_ticket import StepStatus, StepTicket
from bot.core.units import SECOND_US


class NodeReader(Protocol):
    """Read access to the nodes of one cluster."""

    @property
    def names(self) -> tuple[NodeName, ...]: ...

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        """Run the commands in parallel and return results in the same order. Node errors are returned, not raised."""


class StepExecutor(Protocol):
    """Write access to the nodes of one cluster. Every method may raise `NodeUnreachableError`."""

    def host(self, node: NodeName) -> Host:
        """Return the login and host key of a live connection to the node."""

    def boot_id(self, node: NodeName) -> str:
        """Return the node's current boot ID."""

    def start(self, ticket: StepTicket) -> str:
        """Start a step at most once, and return the node's error message or an empty string.

        Raises:
            NodeUnreachableError: It is unknown whether the step started.
        """

    def trace(self, ticket: StepTicket) -> StepStatus:
        """Return the step's status on its node."""

    def burn(self, ticket: StepTicket) -> bool:
        """Invalidate the ticket. Return True if it was unused, so that the step never ran and never will.

        Raises:
            NodeUnreachableError: The result is uncertain.
        """


class Prober(Protocol):
    """What a `StepExecutor` must also provide to run plans with waits."""

    def probe(self, node: NodeName, argv: tuple[str, ...], fingerprint: str) -> CommandResult:
        """Run a read-only command. Raise `NodeUnreachableError` without a result, or if the host key differs."""


class HostKeyStore(Protocol):
    """What a `StepExecutor` must also provide for plans that power a node on."""

    def trusted_host(self, node: NodeName) -> Host:
        """Return the login and the trusted host keys, without connecting."""


class BmcClient(Protocol):
    """The BMCs of one cluster. Every call verifies that the BMC reports the identity to which it is bound."""

    @property
    def configured(self) -> Mapping[NodeName, Bmc]: ...

    def start_reads(
        self, reads: Mapping[NodeName, tuple[str, ...]], *, is_fresh: bool
    ) -> Callable[[], PerNode[BmcState]]:
        """Start reading `BmcState.POWER` or `DETAILS` in parallel, and return a function that collects the results.

        Unless `is_fresh`, that function returns within 2 s of the start, with what is known by then. The exception
        is a shell command's first read, which waits longer because nothing is known yet.
        """

    def power(self, node: NodeName, bmc: Bmc) -> Power:
        """Read the power state now. Raise `BmcError`, also if `bmc` is no longer the configured one."""

    def switch(self, node: NodeName, bmc: Bmc, power: Power, before_sending: Callable[[], None]) -> bool:
        """Send one request to force the power on or off. Return False, and send none, if it already is.

        `before_sending` is called after all reads, and its errors propagate.

        Raises:
            BmcUnconfirmedError: The request may have reached the BMC.
            BmcError: Nothing was changed.
        """


class ApiReader(Protocol):
    """The Proxmox VE API of a cluster's nodes, used as a second liveness check."""

    def get_all(self, nodes: Sequence[NodeName], path: str) -> list[CommandResult | NodeUnreachableError]:
        """Fetch `path` from the nodes in parallel, with the JSON as stdout. Node errors are returned, not raised."""


class BatchedFact(Protocol):
    """A follow-up fact that is too slow for one command. It is read last, one batch at a time."""

    def batches(self, facts: Any, node: NodeName) -> Sequence[tuple[RemoteCommand, Text]]:
        """Return each call with the progress notice to show before it."""

    def parse(self, output: CommandResult) -> Any: ...
    def merge(self, parts: Sequence[Any]) -> Any: ...


class SlowFact(Protocol):
    """A follow-up fact whose parts may each take up to `TIMEOUT_S`. Reads take them from the cache; changes never do."""

    TIMEOUT_S: int

    def split(self, argv: tuple[str, ...]) -> Mapping[str, tuple[str, ...]]:
        """Return the command of each part, by name."""

    def parse(self, output: CommandResult) -> Any: ...
    def join(self, parts: Mapping[str, Any]) -> Any:
        """Combine the parsed parts. One that failed is the `Text` of its error."""


class SlowReader(Protocol):
    """A cache of one cluster's slow reads, which continue in the background."""

    def ask(
        self, calls: Sequence[RemoteCommand], max_age_s: float, wait_s: float
    ) -> list[CommandResult | NodeUnreachableError]:
        """Repeat the reads older than `max_age_s`. One that takes over `wait_s` gives its last result, or an error."""


class LoadedMeasures(Protocol):
    """A cluster's record of open measures, as of the database time `at_us`."""

    @property
    def measures(self) -> OpenMeasures: ...
    @property
    def at_us(self) -> int: ...

    def with_running_step(self, measures: OpenMeasures) -> OpenMeasures:
        """Add what a step may have done that is running or has an unknown outcome. Nothing is removed."""

    def store(self, measures: OpenMeasures) -> None:
        """Store the record, unless another command has since it was loaded."""


@runtime_checkable
class _WithBaseline(LoadedMeasures, Protocol):
    @property
    def baseline(self) -> Baseline: ...

    def store(self, measures: OpenMeasures, baseline: Baseline | None = None) -> None: ...


@dataclass(frozen=True)
class CachePolicy:
    """How old a slow read's result may be, and how long to wait for a new one."""

    max_age_s: float
    wait_s: float


INTERACTIVE = CachePolicy(max_age_s=300, wait_s=READ_TIMEOUT_S)
BACKGROUND = CachePolicy(max_age_s=1800, wait_s=0)

FollowupSelector = Callable[[Any], FollowupReads]
"""Given the facts gathered so far, return the additional reads by field and node."""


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
        load_measures: Loads the record of open measures, for `Membership`. Every read of the quorum updates it.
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
    replays_reads: bool = False
    is_for_change: bool = False
    fitness: Fitness = field(default_factory=Fitness)
    clocks: PerNode[Clock] = NOT_QUERIED
    load_dismissals: Callable[[], Mapping[str, Text]] = field(default=dict, kw_only=True)
    load_work: Callable[[int | None], Work] = field(default=lambda _read_us: NO_WORK, kw_only=True)
    work: Work = field(default=NO_WORK, kw_only=True)
    measures: OpenMeasures = field(default=NO_MEASURES, init=False)
    origin: RequestOrigin = field(default_factory=RequestOrigin, kw_only=True)
    shows_hook_output: bool = field(default=False, kw_only=True)
    quoted_hooks: set[str] = field(default_factory=set, kw_only=True)

    def silent_nodes(self) -> dict[NodeName, NodeUnreachableError]:
        """Return the nodes that have answered no read so far, not even with a refusal."""
        return {node: self.read_errors[node] for node, verdict in self.verdicts().items() if verdict.is_silent}

    def verdicts(self, facts: object = None) -> dict[NodeName, NodeVerdict]:
        """Judge each node on which every read has failed. The `views` of `facts` add membership and power, if any."""
        answered = {digest.node for digest in self.seen if digest.exit is not None}
        verdicts = {}
        for node, error in self.read_errors.items():
            if node in answered:
                continue
            views = getattr(facts, "views", None)
            if isinstance(views, ClusterViews):
                verdicts[node] = replace(views.verdict(node), has_output=False, ssh_error=error.text)
            else:
                verdicts[node] = NodeVerdict(node=node, ssh_error=error.text, may_be_quorate=True)
        return verdicts

    def gather(self, facts: type[Any], followup_reads: FollowupSelector = lambda _facts: {}) -> Any:
        """Read `PerNode` fields from all nodes, other fields from one node, then the follow-ups from `followup_reads`.

        If the facts include a `ConfigDigest`, nodes with the same /etc/pve share one read of each cluster-wide fact.
        Their class can limit that to the facts in its `_SHARED_FACTS`. It can also name, in `_UNREAD_IN_RESULTS`,
        the groups of `PerNode` fields that only its checks use.

        Raises:
            UserError: A selected node is not in the cluster.
            NodeUnreachableError: No node could provide a single-node fact.
        """
        declared = [(path, kind) for path, kind, is_followup in declared_fields(facts) if not is_followup]
        unread_groups = getattr(facts, "_UNREAD_IN_RESULTS", ()) if self.approved else ()
        initial = [kind for path, kind in declared if path.partition(".")[0] not in unread_groups]
        per_node = {kind: get_args(kind)[0] for kind in initial if get_origin(kind) is PerNode}
        if per_node and self.is_for_change:
            per_node |= facts_for_change(per_node)
        record = None
        if PerNode[Quorum] in per_node:
            record, self.measures = self._load_record()
        reads: dict[Any, Any] = self._read_per_node(per_node, getattr(facts, "_SHARED_FACTS", None))
        self._confirm_missing_ha_status(reads)
        if per_node:
            self.fitness = self._assess(FaultEvidence.from_reads(reads))
            self.clocks = reads.get(PerNode[Clock], NOT_QUERIED)
        order = self._responsive_first(reads)
        reads |= {OpenMeasures: self.measures, Fitness: self.fitness, Work: NO_WORK}  # `_with_work` loads the runs
        reads |= {kind: self._read_single(kind, order) for kind in dict.fromkeys(initial) if kind not in reads}
        gathered = _build(facts, {kind: PerNode({}, {}) for _, kind in declared} | reads)
        gathered = self.gather_followups(gathered, followup_reads)
        observed = self._observe(record, gathered) if record else self.measures
        if observed != self.measures or observed.last_guests:
            self.measures = observed
            gathered = _with_value(gathered, OpenMeasures, observed)
        if PerNode[Quorum] in per_node or Work in initial:
            return self._with_work(gathered, record.at_us if record else None)
        return gathered

    def _with_work(self, facts: Any, read_us: int | None) -> Any:
        """Load the runs last, because one may have locked its guest during the reads."""
        try:
            self.work = self.load_work(read_us)
        except UserError:  # without the database, Proxmox's tasks still explain the locks
            return facts
        return _with_value(facts, Work, self.work) if self.work.runs else facts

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
        initial = [kind for _, kind, is_followup in declared_fields(facts) if not is_followup]
        wanted = [get_args(kind)[0] for kind in initial if get_origin(kind) is PerNode]
        reads: dict[type, PerNode[Any]] = dict.fromkeys(wanted, PerNode({}, {}))
        for path, kind, _ in declared_fields(type(known)):
            if get_origin(kind) is PerNode and (fact := get_args(kind)[0]) in reads:
                reads[fact] = max(reads[fact], reduce(getattr, path.split("."), known), key=_count_asked)
        answered = {digest.node for digest in self.seen if digest.exit is not None}.intersection(self.nodes.names)
        missing: list[WantedRead] = []
        for fact, read in reads.items():
            unasked = sorted(answered.difference(read.by_node, read.errors))
            missing += [(fact, node) for node in unasked if is_wanted(fact, node)]
        self._read_missing(reads, missing)
        reads_by_kind = {PerNode[fact]: read for fact, read in reads.items()}  # type: ignore[valid-type]
        supplied = {OpenMeasures: self.measures, Fitness: self.fitness, Work: self.work}
        return self.gather_followups(_build(facts, {**reads_by_kind, **supplied}), followup_reads)

    def _confirm_missing_ha_status(self, reads: dict[Any, Any]) -> None:
        """Read manager_status again if HA is in use: it is missing for a moment whenever the CRM replaces it."""
        statuses = reads.get(PerNode[Ha], NOT_QUERIED).by_node
        resources = reads.get(PerNode[HaResources], NOT_QUERIED).by_node
        missing = [node for node, config in resources.items() if config.by_sid and statuses.get(node) == Ha()]
        if missing:
            answers = self._read_each([(Ha, node, Ha.ARGV) for node in missing])
            present = [parsed for _, parsed in answers if parsed.by_node]
            reads[PerNode[Ha]] = _merged([reads[PerNode[Ha]], *present])

    def _assess(self, evidence: FaultEvidence) -> Fitness:
        if self.is_for_change and evidence.followup_reads():
            evidence = self.gather_followups(evidence, FaultEvidence.followup_reads)
        return evidence.assess()

    def _load_record(self) -> tuple[LoadedMeasures | None, OpenMeasures]:
        if self.load_measures is None:
            return None, NO_MEASURES
        try:
            record = self.load_measures()
        except UserError as error:  # the nodes' answers are still worth showing
            return None, OpenMeasures(unread=error.text)
        return record, record.with_running_step(record.measures)

    def _observe(self, record: LoadedMeasures, facts: Any) -> OpenMeasures:
        """Update the record from the facts, and from the further reads that its entries need."""
        reads: dict[type, PerNode[Any]] = {}
        for path, kind, _ in declared_fields(type(facts)):
            if get_origin(kind) is PerNode:
                _add_read(reads, get_args(kind)[0], reduce(getattr, path.split("."), facts))
        seen = Observation(reads, record.at_us)
        earlier = record.baseline if isinstance(record, _WithBaseline) else Baseline()
        self._read_missing(reads, find_missing_reads(record.measures, earlier, seen))
        measures, baseline = apply_observation(record.measures, earlier, seen)
        # An entry that these reads have opened needs further reads, and counts for this command already.
        while missing := find_missing_reads(measures, earlier, seen):
            self._read_missing(reads, missing)
            measures, baseline = apply_observation(record.measures, earlier, seen)
        if not self.replays_reads:
            if isinstance(record, _WithBaseline) and baseline != earlier:
                record.store(measures, baseline)
            elif measures != record.measures:
                record.store(measures)
        return record.with_running_step(with_baseline(measures, baseline, seen))

    def _read_missing(self, reads: dict[type, PerNode[Any]], missing: Sequence[WantedRead]) -> None:
        if missing:
            answers = self._read_each([(fact, node, fact.ARGV) for fact, node in missing])
            parts: dict[type, list[PerNode[Any]]] = {}
            for (fact, _), (_, parsed) in zip(missing, answers, strict=True):
                parts.setdefault(fact, []).append(parsed)
            for fact, parsed_parts in parts.items():
                _add_read(reads, fact, _merged(parsed_parts))

    def gather_followups(self, facts: Any, followup_reads: FollowupSelector) -> Any:
        """Run follow-up reads, on configured hosts only. Batched facts come last; the rest run in parallel."""
        kinds = {path: get_args(kind)[0] for path, kind, _ in declared_fields(type(facts)) if get_args(kind)}
        reads = followup_reads(facts)
        kinds |= {path: kinds[path.partition(KEY_MARK)[0]] for path in reads if KEY_MARK in path}
        on_bmc = {path: self._start_bmc_reads(reads[path]) for path in reads if kinds.get(path) is BmcState}
        hosts = {*self.nodes.names, *self.beside}
        wanted = [
            (path, _call(kinds[path], node, argv))
            for path, by_node in reads.items()
            for node, argv in by_node.items()
            if node in hosts and path not in on_bmc
        ]
        batched = {path: kinds[path] for path, _ in wanted if hasattr(kinds[path], "batches")}
        slow = {path: kinds[path] for path, _ in wanted if hasattr(kinds[path], "TIMEOUT_S")}
        parallel = [read for read in wanted if read[0] not in batched and read[0] not in slow]
        for one_round in split_rounds(parallel):
            for path, fact in self._read_with_fallbacks(one_round, kinds, reads).items():
                facts = with_field(facts, path, fact)
        for path, kind in slow.items():
            calls = [call for of_field, call in wanted if of_field == path]
            facts = with_field(facts, path, self._read_slow(kind, calls, reads[path]))
        for path, kind in batched.items():
            nodes = [call.node for of_field, call in wanted if of_field == path]
            owner = reduce(getattr, path.split(".")[:-1], facts)
            facts = with_field(facts, path, self._read_in_batches(kind, owner, nodes))
        for path, collect in on_bmc.items():
            facts = with_field(facts, path, collect())
        if isinstance(reads, StagedReads):
            return self.gather_followups(facts, reads.then)
        if self.shows_hook_output:
            facts = self._with_hook_output(facts, kinds)
        return self._with_dismissals(facts, kinds)

    def _with_hook_output(self, facts: Any, kinds: Mapping[str, Any]) -> Any:
        for path, kind in kinds.items():
            if kind is TaskLogs and KEY_MARK not in path:
                read = reduce(getattr, path.split("."), facts)
                self.quoted_hooks.update(upid for logs in read.by_node.values() for upid in logs.with_hook_output)
                by_node = {node: logs.reveal_hook_output() for node, logs in read.by_node.items()}
                facts = with_field(facts, path, replace(read, by_node=by_node))
        return facts

    def _with_dismissals(self, facts: Any, kinds: Mapping[str, Any]) -> Any:
        reads = {}
        for path, kind in kinds.items():
            if KEY_MARK not in path and isinstance(kind, type) and issubclass(kind, TaskHistory | GuestExits):
                reads[path] = reduce(getattr, path.split("."), facts)
        histories = (history for read in reads.values() for history in read.by_node.values())
        if not any(map(_can_have_dismissals, histories)):
            return facts
        try:
            dismissals = self.load_dismissals()
        except UserError:  # without the database, a dismissed failure warns again
            return facts
        for path, read in reads.items() if dismissals else ():
            by_node = {node: replace(history, dismissals=dismissals) for node, history in read.by_node.items()}
            facts = with_field(facts, path, replace(read, by_node=by_node))
        return facts

    def _read_with_fallbacks(
        self, calls: Sequence[tuple[str, RemoteCommand]], kinds: Mapping[str, Any], reads: FollowupReads
    ) -> dict[str, PerNode[Any]]:
        """Read the fields in one round, and in a second ask the fallback nodes of those that are incomplete."""
        first_round, held_back = [], []
        for path, call in calls:
            request = reads[path]
            if isinstance(request, FallbackReads) and call.node in request.fallback_nodes:
                held_back.append((path, call, request.is_complete))
            else:
                first_round.append((path, call))
        by_path = self._read_fields(first_round, kinds)

        second_round = []
        for path, call, is_complete in held_back:
            answer = by_path.get(path, NOT_QUERIED).any
            if answer is None or not is_complete(answer):
                second_round.append((path, call))
        if second_round:
            for path, fact in self._read_fields(second_round, kinds).items():
                by_path[path] = _merged([by_path.get(path, NOT_QUERIED), fact])
        return by_path

    def _read_fields(
        self, calls: Sequence[tuple[str, RemoteCommand]], kinds: Mapping[str, Any]
    ) -> dict[str, PerNode[Any]]:
        outputs = self._run_each_once([call for _, call in calls])
        answers: dict[str, list[tuple[NodeName, CommandResult | NodeUnreachableError]]] = {}
        for path, call in calls:
            answers.setdefault(path, []).append((call.node, outputs[call]))
        return {path: _parse_results(kinds[path], results) for path, results in answers.items()}

    def _start_bmc_reads(self, reads: Mapping[NodeName, tuple[str, ...]]) -> Callable[[], PerNode[BmcState]]:
        if self.bmcs and (wanted := {node: what for node, what in reads.items() if node in self.bmcs.configured}):
            return self.bmcs.start_reads(wanted, is_fresh=self.awaits_bmcs or self.cache is None)
        return lambda: NOT_QUERIED

    def _read_slow(self, kind: SlowFact, wholes: Sequence[RemoteCommand], request: object) -> PerNode[Any]:
        named = []
        for whole in wholes:
            named += [(name, _call(kind, whole.node, argv)) for name, argv in kind.split(whole.argv).items()]
        if self.cache is None:
            outputs = self._run([call for _, call in named])
        else:
            calls = [replace(call, timeout_s=kind.TIMEOUT_S) for _, call in named]
            wait_s = self.cache_policy.wait_s
            max_age_s = self.cache_policy.max_age_s
            if isinstance(request, PromptReads):
                wait_s = min(wait_s, request.wait_s)
                max_age_s = min(max_age_s, request.max_age_s)
            outputs = self.cache.ask(calls, max_age_s, wait_s)
            self._note(calls, outputs)
        parts: dict[NodeName, dict[str, Any]] = {}
        for (name, call), output in zip(named, outputs, strict=True):
            part = _parse_results(kind, [(call.node, output)])
            parts.setdefault(call.node, {})[name] = part.errors.get(call.node) or part.any
        return PerNode({node: kind.join(node_parts) for node, node_parts in parts.items()}, {})

    def _read_in_batches(self, kind: BatchedFact, facts: Any, nodes: Sequence[NodeName]) -> PerNode[Any]:
        """Read a batched fact, the nodes in parallel. One failed batch fails its node: a partial result is not used."""
        batches = {node: kind.batches(facts, node) for node in nodes}
        parts: dict[NodeName, list[Any]] = {node: [] for node in nodes}
        errors: dict[NodeName, Text] = {}
        for number in range(max(map(len, batches.values()), default=0)):
            due = {
                node: node_batches[number]
                for node, node_batches in batches.items()
                if number < len(node_batches) and node not in errors
            }
            for node, (_, notice) in due.items():
                if len(batches[node]) > 1:
                    progress.report(notice)
            outputs = self._run([call for call, _ in due.values()]) if due else []
            read = _parse_results(kind, [*zip(due, outputs, strict=True)])
            errors.update(read.errors)
            for node, part in read.by_node.items():
                parts[node].append(part)
        return PerNode(
            {node: kind.merge(node_parts) for node, node_parts in parts.items() if node not in errors}, errors
        )

    def _target_nodes(self) -> tuple[NodeName, ...]:
        unknown = [node for node in self.on or () if node not in self.nodes.names]
        if unknown:
            raise UserError(NO_SUCH_NODE.format(node=unknown[0], known=", ".join(self.nodes.names)))
        return self.on or self.nodes.names

    def _read_per_node(self, kinds: Mapping[Any, Any], shared: Sequence[Any] | None) -> dict[Any, PerNode[Any]]:
        nodes = self._target_nodes()
        over_ssh = {name: kind for name, kind in kinds.items() if not hasattr(kind, "PATH")}
        if can_share(over_ssh.values()):
            by_kind = SharedReader([*over_ssh.values()], nodes, self._read_each, shared).read()
        else:
            by_kind = self._read_from_all([*over_ssh.values()], nodes)
        return {
            name: by_kind[kind] if name in over_ssh else self._read_over_api(kind, nodes, _pmxcfs_timeouts(by_kind))
            for name, kind in kinds.items()
        }

    def _read_from_all(self, kinds: Sequence[Any], nodes: Sequence[NodeName]) -> dict[Any, PerNode[Any]]:
        answers = iter(self._read_each([(kind, node, kind.ARGV) for kind in kinds for node in nodes]))
        return {kind: _merged([parsed for _, parsed in islice(answers, len(nodes))]) for kind in kinds}

    def _read_each(self, reads: Sequence[Read]) -> list[Answer]:
        """Run a round of reads, and return their answers in the same order."""
        calls = [_call(*read) for read in reads]
        outputs = self._run_each_once(calls)
        distinct: dict[Hashable, Any] = {}
        answers = []
        for (kind, node, _), call in zip(reads, calls, strict=True):
            output = outputs[call]
            answers.append((output, _parse_results(kind, [(node, output)], distinct)))
        return answers

    def _read_over_api(
        self, kind: type[ApiFact], nodes: Sequence[NodeName], hung: Mapping[NodeName, Text]
    ) -> PerNode[Any]:
        """Skip the `hung` nodes: their API needs /etc/pve, and each request would block one more of its workers."""
        if self.api is None:
            return PerNode({}, dict.fromkeys(nodes, NO_API))
        asked = [node for node in nodes if node not in hung]
        answers = zip(asked, self.api.get_all(asked, kind.PATH), strict=True)
        return _merged([_parse_results(kind, list(answers)), PerNode({}, hung)])

    def _responsive_first(self, reads: Mapping[Any, PerNode[Any]]) -> list[NodeName]:
        unresponsive = {node for each in reads.values() for node in each.errors}
        return sorted(self._target_nodes(), key=lambda node: node in unresponsive)

    def _read_single(self, kind: Any, order: Sequence[NodeName]) -> Any:
        if kind is BackupExemptions:
            return self.backup_exemptions
        if kind is RequestOrigin:
            return self.origin
        if kind is OpenOutage:
            return OpenOutage(self.outage())
        known: dict[Any, Any] = {
            ApprovedPreconditions: self.approved,
            RecheckedPreconditions: self.rechecked,
            ProtectedGuests: self.protected,
            OtherClusters: self.elsewhere,
            ExternalHosts: self.beside,
            MissingSecrets: self.missing_secrets,
            Bmcs: self.bmcs.configured if self.bmcs else {},
        }
        return kind(known[kind]) if kind in known else self._read_from_any(kind, order)

    def _read_from_any(self, kind: type[Fact], order: Sequence[NodeName]) -> Any:
        for node in order:
            each = _parse_results(kind, [(node, self._run([_call(kind, node, kind.ARGV)])[0])])
            if each.by_node:
                return each.any
        raise NodeUnreachableError(NO_NODE_RESPONDED.format(reason=next(iter(each.errors.values()))))

    def _run_each_once(
        self, calls: Sequence[RemoteCommand]
    ) -> dict[RemoteCommand, CommandResult | NodeUnreachableError]:
        """Run the distinct commands. Facts that parse the same command share its output."""
        distinct = list(dict.fromkeys(calls))
        return dict(zip(distinct, self._run(distinct), strict=True))

    def _run(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        outputs = self.nodes.ask(calls)
        self._note(calls, outputs)
        return outputs

    def _note(self, calls: Sequence[RemoteCommand], outputs: Sequence[CommandResult | NodeUnreachableError]) -> None:
        for call, output in zip(calls, outputs, strict=True):
            digest = _digest(call, output)
            self.seen.append(digest)
            log_read(digest)
            if isinstance(output, NodeUnreachableError):
                self.read_errors[call.node] = output
                if is_reader_error(output.text):
                    self.reader_errors[call.node] = output.text


def declared_fields(facts: type[Any]) -> Iterator[tuple[str, Any, bool]]:
    """Yield each field's dotted path, its type and whether it is a follow-up, including those of fact groups."""
    for each in fields(facts):
        kind = field_types(facts)[each.name]
        if _is_group(kind):
            yield from ((f"{each.name}.{path}", inner, later) for path, inner, later in declared_fields(kind))
        else:
            yield each.name, kind, each.default is NOT_QUERIED or each.metadata == UNUSED


def _is_group(kind: Any) -> bool:
    return isinstance(kind, type) and issubclass(kind, FactGroup)


def _build(facts: type[Any], reads: Mapping[Any, Any]) -> Any:
    """Construct the facts from the results of the first round, which are keyed by field type."""
    kinds = {each.name: field_types(facts)[each.name] for each in fields(facts) if each.default is not NOT_QUERIED}
    values = {name: _build(kind, reads) if _is_group(kind) else reads.get(kind) for name, kind in kinds.items()}
    return facts(**values | {each.name: NOT_QUERIED for each in fields(facts) if each.metadata == UNUSED})


def _count_asked(read: PerNode[Any]) -> int:
    return len(read.by_node) + len(read.errors)


def _add_read(reads: dict[type, PerNode[Any]], fact: type, read: PerNode[Any]) -> None:
    reads[fact] = _merged([reads[fact], read]) if fact in reads else read


def _with_value(facts: Any, field_type: type, value: object) -> Any:
    """Put the value into every field of that type, including those of fact groups."""
    for path, kind, _ in declared_fields(type(facts)):
        if kind is field_type:
            facts = with_field(facts, path, value)
    return facts


def _can_have_dismissals(history: TaskHistory | GuestExits) -> bool:
    if isinstance(history, GuestExits):
        return bool(history.idle or history.expected)
    return any(task.has_failed for task in history.tasks)


def with_field(facts: Any, path: str, value: Any) -> Any:
    path, _, key = path.partition(KEY_MARK)
    if key:
        value = with_answers(reduce(getattr, path.split("."), facts), key, value)
    name, _, rest = path.partition(".")
    return replace(facts, **{name: with_field(getattr(facts, name), rest, value) if rest else value})


def _call(kind: Any, node: NodeName, argv: tuple[str, ...]) -> RemoteCommand:
    return RemoteCommand(node, argv, max_bytes=getattr(kind, "MAX_BYTES", MAX_OUTPUT_BYTES))


def _pmxcfs_timeouts(by_kind: Mapping[Any, PerNode[Any]]) -> dict[NodeName, Text]:
    """Return the error of each node on which /etc/pve timed out while corosync answered."""
    responsive = by_kind.get(Quorum, NOT_QUERIED).by_node
    errors = by_kind.get(Members, NOT_QUERIED).errors
    return {node: why for node, why in errors.items() if node in responsive and why.code == "ssh.command-timeout"}


def _merged(parts: Sequence[PerNode[Any]]) -> PerNode[Any]:
    by_node = {node: value for part in parts for node, value in part.by_node.items()}
    return PerNode(by_node, {node: error for part in parts for node, error in part.errors.items()})


def _parse_results(
    kind: type[Fact | ApiFact] | BatchedFact | SlowFact,
    answers: Sequence[tuple[NodeName, CommandResult | NodeUnreachableError]],
    distinct: dict[Hashable, Any] | None = None,
) -> PerNode[Any]:
    parsed: dict[NodeName, Any] = {}
    errors: dict[NodeName, Text] = {}
    distinct = {} if distinct is None else distinct
    for node, output in answers:
        if isinstance(output, NodeUnreachableError):
            errors[node] = output.text
            continue
        try:
            parsed[node] = _parse_once(kind, output, distinct)
        except (ParseError, ValueError, ArithmeticError, RecursionError) as error:
            # Keep only the message: the traceback would keep the parser's copies of the output alive.
            text = OUTPUT_TOO_LARGE if output.truncated else UNPARSABLE_OUTPUT.format(error=str(error))
            errors[node] = text.format(command=_describe_source(kind))
    return PerNode(parsed, errors)


def _parse_once(kind: Any, output: CommandResult, distinct: dict[Hashable, Any]) -> Any:
    """Let equal copies of a cluster-wide file share their contents, or memory would grow with nodes times guests."""
    if not getattr(kind, "CLUSTER_WIDE", False):
        return kind.parse(output)
    key = (kind, output.exit, output.stdout, output.stderr, output.truncated, output.sent_at_us // SECOND_US)
    if key not in distinct:
        distinct[key] = kind.parse(output)
    return copy(distinct[key])


def _describe_source(kind: Any) -> str:
    """Name a fact by its API path, script name or command, or by its class if the command varies."""
    argv = getattr(kind, "ARGV", (kind.__name__,))
    return str(kind.PATH) if hasattr(kind, "PATH") else name_command(argv)


def _digest(call: RemoteCommand, output: CommandResult | NodeUnreachableError) -> OutputDigest:
    if isinstance(output, NodeUnreachableError):
        return OutputDigest(call.node, call.argv, None, 0, "", 0)
    text = (output.stdout + "\0" + output.stderr).encode(errors="surrogateescape")
    return OutputDigest(call.node, call.argv, output.exit, len(text) - 1, sha256(text).hexdigest(), output.took_us)


NO_SUCH_NODE = Text("This cluster has no node “{node}”. Nodes: {known}")
NO_NODE_RESPONDED = Text("No node responded. {reason}")
UNPARSABLE_OUTPUT = Text("cannot parse the output of `{command}`: {error}")
OUTPUT_TOO_LARGE = Text("the output of `{command}` is too large for the bot to read", code="ssh.output-too-large")
NO_API = Text("No API token is configured for this cluster")
