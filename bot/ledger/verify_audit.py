#!/usr/bin/env python3
"""Verify an export of the ledger, or the receipt of one run, with nothing but Python 3.8 or newer. One file on purpose.

    python3 -I verify_audit.py FILE [--pubkey KEY]... [--anchor FILE]...

FILE: an export (JSON lines) or a receipt (one JSON object). KEY: a public key that you know from elsewhere, 32 bytes in
hex; without any, the signature is checked with the key in the file, and you must compare it yourself. --anchor: checkpoints
that were kept outside of the database, one JSON object a line.

Ends with 0: whole; 1: broken, and it says where; 2: wrong usage; 3: cannot tell.
"""

from __future__ import annotations

import argparse
import base64
import binascii
import json
import sys
from hashlib import sha256, sha512
from typing import IO, Any, Callable, Dict, Iterable, Iterator, List, Tuple

JsonObject = Dict[str, Any]
Keys = Dict[str, bytes]
Pairs = List[Tuple[str, Any]]
Point = Tuple[int, int, int, int]
Loss = Tuple[int, int, int]  # by which event, after which checkpoint, up to which one

INTACT, BROKEN, UNKNOWN = 0, 1, 3
FORMAT = "pve-audit-export/1"
FIELDS = ("deployment", "number", "size", "root", "head_hash", "at_us", "key_id")
SALT_BYTES = 16
NUMBERS = ("v", "number", "size", "at_us")
ALLOWED_KEYS = {  # by the type of a line; whatever else stands there nobody signed
    "header": {"format", "selection", "from_seq", "prev_hash", "frontier", "to_seq", "deployment", "public"},
    "checkpoint": {"v", *FIELDS, "signature"},
    "event": {"seq", "prev_hash", "hash", "body", "path", "output"},
    "end": {"events"},
    "receipt": {"v", "seq", "prev_hash", "body_sha256", "path", "checkpoint"},
}


class TamperedError(Exception):
    """Something is not as it was written."""


class InconclusiveError(Exception):
    """There is not enough to say whether it is."""


def main(argv: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description="Verify an export of the ledger, or a receipt.")
    parser.add_argument("file")
    parser.add_argument("--pubkey", action="append", default=[], help="32 bytes in hex or base64")
    parser.add_argument("--anchor", action="append", default=[], help="a file of checkpoints, one a line")
    wanted = parser.parse_args(argv)
    code, said = verify(wanted.file, wanted.pubkey, wanted.anchor)
    # The name of a file may have what cannot be printed; where stdout is closed there is none.
    encoding = getattr(sys.stdout, "encoding", None) or "ascii"
    try:
        print(said.encode(encoding, "backslashreplace").decode(encoding), flush=True)
    except OSError:
        sys.stdout = None  # else Python tries again as it ends, and ends with another code
    return code


def verify(path: str, pubkeys: Iterable[str] = (), anchors: Iterable[str] = ()) -> tuple[int, str]:
    """The exit code, and a sentence."""
    try:
        keys = {key_id(key): key for key in map(_parse_key, pubkeys)}
        known = [signed for one in anchors for signed in _read_anchors(one)]
        with open(path, "rb") as file:
            said = _verify_file(file, keys, known)
    except TamperedError as broken:
        return BROKEN, f"broken: {broken}"
    except InconclusiveError as why:
        return UNKNOWN, f"cannot tell: {why}"
    except OSError as error:
        return UNKNOWN, f"cannot tell: {error.filename}: {error.strerror}"
    return INTACT, f"whole: {said}"


def _verify_file(file: IO[bytes], keys: Keys, anchors: list[JsonObject]) -> str:
    first = file.readline()
    head = _parse_object(first)
    if head is None:  # perhaps a receipt that was folded into several lines
        head = _parse_object(first + file.read())
    if head is None or head.get("type") not in ("header", "receipt"):
        raise InconclusiveError("the file is neither an export nor a receipt")
    if head["type"] == "receipt":
        return _verify_receipt(head, keys, anchors)
    if head.get("format") != FORMAT:
        raise InconclusiveError(f"an export of another format: {head.get('format')!a}")
    return ExportVerifier(head, keys, anchors).read(file)


class ExportVerifier:
    """Reads an export line by line; what it keeps does not grow with it."""

    def __init__(self, head: JsonObject, keys: Keys, anchors: list[JsonObject]) -> None:
        _reject_unknown_keys(head)
        if head.get("selection") not in ("range", "some"):
            raise TamperedError("the header does not say whether events were chosen")
        self.head, self.is_range = head, head["selection"] == "range"
        self.seq, self.hash = _number(head, "from_seq") - 1, _hash(head, "prev_hash")
        self.tree = Tree(self.seq, _hashes(head, "frontier"))
        self.keys = keys or _embedded_key(head)
        self.trusts = bool(keys)
        self.anchors = anchors
        self.ahead = sorted(anchors, key=lambda one: one["size"])
        self.met: list[JsonObject] = []
        self.unmet: list[JsonObject] = []
        self.losses: list[Loss] = []
        self.at_us, self.events = 0, 0
        self.checkpoint: JsonObject | None = None

    def read(self, file: IO[bytes]) -> str:
        """What can be said of the whole. Raise `Broken` at the first thing that is not as it was written."""
        for number, line in enumerate(file, start=2):
            told = _parse_object(line) if line.endswith(b"\n") else None
            if told is None:
                raise TamperedError(f"line {number} is cut off, is no JSON or has a key twice, after event {self.seq}")
            if told.get("type") == "end":
                _reject_unknown_keys(told)
                return self._finish(told, file.read())
            self._check_line(number, told)
        raise TamperedError(f"the end is missing: cut off after event {self.seq}")

    def _check_line(self, number: int, told: JsonObject) -> None:
        if told.get("type") == "checkpoint" and self.checkpoint is None:
            _reject_unknown_keys(told)
            self.checkpoint = _verify_checkpoint(told, self.keys)
            _check_header(self.head, self.checkpoint)
        elif told.get("type") == "event" and self.checkpoint is not None:
            self._check_event(told, self.checkpoint)
        else:
            raise TamperedError(f"line {number} does not belong there, after event {self.seq}")

    def _check_event(self, told: JsonObject, checkpoint: JsonObject) -> None:
        _reject_unknown_keys(told)
        seq, prev, hash_ = _number(told, "seq"), _hash(told, "prev_hash"), _hash(told, "hash")
        if self.is_range and seq != self.seq + 1:
            raise TamperedError(f"gap: {self.seq + 1} is missing at {seq}")
        if seq <= self.seq:
            raise TamperedError(f"out of order at {seq}")
        if self.is_range and prev != self.hash:
            raise TamperedError(f"broken link at {seq}")
        body = told.get("body")
        if not isinstance(body, str) or not body.isascii() or chain_hash(prev, body) != hash_:
            raise TamperedError(f"body altered at {seq}")
        self._check_body(seq, body)
        if "output" in told and not _output_matches(told["output"], json.loads(body)):
            raise TamperedError(f"what its step printed is altered at {seq}")
        self._check_inclusion(seq, hash_, told, checkpoint)
        self.seq, self.hash, self.events = seq, hash_, self.events + 1

    def _check_body(self, seq: int, body: str) -> None:
        told = _parse_object(body.encode(), None)  # a key twice would not be its one text
        if told is None or told.get("v") != 1 or _canonical(told) != body:
            raise TamperedError(f"body is no event at {seq}")
        if told.get("seq") != seq:
            raise TamperedError(f"body is of another event at {seq}")
        if not isinstance(told.get("at_us"), int) or told["at_us"] < self.at_us:
            raise TamperedError(f"time goes back at {seq}")
        self.at_us = told["at_us"]
        if told.get("kind") == "audit.recovered" and isinstance(told.get("detail"), dict):
            kept, lost = told["detail"].get("kept_number"), told["detail"].get("lost_number")
            if type(kept) is type(lost) is int:
                self.losses.append((seq, kept, lost))

    def _check_inclusion(self, seq: int, hash_: str, told: JsonObject, checkpoint: JsonObject) -> None:
        """In the tree: the next leaf of it, or proved to be one by its own path."""
        found = leaf(bytes.fromhex(hash_))
        if not self.is_range:
            if root_from_path(found, seq - 1, checkpoint["size"], _hashes(told, "path")) != checkpoint["root"]:
                raise TamperedError(f"not in the signed checkpoint at {seq}")
            return
        if "path" in told:
            raise TamperedError(f"'path' does not belong there, at {seq}")
        self._compare_anchors()
        self.tree.push(found)

    def _compare_anchors(self) -> None:
        """Anchors of as many rows as have been read."""
        while self.ahead and self.ahead[0]["size"] <= self.tree.size:
            anchor = self.ahead.pop(0)
            if anchor["size"] == self.tree.size:
                (self.met if self.tree.root() == anchor["root"] else self.unmet).append(anchor)

    def _finish(self, told: JsonObject, after: bytes) -> str:
        if after:
            raise TamperedError("something follows the end")
        if told.get("events") != self.events:
            raise TamperedError(f"the end says {told.get('events')!a} events, there are {self.events}")
        if self.checkpoint is None:
            raise InconclusiveError("whole in itself, but nothing signed covers it")
        if self.is_range:
            self._check_root(self.checkpoint)
        self.met += [one for one in self.anchors if _tree(one) == _tree(self.checkpoint)]
        against = self.unmet + _conflicting_anchors(self.checkpoint, self.anchors)
        excused = self._excused({one["number"] for one in against}, self.checkpoint)
        _raise_on_conflict(
            self.checkpoint, [one for one in against if one["number"] not in excused], self.keys, self.events
        )
        if not self.events:
            raise InconclusiveError(
                f"none of the {self.checkpoint['size']} events in checkpoint {self.checkpoint['number']} is here"
            )
        return self._summary(self.checkpoint, excused)

    def _check_root(self, signed: JsonObject) -> None:
        if self.seq != signed["size"]:
            raise TamperedError(
                f"tail cut: the checkpoint has {signed['size']} events, the last one here is {self.seq}"
            )
        if self.hash != signed["head_hash"] or self.tree.root() != signed["root"]:
            raise TamperedError(f"checkpoint {signed['number']} is not of these {signed['size']} events")
        beyond = [one for one in self.anchors if one["size"] > signed["size"]]
        self.unmet += [one for one in beyond if one["number"] < signed["number"]]

    def _excused(self, numbers: set[int], signed: JsonObject) -> set[int]:
        """Those of the *numbers* whose loss somebody took on. None of which these events have a checkpoint themselves."""
        losses = [*self._acknowledged_losses(signed)] if numbers else []
        ours = {one["number"]: one for one in self.met if one["number"] in numbers}
        for one in ours.values():
            _verify_checkpoint(one, self.keys)  # who signed it must be known before it accuses anybody
        return {one for one in numbers - ours.keys() if any(kept < one <= lost for _, kept, lost in losses)}

    def _acknowledged_losses(self, signed: JsonObject) -> Iterator[Loss]:
        """Who takes on a loss signs at once, with the number after the lost ones, so whatever covers that event has a
        higher one. Others anybody could append.
        """
        met, least, known = [*self.met], signed, signed
        for loss in reversed(self.losses):
            while met and met[-1]["size"] >= loss[0]:
                least = min(least, met.pop(), key=lambda one: one["number"])
            if loss[2] < least["number"]:
                yield loss
            elif least is not known:
                _verify_checkpoint(least, self.keys)
                known = least

    def _summary(self, signed: JsonObject, excused: set[int]) -> str:
        """For which events this is proof, and what it is no proof of."""
        which = f"event {self.seq}" if self.events == 1 else f"events {self.seq - self.events + 1} to {self.seq}"
        if not self.is_range:
            which = f"{self.events} single event{'s' * (self.events != 1)}"
        said = [f"{which} of the {signed['size']} in checkpoint {signed['number']}, signed by key {signed['key_id']}"]
        if not self.is_range:
            said.append("what was left out cannot be told")
        if excused:
            said.append(f"not of these: anchors {format_ranges(excused)}, of what was lost, as audit.recovered says")
        last = max(self.anchors, key=lambda one: one["number"], default=signed)
        if last["number"] > signed["number"]:
            said.append(f"the anchors go on to checkpoint {last['number']} of {last['size']} events")
        if not self.trusts:
            said.append("compare this key with the one you know")
        return "; ".join(said)


def _check_header(head: JsonObject, signed: JsonObject) -> None:
    """What the header says of the checkpoint, which nobody signed there."""
    if head.get("deployment") != signed["deployment"] or _number(head, "to_seq") != signed["size"]:
        raise TamperedError(f"the header names another ledger or last event than checkpoint {signed['number']}")
    if signed["key_id"] not in _embedded_key(head):
        raise InconclusiveError(f"the header names another key than the one that signed checkpoint {signed['number']}")


def _conflicting_anchors(signed: JsonObject, anchors: list[JsonObject]) -> list[JsonObject]:
    """Those of the same number or size that are of other events."""
    same = [one for one in anchors if one["number"] == signed["number"] or one["size"] == signed["size"]]
    return [one for one in same if _tree(one) != _tree(signed)]


def _tree(signed: JsonObject) -> tuple[int, str]:
    return signed["size"], signed["root"]


def _raise_on_conflict(signed: JsonObject, against: list[JsonObject], keys: Keys, events: int) -> None:
    """Raise `Broken` for the first anchor, or `CannotTell` where an event that is not among these could excuse it."""
    for anchor in against:
        _verify_checkpoint(anchor, keys)  # who signed it must be known before it accuses anybody
        what = "tail cut: it is beyond" if anchor["size"] > signed["size"] else "it is not of"
        said = f"anchor {anchor['number']} of {anchor['size']} events: {what} these"
        if anchor["number"] < signed["number"] and events < signed["size"]:
            raise InconclusiveError(f"{said}, unless an audit.recovered that is not here excuses it")
        raise TamperedError(said)


def _output_matches(output: Any, event: JsonObject) -> bool:
    """Whether a step printed that, by the salted digest that the event with its end has of it."""
    try:
        salt, text, told = bytes.fromhex(output["salt"]), output["text"].encode(), event["detail"]["output"]
        # Without the lengths, what it printed could begin in the salt.
        found = (SALT_BYTES, len(text), sha256(salt + text).hexdigest())
        return output.keys() == {"salt", "text"} and (len(salt), told["bytes"], told["digest"]) == found
    except (LookupError, TypeError, ValueError, AttributeError):
        return False


def format_ranges(numbers: Iterable[int]) -> str:
    """Those that follow each other as one: “2-5, 9”."""
    found: list[list[int]] = []
    for number in sorted({*numbers}):
        if found and number == found[-1][-1] + 1:
            found[-1][1:] = [number]
        else:
            found.append([number])
    return ", ".join("-".join(map(str, one)) for one in found)


def _verify_receipt(told: JsonObject, keys: Keys, anchors: list[JsonObject]) -> str:
    signed = told.get("checkpoint")
    if not isinstance(signed, dict):
        raise InconclusiveError("a receipt without its checkpoint")
    _reject_unknown_keys(told)
    _reject_unknown_keys({**signed, "type": "checkpoint"})
    if not keys:
        raise InconclusiveError("a receipt holds no key: name the one you know with --pubkey")
    checkpoint = _verify_checkpoint(signed, keys)
    seq, body = _number(told, "seq"), bytes.fromhex(_hash(told, "body_sha256"))
    row = sha256(b"pve-audit/1\0" + bytes.fromhex(_hash(told, "prev_hash")) + body).digest()
    if root_from_path(leaf(row), seq - 1, checkpoint["size"], _hashes(told, "path")) != checkpoint["root"]:
        raise TamperedError(f"event {seq} is not in checkpoint {checkpoint['number']}")
    _raise_on_conflict(checkpoint, _conflicting_anchors(checkpoint, anchors), keys, events=1)
    return f"event {seq} is in checkpoint {checkpoint['number']} of {checkpoint['size']} events; its row is {row.hex()}"


def _verify_checkpoint(told: JsonObject, keys: Keys) -> JsonObject:
    """Raise Broken unless one of *keys* signed it."""
    if not _is_checkpoint(told):
        raise TamperedError("the checkpoint is none")
    signed = {"v": 1, **{name: told[name] for name in FIELDS}}
    text = _canonical(signed).encode()
    key = keys.get(told["key_id"])
    if key is None:
        raise TamperedError(
            f"checkpoint {told['number']} is signed by key {told['key_id']!a}, which is none of those named"
        )
    try:
        signature = bytes.fromhex(told["signature"])
    except (KeyError, TypeError, ValueError):
        signature = b""
    if not ed25519(key, b"pve-audit-checkpoint/1\0" + text, signature):
        raise TamperedError(f"the signature of checkpoint {told['number']} is wrong")
    return signed


def _is_checkpoint(told: JsonObject) -> bool:
    kinds = {name: int if name in NUMBERS else str for name in ("v", *FIELDS)}
    return told.get("v") == 1 and all(type(told.get(name)) is kind for name, kind in kinds.items())


def _embedded_key(head: JsonObject) -> Keys:
    key = _parse_key(_hash(head, "public"))
    return {key_id(key): key}


def _parse_key(words: str) -> bytes:
    try:
        found = bytes.fromhex(words) if len(words) == 64 else base64.b64decode(words, validate=True)
    except (ValueError, binascii.Error):
        found = b""
    if len(found) != 32:
        raise InconclusiveError(f"{words[:70]} is no public key: 32 bytes in hex or base64")
    return found


def key_id(key: bytes) -> str:
    return sha256(key).hexdigest()[:16]


def _read_anchors(path: str) -> Iterator[JsonObject]:
    with open(path, "rb") as file:
        for number, line in enumerate(file, start=1):
            told = _parse_object(line)
            if told is not None and _is_checkpoint(told):
                yield told
            elif line.endswith(b"\n"):  # what is cut off was never all there
                raise InconclusiveError(f"line {number} of {path} is no checkpoint")


def _reject_duplicate_keys(pairs: Pairs) -> JsonObject:
    told = dict(pairs)
    if len(told) != len(pairs):
        raise ValueError("a key twice")
    return told


def _parse_object(
    line: bytes, pairs: Callable[[Pairs], JsonObject] | None = _reject_duplicate_keys
) -> JsonObject | None:
    """None: it is none, or has a key twice, of which readers take one or the other."""
    try:
        told = json.loads(line.decode(), object_pairs_hook=pairs)
    except (ValueError, RecursionError):
        return None
    return told if isinstance(told, dict) else None


def _canonical(told: JsonObject) -> str:
    return json.dumps(told, sort_keys=True, separators=(",", ":"))


def _reject_unknown_keys(told: JsonObject) -> None:
    strange = told.keys() - ALLOWED_KEYS[told["type"]] - {"type"}
    if strange:
        raise TamperedError(f"{min(strange)!a} does not belong there, {_location(told)}")


def _location(told: JsonObject) -> str:
    return f"at {told['seq']}" if type(told.get("seq")) is int else f"in the {told['type']}"


def _number(told: JsonObject, name: str) -> int:
    value = told.get(name)
    if type(value) is not int or not 0 < value < 2**53:
        raise TamperedError(f"no number as {name} {_location(told)}")
    return value


def _hash(told: JsonObject, name: str) -> str:
    value = told.get(name)
    if not _is_hash(value):
        raise TamperedError(f"no hash as {name} {_location(told)}")
    return str(value)


def _hashes(told: JsonObject, name: str) -> list[bytes]:
    value = told.get(name)
    if not isinstance(value, list) or not all(map(_is_hash, value)):
        raise TamperedError(f"no hashes as {name} {_location(told)}")
    return [bytes.fromhex(one) for one in value]


def _is_hash(value: object) -> bool:
    return isinstance(value, str) and len(value) == 64 and not value.strip("0123456789abcdef")


def chain_hash(prev: str, body: str) -> str:
    return sha256(b"pve-audit/1\0" + bytes.fromhex(prev) + sha256(body.encode()).digest()).hexdigest()


def leaf(data: bytes) -> bytes:
    return sha256(b"\0" + data).digest()


def node(left: bytes, right: bytes) -> bytes:
    return sha256(b"\1" + left + right).digest()


class Tree:
    """RFC 6962, as a compact range."""

    def __init__(self, size: int, hashes: list[bytes]) -> None:
        if bin(size).count("1") != len(hashes):  # noqa: FURB161 - bit_count is of Python 3.10
            raise TamperedError("the header does not fit its first event")
        self.size, self.hashes = size, hashes

    def push(self, found: bytes) -> None:
        grown = self.size
        while grown & 1:
            found, grown = node(self.hashes.pop(), found), grown >> 1
        self.hashes.append(found)
        self.size += 1

    def root(self) -> str:
        found = self.hashes[-1] if self.hashes else sha256(b"").digest()
        for left in reversed(self.hashes[:-1]):
            found = node(left, found)
        return found.hex()


def root_from_path(found: bytes, index: int, size: int, path: list[bytes]) -> str | None:
    """RFC 9162, 2.1.3.2; None: no such path."""
    last = size - 1
    if index > last:
        return None
    for other in path:
        if last == 0:
            return None
        if index & 1 or index == last:
            found = node(other, found)
            while index and not index & 1:
                index, last = index >> 1, last >> 1
        else:
            found = node(found, other)
        index, last = index >> 1, last >> 1
    return found.hex() if last == 0 else None


# Ed25519 (RFC 8032, 5.1.7), in extended coordinates.
P = 2**255 - 19
Q = 2**252 + 27742317777372353535851937790883648493
D = -121665 * pow(121666, P - 2, P) % P
ROOT = pow(2, (P - 1) // 4, P)
BASE_Y = 4 * pow(5, P - 2, P) % P


def ed25519(key: bytes, message: bytes, signature: bytes) -> bool:
    """Whether *signature* of *message* is that of *key*."""
    if len(signature) != 64:
        return False
    a, r = _point(key), _point(signature[:32])
    s = int.from_bytes(signature[32:], "little")
    if a is None or r is None or s >= Q:
        return False
    h = int.from_bytes(sha512(signature[:32] + key + message).digest(), "little") % Q
    base = _point(BASE_Y.to_bytes(32, "little"))
    assert base is not None  # of the curve itself
    left, right = _multiply(s, base), _add(r, _multiply(h, a))
    return (left[0] * right[2] - right[0] * left[2]) % P == 0 and (left[1] * right[2] - right[1] * left[2]) % P == 0


def _add(one: Point, other: Point) -> Point:
    a, b = (one[1] - one[0]) * (other[1] - other[0]) % P, (one[1] + one[0]) * (other[1] + other[0]) % P
    c, d = 2 * one[3] * other[3] * D % P, 2 * one[2] * other[2] % P
    e, f, g, h = b - a, d - c, d + c, b + a
    return (e * f % P, g * h % P, f * g % P, e * h % P)


def _multiply(factor: int, point: Point) -> Point:
    found: Point = (0, 1, 1, 0)
    while factor:
        if factor & 1:
            found = _add(found, point)
        point, factor = _add(point, point), factor >> 1
    return found


def _recover_x(y: int, sign: int) -> int | None:
    square = (y * y - 1) * pow(D * y * y + 1, P - 2, P) % P
    x = pow(square, (P + 3) // 8, P)
    if (x * x - square) % P:
        x = x * ROOT % P
    if (x * x - square) % P or (x == 0 and sign):
        return None
    return P - x if x & 1 != sign else x


def _point(words: bytes) -> Point | None:
    y = int.from_bytes(words, "little")
    sign, y = y >> 255, y & (2**255 - 1)
    x = _recover_x(y, sign) if y < P else None
    return None if x is None else (x, y, 1, x * y % P)


if __name__ == "__main__":
    sys.exit(main())
