"""What reports, alerts and unfinished requests say about newer disks that a sync overwrites, or has overwritten."""

from collections.abc import Iterable, Sequence

from bot.cluster.changes.recorded_harm import MAX_JOBS
from bot.cluster.measures import NewerDisk, OpenMeasures
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.wording.guest_label import guest_label


def offer_protection(measures: OpenMeasures, node: NodeName) -> Finding | None:
    """Offer to disable the jobs that would overwrite the node's newer disks. The command needs quorum."""
    disks = [disk for disk in measures.disks_on(node) if disk.due_jobs]
    if not disks:
        return None
    jobs = ",".join([job for disk in disks for job in disk.due_jobs][:MAX_JOBS])
    return Finding(
        Severity.WARNING,
        _AT_RISK.format(node=node, guests=_name_guests(disks)),
        _KEEP.format(jobs=jobs),
        command=f"replication disable {jobs}",
        subject=_subject(node, disks),
    )


def report_overwrite(measures: OpenMeasures, node: NodeName) -> Finding | None:
    disks = [disk for disk in measures.overwritten if disk.node == node]
    if not disks:
        return None
    sentences = []
    if synced := [disk for disk in disks if disk.home != node]:
        sentences.append(OVERWRITTEN.format(node=node, guests=_name_guests(synced)))
    if returned := [disk for disk in disks if disk.home == node]:
        sentences.append(_MOVED_BACK.format(node=node, guests=_name_guests(returned)))
    text = join_texts(sentences, ". ").with_code(OVERWRITTEN.code)
    return Finding(Severity.WARNING, text, _CHECK_DATA, subject=_subject(node, disks))


def _subject(node: NodeName, disks: Sequence[NewerDisk]) -> Subject:
    return Subject((node,), tuple(sorted(disk.guest for disk in disks)))


def _name_guests(disks: Iterable[NewerDisk]) -> str:
    return abbreviate([guest_label(disk.guest, disk.name) for disk in disks])


_AT_RISK = Text(
    "The next sync overwrites the newer disks of {guests} on {node}",
    code="recovery.disks-at-risk",
    traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_RECOVERY,
)
_KEEP = Text("To keep the newer disks: {suggestion}").suggest("replication disable {jobs}")
OVERWRITTEN = Text(
    "Replication has overwritten the newer disks of {guests} on {node}",
    code="recovery.disks-overwritten",
    traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_RECOVERY,
)
_MOVED_BACK = Text(
    "The move back to {node} has overwritten the newer disks of {guests}, unless you moved only the config"
)
_CHECK_DATA = Text("Check the guests' data: it lacks what was written between the last sync and the failure")
