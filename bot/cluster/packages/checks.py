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


EDIT_SOURCES = Text(
    en="Check {node} > Updates > Repositories in the web interface",
    fr="Vérifiez {node} > Mises à jour > Dépôts dans l'interface web",
)
NO_PROXMOX = Text(
    en="{node} has no Proxmox VE repository enabled",
    fr="Aucun dépôt Proxmox VE n'est activé sur {node}",
    code="packages.no-proxmox-repository",
)
MIXED_SUITES = Text(
    en="{node} runs Debian {codename} but has repositories for {suites}",
    fr="{node} utilise Debian {codename} mais a des dépôts pour {suites}",
    code="packages.mixed-suites",
)
NO_SUBSCRIPTION = Text(
    en="{node} uses an enterprise repository without an active subscription (status: {status})",
    fr="{node} utilise un dépôt enterprise sans abonnement actif (état : {status})",
    code="packages.no-subscription",
)
REFRESH_FAILED = Text(
    en="The last refresh failed on {node}, so its updates are unknown: {why}",
    fr="La dernière actualisation a échoué sur {node}, ses mises à jour sont donc inconnues : {why}",
    code="packages.refresh-failed",
)
NOT_FETCHED = Text(
    en="The updates of {node} are unknown: there is no sign that its last refresh reached {sources}",
    fr="Les mises à jour de {node} sont inconnues : rien n'indique que sa dernière actualisation ait atteint {sources}",
    code="packages.not-fetched",
)
STALE = Text(
    en="The package lists of {node} are {days} days old",
    fr="Les listes de paquets de {node} datent de {days} jours",
    code="packages.lists-stale",
)
RETRY = Text(
    en="Fix the cause, then run: /pve-cluster updates refresh",
    fr="Corrigez la cause, puis lancez : /pve-cluster updates refresh",
)
RUN_REFRESH = Text(
    en="To refresh the lists: /pve-cluster updates refresh",
    fr="Pour actualiser les listes : /pve-cluster updates refresh",
)
MAJOR = Text(
    en="A major upgrade is pending on {node}: {product} {old} to {new}",
    fr="Une mise à niveau majeure est en attente sur {node} : {product} {old} vers {new}",
    code="packages.major-upgrade",
)
UPGRADE_GUIDE = Text(
    en="The bot does not run major upgrades. Follow Proxmox's upgrade guide, or restore the previous repositories",
    fr="Le bot n'effectue pas de mise à niveau majeure. Suivez le guide de Proxmox ou rétablissez les dépôts précédents",
)
REMOVES_PROXMOX = Text(
    en="apt would uninstall Proxmox VE from {node} by removing {names}",
    fr="apt désinstallerait Proxmox VE de {node} en supprimant {names}",
    code="packages.removes-proxmox",
)
REMOVES = Text(
    en="Updating {node} removes {names}", fr="La mise à jour de {node} supprime {names}", code="packages.removals"
)
HELD = Text(
    en="On hold on {node}, so not updated: {names}",
    fr="Paquets figés sur {node}, donc non mis à jour : {names}",
    code="packages.held",
)
KEPT_BACK = Text(
    en="Kept back by apt on {node}, so not updated: {names}",
    fr="Paquets retenus par apt sur {node}, donc non mis à jour : {names}",
    code="packages.kept-back",
)
KERNEL_UNKNOWN = Text(
    en="Cannot tell which kernel {node} boots next",
    fr="Impossible de savoir sur quel noyau {node} redémarrera",
    code="packages.next-kernel-unknown",
)
CHECK_BOOT = Text(
    en="Check GRUB_DEFAULT and `proxmox-boot-tool kernel list`",
    fr="Vérifiez GRUB_DEFAULT et `proxmox-boot-tool kernel list`",
)
PINNED = Text(
    en="{node} is pinned to kernel {pinned} and will not boot {newest}",
    fr="{node} est épinglé sur le noyau {pinned} et ne démarrera pas sur {newest}",
    code="packages.kernel-pinned",
)
NEW_CONFIGS = Text(
    en="{node} kept its modified configuration files. The packaged versions are in {files}",
    fr="{node} a conservé ses fichiers de configuration modifiés. Les versions des paquets sont dans {files}",
    code="packages.new-configs",
)
MERGE = Text(
    en="Merge the changes you need, then delete the .dpkg-dist files",
    fr="Reportez les changements utiles, puis supprimez les fichiers .dpkg-dist",
)
