"""`pve-cluster-bot history`: changes and incidents, for whoever can read the database."""

import sys
from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer

from bot import store
from bot.app.factories import base, configuration, database, people
from bot.app.factories.people import shell_account
from bot.cli.audit.listing import history_search
from bot.cli.options import AsJson, ConfigFile
from bot.cli.output import language, print_json, print_report, print_stderr
from bot.commands.request_history import EmptyHistory
from bot.config.loader import Config
from bot.core.action import Json, Report
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError
from bot.ledger.history import HistoryPage
from bot.ledger.outside_history import OutsidePage
from bot.services.audit.listing import DisplayContext
from bot.services.clock import now_us
from bot.services.history import outside_rows
from bot.services.history import rows as history_rows
from bot.services.history import task_rows as history_task_rows
from bot.services.history.action import Cursor, SearchArgs, Selector
from bot.services.history.filters import HistorySearch
from bot.services.history.outside import OutsideHistory
from bot.services.history.outside_coverage import Coverage
from bot.services.history.tasks import (
    NO_TASKS,
    SHELL_HINT,
    read_tasks,
    task_clusters,
    why_no_tasks,
    with_namesake_node,
)
lazy from bot.store.ledger.export import write_atomically

DEFAULT_LIMIT = 50


def _as_selector(word: str) -> Selector:
    try:
        return Selector(word)
    except UserError as refused:
        raise typer.BadParameter(refused.text.render(language())) from None


def _as_cursor(word: str) -> Cursor:
    try:
        return Cursor(word)
    except UserError as refused:
        raise typer.BadParameter(refused.text.render(language())) from None


def history(
    config: ConfigFile,
    filters: Annotated[
        list[Selector] | None,
        typer.Argument(
            metavar="[NODE|VMID] [NAME:VALUE]…",
            parser=_as_selector,
            help="A node or VMID, a period such as today or 7d, requester:NAME, approver:NAME, and filters as for audit.",
        ),
    ] = None,
    *,
    limit: Annotated[
        int | None, typer.Option("--limit", min=1, help="Number of recent rows. Default: 50, or all with --to.")
    ] = None,
    before: Annotated[
        Cursor | None,
        typer.Option("--before", metavar="POSITION", parser=_as_cursor, help="Continue where a page ended."),
    ] = None,
    to: Annotated[Path | None, typer.Option("--to", metavar="FILE", help="CSV file to create. Must not exist.")] = None,
    mine: Annotated[bool, typer.Option("--mine", help="Include only what you requested or approved.")] = False,
    outside: Annotated[
        bool, typer.Option("--outside", help="List the recorded changes that were made outside the bot instead.")
    ] = False,
    tasks: Annotated[
        bool, typer.Option("--tasks", help="Also ask the nodes for Proxmox's tasks of the node or guest.")
    ] = False,
    as_json: AsJson = False,
) -> None:
    """List who changed what, with incidents, newest first."""
    if tasks and to:
        raise typer.BadParameter(_TASKS_ALONE.render(language()))
    if tasks and outside:
        raise typer.BadParameter(_TASKS_OR_OUTSIDE.render(language()))
    with database.LedgerSession.open(configuration.load_config(config)) as session:
        records = store.SqlRecords(session.ledger.engine)
        search = history_search(session, records, SearchArgs(tuple(filters or ()), outside=outside, mine=mine))
        most = limit or (sys.maxsize if to else DEFAULT_LIMIT)
        position = before.position if before else None
        outside_history = OutsideHistory(records, base.watch_settings(session.config))
        if search.outside:
            changes, coverage = outside_history.search(search.outside, position, most, now_us())
            _record(session, search, to, len(changes.rows))
            if to is None:
                _print_outside(changes, coverage, search, is_first=not before, as_json=as_json)
            else:
                _write_outside(changes, coverage, search, to, as_json=as_json)
            return
        page = records.history(search.query, before=position, limit=most, pages=None)
        nodes = {node.name for cluster in session.config.clusters.values() for node in cluster.nodes}
        page = history_rows.with_nodes(page, nodes)
        has_notes = not (to or before or as_json)
        notes = outside_history.summarize(search.query, DisplayContext(None, {}), now_us()) if has_notes else ()
        _record(session, search, to, len(page.rows))
    if to is not None:
        _write(page, search, to, as_json=as_json)
        return
    report = history_rows.table_report(page, search, DisplayContext(None, {}), is_first=not before, now_us=now_us())
    task_search = _with_task_node(session.config, search)
    if as_json:
        task_data = _task_report(session.config, task_search, most).data if tasks else {}
        print_json({"ok": True, **report.data, **task_data})
        return
    report = replace(report, findings=(*notes, *report.findings))
    print_report(replace(report, next=_hints(page, task_search, has_tasks=tasks)), language())
    if tasks:
        typer.echo()  # also flushes the stored rows, before any wait for a node
        print_report(_task_report(session.config, task_search, most), language())


def _record(session: database.LedgerSession, search: HistorySearch, to: Path | None, count: int) -> None:
    if to is None:
        session.record_read(shell_account(), search.line)
        return
    detail: dict[str, Json] = {"what": search.line, "format": "csv", "file": to.name, "events": count}
    session.record_own(Event(EventType.AUDIT_EXPORTED, str(shell_account()), outcome="exported", detail=detail))


def _print_outside(
    page: OutsidePage, coverage: Coverage, search: HistorySearch, *, is_first: bool, as_json: bool
) -> None:
    report = outside_rows.table_report(page, coverage, search, DisplayContext(None, {}), is_first=is_first)
    if as_json:
        print_json({"ok": True, **report.data})
        return
    print_report(replace(report, next=(OLDER.format(position=str(page.older)),) if page.older else ()), language())


def _write_outside(page: OutsidePage, coverage: Coverage, search: HistorySearch, to: Path, *, as_json: bool) -> None:
    write_atomically(to, outside_rows.csv_lines(page, coverage), end="")
    older = str(page.older) if page.older else None
    if as_json:
        written: dict[str, Json] = {"ok": True, "file": str(to), "count": len(page.rows), "older": older}
        print_json(written | outside_rows.coverage_data(coverage))
    print_stderr(WRITTEN.format(count=len(page.rows), path=to).render(language()))
    for note in outside_rows.list_notes(coverage, search, DisplayContext(None, {})):
        print_stderr(note.text.render(language()))
    if older:
        print_stderr(OLDER.format(position=older).render(language()))


def _with_task_node(config: Config, search: HistorySearch) -> HistorySearch:
    cluster = config.clusters.get(search.query.audit.cluster)
    nodes = [node.name for node in cluster.nodes] if cluster else []
    return replace(search, query=with_namesake_node(search.query, nodes))


def _hints(page: HistoryPage, search: HistorySearch, *, has_tasks: bool) -> tuple[Text, ...]:
    if page.older:
        return (OLDER.format(position=str(page.older)),)
    has_subject = search.query.guest or (search.query.audit.node and not search.is_unknown_node)
    return (SHELL_HINT,) if has_subject and not (has_tasks or page.rows) else ()


def _task_report(config: Config, search: HistorySearch, limit: int) -> Report:
    """Read the task lists under the policy for `tasks`. Raise `UserError` if there are none to read."""
    if reason := why_no_tasks(search.query):
        raise UserError(reason)
    who = people.ShellDirectory(config).who(shell_account())
    with base.open_clusters(config) as known:
        processor = base.build_processor(config, known, EmptyHistory())  # it only chooses the clusters
        clusters = task_clusters(processor, search.query, who)
        if not clusters:
            raise UserError(NO_TASKS)
        page = read_tasks(clusters, search.query, limit)
    return history_task_rows.table_report(page, search, DisplayContext(None, {}))


def _write(page: HistoryPage, search: HistorySearch, to: Path, *, as_json: bool) -> None:
    write_atomically(to, history_rows.csv_lines(reversed(page.rows)), end="")
    if as_json:
        print_json({"ok": True, "file": str(to), "count": len(page.rows), "pruned_until_us": page.pruned_until_us})
    print_stderr(WRITTEN.format(count=len(page.rows), path=to).render(language()))
    for note in history_rows.search_notes(page, search, DisplayContext(None, {})):
        print_stderr(note.render(language()))


OLDER = Text("For older rows, repeat the command with --before {position}")
_TASKS_ALONE = Text("The CSV file holds only stored rows. To save Proxmox's tasks, use --tasks with --json")
_TASKS_OR_OUTSIDE = Text("--tasks asks the nodes, and --outside reads the audit log. Use only one")
WRITTEN = Text("Exported {count} {count:row|rows} to {path}")
