"""Keep each cluster's record of open measures: apply the steps that have run since it was stored, and store it again.

A command loads the record before it reads the nodes, and stores its observation only if nobody has stored another
meanwhile. A step is therefore never ended by reads that were made before it ran.
"""

from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial, reduce

from bot.approvals.repository import CorruptRequestError, RequestRepository, StoredMeasures
from bot.approvals.request import BUSY, Progress, Request, State
from bot.cluster.measures import NO_MEASURES, OpenMeasures, RecordDamage
from bot.cluster.operations.measures.observation import Baseline
from bot.cluster.operations.outage.record import OUTAGE_KEY
from bot.commands.cluster import Cluster
from bot.core.claims import ClaimType
from bot.core.i18n import UserError
from bot.core.units import DAY_US
from bot.services.measures.document import Document, decode, encode
from bot.services.measures.from_runs import (
    IN_DOUBT,
    OPENING_ACTIONS,
    apply_failback,
    apply_membership,
    apply_step,
    apply_to_outage,
    combine,
    resolved_steps,
)
from bot.services.measures.goals_from_runs import GOAL_ACTIONS, apply_goals
from bot.services.measures.ha_states_from_runs import HA_ACTIONS, apply_ha_steps, release_ha_states

_ENDED = (State.SUCCEEDED, State.FAILED, State.ABORTED, State.RECONCILED)
_MAX_UNSTORED_EVENTS = 500  # each load searches the audit events since the record was stored
_MAX_UNFINISHED = 1000
_POWER_REQUESTS_PER_NODE = 6
_RECENT_CLAIMS = 20  # how far a new or rebuilt record looks back for HA states, which people also change
_LONG_OVER_US = 30 * DAY_US


@dataclass
class MeasureRecord:
    """A cluster's record as one command has loaded it.

    Attributes:
        running: The request under the cluster lock that is running, or waits to be resolved. It holds the cursor.
        shared: Such requests outside that lock, oldest first.
    """

    requests: RequestRepository
    stored: StoredMeasures
    document: Document
    running: Request | None = None
    shared: list[Request] = field(default_factory=list)

    @property
    def unfinished(self) -> list[Request]:
        return [self.running, *self.shared] if self.running else self.shared

    @property
    def measures(self) -> OpenMeasures:
        return self.document.measures

    @property
    def at_us(self) -> int:
        return self.stored.at_us

    @property
    def baseline(self) -> Baseline:
        return self.document.baseline

    @property
    def outage_request(self) -> str:
        stored = self.document.outage_request or ""
        return apply_to_outage(stored, self.running) if self.running else stored

    def with_running_step(self, measures: OpenMeasures) -> OpenMeasures:
        measures = replace(measures, outage_request=self.outage_request)
        run = self.running.current_step if self.running else None
        if self.running and run and run.progress in IN_DOUBT:
            return apply_step(measures, self.running, run)
        return measures

    def store(self, measures: OpenMeasures, baseline: Baseline | None = None) -> None:
        text = encode(replace(self.document, measures=measures, baseline=baseline or self.baseline))
        with suppress(UserError):  # the next command derives the same
            if self.requests.store_measures(replace(self.stored, text=text)):
                self.stored = replace(self.stored, version=self.stored.version + 1)


def with_measures(cluster: Cluster, requests: RequestRepository) -> Cluster:
    """Give the record to a cluster to which no `RequestHistory` has attached it."""
    return replace(cluster, load_measures=cluster.load_measures or partial(load_record, requests, cluster.name))


def load_record(requests: RequestRepository, cluster: str) -> MeasureRecord:
    """Return the record with every step whose outcome is known. Raise `UserError` if the database fails."""
    stored = requests.load_measures(cluster)
    earlier, damaged = decode(stored.text) if stored.version else (Document(), [])
    is_first = bool(damaged) or not stored.version
    record = MeasureRecord(requests, replace(stored, seq=stored.head_seq), earlier)
    if is_first:
        record.document = replace(earlier, measures=NO_MEASURES, last_request="", power_requests={}, outage_request="")
        record.document = replace(record.document, shared_steps={}, shared_seq=0)
    elif earlier.outage_request is None:
        record.document = replace(earlier, outage_request=_derive_outage(requests, cluster))
    _apply_claims(record, 0 if is_first else stored.seq, is_first=is_first)
    if damaged:
        measures = combine(record.measures, earlier.measures).with_damage(RecordDamage(stored.at_us))
        record.document = replace(record.document, measures=measures)
    if record.document != earlier or record.stored.seq > stored.seq + _MAX_UNSTORED_EVENTS:
        record.store(record.measures)
    return record


def _apply_claims(record: MeasureRecord, after_seq: int, *, is_first: bool) -> None:
    """Apply the runs in the order of their claims, beginning with the shared ones that the cursor has passed."""
    stored = record.stored
    earlier = record.document
    for request_id in earlier.shared_steps:
        if request := get_readable(record.requests, request_id):
            _apply_run(record, request, may_change_ha=request.plan.action in HA_ACTIONS)

    claims = record.requests.find_claims(stored.cluster, after_seq, stored.head_seq)
    shared = _find_shared(record.requests, stored.cluster) if claims else {}
    recent = {request_id for _, request_id, _ in claims[-_RECENT_CLAIMS:]}.union(shared)
    for seq, request_id, action in claims:
        may_change_ha = action in HA_ACTIONS and (request_id in recent or not is_first)
        may_open_entry = may_change_ha or request_id in shared or action in {*OPENING_ACTIONS, "remove"}
        may_open_entry = may_open_entry or (action in GOAL_ACTIONS and not is_first)
        if not may_open_entry and not _may_end_entry(record, is_first=is_first):
            continue
        request = shared.get(request_id) or get_readable(record.requests, request_id)
        if request is None or (request.is_shared and seq <= earlier.shared_seq):
            continue
        if record.running and not request.is_shared:  # a power cut has passed it, and its step may have run
            passed = replace(record.running, state=State.RECONCILED)
            _apply_run(record, passed, may_change_ha=passed.plan.action in HA_ACTIONS, is_first=is_first)
            record.running = None
            record.stored = stored
        _apply_run(record, request, may_change_ha=may_change_ha, is_first=is_first)
        if request.is_shared:
            record.document = replace(record.document, shared_seq=seq)
        elif request.holds_cluster:  # only a forced stop or a power cut can have been claimed since
            record.running = request
            record.stored = replace(stored, seq=seq - 1)
    _forget_ended_runs(record)


def _find_shared(requests: RequestRepository, cluster: str) -> dict[str, Request]:
    unfinished = requests.find(BUSY, cluster=cluster, limit=_MAX_UNFINISHED)
    return {request.id: request for request in unfinished if request.is_shared}


def _apply_run(record: MeasureRecord, request: Request, *, may_change_ha: bool, is_first: bool = False) -> None:
    apply = _apply_shared_request if request.is_shared else _apply_request
    document = apply(record.document, request)
    measures = document.measures
    if may_change_ha:
        measures = apply_ha_steps(measures, request, {} if is_first else document.baseline.unmanaged)
    if is_first:
        claims = request.plan.claims
        if claims is None or claims.type is not ClaimType.FORCE:  # its membership can predate the run that it passed
            measures = apply_membership(measures, request)
        measures = _without_old_outages(apply_failback(measures, request), record.at_us)
    else:
        measures = apply_goals(measures, request)
    record.document = replace(document, measures=measures)
    if request.is_shared and request.holds_cluster:
        record.shared.append(request)


def _forget_ended_runs(record: MeasureRecord) -> None:
    """Also forget those that can no longer be read."""
    holders = {entry.held_by for entry in record.measures.ha_states}
    measures = release_ha_states(record.measures, holders - {request.id for request in record.unfinished})
    shared_steps = {request.id: record.document.shared_steps[request.id] for request in record.shared}
    record.document = replace(record.document, measures=measures, shared_steps=shared_steps)


def _derive_outage(requests: RequestRepository, cluster: str) -> str:
    """Complete a record of 0.7.0."""
    ended = requests.find_by_precondition(_ENDED, cluster, OUTAGE_KEY)
    return reduce(apply_to_outage, sorted(ended, key=lambda request: request.steps[0].started_us or 0), "")


def find_power_requests(requests: RequestRepository, cluster: str) -> list[Request]:
    """Return the latest requests that switched the power of each node, or that are about to, newest first."""
    by_node = load_record(requests, cluster).document.power_requests
    request_ids = dict.fromkeys(id_ for ids in by_node.values() for id_ in ids)
    readable = filter(None, (get_readable(requests, id_) for id_ in reversed(request_ids)))
    resolved = (replace(request, steps=resolved_steps(request)) for request in readable)
    return sorted(resolved, key=lambda request: request.created_us, reverse=True)


def _may_end_entry(record: MeasureRecord, *, is_first: bool) -> bool:
    """Return whether a request that opens nothing is worth loading. The first load passes thousands."""
    measures = record.measures
    disks = measures.newer_disks or measures.overwritten
    return bool(measures.power_offs or measures.fences or disks or (is_first and measures.missed))


def get_readable(requests: RequestRepository, request_id: str) -> Request | None:
    try:
        return requests.get(request_id)
    except CorruptRequestError:  # already logged
        return None


def _apply_steps(measures: OpenMeasures, request: Request, applied: int) -> tuple[OpenMeasures, int]:
    """Apply the steps that have ended, except for the first `applied` ones. Also return the new count."""
    for run in resolved_steps(request)[applied:]:
        if request.state in BUSY and run.progress in {Progress.TODO, *IN_DOUBT}:
            break
        measures = apply_step(measures, request, run)
        applied += 1
    return measures, applied


def _apply_shared_request(document: Document, request: Request) -> Document:
    measures, applied = _apply_steps(document.measures, request, document.shared_steps.get(request.id, 0))
    shared_steps = {**document.shared_steps, request.id: applied} if request.holds_cluster else document.shared_steps
    return replace(document, measures=measures, shared_steps=shared_steps)


def _apply_request(document: Document, request: Request) -> Document:
    applied = document.applied_steps if request.id == document.last_request else 0
    measures, applied = _apply_steps(document.measures, request, applied)

    power_requests = dict(document.power_requests)
    for node in _switched_nodes(request):
        ids = dict.fromkeys([*power_requests.get(node, ()), request.id])
        power_requests[node] = tuple(ids)[-_POWER_REQUESTS_PER_NODE:]
    if request.plan.action == "remove" and request.state is State.SUCCEEDED:
        document = replace(document, baseline=_with_node_off(document.baseline, request))
    if request.state not in BUSY:
        document = replace(document, outage_request=apply_to_outage(document.outage_request or "", request))
    return replace(
        document, measures=measures, last_request=request.id, applied_steps=applied, power_requests=power_requests
    )


def _with_node_off(baseline: Baseline, request: Request) -> Baseline:
    """`remove` needs a proof or a statement that the node is off, so it runs none of its former guests."""
    node = str(request.plan.preconditions.get("node"))
    return replace(baseline, last_guests={**baseline.last_guests, node: ()})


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
        ha_states=tuple(entry for entry in measures.ha_states if entry.origin.at_us > since_us),
        recovered=tuple(entry for entry in measures.recovered if entry.origin.at_us > since_us),
        abandoned=tuple(entry for entry in measures.abandoned if entry.origin.at_us > since_us),
    )
