"""The votes that corosync expects, while it runs: set by `pvecm expected`, climbing as voters come back. Pure."""

from __future__ import annotations

from dataclasses import replace

from bot.demo.cluster.model.pmxcfs import synchronize
from bot.demo.cluster.model.state import ClusterState, Service


def accepts(now: ClusterState, node: str, n: int) -> bool:
    """Corosync's own rule (votequorum.c): not below the votes present, and never out of quorum."""
    votes = now.votes(node)
    return n >= votes and not (now.is_quorate(node) and n // 2 + 1 > votes)


def force(now: ClusterState, node: str, n: int) -> ClusterState:
    """Set on *node* and all that are in one ring with it."""
    own = {**dict(now.forced), **dict.fromkeys(now.members(node), n)}
    return converge(replace(now, forced=tuple(sorted(own.items()))))


def minimum_expected(now: ClusterState, node: str) -> int:
    """Of the ring's members and of the QDevice, whether it gives its votes or not (votequorum.c)."""
    conf = now.member_conf(node)
    return sum(conf.member(n).votes for n in now.members(node)) + now.qdevice_worth(node)


def converge(now: ClusterState) -> ClusterState:
    """After any change: who joins takes the ring's files and number over, which is never below `least` (seen).

    It lives in the memory of corosync: a node on which that stopped has none.
    """
    now = _expire_suspensions(synchronize(now))
    found: dict[str, int] = {}
    for ring in {now.members(node) for node in now.layout.nodes if now.has_corosync(node)}:
        set_ = [n for node, n in now.forced if node in ring]
        listed = now.member_conf(ring[0]).expected
        expected = max(min(set_), minimum_expected(now, ring[0])) if set_ else listed
        found |= dict.fromkeys(ring, expected) if expected != listed else {}
    return replace(now, forced=tuple(sorted(found.items())))


def suspend_qdevice(now: ClusterState, node: str) -> ClusterState:
    """Set the QDevice's votes to 0 on *node*. The rules and their sources are in `bot.cluster.quorum.qdevice_votes`."""
    failed = {node} if now.has_daemon(node) and not now.member_conf(node).is_lms else set()
    suspended = tuple(sorted({**dict(now.suspended), node: now.members(node)}.items()))
    return _recount(replace(now, suspended=suspended, failed_daemons=now.failed_daemons | failed), node)


def restore_qdevice(now: ClusterState, node: str) -> ClusterState:
    """Restore the QDevice's votes, which the whole ring adopts, and start the daemon on *node*."""
    suspended = tuple(entry for entry in now.suspended if entry[0] not in now.members(node))
    stopped = now.stopped - {(node, Service.QDEVICE)}
    return _recount(
        replace(now, suspended=suspended, stopped=stopped, failed_daemons=now.failed_daemons - {node}), node
    )


def _recount(now: ClusterState, node: str) -> ClusterState:
    return force(now, node, sum(member.votes for member in now.member_conf(node).members))


def _expire_suspensions(now: ClusterState) -> ClusterState:
    """A joining node brings the QDevice's votes back, but does not restart a failed daemon."""
    running = {node for node in now.layout.nodes if now.has_corosync(node) and now.member_conf(node).has_qdevice}
    suspended = tuple(
        (node, now.members(node))
        for node, ring in now.suspended
        if node in running and set(now.members(node)) <= set(ring)
    )
    return replace(now, suspended=suspended, failed_daemons=now.failed_daemons & running)
