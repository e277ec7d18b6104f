"""The facts of a rollout's child, with the approved package versions, and its checks beyond those of one node."""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from statistics import median
from typing import ClassVar, cast

from bot.cluster.health.changes import SoakFacts
from bot.cluster.operations.reboot import gates
from bot.cluster.operations.reboot.facts import Facts, followup_facts, shutdown_reads
from bot.cluster.operations.reboot.leftovers import RECORDS_UNKNOWN
from bot.cluster.operations.rollout import survey
from bot.cluster.operations.rollout.effects import shape_of
from bot.cluster.operations.rollout.obstacles import BACKUP_DUE, REFRESHING, UNREAD
from bot.cluster.packages.dpkg import check_dpkg
from bot.cluster.packages.overview import is_reboot_due
from bot.cluster.packages.transaction import PackageChange, PendingUpgrade, PinnedUpgrade
from bot.cluster.pve.schedule import daily_gaps_s
from bot.cluster.pve.tasks.running import BackupJob, BackupJobs, Tasks
from bot.cluster.quorum.qnetd_choice import rival_power_reads
from bot.core import scope_check
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, PerNode, Severity, blocker
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate, format_list
from bot.core.rollout import NodeScope, Scope
from bot.core.units import DAY_S

BACKUP_DUE_S = 1800
_REFRESH_TASK = "aptupdate"
_BACKUP_STARTING_S = 120  # pvescheduler looks for due jobs once a minute, and its loop drifts


@dataclass(frozen=True, kw_only=True)
class ChildFacts(Facts):
    """`pinned` is read only on the nodes where a full upgrade is no longer the approved transaction."""

    IS_UNATTENDED: ClassVar[bool] = True

    pinned: PerNode[PinnedUpgrade] = NOT_QUERIED
    health: SoakFacts = field(kw_only=True)


def child_followups(remaining: Sequence[NodeScope], shutdown: Collection[int], facts: ChildFacts) -> FollowupReads:
    """Request the reads for the first of the `remaining` nodes, and the simulations for all of them."""
    first = remaining[0]
    return {
        **followup_facts(first.node, facts, drains=first.drains),
        **(shutdown_reads([first.node], shutdown, facts) if first.drains else {}),
        **_package_reads(remaining, facts),
    }


def recheck_followups(scope: Scope, facts: ChildFacts) -> FollowupReads:
    """Request the reads for all nodes at once. `ahead_of_turn` selects those of one."""
    return {
        **survey.followup_reads([work.node for work in scope.nodes], scope.guests.shutdown, facts),
        **_package_reads(scope.nodes, facts),
        **rival_power_reads(facts.views),
    }


def ahead_of_turn(node: NodeName, facts: ChildFacts) -> ChildFacts:
    """Return one node's facts as they will be once running tasks have ended. Refreshes stay, to explain apt's errors."""
    refreshes = {
        reader: Tasks(tuple(task for task in tasks.running if task.type == _REFRESH_TASK))
        for reader, tasks in facts.tasks.by_node.items()
    }
    return cast("ChildFacts", survey.facts_of(node, survey.at_rest(replace(facts, tasks=PerNode(refreshes, {})))))


def _package_reads(remaining: Sequence[NodeScope], facts: ChildFacts) -> FollowupReads:
    differing = (work for work in remaining if work.packages and _differs(work, facts))
    return {
        "tasks": {remaining[0].node: Tasks.ARGV},
        "pinned": {work.node: PinnedUpgrade.argv(_changes(work)) for work in differing},
    }


def pin(work: NodeScope, facts: ChildFacts) -> ChildFacts:
    """Return the facts as if the node's lists had nothing newer than the approved versions."""
    node, upgrade = work.node, _transaction(work, facts)
    others = {name: other for name, other in facts.upgrade.by_node.items() if name != node}
    if upgrade is None:
        return replace(facts, upgrade=PerNode(others, {**facts.upgrade.errors, **facts.pinned.errors}))
    return replace(facts, upgrade=PerNode({**others, node: upgrade}, facts.upgrade.errors))


def is_done(work: NodeScope, facts: Facts) -> bool:
    """Return whether the node has the approved packages, has had its reboot and is in service."""
    node = work.node
    if check_dpkg(facts.dpkg, node) or facts.records_for(node) is None or facts.record_of(node):
        return False
    if not all(map(facts.dpkg.by_node[node].has_applied, _changes(work))):
        return False
    if not work.reboots:
        return bool(work.packages)
    kernels = facts.kernels.by_node.get(node)
    has_rebooted = gates.boot_id(node, facts) not in {"", work.boot_id}
    if not has_rebooted or kernels is None or is_reboot_due(facts, node):
        return False
    # An earlier rollout may have installed a newer kernel. Another reboot would only start the same one again.
    is_newer = kernels.running == kernels.next_boot and _release_numbers(kernels.running) > _release_numbers(
        work.kernel
    )
    return work.kernel in {"", kernels.running} or is_newer


def _release_numbers(kernel: str) -> list[int]:
    return [int(digits) for digits in re.findall(r"\d{1,9}", kernel)]


def check_remaining(scope: Scope, remaining: Sequence[NodeScope], facts: ChildFacts) -> list[Finding]:
    """Check that the cluster is the approved one, and that each remaining node can still get its approved work."""
    errors = filter(None, (facts.identity.errors.get(host.node) for host in scope.hosts))
    if changed := [blocker(why) for why in errors if has_trait(why.code, FindingTrait.HOST_KEY_REJECTED)]:
        return changed
    shape = shape_of(remaining[0].node, facts)
    if shape.config_version is not None and shape != scope.shape:
        return [blocker(scope_check.CLUSTER_CHANGED)]
    return [finding for work in remaining if not is_done(work, facts) for finding in _check_node(work, facts)]


def check_backups(work: NodeScope, facts: Facts) -> Iterator[Finding]:
    """Let a backup go first: it locks guests, which would fail their migrations."""
    jobs = (facts.backups.any or BackupJobs()).jobs if work.drains else ()
    if names := [f"{job.id} ({job.schedule})" for job in jobs if _is_due(job)]:
        yield blocker(BACKUP_DUE.format(jobs=format_list(names)))


def _is_due(job: BackupJob) -> bool:
    gaps_s = daily_gaps_s(job.schedule)
    if median(gaps_s) <= BACKUP_DUE_S + _BACKUP_STARTING_S:  # such a job is always about to start
        return False
    # The next run moves on at the scheduled second (pve-manager, API2/Backup.pm), before the job has a task.
    is_starting = any((gap_s - job.starts_in_s) % DAY_S <= _BACKUP_STARTING_S for gap_s in gaps_s)
    return is_starting or -_BACKUP_STARTING_S <= job.starts_in_s <= BACKUP_DUE_S


def note_newer(work: NodeScope, facts: Facts) -> Iterator[Finding]:
    """Name the pending updates that were not approved. `facts` must not be pinned."""
    approved = {change.argument for change in _changes(work)}
    pending = facts.upgrade.by_node.get(work.node, PendingUpgrade()).changes
    if names := [f"{change.name} {change.new}" for change in pending if change.new and change.argument not in approved]:
        yield Finding(Severity.NOTE, NEWER.format(node=work.node, n=len(names), names=abbreviate(names)))


def _check_node(work: NodeScope, facts: ChildFacts) -> Iterator[Finding]:
    node = work.node
    if node not in facts.boots.by_node:
        why = facts.boots.errors.get(node)
        yield blocker(UNREAD.format(node=node, why=why) if why else NOT_CONFIGURED.format(node=node))
    elif facts.records_for(node) is None:
        yield blocker(RECORDS_UNKNOWN)
    elif facts.record_of(node):
        yield blocker(UNFINISHED.format(node=node), command=f"return {node}")
    elif unsettled := check_dpkg(facts.dpkg, node, facts.last_install):
        yield from unsettled
    elif gates.boot_id(node, facts) != work.boot_id:
        why = facts.kernels.errors.get(node)
        yield blocker(UNREAD.format(node=node, why=why) if why else scope_check.REBOOTED.format(node=node))
    elif work.packages:
        yield from explain_by_refresh(node, facts, [*_check_transaction(work, facts)])


def explain_by_refresh(node: NodeName, facts: Facts, obstacles: list[Finding]) -> list[Finding]:
    """Add the reason to wait if there are obstacles while the node replaces its lists."""
    tasks = (facts.tasks.any or Tasks()).running
    is_refreshing = any(task.node == node and task.type == _REFRESH_TASK for task in tasks)
    return [blocker(REFRESHING.format(node=node)), *obstacles] if obstacles and is_refreshing else obstacles


def _check_transaction(work: NodeScope, facts: ChildFacts) -> Iterator[Finding]:
    node, upgrade = work.node, _transaction(work, facts)
    if upgrade is None:
        yield blocker(UNREAD.format(node=node, why=facts.pinned.errors.get(node) or facts.upgrade.errors[node]))
    elif upgrade.error:
        yield blocker(UNAVAILABLE.format(node=node, why=upgrade.error))
    elif different := {*upgrade.changes} ^ {*_changes(work)}:
        names = abbreviate(sorted({change.name for change in different}))
        yield blocker(scope_check.PACKAGES.format(node=node, names=names))


def _changes(work: NodeScope) -> tuple[PackageChange, ...]:
    return tuple(map(PackageChange.from_line, work.packages))


def _differs(work: NodeScope, facts: Facts) -> bool:
    upgrade = facts.upgrade.by_node.get(work.node)
    return upgrade is not None and upgrade.changes != _changes(work)


def _transaction(work: NodeScope, facts: ChildFacts) -> PendingUpgrade | None:
    """Return what installing the approved versions would do now, or None if that is unknown."""
    if not work.packages:
        return PendingUpgrade()
    if not _differs(work, facts):
        return facts.upgrade.by_node.get(work.node)
    pinned = facts.pinned.by_node.get(work.node)
    return pinned.upgrade if pinned else None


NOT_CONFIGURED = Text("{node} is no longer in the bot's configuration", code="rollout.node-not-configured")
UNFINISHED = Text("{node} has an unfinished update or reboot from another request", code="rollout.other-run-unfinished")
UNAVAILABLE = Text(
    "apt can no longer install the approved versions on {node}: {why}", code="rollout.versions-unavailable"
)
NEWER = Text(
    "{node} has {n} newer {n:update|updates}, which this rollout does not install: {names}",
    code="rollout.newer-packages",
)
