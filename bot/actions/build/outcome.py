"""The quorum of the cluster that `build NAME` makes: what it survives, and what a QDevice would add where the count is even."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, Votes
from bot.actions.build.building import Building
from bot.cluster.joining.votes import after
from bot.cluster.vote_rules import quorum_of, survives
from bot.cluster.votes_without import as_votes
from bot.text import Text

_ONE = Votes(1, 1, 1, quorate=True, survives=0)


def before(building: Building) -> Votes:
    """Where there is no cluster nobody votes."""
    view = building.views.best
    return as_votes(view) if view else Votes(0, 0, 0, quorate=False, survives=0)


def afterwards(building: Building) -> Votes:
    joined = after(building.joinings[-1]) if building.joinings else None
    return joined or (before(building) if building.there else _ONE)


def outcome(building: Building) -> Iterator[Finding]:
    votes = afterwards(building)
    values = {"votes": votes.expected, "needed": votes.needed, "survives": votes.survives}
    if votes.expected % 2:
        yield Finding(Level.NOTE, ODD.fill(**values))
    else:
        yield even(votes)


def even(votes: Votes) -> Finding:
    """A QDevice has one vote where the count of nodes is even."""
    with_device = survives([1] * (votes.expected + 1), quorum_of(votes.expected + 1))
    values = {"votes": votes.expected, "needed": votes.needed, "survives": votes.survives}
    return Finding(Level.WARNING, EVEN.fill(**values, more=with_device), QDEVICE)


ODD = Text(
    code="build.odd-votes",
    en="{votes} votes afterwards: {needed} needed, {survives} may fail",
    fr="{votes} voix ensuite : il en faut {needed}, {survives} {survives:peut|peuvent} tomber",
)
EVEN = Text(
    code="build.even-votes",
    en="{votes} votes are an even number: {needed} needed, {survives} may fail. With a QDevice it is {more}: one is recommended",
    fr="{votes} voix, c'est un nombre pair : il en faut {needed}, {survives} {survives:peut|peuvent} tomber. Avec un QDevice, {more} : il est "
    "recommandé",
)
QDEVICE = Text(
    en="Once it stands, /pve-cluster wizard asks where; typed: /pve-cluster qdevice setup IP, a host outside of the cluster",
    fr="Une fois debout, /pve-cluster wizard demande où ; tapé : /pve-cluster qdevice setup IP, un hôte hors du cluster",
)
