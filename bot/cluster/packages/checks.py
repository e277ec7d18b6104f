"""Checks of a node's repositories, pending transaction and next kernel."""

from __future__ import annotations

import re
from collections.abc import Iterator

from bot.cluster.packages.dpkg import APT_FAILS, UNREADABLE, DpkgState, check_dpkg
from bot.cluster.packages.facts import PackageFacts
from bot.cluster.packages.kernels import Kernels
from bot.cluster.packages.repositories import Repositories, Subscription
from bot.cluster.packages.summaries import abbreviate
from bot.cluster.packages.transaction import PendingUpgrade
from bot.core.action import Finding, Severity, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName

DAY_S = 86_400
STALE_S = 3 * DAY_S  # nodes refresh daily; pveupgrade has the same limit (pve-manager 9.2.11)
REFRESH = "updates refresh"
_ESSENTIAL = ("proxmox-ve", "pve-manager", "pve-cluster", "corosync")
# The packages whose major version is that of the product.
_PRODUCTS = {
    "Proxmox VE": ("proxmox-ve", "pve-manager"),
    "Debian": ("base-files",),
    "Ceph": ("ceph", "ceph-base", "ceph-common", "ceph-mds", "ceph-mgr", "ceph-mon", "ceph-osd"),
}
# Not "stable" or "testing", which third parties use for suites of their own.
_CODENAMES = frozenset({"buster", "bullseye", "bookworm", "trixie", "forky", "duke", "sid"})


def check_packages(facts: PackageFacts, node: NodeName) -> list[Finding]:
    """Return the findings that `updates` and `update` share."""
    for fact in (facts.upgrade, facts.repositories, facts.dpkg, facts.kernels):
        if node not in fact.by_node:
            return [blocker(UNREADABLE.format(node=node), fact.silent.get(node))]
    upgrade = facts.upgrade.by_node[node]
    found = [
        *(check_dpkg(facts.dpkg, node) or check_transaction(upgrade, node)),
        *check_repositories(facts.repositories.by_node[node], facts.subscription.by_node.get(node), node),
        *_check_held(upgrade, facts.dpkg.by_node[node], node),
        *_check_next_kernel(facts.kernels.by_node[node].after(upgrade.changes), node),
    ]
    return [finding for index, finding in enumerate(found) if finding not in found[:index]]


def check_repositories(state: Repositories, subscription: Subscription | None, node: NodeName) -> Iterator[Finding]:
    """Report each reason not to trust the package lists."""
    if state.error:
        yield blocker(APT_FAILS.format(node=node, why=state.error))
        return
    fix = EDIT_SOURCES.format(node=node)
    if not any(source.component.startswith("pve") for source in state.sources):
        yield blocker(NO_PROXMOX.format(node=node), fix)
    foreign = {source.suite.partition("-")[0] for source in state.sources} & _CODENAMES - {state.codename}
    if foreign and state.codename:
        yield blocker(MIXED_SUITES.format(node=node, codename=state.codename, suites=", ".join(sorted(foreign))), fix)
    is_enterprise = any("//enterprise.proxmox.com/" in source.site for source in state.sources)
    if is_enterprise and subscription and subscription.status != "active":
        yield blocker(NO_SUBSCRIPTION.format(node=node, status=subscription.status), fix)
    if state.refresh_error:
        yield blocker(REFRESH_FAILED.format(node=node, why=state.refresh_error), RETRY, REFRESH)
    elif state.missed:
        yield blocker(NOT_FETCHED.format(node=node, sources=abbreviate(state.missed, 3)), RUN_REFRESH, REFRESH)
    elif state.age_s and state.age_s > STALE_S:
        yield Finding(Severity.WARNING, STALE.format(node=node, days=state.age_s // DAY_S), RUN_REFRESH, ask=REFRESH)


def check_transaction(upgrade: PendingUpgrade, node: NodeName) -> Iterator[Finding]:
    """Refuse major upgrades and the removal of Proxmox VE. A simulation does not run Proxmox's own apt hook."""
    if upgrade.error:
        yield blocker(APT_FAILS.format(node=node, why=upgrade.error))
    for product, names in _PRODUCTS.items():
        for change in upgrade.changes:
            old, new = _major(change.old), _major(change.new)
            if change.name in names and old and new and old != new:
                yield blocker(MAJOR.format(node=node, product=product, old=old, new=new), UPGRADE_GUIDE)
                break
    removed = [change.name for change in upgrade.changes if not change.new]
    if essential := [name for name in _ESSENTIAL if name in removed]:
        yield blocker(REMOVES_PROXMOX.format(node=node, names=", ".join(essential)), EDIT_SOURCES.format(node=node))
    elif removed:
        yield Finding(Severity.WARNING, REMOVES.format(node=node, names=abbreviate(removed, 8)))


def check_new_configs(state: DpkgState, node: NodeName) -> Iterator[Finding]:
    if state.new_configs:
        yield Finding(Severity.NOTE, NEW_CONFIGS.format(node=node, files=abbreviate(state.new_configs, 10)), MERGE)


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


EDIT_SOURCES = Text("Check {node} > Updates > Repositories in the web interface")
NO_PROXMOX = Text("{node} has no Proxmox VE repository enabled", code="packages.no-proxmox-repository")
MIXED_SUITES = Text("{node} runs Debian {codename} but has repositories for {suites}", code="packages.mixed-suites")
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
RETRY = Text("Fix the cause, then run: /pve-cluster updates refresh")
RUN_REFRESH = Text("To refresh the lists: /pve-cluster updates refresh")
MAJOR = Text("A major upgrade is pending on {node}: {product} {old} to {new}", code="packages.major-upgrade")
UPGRADE_GUIDE = Text(
    "The bot does not run major upgrades. Follow Proxmox's upgrade guide, or restore the previous repositories"
)
REMOVES_PROXMOX = Text(
    "apt would uninstall Proxmox VE from {node} by removing {names}", code="packages.removes-proxmox"
)
REMOVES = Text("Updating {node} removes {names}", code="packages.removals")
HELD = Text("On hold on {node}, so not updated: {names}", code="packages.held")
KEPT_BACK = Text("Kept back by apt on {node}, so not updated: {names}", code="packages.kept-back")
KERNEL_UNKNOWN = Text("Cannot tell which kernel {node} boots next", code="packages.next-kernel-unknown")
CHECK_BOOT = Text("Check GRUB_DEFAULT and `proxmox-boot-tool kernel list`")
PINNED = Text("{node} is pinned to kernel {pinned} and will not boot {newest}", code="packages.kernel-pinned")
NEW_CONFIGS = Text(
    "{node} kept its modified configuration files. The packaged versions are in {files}", code="packages.new-configs"
)
MERGE = Text("Merge the changes you need, then delete the .dpkg-dist files")
