"""Vote arithmetic that follows corosync's votequorum."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.quorum.qnetd_choice import is_large_enough, rivals_with, rivals_without
from bot.cluster.quorum.quorumtool import QdeviceVotes, Quorum, QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import PerNode, Votes
from bot.core.names import NodeName

_MAX_DISTANCE = 200  # bounds the predictions, since vote counts can reach 2 ** 32


@dataclass(frozen=True)
class ExpectedOutcome:
    """The predicted result of `pvecm expected N`. If it is rejected, the values are the current ones."""

    n: int
    accepted: bool
    needed: int
    quorate: bool
    survives: int


def votes_needed(expected: int) -> int:
    """Return a majority of `expected`, which includes the QDevice's votes."""
    return expected // 2 + 1


def voters(view: QuorumView) -> tuple[int, ...]:
    """Return the votes that each single failure would take away. Every count of tolerated failures starts here.

    The QDevice counts only if it votes for all members, because any of them may be the survivor. If qnetd runs on a
    member, the two fail together.
    """
    votes_by_id: dict[int | None, int] = {member.id: member.votes for member in view.members}
    if view.qdevice and not any(member.lacks_qdevice_vote for member in view.members):
        votes_by_id[view.qnetd_node_id] = votes_by_id.get(view.qnetd_node_id, 0) + view.qdevice.cast
    return tuple(votes for votes in votes_by_id.values() if votes)


def count_tolerated_failures(votes: Iterable[int], needed: int) -> int:
    """Count the voters that can fail in the worst case, losing those with the most votes first."""
    left = sorted(votes)
    count = -1
    while sum(left) >= needed:
        count += 1
        if not left:
            break
        left.pop()
    return max(count, 0)


def failure_tolerance(view: QuorumView) -> int:
    return count_tolerated_failures(voters(view), view.needed)


def tally(votes: Sequence[int], expected: int) -> Votes:
    """Return the figures of a cluster in which these voters are present, and `expected` includes the absent ones."""
    present = sum(votes)
    needed = votes_needed(expected)
    return Votes(present, expected, needed, present >= needed, count_tolerated_failures(votes, needed))


def tally_with_qdevice(votes: Sequence[int], expected: int) -> Votes:
    """Add the one vote that a QDevice has in a cluster with an even number of nodes."""
    return tally((*votes, 1), expected + 1)


def votes_on_every_member(view: QuorumView) -> int:
    """Return the votes present, without a QDevice vote that some member lacks."""
    is_partial = any(member.lacks_qdevice_vote for member in view.members)
    return view.total - view.qdevice.cast if view.qdevice and is_partial else view.total


def min_expected_votes(view: QuorumView) -> int:
    """Return the floor for expected votes: the members' plus the QDevice's, cast or not (votequorum.c)."""
    return sum(member.votes for member in view.members) + (view.qdevice.worth if view.qdevice else 0)


def initial_expected_votes(conf: CorosyncConf) -> int:
    """Return the node list's votes. Only default device votes are added (corosync 3.1.9, votequorum_readconfig)."""
    return conf.votes + (len(conf.nodes) - 1 if _has_default_device_votes(conf) else 0)


def _has_default_device_votes(conf: CorosyncConf) -> bool:
    return conf.device is not None and conf.root.last("quorum", "device", "votes") is None


def predict_reload(view: QuorumView, conf: CorosyncConf) -> QuorumView:
    """Predict `view` after loading `conf`: corosync expects the listed votes, or `min_expected_votes` if higher."""
    cast, worth = view.qdevice.cast if view.qdevice else 0, conf.device.votes if conf.device else 0
    if _has_default_device_votes(conf):
        worth = len(conf.nodes) - 1
    new_cast = worth if cast else 0
    seen = replace(view, qdevice=QdeviceVotes(new_cast, worth), total=view.total - cast + new_cast)
    expected = max(initial_expected_votes(conf), min_expected_votes(seen))
    needed = votes_needed(expected)
    return replace(seen, expected=expected, needed=needed, quorate=seen.total >= needed)


def predict_expected(view: QuorumView, n: int) -> ExpectedOutcome:
    """Predict `pvecm expected N`. Corosync rejects an N below the votes present, or one that would lose quorum."""
    if n < max(view.total, 1) or (view.quorate and votes_needed(n) > view.total):
        return ExpectedOutcome(
            n, accepted=False, needed=view.needed, quorate=view.quorate, survives=failure_tolerance(view)
        )
    needed = votes_needed(max(n, min_expected_votes(view)))
    quorate = needed <= view.total
    return ExpectedOutcome(
        n, accepted=True, needed=needed, quorate=quorate, survives=count_tolerated_failures(voters(view), needed)
    )


def predict_expected_range(view: QuorumView) -> tuple[ExpectedOutcome, ...]:
    """Predict each N from 1 to the first that is too large, or to the current value if that is higher.

    A very long range is limited to values near the votes present.
    """
    first = max(1, view.total - _MAX_DISTANCE)
    most = min(max(2 * view.total, view.highest, view.expected, first), first + 2 * _MAX_DISTANCE)
    return tuple(predict_expected(view, n) for n in range(first, most + 1))


def suggest_expected(view: QuorumView) -> int | None:
    """Return the votes present if expecting that many would restore a lost quorum, or else None."""
    return None if view.quorate or not predict_expected(view, view.total).quorate else view.total


def as_votes(view: QuorumView) -> Votes:
    """Give the votes on which the tolerated failures rest, unless the quorum itself rests on more."""
    common = votes_on_every_member(view)
    present = common if common >= view.needed else view.total
    return Votes(present, view.expected, view.needed, view.quorate, failure_tolerance(view))


def _without_qdevice(view: QuorumView) -> QuorumView:
    return replace(view, total=sum(member.votes for member in view.members), qdevice=None)


def weakest_peer_view(views: ClusterViews, node: NodeName) -> QuorumView | None:
    """Return the current view of the other member that counts the fewest votes.

    A QDevice vote counts only on the nodes it serves, and not at all if qnetd runs on `node` or may withdraw the
    vote once `node` has left.
    """
    best, ring = views.best, views.ring
    if best is None:
        return None
    bare = _without_qdevice(best)
    node_id = views.ids.get(node)
    if node_id and node_id == best.qnetd_node_id:
        return bare
    if views.online(node) and (rivals_without(views, node) or not is_large_enough(views, len(best.members) - 1)):
        return bare
    reported = {view.node_id: view for view in ring.values()}
    peer_views = []
    for member in best.members:
        if member.id != node_id:
            inferred = bare if member.lacks_qdevice_vote else best  # for a member that the bot cannot reach
            peer_views.append(reported.get(member.id, inferred))
    return min(peer_views, key=lambda view: view.total, default=bare)


def node_votes(views: ClusterViews, node: NodeName) -> int:
    """Return the votes of `node` in the ring, or in corosync.conf if it is not a member."""
    best, file = views.best, views.file
    counted = {member.id: member.votes for member in best.members} if best else {}
    listed = file.nodes[node].votes if file and node in file.nodes else 0
    return counted.get(views.ids.get(node, 0), listed)


def votes_left(views: ClusterViews, node: NodeName) -> int:
    """Return the votes that remain without `node`."""
    view = weakest_peer_view(views, node)
    return view.total - node_votes(views, node) if view else 0


def votes_without(views: ClusterViews, node: NodeName, *, runs_qnetd: bool = False) -> Votes | None:
    """Predict the votes if the member `node` went offline; None if no node has a view.

    `runs_qnetd` is for a QDevice at an address of the node that the cluster's own files do not list.
    """
    view = weakest_peer_view(views, node)
    if view is None:
        return None
    if runs_qnetd:
        view = _without_qdevice(view)
    survivors = tuple(member for member in view.members if member.id != views.ids.get(node))
    left = view.total - node_votes(views, node)
    return as_votes(replace(view, members=survivors, total=left, quorate=view.quorate and left >= view.needed))


def votes_with(views: ClusterViews, node: NodeName) -> Votes | None:
    """Predict the votes once the listed `node` is a member; None if no node has a view.

    The node adopts the expected votes of a quorate partition, and raises them only to cover its own and the QDevice's
    (votequorum.c, the handler of nodeinfo messages). Otherwise it brings those of corosync.conf.
    A QDevice vote that the members lack today is not counted on. `likely_votes_with` adds it.
    """
    best, file = views.best, views.file
    if best is None or file is None or node not in file.nodes:
        return None
    if views.online(node):
        return as_votes(best)
    own_votes = node_votes(views, node)
    if best.quorate:
        device_votes = file.device.votes if file.device else 0
        floor = sum(member.votes for member in best.members) + own_votes + device_votes
    else:
        floor = predict_reload(best, file).expected
    expected = max(best.expected, floor)
    if rivals_with(views, node):
        best = _without_qdevice(best)
    present, needed = best.total + own_votes, best.needed if expected == best.expected else votes_needed(expected)
    return Votes(
        present, expected, needed, present >= needed, count_tolerated_failures((*voters(best), own_votes), needed)
    )


def votes_with_qdevice(views: ClusterViews, node: NodeName) -> Votes | None:
    """Predict the votes if qnetd sides with a partition without quorum once `node` joins it, or starts it alone.

    Return None if qnetd would not. Whether it can be reached is for the caller to judge.
    """
    best, file = views.best, views.file
    if file is None or file.device is None or (best and best.quorate):
        return None
    votes = [member.votes for member in best.members] if best else []
    votes.append(node_votes(views, node))
    if not is_large_enough(views, len(votes)) or rivals_with(views, node):
        return None
    votes.append(file.device.votes)
    return tally(votes, max(initial_expected_votes(file), best.expected if best else 0, sum(votes)))


def likely_votes_with(views: ClusterViews, node: NodeName) -> Votes | None:
    """Like `votes_with`, but with a QDevice vote that the join can win. Announce this quorum, but do not wait for it."""
    votes, best = votes_with(views, node), views.best
    if votes is None or best is None or views.online(node):
        return votes
    is_split = views.by_node.keys() != views.ring.keys()
    if is_large_enough(views, len(best.members)) and not is_split:
        return votes  # a working QDevice would be voting already
    return votes_with_qdevice(views, node) or votes


def unchanged_votes(quorum: PerNode[Quorum]) -> tuple[Votes | None, Votes | None]:
    """Return the votes before and after a change that does not affect them."""
    views = [answer.view for answer in quorum.by_node.values() if answer.view]
    now = as_votes(max(views, key=lambda view: (view.quorate, view.total))) if views else None
    return now, now
