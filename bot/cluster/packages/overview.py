"""What each node still needs: an update, a reboot or a repair."""

from __future__ import annotations

from bot.cluster.packages.checks import check_packages, check_repositories
from bot.cluster.packages.dpkg import check_dpkg
from bot.cluster.packages.facts import BootFacts, PackageFacts
from bot.core.i18n import Text
from bot.core.names import NodeName


def pending_count(facts: PackageFacts, node: NodeName) -> int | None:
    """Count the pending changes, or return None if unknown. Old lists can show updates, but cannot rule them out."""
    upgrade, repositories = facts.upgrade.by_node.get(node), facts.repositories.by_node.get(node)
    if upgrade is None or repositories is None or upgrade.error:
        return None
    doubts = check_repositories(repositories, facts.subscription.by_node.get(node), node)
    return None if any(doubt.blocks or not upgrade.changes for doubt in doubts) else len(upgrade.changes)


def is_reboot_due(facts: BootFacts, node: NodeName) -> bool | None:
    """Return None if unknown."""
    kernels = facts.kernels.by_node.get(node)
    return kernels.is_reboot_due if kernels and (kernels.next_boot or kernels.is_flagged) else None


def next_request(facts: BootFacts, node: NodeName) -> str:
    """Return the command that the node needs next, or an empty string if none is known to be due and possible."""
    if blockers := check_dpkg(facts.dpkg, node):
        return blockers[0].ask
    if (
        isinstance(facts, PackageFacts)
        and pending_count(facts, node)
        and not any(finding.blocks for finding in check_packages(facts, node))
    ):
        return f"update {node}"
    return f"reboot {node}" if is_reboot_due(facts, node) else ""


def describe_node(facts: BootFacts, node: NodeName) -> Text:
    """Summarize the node's state for a table cell."""
    if check_dpkg(facts.dpkg, node):
        dpkg = facts.dpkg.by_node.get(node)
        return INSTALLING if dpkg and dpkg.is_running else UNFINISHED if dpkg and dpkg.needs_repair else UNKNOWN
    idle = NO_REBOOT_DUE
    if isinstance(facts, PackageFacts):
        count = pending_count(facts, node)
        if count != 0:
            return UNKNOWN if count is None else PENDING.format(n=count)
        kept_back = facts.upgrade.by_node[node].kept_back
        idle = KEPT_BACK.format(n=len(kept_back)) if kept_back else UP_TO_DATE
    return {True: REBOOT_DUE, False: idle, None: UNKNOWN}[is_reboot_due(facts, node)]


UNKNOWN = Text("unknown")
INSTALLING = Text("installing")
UNFINISHED = Text("half configured")
PENDING = Text("{n} {n:update|updates}")
KEPT_BACK = Text("{n} kept back")
REBOOT_DUE = Text("reboot due")
NO_REBOOT_DUE = Text("no reboot due")
UP_TO_DATE = Text("up to date")
