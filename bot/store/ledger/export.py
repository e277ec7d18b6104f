"""Ledger exports: signed JSON lines with the standalone `verify_audit.py`, or plain formats for other tools."""

import json
import os
import shutil
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cache, lru_cache
from pathlib import Path

from sqlalchemy import ColumnElement, Engine, select, true

from bot.config.private_files import open_private
from bot.core.action import Json
from bot.core.events import EventType
from bot.core.i18n import Text, UserError
from bot.ledger import verify_audit
from bot.ledger.checkpoint import SignedCheckpoint
from bot.ledger.formats import FORMATTERS, Record
from bot.ledger.formats.csv_export import csv_lines
from bot.ledger.formats.recorded_command import plan_command, recorded_command
from bot.ledger.holders import Holders, is_login, name_at
from bot.ledger.merkle import AuditPaths
from bot.ledger.query import FULL_ACCESS, ReadAccess
from bot.ledger.verify_audit import FORMAT
from bot.store.db.engine import read_tx
from bot.store.db.tables import audit_event, request
from bot.store.ledger.archives import ChainStart, load_chain_start
from bot.store.ledger.chain import LedgerRow, decode_row, select_rows
from bot.store.ledger.checkpoints import leaves_between
from bot.store.ledger.holders import HolderIndex
from bot.store.ledger.outputs import export_output

VERIFIER = "verify_audit.py"


@dataclass(frozen=True)
class SignedExport:
    """An export that can be verified offline.

    Attributes:
        signed: A checkpoint that covers all exported events.
        public: The key that signed it.
        only: A row filter, or None for all rows.
        has_outputs: Include step output, which a later erasure cannot remove from the file.
    """

    signed: SignedCheckpoint
    public: bytes
    only: ColumnElement[bool] | None = None
    has_outputs: bool = False

    def lines(self, engine: Engine) -> Iterator[str]:
        """Stream the lines without terminators. In a filtered export, each event carries an inclusion proof."""
        with read_tx(engine) as connection:
            first = load_chain_start(connection)
        yield _json_line(self._header(first))
        yield _json_line({"type": "checkpoint", **self.signed.document})
        events = 0
        for line in self._range_lines(engine) if self.only is None else self._lines_with_proofs(engine):
            yield line
            events += 1
        yield _json_line({"type": "end", "events": events})

    def _header(self, first: ChainStart) -> dict[str, Json]:
        checkpoint = self.signed.checkpoint
        selection = "range" if self.only is None else "some"
        tree: list[Json] = [digest.hex() for digest in first.frontier.hashes]
        before: dict[str, Json] = {"from_seq": first.frontier.size + 1, "prev_hash": first.hash, "frontier": tree}
        header: dict[str, Json] = {"type": "header", "format": FORMAT, "selection": selection, **before}
        return {**header, "to_seq": checkpoint.size, "deployment": checkpoint.deployment, "public": self.public.hex()}

    def _range_lines(self, engine: Engine) -> Iterator[str]:
        for row in self._rows(engine, true()):
            yield _json_line(self._event(engine, row))

    def _lines_with_proofs(self, engine: Engine) -> Iterator[str]:
        condition = self.only if self.only is not None else true()
        paths = self._paths(engine, condition)
        for row in self._rows(engine, condition):
            yield _json_line({**self._event(engine, row), "path": [digest.hex() for digest in paths.path(row.seq - 1)]})

    def _paths(self, engine: Engine, only: ColumnElement[bool]) -> AuditPaths:
        size = self.signed.checkpoint.size
        numbers = select(audit_event.c.seq).where(audit_event.c.seq <= size, only)
        with read_tx(engine) as connection:
            before = load_chain_start(connection).frontier
            indexes = [seq - 1 for seq in connection.execute(numbers).scalars()]
            return AuditPaths.of(before, leaves_between(connection, before.size, size), size, indexes)

    def _event(self, engine: Engine, row: LedgerRow) -> dict[str, Json]:
        payload: dict[str, Json] = {"type": "event", "seq": row.seq, "prev_hash": row.prev_hash, "hash": row.hash}
        payload["body"] = row.body
        if self.has_outputs and row.kind == EventType.RUN_FINISHED:
            with read_tx(engine) as connection:
                payload |= export_output(connection, row.detail)
        return payload

    def _rows(self, engine: Engine, only: ColumnElement[bool]) -> Iterator[LedgerRow]:
        query = select_rows().where(audit_event.c.seq <= self.signed.checkpoint.size, only).order_by(audit_event.c.seq)
        with (
            read_tx(engine) as connection,
            connection.execute(query, execution_options={"yield_per": 1000}) as rows,
        ):
            for row in rows:
                yield decode_row(row)


def stream_records(engine: Engine, only: ColumnElement[bool]) -> Iterator[Record]:
    """Stream the matching events in order."""
    query = select_rows().where(only).order_by(audit_event.c.seq)
    with read_tx(engine) as connection, connection.execute(query, execution_options={"yield_per": 1000}) as rows:
        for row in map(decode_row, rows):
            yield Record(row.seq, row.body, row.prev_hash, row.hash)


def _json_line(payload: dict[str, Json]) -> str:
    return json.dumps(payload, separators=(",", ":"), ensure_ascii=True)


def write_signed(engine: Engine, path: Path, export: SignedExport) -> int:
    """Write a signed export and its verifier, and return the event count. Raise like `write_atomically`."""
    return write_atomically(path, export.lines(engine), verifier=True) - 3


def write_plain(
    engine: Engine, path: Path, form: str, only: ColumnElement[bool], *, access: ReadAccess = FULL_ACCESS
) -> int:
    """Write an export with sequence numbers and hashes but no proofs, and return the event count.

    `access` limits what a CSV adds from outside the selected events.
    """
    attribution = Attribution(engine, access)
    records = map(attribution.with_holder, stream_records(engine, only))
    if form == "csv":
        lines = csv_lines(records, command=attribution.command)
        return write_atomically(path, lines, end="") - 1
    return write_atomically(path, _format_records(records, form))


def _format_records(records: Iterable[Record], form: str) -> Iterator[str]:
    return (FORMATTERS[form](record) for record in records)


def write_atomically(path: Path, lines: Iterable[str], *, end: str = "\n", verifier: bool = False) -> int:
    """Write all lines or none to a private file, and return their count. Raise `UserError` if the path exists or writing fails."""
    part, verifier_part = (path.with_name(f"{name}.part") for name in (path.name, VERIFIER))
    try:
        if path.exists():
            raise UserError(FILE_EXISTS.format(path=path))
        try:
            count = _write_lines(part, lines, end)
            if verifier:
                # Copy and rename, so that a failure cannot damage the verifier of an earlier export.
                shutil.copyfile(verify_audit.__file__, verifier_part)
                verifier_part.rename(path.parent / VERIFIER)
            part.rename(path)
        finally:
            part.unlink(missing_ok=True)
            verifier_part.unlink(missing_ok=True)
    except OSError as error:
        raise UserError(NOT_WRITTEN.format(path=path, why=error.strerror)) from None
    return count


def _write_lines(path: Path, lines: Iterable[str], end: str) -> int:
    count = 0
    with open_private(path) as file:
        for line in lines:
            file.write(f"{line}{end}".encode())
            count += 1
        file.flush()
        os.fsync(file.fileno())
    return count


class Attribution:
    """Finds the person and the command of events that do not hold them, also outside the export's filter.

    It serves one export.
    """

    def __init__(self, engine: Engine, access: ReadAccess) -> None:
        self._engine = engine
        self._access = access
        self._holders = cache(self._load_holders)
        self._request_command = lru_cache(maxsize=1024)(self._load_request_command)

    def with_holder(self, record: Record) -> Record:
        actor = record.get_str("actor")
        login = actor.partition("/")[2] if is_login(actor) else ""
        holder = name_at(self._holders(actor), actor, record.at_us) or login
        return replace(record, holder=holder) if holder and not record.person else record

    def _load_holders(self, actor: str) -> Holders:
        with read_tx(self._engine) as connection:
            return HolderIndex().load(connection, [actor])

    def command(self, record: Record) -> str:
        if command := recorded_command(record):
            return command
        request_id = record.get_str("request_id")
        return self._request_command(request_id) if request_id and self._may_see_request(record) else ""

    def _may_see_request(self, record: Record) -> bool:
        """Anyone can cause a refused vote and read it as their own event, which must not reveal the request."""
        if record.get_str("kind") != EventType.VOTE_REFUSED:
            return True
        cluster = record.get_str("cluster")  # empty if the request was unreadable, and then it may be a hidden one
        return bool(cluster) and (self._access.is_all or cluster in self._access.clusters)

    def _load_request_command(self, request_id: str) -> str:
        """Read the request table, which pruning keeps."""
        with read_tx(self._engine) as connection:
            plan_text = connection.execute(select(request.c.plan_text).where(request.c.id == request_id)).scalar()
        return plan_command(plan_text or "")


FILE_EXISTS = Text("{path} already exists. Choose another file name.")
NOT_WRITTEN = Text("Nothing was exported: {path} cannot be written ({why}). Choose a writable directory.")
