"""An export of a real ledger that tests can tamper with and verify."""

import json
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sqlalchemy import Engine

from bot.core.action import Json
from bot.core.events import Event, EventType
from bot.core.names import Secret
from bot.ledger import verify_audit
from bot.ledger.checkpoint import SignedCheckpoint, Signer
from bot.ledger.query import AuditQuery
from bot.store import SignedExport, SqlCheckpoints, SqlLedger, query_condition
from tests.conftest import NOON_US

SIGNER, STRANGER = Signer.of(Secret("01" * 32)), Signer.of(Secret("02" * 32))
KEY = SIGNER.public.hex()
Lines = list[dict[str, Any]]


@dataclass(frozen=True)
class ExportFixture:
    """A ledger, its checkpoints and a directory to export them to."""

    engine: Engine
    folder: Path
    checkpoints: tuple[SignedCheckpoint, ...]

    @property
    def path(self) -> Path:
        return self.folder / "export.jsonl"

    @property
    def anchors(self) -> Path:
        return self.folder / "anchors.jsonl"

    def write(self, only: str | None = None) -> Lines:
        chosen = query_condition(self.engine, AuditQuery(request=only)) if only else None
        lines = [*SignedExport(self.checkpoints[-1], SIGNER.public, chosen).lines(self.engine)]
        self.anchors.write_text("".join(f"{one.line}\n" for one in self.checkpoints))
        records = [json.loads(line) for line in lines]
        self.put(records)
        return records

    def put(self, records: Lines) -> None:
        self.path.write_text("".join(f"{json.dumps(one, separators=(',', ':'))}\n" for one in records))

    def altered(self, alter: Callable[[Lines], object]) -> tuple[int, str]:
        """Export, apply `alter` to the lines, and return the verifier's result."""
        records = self.write()
        alter(records)
        self.put(records)
        return self.here()

    def verify(self, *words: str) -> tuple[int, str]:
        """Run the verifier as a standalone script in isolated mode."""
        argv = [sys.executable, "-I", verify_audit.__file__, str(self.path), *words]
        done = subprocess.run(argv, capture_output=True, text=True, check=False, cwd="/", env={"PATH": "/usr/bin:/bin"})
        assert done.stderr == ""
        return done.returncode, done.stdout.strip()

    def here(self, *anchors: Path, keys: tuple[str, ...] = (KEY,)) -> tuple[int, str]:
        """Run the verifier in this process."""
        return verify_audit.verify(str(self.path), keys, [str(one) for one in anchors])


def make_export(engine: Engine, folder: Path) -> ExportFixture:
    ledger, checkpoints = SqlLedger(engine, lambda: NOON_US), SqlCheckpoints(engine, lambda: NOON_US)
    signed = []
    for number in range(9):
        request = "r1" if number % 3 == 0 else None
        detail: dict[str, Json] = {"line": f"é\u2028{number}\r", "n": number}
        ledger.record(Event(EventType.COMMAND_ANSWERED, "T1/U1", "prod", "status", request, "good", detail))
        if number % 2 == 0:
            signed.append(checkpoints.sign(SIGNER))
    return ExportFixture(engine, folder, tuple(one for one in signed if one))


def first(records: Lines, kind: str = "event") -> dict[str, Any]:
    return next(one for one in records if one["type"] == kind)


def rewrite_event(one: dict[str, Any], **values: object) -> None:
    """Change an event's body and recompute its hash."""
    one["body"] = json.dumps({**json.loads(one["body"]), **values}, sort_keys=True, separators=(",", ":"))
    one["hash"] = verify_audit.chain_hash(one["prev_hash"], one["body"])
