"""Checks of a node's repositories, pending transaction and next kernel."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace

from bot.cluster.host.repositories import Repositories, Repository, SourceOrigins, Subscription
from bot.cluster.packages.dpkg import APT_FAILS, UNREADABLE, DpkgState, check_dpkg
from bot.cluster.packages.facts import PackageFacts
from bot.cluster.packages.kernels import Kernels
from bot.cluster.packages.last_install import LastInstall
from bot.cluster.packages.transaction import PendingUpgrade
from bot.core.action import Finding, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate
from bot.core.overrides import SPACE
from bot.core.units import DAY_S

STALE_S = 3 * DAY_S  # nodes refresh daily; pveupgrade has the same limit (pve-manager 9.2.11)
REFRESH = "updates refresh"
SYSTEM_MIB = (1024, 5000)
"""The free MiB that an update of unknown size requires, and below which any gets a warning, as in pve8to9."""
BOOT_MIB = (100, 250)
"""The same for each new kernel, on a separate /boot or /boot/efi."""
_MARGIN_MIB = 300  # logs, and the old files that dpkg keeps until a package is unpacked
_INITRD_MIB = 150  # generated, so not part of a kernel package's size
_ESSENTIAL = ("proxmox-ve", "pve-manager", "pve-cluster", "corosync")
# The packages whose major version is that of the product.
_PRODUCTS = {
    "Proxmox VE": ("proxmox-ve", "pve-manager"),
    "Debian": ("base-files",),
    "Ceph": ("ceph", "ceph-base", "ceph-mds", "ceph-mgr", "ceph-mon", "ceph-osd"),
}
# Not "stable" or "testing", which third parties use for suites of their own.
_CODENAMES = frozenset({"buster", "bullseye", "bookworm", "trixie", "forky", "duke", "sid"})


def check_packages(facts: PackageFacts, node: NodeName) -> list[Finding]:
    """Return the findings that `updates` and `update` share."""
    for fact in (facts.upgrade, facts.repositories, facts.dpkg, facts.kernels):
        if node not in fact.by_node:
            return [blocker(UNREADABLE.format(node=node), fact.errors.get(node))]
    upgrade, repositories = facts.upgrade.by_node[node], facts.repositories.by_node[node]
    origins = facts.origins.by_node.get(node)
    findings = [
        *(check_dpkg(facts.dpkg, node, facts.last_install) or check_transaction(upgrade, node)),
        *check_repositories(repositories, facts.subscription.by_node.get(node), node, origins),
        *(_check_vendors(repositories, origins, node) if origins else ()),
        *_check_held(upgrade, facts.dpkg.by_node[node], node),
        *_check_next_kernel(facts.kernels.by_node[node].after(upgrade.changes), node),
    ]
    return [finding for index, finding in enumerate(findings) if finding not in findings[:index]]


def check_repositories(
    state: Repositories, subscription: Subscription | None, node: NodeName, origins: SourceOrigins | None
) -> Iterator[Finding]:
    """Report each reason not to trust the lists of Debian and Proxmox. Without `origins`, every source counts."""
    if state.error:
        yield blocker(APT_FAILS.format(node=node, why=state.error))
        return
    state, fix = without_vendors(state, origins), EDIT_SOURCES.format(node=node)
    if not any(source.component.startswith("pve") for source in state.sources):
        yield blocker(NO_PROXMOX.format(node=node), fix)
    if foreign := _foreign_sources(state.sources, state.codename, origins or SourceOrigins()):
        yield blocker(MIXED_SUITES.format(node=node, codename=state.codename, suites=foreign), fix)
    if state.uses_enterprise and subscription and subscription.status != "active":
        yield blocker(NO_SUBSCRIPTION.format(node=node, status=subscription.status), fix)
    if state.refresh_error:
        yield blocker(REFRESH_FAILED.format(node=node, why=state.refresh_error), RETRY, REFRESH)
    elif state.missed:
        yield blocker(NOT_FETCHED.format(node=node, sources=abbreviate(state.missed, 3)), RUN_REFRESH, REFRESH)
    elif state.age_s and state.age_s > STALE_S:
        yield Finding(
            Severity.WARNING, STALE.format(node=node, days=state.age_s // DAY_S), RUN_REFRESH, command=REFRESH
        )


def without_vendors(state: Repositories, origins: SourceOrigins | None) -> Repositories:
    """Keep the sources of Debian and Proxmox, and a failed refresh unless only vendors caused it."""
    sources = tuple(source for source in state.sources if not (origins and origins.is_vendor(source)))
    is_spared = bool(state.failed) and not any(source.label in state.failed for source in sources)
    return replace(state, sources=sources, refresh_error="" if is_spared else state.refresh_error)


def _check_vendors(state: Repositories, origins: SourceOrigins, node: NodeName) -> Iterator[Finding]:
    """Only warn, as Proxmox VE does (proxmox-widget-toolkit 5.2.7, src/node/APTRepositories.js)."""
    vendors, fix = [source for source in state.sources if origins.is_vendor(source)], EDIT_SOURCES.format(node=node)
    if foreign := _foreign_sources(vendors, state.codename, origins):
        yield Finding(Severity.WARNING, VENDOR_SUITE.format(node=node, codename=state.codename, sources=foreign), fix)
    if missed := sorted({source.label for source in vendors} & {*state.failed, *state.missed}):
        yield Finding(Severity.WARNING, VENDOR_MISSED.format(node=node, sources=abbreviate(missed, 3)), fix)


def _foreign_sources(sources: Iterable[Repository], codename: str, origins: SourceOrigins) -> str:
    """Name the sources that are for another Debian release."""
    releases = {source.label: origins.release_of(source) for source in sources}
    names = [
        label if release in label.rpartition(" ")[2] else f"{label} ({release})"
        for label, release in sorted(releases.items())
        if codename and release in _CODENAMES - {codename}
    ]
    return abbreviate(names, 3)


def check_transaction(upgrade: PendingUpgrade, node: NodeName) -> Iterator[Finding]:
    """Refuse major upgrades and the removal of Proxmox VE. A simulation does not run Proxmox's own apt hook."""
    if upgrade.error:
        yield blocker(APT_FAILS.format(node=node, why=upgrade.error))
    for product, names in _PRODUCTS.items():
        if versions := _major_change(upgrade, *names):
            yield blocker(MAJOR.format(node=node, product=product, **versions), UPGRADE_GUIDE)
    if (versions := _major_change(upgrade, "ceph-common")) and not _major_change(upgrade, *_PRODUCTS["Ceph"]):
        yield Finding(Severity.WARNING, CEPH_CLIENT.format(node=node, **versions))
    removed = [change.name for change in upgrade.changes if not change.new]
    if essential := [name for name in _ESSENTIAL if name in removed]:
        yield blocker(REMOVES_PROXMOX.format(node=node, names=", ".join(essential)), EDIT_SOURCES.format(node=node))
    elif removed:
        yield Finding(Severity.WARNING, REMOVES.format(node=node, names=abbreviate(removed, 8)))


def check_space(facts: PackageFacts, node: NodeName) -> Iterator[Finding]:
    """Compare the free space with what the pending update downloads and adds."""
    changes = facts.upgrade.by_node.get(node, PendingUpgrade()).changes
    space, size = facts.package_space.by_node.get(node), facts.upgrade_size.by_node.get(node)
    if not changes:
        return
    if space is None:
        yield blocker(SPACE_UNKNOWN.format(node=node), facts.package_space.errors.get(node))
        return
    kernels = len({change.kernel for change in changes if change.kernel and change.new})
    required = dict.fromkeys(space.system_mib, _MARGIN_MIB if size else SYSTEM_MIB[0])
    if size:
        required[next((mount for mount in required if mount != "/"), "/")] += size.download_mib
        required["/"] += size.added_mib + kernels * _INITRD_MIB
    else:
        yield Finding(Severity.UNKNOWN, SIZE_UNKNOWN.format(node=node), facts.upgrade_size.errors.get(node))
    limits = {mount: (mib, max(mib + SYSTEM_MIB[0], SYSTEM_MIB[1])) for mount, mib in required.items()}
    limits |= dict.fromkeys(space.boot_mib, (kernels * BOOT_MIB[0], kernels * BOOT_MIB[1]))
    for mount, free in (space.system_mib | space.boot_mib).items():
        needed, advised = limits[mount]
        text, fix = LOW_SPACE.format(node=node, mount=mount, free=free, needed=needed), FREE_SPACE.format(mib=advised)
        if free < advised:
            yield blocker(text, fix, override=SPACE) if free < needed else Finding(Severity.WARNING, text, fix)


def check_new_configs(state: DpkgState, node: NodeName, last: LastInstall | None) -> Iterator[Finding]:
    if files := sorted((*state.new_configs, *(last.new_configs if last else ()))):
        yield Finding(Severity.NOTE, NEW_CONFIGS.format(node=node, files=abbreviate(files, 10)), MERGE)


def check_boot_warnings(last: LastInstall | None, node: NodeName) -> Iterator[Finding]:
    """Report what the kernel hook warned of during the installation that has just ended."""
    for warning in last.boot_warnings[:5] if last else ():
        yield Finding(Severity.WARNING, BOOT_WARNING.format(node=node, warning=warning))


def _major_change(upgrade: PendingUpgrade, *names: str) -> dict[str, str]:
    """Return the old and new major version, if they differ for any of the packages."""
    pairs = ((_major(change.old), _major(change.new)) for change in upgrade.changes if change.name in names)
    return next(({"old": old, "new": new} for old, new in pairs if old and new and old != new), {})


def _major(version: str) -> str:
    match = re.match(r"(?:\d+:)?(\d+)", version)
    return match[1] if match else ""


def _check_held(upgrade: PendingUpgrade, dpkg: DpkgState, node: NodeName) -> Iterator[Finding]:
    if held := [name for name in upgrade.kept_back if name in dpkg.held]:
        yield Finding(Severity.WARNING, HELD.format(node=node, names=abbreviate(held)))
    if others := [name for name in upgrade.kept_back if name not in held]:
        yield Finding(Severity.WARNING, KEPT_BACK.format(node=node, names=abbreviate(others)))


def _check_next_kernel(kernels: Kernels, node: NodeName) -> Iterator[Finding]:
    if not kernels.next_boot:
        yield Finding(Severity.WARNING, KERNEL_UNKNOWN.format(node=node), CHECK_BOOT)
    elif kernels.next_boot != kernels.newest:
        yield Finding(Severity.NOTE, PINNED.format(node=node, pinned=kernels.pinned, newest=kernels.newest))


EDIT_SOURCES = Text("Check {node} > Updates > Repositories in the web interface").with_web_link()
NO_PROXMOX = Text("{node} has no Proxmox VE repository enabled", code="packages.no-proxmox-repository")
MIXED_SUITES = Text(
    "{node} runs Debian {codename}, but has repositories for another release: {suites}", code="packages.mixed-suites"
)
VENDOR_SUITE = Text(
    "{node} runs Debian {codename}, but a third-party repository is for another release: {sources}",
    code="packages.vendor-suite",
)
VENDOR_MISSED = Text(
    "The last refresh on {node} did not reach a third-party repository, whose updates are unknown: {sources}",
    code="packages.vendor-not-fetched",
)
NO_SUBSCRIPTION = Text(
    "{node} uses an enterprise repository without an active subscription (status: {status})",
    code="packages.no-subscription",
)
REFRESH_FAILED = Text(
    "The last refresh failed on {node}, so its updates are unknown: {why}", code="packages.refresh-failed"
)
NOT_FETCHED = Text(
    "The updates of {node} are unknown: there is no sign that its last refresh reached {sources}",
    code="packages.not-fetched",
)
STALE = Text("The package lists of {node} are {days} days old", code="packages.lists-stale")
RETRY = Text("Fix the cause, then run: {suggestion}").suggest("updates refresh")
RUN_REFRESH = Text("To refresh the lists: {suggestion}").suggest("updates refresh")
MAJOR = Text("A major upgrade is pending on {node}: {product} {old} to {new}", code="packages.major-upgrade")
CEPH_CLIENT = Text(
    "The Ceph client on {node} goes from {old} to {new}. Check that any external cluster supports it",
    code="packages.ceph-client-upgrade",
)
UPGRADE_GUIDE = Text(
    "The bot does not run major upgrades. Follow Proxmox's upgrade guide, or restore the previous repositories"
)
REMOVES_PROXMOX = Text(
    "apt would uninstall Proxmox VE from {node} by removing {names}", code="packages.removes-proxmox"
)
REMOVES = Text("Updating {node} removes {names}", code="packages.removals")
SPACE_UNKNOWN = Text(
    "Cannot read the free disk space of {node}", code="packages.space-unknown", traits=FindingTrait.READ_FAILED
)
SIZE_UNKNOWN = Text("The size of the update on {node} was not checked", code="packages.size-unknown")
LOW_SPACE = Text(
    "{node} has only {free} MiB free on {mount}, and the update needs about {needed} MiB", code="packages.low-space"
)
FREE_SPACE = Text("Aim for {mib} MiB. `apt autoremove` can remove old kernels: read its list before you confirm")
HELD = Text("On hold on {node}, so not updated: {names}", code="packages.held")
KEPT_BACK = Text("Kept back by apt on {node}, so not updated: {names}", code="packages.kept-back")
KERNEL_UNKNOWN = Text("Cannot tell which kernel {node} boots next", code="packages.next-kernel-unknown")
CHECK_BOOT = Text("Check GRUB_DEFAULT and `proxmox-boot-tool kernel list`")
PINNED = Text("{node} is pinned to kernel {pinned} and will not boot {newest}", code="packages.kernel-pinned")
NEW_CONFIGS = Text(
    "{node} kept its modified configuration files. The packaged versions are in {files}", code="packages.new-configs"
)
MERGE = Text("Merge the changes you need, then delete those files")
BOOT_WARNING = Text("proxmox-boot-tool warned on {node}: {warning}", code="packages.boot-warning")
