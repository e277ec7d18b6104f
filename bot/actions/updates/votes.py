"""The quorum shown on the cards of `updates`."""

from __future__ import annotations

from bot.cluster.quorum.quorumtool import Quorum
from bot.cluster.quorum.votes import as_votes
from bot.core.action import PerNode, Votes


def unchanged_votes(quorum: PerNode[Quorum]) -> tuple[Votes | None, Votes | None]:
    now = next((as_votes(answer.view) for answer in quorum.by_node.values() if answer.view), None)
    return now, now
