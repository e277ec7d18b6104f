"""Render `history --outside` for Slack, the terminal, JSON and CSV. No I/O."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from bot.core.action import Cell, Finding, Json, Report, Severity, Table
from bot.core.attachments import NavButton
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import abbreviate
from bot.ledger.formats.csv_export import format_time, text_line
from bot.ledger.outside import CLAIMED_BY, OutsideEdit, OutsideTask
from bot.ledger.outside_history import OutsidePage, OutsideQuery, OutsideRow
from bot.services.audit import listing
from bot.services.audit.listing import DisplayContext, zone_name
from bot.services.history.filters import HistorySearch
from bot.services.history.outside_coverage import Coverage, Lapse, LapseCause
from bot.services.history.outside_notes import describe_coverage
from bot.services.history.rows import EXPORT, NEWEST

CSV_COLUMNS = (
    "at", "kind", "cluster", "node", "guests", "operation", "summary", "proxmox_account", "keys", "outcome", "target",
    "upid", "claimed_by", "recorded_at", "event", "cause", "until", "count",
)  # fmt: skip
_MAX_EDITS = 3


def slack_report(
    page: OutsidePage, coverage: Coverage, search: HistorySearch, reader: DisplayContext, *, is_first: bool
) -> Report:
    buttons = [] if is_first else [NavButton(NEWEST, search.line)]
    buttons += [NavButton(listing.OLDER, f"{search.line} --before {page.older}")] if page.older else []
    buttons.append(NavButton(listing.FILTER, search.line, has_form=True))
    buttons += [NavButton(EXPORT, f"history export{search.arguments}")] if page.rows else []
    return replace(
        _report(page, coverage, search, reader, is_first=is_first),
        pairs=tuple(_paragraph(row, reader) for row in page.rows),
        pair_buttons={number: _open_button(row) for number, row in enumerate(page.rows)},
        buttons=tuple(buttons),
    )


def table_report(
    page: OutsidePage, coverage: Coverage, search: HistorySearch, reader: DisplayContext, *, is_first: bool
) -> Report:
    when = listing.WHEN.format(zone=zone_name(reader.zone))
    columns = (when, _NODE, listing.WHAT, _ACCOUNT, listing.OUTCOME, listing.SEQ)
    table = Table(columns, tuple(_cells(row, reader) for row in page.rows))
    return replace(_report(page, coverage, search, reader, is_first=is_first), tables=(table,) if page.rows else ())


def _report(
    page: OutsidePage, coverage: Coverage, search: HistorySearch, reader: DisplayContext, *, is_first: bool
) -> Report:
    level = Severity.NOTE
    if page.rows:
        headline = _HEADLINE
    elif not is_first:
        headline = _NOTHING_OLDER
    elif coverage.lapses or search.is_unknown_node:
        level, headline = Severity.UNKNOWN, _NOTHING_KNOWN
    else:
        headline = _NOTHING
    data: dict[str, Json] = {
        "rows": [_row_data(row) for row in page.rows],
        "older": str(page.older) if page.older else None,
        "unknown_node": search.query.audit.node if search.is_unknown_node else None,
        **coverage_data(coverage),
    }
    findings = list_notes(coverage, search, reader)
    return Report(level, headline.format(zone=zone_name(reader.zone)), findings=tuple(findings), data=data)


def list_notes(coverage: Coverage, search: HistorySearch, reader: DisplayContext) -> list[Finding]:
    """Say what was searched, and what the rows cannot show."""
    findings = describe_coverage(coverage, reader)
    if search.is_unknown_node:
        findings.insert(0, Finding(Severity.UNKNOWN, _NO_NODE.format(word=search.query.audit.node)))
    notes = _describe_search(search.outside, reader) if search.outside else ()
    return [*findings, *(Finding(Severity.NOTE, text) for text in (*notes, CLAIMS))]


def _describe_search(query: OutsideQuery, reader: DisplayContext) -> Iterator[Text]:
    since, until = (reader.time(at_us)[:16] if at_us else "" for at_us in (query.since_us, query.until_us))
    searched = _SEARCHED[bool(since), bool(until)]
    yield searched.format(clusters=abbreviate(sorted(query.clusters)), since=since, until=until)
    if query.account and "@" not in query.account:
        yield _BARE_NAME.format(name=query.account)


def describe_recorded(page: OutsidePage, days: int | None, reader: DisplayContext) -> Iterator[Finding]:
    """Count the changes for a plain `history`. Name only edits, because its task list has the tasks."""
    if not page.rows:
        return
    count = f"{len(page.rows)}+" if page.older else str(len(page.rows))
    yield Finding(Severity.NOTE, (_RECENT if days else _RECORDED).format(count=count, days=days or 0))
    edits = [row for row in page.rows if isinstance(row.change, OutsideEdit)]
    for row in edits[:_MAX_EDITS]:
        text = _EDITED.format(time=reader.time(row.position.at_us)[:16], edit=row.change.title, actor=row.change.actor)
        yield Finding(Severity.NOTE, text)


def _paragraph(row: OutsideRow, reader: DisplayContext) -> tuple[Text, Cell]:
    lines = [row.change.actor, verbatim(f"{reader.time(row.position.at_us)} · {_place(row)}")]
    if isinstance(row.change, OutsideTask) and row.change.outcome in _OUTCOMES:
        lines.append(_OUTCOMES[row.change.outcome])
    return row.change.title, join_texts([*lines, verbatim("")], "\n")  # a blank line separates the rows


def _open_button(row: OutsideRow) -> NavButton:
    return NavButton(_OPEN.format(seq=row.seq), f"audit show {row.seq}")


def _cells(row: OutsideRow, reader: DisplayContext) -> tuple[Cell, ...]:
    change = row.change
    return reader.time(row.position.at_us), _place(row), change.title, change.actor, change.outcome, str(row.seq)


def _place(row: OutsideRow) -> str:
    target = row.change.target if isinstance(row.change, OutsideTask) else ""
    return f"{' → '.join(filter(None, (row.change.node, target)))} ({row.cluster})"


def _row_data(row: OutsideRow) -> dict[str, Json]:
    change = row.change
    task = change if isinstance(change, OutsideTask) else None
    return {
        "at_us": row.position.at_us,
        "kind": "task" if task else "edit",
        "cluster": row.cluster,
        "node": change.node,
        "guests": [*change.guests],
        "operation": change.operation,
        "summary": change.summary.render("en"),
        "proxmox_account": change.account,
        "keys": [*change.keys],
        "outcome": change.outcome,
        "target": task.target or None if task else None,
        "upid": task.upid if task else None,
        "claimed_by": CLAIMED_BY,
        "recorded_us": row.recorded_us,
        "event": row.seq,
    }


def coverage_data(coverage: Coverage) -> dict[str, Json]:
    return {"gaps": [_lapse_data(lapse) for lapse in coverage.lapses], "read_until_us": coverage.read_until_us}


def _lapse_data(lapse: Lapse) -> dict[str, Json]:
    return {
        "cause": lapse.cause.value,
        "cluster": lapse.cluster or None,
        "node": lapse.node or None,
        "since_us": lapse.since_us,
        "until_us": lapse.until_us,
        "count": lapse.count,
        "event": lapse.seq,
    }


def csv_lines(page: OutsidePage, coverage: Coverage) -> Iterator[str]:
    """Yield the header, the lapses and the changes, oldest first. The file may be read without its message."""
    yield text_line(CSV_COLUMNS)
    lapses = [*coverage.lapses]
    if coverage.read_until_us is not None:
        lapses.append(Lapse(LapseCause.NOT_READ, since_us=coverage.read_until_us))
    for lapse in lapses:
        since, until = (format_time(at_us) if at_us else "" for at_us in (lapse.since_us, lapse.until_us))
        own: dict[str, Json] = {"at": since, "kind": "gap", "until": until, "proxmox_account": [*lapse.accounts]}
        yield _csv_line(_lapse_data(lapse) | own)
    for row in reversed(page.rows):
        own = {"at": format_time(row.position.at_us), "recorded_at": format_time(row.recorded_us)}
        yield _csv_line(_row_data(row) | own)


def _csv_line(values: Mapping[str, Json]) -> str:
    cells = []
    for value in map(values.get, CSV_COLUMNS):
        cells.append(", ".join(map(str, value)) if isinstance(value, list) else str(value or ""))
    return text_line(cells)


_HEADLINE = Text("Changes made outside the bot, as Proxmox reports them ({zone})", code="history.outside")
_NOTHING = Text("No matching change outside the bot is recorded ({zone})", code="history.outside-none")
_NOTHING_KNOWN = Text(
    "No matching change outside the bot is recorded, but the record is incomplete ({zone})",
    code="history.outside-unknown",
)
_NOTHING_OLDER = Text("No older change outside the bot matches ({zone})", code="history.outside-none-older")
_NO_NODE = Text(
    "There is no node “{word}” in the config, so its changes are not being recorded. For a guest, use its VMID",
    code="history.outside-unknown-node",
)
_SEARCHED = {  # by whether the period has a start and an end
    (False, False): Text("Searched: {clusters}", code="history.outside-searched"),
    (True, False): Text("Searched: {clusters}, since {since}", code="history.outside-since"),
    (False, True): Text("Searched: {clusters}, until {until}", code="history.outside-until"),
    (True, True): Text("Searched: {clusters}, {since} to {until}", code="history.outside-between"),
}
_BARE_NAME = Text("“{name}” was read as a Proxmox user of any realm", code="history.outside-bare-name")
CLAIMS = Text(
    "Accounts and times are Proxmox's claims. Some changes leave no trace, such as edits of files, containers, storage "
    "or permissions",
    code="history.outside-claims",
)
_RECORDED = Text(
    "Changes recorded outside the bot: {count}. To list them, add --outside", code="history.outside-recorded"
)
_RECENT = Text(
    "Changes recorded outside the bot in the last {days} days: {count}. To list them, add --outside",
    code="history.outside-recent",
)
_EDITED = Text("{time} · Proxmox reports: {edit}, by {actor}", code="history.outside-edit")
_OPEN = Text("Open event {seq}")
_NODE = Text("Node")
_ACCOUNT = Text("Proxmox account")
_OUTCOMES = {
    "running": Text("Still running when it was recorded"),
    "failed": Text("The task failed"),
    "requested": Text("Requested from HA"),
}
OUTSIDE = Text("Outside the bot")
