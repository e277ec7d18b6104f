"""Verify the whole ledger, optionally in a subprocess, and summarize the result."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future, ProcessPoolExecutor
from concurrent.futures.process import BrokenProcessPool
from dataclasses import dataclass, field
from multiprocessing import get_context
from threading import Lock

from bot import store
from bot.core.action import Json, Report, Severity
from bot.core.i18n import Text, UserError
from bot.ledger import verify_audit

EXIT_INTACT, EXIT_BROKEN, EXIT_UNKNOWN = verify_audit.INTACT, verify_audit.BROKEN, verify_audit.UNKNOWN


@dataclass(frozen=True)
class Verification:
    """An exit code, a summary (`said`), and the verifier's description of the problem, if any."""

    code: int
    said: Text
    problem: str = ""

    @property
    def report(self) -> Report:
        is_intact = self.code == EXIT_INTACT
        data: dict[str, Json] = {"is_whole": is_intact, "problem": self.problem or None}
        return Report(
            Severity.GOOD if is_intact else Severity.BAD, self.said, next=() if is_intact else (WHAT_TO_DO,), data=data
        )


def verify_database(url: str, trust: store.TrustSources, read: store.ProgressCallback | None = None) -> Verification:
    """Verify a database, which needs only read access. Raise `UserError` if verification is impossible."""
    state = store.inspect_schema(url)
    if not isinstance(state, store.CurrentSchema):
        store.require_current_schema(url)
    engine = store.open_engine(url)
    try:
        verdict = store.verify_database(engine, trust, read)
    finally:
        engine.dispose()
    if problem := verdict.problem:
        return Verification(EXIT_BROKEN, NOT_INTACT.format(problem=problem, rows=verdict.rows), problem)
    missing = state.guards_missing if isinstance(state, store.CurrentSchema) else ()
    if missing:
        problem = f"database guards are missing, altered or unexpected: {', '.join(missing)}"
        return Verification(EXIT_BROKEN, TRIGGERS_MISSING.format(rows=verdict.rows, guards=", ".join(missing)), problem)
    compared = len(trust.anchors) - len(verdict.excused)
    summary = (INTACT if compared else _INTACT_UNANCHORED).format(rows=verdict.rows, anchors=compared)
    if verdict.unread:
        summary = REST_INTACT.format(first=verdict.unread + 1, last=verdict.rows, unread=verdict.unread)
    if verdict.excused:
        summary = EXCUSED.format(said=summary, anchors=verify_audit.format_ranges(verdict.excused))
    if verdict.keys:
        summary = COMPARE.format(said=summary, keys=", ".join(verdict.keys))
    return Verification(EXIT_INTACT, summary)


@dataclass
class Verifier:
    """Verification in a subprocess, to keep the bot responsive. Concurrent callers share one result."""

    url: str
    trust: Callable[[], store.TrustSources]
    _lock: Lock = field(default_factory=Lock)
    _running: Future[Verification] | None = None

    def verify(self) -> Verification:
        """Start or join a verification. Raise `UserError` if it is impossible."""
        with self._lock:
            running, is_mine = self._running, self._running is None
            if running is None:
                running = self._running = Future()
        if is_mine:
            self._answer(running)
        return running.result()

    def _answer(self, running: Future[Verification]) -> None:
        try:
            running.set_result(verify_in_subprocess(self.url, self.trust()))
        except BaseException as error:  # noqa: BLE001 - handed on to everyone who waits for it
            running.set_exception(error)
        finally:
            self._running = None


def verify_in_subprocess(url: str, trust: store.TrustSources) -> Verification:
    """Run `verify_database` in a new process."""
    try:
        with ProcessPoolExecutor(1, get_context("spawn")) as pool:
            return pool.submit(verify_database, url, trust).result()
    except BrokenProcessPool:
        raise UserError(ENDED) from None


INTACT = Text(
    "All {rows} events are intact, as are the checkpoints, requests, votes and steps. They match {anchors} external "
    "{anchors:checkpoint|checkpoints}"
)
_INTACT_UNANCHORED = Text(
    "All {rows} events are intact, as are the checkpoints, requests, votes and steps. No external checkpoint was compared"
)
REST_INTACT = Text(
    "Events {first} to {last} are intact and continue the signed chain of the {unread} archived events. The "
    "archive files cannot be read at their recorded location: check them with verify_audit.py"
)
EXCUSED = Text(
    "{said}. Skipped anchors {anchors}: they cover events lost in a restore from backup (see audit.recovered)"
)
COMPARE = Text("{said}. The signing key comes from the audit log itself: compare key {keys} with your trusted copy")
NOT_INTACT = Text("The audit log has been altered: {problem}. The preceding {rows} events were read without error")
TRIGGERS_MISSING = Text(
    "All {rows} events are intact, but the database does not protect them: {guards} missing, altered or unexpected"
)
WHAT_TO_DO = Text(
    "Keep a copy of the database and make no changes through the bot. To compare it with your external "
    "checkpoints, run pve-cluster-bot audit verify with --anchor on the bot's server."
)
ENDED = Text("The verification process was terminated before it finished. Try again.")
