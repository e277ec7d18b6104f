"""MERGED

The arithmetic of votes, as corosync's votequorum does it. Pure.

What the votes of a ring would be without one of its nodes. Pure.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.quorum.quorumtool import QdeviceVotes, QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import Votes
from bot.core.names import NodeName

_MAX_DISTANCE = 200  # a vote can count up to 2 ** 32


@dataclass(frozen=True)
class ExpectedOutcome:
    """What `expected N` would do. *needed* and *quorate* are what they would be; unchanged if it is refused."""

    n: int
    accepted: bool
    needed: int
    quorate: bool
    survives: int


def votes_needed(expected: int) -> int:
    """More than half, the QDevice's votes included."""
    return expected // 2 + 1


def voters(view: QuorumView) -> tuple[int, ...]:
    """The votes of everybody who votes now, the QDevice being one of them."""
    cast = view.qdevice.cast if view.qdevice else 0
    return tuple(votes for votes in (*(member.votes for member in view.members), cast) if votes)


def count_tolerated_failures(votes: Iterable[int], needed: int) -> int:
    """How many more voters may fail, whichever they are: the heaviest are taken first."""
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


def min_expected_votes(view: QuorumView) -> int:
    """The fewest votes that corosync expects, whatever is set: the members' and the QDevice's, given or not (votequorum.c)."""
    return sum(member.votes for member in view.members) + (view.qdevice.worth if view.qdevice else 0)


def predict_reload(view: QuorumView, conf: CorosyncConf) -> QuorumView:
    """Once corosync has loaded *conf*: it expects what the nodes listed there are worth, or, if that is more, `least`."""
    cast, worth = view.qdevice.cast if view.qdevice else 0, conf.device.votes if conf.device else 0
    listed = conf.votes
    if conf.device and conf.root.last("quorum", "device", "votes") is None:
        # Only default device votes are added to the node list's (corosync 3.1.9, votequorum_readconfig).
        worth = len(conf.nodes) - 1
        listed += worth
    new_cast = worth if cast else 0
    seen = replace(view, qdevice=QdeviceVotes(new_cast, worth), total=view.total - cast + new_cast)
    expected = max(listed, min_expected_votes(seen))
    needed = votes_needed(expected)
    return replace(seen, expected=expected, needed=needed, quorate=seen.total >= needed)


def predict_expected(view: QuorumView, n: int) -> ExpectedOutcome:
    """Corosync refuses N below the votes present, and on a quorate cluster an N that would end the quorum."""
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
    """Every N worth looking at: from 1 to the first too large one, and to what is expected now; of very many the nearest."""
    first = max(1, view.total - _MAX_DISTANCE)
    most = min(max(2 * view.total, view.highest, view.expected, first), first + 2 * _MAX_DISTANCE)
    return tuple(predict_expected(view, n) for n in range(first, most + 1))


def suggest_expected(view: QuorumView) -> int | None:
    """The N that brings the quorum back: the votes present. None while there is quorum, or where no N does."""
    return None if view.quorate or not predict_expected(view, view.total).quorate else view.total


def as_votes(view: QuorumView) -> Votes:
    return Votes(view.total, view.expected, view.needed, view.quorate, failure_tolerance(view))


def weakest_peer_view(views: ClusterViews, node: NodeName) -> QuorumView | None:
    """The ring, *node* still in it, as that one of the others sees it that would have the fewest votes without it.

    A QDevice's vote counts only for the nodes it serves: for one that says nothing it is not there.
    """
    best, ring = views.best, views.ring
    if best is None:
        return None
    bare = replace(best, total=sum(member.votes for member in best.members), qdevice=None)
    others = (ring.get(one, bare) for one, id_ in views.ids.items() if one != node and id_ in best.member_ids)
    return min(others, key=lambda view: view.total, default=bare)


def node_votes(views: ClusterViews, node: NodeName) -> int:
    """As the ring counts them, or the file where it is in none."""
    best, file = views.best, views.file
    counted = {member.id: member.votes for member in best.members} if best else {}
    listed = file.nodes[node].votes if file and node in file.nodes else 0
    return counted.get(views.ids.get(node, 0), listed)


def votes_left(views: ClusterViews, node: NodeName) -> int:
    """To the others, without it."""
    view = weakest_peer_view(views, node)
    return view.total - node_votes(views, node) if view else 0


def votes_without(views: ClusterViews, node: NodeName) -> Votes | None:
    """What it would be if *node*, which is in the ring, went off; None where nobody has a view."""
    view = weakest_peer_view(views, node)
    if view is None:
        return None
    own, others = node_votes(views, node), [*voters(view)]
    if own in others:
        others.remove(own)
    left = view.total - own
    quorate = view.quorate and left >= view.needed
    return replace(
        as_votes(view), present=left, quorate=quorate, survives=count_tolerated_failures(others, view.needed)
    )
