"""Check that the boot loader which the firmware starts is the one that updates renew.

Nothing here blocks: firmware need not follow its boot order, and an outdated GRUB often still boots.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.cluster.packages.efi_boot import GRUB, SYSTEMD_BOOT, UNREADABLE, EfiBoot, Loader
from bot.cluster.packages.transaction import PackageChange
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


def check_loader(boots: PerNode[EfiBoot], node: NodeName, changes: Sequence[PackageChange] = ()) -> Iterator[Finding]:
    """Check the node's loader as it is once `changes` are installed."""
    if node in boots.errors:
        yield Finding(Severity.NOTE, _NOT_CHECKED.format(node=node), boots.errors[node], subject=Subject((node,)))
    elif boot := boots.by_node.get(node):
        updates_grub = any(change.name == "grub-efi-amd64" and change.new for change in changes)
        for finding in _check(boot, node, updates_grub=updates_grub):
            yield replace(finding, subject=Subject((node,)))


def _check(boot: EfiBoot, node: NodeName, *, updates_grub: bool) -> Iterator[Finding]:
    loader = boot.next_loader
    if loader and loader.kind == UNREADABLE:
        yield Finding(Severity.NOTE, _NOT_CHECKED.format(node=node), _fill(_CANNOT_READ, node, loader))
    elif boot.synced_esps is not None:
        if loader and loader.kind in {GRUB, SYSTEMD_BOOT}:
            yield from _check_boot_tool(boot, node, loader)
    elif loader is None:
        yield from _check_other_copies(boot, node, updates_grub=updates_grub)
    elif loader.kind == GRUB:
        if fault := _describe_fault(boot, loader, updates_grub=updates_grub):
            yield Finding(Severity.WARNING, _fill(fault, node, loader), _fill(_choose_fix(boot, loader), node, loader))
        else:
            yield from _check_other_copies(boot, node, updates_grub=updates_grub)


def _check_boot_tool(boot: EfiBoot, node: NodeName, loader: Loader) -> Iterator[Finding]:
    if loader.device not in (boot.synced_esps or ()):
        arguments = f"{loader.device} grub" if loader.kind == GRUB else loader.device
        fix = _INIT_ESP.format(node=node, arguments=arguments)
        yield Finding(Severity.WARNING, _fill(_NOT_SYNCED, node, loader), fix)
    elif loader.kind == SYSTEMD_BOOT and loader.device in boot.grub_esps:
        # An ESP that has GRUB gets no more entries for systemd-boot (proxmox-kernel-helper, zz-proxmox-boot).
        yield Finding(Severity.WARNING, _fill(_REPLACED, node, loader), _fill(_SELECT_GRUB, node, loader))


def _stays_outdated(boot: EfiBoot, loader: Loader, *, updates_grub: bool) -> bool:
    return boot.is_outdated(loader) and not (updates_grub and boot.is_renewed(loader))


def _describe_fault(boot: EfiBoot, loader: Loader, *, updates_grub: bool) -> Text | None:
    if _stays_outdated(boot, loader, updates_grub=updates_grub):
        return _OUTDATED
    if not (boot.mounted_esp or boot.has_automount):
        return _NOT_MOUNTED
    if not boot.has_package:
        return _NO_PACKAGE
    if updates_grub and boot.mounted_esp and not boot.is_renewed(loader):
        return _LEFT_BEHIND
    return None


def _choose_fix(boot: EfiBoot, loader: Loader) -> Text:
    if not (boot.mounted_esp or boot.has_automount):
        return _MOUNT_ESP
    if not boot.has_package:
        return _INSTALL_PACKAGE
    if loader.is_removable and loader.device == boot.mounted_esp:
        return _RENEW_REMOVABLE
    if loader == boot.entries.get(boot.boot_next) and not boot.is_renewed(loader):
        return _CLEAR_BOOT_NEXT
    return _INSTALL_GRUB


def _check_other_copies(boot: EfiBoot, node: NodeName, *, updates_grub: bool) -> Iterator[Finding]:
    """Every grub-install puts its entry first, but some firmware goes back to the loader that it started last."""
    last = boot.entries.get(boot.boot_current)
    removable = boot.removable
    if removable and _stays_outdated(boot, removable, updates_grub=updates_grub):
        level = Severity.WARNING if last in {None, removable} else Severity.NOTE
        fix = _fill(_choose_fix(boot, removable), node, removable)
        yield Finding(level, _fill(_OUTDATED_COPY, node, removable), fix)
    if last and last != removable and _stays_outdated(boot, last, updates_grub=updates_grub):
        yield Finding(Severity.NOTE, _fill(_OUTDATED_COPY, node, last), _HAVE_CONSOLE)


def _fill(text: Text, node: NodeName, loader: Loader) -> Text:
    return text.format(node=node, device=loader.device, path=loader.path)


_NOT_CHECKED = Text(
    "Not checked: which boot loader the firmware of {node} starts",
    code="packages.loader-not-checked",
    traits=FindingTrait.NOT_CHECKED,
)
_CANNOT_READ = Text("Cannot read {path} on {device}")
_OUTDATED = Text(
    "{node} may not boot: its firmware starts a GRUB that updates did not renew ({path} on {device})",
    code="packages.loader-outdated",
)
_LEFT_BEHIND = Text(
    "{node} may not boot after the GRUB update: its firmware starts a copy that the package does not renew "
    "({path} on {device})",
    code="packages.loader-left-behind",
)
_OUTDATED_COPY = Text(
    "{node} may not boot if its firmware falls back to the outdated GRUB in {path} on {device}",
    code="packages.loader-copy-outdated",
)
_NOT_MOUNTED = Text(
    "Updates do not renew the boot loader of {node}, because no ESP is mounted at /boot/efi",
    code="packages.loader-esp-unmounted",
)
_NO_PACKAGE = Text(
    "Updates do not renew the boot loader of {node}, because it boots by UEFI and lacks grub-efi-amd64",
    code="packages.loader-package-missing",
)
_NOT_SYNCED = Text(
    "{node} may boot an old kernel, or none: its firmware starts from {device}, which proxmox-boot-tool does not sync",
    code="packages.loader-esp-unsynced",
)
_REPLACED = Text(
    "{node} may boot an old kernel, or none: its firmware starts systemd-boot, but proxmox-boot-tool updates only GRUB "
    "on {device}",
    code="packages.loader-replaced",
)
_MOUNT_ESP = Text("On {node}, mount {device} at /boot/efi and correct /etc/fstab. Then run `grub-install`")
_INSTALL_PACKAGE = Text("On {node}: `apt install grub-efi-amd64`, then `grub-install`")
# The commands of pve8to9 (check_bootloader).
_RENEW_REMOVABLE = Text(
    "On {node}: `echo 'grub-efi-amd64 grub2/force_efi_extra_removable boolean true' | debconf-set-selections -v -u`, "
    "then `apt install --reinstall grub-efi-amd64`"
)
_CLEAR_BOOT_NEXT = Text(
    "BootNext selects this loader for one boot. To undo that, on {node}: `efibootmgr --delete-bootnext`"
)
_INSTALL_GRUB = Text(
    "Run `grub-install` on {node}. It renews GRUB in /boot/efi and puts that copy first in the firmware's boot order"
)
_INIT_ESP = Text(
    "If that ESP belongs to this installation, unmount it if necessary, and run `proxmox-boot-tool init {arguments}` "
    "on {node}. Otherwise, correct the firmware's boot order"
)
_SELECT_GRUB = Text("To put GRUB first in the boot order, on {node}: `proxmox-boot-tool init {device} grub`")
_HAVE_CONSOLE = Text("The node last booted from this copy. Have its console at hand for the next boot")
_FINDINGS = (_NOT_CHECKED, _OUTDATED, _LEFT_BEHIND, _OUTDATED_COPY, _NOT_MOUNTED, _NO_PACKAGE, _NOT_SYNCED, _REPLACED)
LOADER_CODES = tuple(text.code for text in _FINDINGS)
