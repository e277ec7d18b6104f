"""Turn the filters of `history --outside` into a query, and store that with an export. No I/O."""

import re
from collections.abc import Collection, Mapping
from typing import Any

from bot.cluster.task_records.attribution import OPERATION_WORDS, POWER_OPERATIONS
from bot.core.action import Json
from bot.core.i18n import Text, UserError
from bot.core.names import truncate
from bot.core.times.parsing import normalize_words
from bot.ledger.history import CHANGE, POWER, HistoryQuery
from bot.ledger.outside import EDIT
from bot.ledger.outside_history import OutsideQuery
from bot.ledger.query import AuditQuery
from bot.services.audit.filters import OUTCOMES, OWN

OWN_FILTERS = frozenset({"who", "what", "outcome"})  # their values are Proxmox's, not the bot's
_REQUEST_FILTERS = ("requester", "approver", "request")
_ACCOUNT = re.compile(r"[^\s:/@][^\s:/]*")  # `$user_regex` in pve-access-control's Auth/Plugin.pm

_GROUPS = {
    **dict.fromkeys((CHANGE, "changement"), frozenset[str]()),
    **dict.fromkeys(("config", "modification"), frozenset({EDIT})),
    POWER: POWER_OPERATIONS,
}
_OUTCOMES = ("succeeded", "failed", "requested", "running")
_SAME_OUTCOME = {"good": "succeeded", "done": "succeeded"}


def resolve_outside(
    shared: HistoryQuery, given: Mapping[str, str], clusters: Collection[str], *, mine: bool
) -> OutsideQuery:
    """Add the `given` filters that `shared` lacks. Raise `UserError` for one that cannot apply, or for no access."""
    if mine:
        raise UserError(_NOT_AN_ACCOUNT.format(word="--mine"))
    for name in _REQUEST_FILTERS:
        if name in given:
            raise UserError(_NO_REQUEST.format(name=name))
    return OutsideQuery(
        clusters=require_readable(shared.audit, clusters),
        node=shared.audit.node,
        guest=int(shared.guest) if shared.guest else None,
        account=_account(given["who"]) if "who" in given else "",
        operations=_operations(given["what"]) if "what" in given else frozenset(),
        outcomes=_outcomes(given["outcome"]) if "outcome" in given else frozenset(),
        text=shared.audit.text,
        since_us=shared.audit.since_us,
        until_us=shared.audit.until_us,
    )


def list_readable(query: AuditQuery, clusters: Collection[str]) -> frozenset[str]:
    """Return the clusters that the query selects, and whose events its user may all read."""
    reach = query.reach
    selected = frozenset(name for name in clusters if query.cluster in {"", name})
    return (selected if reach.is_all else selected & reach.clusters) - reach.but


def require_readable(query: AuditQuery, clusters: Collection[str]) -> frozenset[str]:
    """Raise `UserError` if there are none, because an empty list would pass for an all-clear."""
    readable = list_readable(query, clusters)
    if not readable:
        raise UserError(_NO_ACCESS)
    return readable


def _account(word: str) -> str:
    if normalize_words(word) in OWN or not _ACCOUNT.fullmatch(word):
        raise UserError(_NOT_AN_ACCOUNT.format(word=truncate(word)))
    return word


def _operations(word: str) -> frozenset[str]:
    name = normalize_words(word)
    for candidate in (name, name.removesuffix("s")):
        if candidate in _GROUPS:
            return _GROUPS[candidate]
        if candidate in OPERATION_WORDS:
            return frozenset({candidate})
    raise UserError(
        _NO_VALUE.format(name="what", word=truncate(word), known=", ".join(sorted({POWER, *OPERATION_WORDS})))
    )


def _outcomes(word: str) -> frozenset[str]:
    name = OUTCOMES.get(normalize_words(word), normalize_words(word))
    name = _SAME_OUTCOME.get(name, name)
    if name not in _OUTCOMES:
        raise UserError(_NO_VALUE.format(name="outcome", word=truncate(word), known=", ".join(_OUTCOMES)))
    return frozenset({name})


def encode_outside(query: OutsideQuery) -> dict[str, Json]:
    return {name: [*sorted(value)] if isinstance(value, frozenset) else value for name, value in vars(query).items()}


def decode_outside(plain: Mapping[str, Any], shared: AuditQuery) -> OutsideQuery:
    """Keep only the clusters that the user may still read. Raise `UserError` if none is left."""
    values: dict[str, Any] = {
        name: frozenset(value) if isinstance(value, list) else value for name, value in plain.items()
    }
    values["clusters"] = require_readable(shared, values["clusters"])
    return OutsideQuery(**values)


_NO_ACCESS = Text(
    "To list the changes made outside the bot, you must be allowed to read the cluster's whole history. Access is set "
    "by [audit.reading] and [[policy]] in the config.",
    code="history.outside-no-access",
)
_NOT_AN_ACCOUNT = Text(
    "“{word}” does not name a Proxmox account, and the bot does not match people to those. With --outside, use a "
    "filter such as who:dana@pve",
    code="history.outside-account",
)
_NO_REQUEST = Text(
    "A change made outside the bot has no request, so remove {name}:. For a Proxmox account, use who:",
    code="history.outside-no-request",
)
_NO_VALUE = Text("With --outside, {name}: does not take “{word}”. Choose from: {known}", code="history.outside-value")
