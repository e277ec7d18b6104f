"""Subcommands shared by qm and pct."""

from .command import CommandError, echo
from .files import NODE, write
from .guests import own_guest, own_guests, status_file
from .members import require_quorum


def run(tool: str, kind: str, args: list[str], show_all) -> int | None:
    """Run a subcommand. `show_all` prints a non-empty list of this node's guests."""
    verb = args[0] if args else ""
    if verb == "list":
        if guests := own_guests(kind):
            show_all(guests)
    elif verb == "migrate":
        from .migration import migrate

        return migrate(tool, kind, args[1:])
    elif verb in VERBS and len(args) > 1:
        VERBS[verb](own_guest(args[1], kind))
    else:
        raise CommandError(f"ERROR: unknown command '{tool} {verb}'" if verb else "ERROR: no command specified")
    return 0


def _status(guest) -> None:
    echo(f"status: {guest['status']}")


def _config(guest) -> None:
    echo("\n".join(f"{key}: {value}" for key, value in sorted(guest["conf"].items())))


def _start(guest) -> None:
    _become(guest, "running")


def _stop(guest) -> None:
    _become(guest, "stopped")


def _become(guest, status: str) -> None:
    require_quorum()
    write(status_file(guest["vmid"], NODE), status)


VERBS = {"status": _status, "config": _config, "start": _start, "stop": _stop, "shutdown": _stop}
