"""Summarize quorum and membership from the members' views alone. `quorum` and `corosync` find the causes."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.health.facts import Facts
from bot.cluster.quorum.checks import (
    check_forced_quorum,
    check_margin,
    check_offline_nodes,
    check_qdevice_vote,
    check_wait_for_all,
)
from bot.cluster.quorum.views import check_views
from bot.core.action import Finding


def check(facts: Facts) -> Iterator[Finding]:
    views = facts.views
    yield from check_views(views)
    if best := views.best:
        yield from check_margin(views, best)
        yield from check_forced_quorum(views, best)
        yield from check_wait_for_all(best)
        yield from check_offline_nodes(views)
        yield from check_qdevice_vote(views, best)
