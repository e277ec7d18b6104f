"""Rows of the ledger that follow each other, checked together: whole columns, not row by row. Pure.

Needs nothing else of the bot: a process that only reads rows has begun at once.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from hashlib import sha256
from operator import le
from typing import Any

from msgspec import Struct
from msgspec.json import Decoder
from msgspec.structs import astuple

TAG = b"pve-audit/1\0"
MAX_FAST_PARSE_LENGTH = 1_000  # characters: numbers and nesting that `json` cannot read, and msgspec can, take more
RawRow = tuple[Any, ...]
"""A row as the driver gives it. What the body says that has a column of its own, too, as in `Told`; then the body, the hash of the row before, its own."""


class IndexedFields(Struct, gc=False):
    """What a body says of them."""

    seq: int
    event_id: str
    at_us: int
    kind: str
    actor: str
    cluster: str | None
    action: str | None
    request_id: str | None
    outcome: str | None


@dataclass(frozen=True)
class VerifiedBatch:
    """Sound rows, after one with the hash *previous*. *hashes*: each one's; *kept*: those of them that say more of others."""

    previous: str
    first_us: int
    last_us: int
    hashes: Sequence[bytes]
    kept: Sequence[RawRow]


def verify_batch(rows: Sequence[RawRow], seq: int, kinds: Collection[str]) -> VerifiedBatch | None:
    """*rows*, the first of which should be number *seq*; those of these *kinds* are kept. None: some may not be as written."""
    if not rows:
        return None
    seqs, _, at_us, *_, bodies, before, hashes = zip(*rows, strict=True)
    try:
        texts = [body.encode() for body in bodies]
        told = [astuple(_decode_fields(text)) for text in texts]
        for long in (text for text in texts if len(text) > MAX_FAST_PARSE_LENGTH):
            json.loads(long)
        found = _chain_hashes(bytes.fromhex(before[0]), texts)
        is_next = seqs == (*range(seq, seq + len(rows)),) and all(map(le, at_us, at_us[1:]))
    except (
        TypeError,
        ValueError,
        AttributeError,
        RecursionError,
    ):  # what is no text, no hash or no event: SQLite stores anything
        return None
    is_chained = before[1:] == hashes[:-1] and hashes == (*map(bytes.hex, found),)
    if not (is_next and is_chained and told == [row[:9] for row in rows]):
        return None
    return VerifiedBatch(before[0], at_us[0], at_us[-1], found, [row for row in rows if row[3] in kinds])


_decode_fields = Decoder(IndexedFields).decode


def _chain_hashes(previous: bytes, texts: Sequence[bytes]) -> list[bytes]:
    """Each one's hash, after a row with the hash *previous*."""
    hashes = []
    for text in texts:
        previous = sha256(TAG + previous + sha256(text).digest()).digest()
        hashes.append(previous)
    return hashes
