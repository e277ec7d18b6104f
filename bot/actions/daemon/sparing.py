"""Keep a restart from ending other programs, such as the one that serves a storage which pvestatd has mounted."""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.daemon.facts import Args, Facts
from bot.cluster.changes.guards import build_guard, require_hostname
from bot.cluster.host.bystanders import Bystander
from bot.cluster.host.daemon_probe import PORTS
from bot.cluster.host.services import PMXCFS, PVESTATD
from bot.cluster.host.shell_retry import RETRY_FOR
from bot.core.action import Finding, Severity, Step
from bot.core.i18n import Text
from bot.core.names import truncate
from bot.core.script_files import load_script

_SCRIPT = load_script(__name__, "spare.sh", RETRY_FOR=RETRY_FOR)


def check(args: Args, facts: Facts) -> Iterator[Finding]:
    values = {"node": args.node, "unit": args.unit}
    if _may_kill(args, facts) and (why := facts.bystanders.errors.get(args.node)):
        yield Finding(Severity.WARNING, _UNCHECKED.format(**values, why=why))
    if processes := _endangered(args, facts):
        text = _SPARES_MOUNT if any(process.serves_mount for process in processes) else _SPARES
        yield Finding(Severity.WARNING, text.format(**values, processes=_format(processes), n=len(processes)))


def plan(args: Args, facts: Facts) -> Iterator[Step]:
    if processes := _endangered(args, facts):
        yield Step(
            args.node,
            _STEP.format(processes=_format(processes), unit=args.unit),
            ("sh", "-c", _SCRIPT, "daemon-spare", args.unit, *(str(process.pid) for process in processes)),
            build_guard(require_hostname(args.node)),
            key_commands=("busctl call",),
        )


def _may_kill(args: Args, facts: Facts) -> bool:
    """Return whether the step can stop the unit. A reload ends no other process."""
    return args.unit in {PVESTATD, PMXCFS} or (args.unit in PORTS and facts.is_hung(args))


def _endangered(args: Args, facts: Facts) -> tuple[Bystander, ...]:
    bystanders = facts.bystanders.by_node.get(args.node)
    return bystanders.processes if bystanders and _may_kill(args, facts) else ()


def _format(processes: tuple[Bystander, ...]) -> str:
    mounts_first = sorted(processes, key=lambda process: not process.serves_mount)
    return truncate(", ".join(f"{process.name} (PID {process.pid})" for process in mounts_first), 300)


_STEP = Text("Move {processes} out of the control group of {unit}")
_SPARES = Text(
    "Restarting {unit} would also kill {processes}. The bot first moves {n:it|them} out of the unit, to keep running",
    code="daemon.spares-processes",
)
_SPARES_MOUNT = Text(
    "Restarting {unit} would also kill {processes}, and cut off a mounted FUSE storage. The bot first moves "
    "{n:that process|those processes} out of the unit, so the storage stays mounted",
    code="daemon.spares-mount",
)
_UNCHECKED = Text(
    "Not checked whether restarting {unit} also kills other programs, such as one that serves a FUSE storage: {why}",
    code="daemon.processes-unchecked",
)
