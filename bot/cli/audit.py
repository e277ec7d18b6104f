"""`pve-cluster-bot audit`: read the ledger. Reading it is recorded in it."""

from __future__ import annotations

import json
import shlex
import sys
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime
from typing import Annotated

import typer

from bot import wiring
from bot.action import Finding, Json, Level, Report, Table
from bot.audit.typed import Filter, Which
from bot.cli.asking import COLUMNS, EVENTS, chosen, list_
from bot.cli.doing import account
from bot.cli.options import AsJson, ConfigFile, Newest, Told
from bot.cli.outputs import outputs, print_outputs
from bot.cli.screen import language, print_json, print_report, say
from bot.names import shortened
from bot.store import Row
from bot.text import Refused, Text, clean

app = typer.Typer(help="Read the ledger of everything that happened.", no_args_is_help=True)
MOST = 10_000
LONGEST = 300  # of a line of a story; the whole is in `audit show SEQ`


app.command("list")(list_)


@app.command()
def show(
    config: ConfigFile,
    what: Told,
    limit: Newest = 50,
    *,
    output: Annotated[bool, typer.Option("--output", help="All that its steps printed, instead.")] = False,
    as_json: AsJson = False,
) -> None:
    """One event, or all that fit, whole; or the story of a request. Exit code 1 if any of it is not as it was written."""
    asked = " ".join(what)
    with wiring.Books.open(wiring.load(config)) as books:
        rows, question = _rows(books, what, limit)
        problems = {row.seq: problem for row in rows if (problem := books.ledger.problem(row))}
        found = outputs(books.ledger.engine, rows) if output else {}
        books.was_read(account(), f"{question}{' --output' if output else ''}")
    if output and not problems:
        print_outputs(asked, found, as_json=as_json)
    elif isinstance(what[0], Filter):
        _print_events(rows, problems, as_json=as_json)
    elif not rows:
        raise Refused((NO_SUCH_EVENT if asked.isdecimal() else NO_SUCH_REQUEST).fill(what=asked))
    elif asked.isdecimal():
        _print_one(rows[0], problems.get(rows[0].seq), as_json=as_json)
    else:
        _print_story(asked, rows, problems, as_json=as_json)
    sys.exit(int(bool(problems)))


def _rows(books: wiring.Books, what: list[str], limit: int) -> tuple[list[Row], str]:
    """Oldest first, and how the ledger says what was asked."""
    filters = tuple(one for one in what if isinstance(one, Filter))
    if filters == tuple(what):
        entries, question = chosen(books, Which(filters), limit, "show")
        return [row for entry in entries if (row := books.ledger.row(entry.seq))], question
    if len(what) > 1:
        raise typer.BadParameter(ONE_OR_FILTERS.to(language()))
    if what[0].isdecimal():
        event = books.ledger.row(int(what[0]))
        return [event] if event else [], f"show {what[0]}"
    return books.ledger.page(request=what[0], limit=MOST), f"show {what[0]}"


def _print_events(rows: list[Row], problems: Mapping[int, str], *, as_json: bool) -> None:
    altered = [ALTERED.fill(seq=seq, problem=problem).to(language()) for seq, problem in problems.items()]
    if as_json:
        said: dict[str, Json] = {"said": [*altered]} if altered else {}
        print_json({"ok": not altered, **said, "events": [_whole(row) for row in rows]})
        return
    for row in rows:
        typer.echo(_readable(row))
    for line in altered or ([] if rows else [EVENTS.fill(count=0).to(language())]):
        say(line)


def _print_story(request: str, rows: list[Row], problems: Mapping[int, str], *, as_json: bool) -> None:
    altered = [ALTERED.fill(seq=seq, problem=problem) for seq, problem in problems.items()]
    if as_json:
        said: dict[str, Json] = {"said": [why.to(language()) for why in altered]} if altered else {}
        print_json({"ok": not altered, **said, "request": request, "events": [_event(row) for row in rows]})
        return
    findings = tuple(Finding(Level.BAD, why) for why in altered)
    level = Level.BAD if altered else Level.NOTE
    report = Report(level, STORY.fill(request=request, count=len(rows)), findings=findings, tables=(_story(rows),))
    print_report(report, language())


def _story(rows: list[Row]) -> Table:
    cells = tuple((str(r.seq), _when(r.at_us), r.kind, r.actor, r.outcome or "", _particulars(r)) for r in rows)
    return Table(STORY_COLUMNS, cells)


def _particulars(row: Row) -> str:
    """What a reader needs of an event's detail beside its kind: what was asked, the command and its end, why, in whose words."""
    detail = row.detail
    if not isinstance(detail, dict):
        return ""
    argv = detail.get("argv")
    ran = f"{detail.get('node')}: {shlex.join(map(str, argv))}" if isinstance(argv, list) else ""
    ended = f"exit {detail['exit']}" if detail.get("exit") is not None else ""
    words = [str(detail[key]) for key in ("line", "reason", "ticket", "statement", "why", "seen") if detail.get(key)]
    return shortened(" · ".join(filter(None, [_asked(detail.get("plan")), ran, ended, *words])), LONGEST)


def _asked(plan: object) -> str:
    """The line that became that plan; "" where there is none, or it was altered so that nobody can read it."""
    with suppress(TypeError, ValueError, KeyError):
        document = json.loads(str(plan))
        return str(document["line"])
    return ""


def _print_one(row: Row, problem: str | None, *, as_json: bool) -> None:
    why = ALTERED.fill(seq=row.seq, problem=problem) if problem else None
    if as_json:
        print_json({"ok": why is None, **({"said": why.to(language())} if why else {}), **_whole(row)})
        return
    typer.echo(_readable(row))
    if why:
        say(why.to(language()))


def _readable(row: Row) -> str:
    return clean(json.dumps(_whole(row), indent=2, ensure_ascii=False))


def _whole(row: Row) -> dict[str, Json]:
    return {**_event(row), "prev_hash": row.prev_hash, "hash": row.hash}


def _event(row: Row) -> dict[str, Json]:
    """The body, or what stands in its place."""
    return row.told if row.told is not None else {"seq": row.seq, "body": str(row.body)}


def _when(at_us: int) -> str:
    try:
        return datetime.fromtimestamp(at_us / 1_000_000, UTC).strftime("%Y-%m-%d %H:%M:%SZ")
    except (ValueError, ArithmeticError, OSError, TypeError):  # somebody wrote no time there
        return str(at_us)


ONE_OR_FILTERS = Text(
    en="one number, one request, or filters only", fr="un seul numéro, une seule demande, ou seulement des filtres"
)
STORY = Text(
    en="Request {request}: {count} {count:event|events}", fr="Demande {request} : {count} {count:événement|événements}"
)
NO_SUCH_EVENT = Text(en="The ledger has no event {what}", fr="Le registre n'a pas d'événement {what}")
NO_SUCH_REQUEST = Text(en="The ledger knows no request {what}", fr="Le registre ne connaît pas de demande {what}")
ALTERED = Text(
    code="audit.request-event-altered",
    en="Event {seq} is not as it was written: {problem}. All of the ledger: pve-cluster-bot check --config F",
    fr="L'événement {seq} n'est pas tel qu'il fut écrit : {problem}. Tout le registre : pve-cluster-bot check --config F",
)
STORY_COLUMNS = (*COLUMNS[:4], COLUMNS[6], Text(en="Particulars", fr="Détails"))
