"""Whether a node can boot its next kernel: checked when planning, before the drain, and again before the reboot."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from shlex import join, quote

from bot.cluster.changes.guards import build_guard, require_hostname
from bot.cluster.packages.boot_path import DKMS_TREE, ESP_LIST, GRUB_CFG, LIST_BOOT, LIST_DKMS, BootPath, DkmsModule
from bot.cluster.packages.facts import BootFacts
from bot.cluster.packages.loader_check import check_loader
from bot.cluster.packages.transaction import PackageChange
from bot.core.action import Finding, Severity, Step, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate
from bot.core.overrides import BOOT, DKMS, AcceptedRisks, accepts
from bot.core.preconditions import precondition
from bot.core.script_files import load_script

ESP_CHECK_NAME = "check-esps"
_ESP_CHECK_S = 120
_HEADERS_PACKAGE = re.compile(r"(?:proxmox|pve|linux)-headers-(.+)")


@dataclass(frozen=True)
class NextBoot:
    """The next boot of a node, once `changes` are installed.

    Attributes:
        accept: The risks that the guard and the steps must not refuse.
        reboots: Whether the run reboots. Otherwise, only what would fail the installation blocks.
    """

    facts: BootFacts
    node: NodeName
    changes: Sequence[PackageChange] = ()
    accept: AcceptedRisks | None = None
    reboots: bool = True

    @cached_property
    def kernel(self) -> str:
        """The kernel that boots next. If that is unknown, the newest one, which is the least likely to be ready."""
        kernels = self.facts.kernels.by_node.get(self.node)
        after = kernels.after(self.changes) if kernels else None
        return (after.next_boot or after.newest) if after else ""

    @property
    def _running(self) -> str:
        kernels = self.facts.kernels.by_node.get(self.node)
        return kernels.running if kernels else ""

    @property
    def _path(self) -> BootPath | None:
        return self.facts.boot_path.by_node.get(self.node)

    @cached_property
    def _installs(self) -> set[str]:
        """The kernels that `changes` install or replace."""
        return {change.kernel for change in self.changes if change.kernel and change.new}

    def findings(self) -> list[Finding]:
        node, path = self.node, self._path
        loader = check_loader(self.facts.efi_boot, node, self.changes)
        if path is None or node not in self.facts.kernels.by_node:
            why = self.facts.boot_path.errors.get(node) or self.facts.kernels.errors.get(node)
            unchecked = Finding(Severity.UNKNOWN, NOT_CHECKED.format(node=node), why)
            return [unchecked] if node in self.facts.efi_boot.errors else [unchecked, *loader]
        findings = [*self._check_boot(path)]
        if not self.reboots:
            findings = [replace(finding, level=Severity.WARNING, blocks=False) for finding in findings]
        return [*findings, *loader, *self._check_grub_devices(path), *self._describe_later_checks(path, findings)]

    def outcome(self) -> list[Finding]:
        """Return what stands in the way of a reboot that is still to come."""
        return [*self._check_boot(self._path)] if self._path and self.kernel != self._running else []

    def _check_boot(self, path: BootPath) -> Iterator[Finding]:
        if self.kernel:
            yield from self._check_modules(path)
            yield from self._check_images(path)
        if path.missing_esps:
            values = {"node": self.node, "uuids": abbreviate(path.missing_esps)}
            if path.esps or self.kernel == self._running:
                yield Finding(Severity.WARNING, ESP_MISSING.format(**values), REPLACE_ESP)
            else:
                yield blocker(NO_ESP.format(**values, kernel=self.kernel), REPLACE_ESP, override=BOOT)

    def _check_modules(self, path: BootPath) -> Iterator[Finding]:
        """Without headers, DKMS skips the build and succeeds (dkms 3.0.10, dkms_autoinstaller)."""
        missing, kernel = path.missing_modules(self._running, self.kernel), self.kernel
        names = [change.name for change in self.changes if change.new]
        gets_headers = any(match[1] == kernel for match in map(_HEADERS_PACKAGE.fullmatch, names) if match)
        has_headers = kernel in path.headers
        is_rebuilt = kernel in self._installs or any("dkms" in name for name in names)
        if not missing or gets_headers or (has_headers and is_rebuilt):
            return
        modules = abbreviate([module.name for module in missing])
        text = MODULES_MISSING.format(node=self.node, kernel=kernel, n=len(missing), modules=modules)
        if has_headers:
            fix = BUILD_MODULES.format(node=self.node, command=_build_command(missing, kernel))
        else:
            vendor, meta = ("proxmox", "proxmox-default-headers") if kernel.endswith("-pve") else _DEBIAN_HEADERS
            fix = INSTALL_HEADERS.format(node=self.node, package=f"{vendor}-headers-{kernel}", meta=meta)
        yield blocker(text, fix, override=DKMS)

    def _check_images(self, path: BootPath) -> Iterator[Finding]:
        node, kernel = self.node, self.kernel
        if kernel in self._installs:
            return
        if f"vmlinuz-{kernel}" in path.files and f"initrd.img-{kernel}" not in path.files:
            yield blocker(NO_INITRD.format(node=node, kernel=kernel), MAKE_INITRD.format(kernel=kernel), override=BOOT)
        elif self._boots_from_grub_cfg(path) and kernel not in path.grub_kernels:
            yield blocker(NOT_IN_MENU.format(node=node, kernel=kernel), UPDATE_GRUB, override=BOOT)

    def _boots_from_grub_cfg(self, path: BootPath) -> bool:
        """Ignore a menu without the running kernel, which an earlier boot loader has left."""
        return self._running in path.grub_kernels and not (path.esps or path.missing_esps)

    def _check_grub_devices(self, path: BootPath) -> Iterator[Finding]:
        if path.grub_pc_fails and any(change.name == "grub-pc" and change.new for change in self.changes):
            yield blocker(describe_grub_devices(path, self.node), SELECT_DEVICES.format(node=self.node), override=BOOT)

    def _describe_later_checks(self, path: BootPath, findings: list[Finding]) -> Iterator[Finding]:
        """Tell approvers what is checked only during the run, and what `accept` turns off."""
        risks = {finding.override for finding in findings}
        if self.reboots and path.modules and accepts(self.accept, DKMS) and DKMS not in risks:
            yield Finding(Severity.WARNING, DKMS_UNGUARDED.format(node=self.node))
        if accepts(self.accept, BOOT) and (self.reboots or path.esps):
            yield Finding(Severity.WARNING, BOOT_UNGUARDED.format(node=self.node))
        elif self.prepare_steps():
            yield Finding(Severity.NOTE, ESPS_CHECKED_LATER.format(node=self.node))

    def prepare_steps(self) -> tuple[Step, ...]:
        """Check the ESPs before the drain: for room for new kernels, and for the next kernel if it is installed."""
        expected = self.kernel if self.reboots and self.kernel not in self._installs else ""
        new = sum(not change.old for change in self.changes if change.kernel)
        return self._esp_steps(CHECK_ESPS, expected, new) if expected or self._installs else ()

    def verify_steps(self) -> tuple[Step, ...]:
        """Check the ESPs after the installation. The kernel hook skips an unusable one and succeeds."""
        is_due = self.reboots and self.changes and self.kernel
        return self._esp_steps(VERIFY_ESPS.format(kernel=self.kernel), self.kernel, 0) if is_due else ()

    def _esp_steps(self, title: Text, kernel: str, new: int) -> tuple[Step, ...]:
        if accepts(self.accept, BOOT) or (self._path and not self._path.esps):
            return ()
        argv = ("sh", "-c", _CHECK_ESPS, ESP_CHECK_NAME, kernel, str(new))
        guard = build_guard(require_hostname(self.node))
        return (Step(self.node, title, argv, guard, timeout_s=_ESP_CHECK_S, key_commands=(_MOUNT,)),)

    def guard_lines(self) -> Iterator[str]:
        """Yield the conditions for the reboot itself."""
        kernel, path = self.kernel, self._path
        if kernel and not accepts(self.accept, DKMS) and (path is None or path.modules):
            planned = [module.name for module in path.modules if module.kernel == self._running] if path else []
            values = f"kernel={quote(kernel)} running={quote(self._running)} planned={quote(' '.join(planned))}"
            yield precondition(MODULES_INSTALLED.format(kernel=kernel), values, _REQUIRE_MODULES)
        if kernel and not accepts(self.accept, BOOT):
            menu = [_REQUIRE_MENU_ENTRY] if path and self._boots_from_grub_cfg(path) else []
            yield precondition(IMAGES_PRESENT.format(kernel=kernel), f"kernel={quote(kernel)}", _REQUIRE_IMAGES, *menu)


def describe_grub_devices(path: BootPath, node: NodeName) -> Text:
    if path.missing_grub_devices:
        return GRUB_DEVICE_GONE.format(node=node, devices=abbreviate(path.missing_grub_devices))
    return NO_GRUB_DEVICE.format(node=node)


def _build_command(modules: Sequence[DkmsModule], kernel: str) -> str:
    """Prefer `install`, because `autoinstall` skips a module whose dkms.conf does not ask for it."""
    if all(module.version for module in modules):
        return "; ".join(f"dkms install {module.name}/{module.version} -k {kernel}" for module in modules)
    return f"dkms autoinstall -k {kernel}"


_DEBIAN_HEADERS = ("linux", "linux-headers-amd64")
# Upgrading a DKMS package uninstalls its module for the running kernel too, so the planned modules also count.
_REQUIRE_MODULES = rf"""tree=$({join(LIST_DKMS)} 2>/dev/null | sed 's|^{DKMS_TREE}/||; s|\(/kernel-.*\)-[^-]*$|\1|')
has() {{ printf '%s\n' "$tree" | grep -qFx "$1"; }}
for module in $(printf '%s\n' "$tree" | grep -v /); do
  case " $planned " in *" $module "*) ;; *) has "$module/kernel-$running" || continue ;; esac
  has "$module/kernel-$kernel" || {{ echo "DKMS module $module is not installed for kernel $kernel" >&2; exit 1; }}
done"""
_REQUIRE_IMAGES = f"""for image in "/boot/vmlinuz-$kernel" "/boot/initrd.img-$kernel"; do
  {join(LIST_BOOT)} | grep -qFx "$image" || {{ echo "$image is missing or empty" >&2; exit 1; }}
done"""
_REQUIRE_MENU_ENTRY = (
    f'cat {GRUB_CFG} | grep -qF "vmlinuz-$kernel" || {{ echo "{GRUB_CFG} lacks kernel $kernel" >&2; exit 1; }}'
)

_MOUNT = "mount -o ro"
_CHECK_ESPS = load_script(__name__, "check_esps.sh", BOOT=BOOT, ESP_LIST=ESP_LIST, MOUNT=_MOUNT)

CHECK_ESPS = Text("Check the ESPs")
VERIFY_ESPS = Text("Check that kernel {kernel} is on the ESPs")
MODULES_INSTALLED = Text("DKMS modules are installed for {kernel}")
IMAGES_PRESENT = Text("the next kernel, {kernel}, has its initrd")
NOT_CHECKED = Text(
    "The DKMS modules and the boot loader of {node} were not checked",
    code="packages.boot-not-checked",
    traits=FindingTrait.NOT_CHECKED,
)
MODULES_MISSING = Text(
    "Kernel {kernel} would boot on {node} without the DKMS {n:module|modules} {modules}", code="packages.dkms"
)
INSTALL_HEADERS = Text(
    "DKMS needs the kernel's headers. On {node}: `apt install {package}`. {meta} pulls them in for later kernels"
)
BUILD_MODULES = Text("The headers are installed. On {node}: `{command}`")
NO_INITRD = Text("Kernel {kernel} has no initrd on {node}", code="packages.no-initrd")
MAKE_INITRD = Text("Check the free space in /boot, then run `update-initramfs -c -k {kernel}` and `update-grub`")
NOT_IN_MENU = Text("The GRUB menu of {node} lacks kernel {kernel}", code="packages.kernel-not-in-menu")
UPDATE_GRUB = Text("Run `update-grub` on the node")
ESP_MISSING = Text("proxmox-boot-tool on {node} skips ESPs that do not exist: {uuids}", code="packages.esp-missing")
NO_ESP = Text(
    "Kernel {kernel} cannot reach the boot loader of {node}, because none of its ESPs exists: {uuids}",
    code="packages.no-esp",
)
REPLACE_ESP = Text("If a disk was replaced, follow “Changing a failed bootable device” in the Proxmox VE admin guide")
GRUB_DEVICE_GONE = Text(
    "grub-pc cannot be configured on {node}, because its install device does not exist: {devices}",
    code="packages.grub-device-missing",
)
NO_GRUB_DEVICE = Text(
    "grub-pc cannot be configured on {node}, because it has no install device", code="packages.grub-device-unset"
)
SELECT_DEVICES = Text(
    "Select the boot disks in a terminal on {node}: `dpkg-reconfigure grub-pc`. "
    "If the node boots by UEFI, replace grub-pc instead: `apt install grub-efi-amd64`"
)
ESPS_CHECKED_LATER = Text(
    "The ESPs of {node} are not checked yet. The run mounts them read-only and checks them first",
    code="packages.esps-checked-later",
)
DKMS_UNGUARDED = Text(
    "With --accept dkms, {node} reboots even if a DKMS module is missing", code="packages.dkms-unguarded"
)
BOOT_UNGUARDED = Text(
    "With --accept boot, the run does not check the initrd, boot loader or ESPs of {node}",
    code="packages.boot-unguarded",
)
