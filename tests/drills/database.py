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


class _Copy:
    """Pages are copied only after a commit. `data_version` changes with each commit of another connection."""

    def __init__(self, path):
        self._database = sqlite3.connect(path, check_same_thread=False)
        self._pages = sqlite3.connect(":memory:", check_same_thread=False)
        self._version = None
        for connection in (self._database, self._pages):
            atexit.register(connection.close)

    def save(self):
        if self._version != self._read_version():
            self._database.backup(self._pages)
            self._version = self._read_version()

    def restore(self):
        if self._version != self._read_version():
            self._pages.backup(self._database)
            self._version = self._read_version()

    def _read_version(self):
        return self._database.execute("PRAGMA data_version").fetchone()


@cache
def _copy():
    engine, _ = create_database()
    return _Copy(engine.url.database)
