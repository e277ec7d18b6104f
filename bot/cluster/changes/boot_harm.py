"""The harm that powering a node on can do. Every command that boots a node, or advises to, asks here.

Each harm is a blocker, so that it also stops a request which was harmless when it was made. A second quorum cannot be
accepted. The others can, and `--accept` makes `power on` a destructive request (`bot.commands.policy`).
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.cluster.changes.ha_overwrites import check_failback
from bot.cluster.changes.recorded_harm import (
    KEEP_DATA,
    MAX_JOBS,
    QUORUM_FIRST,
    RECORDED_OVERWRITE,
    check_newer_disks,
    check_outdated_quorum,
    check_unseen_quorum,
    describe_fence,
    refuse_loss,
)
from bot.cluster.fitness import Part
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.pve.storage.replication import ReplicationJob, format_job_ids
from bot.cluster.quorum.forced import can_gain_quorum, could_be_quorate
from bot.cluster.quorum.outdated import check_early_start
from bot.cluster.quorum.qdevice_votes import advise_device_first
from bot.cluster.quorum.views import ClusterViews
from bot.core import overrides
from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName


def check_boot(
    node: NodeName,
    views: ClusterViews,
    jobs: Sequence[ReplicationJob] = (),
    scheduler: HaScheduler | None = None,
    *,
    is_planned: bool = False,
    unread: Text | None = None,
) -> Iterator[Finding]:
    """Yield a blocker for each harm, and a warning if the bot has fenced the node.

    Args:
        node: The node to power on.
        views: Must include what the BMCs of all silent nodes report.
        jobs: The replication jobs of the guests that were, or are about to be, recovered from the node.
        scheduler: HA's configuration, by which it may move those guests back.
        is_planned: Whether the bot shut the node down, so that nothing is amiss if no member can vouch for it.
        unread: Why `jobs` could not be determined, if so.
    """
    if views.ids and node not in views.ids:
        yield blocker(_UNLISTED.format(node=node, cluster=views.name), override=overrides.REMOVED)
    yield from _check_quorum(node, views)
    yield from _check_replication(node, views, jobs)
    yield from check_newer_disks(node, views, [job.id for job in jobs if job.will_run])
    if scheduler:
        yield from check_failback(node, views, jobs, scheduler)
    if reason := _why_unchecked(node, views, unread):
        text = _UNCHECKED.format(node=node, why=reason)
        yield Finding(Severity.NOTE, text) if is_planned else blocker(text, override=overrides.UNCHECKED)
    yield from describe_fence(node, views)


def may_boot_harm(
    node: NodeName, views: ClusterViews, jobs: Sequence[ReplicationJob], scheduler: HaScheduler | None
) -> bool:
    """Return whether advice must lead to a check instead of `power on`.

    Beyond the blockers, that covers unseen nodes that votequorum's options could make quorate without a majority,
    and members without a working /etc/pve, on which the check cannot be completed.
    """
    if views.ring and all(views.fitness.find(member, Part.PMXCFS) for member in views.ring):
        return True
    findings = check_boot(node, views, jobs, scheduler)
    return bool(views.possible_majority) or any(finding.blocks for finding in findings)


def _check_quorum(node: NodeName, views: ClusterViews) -> Iterator[Finding]:
    partners = _find_second_quorum(node, views)
    if partners:
        text = _SECOND_QUORUM.format(node=node, others=", ".join(partners))
        yield blocker(text, _RECONNECT.format(others=", ".join(partners)), command="diagnose quorum")
    elif partners is not None:
        fix = advise_device_first(views) or _VERIFY_NETWORK.format(node=node)
        yield blocker(_QUORUM_ALONE.format(node=node), fix)
    elif views.forced:
        yield _describe_forced(node, views)
    yield from check_unseen_quorum(node, views)
    if views.measures.missed:
        yield from check_early_start(node, views)
        yield from check_outdated_quorum(node, views, [other for other in views.ids if _has_power(other, views)])


def _describe_forced(node: NodeName, views: ClusterViews) -> Finding:
    """Let an approver answer for this boot: while the other missing nodes are off, it cannot form a second quorum."""
    unverified = [other for other in views.missing() if other != node and not views.verdict(other).is_off]
    if views.file and unverified and can_gain_quorum([node, *unverified], views.file):
        text = _FORCED_BESIDE_UNKNOWN.format(node=node, others=", ".join(unverified)).with_code(_FORCED.code)
        fix = _ONE_AT_A_TIME
        question = _ATTEST_OFF.format(nodes=", ".join(unverified))
        subject = Subject((node, *unverified))
    else:
        text = _FORCED.format(node=node)
        fix = _CHECK_LINKS.format(node=node)
        question = _ATTEST_LINKS.format(node=node)
        subject = Subject((node,))
    return replace(blocker(text, fix, override=overrides.QUORUM), question=question, subject=subject)


def _find_second_quorum(node: NodeName, views: ClusterViews) -> list[NodeName] | None:
    """Return the other nodes with which `node` could be quorate beside the cluster, or None if it cannot be."""
    for view in views.forced:
        outside = [other for other, id_ in views.ids.items() if other != node and id_ not in view.member_ids]
        partners = [other for other in outside if _has_power(other, views)]
        if views.file and node in views.ids and can_gain_quorum([node, *partners], views.file):
            return partners
    # Removed nodes still count each other's votes, by their outdated corosync.conf.
    for removed in () if node in views.ids else views.removed_nodes:
        conf = views.conf.by_node[removed]
        outside = [other for other in conf.nodes if other != node and other not in views.ids]
        partners = [other for other in outside if _has_power(other, views)]
        if node in conf.nodes and can_gain_quorum([node, *partners], conf):
            return partners
    return None


def _has_power(node: NodeName, views: ClusterViews) -> bool:
    verdict = views.verdict(node)
    is_in_a_ring = any(views.ids.get(node) in view.member_ids for view in views.by_node.values())
    return verdict.is_running or verdict.is_on_but_silent or is_in_a_ring


def _check_replication(node: NodeName, views: ClusterViews, jobs: Sequence[ReplicationJob]) -> Iterator[Finding]:
    is_quorate = views.best is not None and views.best.quorate
    for warning in warn_of_reversal(node, jobs, is_quorate=is_quorate):
        yield refuse_loss(warning, node, warning.subject.guests, views)


def _why_unchecked(node: NodeName, views: ClusterViews, unread: Text | None) -> Text | None:
    if not views.ring:
        others = {*views.quorum.by_node, *views.quorum.errors} - {node}
        has_no_cluster = all(views.is_unjoined(other) for other in others)
        return None if has_no_cluster or _is_first_to_return(node, views) else _NO_MEMBER
    unseen = [other for other in views.unknown_nodes if other != node and not views.verdict(other).is_off]
    if views.file and could_be_quorate(unseen, views.best, views.file):
        return _MINORITY.format(nodes=", ".join(unseen))
    return unread or views.measures.unread


def _is_first_to_return(node: NodeName, views: ClusterViews) -> bool:
    """Return whether the record vouches for the node's /etc/pve, and corosync is known to run on no other."""
    if node not in views.ids or not views.measures.missed or views.measures.missed_by([views.ids[node]]):
        return False
    return all(other in views.quorum.by_node or views.verdict(other).is_off for other in views.ids if other != node)


def warn_of_reversal(lost: NodeName, jobs: Sequence[ReplicationJob], *, is_quorate: bool = True) -> Iterator[Finding]:
    """Warn of those `jobs` that will run."""
    if not (due := [job for job in jobs if job.will_run]):
        return
    fix = KEEP_DATA if is_quorate else QUORUM_FIRST
    guests = tuple(dict.fromkeys(job.guest for job in due))
    yield Finding(
        Severity.WARNING,
        _OVERWRITES.format(node=lost, jobs=", ".join(job.id for job in due)),
        fix.format(node=lost, jobs=format_job_ids(due[:MAX_JOBS])),
        subject=Subject((lost,), guests),
    )


_UNLISTED = Text(
    "{node} is not a node of {cluster}. If it was removed and not reinstalled, it can damage the cluster when it boots",
    code="power.not-a-member",
)
_FORCED = Text(
    "Quorum is forced. If {node} cannot reach the members, it runs outside the cluster with outdated guest configs",
    code="power.quorum-forced",
)
_FORCED_BESIDE_UNKNOWN = Text(
    "Quorum is forced. {node} could form a second quorum, and start guests twice, with these nodes that are not "
    "verified as off: {others}"
)
_CHECK_LINKS = Text(
    "Make sure that the cluster network of {node} works. Let it rejoin before you power on another node"
)
_ONE_AT_A_TIME = Text("Make sure that the other missing nodes are off. Let each rejoin before you power on the next")
_ATTEST_OFF = Text("How do you know that these nodes are powered off: {nodes}?")
_ATTEST_LINKS = Text("How do you know that the cluster network of {node} works?")
_SECOND_QUORUM = Text(
    "{node} could form a second quorum, and start guests twice, with these nodes that are on outside the cluster: "
    "{others}",
    code="power.second-quorum",
)
_RECONNECT = Text("First reconnect or power off {others}")
_QUORUM_ALONE = Text(
    "Quorum is forced, and {node} has a majority alone or with the QDevice. If it cannot reach the members, it forms "
    "a second quorum and starts guests twice",
    code="power.second-quorum-alone",
)
_VERIFY_NETWORK = Text(
    "Repair the cluster network, and keep corosync-qnetd stopped on any QDevice host until {node} has rejoined. The "
    "bot cannot verify that, so power {node} on by hand"
)
_UNCHECKED = Text(
    "Cannot rule out that {node} was removed, that quorum is forced, or that replication will overwrite its disks: {why}",
    code="power.boot-unchecked",
)
_NO_MEMBER = Text("No cluster member responded")
_MINORITY = Text("these silent nodes may have quorum: {nodes}")
_OVERWRITES = Text(
    "Within minutes of {node}'s return, replication overwrites its disks, which hold the changes that the replicas lack. "
    "Jobs: {jobs}"
).with_code(RECORDED_OVERWRITE.code)
