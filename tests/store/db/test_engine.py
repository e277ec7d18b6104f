"""The database engine's requirements on the local machine."""

import os
import socket
import sys
from pathlib import Path

import pytest

from bot.core.i18n import UserError
from bot.store import open_engine
from bot.store.db.engine import read_tx, write_tx

NOBODY = 65534


@pytest.mark.parametrize("module", ["psycopg", "procrastinate"])
def test_missing_postgresql_extra_names_package_to_install(monkeypatch: pytest.MonkeyPatch, module: str) -> None:
    """The package is installed for the tests, so simulate its absence."""
    monkeypatch.setitem(sys.modules, module, None)
    with pytest.raises(UserError, match=r"the bot as '\.\[bmc,postgres,pictures\]'"):
        open_engine("postgresql://bot@127.0.0.1/bot")


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root, to give a file away")
def test_files_created_by_root_stay_accessible_to_service(sqlite_url: str, tmp_path: Path) -> None:
    """An administrator using sudo may be the first to open the database after the service stopped."""
    for path in (tmp_path, *tmp_path.iterdir()):
        os.chown(path, NOBODY, NOBODY)
    engine = open_engine(sqlite_url)
    with write_tx(engine):
        assert {path.name: path.stat().st_uid for path in tmp_path.iterdir()} == dict.fromkeys(
            ("bot.db", "bot.db-wal", "bot.db-shm"), NOBODY
        )
    engine.dispose()


@pytest.mark.postgres
def test_a_server_that_vanished_is_given_up_within_half_a_minute(postgres_server: str) -> None:
    """Keepalives detect the loss while waiting for a reply, and the user timeout while sending (tcp(7))."""
    engine = open_engine(f"{postgres_server}/postgres")
    with read_tx(engine) as connection:
        driver = connection.connection.driver_connection
        assert driver is not None
        with socket.socket(fileno=os.dup(driver.fileno())) as own:
            idle_s, every_s, times, unanswered_ms = (
                own.getsockopt(socket.IPPROTO_TCP, option)
                for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT, socket.TCP_USER_TIMEOUT)
            )
    engine.dispose()
    assert idle_s + every_s * times <= 30
    assert 0 < unanswered_ms <= 30_000


def test_half_read_result_neither_hides_later_writes_nor_locks_sqlite(tmp_path: Path) -> None:
    """A traceback, or a reference cycle as in SQLAlchemy 2.1.0, can keep a result alive after its transaction."""
    url = f"sqlite:///{tmp_path}/numbers.db"
    bot, shell = open_engine(url), open_engine(url)
    with write_tx(bot) as connection:
        connection.exec_driver_sql("CREATE TABLE numbers AS VALUES (1), (2), (3)")
    with read_tx(bot) as connection:
        half_read = connection.exec_driver_sql("SELECT * FROM numbers")
        assert half_read.fetchone() == (1,)
    with write_tx(shell) as connection:
        connection.exec_driver_sql("INSERT INTO numbers VALUES (4)")

    with read_tx(bot) as connection:
        assert connection.exec_driver_sql("SELECT count(*) FROM numbers").scalar_one() == 4
    with write_tx(bot) as connection:
        assert connection.exec_driver_sql("DELETE FROM numbers").rowcount == 4
    bot.dispose()
    shell.dispose()
