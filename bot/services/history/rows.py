"""Render `history` for Slack, the terminal, JSON and CSV. No I/O."""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace

from bot.approvals.labels import (
    is_done_with_warning,
    state_icon,
    state_label,
    with_severity,
)
from bot.approvals.request import State
from bot.commands.rollout.status import SCHEDULED_ICON, STARTS
from bot.core.action import Cell, Finding, Json, Report, Severity, Table
from bot.core.attachments import NavButton
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, per_language, verbatim
from bot.core.names import truncate
from bot.ledger.formats.csv_export import format_time, text_line
from bot.ledger.history import (
    BEGAN,
    CHANGE,
    RESOLVED,
    SNOOZED,
    UNSNOOZED,
    HistoryPage,
    HistoryRow,
    Participant,
)
from bot.services.audit import listing
from bot.services.audit.filters import DID_YOU_MEAN
from bot.services.audit.listing import DisplayContext, zone_name
from bot.services.history.action import NOTHING
from bot.services.history.filters import HistorySearch

CSV_COLUMNS = (
    "at", "kind", "cluster", "nodes", "guests", "action", "summary", "requester", "requester_account", "approvers",
    "approver_accounts", "break_glass", "approved_in", "reason", "ticket", "outcome", "rebooted", "ended_at",
    "request", "event", "denial", "routine", "confirmed_alone", "approved", "snoozed_until",
)  # fmt: skip
_MAX_CELL_LENGTH = 200
_MAX_INCIDENT_LENGTH = 500
_SPACES = re.compile(r"[^\S\xa0]+")  # French punctuation keeps its no-break spaces


def with_nodes(page: HistoryPage, nodes: Collection[str]) -> HistoryPage:
    """Fill in the nodes of incidents and snoozes, whose events do not say which of their subjects are nodes."""

    def named(row: HistoryRow) -> HistoryRow:
        subjects = (node for node in nodes if node.lower() in row.involves and node not in row.other_nodes)
        return replace(row, nodes=tuple(sorted(subjects)))

    return replace(page, rows=tuple(row if row.kind == CHANGE else named(row) for row in page.rows))


def slack_report(
    page: HistoryPage,
    search: HistorySearch,
    reader: DisplayContext,
    *,
    is_first: bool,
    now_us: int | None,
    has_buttons: bool = False,
) -> Report:
    """Build a page of short paragraphs, because a table of eight columns is unreadable on a phone.

    If `has_buttons`, a request that can be opened gets a button, which then shows its ID.
    """
    pairs = []
    pair_buttons = {}
    for number, row in enumerate(_guest_first(page, search)):
        has_button = has_buttons and row.request in page.with_trail
        pairs.append(_paragraph(row, reader, now_us, shows_id=not has_button))
        if has_button:
            pair_buttons[number] = NavButton(_OPEN.format(id=row.request), f"audit request {row.request}")
    buttons = [] if is_first else [NavButton(NEWEST, search.line)]
    buttons += [NavButton(listing.OLDER, f"{search.line} --before {page.older}")] if page.older else []
    buttons.append(NavButton(listing.FILTER, search.line, has_form=True))
    buttons += [NavButton(EXPORT, f"history export{search.arguments}")] if page.rows else []
    return replace(
        _report(page, search, reader, is_first=is_first),
        pairs=tuple(pairs),
        pair_buttons=pair_buttons,
        next=(SEE_REQUEST,) if not has_buttons and any(row.request for row in page.rows) else (),
        buttons=tuple(buttons),
    )


def table_report(
    page: HistoryPage,
    search: HistorySearch,
    reader: DisplayContext,
    *,
    is_first: bool,
    now_us: int | None,
) -> Report:
    when = listing.WHEN.format(zone=zone_name(reader.zone))
    columns = (when, SUBJECT, listing.WHAT, REQUESTER, APPROVERS, REASON, TICKET, listing.OUTCOME, listing.REQUEST)
    table = Table(columns, tuple(_cells(row, reader, now_us) for row in _guest_first(page, search)))
    return replace(_report(page, search, reader, is_first=is_first), tables=(table,) if page.rows else ())


def _guest_first(page: HistoryPage, search: HistorySearch) -> Iterator[HistoryRow]:
    """Put the guest that was asked for first, because long lists are shortened."""
    for row in page.rows:
        yield replace(row, guests=tuple(sorted(row.guests, key=lambda vmid: str(vmid) != search.query.guest)))


def _report(page: HistoryPage, search: HistorySearch, reader: DisplayContext, *, is_first: bool) -> Report:
    data: dict[str, Json] = {
        "rows": [_row_data(row) for row in page.rows],
        "older": str(page.older) if page.older else None,
        "pruned_until_us": page.pruned_until_us,
        "unknown_node": search.query.audit.node if search.is_unknown_node else None,
        "possible_matches": page.possible_matches,
    }
    if page.rows:
        headline, notes = HEADLINE.format(zone=zone_name(reader.zone)), [*_limits(page, search, reader)]
    elif is_first:
        headline, *notes = search_notes(page, search, reader)
    else:
        headline, notes = _NOTHING_YET if page.is_cut_short else _NOTHING_OLDER, [*_limits(page, search, reader)]
    return Report(Severity.NOTE, headline, findings=tuple(Finding(Severity.NOTE, text) for text in notes), data=data)


def search_notes(page: HistoryPage, search: HistorySearch, reader: DisplayContext) -> Iterator[Text]:
    """Yield what limited a search. Without rows, begin with the answer."""
    query = search.query
    is_unknown = search.is_unknown_node and not page.rows
    if is_unknown:
        no_node = _NO_NODE.format(word=query.audit.node)
        hint = DID_YOU_MEAN.format(near=search.near)
        yield join_texts((no_node, hint), ". ").with_code(no_node.code) if search.near else no_node
    if not page.rows:
        yield _NOTHING_YET if page.is_cut_short else NOTHING
    yield from _limits(page, search, reader)
    if is_unknown and search.bare_node and not search.near:
        yield TAKEN_AS_NODE.format(word=search.bare_node)
    if query.guest and not page.rows:
        yield _GUEST_SCOPE
    elif query.audit.node and not (page.rows or is_unknown):
        yield _NODE_SCOPE


def _limits(page: HistoryPage, search: HistorySearch, reader: DisplayContext) -> Iterator[Text]:
    audit = search.query.audit
    since, until = (reader.time(at_us)[:16] if at_us else "" for at_us in (audit.since_us, audit.until_us))
    if since or until:
        period = _BETWEEN if since and until else _SINCE if since else _UNTIL
        yield period.format(since=since, until=until, zone=zone_name(reader.zone))
    if search.query.approvers:
        yield _SECOND_PERSON
    if page.is_cut_short and page.older:
        yield listing.SEARCH_LIMITED.format(time=reader.time(page.older.at_us))
    if page.pruned_until_us is not None:
        yield PRUNED.format(time=reader.time(page.pruned_until_us))
    if page.possible_matches:
        yield _POSSIBLE.format(n=page.possible_matches, vmid=search.query.guest)
    if not (audit.reach.is_all or audit.reach.clusters):
        yield _ONLY_OWN


def _paragraph(row: HistoryRow, reader: DisplayContext, now_us: int | None, *, shows_id: bool) -> tuple[Text, Cell]:
    icon, outcome = _status(row, reader, now_us)
    what, how = (_summary(row), outcome) if row.kind == CHANGE else (outcome, _summary(row))
    title = join_texts((verbatim(icon), what), " ")
    lines = [how, verbatim(f"{_minute(row, reader)} · {_subject(row)}")]
    if row.requester:
        lines.append(_describe_people(row, _shorten(row.requester.name)))
        reason = f"“{_shorten(row.reason)}”" if row.reason else ""
        if details := " · ".join(filter(None, [reason, _shorten(row.ticket), row.request if shows_id else ""])):
            lines.append(verbatim(details))
    return title, join_texts([*lines, verbatim("")], "\n")  # a blank line separates the rows


def _describe_people(row: HistoryRow, requester: str) -> Text:
    if row.kind != CHANGE:
        return _BY.format(name=requester)
    approvers = _approvers(row)
    if approvers is None:
        return UNAPPROVED.format(requester=requester)
    is_approved_by_others = not (row.approval.is_alone or row.approval.is_partial)
    return (PEOPLE if is_approved_by_others else _BY_REQUESTER).format(requester=requester, approvers=approvers)


def _cells(row: HistoryRow, reader: DisplayContext, now_us: int | None) -> tuple[Cell, ...]:
    people = (row.requester.name if row.requester else "", _approvers(row) or "")
    why = (_shorten(row.reason), _shorten(row.ticket))
    _, outcome = _status(row, reader, now_us)
    return (_minute(row, reader), _subject(row), _summary(row), *people, *why, outcome, row.request)


def _minute(row: HistoryRow, reader: DisplayContext) -> str:
    return reader.time(row.position.at_us)[:16]


def _shorten(words: str, most: int = _MAX_CELL_LENGTH) -> str:
    """Keep user text on one line, so that it cannot pass for another row."""
    return truncate(_SPACES.sub(" ", words).strip(), most)


def _summary(row: HistoryRow) -> Text:
    if row.kind == CHANGE:
        return row.summary
    text = row.resolution or row.summary
    short = per_language(lambda language: _shorten(text.render(language), _MAX_INCIDENT_LENGTH))
    return _HAD_REPORTED.format(problem=short) if row.outcome == RESOLVED and not row.resolution else short


def _subject(row: HistoryRow) -> str:
    names = truncate(", ".join([*row.nodes, *(f"VMID {guest}" for guest in row.guests)]))
    return f"{names} ({row.cluster})" if names else row.cluster


def _status(row: HistoryRow, reader: DisplayContext, now_us: int | None) -> tuple[str, Text]:
    """Return the icon and the outcome. Only with the time can a rollout be shown as scheduled."""
    if row.outcome == SNOOZED:
        return "🔕", _SNOOZED_UNTIL.format(until=reader.time(row.until_us)[:16] if row.until_us else "?")
    if row.outcome == UNSNOOZED:
        return "🔔", _SNOOZE_ENDED
    is_approved = row.is_rollout and row.outcome in {State.APPROVED, State.ACTIVE}
    if is_approved and now_us is not None and row.not_before_us and now_us < row.not_before_us:
        return SCHEDULED_ICON, STARTS.format(moment=reader.time(row.not_before_us)[:16])
    return _icon(row), _outcome(row)


def _icon(row: HistoryRow) -> str:
    # An alert can end while its node is still down, so only a recorded resolution is green.
    icon = {BEGAN: "🚨", RESOLVED: "🟢" if row.resolution else "⚪"}.get(row.outcome)
    return icon or state_icon(State(row.outcome), row.result)


def _outcome(row: HistoryRow) -> Text:
    if denial := row.denial:
        return per_language(lambda language: _shorten(denial.render(language)))
    if row.outcome in _INCIDENT_LABELS:
        return _INCIDENT_LABELS[row.outcome]
    state = State(row.outcome)
    label = state_label(state, row.result, is_rollout=row.is_rollout)
    if finding := row.result and row.result.finding:
        worst = with_severity(finding.level, finding.text)
        return join_texts((label, per_language(lambda language: _shorten(worst.render(language)))), ". ")
    return with_severity(Severity.WARNING, label) if is_done_with_warning(state, row.result) else label


def _approvers(row: HistoryRow) -> Text | None:
    approval = row.approval
    if approval.is_alone:
        return _CONFIRMED_AS_ROUTINE if approval.is_routine else _CONFIRMED_ALONE
    if not approval.approvers:
        return None
    names = join_texts((_approver(approver, row) for approver in approval.approvers), ", ")
    if approval.is_partial:
        return TOO_FEW.format(names=names)
    return names if approval.request == row.request else INHERITED.format(names=names, request=approval.request)


def _approver(approver: Participant, row: HistoryRow) -> Text:
    """Mark break-glass, which is always the last vote."""
    is_override = row.approval.is_break_glass and approver == row.approval.approvers[-1]
    return BY_BREAK_GLASS.format(name=approver.name) if is_override else verbatim(approver.name)


def _person(participant: Participant) -> Json:
    return {"account": participant.account, "name": participant.name}


def _is_approved(row: HistoryRow) -> bool:
    approval = row.approval
    return approval.is_alone or (bool(approval.approvers) and not approval.is_partial)


def _row_data(row: HistoryRow) -> dict[str, Json]:
    return {
        "at_us": row.position.at_us,
        "kind": row.kind,
        "cluster": row.cluster,
        "nodes": [*row.nodes, *row.other_nodes],
        "guests": [*row.guests, *row.other_guests],
        "action": row.action,
        "line": row.line,
        "summary": row.summary.render("en"),
        "requester": _person(row.requester) if row.requester else None,
        "approvers": [_person(approver) for approver in row.approval.approvers],
        "break_glass": row.approval.is_break_glass,
        "approved_in": row.approval.request if row.approval.approvers and not row.approval.is_partial else None,
        "reason": row.reason,
        "ticket": row.ticket,
        "outcome": row.outcome,
        "rebooted": row.has_rebooted,
        "ended_us": row.ended_us,
        "request": row.request or None,
        "event": row.seq,
        "routine": row.approval.is_routine,
        "confirmed_alone": row.approval.is_alone,
        "approved": _is_approved(row) if row.kind == CHANGE else None,
        **({"snoozed_until_us": row.until_us} if row.until_us else {}),
        **({"result": row.result.to_json()} if row.result else {}),
        **({"resolution": row.resolution.render("en")} if row.resolution else {}),
        **({"not_before_us": row.not_before_us} if row.is_rollout else {}),
    }


def csv_lines(rows: Iterable[HistoryRow]) -> Iterator[str]:
    """Yield the header and one line per row, each ending in CRLF."""
    yield text_line(CSV_COLUMNS)
    for row in rows:
        cells: Mapping[str, Json] = _row_data(row) | {
            "at": format_time(row.position.at_us),
            "ended_at": format_time(row.ended_us) if row.ended_us else "",
            "snoozed_until": format_time(row.until_us) if row.until_us else "",
            "requester": row.requester.name if row.requester else "",
            "requester_account": row.requester.account if row.requester else "",
            "approvers": [approver.name for approver in row.approval.approvers],
            "denial": row.denial.render("en") if row.denial else "",
            "approver_accounts": [approver.account for approver in row.approval.approvers],
        }
        command = f"history request:{row.request} --json" if row.request else f"audit show {row.seq}"
        yield text_line((_csv_cell(cells[column]) for column in CSV_COLUMNS), full_text_at=f"pve-cluster-bot {command}")


def _csv_cell(value: Json) -> str:
    if isinstance(value, bool):
        return "yes" if value else "no"
    return ", ".join(map(str, value)) if isinstance(value, list) else str(value or "")


HEADLINE = Text("History, newest first ({zone})")
SUBJECT = Text("Node or guest")
REQUESTER = Text("Requester")
APPROVERS = Text("Approvers")
REASON = Text("Reason")
TICKET = Text("Ticket")
PEOPLE = Text("Requested by {requester} · approved by {approvers}")
_BY_REQUESTER = Text("Requested by {requester} · {approvers}")
_CONFIRMED_ALONE = Text("confirmed alone")
_CONFIRMED_AS_ROUTINE = Text("confirmed alone (routine)")
UNAPPROVED = Text("Requested by {requester}")
_BY = Text("By {name}")
TOO_FEW = Text("not approved: only {names} voted for it")
_SNOOZED_UNTIL = Text("Snoozed until {until}")
_SNOOZE_ENDED = Text("Snooze ended early")
BY_BREAK_GLASS = Text("{name} (break-glass)")
INHERITED = Text("{names} (in request {request})")
# An event covers only the problems that changed, and others of the same incident may remain.
_INCIDENT_LABELS = {BEGAN: Text("Problem detected"), RESOLVED: Text("Alert ended")}
_HAD_REPORTED = Text("It had reported: “{problem}”")
_NO_NODE = Text(
    "There is no node “{word}” in the config", code="history.unknown-node", traits=FindingTrait.UNKNOWN_NODE
)
_NOTHING_YET = Text("No matches so far, but older history has not been searched", code="history.no-rows-yet")
_NOTHING_OLDER = Text("No older changes or incidents match", code="history.no-older-rows")
_SINCE = Text("Period: since {since} ({zone})", code="history.since")
_UNTIL = Text("Period: until {until} ({zone})", code="history.until")
_BETWEEN = Text("Period: {since} to {until} ({zone})", code="history.between")
_POSSIBLE = Text(
    "{n} older {n:incident names|incidents name} only some of the guests concerned, which may include {vmid}. "
    "List incidents: {suggestion}",
    code="history.possible-matches",
).suggest("history what:incident")
_ONLY_OWN = Text(
    "You can only read the changes that you took part in, and no incidents. Access is set by [audit.reading] in the "
    "config.",
    code="history.only-own",
)
_SECOND_PERSON = Text(
    "Break-glass and changes confirmed alone are listed only for their requester",
    code="history.second-person",
)
_GUEST_SCOPE = Text(
    "The history holds the bot's changes and alerts. A node's outage is listed under the node.",
    code="history.guest-scope",
)
_NODE_SCOPE = Text("The history holds the bot's changes and alerts.", code="history.node-scope")
NEWEST = Text("Newest")
_OPEN = Text("Open {id}")
EXPORT = Text("Export as CSV")
SEE_REQUEST = Text("Votes and steps of a change: /pve-cluster audit request ID")
PRUNED = Text(
    "Incidents and snoozes up to {time} were pruned and are only in the archive. Changes are still listed.",
    code="history.pruned",
)
TAKEN_AS_NODE = Text(
    "“{word}” was read as a node name. For a guest, use its VMID. For a person, action or time, use who:, what: or since:",
    code="history.taken-as-node",
)
