"""`pve-cluster-bot audit export`: write ledger events to a file."""

from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import typer

from bot.app.factories.configuration import load_config
from bot.app.factories.database import LedgerSession
from bot.app.factories.people import shell_account
from bot.cli.audit.checkpoint import NO_KEY, NOT_SIGNED
from bot.cli.audit.listing import build_query
from bot.cli.options import AsJson, ConfigFile, Filters
from bot.cli.output import language, print_json, print_stderr
from bot.core.action import Json
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError
from bot.ledger.query import AuditQuery
from bot.services.audit.args import Format, ListArgs
from bot.services.clock import now_us
lazy from bot import store
lazy from bot.services.checkpointer import Checkpointer
lazy from bot.store.ledger.export import VERIFIER


def export(
    config: ConfigFile,
    to: Annotated[Path, typer.Option("--to", metavar="FILE", help="File to create. Must not exist.")],
    filters: Filters = None,
    as_format: Annotated[
        Format | None,
        typer.Option("--format", help="Default: from FILE's extension, or jsonl. Only jsonl can be verified."),
    ] = None,
    *,
    mine: Annotated[bool, typer.Option("--mine", help="Include only your own events.")] = False,
    output: Annotated[bool, typer.Option("--output", help="Include step output (jsonl only).")] = False,
    as_json: AsJson = False,
) -> None:
    """Export events to a file. The jsonl format is signed and comes with verify_audit.py."""
    as_format = as_format or {f".{format_}": format_ for format_ in Format}.get(to.suffix.lower(), Format.JSONL)
    which = ListArgs(tuple(filters or ()), mine=mine)
    with LedgerSession.open(load_config(config)) as session:
        query = build_query(session, store.SqlRecords(session.ledger.engine), which)
        if query.request and not session.ledger.page(request=query.request, limit=1):
            raise UserError(NO_EVENT.format(request=query.request))
        detail: dict[str, Json] = {
            "format": as_format.value,
            "filters": [*which.filters],
            "mine": mine,
            "output": output,
        }
        detail["file"] = to.name
        only = None if query == AuditQuery() else query
        result = (
            _export_signed(session, to, only, detail)
            if as_format is Format.JSONL
            else _export_unsigned(session, to, as_format, only, detail)
        )
    if as_json:
        print_json({"ok": True, "file": str(to), **result.as_json})
    print_stderr(result.said.format(events=result.events, path=to, verifier=to.parent / VERIFIER).render(language()))


@dataclass(frozen=True)
class _ExportResult:
    events: int
    said: Text
    checkpoint: dict[str, Json] | None = None

    @property
    def as_json(self) -> dict[str, Json]:
        return {"events": self.events, **({"checkpoint": self.checkpoint} if self.checkpoint else {})}


def _export_signed(session: LedgerSession, to: Path, only: AuditQuery | None, detail: dict[str, Json]) -> _ExportResult:
    from bot import store
    from bot.store.ledger.export import write_signed

    engine, checkpointer = session.ledger.engine, _require_checkpointer(session)
    _record(session, detail)
    signed = checkpointer.sign()
    if signed is None:
        raise UserError(NOT_SIGNED)
    condition = store.query_condition(engine, only) if only else None
    exported = store.SignedExport(signed, checkpointer.signer.public, condition, bool(detail["output"]))
    written = _SELECTION_WRITTEN if only else WRITTEN
    return _ExportResult(write_signed(engine, to, exported), written, signed.document)


def _require_checkpointer(session: LedgerSession) -> Checkpointer:
    from bot import store
    from bot.app.factories import checkpoints

    engine = session.ledger.engine
    checkpointer = checkpoints.build_checkpointer(session.config, engine, store.SqlRequestRepository(engine, now_us))
    if checkpointer is None:
        raise UserError(NO_KEY)
    return checkpointer


def _export_unsigned(
    session: LedgerSession, to: Path, form: Format, only: AuditQuery | None, detail: dict[str, Json]
) -> _ExportResult:
    from bot import store
    from bot.store.ledger.export import write_plain

    if detail["output"]:
        raise typer.BadParameter(ONLY_JSONL.render(language()), param_hint="--output")
    _record(session, detail)
    return _ExportResult(
        write_plain(
            session.ledger.engine, to, form.value, store.query_condition(session.ledger.engine, only or AuditQuery())
        ),
        PLAIN,
    )


def _record(session: LedgerSession, detail: dict[str, Json]) -> None:
    session.record_own(Event(EventType.AUDIT_EXPORTED, str(shell_account()), outcome="exported", detail=detail))


WRITTEN = Text("Exported {events} {events:event|events} to {path}. Verify with: python3 -I {verifier} {path}")
_SELECTION_WRITTEN = Text(
    "Exported {events} {events:event|events} to {path}. Verify with: python3 -I {verifier} {path} --skip-rollouts"
)
PLAIN = Text("Exported {events} {events:event|events} to {path}. Only --format jsonl can be verified without the bot.")
ONLY_JSONL = Text("requires --format jsonl")
NO_EVENT = Text("The audit log has no request {request}")
