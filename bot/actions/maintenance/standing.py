"""What forbids to tell HA anything of a node's maintenance, whichever way: nobody to tell, nobody who listens."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from bot.action import EachNode, Finding, Level, no
from bot.actions.maintenance import words
from bot.actions.maintenance.facts import Args, Facts
from bot.actions.maintenance.refusals import (
    ASLEEP,
    NO_QUORUM,
    NO_SUCH_NODE,
    NO_TELLER,
    NO_VIEW,
    NOT_KNOWN,
    TOO_OLD,
)
from bot.cluster import ha_words
from bot.cluster.silence import silent
from bot.text import Text


def ground(args: Args, facts: Facts) -> list[Finding]:
    """Without these nothing else can be said."""
    best = facts.views.best
    if best is None:
        return [no(NO_VIEW, facts.start_advice)]
    if args.node not in facts.views.ids:
        return [no(NO_SUCH_NODE.fill(node=args.node, known=", ".join(facts.nodes)))]
    return []


def told(args: Args, facts: Facts) -> Iterator[Finding]:
    """That there is quorum, somebody to tell, and a manager that listens."""
    best = facts.views.best
    if best is not None and not best.quorate:
        yield no(NO_QUORUM.fill(present=best.total, needed=best.needed), ha_words.EXPECTED)
    elif facts.teller(args.node) is None:
        yield no(NO_TELLER, ha_words.WRITES)
    yield from facts.require_master()
    yield from _known(facts)
    yield from _packages(facts)
    yield from (silent(node, why) for node, why in facts.identity.silent.items() if facts.views.online(node))


def _known(facts: Facts) -> Iterator[Finding]:
    asked: tuple[tuple[EachNode[Any], Text], ...] = (
        (facts.ha, ha_words.ITS_STATE),
        (facts.lrm, words.ITS_MANAGERS),
        (facts.services, ha_words.ITS_SERVICES),
        (facts.resources, ha_words.ITS_GUESTS),
        (facts.ha_package, ha_words.ITS_PACKAGE),
    )
    yield from (no(NOT_KNOWN.fill(what=what), ha_words.AGAIN) for each, what in asked if each.any is None)


def _packages(facts: Facts) -> Iterator[Finding]:
    """Each node may be the manager that takes the command, and the one that is to move its services."""
    said = {node: one for node, one in facts.ha_package.by_node.items() if facts.views.online(node)}
    if old := [node for node, one in said.items() if not one.has_maintenance]:
        yield no(TOO_OLD.fill(nodes=", ".join(old)), words.UPGRADE)
        return
    sleepers = [node for node, one in said.items() if not one.wakes]
    if sleepers and facts.wanted is not None and not facts.wanted.by_sid:
        yield no(ASLEEP.fill(nodes=", ".join(sleepers)), words.UPGRADE)


def managed(facts: Facts) -> Iterator[Finding]:
    """Who decides in HA, and whether it and the others still write."""
    state, managers = facts.state, facts.managers
    if state is None or managers is None or not (facts.wanted and facts.wanted.by_sid):
        return
    if state.master and facts.master_problem is None:
        yield Finding(Level.NOTE, words.MASTER.fill(node=state.master))
    mute = [node for node in facts.nodes if facts.views.online(node) and managers.is_mute(node)]
    if mute:
        yield Finding(Level.WARNING, words.MUTE.fill(nodes=", ".join(mute)), words.LOOK_LRM)
