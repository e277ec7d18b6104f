"""What approvers see and answer before newer disks are overwritten, whichever command leads to that."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from bot.cluster.measures import NewerDisk, Origin
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US
from bot.core.wording.guest_label import guest_label


def describe_overwrite(disks: Sequence[NewerDisk], names: Mapping[int, str]) -> Finding:
    """Warn that the plan overwrites these disks. A guest that is not in `names` keeps its recorded name."""
    nodes = tuple(dict.fromkeys(disk.node for disk in disks))
    subject = Subject(nodes, tuple(disk.guest for disk in disks))
    warning = Finding(Severity.WARNING, _OVERWRITES.format(nodes=", ".join(nodes)), SAVE_FIRST, subject=subject)
    return with_loss(warning, [replace(disk, name=names.get(disk.guest) or disk.name) for disk in disks])


def with_loss(finding: Finding, disks: Iterable[NewerDisk]) -> Finding:
    """Add which guest loses which period, and the question that makes the approver decide."""
    labels_by_period: dict[tuple[NodeName, int, int], dict[int, str]] = {}
    losses = []
    for disk in disks:
        label = guest_label(disk.guest, disk.name)
        if disk.outdated:
            losses.append(_STAYS_OUTDATED.format(guest=label, node=disk.node))
        elif disk.is_abandoned:  # its last sync says nothing about what it has now
            losses.append(_LOSS_SINCE_BACKUP.format(guest=label, node=disk.node))
        else:
            period = (disk.node, disk.synced_s or 0, disk.last_seen_s)
            labels_by_period.setdefault(period, {})[disk.guest] = label
    losses.extend(_describe_loss([*labels.values()], *period) for period, labels in labels_by_period.items())
    return replace(finding, text=join_texts((finding.text, *losses), ". ").with_code(finding.code), question=_IS_SAVED)


def find_disk(recorded: Iterable[NewerDisk], vmid: int, node: NodeName, name: str = "") -> NewerDisk:
    """Return the record of the guest's disks on `node`, or one without times if the bot did not see the recovery."""
    for disk in recorded:
        if disk.guest == vmid and disk.node == node:
            return replace(disk, name=name or disk.name)
    return NewerDisk(Origin(0), vmid, node, home=node, name=name)


def _describe_loss(labels: Sequence[str], node: NodeName, synced_s: int, last_seen_s: int) -> Text:
    text = _LOSS if synced_s or last_seen_s else _UNKNOWN_LOSS
    synced = format_timestamp(synced_s * SECOND_US) if synced_s else _TIME_UNKNOWN
    last_seen = format_timestamp(max(last_seen_s, synced_s) * SECOND_US)  # a sync is a sign of life too
    stopped = _LAST_SEEN.format(at=last_seen) if last_seen_s else _TIME_UNKNOWN
    return text.format(guests=", ".join(labels), n=len(labels), node=node, synced=synced, stopped=stopped)


SAVE_FIRST = Text("Save what you need first: see docs/runbooks/save-newer-data.md")
_OVERWRITES = Text(
    "This overwrites the only copy of newer data on {nodes}",
    code="replication.overwrites-newer-data",
    traits=FindingTrait.LOSES_DATA | FindingTrait.IMPACT_REDUNDANCY,
)
_LOSS = Text(
    "{n:Guest|Guests} {guests} {n:loses|lose} the writes between the last sync ({synced}) and the failure of {node} "
    "({stopped})"
)
_UNKNOWN_LOSS = Text(
    "{n:Guest|Guests} {guests} {n:loses|lose} any writes that only {node} has. Their period is unknown"
)
_LOSS_SINCE_BACKUP = Text("Guest {guest} loses all that it wrote on {node} since the backup from which it was restored")
_STAYS_OUTDATED = Text("Guest {guest} loses its newer data on {node}, and keeps its outdated disks")
_LAST_SEEN = Text("last seen {at}")
_TIME_UNKNOWN = Text("time unknown")
_IS_SAVED = Text("Where is the newer data saved, or why is it not needed?")
