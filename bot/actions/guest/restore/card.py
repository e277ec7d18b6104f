"""What the card of a restore says: the backup's age, and what the restored guest will lack or inherit."""

from collections.abc import Iterator

from bot.actions.guest.restore.choice import Restore
from bot.actions.guest.restore.facts import Mode
from bot.actions.guest.restore.leftovers import Leftover
from bot.cluster.backups.points import RestorePoints
from bot.cluster.operations.restore.isolation import list_losses
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate
from bot.core.times.parsing import format_timestamp
from bot.core.times.spans import format_rough
from bot.core.units import SECOND_US
from bot.core.wording.guest_label import guest_label

_ON_CARD = FindingTrait.CAUTION | FindingTrait.NEVER_MERGED
_INHERITED = (Leftover.PERMISSIONS, Leftover.POOL, Leftover.FIREWALL)


def summarize(restore: Restore) -> Text:
    text = _SUMMARY_COPY if restore.mode is Mode.COPY else _SUMMARY_RETURN
    return text.format(guest=restore.label, vmid=str(restore.vmid), node=restore.place.node)


def describe(restore: Restore) -> Iterator[Finding]:
    yield from _describe_backup(restore)
    yield from _describe_copy(restore) if restore.mode is Mode.COPY else _describe_return(restore)
    if restore.config.is_template:
        yield Finding(Severity.NOTE, _TEMPLATE)


def _describe_backup(restore: Restore) -> Iterator[Finding]:
    point, points, config = restore.point, restore.points, restore.config
    at_s = point.archive.at_s
    values = {
        "at": format_timestamp(at_s * SECOND_US),
        "age": format_rough(max(0, restore.facts.backups.now_s - at_s)),
        "location": str(point.location),
    }
    yield Finding(Severity.NOTE, _BACKUP.format(**values))
    if point.flaws:
        yield Finding(Severity.WARNING, _FLAWED.format(flaws=join_texts((flaw.text for flaw in point.flaws), ", ")))
    if newer := sum(other.archive.at_s > at_s for other in points.points):
        yield Finding(Severity.NOTE, _NEWER.format(n=newer), _SEE_BACKUPS.format(vmid=str(points.vmid)))
    if not restore.args.backup:
        yield from warn_of_unlisted(points)
    if config.excluded_disks:
        yield Finding(Severity.WARNING, _EXCLUDED.format(disks=", ".join(config.excluded_disks)))


def warn_of_unlisted(points: RestorePoints) -> Iterator[Finding]:
    if points.unlisted:
        places = (_PLACE.format(location=str(location), why=why) for location, why in points.unlisted.items())
        yield Finding(Severity.NOTE, _UNLISTED.format(places=join_texts(places, "; ")))


def _describe_copy(restore: Restore) -> Iterator[Finding]:
    original = restore.points.guest
    home = NodeName(original.node) if original else None
    if home and not restore.views.is_unjoined(home) and not restore.views.verdict(home).is_member:
        values = {"guest": restore.points.label, "node": home}
        yield Finding(Severity.WARNING, _ON_ABSENT_NODE.format(**values), _RECOVER.format(**values))
    elif original is None and restore.args.as_:
        yield Finding(Severity.NOTE, _OWN_VMID_FREE.format(vmid=str(restore.points.vmid)))
    yield Finding(Severity.NOTE, _ISOLATED)
    config = restore.config
    if original and config.name and original.name.lower() == config.name.lower():
        yield Finding(Severity.NOTE, _SAME_NAME.format(name=config.name))
    if losses := list_losses(config.values.items(), [disk.key for disk in config.disks]):
        yield Finding(Severity.NOTE, _REMOVED.format(options=", ".join(loss.key for loss in losses)))
    if jobs := _list_backup_jobs(restore):
        yield Finding(Severity.NOTE, _COPY_IN_JOB.format(jobs=", ".join(jobs)))


def _describe_return(restore: Restore) -> Iterator[Finding]:
    config, facts, vmid = restore.config, restore.facts, restore.vmid
    yield Finding(Severity.NOTE, _RETURNS)
    yield from _warn_of_twins(restore)
    needs = config.needs
    if uses := [*needs.host_paths, *(key for key in needs.devices if key in config.values)]:
        yield Finding(Severity.WARNING, _USES_HOST.format(node=restore.place.node, uses=abbreviate(uses)))
    inherited = [leftover.value for leftover in restore.vmids.left_of(vmid) if leftover in _INHERITED]
    if config.tags:
        inherited.append(_TAGS.format(tags=", ".join(config.tags)))
    if inherited:
        yield Finding(Severity.NOTE, _INHERITS.format(what=join_texts(inherited, ", ")))
    if volumes := facts.volumes_by_vmid.get(vmid):
        names = [f"{volume} ({node})" if node else volume for node, volume in volumes]
        yield Finding(Severity.NOTE, _OLD_VOLUMES.format(volumes=abbreviate(names)))
    if jobs := [job.id for job in facts.model.replication.jobs if job.guest == vmid]:
        yield Finding(Severity.NOTE, _JOBS_STAY.format(jobs=", ".join(jobs)))
    backup_jobs = _list_backup_jobs(restore)
    yield Finding(Severity.NOTE, _IN_JOB.format(jobs=", ".join(backup_jobs)) if backup_jobs else _IN_NO_JOB)


def _warn_of_twins(restore: Restore) -> Iterator[Finding]:
    """Look for an earlier restore under another VMID, or a replacement that someone has put into service."""
    config, twins = restore.config, []
    for guest in restore.facts.backups.guests.values():
        needs = restore.facts.model.needs.get(guest.id)
        if needs is None or not any(nic.is_connected for nic in needs.nics):
            continue
        has_same_name = bool(config.name) and guest.name.lower() == config.name.lower()
        if has_same_name or not set(needs.addresses).isdisjoint(config.needs.addresses):
            twins.append(guest_label(guest.id, guest.name))
    if twins:
        yield Finding(Severity.WARNING, _TWINS.format(guests=abbreviate(twins)))


def _list_backup_jobs(restore: Restore) -> list[str]:
    pool = (restore.facts.pools.any or PoolMembers()).by_id.get(restore.vmid, "")
    on_node = (job for job in restore.facts.backups.jobs or () if job.node in {"", restore.place.node})
    return [job.id for job in on_node if job.is_enabled and job.selects(restore.vmid, pool)]


_SUMMARY_COPY = Text("Restore {guest} as the isolated copy {vmid} on {node}")
_SUMMARY_RETURN = Text("Restore {guest} on {node}")
_BACKUP = Text(
    "The backup on {location} is {age} old ({at}). It has no later data and no snapshots",
    code="restore.backup",
    traits=_ON_CARD,
)
_FLAWED = Text("This backup is not known to be the guest's own: {flaws}", code="restore.foreign-backup")
_NEWER = Text("The VMID has {n} newer {n:backup|backups}", code="restore.newer-backups", traits=_ON_CARD)
_SEE_BACKUPS = Text("To list them: {suggestion}").suggest("backups {vmid}")
_UNLISTED = Text("Not checked for backups: {places}", code="restore.storages-unlisted", traits=_ON_CARD)
_PLACE = Text("{location}: {why}")
_EXCLUDED = Text("The backup lacks the data of: {disks}", code="restore.excluded-disks")
_TEMPLATE = Text("It is restored as a template, which never runs", code="restore.template", traits=_ON_CARD)
_ON_ABSENT_NODE = Text(
    "{guest} is still configured on {node}, which is not in the cluster now, so this is only a copy",
    code="restore.original-offline",
)
_RECOVER = Text("To bring it back with its VMID and network, begin with {suggestion}").suggest("recover {node}")
_OWN_VMID_FREE = Text(
    "No guest has VMID {vmid}. Only a restore under that VMID has its network",
    code="restore.own-vmid-free",
    traits=_ON_CARD,
)
_ISOLATED = Text(
    "The copy stays stopped, also at boot, with its network links down. It is outside HA, pools and replication",
    code="restore.isolated",
    traits=_ON_CARD,
)
_SAME_NAME = Text("Two guests will be named {name}, so commands will need their VMIDs", code="restore.same-name")
_REMOVED = Text("Taken out of the copy: {options}", code="restore.options-removed", traits=_ON_CARD)
_COPY_IN_JOB = Text(
    "The copy is backed up too ({jobs}). That prunes none of the original's backups", code="restore.copy-in-backup-job"
)
_RETURNS = Text(
    "The guest returns stopped, with its VMID and network. HA and replication are not set up again",
    code="restore.returns",
    traits=_ON_CARD,
)
_TWINS = Text(
    "Its name or address is also that of {guests}. If that guest replaces it, never run both", code="restore.twin"
)
_USES_HOST = Text("On {node}, the guest uses these host paths and devices again: {uses}", code="restore.uses-host")
_TAGS = Text("the backup's tags ({tags})")
_INHERITS = Text("These apply to it again, and decide who has access: {what}", code="restore.inherits", traits=_ON_CARD)
_OLD_VOLUMES = Text("Its old volumes stay, and are not used: {volumes}", code="restore.old-volumes", traits=_ON_CARD)
_JOBS_STAY = Text("Replication stays disabled: {jobs}", code="restore.replication-stays-off")
_IN_JOB = Text(
    "It is backed up again ({jobs}), and in time that prunes its present backups unless they are protected",
    code="restore.in-backup-job",
)
_IN_NO_JOB = Text("No backup job will cover it", code="restore.no-backup-job", traits=_ON_CARD)
