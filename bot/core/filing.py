"""The nodes and guests under which a change is found in `history` and `audit`. A plan stores them."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from bot.core.action import Json


@dataclass(frozen=True, kw_only=True)
class Filing:
    """What a change concerns. It decides no right.

    Attributes:
        nodes: The nodes that the change is about. Empty for a change to guests or to the whole cluster.
        guests: The VMIDs that it is about.
        other_nodes: The further nodes that it affects, such as a guest's node or every member of the cluster.
        other_guests: The further VMIDs, such as those that a drain moves.
    """

    nodes: tuple[str, ...] = ()
    guests: tuple[int, ...] = ()
    other_nodes: tuple[str, ...] = ()
    other_guests: tuple[int, ...] = ()

    def has_node(self, node: str) -> bool:
        return node.lower() in map(str.lower, (*self.nodes, *self.other_nodes))

    def to_json(self) -> Json:
        return {name: [*values] for name, values in vars(self).items()}

    @classmethod
    def from_json(cls, document: Mapping[str, Any]) -> Filing:
        return cls(
            nodes=tuple(map(str, document["nodes"])),
            guests=tuple(map(int, document["guests"])),
            other_nodes=tuple(map(str, document["other_nodes"])),
            other_guests=tuple(map(int, document["other_guests"])),
        )
