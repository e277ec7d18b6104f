"""Step output. Events hold only its salted digest, so it can be erased without breaking the chain."""

from collections.abc import Iterable, Iterator, Mapping
from hashlib import sha256
from secrets import token_bytes
from typing import Any

from sqlalchemy import Connection, Row, insert, select

from bot.core.action import Json
from bot.store.db.tables import audit_blob

TAIL_CHARS = 32_768  # also stored in the step's row, for its card
SALT_BYTES = 16


def store_output(connection: Connection, request_id: str, printed: str) -> dict[str, Json]:
    """Store output in the caller's transaction, and return the size and digest for the step's event."""
    salt = token_bytes(SALT_BYTES)
    content = printed.encode()
    digest = _digest(salt, content)
    size = len(content)
    values = {"digest": digest, "request_id": request_id, "size": size, "salt": salt, "content": content}
    connection.execute(insert(audit_blob).values(values))
    return {"bytes": size, "digest": digest}


def load_output(connection: Connection, detail: object) -> str | None:
    """Return the output that an event refers to: empty if there is none or it was erased, None if it was altered."""
    if not (digest := _recorded_digest(detail)):
        return ""
    blob = _load_blob(connection, digest)
    return None if blob is None else _verified_text(blob)


def export_output(connection: Connection, detail: object) -> dict[str, Json]:
    """Return the output and its salt for offline verification, or an empty dict."""
    blob = _load_blob(connection, _recorded_digest(detail))
    if blob is None:
        return {}
    text = _verified_text(blob)
    if not text:
        return {}
    return {"output": {"salt": blob.salt.hex(), "text": text}}


def check_outputs(
    connection: Connection,
    request_id: str,
    steps: Iterable[Row[Any]],
    recorded: Mapping[int, Mapping[str, Any]],
    lost: Iterable[tuple[int, Mapping[str, Any]]],
) -> Iterator[str]:
    """Yield the differences between stored output and `recorded`, the events' record of it by step number.

    `lost` is the output that steps had when their outcome became unknown. Their rows no longer hold its tail.
    """
    query = select(audit_blob).where(audit_blob.c.request_id == request_id)
    blobs = {blob.digest: blob for blob in connection.execute(query)}
    expected = [(step.number, recorded[step.number], step.said) for step in steps if recorded.get(step.number)]
    expected += [(number, output, None) for number, output in lost]
    for number, output, tail in expected:
        for digest in (output["digest"], *output.get("copies", ())):
            if problem := _check_blob(blobs.pop(digest, None), output, tail):
                yield f"step {number + 1}: output {problem}"
    if blobs:
        yield f"no event records step output {min(blobs)}"


def _recorded_digest(detail: object) -> str:
    """Return the output digest in an event's detail, or an empty string."""
    output = detail.get("output") if isinstance(detail, dict) else None
    return str(output.get("digest", "")) if isinstance(output, dict) else ""


def _load_blob(connection: Connection, digest: str) -> Row[Any] | None:
    return connection.execute(select(audit_blob).where(audit_blob.c.digest == digest)).one_or_none()


def _check_blob(blob: Row[Any] | None, recorded: Mapping[str, Any], tail: str | None) -> str | None:
    """Compare a blob with its event and with the output tail in the step's row."""
    if blob is None:
        return "is missing"
    if blob.erased_us != recorded.get("erased_us"):
        return "was erased without an erase event" if blob.erased_us else "is present despite an erase event"
    text = _verified_text(blob)
    is_intact = text is not None and tail in {None, text[-TAIL_CHARS:]} and blob.size == recorded["bytes"]
    return None if is_intact else "has been altered"


def _verified_text(blob: Row[Any]) -> str | None:
    """Return the blob's text: empty if it was erased, None if it was altered."""
    if blob.erased_us:
        return "" if blob.salt is blob.content is None else None
    is_intact = isinstance(blob.salt, bytes) and isinstance(blob.content, bytes)
    is_intact = is_intact and len(blob.salt) == SALT_BYTES  # or the start of the text could be moved into the salt
    return blob.content.decode() if is_intact and _digest(blob.salt, blob.content) == blob.digest else None


def _digest(salt: bytes, content: bytes) -> str:
    return sha256(salt + content).hexdigest()
