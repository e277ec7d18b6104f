"""Facts fields that come from the bot's configuration or database, not from a node. Their type requests them.

Those that the guides show, such as `ApprovedPreconditions`, are in `bot.core.action`.
"""

from dataclasses import dataclass

from bot.core.action import Json
from bot.core.names import NodeName


class ExternalHosts(tuple[NodeName, ...]):
    """A facts field listing the cluster's configured hosts that are not nodes, such as the QDevice host.

    Only follow-up reads and steps can target them.
    """

    __slots__ = ()


class OtherClusters(tuple[str, ...]):
    """A facts field listing the names of the other configured clusters. It causes no read."""

    __slots__ = ()


@dataclass(frozen=True)
class RequestOrigin:
    """A facts field that says who is asking, and why. It is empty after the first plan, and causes no read."""

    requester: str = ""
    reason: str = ""
    ticket: str = ""
    zone: str = "UTC"


class OpenOutage(dict[str, Json]):
    """A facts field with the `preconditions` of the `poweroff --all` that has not been undone, if any.

    `request` holds that request's ID. It comes from the bot's database, and causes no read.
    """

    __slots__ = ()


class ClaimedVmids(frozenset[int]):
    """A facts field with the VMIDs that open requests change or create. It comes from the bot's database."""

    __slots__ = ()


@dataclass(frozen=True)
class BackupExemptions:
    """A facts field with the guests that, by the cluster's configuration, need no backup job. It causes no read."""

    guests: frozenset[int] = frozenset()
    tags: frozenset[str] = frozenset()
    pools: frozenset[str] = frozenset()
    all: bool = False


@dataclass(frozen=True)
class VisibleGuests:
    """A facts field with the only guests that the reader may see, or None for all. It causes no read.

    Each is a node and a VMID, because standalone hosts can share a VMID.
    """

    guests: frozenset[tuple[str, int]] | None = None

    def includes(self, node: str, vmid: int) -> bool:
        return self.guests is None or (node, vmid) in self.guests


class MissingSecrets(frozenset[str]):
    """A facts field with the optional secrets, such as `ROOT_PASSWORD`, that the cluster lacks. It causes no read."""

    __slots__ = ()
