"""What steps printed, beside the ledger: its events have only a salted digest, so it can be erased and they stay whole."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from hashlib import sha256
from secrets import token_bytes
from typing import Any

from sqlalchemy import Connection, Row, insert, select

from bot.core.action import Json
from bot.store.db.tables import audit_blob

TAIL_CHARS = 32_768  # characters; so much stays with the step itself, for its card
SALT_BYTES = 16  # bytes


def store_output(connection: Connection, request_id: str, printed: str) -> dict[str, Json]:
    """Within the caller's transaction; what the event of its step says of it."""
    salt, content = token_bytes(SALT_BYTES), printed.encode()
    digest, size = _digest(salt, content), len(content)
    values = {"digest": digest, "request_id": request_id, "size": size, "salt": salt, "content": content}
    connection.execute(insert(audit_blob).values(values))
    return {"bytes": size, "digest": digest}


def load_output(connection: Connection, detail: object) -> str | None:
    """By what an event says, "" also where it was erased; None: it is not as it was kept."""
    if not (digest := _recorded_digest(detail)):
        return ""
    blob = _load_blob(connection, digest)
    return None if blob is None else _verified_text(blob)


def export_output(connection: Connection, detail: object) -> dict[str, Json]:
    """The same as whoever has the event can verify it; empty where there is nothing."""
    blob = _load_blob(connection, _recorded_digest(detail))
    return (
        {"output": {"salt": blob.salt.hex(), "text": text}}
        if blob is not None and (text := _verified_text(blob))
        else {}
    )


def check_outputs(
    connection: Connection, request_id: str, steps: Iterable[Row[Any]], told: Mapping[int, Mapping[str, Any]]
) -> Iterator[str]:
    """What is there of the *steps* of a request, against what its events have *told*, by the number of each."""
    query = select(audit_blob).where(audit_blob.c.request_id == request_id)
    blobs = {blob.digest: blob for blob in connection.execute(query)}
    for step in steps:
        output = told.get(step.number)
        if output and (problem := _check_blob(blobs.pop(output["digest"], None), output, step.said)):
            yield f"step {step.number + 1}: what it printed {problem}"
    if blobs:
        yield f"no event says that its steps printed {min(blobs)}"


def _recorded_digest(detail: object) -> str:
    """Its digest; "" for none."""
    output = detail.get("output") if isinstance(detail, dict) else None
    return str(output.get("digest", "")) if isinstance(output, dict) else ""


def _load_blob(connection: Connection, digest: str) -> Row[Any] | None:
    return connection.execute(select(audit_blob).where(audit_blob.c.digest == digest)).one_or_none()


def _check_blob(blob: Row[Any] | None, told: Mapping[str, Any], said: str) -> str | None:
    """*said*: the end of it, as the step itself has it."""
    if blob is None:
        return "is missing"
    if blob.erased_us != told.get("erased_us"):
        return "was erased, and no event says so" if blob.erased_us else "is there, but an event erased it"
    text = _verified_text(blob)
    is_so = text is not None and said == text[-TAIL_CHARS:] and blob.size == told["bytes"]
    return None if is_so else "is not as it was kept"


def _verified_text(blob: Row[Any]) -> str | None:
    """Empty where it was erased; None: it is not as it was kept."""
    if blob.erased_us:
        return "" if blob.salt is blob.content is None else None
    is_so = isinstance(blob.salt, bytes) and isinstance(blob.content, bytes)
    is_so = is_so and len(blob.salt) == SALT_BYTES  # else the beginning of the text could be taken for salt
    return blob.content.decode() if is_so and _digest(blob.salt, blob.content) == blob.digest else None


def _digest(salt: bytes, content: bytes) -> str:
    return sha256(salt + content).hexdigest()
