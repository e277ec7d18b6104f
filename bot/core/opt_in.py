"""Which `[[policy]]` rules enable an action that is off by default. Authorization and `check` must agree on it."""

from __future__ import annotations

from collections.abc import Collection

# Configs older than these actions have rules that restrict every action to a group. An upgrade must not widen them.
_BY_NAME_ONLY = frozenset({"poweroff"})


def enables(action: str, actions: Collection[str], groups: Collection[str]) -> bool:
    """Return whether a matching rule with these `actions` and `groups` enables the action."""
    return action in actions or (bool(groups) and action not in _BY_NAME_ONLY)
