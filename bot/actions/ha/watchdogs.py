"""ha disarm and ha arm: HA is told, on a node of the ring, if it still is as it was approved."""

from __future__ import annotations

from bot.action import Json, Step
from bot.actions.ha import service
from bot.actions.ha.facts import Facts
from bot.cluster import guard
from bot.text import Text


def step(facts: Facts, title: Text, *words: str) -> Step:
    node, disarms = service.teller(facts), int(bool(facts.state and facts.state.disarm))
    lines = guard.guard(
        guard.host(node),
        *guard.conf(facts.views.name, facts.version),
        *guard.ring(facts.view(node)),
        "ha=$(ha-manager status)",
        guard.same("stale HA masters", """printf '%s\\n' "$ha" | grep -c '^master .*old timestamp' || :""", 0),
        guard.same("signs that HA is disarmed", """printf '%s\\n' "$ha" | grep -c '^fencing disarm' || :""", disarms),
    )
    return Step(node, title, ("ha-manager", "crm-command", *words), lines, timeout_s=service.TELL_S)


def rests_on(_args: object, facts: Facts) -> dict[str, Json]:
    view = facts.view(service.teller(facts))
    return {
        "cluster": facts.views.name,
        "config_version": facts.version,
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "disarm": facts.state.disarm if facts.state else None,
        "armed": [*sorted(facts.armed)],
    }
