"""Keep each cluster's record of open measures: apply the steps that have run since it was stored, and store it again.

A command loads the record before it reads the nodes, and stores its observation only if nobody has stored another
meanwhile. A step is therefore never ended by reads that were made before it ran.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from typing import Any, get_args

from bot.approvals.repository import CorruptRequestError, RequestRepository, StoredMeasures
from bot.approvals.request import Progress, Request, State
from bot.cluster.measures import NO_MEASURES, OpenMeasures, Origin
from bot.commands.processor import Cluster
from bot.core.i18n import UserError
from bot.core.introspect import field_types
from bot.core.units import SECOND_US
from bot.services._measures_from_runs import OPENING_ACTIONS, apply_membership, apply_step

_MAX_UNSTORED_EVENTS = 500  # each load searches the audit events since the record was stored
_POWER_REQUESTS_PER_NODE = 6
_LONG_OVER_US = 30 * 86_400 * SECOND_US


@dataclass(frozen=True)
class _Document:
    """The stored form.

    Attributes:
        last_request: The request whose first `applied_steps` steps were the last to be applied.
        power_requests: By node, the latest requests that switched its power, which explain its absence and restarts.
    """

    measures: OpenMeasures = NO_MEASURES
    last_request: str = ""
    applied_steps: int = 0
    power_requests: Mapping[str, list[str]] = field(default_factory=dict)


@dataclass
class MeasureRecord:
    """A cluster's record as one command has loaded it."""

    requests: RequestRepository
    stored: StoredMeasures
    document: _Document
    running: Request | None = None

    @property
    def measures(self) -> OpenMeasures:
        return self.document.measures

    @property
    def at_us(self) -> int:
        return self.stored.at_us

    def with_running_step(self, measures: OpenMeasures) -> OpenMeasures:
        run = self.running.current_step if self.running else None
        if self.running and run and run.progress is Progress.STARTED:
            return apply_step(measures, self.running, run)
        return measures

    def store(self, measures: OpenMeasures) -> None:
        text = json.dumps(asdict(replace(self.document, measures=measures)))
        with suppress(UserError):  # the next command derives the same
            if self.requests.store_measures(replace(self.stored, text=text)):
                self.stored = replace(self.stored, version=self.stored.version + 1)


def with_measures(cluster: Cluster, requests: RequestRepository) -> Cluster:
    return replace(cluster, load_measures=partial(load_record, requests, cluster.name))


def load_record(requests: RequestRepository, cluster: str) -> MeasureRecord:
    """Return the record with every step that has ended. Raise `UserError` if the database fails."""
    stored = requests.load_measures(cluster)
    earlier = _decode(stored)
    record = MeasureRecord(requests, replace(stored, seq=stored.head_seq), earlier or _Document())
    for seq, request_id, action in requests.find_claims(cluster, stored.seq if earlier else 0, stored.head_seq):
        if action not in OPENING_ACTIONS and not _may_end_entry(record, is_first=earlier is None):
            continue
        request = get_readable(requests, request_id)
        if request is None:
            continue
        record.document = _apply_request(record.document, request)
        if earlier is None:
            measures = _without_old_outages(apply_membership(record.measures, request), stored.at_us)
            record.document = replace(record.document, measures=measures)
        if request.state is State.RUNNING:  # no later request can have been claimed
            record.running = request
            record.stored = replace(stored, seq=seq - 1)
            break
    if record.document != earlier or record.stored.seq > stored.seq + _MAX_UNSTORED_EVENTS:
        record.store(record.measures)
    return record


def find_power_requests(requests: RequestRepository, cluster: str) -> list[Request]:
    """Return the latest requests that switched the power of each node, or that are about to, newest first."""
    by_node = load_record(requests, cluster).document.power_requests
    request_ids = dict.fromkeys(id_ for ids in by_node.values() for id_ in ids)
    readable = filter(None, (get_readable(requests, id_) for id_ in reversed(request_ids)))
    return sorted(readable, key=lambda request: request.created_us, reverse=True)


def _may_end_entry(record: MeasureRecord, *, is_first: bool) -> bool:
    """Return whether a request that opens nothing is worth loading. The first load passes thousands."""
    measures = record.measures
    return bool(measures.power_offs or measures.fences or (is_first and measures.missed))


def get_readable(requests: RequestRepository, request_id: str) -> Request | None:
    try:
        return requests.get(request_id)
    except CorruptRequestError:  # already logged
        return None


def _apply_request(document: _Document, request: Request) -> _Document:
    measures = document.measures
    applied = document.applied_steps if request.id == document.last_request else 0
    for run in request.steps[applied:]:
        if request.state is State.RUNNING and run.progress in {Progress.TODO, Progress.STARTED}:
            break
        measures = apply_step(measures, request, run)
        applied += 1

    power_requests = dict(document.power_requests)
    for node in _switched_nodes(request):
        ids = dict.fromkeys([*power_requests.get(node, ()), request.id])
        power_requests[node] = list(ids)[-_POWER_REQUESTS_PER_NODE:]
    return _Document(measures, request.id, applied, power_requests)


def _switched_nodes(request: Request) -> list[str]:
    plan = request.plan
    if plan.action not in OPENING_ACTIONS or not request.may_have_begun:
        return []
    if plan.action == "power":
        return [str(plan.preconditions.get("node"))]
    return [step.on for step in plan.steps if not step.wait and (step.on_bmc or step.until_silent)]


def _without_old_outages(measures: OpenMeasures, now_us: int) -> OpenMeasures:
    """Drop what an older release did long ago, and did not observe the end of. A disk behind a disabled job stays."""
    since_us = now_us - _LONG_OVER_US
    unreplicated = {job.guest for job in measures.disabled_jobs}
    disks = (disk for disk in measures.newer_disks if disk.origin.at_us > since_us or disk.guest in unreplicated)
    return replace(
        measures,
        forced=tuple(entry for entry in measures.forced if entry.origin.at_us > since_us),
        missed=tuple(entry for entry in measures.missed if entry.origin.at_us > since_us),
        fences=tuple(entry for entry in measures.fences if entry.origin.at_us > since_us),
        newer_disks=tuple(disks),
        recovered=tuple(entry for entry in measures.recovered if entry.origin.at_us > since_us),
    )


def _decode(stored: StoredMeasures) -> _Document | None:
    """Return None if the record is missing or damaged, and has to be derived from all requests."""
    if not stored.text:
        return None
    try:
        document = json.loads(stored.text)
        entries: dict[str, Any] = {}
        for name, values in document.pop("measures").items():
            if isinstance(values, int):
                entries[name] = values
            elif values:
                kind = get_args(field_types(OpenMeasures)[name])[0]
                entries[name] = tuple(_decode_entry(kind, value) for value in values)
        return _Document(OpenMeasures(**entries), **document)
    except (ValueError, TypeError, LookupError, AttributeError):
        return None


def _decode_entry(kind: type, entry: dict[str, Any]) -> object:
    values = {name: tuple(value) if isinstance(value, list) else value for name, value in entry.items()}
    return kind(**{**values, "origin": Origin(**entry["origin"])})
