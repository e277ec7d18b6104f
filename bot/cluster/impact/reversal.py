"""The replication jobs that overwrite a dead node's disks when it returns, because their guests now run elsewhere."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from bot.cluster.ha.recovery import expects_master, forecast_recovery
from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.pve.replication import ReplicationJob, format_job_ids
from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName

_MAX_JOBS = 100  # a button holds 2,000 characters. The remaining jobs are offered afterwards


def find_reversed_jobs(facts: ImpactFacts, lost: NodeName) -> Iterator[ReplicationJob]:
    """Yield the jobs of the guests that HA or `recover` has taken from `lost`, enabled or not."""
    for job in facts.model.replication.jobs:
        guest = facts.model.resources.guests.get(job.guest)
        if guest is None or guest.node == lost or job.target_from(guest.node) != lost:
            continue
        if job.source == lost or _was_taken(facts, job, guest.node):  # pvescheduler corrects `source` within a minute
            yield job


def find_jobs_reversed_by_ha(facts: ImpactFacts, lost: NodeName) -> list[ReplicationJob]:
    """Return the jobs of the guests that HA has yet to take from `lost`. It is usually faster than a boot."""
    guests = {guest.sid: guest.id for guest in facts.guests_on(lost)}
    best = facts.views.best
    if best is None or not best.quorate:
        return []
    has_master = expects_master(facts.master_problem)
    forecast = forecast_recovery(facts.scheduler, lost, guests, facts.online, has_master=has_master)
    moving = {guests[sid] for sid, recovery in forecast.items() if recovery.candidates}
    return [job for job in facts.model.replication.jobs if job.guest in moving]


def _was_taken(facts: ImpactFacts, job: ReplicationJob, home: NodeName) -> bool:
    """Return whether the job has synced, but not from `home`, as far as that could be read.

    A migration takes the job's state along. A recovery cannot.
    """
    states, listing = facts.replication_states.by_node.get(home), facts.snapshots.by_node.get(home)
    if home not in facts.online or job.has_synced_from(home, states):
        return False
    return listing is None or any(
        f"{one.guest}-{one.job}" == job.id for own in listing.by_dataset.values() for one in own
    )


def warn_of_reversal(lost: NodeName, jobs: Sequence[ReplicationJob], *, is_quorate: bool = True) -> Iterator[Finding]:
    """Warn of those `jobs` that will run."""
    if not (due := [job for job in jobs if job.will_run]):
        return
    fix = _KEEP_DATA if is_quorate else _QUORUM_FIRST
    guests = tuple(dict.fromkeys(job.guest for job in due))
    yield Finding(
        Severity.WARNING,
        _OVERWRITES.format(node=lost, jobs=", ".join(job.id for job in due)),
        fix.format(node=lost, jobs=format_job_ids(due[:_MAX_JOBS])),
        subject=Subject((lost,), guests),
    )


_OVERWRITES = Text(
    "Within minutes of {node}'s return, replication overwrites its disks, which hold the changes that the replicas lack. "
    "Jobs: {jobs}",
    code="replication.overwrites-on-return",
)
_KEEP_DATA = Text("To keep that data, run this before {node} returns: /pve-cluster replication disable {jobs}")
_QUORUM_FIRST = Text("To keep that data, restore quorum without {node}, then run `replication disable {jobs}`")
