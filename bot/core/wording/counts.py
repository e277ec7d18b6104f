"""Counts that plural forms alone do not word well."""

from bot.core.i18n import Text


def all_nodes(count: int) -> Text:
    return {1: _ONLY_NODE, 2: _BOTH_NODES}.get(count, _ALL_NODES).format(n=count)


_ONLY_NODE = Text("the only node")
_BOTH_NODES = Text("both nodes")
_ALL_NODES = Text("all {n} nodes")
