"""The steps of `build NAME`: those of `create`, then for each other host those of `join`, as soon as the cluster stands."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Step
from bot.actions.build.building import Building
from bot.actions.build.typed import NodeLinks
from bot.cluster import guard
from bot.cluster.creating.steps import step
from bot.cluster.joining.joining import Joining
from bot.cluster.joining.steps import brought_in, member_of
from bot.cluster.seen_there import SEEN
from bot.cluster.shell_wait import RETRY_FOR
from bot.text import Text

WAIT_S = 60  # /etc/pve takes writes some 5 s after corosync has quorum (seen)
STAND_S = WAIT_S + 30
_STAND = f"""set -eu
votes=$1
{SEEN}{RETRY_FOR}stands() {{
  found="corosync has no quorum here"
  said=$(corosync-quorumtool -siH 2>&1) || return 1
  found="the ring has $(field 'Total votes') of $votes votes"
  [ "$(field 'Total votes')" = "$votes" ] || return 1
  found="/etc/pve is read-only"
  writes || return 1
}}
retry_for {WAIT_S} stands || {{ say "after {WAIT_S} s: $found" >&2; exit 1; }}
say "$votes votes, /etc/pve takes writes"
"""


def steps(building: Building) -> tuple[Step, ...]:
    return tuple(each for _, each in _for_whom(building))


def comes_with(building: Building) -> tuple[NodeLinks, ...]:
    """By the number of a step: who comes into the cluster by it."""
    return tuple(whom for whom, _ in _for_whom(building))


def _for_whom(building: Building) -> Iterator[tuple[NodeLinks, Step]]:
    if not building.there:
        yield building.first, step(*building.creating)
    for whom, joining in zip(building.coming, building.joinings, strict=True):
        yield from ((whom, each) for each in _joins(joining))


def _joins(joining: Joining) -> tuple[Step, ...]:
    return (_stands(joining), *brought_in(joining, guard.guard(*_as_planned(joining), *_votes(joining))))


def _stands(joining: Joining) -> Step:
    """What only the steps before have made is not known when people approve: it is looked at here, before anybody joins."""
    member = member_of(joining)
    title = STANDS.fill(cluster=joining.views.name, nodes=", ".join(sorted(joining.views.ids)), node=joining.new)
    return Step(member, title, stand(joining), guard.guard(*_as_planned(joining)), STAND_S)


def stand(joining: Joining) -> tuple[str, ...]:
    """Ends well when the member sees the votes of all that are there, and its /etc/pve takes writes."""
    return ("sh", "-c", _STAND, "stand", str(joining.view.total if joining.view else 0))


def _as_planned(joining: Joining) -> tuple[str, ...]:
    """On the member: the cluster of that name, with those in it that came before, so without the new one."""
    return (guard.host(member_of(joining)), guard.of_cluster(joining.views.name), guard.nodes(joining.views.ids))


def _votes(joining: Joining) -> tuple[str, ...]:
    return guard.votes(joining.view) if joining.view else ()


STANDS = Text(
    en="Wait until {cluster} stands with {nodes}, and takes {node} in",
    fr="Attendre que {cluster} soit debout avec {nodes}, et accueille {node}",
)
