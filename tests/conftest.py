"""What many tests share."""

import gc
import shutil
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from sqlalchemy import Engine

from bot.app.logs import log_to_stderr
from bot.store import open_engine, upgrade
from tests.support.finding_codes import record_uncoded

# As every process of ours does: structlog's default would draw the variables of every frame, which takes its time.
log_to_stderr()
# How long an example takes is this machine's, and what else runs on it.
settings.register_profile("untimed", settings(), deadline=None)
settings.load_profile("untimed")
NOON_US = 1_767_268_800_000_000  # 2026-01-01 12:00 UTC


def noon_us() -> int:
    return NOON_US


def pytest_collection_finish() -> None:
    """Keep the garbage collector from scanning all collected tests again and again, which stalls timed tests."""
    gc.freeze()


def pytest_runtest_setup() -> None:
    """Told to end, pytest takes down what its fixtures put up, as for Control-C; asyncio takes its handlers away with it."""
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, signal.default_int_handler)


@pytest.fixture(scope="session", autouse=True)
def _whole_hypothesis() -> None:
    """Load what hypothesis would load in the midst of its first draw of a permutation.

    pytest rewrites that module as it is imported, and CPython before 3.11.8 can fail there (recursion depth mismatch).
    """
    st.randoms().validate()


@pytest.fixture(autouse=True)
def _findings_have_codes() -> Iterator[None]:
    """Fail after the test, because the bot's workers would catch and log an exception raised on the spot."""
    with record_uncoded() as uncoded:
        yield
    assert not uncoded, f"findings need Text(code=…) or with_code(): {sorted(uncoded)}"


@pytest.fixture(scope="session")
def sqlite_at_head(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Made once: a copy is quicker than all the migrations."""
    path = tmp_path_factory.mktemp("head") / "bot.db"
    upgrade(f"sqlite:///{path}", noon_us)
    return path


@pytest.fixture
def sqlite_url(tmp_path: Path, sqlite_at_head: Path) -> str:
    return f"sqlite:///{shutil.copy(sqlite_at_head, tmp_path)}"


@pytest.fixture
def engine(sqlite_url: str) -> Iterator[Engine]:
    engine = open_engine(sqlite_url)
    yield engine
    engine.dispose()
