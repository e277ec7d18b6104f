"""The state of dpkg, and the check and guard that prevent a reboot in the middle of an installation."""

import re
from dataclasses import dataclass
from shlex import join
from typing import ClassVar, Self

from bot.cluster.host.repositories import first_error
from bot.cluster.packages.last_install import Cause, LastInstall
from bot.cluster.packages.transaction import PackageChange
from bot.cluster.parsing.sections import build_read, match_line, split_sections
from bot.core.action import CommandResult, Finding, PerNode, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName, abbreviate
from bot.core.preconditions import precondition

# The status has three characters: the selection, the state and an error flag (dpkg-query(1)).
LIST_ARGV = ("dpkg-query", "--show", "--showformat=${db:Status-Abbrev} ${Package} ${Version};")
# Fails while the dpkg lock is held, after an interrupted dpkg run, and on unmet dependencies.
CHECK_ARGV = ("apt-get", "-qq", "-o", "DPkg::Lock::Timeout=10", "check")
_ENTRY = re.compile(r"([uihrp][ncHUFWti][ R]) (\S+) (\S*)")
_SETTLED = ".[nci] "
_CLEAN = f"""{join(CHECK_ARGV)} >&2 || exit 1
packages=$({join(LIST_ARGV)}) || exit 1
if printf %s "$packages" | tr ';' '\\n' | grep -v '^{_SETTLED}' >&2; then echo "packages are half configured" >&2; exit 1; fi"""


@dataclass(frozen=True)
class DpkgState:
    """The package database. Reading it takes no lock.

    Attributes:
        installed: The name and version of each fully configured package.
        unfinished: Packages that are half installed, unconfigured or waiting for triggers.
        error: Why apt would refuse to run.
        new_configs: Maintainers' versions of locally modified configuration files.
        half_unpacked: The unfinished packages that must be reinstalled.
    """

    ARGV: ClassVar[tuple[str, ...]] = build_read(
        "dpkg-state",
        packages=f"{join(LIST_ARGV)} || exit",
        journal="ls /var/lib/dpkg/updates",
        check="apt-get -qq -s check 2>&1 | grep ^E:",
        # A process name is not enough: every apt simulation runs dpkg too, without the lock.
        running="for pid in $(pgrep '^(dpkg|apt|unattended)'); do readlink /proc/$pid/fd/*; done | grep /dpkg/lock",
        configs="find /etc -path /etc/pve -prune -o -name '*.dpkg-dist' -print",
    )
    MASKS: ClassVar[Masks] = NO_SECRETS

    installed: frozenset[tuple[str, str]] = frozenset()
    unfinished: tuple[PackageChange, ...] = ()
    held: tuple[str, ...] = ()
    error: str = ""
    is_running: bool = False
    new_configs: tuple[str, ...] = ()
    half_unpacked: tuple[str, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        packages, journal, check, running, configs = split_sections(
            output, "packages", "journal", "check", "running", "configs"
        )
        entries = [match_line(_ENTRY, entry).groups() for entry in packages.removesuffix(";").split(";")]
        return cls(
            frozenset((name, version) for status, name, version in entries if status.endswith("i ")),
            tuple(
                PackageChange(name, version, version)
                for status, name, version in entries
                if not re.match(_SETTLED, status)
            ),
            tuple(name for status, name, _ in entries if status.startswith("h")),
            "dpkg was interrupted" if any(map(str.isdecimal, journal.split())) else first_error(check),
            bool(running),
            tuple(sorted(configs.splitlines())),
            tuple(name for status, name, _ in entries if re.match("i(H|.R)", status)),
        )

    @property
    def needs_repair(self) -> bool:
        is_broken = bool(self.unfinished) or self.error.startswith(("dpkg was interrupted", "Unmet dependencies"))
        return is_broken and not self.is_running

    def has_package(self, name: str) -> bool:
        return any(name == other for other, _ in self.installed)

    def has_applied(self, change: PackageChange) -> bool:
        name = change.name.partition(":")[0]
        return (name, change.new) in self.installed if change.new else not self.has_package(change.name)


def require_dpkg_clean() -> str:
    """Require that no installation is running or unfinished. `dpkg --audit` exits with 0 either way."""
    return precondition(CLEAN, _CLEAN)


def check_dpkg(states: PerNode[DpkgState], node: NodeName, last: PerNode[LastInstall] | None = None) -> list[Finding]:
    """Block unless dpkg is known to be idle and consistent on `node`. `last` explains an unfinished installation."""
    state = states.by_node.get(node)
    if state is None:
        return [blocker(UNREADABLE.format(node=node), states.errors.get(node))]
    if state.is_running:
        return [blocker(RUNNING.format(node=node), WAIT)]
    if state.needs_repair:
        what = abbreviate([package.name for package in state.unfinished]) or state.error
        text, failure = UNFINISHED.format(node=node, what=what), last.by_node.get(node) if last else None
        if failure is None or not failure.error:
            return [blocker(text, REPAIR.format(node=node), f"updates repair {node}")]
        text = FIRST_ERROR.format(finding=text, error=failure.error).with_code(text.code)
        fix = REPAIR_AFTER.format(fix=describe_fix(failure), node=node)
        # No button for a repair that is certain to fail again.
        return [blocker(text, fix, f"updates repair {node}" if failure.cause is Cause.OTHER else "")]
    return [blocker(APT_FAILS.format(node=node, why=state.error))] if state.error else []


def describe_fix(failure: LastInstall) -> Text:
    """Say what has to be fixed before a repair can succeed."""
    if failure.module:
        # The log is /var/lib/dkms/MODULE/VERSION/build/make.log.
        build = failure.make_log.removeprefix("/var/lib/dkms/").removesuffix("/build/make.log")
        install = FIX_MODULE.format(module=failure.module, log=failure.make_log)
        return _OR_REMOVE_MODULE.format(install=install, build=build)
    return {Cause.SPACE: FIX_SPACE, Cause.GRUB: FIX_GRUB}.get(failure.cause, FIX_ERROR)


CLEAN = Text("no package is half configured")
UNREADABLE = Text(
    "Cannot read the package state of {node}", code="packages.unreadable", traits=FindingTrait.READ_FAILED
)
RUNNING = Text("apt or dpkg is running on {node}", code="packages.dpkg-running", traits=FindingTrait.OTHER_WORK)
WAIT = Text("Let the installation finish, then try again")
UNFINISHED = Text("{node} has an unfinished installation and must not reboot: {what}", code="packages.unfinished")
REPAIR = Text("To finish the installation: {suggestion}").suggest("updates repair {node}")
FIRST_ERROR = Text("{finding}. First error: {error}")
REPAIR_AFTER = Text("{fix}. Then finish the installation with `updates repair {node}`")
FIX_ERROR = Text("Fix that error first")
FIX_MODULE = Text(
    "The DKMS module {module} does not build: see {log}. First install a version that supports the kernel"
)
_OR_REMOVE_MODULE = Text(
    "{install}. If the module is left over from software that is no longer used, remove it instead: purge its package "
    "or, if it has none, run `dkms remove {build} --all`"
)
FIX_SPACE = Text(
    "First free space on that file system. If it is an ESP, mount it and delete the files of an unused kernel"
)
FIX_GRUB = Text("First select the boot disks in a terminal: `DEBIAN_FRONTEND=dialog dpkg --configure grub-pc`")
APT_FAILS = Text("apt fails on {node}: {why}", code="packages.apt-error")
