"""The arguments that `reboot` and `update` share."""

from __future__ import annotations

from dataclasses import dataclass, field

from bot.cluster.pve.args import GuestIds, NodeNames
from bot.core.names import NodeName, Number
from bot.core.overrides import AcceptedRisks

MAX_MINUTES = 720


@dataclass(frozen=True)
class Args:
    """Arguments of `reboot`.

    Attributes:
        to: The nodes that may receive guests, or None for all.
        shutdown: The guests to shut down and start again instead of migrating them.
        minutes: The time limit of each wait, or None for its default.
        accept: The risks that do not block the request.
    """

    node: NodeName
    to: NodeNames | None = field(default=None, kw_only=True)
    shutdown: GuestIds | None = field(default=None, kw_only=True)
    minutes: Number | None = field(default=None, kw_only=True)
    accept: AcceptedRisks | None = field(default=None, kw_only=True)
