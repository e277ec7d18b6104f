"""Turn the arguments of `history` into a query, with the filter rules of `audit`."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from difflib import get_close_matches
from functools import cached_property
from itertools import pairwise

from bot.approvals.request import State
from bot.commands.syntax.audit_filters import FILTER_ALIASES, ROLE_FILTERS
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate
from bot.core.times.grammar import calendar_names
from bot.core.times.parsing import (
    AmbiguousMonthError,
    Calendar,
    TimeRange,
    calendar_words,
    normalize_words,
    parse_time_range,
)
from bot.ledger.history import BREAK_GLASS, CHANGE, INCIDENT, INCIDENT_OUTCOMES, RUN, SNOOZE_OUTCOMES, HistoryQuery
from bot.ledger.holders import is_login, selectors_by_name
from bot.ledger.outside_history import OutsideQuery
from bot.ledger.query import AuditQuery, LedgerReader
from bot.services.audit.args import Filter, ListArgs
from bot.services.audit.filters import (
    OUTCOMES,
    WHAT,
    Caller,
    FilterValues,
    require_once,
    resolve_filters,
    resolve_person,
)
from bot.services.audit.service import format_command
from bot.services.history.action import NAME, OUTSIDE_OPTION, SearchArgs, Selector
lazy from bot.services.history.outside_filters import OWN_FILTERS, resolve_outside

_KINDS = {
    **dict.fromkeys(("change", "changement", "request"), CHANGE),
    **dict.fromkeys(("breakglass", "break-glass"), BREAK_GLASS),
    "incident": INCIDENT,
    "run": RUN,
}
_MAX_TRAILING_WORDS = 6
_OUTCOMES = (*(state.value for state in State if state is not State.REFUSED), *INCIDENT_OUTCOMES, *SNOOZE_OUTCOMES)
_SAME_OUTCOME = {"good": State.SUCCEEDED.value, "done": State.SUCCEEDED.value, "unknown": State.INDETERMINATE.value}
# As in `history of vm 130` and `historique du conteneur 200`.
_GUEST_WORDS = frozenset(
    {"vm", "ct", "guest", "vmid", "container", "conteneur", "invite", "of", "for", "de", "du", "pour", "la", "le"}
)
_YEAR = re.compile(r"20[0-9]{2}")
_FIRST_VMID = 100  # `pve-vmid` in JSONSchema.pm
_MAX_TIME_WORDS = 8


@dataclass(frozen=True)
class HistorySearch:
    """A query, and its arguments with absolute times.

    Attributes:
        bare_node: A word that was taken for a node's name.
        is_unknown_node: Whether the query's node is not configured. A removed node still has a history.
        near: The name or time that is closest to an unknown node.
        outside: With --outside, what to search instead. `query` then has only the filters that both share.
    """

    query: HistoryQuery
    arguments: str
    bare_node: str = ""
    is_unknown_node: bool = False
    near: str = ""
    outside: OutsideQuery | None = None

    @property
    def line(self) -> str:
        return f"{NAME}{self.arguments}"


def resolve_search(
    args: SearchArgs,
    cluster: str | None,
    caller: Caller,
    values: FilterValues,
    records: LedgerReader,
    *,
    nodes: Collection[str] | None,
) -> HistorySearch:
    """Build the search, given the configured `nodes`. Raise `UserError` for unknown or contradictory values."""
    known = _HistoryValues(values, records, {*(nodes or ()), *_nodes_named_like_months(args, caller, records)})
    try:
        search = _resolve(args, cluster, caller, known)
    except UserError:
        for words in _shorter_values(args.filters):
            with suppress(UserError):
                search = _resolve(replace(args, filters=words), cluster, caller, known)
                break
        else:
            raise
    node = search.query.audit.node.lower()
    if not node or nodes is None or node in {name.lower() for name in nodes}:
        return search
    # The nodes are not listed by cluster, so a reader from whom one is hidden gets no names.
    names = [] if caller.reach.but else [*sorted(nodes), *sorted(values.clusters())]
    names += [*calendar_words(), OUTSIDE_OPTION] if search.bare_node else []
    near = get_close_matches(node, names, n=1, cutoff=0.7)
    return replace(search, is_unknown_node=True, near="".join(near))


def _nodes_named_like_months(args: SearchArgs, caller: Caller, records: LedgerReader) -> Iterator[str]:
    """Yield names such as mars if they have changes: a removed node is not configured, but has a history."""
    for previous, word in pairwise(("", *args.filters)):
        follows_day = previous[:1].isdecimal()
        if word.isalpha() and not follows_day and word.lower() in calendar_names("months"):
            changes = records.history(HistoryQuery(AuditQuery(node=word, reach=caller.reach), CHANGE), limit=1)
            if changes.rows:
                yield word


def _shorter_values(words: Sequence[Selector]) -> Iterator[tuple[Selector, ...]]:
    """Yield the other readings: a value extends to the next filter, so `what:reboot pve02 7d` arrives as one."""
    for at, word in enumerate(words):
        parts = [] if word.startswith("text:") else word.split()
        for end in range(len(parts) - 1, 0, -1)[:_MAX_TRAILING_WORDS]:
            with suppress(UserError):
                yield (*words[:at], *map(Selector, (" ".join(parts[:end]), *parts[end:])), *words[at + 1 :])


def _resolve(args: SearchArgs, cluster: str | None, caller: Caller, values: _HistoryValues) -> HistorySearch:
    words = args.filters
    plain = [word for word in words if not word.is_filter]
    bare = _sort_words(plain, {*values.nodes, *values.clusters()} if plain else (), caller.calendar)
    guests, names = bare.guests, bare.names
    if len(guests) > 1 or len(names) > 1:
        raise UserError(ONE_SUBJECT)
    filters = [*bare.period, *(Filter(word) for word in words if word.is_filter)]
    is_cluster = bool(names) and names[0] in values.clusters()
    filters = [*(Filter(f"{'cluster' if is_cluster else 'node'}:{name}") for name in names), *filters]
    require_once(filters)
    given = {filter_.name: filter_.value for filter_ in filters}
    outside = None
    if args.outside:
        shared = tuple(filter_ for filter_ in filters if filter_.name not in {*OWN_FILTERS, *ROLE_FILTERS})
        query = HistoryQuery(resolve_filters(ListArgs(shared), cluster, caller, values), guest="".join(guests))
        outside = resolve_outside(query, given, values.clusters(), mine=args.mine)
    else:
        query = replace(_resolve_own(filters, cluster, caller, values, mine=args.mine), guest="".join(guests))
    named = None if "cluster" in given else cluster
    arguments = format_command(ListArgs(tuple(filters), mine=args.mine), named, query.audit, " ".join(["", *guests]))
    arguments += f" {OUTSIDE_OPTION}" if outside else ""
    return HistorySearch(query, arguments, "" if is_cluster else "".join(names), outside=outside)


def _resolve_own(
    filters: Sequence[Filter], cluster: str | None, caller: Caller, values: _HistoryValues, *, mine: bool
) -> HistoryQuery:
    given = {filter_.name: filter_.value for filter_ in filters}
    what = _what(given["what"], caller, values) if "what" in given else ""
    shared = tuple(_with_state(filter_) for filter_ in filters if filter_.name not in {"what", *ROLE_FILTERS})
    audit = resolve_filters(ListArgs(shared, mine=mine), cluster, caller, values)
    requesters = resolve_person("requester", given.get("requester"), caller, values)
    approvers = resolve_person("approver", given.get("approver"), caller, values)
    return HistoryQuery(audit, what, requesters=requesters, approvers=approvers)


def _what(word: str, caller: Caller, values: FilterValues) -> str:
    name = WHAT.get(normalize_words(word), normalize_words(word))
    actions = set(values.actions()) - {"requests", "guests"}  # reads
    for candidate in (name, name.removesuffix("s")):
        if candidate in _KINDS:
            return _KINDS[candidate]
        if candidate in actions:
            return candidate
    resolve_filters(ListArgs((Filter(f"what:{word}"),)), None, caller, values)  # raises with the closest name
    raise UserError(EVENTS_ONLY.format(word=truncate(word)))


def _with_state(filter_: Filter) -> Filter:
    same = (
        _SAME_OUTCOME.get(OUTCOMES.get(normalize_words(filter_.value), normalize_words(filter_.value)))
        if filter_.name == "outcome"
        else None
    )
    return Filter(f"outcome:{same}") if same else filter_


@dataclass(frozen=True)
class _HistoryValues:
    audit: FilterValues
    records: LedgerReader
    nodes: Collection[str]

    def people(self) -> Mapping[str, frozenset[str]]:
        return self._people

    @cached_property
    def _people(self) -> Mapping[str, frozenset[str]]:
        """Read the people once, however many filters name one. Names are compared without case and accents."""
        accounts = {normalize_words(name): known for name, known in self.audit.people().items()}
        for participant in self.records.participants():
            accounts.setdefault(normalize_words(participant.account), frozenset({participant.account}))
            named = {participant.account}
            if is_login(participant.account):  # only for as long as this person held it
                named = {*selectors_by_name(self.records.holders([participant.account])).get(participant.name, ())}
            name = normalize_words(participant.name)
            accounts[name] = accounts.get(name, frozenset()) | named
        return accounts

    def actions(self) -> Collection[str]:
        return self.audit.actions()

    def clusters(self) -> Collection[str]:
        return self.audit.clusters()

    def outcomes(self) -> Collection[str]:
        return _OUTCOMES


@dataclass(frozen=True)
class BareWords:
    """`names` are nodes or clusters, and `period` holds the `since:` and `until:` filters that a time stands for."""

    guests: tuple[str, ...]
    names: tuple[str, ...]
    period: tuple[Filter, ...]


def _sort_words(words: Sequence[str], known: Collection[str], calendar: Calendar) -> BareWords:
    """Sort bare words into a VMID, names and a period.

    A `known` name is never a time. Raise `UserError` for a word that is none of the three.
    """
    rest, period = list(words), list[Filter]()
    while time_run := _find_time(rest, known, calendar):
        start, end, span = time_run
        typed, bound = (
            " ".join(rest[start:end]),
            FILTER_ALIASES.get(normalize_words(rest[start - 1])) if start else None,
        )
        if bound in {"since", "until"}:
            start, bounds = start - 1, [bound]
        else:
            has_ended = span.start_us < span.end_us <= calendar.to_us(calendar.now)
            bounds = ["since", "until"] if has_ended else ["since"]
        period += [Filter(f"{name}:{typed}") for name in bounds]
        del rest[start:end]
    guests = tuple(dict.fromkeys(word for word in rest if word.isdecimal()))
    names = [word for word in rest if word not in guests]
    names = [word for word in names if word in known or not (guests and normalize_words(word) in _GUEST_WORDS)]
    for name in names:
        _require_name(name, calendar)
    if small := [word for word in guests if int(word) < _FIRST_VMID]:
        raise UserError(_NOT_A_VMID.format(word=small[0]))
    return BareWords(guests, tuple(names), tuple(period))


def _require_name(word: str, calendar: Calendar) -> None:
    if word[0].isdecimal():
        try:
            NodeName(word)
        except UserError:
            parse_time_range(word, calendar)  # raises with the cause
    NodeName(word)


def _find_time(words: Sequence[str], known: Collection[str], calendar: Calendar) -> tuple[int, int, TimeRange] | None:
    """Return the longest run of words that is a time."""
    for start, end in _runs(words):
        run = words[start:end]
        ends_with_vmid = run[-1].isdecimal() and int(run[-1]) >= _FIRST_VMID and not _YEAR.fullmatch(run[-1])
        if ends_with_vmid or "".join(run).isdecimal() or any(word in known for word in run):
            continue
        try:
            return start, end, parse_time_range(" ".join(run), calendar)
        except AmbiguousMonthError:
            raise
        except UserError:
            continue
    return None


def _runs(words: Sequence[str]) -> Iterator[tuple[int, int]]:
    for length in range(min(len(words), _MAX_TIME_WORDS), 0, -1):
        yield from ((start, start + length) for start in range(len(words) - length + 1))


ONE_SUBJECT = Text("Name at most one node and one VMID. Filters have the form who:alice or since:yesterday.")
EVENTS_ONLY = Text("“{word}” selects events, not changes. Run: {suggestion}").suggest("audit what:{word}")


_NOT_A_VMID = Text("“{word}” is not a VMID: they start at 100. For a period, add a unit, as in 7d.")
