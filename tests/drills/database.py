"""The one SQLite database that all drills of a process share."""

import atexit
import sqlite3
from contextlib import closing, contextmanager
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from bot.store import open_engine, upgrade
from tests.support.builders import NOON_US


def empty_database():
    engine, template = create_database()
    with closing(engine.raw_connection()) as connection:
        template.backup(connection.driver_connection)
    return engine


@cache
def create_database():
    """Keep one engine, so that SQLAlchemy compiles each statement once."""
    memory = Path("/dev/shm")
    folder = TemporaryDirectory(prefix="drills-", dir=memory if memory.is_dir() else None)
    url = f"sqlite:///{folder.name}/bot.db"
    upgrade(url, lambda: NOON_US)
    engine = open_engine(url)
    template = sqlite3.connect(":memory:")
    with closing(engine.raw_connection()) as connection:
        connection.driver_connection.backup(template)
    for close in (folder.cleanup, engine.dispose, template.close):
        atexit.register(close)
    return engine, template


@contextmanager
def rolled_back():
    """Take back what is committed meanwhile. The bot's transactions are its own, so this works on a copy."""
    _copy().save()
    try:
        yield
    finally:
        _copy().restore()


def read_version():
    """Return a value that changes with the database's content, and changes back when that is rolled back."""
    return _copy().read_version()


class _Copy:
    """Pages are copied only after a commit."""

    def __init__(self, path):
        self._database = sqlite3.connect(path, check_same_thread=False)
        self._pages = sqlite3.connect(":memory:", check_same_thread=False)
        self._saved_version = None
        self._restored_at = None  # the count of commits, which this connection's own writes do not raise
        for connection in (self._database, self._pages):
            atexit.register(connection.close)

    def read_version(self):
        commits = self._count_commits()
        return self._saved_version if commits == self._restored_at else commits

    def save(self):
        if (version := self.read_version()) != self._saved_version:
            self._database.backup(self._pages)
            self._saved_version = version

    def restore(self):
        if self.read_version() != self._saved_version:
            self._pages.backup(self._database)
            self._restored_at = self._count_commits()

    def _count_commits(self):
        [(commits,)] = self._database.execute("PRAGMA data_version")
        return commits


@cache
def _copy():
    engine, _ = create_database()
    return _Copy(engine.url.database)
