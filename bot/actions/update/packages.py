"""The package half of `update`: its checks, its steps and whether it calls for a reboot."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from bot.cluster.changes.guards import build_guard, require_hostname
from bot.cluster.packages import scripts
from bot.cluster.packages.checks import check_new_configs, check_packages
from bot.cluster.packages.dpkg import check_dpkg, require_dpkg_clean
from bot.cluster.packages.facts import PackageFacts
from bot.cluster.packages.summaries import abbreviate
from bot.cluster.packages.transaction import APPROVED_KEY, PackageChange, PendingUpgrade
from bot.core.action import Finding, Json, Severity, Step, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName

# Free MiB below which an update is refused, and below which it gets a warning. pve8to9 also warns at 5 GB.
SYSTEM_MIB = (1024, 5000)
BOOT_MIB = (100, 250)


@dataclass(frozen=True)
class NodeUpdate:
    """The pending update of one node. If the node did not answer, it is empty and its findings block."""

    facts: PackageFacts
    node: NodeName

    @property
    def _upgrade(self) -> PendingUpgrade:
        return self.facts.upgrade.by_node.get(self.node, PendingUpgrade())

    @property
    def _new_kernels(self) -> set[str]:
        return {change.kernel for change in self._upgrade.changes if change.kernel and change.new}

    @property
    def count(self) -> int:
        return len(self._upgrade.changes)

    @property
    def expected_kernel(self) -> str:
        """The kernel that boots after the update, or an empty string if that is unknown."""
        kernels = self.facts.kernels.by_node.get(self.node)
        return kernels.after(self._upgrade.changes).next_boot if kernels else ""

    @property
    def needs_reboot(self) -> bool:
        kernels = self.facts.kernels.by_node.get(self.node)
        return kernels is not None and kernels.needs_reboot_after(self._upgrade.changes)

    def findings(self) -> list[Finding]:
        found = check_packages(self.facts, self.node)
        if self.count:
            found += self._check_space()
        dpkg = self.facts.dpkg.by_node.get(self.node)
        if self._new_kernels and dpkg and dpkg.has_package("dkms"):
            found.append(Finding(Severity.WARNING, DKMS.format(node=self.node)))
        return found

    def _check_space(self) -> Iterator[Finding]:
        space = self.facts.package_space.by_node.get(self.node)
        if space is None:
            yield blocker(SPACE_UNKNOWN.format(node=self.node), self.facts.package_space.silent.get(self.node))
            return
        boot_mib = space.boot_mib if self._new_kernels else {}
        for mounts, (required, advised) in ((space.system_mib, SYSTEM_MIB), (boot_mib, BOOT_MIB)):
            for mount, free in mounts.items():
                text, fix = LOW_SPACE.format(node=self.node, mount=mount, free=free), FREE_SPACE.format(mib=advised)
                if free < advised:
                    yield blocker(text, fix) if free < required else Finding(Severity.WARNING, text, fix)

    def preconditions(self) -> dict[str, Json]:
        return self._upgrade.preconditions()

    def download_steps(self) -> tuple[Step, ...]:
        """Download the packages, so that a failing mirror is noticed before any guest moves."""
        step = Step(
            self.node,
            DOWNLOAD,
            (*scripts.DOWNLOAD_ARGV, *self._upgrade.arguments),
            build_guard(require_hostname(self.node), require_dpkg_clean()),
            timeout_s=scripts.INSTALL_S,
            key_commands=(scripts.DOWNLOAD_COMMAND,),
        )
        return (step,) if self.count else ()

    def install_steps(self, *guard_lines: str) -> tuple[Step, ...]:
        step = Step(
            self.node,
            INSTALL.format(n=self.count),
            (*scripts.INSTALL_ARGV, *self._upgrade.arguments),
            build_guard(require_hostname(self.node), require_dpkg_clean(), *guard_lines),
            timeout_s=scripts.INSTALL_S,
            key_commands=(scripts.INSTALL_COMMAND,),
            kill_on_timeout=False,
        )
        return (step,) if self.count else ()

    def outcome(self, approved: Mapping[str, Json]) -> list[Finding]:
        """Compare the installed packages with the approved preconditions, after a run."""
        found = check_dpkg(self.facts.dpkg, self.node)
        dpkg, lines = self.facts.dpkg.by_node.get(self.node), approved.get(APPROVED_KEY)
        if dpkg is None or not isinstance(lines, list):
            return found
        changes = [PackageChange.from_line(str(line)) for line in lines]
        if missing := [change.name for change in changes if not dpkg.has_applied(change)]:
            text = NONE_APPLIED if len(missing) == len(changes) and not found else NOT_APPLIED
            found.append(Finding(Severity.WARNING, text.format(node=self.node, names=abbreviate(missing))))
        return [*found, *check_new_configs(dpkg, self.node)]


DOWNLOAD = Text("Download the packages")
INSTALL = Text("Install {n} approved {n:update|updates}")
DKMS = Text("{node} uses DKMS; its modules may not build for the new kernel", code="packages.dkms")
SPACE_UNKNOWN = Text("Cannot read the free disk space of {node}", code="packages.space-unknown")
LOW_SPACE = Text("{node} has only {free} MiB free on {mount}", code="packages.low-space")
FREE_SPACE = Text("Aim for {mib} MiB. `apt autoremove` removes old kernels")
NONE_APPLIED = Text("No packages were installed on {node}", code="packages.none-applied")
NOT_APPLIED = Text("Not at the approved version on {node}: {names}", code="packages.not-applied")
