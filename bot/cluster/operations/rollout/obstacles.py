"""Tell the obstacles that a rollout waits out from those that halt it, by their traits."""

from collections.abc import Sequence

from bot.cluster.health import registry
from bot.cluster.health.declaration import InRollout
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

BACKUP_DUE = Text("A backup is about to start: {jobs}", code="rollout.backup-due", traits=FindingTrait.OTHER_WORK)
REFRESHING = Text(
    "{node} is refreshing its package lists", code="rollout.lists-refreshing", traits=FindingTrait.OTHER_WORK
)
HOST_CLOCK = Text(
    "The clock of the bot's host shows {time}, when no node may start. Check the time there with timedatectl, and run "
    "pve-cluster-bot check",
    code="rollout.host-clock",
    traits=FindingTrait.SETTLES,
)
NODE_CLOCK = Text(
    "The clock of {node} shows {time}, when no node may start. Compare it with the bot's: {suggestion}",
    code="rollout.node-clock",
    traits=FindingTrait.SETTLES,
).suggest("nodes")
UNREAD = Text("Cannot check {node}: {why}", code="rollout.read-failed", traits=FindingTrait.READ_FAILED)

_HEALTH_SETTLING = registry.codes_with(InRollout.WAIT)


def may_clear(obstacles: Sequence[Finding]) -> bool:
    """Return whether waiting may remove all the obstacles. Other work or a failed read can cause any of them."""
    return any(_is_unread(obstacle) or _is_other_work(obstacle) for obstacle in obstacles) or all(
        map(is_transient, obstacles)
    )


def is_transient(obstacle: Finding) -> bool:
    return _is_unread(obstacle) or _is_other_work(obstacle) or _settles(obstacle) or _is_backup_storage(obstacle)


def lasting(obstacles: Sequence[Finding]) -> list[Finding]:
    """Leave out other work and its side effects, which say nothing about the state an hour later."""
    codes = {obstacle.code for obstacle in obstacles}
    if REFRESHING.code in codes or "packages.dpkg-running" in codes:
        return []
    if not any(map(_is_other_work, obstacles)):
        return list(obstacles)
    return [obstacle for obstacle in obstacles if not (_is_other_work(obstacle) or _settles(obstacle))]


def _is_other_work(obstacle: Finding) -> bool:
    return obstacle.has(FindingTrait.OTHER_WORK)


def _settles(obstacle: Finding) -> bool:
    return obstacle.has(FindingTrait.SETTLES) or obstacle.code in _HEALTH_SETTLING


def _is_backup_storage(obstacle: Finding) -> bool:
    # A Proxmox Backup Server counts as inactive whenever one request takes over 7 s (pve-storage, PBSPlugin.pm).
    return obstacle.code == "storage.inactive" and obstacle.level is Severity.WARNING


def _is_unread(obstacle: Finding) -> bool:
    return obstacle.has(FindingTrait.READ_FAILED) or obstacle.level is Severity.UNKNOWN
