"""Render `history` for Slack, the terminal, JSON and CSV. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace

from bot.approvals.labels import ROLLOUT_STATE_LABELS, STATE_ICONS, STATE_LABELS
from bot.approvals.request import State
from bot.commands.rollout_status import SCHEDULED_ICON, STARTS
from bot.core.action import Cell, Finding, Json, Report, Severity, Table
from bot.core.attachments import NavButton
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import truncate
from bot.ledger.formats.csv_export import format_time, text_line
from bot.ledger.history import BEGAN, INCIDENT, RESOLVED, HistoryPage, HistoryRow, Participant
from bot.services.audit import listing
from bot.services.audit.history_action import NOTHING
from bot.services.audit.history_filters import HistorySearch
from bot.services.audit.listing import DisplayContext, zone_name

CSV_COLUMNS = (
    "at", "kind", "cluster", "nodes", "guests", "action", "summary", "requester", "requester_account", "approvers",
    "approver_accounts", "break_glass", "approved_in", "reason", "ticket", "outcome", "rebooted", "ended_at",
    "request", "event",
)  # fmt: skip
_MAX_CELL_LENGTH = 200


def with_nodes(page: HistoryPage, nodes: Collection[str]) -> HistoryPage:
    """Fill in the nodes of incidents, whose events do not say which of their subjects are nodes."""

    def named(row: HistoryRow) -> HistoryRow:
        return replace(row, nodes=tuple(sorted(node for node in nodes if node.lower() in row.involves)))

    return replace(page, rows=tuple(named(row) if row.action == INCIDENT else row for row in page.rows))


def slack_report(
    page: HistoryPage, search: HistorySearch, reader: DisplayContext, *, is_first: bool, now_us: int | None = None
) -> Report:
    """Build a page of short paragraphs, because a table of eight columns is unreadable on a phone."""
    buttons = [] if is_first else [NavButton(NEWEST, search.line)]
    buttons += [NavButton(listing.OLDER, f"{search.line} --before {page.older}")] if page.older else []
    buttons += [NavButton(EXPORT, f"history export{search.arguments}")] if page.rows else []
    return replace(
        _report(page, search, reader),
        pairs=tuple(_paragraph(row, reader, now_us) for row in page.rows),
        next=(SEE_REQUEST,) if any(row.request for row in page.rows) else (),
        buttons=tuple(buttons),
    )


def table_report(
    page: HistoryPage, search: HistorySearch, reader: DisplayContext, *, now_us: int | None = None
) -> Report:
    when = listing.WHEN.format(zone=zone_name(reader.zone))
    columns = (when, SUBJECT, listing.WHAT, REQUESTER, APPROVERS, REASON, TICKET, listing.OUTCOME, listing.REQUEST)
    table = Table(columns, tuple(_cells(row, reader, now_us) for row in page.rows))
    return replace(_report(page, search, reader), tables=(table,) if page.rows else ())


def _report(page: HistoryPage, search: HistorySearch, reader: DisplayContext) -> Report:
    data: dict[str, Json] = {
        "rows": [_row_data(row) for row in page.rows],
        "older": str(page.older) if page.older else None,
        "pruned_until_us": page.pruned_until_us,
    }
    headline = HEADLINE.format(zone=zone_name(reader.zone)) if page.rows else NOTHING
    notes = tuple(Finding(Severity.NOTE, text) for text in _notes(page, search, reader))
    return Report(Severity.NOTE, headline, findings=notes, data=data)


def _notes(page: HistoryPage, search: HistorySearch, reader: DisplayContext) -> Iterator[Text]:
    if page.is_cut_short and page.older:
        yield listing.SEARCH_LIMITED.format(time=reader.time(page.older.at_us))
    if page.pruned_until_us is not None:
        yield PRUNED.format(time=reader.time(page.pruned_until_us))
    if search.bare_node and not page.rows:
        yield TAKEN_AS_NODE.format(word=search.bare_node)


def _paragraph(row: HistoryRow, reader: DisplayContext, now_us: int | None) -> tuple[Text, Cell]:
    icon, outcome = _status(row, reader, now_us)
    what, how = (outcome, _summary(row)) if row.action == INCIDENT else (_summary(row), outcome)
    title = join_texts((verbatim(icon), what), " ")
    lines = [how, verbatim(f"{_minute(row, reader)} · {_subject(row)}")]
    if row.requester:
        name, approvers = _shorten(row.requester.name), _approvers(row)
        lines.append(
            PEOPLE.format(requester=name, approvers=approvers) if approvers else UNAPPROVED.format(requester=name)
        )
        reason = f"“{_shorten(row.reason)}”" if row.reason else ""
        lines.append(verbatim(" · ".join(filter(None, [reason, _shorten(row.ticket), row.request]))))
    return title, join_texts([*lines, verbatim("")], "\n")  # a blank line separates the rows


def _cells(row: HistoryRow, reader: DisplayContext, now_us: int | None) -> tuple[Cell, ...]:
    people = (row.requester.name if row.requester else "", _approvers(row) or "")
    why = (_shorten(row.reason), _shorten(row.ticket))
    _, outcome = _status(row, reader, now_us)
    return (_minute(row, reader), _subject(row), _summary(row), *people, *why, outcome, row.request)


def _minute(row: HistoryRow, reader: DisplayContext) -> str:
    return reader.time(row.position.at_us)[:16]


def _shorten(words: str) -> str:
    """Keep user text on one line, so that it cannot pass for another row."""
    return truncate(" ".join(words.split()), _MAX_CELL_LENGTH)


def _summary(row: HistoryRow) -> Text:
    return verbatim(_shorten(row.summary.render("en"))) if row.action == INCIDENT else row.summary


def _subject(row: HistoryRow) -> str:
    names = truncate(", ".join([*row.nodes, *(f"VMID {guest}" for guest in row.guests)]))
    return f"{names} ({row.cluster})" if names else row.cluster


def _status(row: HistoryRow, reader: DisplayContext, now_us: int | None) -> tuple[str, Text]:
    """Return the icon and the outcome. Only with the time can a rollout be shown as scheduled."""
    is_approved = row.is_rollout and row.outcome in {State.APPROVED, State.ACTIVE}
    if is_approved and now_us is not None and row.not_before_us and now_us < row.not_before_us:
        return SCHEDULED_ICON, STARTS.format(moment=reader.time(row.not_before_us)[:16])
    return _icon(row), _outcome(row)


def _icon(row: HistoryRow) -> str:
    return {BEGAN: "🚨", RESOLVED: "🟢"}.get(row.outcome) or STATE_ICONS[State(row.outcome)]


def _outcome(row: HistoryRow) -> Text:
    labels = ROLLOUT_STATE_LABELS if row.is_rollout else STATE_LABELS
    return _INCIDENT_LABELS.get(row.outcome) or labels[State(row.outcome)]


def _approvers(row: HistoryRow) -> Text | None:
    approval = row.approval
    if not approval.approvers:
        return None
    names = join_texts((_approver(one, row) for one in approval.approvers), ", ")
    return names if approval.request == row.request else INHERITED.format(names=names, request=approval.request)


def _approver(one: Participant, row: HistoryRow) -> Text:
    """Mark break-glass, which is always the last vote."""
    is_override = row.approval.is_break_glass and one == row.approval.approvers[-1]
    return BY_BREAK_GLASS.format(name=one.name) if is_override else verbatim(one.name)


def _person(one: Participant) -> Json:
    return {"account": one.account, "name": one.name}


def _row_data(row: HistoryRow) -> dict[str, Json]:
    return {
        "at_us": row.position.at_us,
        "kind": INCIDENT if row.action == INCIDENT else "change",
        "cluster": row.cluster,
        "nodes": [*row.nodes],
        "guests": [*row.guests],
        "action": row.action,
        "line": row.line,
        "summary": row.summary.render("en"),
        "requester": _person(row.requester) if row.requester else None,
        "approvers": [_person(one) for one in row.approval.approvers],
        "break_glass": row.approval.is_break_glass,
        "approved_in": row.approval.request if row.approval.approvers else None,
        "reason": row.reason,
        "ticket": row.ticket,
        "outcome": row.outcome,
        "rebooted": row.has_rebooted,
        "ended_us": row.ended_us,
        "request": row.request or None,
        "event": row.seq,
        **({"not_before_us": row.not_before_us} if row.is_rollout else {}),
    }


def csv_lines(rows: Iterable[HistoryRow]) -> Iterator[str]:
    """Yield the header and one line per row, each ending in CRLF."""
    yield text_line(CSV_COLUMNS)
    for row in rows:
        cells: Mapping[str, Json] = _row_data(row) | {
            "at": format_time(row.position.at_us),
            "ended_at": format_time(row.ended_us) if row.ended_us else "",
            "requester": row.requester.name if row.requester else "",
            "requester_account": row.requester.account if row.requester else "",
            "approvers": [one.name for one in row.approval.approvers],
            "approver_accounts": [one.account for one in row.approval.approvers],
        }
        yield text_line(_csv_cell(cells[column]) for column in CSV_COLUMNS)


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
UNAPPROVED = Text("Requested by {requester}")
BY_BREAK_GLASS = Text("{name} (break-glass)")
INHERITED = Text("{names} (in request {request})")
# An event covers only the problems that changed, and others of the same incident may remain.
_INCIDENT_LABELS = {BEGAN: Text("Problem detected"), RESOLVED: Text("Problem cleared")}
NEWEST = Text("Newest")
EXPORT = Text("Export as CSV")
SEE_REQUEST = Text("Votes and steps of a change: /pve-cluster audit request ID")
PRUNED = Text(
    "Incidents up to {time} were pruned and are only in the archive. Changes are still listed.", code="history.pruned"
)
TAKEN_AS_NODE = Text(
    "“{word}” was read as a node name. For a person, action or time, use who:, what: or since:",
    code="history.taken-as-node",
)
