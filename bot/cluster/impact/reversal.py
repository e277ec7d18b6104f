"""The replication jobs that overwrite a dead node's disks when it returns, because their guests now run elsewhere."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.pve.replication import JobState, ReplicationJob
from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName


def find_reversed_jobs(facts: ImpactFacts, lost: NodeName) -> Iterator[ReplicationJob]:
    """Yield the jobs of the guests that HA or `recover` has taken from `lost`, enabled or not."""
    for job in facts.model.replication.jobs:
        guest = facts.model.resources.guests.get(job.guest)
        if guest is None or guest.node == lost or job.target_from(guest.node) != lost:
            continue
        if job.source == lost or _was_taken(facts, job, guest.node):  # pvescheduler corrects `source` within a minute
            yield job


def _was_taken(facts: ImpactFacts, job: ReplicationJob, home: NodeName) -> bool:
    """Return whether the job has synced, but not from `home`, as far as that could be read.

    A migration takes the job's state along. A recovery cannot.
    """
    states, listing = facts.replication_states.by_node.get(home), facts.snapshots.by_node.get(home)
    if home not in facts.online or (states and states.by_job.get((job.guest, job.target), JobState()).last_sync_s):
        return False
    return listing is None or any(
        f"{one.guest}-{one.job}" == job.id for own in listing.by_dataset.values() for one in own
    )


def warn_of_reversal(lost: NodeName, jobs: Sequence[ReplicationJob]) -> Iterator[Finding]:
    """Warn of those `jobs` that will run."""
    if not (due := [job for job in jobs if job.will_run]):
        return
    by_hand = "; ".join(
        f"pvesr delete {job.id} --force" if job.is_being_removed else f"pvesr disable {job.id}" for job in due
    )
    guests = tuple(dict.fromkeys(job.guest for job in due))
    yield Finding(
        Severity.WARNING,
        _OVERWRITES.format(node=lost, jobs=", ".join(job.id for job in due)),
        _KEEP_DATA.format(node=lost, commands=by_hand),
        subject=Subject((lost,), guests),
    )


_OVERWRITES = Text(
    "Within minutes of {node}'s return, replication overwrites its disks, which hold the changes that the replicas lack. "
    "Jobs: {jobs}",
    code="replication.overwrites-on-return",
)
_KEEP_DATA = Text("To keep that data, run this on a member before {node} returns: {commands}")
