"""Translation of database errors into messages that name a fix and reveal no SQL or password."""

from collections.abc import Iterator
from contextlib import contextmanager

from sqlalchemy import URL
from sqlalchemy.exc import DBAPIError, SQLAlchemyError
from sqlalchemy.exc import TimeoutError as PoolTimeoutError

from bot.core.i18n import Text, UserError


class StorageError(UserError):
    """A database operation failed. An action that cannot be recorded is not carried out."""


@contextmanager
def translate_errors(url: URL) -> Iterator[None]:
    """Convert database errors to `StorageError`. The cause is dropped, as it may contain statement values."""
    try:
        yield
    except SQLAlchemyError as error:
        raise StorageError(
            _select_message(error).format(database=display_url(url), reason=_reason(error, url))
        ) from None


@contextmanager
def translate_lost_commit(url: URL) -> Iterator[None]:
    """Admit that the outcome is unknown if the connection is lost while the server may be committing."""
    try:
        yield
    except DBAPIError as error:
        if _select_message(error) is not UNREACHABLE:
            raise
        raise StorageError(_COMMIT_LOST.format(database=display_url(url), reason=_reason(error, url))) from None


def describe_decode_error(error: DBAPIError) -> str | None:
    """Return SQLite's message about invalid UTF-8, without the cell's content, or None for other errors."""
    problem, separator, _ = str(error.orig).partition(" with text ")
    return problem if separator and problem.startswith("Could not decode to UTF-8") else None


def display_url(url: URL) -> str:
    """Return the URL without its password and query."""
    return url.set(query={}).render_as_string(hide_password=True)


def _select_message(error: SQLAlchemyError) -> Text:
    if isinstance(error, PoolTimeoutError):
        return BUSY
    if not isinstance(error, DBAPIError):
        return OTHER
    message = str(error.orig)
    state = getattr(error.orig, "sqlstate", None)
    by_state = {"25006": READ_ONLY, "42501": READ_ONLY, "53100": FULL, "55P03": BUSY, "57014": BUSY, "25P03": BUSY}
    if state in by_state:
        return by_state[state]
    if "unsupported startup parameter" in message:  # PgBouncer 1.18
        return POOLER_OPTIONS
    return next(
        (template for fragment, template in _SQLITE_ERRORS.items() if fragment in message), _fallback_message(error)
    )


def _fallback_message(error: DBAPIError) -> Text:
    # libpq gives no SQLSTATE when there is no server that could have given one.
    lost = error.connection_invalidated or "connection" in str(error.orig)
    return UNREACHABLE if lost and not hasattr(error.orig, "sqlite_errorcode") else OTHER


def _reason(error: SQLAlchemyError, url: URL) -> str:
    message = str(error.orig) if isinstance(error, DBAPIError) else type(error).__name__
    first = message.partition("\n")[0]
    return first.replace(str(url.password), "***") if url.password else first


READ_ONLY = Text(
    "Not recorded, so nothing was done: the database {database} is read-only. Give the bot's user write "
    "access to the file and its directory, or to the tables ({reason})"
)
FULL = Text("Not recorded, so nothing was done: no space left for the database {database}. Free some space ({reason})")
DISK = Text(
    "Not recorded, so nothing was done: disk error on the database {database}. Free some space or check the "
    "disk ({reason})"
)
BUSY = Text("Not recorded, so nothing was done: the database {database} is busy. Try again in a moment ({reason})")
UNREACHABLE = Text(
    "Not recorded, so nothing was done: the database {database} does not respond. Start it, or correct "
    "database.url ({reason})"
)
_COMMIT_LOST = Text(
    "The database {database} does not respond, and has not confirmed the last write. That may still take effect, so "
    "check before you repeat it ({reason})"
)
POOLER_OPTIONS = Text(
    "The connection pooler for {database} rejects a startup parameter. "
    "Remove it from database.url or PGOPTIONS, and use ALTER ROLE … SET instead ({reason})"
)
CANNOT_OPEN = Text(
    "Not recorded, so nothing was done: the database {database} cannot be opened. Create its directory and "
    "make it writable by the bot's user ({reason})"
)
WRITE_DISCARDED = Text(
    "Not recorded, so nothing was done: the database {database} silently discarded the event. Check for "
    "tampering: pve-cluster-bot db check --config F"
)
OTHER = Text("Not recorded, so nothing was done: the database {database} refused the operation ({reason})")
_SQLITE_ERRORS = {
    "readonly database": READ_ONLY,
    "disk is full": FULL,
    "disk I/O error": DISK,  # also reported when a full disk has no room for the WAL's shared memory file
    "database is locked": BUSY,
    "unable to open": CANNOT_OPEN,
}
