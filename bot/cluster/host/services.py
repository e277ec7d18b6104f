"""What systemd says of corosync, pmxcfs and the Proxmox VE daemons on a node: whether they run, and how they ended."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

COROSYNC, PMXCFS = "corosync", "pve-cluster"
HA_UNITS = ("pve-ha-crm", "pve-ha-lrm", "watchdog-mux")
DAEMONS = ("pvestatd", "pvedaemon", "pveproxy", "pvescheduler", *HA_UNITS)
_KEYS = ("Id", "LoadState", "ActiveState", "Result", "ExecMainStatus")
_SUFFIX = ".service"


@dataclass(frozen=True)
class Service:
    """*load*, *active* and *result* as systemd names them: "loaded", "masked"; "active", "failed"; "success",
    "exit-code", "signal", "timeout"… *status*: the exit code or signal of its last run.
    """

    load: str
    active: str
    result: str
    status: int
    has_job: bool = False

    @property
    def is_changing(self) -> bool:
        """Whether an orderly start or restart is queued or in progress, as during a boot or a join."""
        return not self.failed and (self.has_job or self.active == "activating")

    @property
    def is_running(self) -> bool:
        return self.active in {"active", "reloading"}

    @property
    def failed(self) -> bool:
        """It ended by itself and not well; it may be on its way up again."""
        return not self.is_running and self.result != "success"


@dataclass(frozen=True)
class Services:
    """By the unit's name, without its suffix."""

    ARGV: ClassVar[tuple[str, ...]] = (
        "systemctl",
        "show",
        f"--property={','.join(_KEYS)}",
        f"{COROSYNC}{_SUFFIX}",
        f"{PMXCFS}{_SUFFIX}",
    )

    by_name: Mapping[str, Service]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        """One paragraph for each unit, its lines in systemd's own order. Raise `Unreadable` unless both are there."""
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {(output.stderr or output.stdout).strip()[:200]!r}")
        found = dict(_parse_units(output.stdout))
        if found.keys() != {COROSYNC, PMXCFS}:
            raise ParseError(f"not the two units: {', '.join(found) or 'none'}")
        return cls(found)


@dataclass(frozen=True)
class Daemons:
    """The installed units among `DAEMONS`, by name. The properties were recorded on Proxmox VE 9.2 (systemd 257)."""

    ARGV: ClassVar[tuple[str, ...]] = (
        "systemctl",
        "show",
        f"--property={','.join(_KEYS)},Job",
        *(f"{unit}{_SUFFIX}" for unit in DAEMONS),
    )

    by_name: Mapping[str, Service]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {(output.stderr or output.stdout).strip()[:200]!r}")
        found = {
            name: unit for name, unit in _parse_units(output.stdout) if name in DAEMONS and unit.load != "not-found"
        }
        if not found:
            raise ParseError("no Proxmox VE unit is listed")
        return cls(found)


def _parse_units(text: str) -> Iterator[tuple[str, Service]]:
    for paragraph in text.strip().split("\n\n"):
        said = dict(line.partition("=")[::2] for line in paragraph.splitlines())
        try:
            load, active, result, status = (said[key] for key in _KEYS[1:])
            yield said["Id"].removesuffix(_SUFFIX), Service(load, active, result, int(status), bool(said.get("Job")))
        except (KeyError, ValueError) as error:
            raise ParseError(f"line 1: {paragraph[:200]!r}") from error
