"""The rows of `history --outside`, and the query that selects them."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from bot.core.i18n import Language
from bot.ledger.history import Position
from bot.ledger.outside import OutsideEdit, OutsideFlood, OutsideGap, OutsideTask

_LANGUAGES: tuple[Language, ...] = ("en", "fr")


@dataclass(frozen=True, kw_only=True)
class OutsideQuery:
    """The filters of `history --outside`. An empty value matches all, except for `clusters`.

    Attributes:
        clusters: The clusters to search. The user must be allowed to read them.
        account: A Proxmox token, a user with their tokens, or a user name in any realm.
        since_us: With `until_us`, which is exclusive, when the changes were made.
        recorded_since_us: With `recorded_until_us`, when the bot recorded them, which may be much later.
    """

    clusters: frozenset[str]
    node: str = ""
    guest: int | None = None
    account: str = ""
    operations: frozenset[str] = frozenset()
    outcomes: frozenset[str] = frozenset()
    text: str = ""
    since_us: int | None = None
    until_us: int | None = None
    recorded_since_us: int | None = None
    recorded_until_us: int | None = None

    def matches(self, change: OutsideTask | OutsideEdit) -> bool:
        """Apply the filters on a change's content. The store applies those on clusters and times."""
        target = change.target if isinstance(change, OutsideTask) else ""
        return (
            self.node.lower() in {"", change.node.lower(), target.lower()}
            and self.guest in {None, *change.guests}
            and self._is_account(change.account)
            and (not self.operations or change.operation in self.operations)
            and (not self.outcomes or change.outcome in self.outcomes)
            and (not self.text or self.text.casefold() in _searchable(change, target).casefold())
        )

    def _is_account(self, account: str) -> bool:
        user = account.partition("!")[0]
        return self.account.casefold() in map(str.casefold, ("", account, user, user.rpartition("@")[0]))


@dataclass(frozen=True)
class OutsideRow:
    """A change, with the number and time of its event.

    `position` has the node's time, or the event's if the node's clock was ahead of it.
    """

    position: Position
    cluster: str
    seq: int
    recorded_us: int
    change: OutsideTask | OutsideEdit


@dataclass(frozen=True)
class Omission:
    """An event which says that changes have no event of their own."""

    cluster: str
    seq: int
    record: OutsideGap | OutsideFlood


@dataclass(frozen=True)
class OutsidePage:
    """Rows, newest first.

    Attributes:
        older: The position to continue from; None at the end.
        omissions: Those of the query's whole period, oldest first.
        corrupt: The numbers of the examined events that could not be read.
        read_until_us: By cluster and node, the time up to which the watch has recorded.
        pruned_until_us: The time of the last pruned event, if the period begins before it.
    """

    rows: tuple[OutsideRow, ...] = ()
    older: Position | None = None
    omissions: tuple[Omission, ...] = ()
    corrupt: tuple[int, ...] = ()
    read_until_us: Mapping[str, Mapping[str, int]] = field(default_factory=dict)
    pruned_until_us: int | None = None


def _searchable(change: OutsideTask | OutsideEdit, target: str) -> str:
    texts = [text.render(language) for text in (change.title, change.actor) for language in _LANGUAGES]
    upid = change.upid if isinstance(change, OutsideTask) else ""
    return " ".join([*texts, change.account, change.operation, change.node, target, upid, *change.keys])
