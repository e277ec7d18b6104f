"""Fixtures and hooks shared by all tests."""

import fcntl
import gc
import re
import shutil
import signal
from collections.abc import Generator, Iterator
from functools import cache
from pathlib import Path

import pytest
import typer
from hypothesis import settings
from sqlalchemy import Engine

from bot.app.finding_traits import load_finding_traits
from bot.app.logs import log_to_stderr
from bot.cli.service import layout
from bot.core.wording.slash_command import DEFAULT_COMMAND, set_slash_command
from bot.services.clock import forget_lead
from bot.store import open_engine, upgrade
from tests.support import declared_checks, reader_coverage
from tests.support.deadlines import LIMITS, stretch_limits
from tests.support.finding_codes import record_uncoded
from tests.support.guard_cache import cache_guards
from tests.support.plan_findings import record_unclassified
from tests.support.statement_cache import share_compiled_statements
from tests.tiers import INTEGRATION_DIRECTORIES, tier_of

# With the default thresholds, the collector scans the growing heap of modules and tests again and again.
gc.set_threshold(50_000, 10, 10)
# As in production. structlog's default renders every frame's variables, which is slow.
log_to_stderr()
# No deadline: the duration of an example depends on the machine and its load.
settings.register_profile("random", settings(), deadline=None, derandomize=False)
# The same commit gives the same result. `pytest --hypothesis-profile=random` explores new examples.
settings.register_profile("repeatable", settings.get_profile("random"), derandomize=True)
settings.load_profile("repeatable")
# Building the tree of shell commands takes as long as running a short one.
typer.main.get_command = cache(typer.main.get_command)
MARKED_DIRECTORIES = {Path(__file__).parent / name for name in ("lab", "browser")}  # by their conftest.py
MODULE_MARKER = re.compile(r"^pytestmark = \[?\s*pytest\.mark\.(\w+)", re.MULTILINE)
CI_MARKER = re.compile(r"mark\.(integration|postgres|smoke)|tests\.store\.conftest")
STORE_TESTS = Path(__file__).parent / "store"  # their fixtures add cases for PostgreSQL
NOON_US = 1_767_268_800_000_000  # 2026-01-01 12:00 UTC


def noon_us() -> int:
    return NOON_US


def pytest_configure() -> None:
    """Refuse to run beside a real service: commands without --config would reach its database and clusters."""
    if layout.is_in_use():
        raise pytest.UsageError(f"{layout.config_dir()} exists. Run the tests on another machine or in a container.")


def pytest_sessionstart() -> None:
    load_finding_traits()
    share_compiled_statements()
    cache_guards()
    stretch_limits()


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Do not even import what is marked as a whole for another tier, because every worker would."""
    if config.getoption("tier") == "ci" and collection_path.match("test_*.py"):
        return not _may_have_ci_tests(collection_path) or None
    if config.getoption("tier") != "fast":
        return None
    if not collection_path.match("test_*.py"):
        return collection_path in MARKED_DIRECTORIES or None
    markers = set(MODULE_MARKER.findall(collection_path.read_text(encoding="utf-8")))
    return collection_path.parent.name in INTEGRATION_DIRECTORIES or tier_of(markers) != "fast" or None


@cache
def _may_have_ci_tests(path: Path) -> bool:
    source = path.read_text(encoding="utf-8")
    if path.parent in MARKED_DIRECTORIES:
        return "mark.smoke" in source
    return path.parent.name in INTEGRATION_DIRECTORIES or STORE_TESTS in path.parents or bool(CI_MARKER.search(source))


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if not _may_have_ci_tests(item.path) and tier_of({marker.name for marker in item.iter_markers()}) == "ci":
            raise pytest.UsageError(f"CI would not collect {item.nodeid}. Write its marker in its own file.")


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, object, object]:
    """Let one worker compile a new test module while the others wait for its bytecode."""
    path = collector.path
    if not isinstance(collector, pytest.Module) or any(path.parent.glob(f"__pycache__/{path.stem}.*.pyc")):
        return (yield)
    with path.open("rb") as source:
        fcntl.flock(source, fcntl.LOCK_EX)
        return (yield)


def pytest_collection_finish() -> None:
    """Keep the garbage collector from scanning all collected tests again and again, which stalls timed tests."""
    gc.freeze()


def pytest_runtest_setup() -> None:
    """Make SIGTERM tear down fixtures as Ctrl-C does. Repeated per test, because asyncio removes the handlers."""
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, signal.default_int_handler)


@pytest.fixture(autouse=True)
def _real_deadlines(request: pytest.FixtureRequest) -> Iterator[None]:
    names = [name for marker in request.node.iter_markers("real_deadlines") for name in marker.args or LIMITS]
    stretch_limits(names, 1)
    yield
    stretch_limits(names)


@pytest.fixture(autouse=True)
def _clock_has_no_lead() -> Iterator[None]:
    """A test that advances the bot's clock would make the nodes' clocks look wrong in the next."""
    yield
    forget_lead()


@pytest.fixture(autouse=True)
def _slash_command_has_its_default_name() -> Iterator[None]:
    yield
    set_slash_command(DEFAULT_COMMAND)


@pytest.fixture(autouse=True)
def _findings_have_codes() -> Iterator[None]:
    """Fail after the test, because the bot's workers would catch and log an exception raised on the spot."""
    with record_uncoded() as uncoded:
        yield
    assert not uncoded, f"findings need Text(code=…) or with_code(): {sorted(uncoded)}"


@pytest.fixture(autouse=True)
def _plans_match_the_list_of_warnings() -> Iterator[None]:
    with record_unclassified() as codes:
        yield
    assert not codes, f"tests/data/plan_findings.toml does not allow these warnings in a plan: {sorted(codes)}"


@pytest.fixture(scope="session")
def _recorded_checks() -> None:
    declared_checks.record_undeclared_codes()


@pytest.fixture(autouse=True)
def _checks_declare_their_codes(_recorded_checks: None) -> Iterator[None]:
    declared_checks.UNDECLARED.clear()
    yield
    undeclared = sorted(declared_checks.UNDECLARED)
    assert not undeclared, f"add these to the check's alerts or without_alert: {undeclared}"


@pytest.fixture(scope="session")
def _recorded_reads() -> None:
    reader_coverage.record_missing_reads()


@pytest.fixture(autouse=True)
def _reader_has_every_read(_recorded_reads: None) -> Iterator[None]:
    reader_coverage.MISSING.clear()
    yield
    assert not reader_coverage.MISSING, f"add these to their facts' ALLOWED_COMMANDS: {reader_coverage.MISSING}"


@pytest.fixture(scope="session")
def sqlite_at_head(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Migrate one database per session. Copying it is faster than running the migrations again."""
    path = tmp_path_factory.mktemp("head") / "bot.db"
    upgrade(f"sqlite:///{path}", noon_us)
    return path


@pytest.fixture(scope="session")
def shared_postgres() -> Iterator[str]:
    """Start one server per process. A fixture that modules import would start one for each of them."""
    from tests.store.postgres import running_postgres

    with running_postgres() as server:
        yield server.url


@pytest.fixture
def sqlite_url(tmp_path: Path, sqlite_at_head: Path) -> str:
    return f"sqlite:///{shutil.copy(sqlite_at_head, tmp_path)}"


@pytest.fixture
def engine(sqlite_url: str) -> Iterator[Engine]:
    engine = open_engine(sqlite_url)
    yield engine
    engine.dispose()
