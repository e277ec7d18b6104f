"""The way of a guest that has only a backup: the offer to give it up, and the advice about what it leaves behind."""

from collections.abc import Collection, Iterator

from bot.cluster.measures import AbandonedGuest
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts

ABANDONED_SUFFIX = ".abandoned"


def advise_abandoning(node: str, vmids: Collection[int], *, fence: bool) -> Text:
    """Suggest the `recover` that frees the VMIDs. It also recovers the node's other guests."""
    advice = GIVE_UP.suggest("recover {node} --fence --abandon {ids}") if fence else GIVE_UP
    return advice.format(node=node, n=len(vmids), ids=",".join(map(str, sorted(vmids))))


def advise_renaming(entry: AbandonedGuest) -> Text:
    """Say how the guest gets its old disks back. That is safe only while no guest has its VMID."""
    path = f"{NODES_DIR}/{entry.source}/{'lxc' if entry.kind == 'lxc' else 'qemu-server'}/{entry.guest}.conf"
    return _RENAME.format(node=entry.source, command=f"mv {path}{ABANDONED_SUFFIX} {path}")


def note_old_volumes(views: ClusterViews, node: str) -> Iterator[Finding]:
    """Name the volumes on the node that belong to guests which were given up, and for which nobody waits.

    A migration to the node leaves them alone: its copy gets an unused name (pve-container 6.1.30, LXC/Migrate.pm and
    qemu-server 9.2.26, QemuMigrate.pm: allow_rename).
    """
    for entry in views.measures.abandoned:
        if entry.source != node or entry.is_awaited or not entry.volumes:
            continue
        text = OLD_VOLUMES.format(node=node, guest=entry.label, volumes=", ".join(entry.volumes))
        advice = [*_advise_on_volumes(entry, views)]
        fix = join_texts(advice, ". ") if advice else None
        yield Finding(Severity.NOTE, text, fix, subject=Subject((entry.source,), (entry.guest,)))


def _advise_on_volumes(entry: AbandonedGuest, views: ClusterViews) -> Iterator[Text]:
    if not entry.are_volumes_seen:
        return
    if not entry.host:
        yield advise_renaming(entry)
    # The restored guest's volumes on its own node can have the same names.
    yield _DELETE.format(node=entry.source, commands="; ".join(f"pvesm free {volume}" for volume in entry.volumes))
    jobs = [job.id for job in views.measures.disabled_jobs if job.guest == entry.guest]
    if jobs and entry.host:
        yield _KEEP_DISABLED.format(jobs=", ".join(jobs))


GIVE_UP = Text(
    "If you cannot wait for the repair of {node}, give {n:the guest|the guests} up first: {suggestion}"
).suggest("recover {node} --abandon {ids}")
LEAVE_HA_FIRST = Text(
    "If you cannot wait for the repair of {node}, first take the guest out of HA: {suggestion}"
).suggest("ha remove {sid}")
RESTORE = Text("To restore its newest good backup: {suggestion}").suggest("guest restore {vmid}")
OLD_VOLUMES = Text(
    "{node} keeps the old disks of {guest}, with the writes since its last backup: {volumes}",
    code="recovery.old-volumes",
    traits=FindingTrait.IMPACT_RECOVERY,
)
_RENAME = Text("To bring the guest back with its disks on {node}, run there: `{command}`")
_DELETE = Text("Once you need nothing from them, run on {node} and on no other node: `{commands}`")
_KEEP_DISABLED = Text("Until then, leave these replication jobs disabled, because they can delete the disks: {jobs}")
