"""What `build NAME` asks once it is known who comes in which order: what `create` and `join` ask, in one question each."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from bot.action import Asked
from bot.actions.build.building import Building
from bot.actions.build.facts import Args, Facts
from bot.cluster.creating.facts import wanted
from bot.cluster.joining import further as joining
from bot.cluster.wanted_links import questions_of
from bot.names import NodeName


def further(args: Args, facts: Facts) -> Asked:
    building = Building(args, facts)
    own = () if building.there else (wanted(*building.creating),)
    each = [joining.further(one.args, one.facts) for one in building.joinings]
    return {
        "paths": questions_of((*own, *(one.wanted for one in building.joinings)), facts.addresses),
        "served": _merged(one.get("served", {}) for one in each),
        # Only who is a member now has the certificates of the others.
        "copies": each[0].get("copies", {}) if building.there and each else {},
    }


def _merged(each: Iterable[Mapping[NodeName, tuple[str, ...]]]) -> Mapping[NodeName, tuple[str, ...]]:
    return {node: argv for asked in each for node, argv in asked.items()}
