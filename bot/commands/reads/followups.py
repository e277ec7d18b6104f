"""Run follow-up reads, each in the way that its kind requires (`bot.core.reads`)."""

from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from bot.commands.cluster_access import SlowReader
from bot.commands.reads.fact_fields import get_field, per_node_fields, with_field
from bot.commands.reads.read_runner import Output, ReadRunner, build_call, merge_results, parse_outputs
from bot.core import progress
from bot.core.action import NOT_QUERIED, READ_TIMEOUT_S, FollowupReads, PerNode, RemoteCommand
from bot.core.bmc import BmcState
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.node_access import BmcClient
from bot.core.reads import KEY_MARK, BatchedFact, FallbackReads, LaterReads, PromptReads, SlowFact, StagedReads

_KEYS_AT_ONCE = 6  # a node runs the reads of a round in parallel, and each may load Proxmox VE's Perl modules

type FollowupSelector = Callable[[Any], FollowupReads]
"""Given the facts gathered so far, return the additional reads by field and node."""


@dataclass(frozen=True)
class CachePolicy:
    """How old a slow read's result may be, and how long to wait for a new one."""

    max_age_s: float
    wait_s: float


INTERACTIVE = CachePolicy(max_age_s=300, wait_s=READ_TIMEOUT_S)
BACKGROUND = CachePolicy(max_age_s=1800, wait_s=0)


@dataclass(frozen=True)
class _FieldRead:
    """One entry of `FollowupReads`. `calls` are those of its `request` that go to a configured host."""

    path: str
    fact: Any
    request: Mapping[NodeName, tuple[str, ...]]
    calls: Sequence[RemoteCommand]


@dataclass(frozen=True)
class FollowupReader:
    """Fills in the follow-up fields of facts.

    Attributes:
        hosts: The configured nodes and external hosts. A read of any other host is dropped.
        awaits_bmcs: Whether to read the BMCs afresh, instead of taking what is known within a moment.
    """

    runner: ReadRunner
    hosts: Collection[NodeName]
    cache: SlowReader | None
    cache_policy: CachePolicy
    bmcs: BmcClient | None
    awaits_bmcs: bool

    def read(self, facts: Any, select_reads: FollowupSelector) -> Any:
        """Return the facts with the answers to all stages of the selected reads."""
        reads = select_reads(facts)
        facts = self._read_stage(facts, reads)
        if later := _select_later(facts, reads):
            facts = self._read_stage(facts, later)
        if isinstance(reads, StagedReads):
            return self.read(facts, reads.then)
        return facts

    def _read_stage(self, facts: Any, reads: FollowupReads) -> Any:
        facts_by_path = per_node_fields(type(facts))
        bmc_results = {}
        over_ssh = []
        for path, request in reads.items():
            field = _without_key(path)
            if facts_by_path.get(field) is BmcState:
                bmc_results[path] = self._start_bmc_reads(request)  # they run during the reads over SSH
                continue
            calls = [build_call(facts_by_path[field], node, request[node]) for node in request if node in self.hosts]
            if calls:
                over_ssh.append(_FieldRead(path, facts_by_path[field], request, calls))

        facts = self._read_over_ssh(facts, over_ssh)
        for path, collect in bmc_results.items():
            facts = with_field(facts, path, collect())
        return facts

    def _read_over_ssh(self, facts: Any, reads: Sequence[_FieldRead]) -> Any:
        plain, slow, batched = [], [], []
        for read in reads:
            if issubclass(read.fact, SlowFact):
                slow.append(read)
            elif issubclass(read.fact, BatchedFact):
                batched.append(read)
            else:
                plain.append(read)

        for one_round in _split_rounds(plain):
            for path, result in self._read_with_fallbacks(one_round).items():
                facts = with_field(facts, path, result)
        for read in slow:
            facts = with_field(facts, read.path, self._read_slow(read))
        for read in batched:  # last, because their batches may depend on the other answers
            facts = with_field(facts, read.path, self._read_in_batches(read, facts))
        return facts

    def _start_bmc_reads(self, request: Mapping[NodeName, tuple[str, ...]]) -> Callable[[], PerNode[BmcState]]:
        if not self.bmcs:
            return lambda: NOT_QUERIED
        wanted = {node: query for node, query in request.items() if node in self.bmcs.configured}
        if not wanted:
            return lambda: NOT_QUERIED
        return self.bmcs.start_reads(wanted, is_fresh=self.awaits_bmcs)

    def _read_with_fallbacks(self, reads: Sequence[_FieldRead]) -> dict[str, PerNode[Any]]:
        """Read the fields in one round, and in a second ask the fallback nodes of those that are incomplete."""
        first_round = []
        for read in reads:
            calls = [call for call in read.calls if not _is_fallback(read, call)]
            first_round.append(replace(read, calls=calls))
        results = self._read_round(first_round)

        second_round = []
        for read in reads:
            calls = [call for call in read.calls if _is_fallback(read, call)]
            if calls and _needs_fallback(read, results[read.path]):
                second_round.append(replace(read, calls=calls))
        if second_round:
            for path, result in self._read_round(second_round).items():
                results[path] = merge_results([results[path], result])
        return results

    def _read_round(self, reads: Sequence[_FieldRead]) -> dict[str, PerNode[Any]]:
        calls: list[RemoteCommand] = []
        for read in reads:
            calls.extend(read.calls)
        outputs = self.runner.run_each_once(calls)

        results = {}
        for read in reads:
            results[read.path] = parse_outputs(read.fact, [(call.node, outputs[call]) for call in read.calls])
        return results

    def _read_slow(self, read: _FieldRead) -> PerNode[Any]:
        """Read the parts of a `SlowFact`. A part that fails does not fail its node."""
        names, calls = [], []
        for whole in read.calls:
            for name, argv in read.fact.split(whole.argv).items():
                names.append(name)
                calls.append(build_call(read.fact, whole.node, argv))
        outputs = self._run_slow(read, calls)

        parts: dict[NodeName, dict[str, Any]] = {}
        for name, call, output in zip(names, calls, outputs, strict=True):
            part = parse_outputs(read.fact, [(call.node, output)])
            parts.setdefault(call.node, {})[name] = part.errors.get(call.node) or part.any
        return PerNode({node: read.fact.join(node_parts) for node, node_parts in parts.items()}, {})

    def _run_slow(self, read: _FieldRead, calls: Sequence[RemoteCommand]) -> list[Output]:
        if self.cache is None:
            return self.runner.run(calls)
        wait_s = self.cache_policy.wait_s
        max_age_s = self.cache_policy.max_age_s
        if isinstance(read.request, PromptReads) and wait_s > 0:  # background reads keep their own pace
            wait_s = min(wait_s, read.request.wait_s)
            max_age_s = min(max_age_s, read.request.max_age_s)
        # Only the cache can give them their long time limit, because it runs them in the background.
        calls = [replace(call, timeout_s=read.fact.TIMEOUT_S) for call in calls]
        outputs = self.cache.ask(calls, max_age_s, wait_s)
        self.runner.record(calls, outputs)
        return outputs

    def _read_in_batches(self, read: _FieldRead, facts: Any) -> PerNode[Any]:
        """Read a `BatchedFact`, the nodes in parallel. One failed batch fails its node: a partial result is not used."""
        group = _group_of(facts, read.path)
        batches = {call.node: read.fact.batches(group, call.node) for call in read.calls}
        parts: dict[NodeName, list[Any]] = {node: [] for node in batches}
        errors: dict[NodeName, Text] = {}

        for number in range(max(map(len, batches.values()))):
            due = {}
            for node, node_batches in batches.items():
                if node in errors or number >= len(node_batches):
                    continue
                call, notice = node_batches[number]
                due[node] = call
                if len(node_batches) > 1:
                    progress.report(notice)
            if not due:
                break
            outputs = self.runner.run(list(due.values()))
            result = parse_outputs(read.fact, zip(due, outputs, strict=True))
            errors.update(result.errors)
            for node, part in result.by_node.items():
                parts[node].append(part)

        complete = {node: read.fact.merge(node_parts) for node, node_parts in parts.items() if node not in errors}
        return PerNode(complete, errors)


def _select_later(facts: Any, reads: FollowupReads) -> FollowupReads:
    later = {}
    for path, request in reads.items():
        if isinstance(request, LaterReads) and (selected := request.select(_group_of(facts, path))):
            later[path] = selected
    return later


def _group_of(facts: Any, path: str) -> Any:
    group_path, _, _ = path.rpartition(".")
    return get_field(facts, group_path) if group_path else facts


def _without_key(path: str) -> str:
    return path.partition(KEY_MARK)[0]


def _split_rounds(reads: Sequence[_FieldRead]) -> list[list[_FieldRead]]:
    """Put off the keys beyond `_KEYS_AT_ONCE` for a field and node. The calls of one key stay together."""
    counts: Counter[tuple[str, NodeName]] = Counter()
    rounds: dict[int, list[_FieldRead]] = {0: []}
    for read in reads:
        field = _without_key(read.path)
        number = counts[field, read.calls[0].node] // _KEYS_AT_ONCE
        rounds.setdefault(number, []).append(read)
        for call in read.calls:
            counts[field, call.node] += 1
    return list(rounds.values())


def _is_fallback(read: _FieldRead, call: RemoteCommand) -> bool:
    return isinstance(read.request, FallbackReads) and call.node in read.request.fallback_nodes


def _needs_fallback(read: _FieldRead, first_result: PerNode[Any]) -> bool:
    if not isinstance(read.request, FallbackReads):
        return False
    return first_result.any is None or not read.request.is_complete(first_result.any)
