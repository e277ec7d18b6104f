"""Validate `audit` filters and turn them into a ledger query."""

import shlex
from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from difflib import get_close_matches
from typing import Protocol

from bot.commands.syntax.audit_filters import ROLE_FILTERS
from bot.core.events import EventType
from bot.core.i18n import Text, UserError, suggest
from bot.core.names import ClusterName, NodeName, truncate
from bot.core.times.parsing import Calendar, normalize_words, parse_since, parse_time_range
from bot.ledger.query import AuditQuery, ReadAccess, Scope
from bot.services.audit.args import Filter, ListArgs, RequestIdArg


class FilterValues(Protocol):
    """The valid values of each filter, loaded only when that filter is used."""

    def people(self) -> Mapping[str, frozenset[str]]:
        """Return the accounts of all configured or recorded people, keyed by name and by account."""

    def actions(self) -> Collection[str]: ...
    def clusters(self) -> Collection[str]: ...
    def outcomes(self) -> Collection[str]: ...


@dataclass(frozen=True)
class Caller:
    """The user who runs a query, with their accounts, read access and local calendar.

    `withheld` are the clusters that a public reply leaves out, each with the refusal for naming it.
    """

    scope: Scope
    accounts: frozenset[str]
    reach: ReadAccess
    calendar: Calendar
    withheld: Mapping[ClusterName, Text] = field(default_factory=dict)


def resolve_filters(which: ListArgs, cluster: str | None, asker: Caller, memory: FilterValues) -> AuditQuery:
    """Build the query. Raise `UserError`, suggesting a close match, for unknown or contradictory values."""
    require_once(which.filters)
    _refuse_roles(which.filters)
    given = {filter_.name: filter_.value for filter_ in which.filters}
    if cluster is not None:
        _require_same(given.get("cluster"), cluster)
        given["cluster"] = cluster
    since_us, until_us = resolve_period(given, asker.calendar)
    query = AuditQuery(
        actors=resolve_person("who", given.get("who"), asker, memory),
        outcomes=_outcomes(given.get("outcome"), memory),
        cluster=_cluster(given.get("cluster"), asker, memory),
        node=NodeName(given["node"]) if "node" in given else "",
        request=RequestIdArg(given["request"]) if "request" in given else "",
        text=given.get("text", ""),
        reach=asker.reach,
        since_us=since_us,
        until_us=until_us,
    )
    query = _filter_by_type(query, given.get("what"), memory)
    return _only_own(query, asker) if which.mine else query


def require_once(filters: Sequence[Filter]) -> None:
    """Raise `UserError` if a filter is given twice."""
    twice = [name for name, count in Counter(filter_.name for filter_ in filters).items() if count > 1]
    if twice:
        raise UserError(DUPLICATE_FILTER.format(name=twice[0]))


def _refuse_roles(filters: Sequence[Filter]) -> None:
    """Refer to `history`: an event has one actor, and only a change has a requester and approvers."""
    roles = [filter_ for filter_ in filters if filter_.name in ROLE_FILTERS]
    if roles:
        raise UserError(_CHANGES_ONLY.format(name=roles[0].name, command=suggest(shlex.join(["history", *roles]))))


def _require_same(named: str | None, option: str) -> None:
    if named is not None and named != option:
        raise UserError(DUPLICATE_FILTER.format(name="cluster"))


def _only_own(query: AuditQuery, caller: Caller) -> AuditQuery:
    if query.actors and not query.actors <= caller.accounts:
        raise UserError(MINE_AND_OTHER)
    return replace(query, actors=caller.accounts)


def resolve_person(filter_name: str, word: str | None, caller: Caller, values: FilterValues) -> frozenset[str]:
    """Return the accounts that a filter names. Raise `UserError` if the person is unknown or not open to the caller."""
    if word is None:
        return frozenset()
    name = normalize_words(word).removeprefix("@")
    if name in OWN:
        return caller.accounts
    people = {normalize_words(person): accounts for person, accounts in values.people().items()}
    accounts = people.get(name) or _by_user(name, people)
    if caller.scope is Scope.OWN and not (accounts and accounts <= caller.accounts):
        raise UserError(ONLY_YOURS.format(name=filter_name))
    if not accounts:
        raise UserError(_unknown(NO_PERSON, word, name, (person for person in people if "/" not in person)))
    return accounts


def _by_user(name: str, people: Mapping[str, frozenset[str]]) -> frozenset[str]:
    """Find accounts by a Slack user ID without its workspace, such as `U0BOB`."""
    return frozenset(
        account for accounts in people.values() for account in accounts if normalize_words(account).endswith(f"/{name}")
    )


def _outcomes(word: str | None, values: FilterValues) -> frozenset[str]:
    if word is None:
        return frozenset()
    name = OUTCOMES.get(normalize_words(word), normalize_words(word).replace(" ", "_"))
    known = values.outcomes()
    if name not in known:
        raise UserError(_unknown(NO_OUTCOME, word, name, known, lists=True))
    return frozenset({name})


def _cluster(word: str | None, caller: Caller, values: FilterValues) -> str:
    if word is None:
        return ""
    name, known = ClusterName(word), values.clusters()
    if name not in known:
        open_ = sorted(set(known) - caller.reach.but)
        raise UserError(_unknown(NO_CLUSTER, word, name, open_, lists=True))
    if name in caller.withheld:
        raise UserError(caller.withheld[name])
    return name


def _filter_by_type(query: AuditQuery, word: str | None, values: FilterValues) -> AuditQuery:
    """Apply `what:`, which names an event type, a type prefix or an action."""
    if word is None:
        return query
    name = WHAT.get(normalize_words(word), normalize_words(word))
    stem = name.removesuffix("s")
    kinds = frozenset(str(kind) for kind in EventType if name == kind or kind.partition(".")[0] in {name, stem})
    actions = frozenset({name} & set(values.actions()))
    if not kinds and not actions:
        known = [*values.actions(), *EventType, *dict.fromkeys(kind.partition(".")[0] for kind in EventType)]
        raise UserError(_unknown(NO_KIND, word, name, known))
    return replace(query, kinds=kinds, actions=actions)


def resolve_period(given: Mapping[str, str], calendar: Calendar) -> tuple[int | None, int | None]:
    """Return the times of the `since` and `until` filters. Raise `UserError` if they make no period."""
    since_us = parse_since(given["since"], calendar) if "since" in given else None
    until_us = parse_time_range(given["until"], calendar).end_us if "until" in given else None
    if since_us is not None and since_us > calendar.to_us(calendar.now):
        raise UserError(NOT_YET.format(word=truncate(given["since"])))
    if since_us is not None and until_us is not None and since_us >= until_us:
        raise UserError(REVERSED_RANGE.format(since=truncate(given["since"]), until=truncate(given["until"])))
    return since_us, until_us


def _unknown(text: Text, word: str, name: str, known: Iterable[str], *, lists: bool = False) -> Text:
    names = list(dict.fromkeys(known))
    near = get_close_matches(name, names, n=1, cutoff=0.5)
    hint = (
        DID_YOU_MEAN.format(near=near[0])
        if near
        else CHOICES.format(known=", ".join(names))
        if lists and names
        else NONE
    )
    return text.format(word=truncate(word), hint=hint)


OWN = frozenset({"me", "moi", "mine", "myself"})
WHAT: Mapping[str, str] = {
    "commande": "command",
    "commandes": "command",
    "demande": "request",
    "demandes": "request",
    "execution": "run",
    "executions": "run",
    "vote": "vote",
    "politique": "policy",
    "registre": "ledger",
    "lecture": "audit.read",
    "lectures": "audit.read",
}
OUTCOMES: Mapping[str, str] = {
    "ok": "good",
    "bon": "good",
    "mauvais": "bad",
    "avertissement": "warning",
    "refuse": "refused",
    "rejete": "denied",
    "approuve": "approved",
    "annule": "cancelled",
    "expire": "expired",
    "echec": "failed",
    "echoue": "failed",
    "reussi": "succeeded",
    "fait": "done",
    "inconnu": "unknown",
    "arrete": "aborted",
    "depasse": "superseded",
    "tranche": "reconciled",
}
DID_YOU_MEAN = Text("Did you mean “{near}”?")
CHOICES = Text("Known values: {known}")
NONE = Text("Remove the filter to see all events")
DUPLICATE_FILTER = Text("{name}: is given twice. Remove one.")
MINE_AND_OTHER = Text("--mine conflicts with a who: filter for another user. Remove one.")
ONLY_YOURS = Text(
    "You can only read your own events, so remove the {name}: filter. Access is set by [audit.reading] in the config."
)
_CHANGES_ONLY = Text(
    "{name}: selects changes, not events. For a person's events, use who:. For the changes, run: {command}",
    code="audit.role-filter",
)
NO_PERSON = Text("No events for user “{word}”. {hint}")
NO_OUTCOME = Text("No events with outcome “{word}”. {hint}")
NO_CLUSTER = Text("Unknown cluster “{word}”. {hint}")
NO_KIND = Text("“{word}” is neither an action nor an event type. {hint}")
NOT_YET = Text("“{word}” is in the future")
REVERSED_RANGE = Text("since:{since} is not before until:{until}. Swap them or remove one.")
