"""QEMU's machine versions: those that a node can run, that configurations pin, and that VMs run with."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import ClassVar, NamedTuple, Self

from bot.cluster.parsing import filters
from bot.cluster.pve.guests.needs import NODES_DIR, require_grep_output
from bot.cluster.pve.guests.recorded import GUEST_FILES
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

Version = tuple[int, ...]

_VERSIONED = re.compile(r"\b(?:pc(?:-i440fx|-q35)?|virt)-(\d{1,4})\.(\d{1,4})(?:\.\d+)*(?:\+pve(\d{1,4}))?")
_PACKAGE = re.compile(r"^([\w-]+)(?::\w+)?\t(?:\d+:)?(\d{1,9}(?:\.\d{1,9})+)", re.MULTILINE)
_CONFIG_LINE = re.compile(rf"{NODES_DIR}/[^/]+/qemu-server/(\d{{1,9}})\.conf:(\[|\w+:)(.*)")
_VM_LINE = re.compile(r"vm (\d{1,9}) (\d+) (\d+)")
_MACHINE_LINE = re.compile(r"/proc/(\d+)/cmdline:,?type=([\w.-]+?(?:\+pve(\d{1,4}))?)[,.]?")
_PROGRAM_LINE = re.compile(r"/proc/(\d+)/exe:QEMU emulator version (\d{1,4})\.(\d{1,4})")
# The qemu-server that introduced each of Proxmox's revisions since Proxmox VE 8.0 (its changelog, and Machine.pm).
REVISION_SINCE = {(9, 2, 1): (8, 3, 10), (10, 0, 1): (9, 0, 20), (11, 0, 1): (9, 1, 18), (11, 0, 2): (9, 2, 0)}
# Prints "vm VMID PID OWNER" for each VM, then the machine types on their command lines. A VM keeps its program when
# the package is upgraded: OWNER is then the first PID with that program, whose version is printed too, and otherwise 0.
_SCRIPT = (
    'programs=""; for file in /run/qemu-server/*.pid; do read -r pid 2>/dev/null <"$file" || continue; '
    'case "$pid" in "" | *[!0-9]*) continue;; esac; exe="/proc/$pid/exe"; [ -e "$exe" ] || continue; owner=0; '
    'if ! [ "$exe" -ef /usr/bin/qemu-system-x86_64 ]; then owner=$pid; '
    'for known in $programs; do ! [ "/proc/$known/exe" -ef "$exe" ] || owner=$known; done; fi; '
    'if [ "$owner" = "$pid" ]; then programs="$programs $pid"; '
    'LC_ALL=C grep -sHaoE -m 1 "QEMU emulator version [0-9]+[.][0-9]+" "$exe"; fi; '
    'id=${file##*/}; echo "vm ${id%.pid} $pid $owner"; set -- "$@" "/proc/$pid/cmdline"; done; [ "$#" = 0 ] || '
    'LC_ALL=C grep -sHzoE "(^|,)type=(pc|q35|virt)(-[a-z0-9.-]+)?([+]pve[0-9]+)?([,.]|$)" "$@" | tr "\\0" "\\n"'
)


class Machine(NamedTuple):
    """A machine version such as 10.0+pve1."""

    major: int
    minor: int
    revision: int = 0

    def __str__(self) -> str:
        return f"{self.major}.{self.minor}" + (f"+pve{self.revision}" if self.revision else "")


def parse_machine(text: str) -> Machine | None:
    match = _VERSIONED.search(text)
    return Machine(int(match[1]), int(match[2]), int(match[3] or 0)) if match else None


@dataclass(frozen=True)
class QemuPackages:
    """The upstream version of pve-qemu-kvm, and the version of qemu-server or () if it is unknown."""

    ARGV: ClassVar[tuple[str, ...]] = ("dpkg-query", "--show", "pve-qemu-kvm", "qemu-server")
    MASKS: ClassVar[Masks] = NO_SECRETS

    qemu: Version
    server: Version = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        versions = _parse_packages(output.stdout)
        if "pve-qemu-kvm" not in versions:
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        return cls(versions["pve-qemu-kvm"], versions.get("qemu-server", ()))

    def upgraded(self, versions: Mapping[str, str]) -> Self:
        """Return the result of installing these versions of packages."""
        new_versions = _parse_packages("\n".join(f"{name}\t{version}" for name, version in versions.items()))
        return type(self)(new_versions.get("pve-qemu-kvm", self.qemu), new_versions.get("qemu-server", self.server))

    @cached_property
    def newest(self) -> Machine:
        """The highest machine version that the node can run."""
        major, minor = self.qemu[:2]
        revisions = (key for key, since in REVISION_SINCE.items() if key[:2] == (major, minor) and self.server >= since)
        return Machine(*max(revisions, default=(major, minor, 0)))

    def lacks_revision(self, machine: Machine) -> bool:
        """Return whether qemu-server is known to be too old for the machine version's `+pve` revision."""
        return bool(self.server) and self.server < REVISION_SINCE.get(machine, ())


def _parse_packages(text: str) -> dict[str, Version]:
    return {name: tuple(map(int, version.split("."))) for name, version in _PACKAGE.findall(text)}


@dataclass(frozen=True)
class MachinePins:
    """The machine versions in the configurations of all VMs, without snapshots and pending changes.

    Attributes:
        by_id: The version that a start requires: the pinned one, or that of a hibernated VM's saved state.
        windows: The VMs with a Windows OS type.
    """

    ARGV: ClassVar[tuple[str, ...]] = (
        *("grep", "-rE", "--include=*.conf", r"^(\[|machine:|runningmachine:|ostype: *w)", NODES_DIR),
    )
    MAX_BYTES: ClassVar[int] = 8 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = GUEST_FILES

    by_id: Mapping[int, Machine] = field(default_factory=dict)
    windows: frozenset[int] = frozenset()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        pins: dict[int, Machine] = {}
        windows, ended = set(), set()
        for number, line in enumerate(output.stdout.splitlines(), 1):
            if not line.startswith(f"{NODES_DIR}/"):
                raise ParseError(f"line {number}: {line[:80]!r}")
            match = _CONFIG_LINE.fullmatch(line)
            if match is None or (vmid := int(match[1])) in ended:
                continue
            if match[2] == "[":
                ended.add(vmid)
            elif match[2] == "ostype:":
                windows.add(vmid)
            elif machine := parse_machine(match[3]):
                pins[vmid] = max(machine, pins.get(vmid, machine))
        return cls(pins, frozenset(windows))


@dataclass(frozen=True)
class RunningMachines:
    """The machine versions of a node's running VMs, which a live migration keeps.

    Attributes:
        by_id: Those that the command line or the replaced program shows.
        revisions: The `+pve` revision of each other VM, which runs the installed QEMU's newest machine version.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("timeout", "-k", "1", "5", "sh", "-c", _SCRIPT, "running-machines")
    MASKS: ClassVar[Masks] = NO_SECRETS

    by_id: Mapping[int, Machine] = field(default_factory=dict)
    revisions: Mapping[int, int] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        stdout = output.complete_stdout()
        vms, types, programs = {}, {}, {}
        for number, line in enumerate(stdout.splitlines(), 1):
            if match := _VM_LINE.fullmatch(line):
                vms[match[2]] = int(match[1]), match[3]
            elif match := _MACHINE_LINE.fullmatch(line):
                types[match[1]] = match[2], int(match[3] or 0)
            elif match := _PROGRAM_LINE.fullmatch(line):
                programs[match[1]] = int(match[2]), int(match[3])
            else:
                raise ParseError(f"line {number}: {line[:200]!r}")
        known, revisions = {}, {}
        for pid in vms.keys() & types.keys():
            (vmid, owner), (name, revision) = vms[pid], types[pid]
            if machine := parse_machine(name):
                known[vmid] = machine
            elif owner in programs:
                known[vmid] = Machine(*programs[owner], revision)
            elif owner == "0":
                revisions[vmid] = revision
        return cls(known, revisions)
