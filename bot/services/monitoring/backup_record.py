"""Carry a cluster's `BackupRecord` from poll to poll. No I/O."""

from collections.abc import Mapping

import msgspec

from bot.cluster.backups.neighbors import NamespaceUse, list_namespaces
from bot.cluster.backups.record import BackupRecord, job_key
from bot.cluster.backups.status import BackupStatusFacts


def encode_record(facts: BackupStatusFacts) -> str:
    """Return one string, which adds little to the loading of a snapshot. What was not read stays as it was."""
    return msgspec.json.encode(BackupRecord(_update_coverage(facts), _update_use(facts))).decode()


def decode_record(text: str) -> BackupRecord:
    return msgspec.json.decode(text or "{}", type=BackupRecord)


def _update_coverage(facts: BackupStatusFacts) -> Mapping[str, Mapping[int, int]]:
    if facts.unreadable or facts.change_times.any is None:
        return facts.record.covered_s
    covered_s: dict[str, dict[int, int]] = {}
    for status in facts.statuses:
        for job in (*status.jobs, *status.idle_jobs):
            if job.is_enabled:
                covered_s.setdefault(job_key(job), {})[status.guest.id] = facts.covered_s(job, status.guest.id)
    return covered_s


def _update_use(facts: BackupStatusFacts) -> NamespaceUse:
    storages = facts.from_member(facts.storages)
    if storages is None:
        return facts.record.use
    namespaces = list_namespaces(storages)
    if not namespaces:
        return NamespaceUse()
    if facts.index.any is None and not facts.usage.updated_s:
        return NamespaceUse(namespaces, facts.record.use.guests)
    return NamespaceUse(namespaces, frozenset((guest.id, guest.kind) for guest in facts.guests.values()))
