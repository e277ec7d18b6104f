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
        problem = f"guards are missing, altered or not of the bot: {', '.join(missing)}"
        return Verification(EXIT_BROKEN, TRIGGERS_MISSING.format(rows=verdict.rows, guards=", ".join(missing)), problem)
    summary = INTACT.format(rows=verdict.rows, anchors=len(trust.anchors) - len(verdict.excused))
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
    en="All {rows} events are as they were written, and so are checkpoints, requests, votes and steps; {anchors} anchors agree",
    fr="Les {rows} événements sont tels qu'ils furent écrits, de même que points de contrôle, demandes, votes et étapes ; "
    "{anchors} ancres concordent",
)
REST_INTACT = Text(
    en="Events {first} to {last} are as they were written, and follow on what was signed of the {unread} before them, whose files "
    "cannot be read where they were put: verify_audit.py verifies those wherever they are",
    fr="Les événements {first} à {last} sont tels qu'ils furent écrits, et suivent ce qui fut signé des {unread} précédents, dont "
    "les fichiers ne peuvent pas être lus où ils furent mis : verify_audit.py les vérifie où qu'ils soient",
)
EXCUSED = Text(
    en="{said}. Not among them: anchors {anchors}, of what was lost with a database that was put back from a backup, as audit.recovered says",
    fr="{said}. Sans compter les ancres {anchors}, de ce qui fut perdu avec une base venue d'une sauvegarde, comme le dit audit.recovered",
)
COMPARE = Text(
    en="{said}. Whose signature counts only the ledger itself says here: compare key {keys} with the one that you know",
    fr="{said}. Seul le registre lui-même dit ici quelle signature compte : comparez la clé {keys} avec celle que vous connaissez",
)
NOT_INTACT = Text(
    en="The ledger is not as it was written: {problem}. The {rows} events before were read without a mistake",
    fr="Le registre n'est pas tel qu'il fut écrit : {problem}. Les {rows} événements d'avant ont été lus sans erreur",
)
TRIGGERS_MISSING = Text(
    en="All {rows} events are as they were written, but the database does not protect them: {guards} missing, altered or not of the bot",
    fr="Les {rows} événements sont tels qu'ils furent écrits, mais la base ne les protège pas : {guards} absents, modifiés ou étrangers au bot",
)
WHAT_TO_DO = Text(
    en="Keep a copy of the database as it is now, change nothing through the bot, and compare with the checkpoints that are kept "
    "elsewhere: pve-cluster-bot audit verify, on the bot's server, takes them with --anchor",
    fr="Gardez une copie de la base telle qu'elle est, ne changez rien par le bot, et comparez avec les points de contrôle gardés "
    "ailleurs : pve-cluster-bot audit verify, sur le serveur du bot, les prend avec --anchor",
)
ENDED = Text(
    en="The process that read the ledger was ended before it could tell: ask again",
    fr="Le processus qui lisait le registre a été arrêté avant de pouvoir le dire : redemandez",
)
