"""The tree over the ledger's rows (RFC 6962), and the proofs that one row is in it. Pure.

Nothing here needs all rows: a compact range (`Frontier`) of what was before, and the rows since, are enough.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from hashlib import sha256

EMPTY = sha256(b"").digest()


def leaf(data: bytes) -> bytes:
    return sha256(b"\0" + data).digest()


def node(left: bytes, right: bytes) -> bytes:
    return sha256(b"\1" + left + right).digest()


@dataclass(frozen=True)
class Frontier:
    """All that the tree of the first *size* leaves must keep to grow: its whole subtrees, the largest first."""

    size: int = 0
    hashes: tuple[bytes, ...] = ()

    @classmethod
    def from_json(cls, size: int, text: str) -> Frontier:
        """Of a JSON list of hashes in hex. Raise `ValueError` or `TypeError` unless there is one for each whole subtree:
        the root alone has the right root too, but cannot grow.
        """
        try:
            hashes = tuple(bytes.fromhex(one) for one in json.loads(text))
        except RecursionError:
            raise ValueError("not a list of hashes") from None
        if [len(one) for one in hashes] != [len(EMPTY)] * int.bit_count(size):
            raise ValueError(f"not the hashes of a tree of {size}")
        return cls(size, hashes)

    def extended(self, leaves: Iterable[bytes]) -> Frontier:
        """With those *leaves* (their hashes) after it."""
        level, old, new = [*leaves], [*self.hashes], list[bytes]()
        size, at = self.size + len(level), self.size
        while level:
            if at & 1:
                level.insert(0, old.pop())
            if len(level) & 1:
                new.append(level.pop())
            pairs = iter(level)
            level = [sha256(b"\1" + left + right).digest() for left, right in zip(pairs, pairs, strict=True)]
            at >>= 1
        return Frontier(size, (*old, *reversed(new)))

    @property
    def root(self) -> bytes:
        if not self.hashes:
            return EMPTY
        *lefts, root = self.hashes
        for left in reversed(lefts):
            root = node(left, root)
        return root


def root(leaves: Iterable[bytes]) -> bytes:
    return Frontier().extended(leaves).root


@dataclass(frozen=True)
class AuditPaths:
    """The audit paths of some leaves, in a tree of *size*: of all its nodes only those that they take, however large it is."""

    size: int
    nodes: Mapping[tuple[int, int], bytes]

    @classmethod
    def of(cls, before: Frontier, later: Iterable[bytes], size: int, indexes: Iterable[int]) -> AuditPaths:
        """*indexes*: from 0, of leaves among *later*, which come right after *before*."""
        taken = {place for index in indexes for place in _siblings(index, size)}
        return cls(size, {place: hash_ for place, hash_ in _nodes(before, later) if place in taken})

    def path(self, index: int) -> tuple[bytes, ...]:
        """From the leaf up."""
        return tuple(self.nodes[place] for place in _siblings(index, self.size))


def _siblings(index: int, size: int) -> Iterator[tuple[int, int]]:
    """By level, from the leaves up, and place in it."""
    for level in range((size - 1).bit_length()):
        place = (index >> level) ^ 1
        if place <= (size - 1) >> level:
            yield level, place


def _nodes(before: Frontier, later: Iterable[bytes]) -> Iterator[tuple[tuple[int, int], bytes]]:
    """Each as soon as it is whole; at the end those that hold the last leaves and have room for more."""
    size, hashes = before.size, [*before.hashes]
    yield from _complete_subtrees(before)
    for hash_ in later:
        level, whole = 0, hash_
        yield (0, size), whole
        while size >> level & 1:
            level, whole = level + 1, node(hashes.pop(), whole)
            yield (level, size >> level), whole
        hashes.append(whole)
        size += 1
    rest = b""
    for level in range(size.bit_length()):
        if rest:
            yield (level, size >> level), rest
        if size >> level & 1:
            rest = node(hashes.pop(), rest) if rest else hashes.pop()


def _complete_subtrees(before: Frontier) -> Iterator[tuple[tuple[int, int], bytes]]:
    levels = [level for level in range(before.size.bit_length()) if before.size >> level & 1]
    for level, hash_ in zip(reversed(levels), before.hashes, strict=True):
        yield (level, (before.size >> level) - 1), hash_
