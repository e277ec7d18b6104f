"""The checks around an offline copy to LVM-thin, which a full pool destroys without an error.

The target writes the volume with a `dd` that never syncs, so it misses the failed writes. The migration succeeds, and
the source deletes the original (pve-storage 9.1.7, LvmThinPlugin.pm: volume_import_write).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.core.action import NOT_YET, Finding, Severity, Step, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName

ROOM_NAME, HEALTH_NAME = "thin-pool-has-room", "thin-pool-is-intact"
_TIMEOUT_S = 120
# LVM does not know how much an inactive volume holds. The margin is for a target with larger chunks.
_ROOM = rf"""set -eu
id=$1 target=$2 storage=$3 group=$4 pool=$5
volumes=$(lvs --noheadings --nosuffix --units b -o lv_name,lv_size,data_percent \
  -S "lv_name=$pool || (pool_lv=$pool && lv_name=~'^(vm|base)-$id-')" -- "$group") || exit {NOT_YET}
needed=$(printf '%s\n' "$volumes" | awk -v pool="$pool" '
  {{ sub(",", ".", $3); bytes = $2 * ($3 == "" || $3 > 99.99 ? 100 : $3 + 0.01) / 100 }}
  $1 == pool {{ used = bytes; next }} {{ sum += bytes }}
  END {{ printf "%.0f", (sum < used ? sum : used) * 1.05 / 1048576 }}')
status=$(pvesh get "/nodes/$target/storage/$storage/status" --output-format json) || exit {NOT_YET}
free=$(printf '%s\n' "$status" | sed -n 's/.*"avail":"*\([0-9][0-9]*\).*/\1/p')
free=$((${{free:-0}} / 1048576))
[ "$free" -le "$needed" ] || exit 0
printf '%s\n' "$volumes" | awk -v group="$group" 'NF == 2 {{ print "To count only its data: lvchange -ay " group "/" $1 }}'
echo "ERROR: guest $id needs up to $needed MiB, but $storage on $target has $free MiB free. The copy could destroy its disks" >&2
exit 1
"""
_HEALTH = rf"""set -eu
id=$1 storage=$2 group=$3 pool=$4
state=$(lvs --noheadings -o data_percent,lv_health_status -- "$group/$pool") || exit {NOT_YET}
case $state in *100[.,]00* | *[a-z]*)
  echo "ERROR: $storage is full or has failed, so the disks of guest $id may be damaged. Check them, or restore a backup" >&2
  exit 1 ;;
esac
"""


def _offline_storages(model: ClusterModel, guest: Guest) -> list[str]:
    """Leave out a storage that also receives a live mirror: that fails on a full pool, and the originals stay."""
    disks = [disk for disk in model.local_disks(guest) if model.storage_of(disk).type == "lvmthin"]
    mirrored = {disk.storage for disk in disks if guest.migrates_live and disk.is_attached and disk.holds_data}
    return sorted({disk.storage for disk in disks} - mirrored)


def _pools(model: ClusterModel, guests: Iterable[Guest]) -> Iterator[tuple[Guest, str, tuple[str, str]]]:
    for guest in guests:
        for storage in _offline_storages(model, guest):
            options = model.storages.by_id[storage].options
            if "vgname" in options and "thinpool" in options:
                yield guest, storage, (options["vgname"], options["thinpool"])


def room_checks(model: ClusterModel, guests: Iterable[Guest], source: NodeName, target: NodeName) -> Iterator[Step]:
    """Measure just before the copy, because a plan knows only the disks' sizes, and earlier copies take space."""
    for guest, storage, pool in _pools(model, guests):
        title = _HAS_ROOM.format(storage=storage, target=target, guest=guest.label)
        argv = ("sh", "-c", _ROOM, ROOM_NAME, str(guest.id), target, storage, *pool)
        yield Step(source, title, argv, timeout_s=_TIMEOUT_S, wait=True)


def health_checks(model: ClusterModel, guests: Iterable[Guest], target: NodeName) -> Iterator[Step]:
    """End the run if something else has filled the pool during the copy."""
    for guest, storage, pool in _pools(model, guests):
        argv = ("sh", "-c", _HEALTH, HEALTH_NAME, str(guest.id), storage, *pool)
        yield Step(target, _IS_INTACT.format(storage=storage, target=target), argv, timeout_s=_TIMEOUT_S, wait=True)


def warn_of_damage(model: ClusterModel, vmid: int, node: NodeName) -> Iterator[Finding]:
    """Warn of each full pool that may hold the disks of a guest that has just been copied offline to `node`."""
    guest = model.guest(vmid)
    used = {disk.storage for disk in guest.conditions.disks} if guest else set()
    for id_, storage in sorted(model.storages.by_id.items()):
        room = model.resources.rooms.get((node, id_))
        is_full = room is not None and room.is_there and room.free <= 0
        if storage.type == "lvmthin" and is_full and (id_ in used or not used):
            text = _MAY_BE_DAMAGED.format(vmid=str(vmid), storage=id_, node=node)
            yield Finding(Severity.BAD, text, _RESTORE.format(vmid=vmid), subject=Subject((node,), (vmid,), id_))


_HAS_ROOM = Text("Check that {storage} on {target} has room for {guest}")
_IS_INTACT = Text("Check that {storage} on {target} did not fill up")
_MAY_BE_DAMAGED = Text(
    "The disks of guest {vmid} may be damaged: {storage} on {node} is full, which an offline migration does not notice. "
    "Proxmox VE has deleted the originals",
    code="guest.copied-to-full-pool",
)
_RESTORE = Text(
    "Free space in the pool. Then restore a backup, unless you can verify the guest's data: {suggestion}"
).suggest("backups {vmid}")
