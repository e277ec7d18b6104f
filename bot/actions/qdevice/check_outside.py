"""What forbids to touch the QDevice's own host: no login there, another host, an apt that is in no state to do anything."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from bot.action import EachNode, Finding, Level, no
from bot.actions.qdevice import refusals_outside as refusals
from bot.actions.qdevice import words
from bot.actions.qdevice.standing import Standing
from bot.cluster.apt import LOCK_S, AptTrial, Obstacle
from bot.names import NodeName
from bot.text import Text


def of_login(standing: Standing, address: str, *asked: tuple[EachNode[Any], Text]) -> Iterator[Finding]:
    """*asked*: what it must have said, and what that is. *address*: that it must have, "" for any."""
    host, outside = standing.beside, standing.facts.outside
    if host is None:
        yield no(refusals.NO_LOGIN, words.ADD_LOGIN)
        return
    for each, what in ((outside, words.THE_ADDRESSES), *asked):
        if host in each.silent:
            said = refusals.HOST_SILENT.fill(host=host, what=what, why=each.silent[host])
            yield no(said, words.REPAIR_LOGIN.fill(host=host))
    if address and host in outside.by_node and not standing.is_beside(address):
        yield no(refusals.OTHER_PLACE.fill(host=host, address=address), words.CHECK_CONFIG)


def of_apt(host: NodeName, package: str, trial: AptTrial) -> Iterator[Finding]:
    """What is in the way whatever is asked of it."""
    if trial.obstacle is Obstacle.UNFINISHED:
        yield no(refusals.UNFINISHED.fill(host=host, said=trial.said), words.CONFIGURE_ALL.fill(host=host))
    if trial.obstacle is Obstacle.OTHER:
        yield no(refusals.APT_FAILS.fill(host=host, package=package, said=trial.said), words.TRY_APT.fill(host=host))
    if trial.obstacle is Obstacle.LOCKED:
        yield Finding(Level.WARNING, BUSY.fill(host=host, seconds=LOCK_S))


BUSY = Text(
    code="qdevice.apt-busy",
    en="Another apt or dpkg runs on {host}; it is waited for, {seconds} s at most",
    fr="Un autre apt ou dpkg tourne sur {host} ; il est attendu, {seconds} s au plus",
)
