"""Subcommands shared by qm and pct."""

import os

from .command import CommandError, echo
from .files import NODE, read, write
from .guest_processes import pid_of, wait_until_followed
from .guests import SHORT, file_of, own_guest, own_guests, status_file
from .members import require_quorum
from .shutdown_tasks import wait_for_guest


def run(tool: str, kind: str, args: list[str], show_all) -> int | None:
    """Run a subcommand. `show_all` prints a non-empty list of this node's guests."""
    subcommand = args[0] if args else ""
    if subcommand == "list":
        if guests := own_guests(kind):
            show_all(guests)
    elif subcommand == "migrate":
        from .migration import migrate

        return migrate(tool, kind, args[1:])
    elif subcommand in {"snapshot", "rollback", "delsnapshot"}:
        from . import snapshots

        snapshots.run(subcommand, own_guest(args[1], kind), args[2], args[3:])
    elif subcommand == "suspend":  # only the lab has `--as STATE`, for the states that no command causes
        _set_run_state(own_guest(args[1], kind), args[3] if args[2:3] == ["--as"] else "paused")
    elif subcommand == "resume":
        _set_run_state(own_guest(args[1], kind), "running")
    elif subcommand == "status" and args[2:] == ["--verbose"]:
        _verbose_status(own_guest(args[1], kind))
    elif subcommand in VERBS and len(args) > 1:
        VERBS[subcommand](own_guest(args[1], kind))
    else:
        raise CommandError(
            f"ERROR: unknown command '{tool} {subcommand}'" if subcommand else "ERROR: no command specified"
        )
    return 0


def _status(guest) -> None:
    echo(f"status: {guest['status']}")


def _verbose_status(guest) -> None:
    """Print the fields that the bot uses."""
    if guest["status"] != "stopped":
        echo(f"pid: {pid_of(guest['vmid'])}")
    if guest["type"] == "qemu":
        echo(f"qmpstatus: {guest['status']}")
    echo(f"status: {'stopped' if guest['status'] == 'stopped' else 'running'}")


def _config(guest) -> None:
    echo("\n".join(f"{key}: {value}" for key, value in sorted(guest["conf"].items())))


def _start(guest) -> None:
    _become(guest, "running")


def _stop(guest) -> None:
    _become(guest, "stopped")


def _shutdown(guest) -> None:
    wait_for_guest(guest, "shutdown")
    _stop(guest)


def _reboot(guest) -> None:
    if guest["status"] == "stopped":
        raise CommandError(f"{SHORT[guest['type']].upper()} {guest['vmid']} not running", 2)
    wait_for_guest(guest, "reboot")
    _become(guest, "running")


def _unlock(guest) -> None:
    require_quorum()
    file = file_of(guest["vmid"], NODE, guest["type"])
    write(file, "".join(f"{line}\n" for line in read(file).splitlines() if not line.startswith("lock:")))


def _set_run_state(guest, status: str) -> None:
    """Keep the time of the status file, and so the guest's process."""
    if guest["status"] == "stopped":
        raise CommandError(f"VM {guest['vmid']} not running", 2)
    file = status_file(guest["vmid"], NODE)
    stamp_ns = os.stat(file).st_mtime_ns
    write(f"{file}.next", status)
    os.utime(f"{file}.next", ns=(stamp_ns, stamp_ns))
    os.replace(f"{file}.next", file)


def _become(guest, status: str) -> None:
    require_quorum()
    write(status_file(guest["vmid"], NODE), status)
    wait_until_followed(guest["vmid"])


VERBS = {
    "status": _status,
    "config": _config,
    "start": _start,
    "stop": _stop,
    "shutdown": _shutdown,
    "reboot": _reboot,
    "unlock": _unlock,
}
