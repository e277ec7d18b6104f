"""The released group of checks that the registry now lists one by one."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.health.facts import Facts
from bot.cluster.health.ha.services import check_ha
from bot.cluster.health.nodes.general import check_clocks, check_host_keys, check_leftovers, check_names, check_nodes
from bot.core.action import Finding


def check(facts: Facts) -> Iterator[Finding]:
    for each in (check_names, check_clocks, check_nodes, check_host_keys, check_ha, check_leftovers):
        yield from each(facts)
