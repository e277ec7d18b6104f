"""`pve-cluster-bot audit list`: the same filters as in Slack, for whoever can read the database."""

import json
import shlex
from dataclasses import replace
from typing import Annotated

import typer

from bot import store
from bot.app.factories.configuration import list_action_names, load_config
from bot.app.factories.database import LedgerSession
from bot.app.factories.people import ShellDirectory, actors_by_person, shell_account
from bot.cli.options import AsJson, ConfigFile, Filters, LimitOption
from bot.cli.output import language, print_json, print_report, print_stderr
from bot.core.action import Cell, Json, Report, Severity, Table
from bot.core.i18n import Text, UserError
from bot.core.times.parsing import Calendar
from bot.ledger.query import FULL_ACCESS, AuditQuery, Entry, LedgerReader, Scope
from bot.services.audit.args import ListArgs
from bot.services.audit.filters import Caller, resolve_filters
from bot.services.audit.listing import DETAILS_COLUMN, REQUEST, DisplayContext
from bot.services.audit.service import AuditSettings, KnownFilterValues, format_command
from bot.services.audit.steps import read_plans, requests_with_steps
from bot.services.clock import now_us
from bot.services.history.action import SearchArgs, Selector
from bot.services.history.filters import HistorySearch, resolve_search
lazy from bot.services.history.service import IN_HISTORY


def list_(
    config: ConfigFile,
    filters: Filters = None,
    limit: LimitOption = 50,
    *,
    mine: Annotated[bool, typer.Option("--mine", help="Include only your own events.")] = False,
    as_json: AsJson = False,
) -> None:
    """List the most recent events in chronological order."""
    which = ListArgs(tuple(filters or ()), mine=mine)
    with LedgerSession.open(load_config(config)) as session:
        entries, question = select_events(session, which, limit, "list")
        session.record_read(shell_account(), question)  # afterwards, so that no search finds itself
        records = store.SqlRecords(session.ledger.engine)
        plans = {} if as_json else read_plans(records.creations(requests_with_steps(entries)))
        reader = DisplayContext(None, records.holders({entry.actor for entry in entries}), plans=plans)
        hint = None if entries else _history_hint(session, which)
    _show(entries, reader, as_json=as_json)
    if hint and not as_json:
        print_stderr(hint.render(language()))


def _show(entries: list[Entry], reader: DisplayContext, *, as_json: bool) -> None:
    if as_json:
        print_json({"ok": True, "events": [_event_json(entry) for entry in entries]})
    else:
        hints = (SEE_SCRIPT,) if requests_with_steps(entries) else ()
        report = Report(Severity.NOTE, EVENTS.format(count=len(entries)), tables=(_table(entries, reader),), next=hints)
        print_report(report, language())


def select_events(source: LedgerSession, which: ListArgs, limit: int, verb: str) -> tuple[list[Entry], str]:
    """Return the newest `limit` matches, oldest first, and the query as it is recorded in the ledger."""
    records = store.SqlRecords(source.ledger.engine)
    query = build_query(source, records, which)
    return _fetch(records, query, limit), format_command(which, None, query, verb)


def build_query(source: LedgerSession, records: LedgerReader, which: ListArgs) -> AuditQuery:
    """Resolve filters for the shell user. Raise `UserError` for unknown values."""
    return resolve_filters(which, None, *_filter_context(source, records))


def history_search(source: LedgerSession, records: LedgerReader, args: SearchArgs) -> HistorySearch:
    """Resolve the arguments of `history` for the shell user. Raise `UserError` for unknown values."""
    by_cluster = {str(name): [node.name for node in cluster.nodes] for name, cluster in source.config.clusters.items()}
    nodes = {node for names in by_cluster.values() for node in names}
    search = resolve_search(args, None, *_filter_context(source, records), records, nodes=nodes)
    return replace(search, query=search.query.with_node_clusters(by_cluster))


def _history_hint(source: LedgerSession, which: ListArgs) -> Text | None:
    """Point to `history` if it has matches for these filters."""
    records = store.SqlRecords(source.ledger.engine)
    try:
        search = history_search(source, records, SearchArgs(tuple(map(Selector, which.filters)), mine=which.mine))
    except UserError:
        return None
    if not records.history(search.query, limit=1).rows:
        return None

    command = shlex.join(["pve-cluster-bot", "history", *which.filters, *["--mine"] * which.mine])
    return IN_HISTORY.format(command=command)


def _filter_context(source: LedgerSession, records: LedgerReader) -> tuple[Caller, KnownFilterValues]:
    config, account = source.config, shell_account()
    setting = AuditSettings(frozenset(config.clusters), list_action_names(), actors_by_person(config))
    values = KnownFilterValues(records, setting)
    mine = values.accounts_of(ShellDirectory(config).who(account))
    return Caller(Scope.ALL, mine, FULL_ACCESS, Calendar.at(now_us())), values


def _fetch(records: LedgerReader, query: AuditQuery, limit: int) -> list[Entry]:
    """Return the matches, oldest first. Unlike in Slack, the scan has no limit."""
    entries: list[Entry] = []
    before: int | None = None
    while len(entries) < limit:
        page = records.page(query, before=before, limit=limit - len(entries))
        entries += page.entries
        before = page.older
        if before is None:
            break
    return entries[::-1]


def _event_json(entry: Entry) -> dict[str, Json]:
    """Return the parsed body, or the raw text if it is corrupt."""
    try:
        payload = json.loads(entry.body)
    except ValueError, TypeError, RecursionError:
        payload = None
    return payload if isinstance(payload, dict) else {"seq": entry.seq, "body": str(entry.body)}


def _table(entries: list[Entry], reader: DisplayContext) -> Table:
    return Table((*COLUMNS, REQUEST, DETAILS_COLUMN), tuple(_row(entry, reader) for entry in entries))


def _row(entry: Entry, reader: DisplayContext) -> tuple[Cell, ...]:
    more = (entry.cluster or "", entry.action or "", entry.outcome or "", entry.request_id or "")
    return (
        str(entry.seq),
        reader.time(entry.at_us),
        entry.kind,
        reader.name(entry),
        *more,
        reader.details(entry),
    )


EVENTS = Text("{count} {count:event|events}")
SEE_SCRIPT = Text("A step's exact script: pve-cluster-bot audit show NUMBER")
COLUMNS = (
    Text("No."),
    Text("When"),
    Text("What"),
    Text("Who"),
    Text("Cluster"),
    Text("Action"),
    Text("Outcome"),
)
