"""MERGED

What of the ledger lies in files: where it ends, and so where the rows in the database begin.

What `audit.pruned` says of an archive, signed: else whoever writes to the database could take events out of it. Pure.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from hashlib import sha256
from pathlib import Path
from typing import Any

from sqlalchemy import Connection, select

from bot.core.action import Json
from bot.core.events import GENESIS, canonical
from bot.ledger.checkpoint import Keyring, Signer
from bot.ledger.merkle import Frontier
from bot.store.db.tables import audit_archive, audit_checkpoint

COLUMNS = ("seq", "event_id", "at_us", "kind", "actor", "cluster", "action", "request_id", "outcome")
CHUNK_BYTES = 1 << 20


@dataclass(frozen=True)
class Archive:
    """The rows *from_seq* to *to_seq*, in a file at *location*. *carried*: what verifying what follows needs of them."""

    to_seq: int
    from_seq: int
    first_prev: str
    last_hash: str
    last_us: int
    root: str
    file_sha256: str
    location: str
    carried: Mapping[str, Any]

    @property
    def name(self) -> str:
        return f"archive {self.from_seq}-{self.to_seq}"

    @property
    def carried_sha256(self) -> str:
        """Of what is said of it here and in no other row: the event that it was sealed has this."""
        return sha256(json.dumps([self.first_prev, self.carried], sort_keys=True).encode()).hexdigest()

    @property
    def is_readable(self) -> bool:
        """Whether who asks can read its file. Who sealed it may have been another user."""
        path = Path(self.location)
        with suppress(OSError):
            if path.is_file():  # to open a pipe would wait for who writes
                path.open("rb").close()
                return True
        return False

    def is_intact(self) -> bool:
        """Whether its file is, byte for byte, what was written."""
        return hash_file(Path(self.location)) == self.file_sha256

    def rows(self) -> Iterator[tuple[Any, ...]]:
        """As the database had them. Raise `ValueError` or `KeyError` for what is no export."""
        with Path(self.location).open("rb") as file:
            for line in file:
                told = json.loads(line)
                if told["type"] == "event":
                    body = json.loads(told["body"])
                    yield (*(body[name] for name in COLUMNS), told["body"], told["prev_hash"], told["hash"])


@dataclass(frozen=True)
class ChainStart:
    """Right before the first row in the database: as many rows, their tree, the last one's hash and time."""

    frontier: Frontier = field(default_factory=Frontier)
    hash: str = GENESIS
    at_us: int = 0


def load_archives(connection: Connection) -> list[Archive]:
    """In order."""
    rows = connection.execute(select(audit_archive).order_by(audit_archive.c.to_seq))
    return [Archive(**{**row._mapping, "carried": json.loads(row.carried)}) for row in rows]


def load_chain_start(connection: Connection) -> ChainStart:
    last = select(audit_archive).order_by(audit_archive.c.to_seq.desc()).limit(1)
    row = connection.execute(last).one_or_none()
    return ChainStart() if row is None else ChainStart(frontier_at(connection, row.to_seq), row.last_hash, row.last_us)


def frontier_at(connection: Connection, size: int) -> Frontier:
    """Of a size at which a checkpoint was signed."""
    query = select(audit_checkpoint.c.frontier).where(audit_checkpoint.c.size == size).limit(1)
    return Frontier.from_json(size, connection.execute(query).scalar_one())


def hash_file(path: Path) -> str:
    found = sha256()
    with path.open("rb") as file:
        while some := file.read(CHUNK_BYTES):
            found.update(some)
    return found.hexdigest()


SIGNATURE_PREFIX = b"pve-audit-archive/1\0"


@dataclass(frozen=True)
class ArchiveSeal:
    """The *detail* of an `audit.pruned` that follows on an event with the hash *previous*. *held*: what had to stay then."""

    detail: Mapping[str, Any]
    previous: str
    held: frozenset[str] = frozenset()

    @classmethod
    def of(cls, archive: Archive, signer: Signer, previous: str) -> ArchiveSeal:
        detail = {**_describe_archive(archive), "count": archive.to_seq - archive.from_seq + 1, "key_id": signer.key_id}
        return cls({**detail, "signature": signer.signature(cls(detail, previous).signed)}, previous)

    @property
    def signed(self) -> bytes:
        """The bytes under the signature. By *previous* it counts in this one place, also where a backup was put back."""
        told = {name: value for name, value in self.detail.items() if name != "signature"}
        return SIGNATURE_PREFIX + canonical({"v": 1, "prev_hash": self.previous, "detail": told}).encode()

    def problem(self, archive: Archive, keyring: Keyring, earlier: Collection[str]) -> str | None:
        """Why it does not vouch for *archive*, or None. *earlier*: the requests that began before it."""
        if not _describe_archive(archive).items() <= self.detail.items():
            return NO_SEAL_EVENT
        if not {"key_id", "signature"} <= self.detail.keys():
            return "nobody signed that it was sealed"
        if problem := keyring.signature_error(self.detail["key_id"], self.detail["signature"], self.signed):
            return problem
        taken = sorted(what for what in self.held if _contains(archive, what, earlier))
        return f"{taken[0]} was held when it was sealed" if taken else None


NO_SEAL_EVENT = "no event says that it was sealed so"


def _describe_archive(archive: Archive) -> dict[str, Json]:
    own: dict[str, Json] = {"from": archive.from_seq, "to": archive.to_seq, "root": archive.root}
    own |= {"file_sha256": archive.file_sha256, "file": archive.location}
    return {**own, "carried_sha256": archive.carried_sha256}


def _contains(archive: Archive, what: str, earlier: Collection[str]) -> bool:
    """Of a request only if it began there: where its later events are cannot be told without the file."""
    if what.isdecimal():
        return archive.from_seq <= int(what) <= archive.to_seq
    return what in archive.carried["requests"] and what not in earlier
