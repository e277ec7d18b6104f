"""`qm migrate` and `pct migrate`."""

import time

from . import disks
from .addresses import ip_of
from .command import CommandError, echo, warn
from .files import LAB, NODE, PVE, read
from .guest_processes import wait_until_followed
from .guests import SHORT, move, own_guest
from .ha import queue, resources
from .members import listed, require_quorum
from .options import split
from .programs import remote_argv, run
from .settings import setting


def migrate(tool: str, kind: str, args: list[str]) -> int:
    words, options = split(args)
    if len(words) != 2:
        raise CommandError(f"400 not enough arguments\n{tool} migrate <vmid> <target> [OPTIONS]")
    vmid, target = words
    require_quorum()
    guest, sid = own_guest(vmid, kind), f"{SHORT[kind]}:{vmid}"
    _check(guest, target, options)
    word = SHORT[kind].upper()
    if sid in resources():
        echo(f"Requesting HA migration for {word} {vmid} to node {target}")
        queue("migrate", sid, target)
        return 0
    echo(f"{_now()} starting migration of {word} {vmid} to node '{target}' ({ip_of(target)})")
    if "lock" in guest["conf"]:
        raise CommandError(f"{word} is locked ({guest['conf']['lock']})")
    if problem := _problem(guest, target, options):
        echo(f"{_now()} ERROR: migration aborted (duration 00:00:01): {problem}")
        warn("migration aborted")
        return 255
    _take_time()
    move(int(vmid), kind, NODE, target)
    _wait_until_unlisted(vmid)
    wait_until_followed(int(vmid))
    echo(f"{_now()} migration finished successfully (duration 00:00:01)")
    return 0


def _check(guest, target: str, options) -> None:
    """Raise the errors that the API reports before a migration starts."""
    is_running, kind = guest["status"] == "running", guest["type"]
    if target == NODE:
        raise CommandError("400 Parameter verification failed.\ntarget: target is local node.")
    if target not in listed():
        raise CommandError(f"no such cluster node '{target}'")
    if kind == "qemu" and is_running and "online" not in options:
        raise CommandError("can't migrate running VM without --online")
    if kind == "lxc" and "online" in options:
        raise CommandError("lxc live migration is currently not implemented")
    if kind == "lxc" and is_running and "restart" not in options:
        raise CommandError("can't migrate running container without --online or --restart")


def _problem(guest, target: str, options) -> str | None:
    """Return the error that aborts a started migration, or None."""
    is_running, kind = guest["status"] == "running", guest["type"]
    local = disks.local_disks(guest)
    snapshots = disks.in_snapshots(guest)
    if run(*remote_argv(target, "/bin/true")).returncode:
        return "Can't connect to destination address using public key"
    if devices := disks.local_resources(guest):
        return f"can't migrate VM which uses local devices: {', '.join(devices)}"
    if any(map(disks.is_cdrom, local.values())):
        return "local cdrom image"
    if any(disk["volid"] in snapshots for disk in local.values()) and (is_running or kind == "lxc"):
        return (
            "online storage migration not possible if snapshot exists"
            if kind == "qemu"
            else "non-migratable snapshot exists"
        )
    if kind == "qemu" and is_running and local and "with-local-disks" not in options:
        return "can't live migrate attached local disks without with-local-disks option"
    return None


def _wait_until_unlisted(vmid: str) -> None:
    """The real pmxcfs updates .vmlist as part of the rename; the stand-in polls."""
    end = time.monotonic() + 10
    while f'"{vmid}": {{ "node": "{NODE}"' in read(f"{PVE}/.vmlist") and time.monotonic() < end:
        time.sleep(0.05)


def _take_time() -> None:
    end = time.monotonic() + float(read(f"{LAB}/migration_time") or setting("migration_time", 0.2))
    while (left := end - time.monotonic()) > 0:
        echo(f"{_now()} migration active, transferred 128.0 MiB of 512.0 MiB")
        time.sleep(min(0.5, left))


def _now() -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S")
