"""The audit log after an approved change: queries, history, export, verification and tamper detection."""

import sqlite3
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from bot.store.db.engine import open_engine
from tests.demo.demo_process import Demo, running_demo
from tests.demo.request_cards import Card, lose_quorum, submit_request, until
from tests.store.ledger.chain_helpers import without_guards

ENGLISH = (
    "alice created the request",
    "bob approved it in the form",
    "Step 1 was sent to the BMC of pve03",
    "Step 3 was sent to pve01",
    "Step 3 succeeded",
    "The run succeeded",
)
FRENCH = (
    "alice a créé la demande",
    "bob l'a approuvée dans le formulaire",
    "Étape 3 envoyée à pve01",
    "Étape 3 réussie",
    "L'exécution a réussi",
)


@pytest.fixture(scope="module")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        yield running


@pytest.fixture(scope="module")
def done(demo: Demo) -> str:
    """Return the ID of a request made by Alice and approved by Bob."""
    lose_quorum(demo)
    card: Card = submit_request(demo)
    card.approve("U0BOB")
    card.becomes("done")
    events = demo.ask("audit", "list", "--json", "what:vote")["events"]
    return str(events[-1]["request_id"])


def test_audit_lists_actors_and_actions(demo: Demo, done: str) -> None:
    reply = demo.send_command("audit what:vote")
    assert "bob" in reply
    assert "Approval given" in reply


@pytest.mark.parametrize(("user", "sentences"), [("U0ALICE", ENGLISH), ("U0BOB", FRENCH)])
def test_request_history_is_chronological_and_readable(
    demo: Demo, done: str, user: str, sentences: tuple[str, ...]
) -> None:
    reply = demo.send_command(f"audit request {done} --view timeline", user=user)
    for sentence in sentences:
        assert sentence in reply
    assert "run." not in reply


def test_export_is_verified_without_bot(demo: Demo, done: str, tmp_path: Path) -> None:
    path = tmp_path / "events.jsonl"
    reply = demo.ask("audit", "export", "--json", "--to", str(path), f"request:{done}")
    assert reply["events"] == len(demo.ask("audit", "list", "--json", f"request:{done}")["events"])
    verified = subprocess.run(
        [sys.executable, "-I", str(tmp_path / "verify_audit.py"), str(path)],
        capture_output=True,
        text=True,
        check=False,
    )
    assert (verified.returncode, "intact" in verified.stdout) == (0, True), verified.stderr


def test_altered_byte_is_reported(tmp_path: Path) -> None:
    """It has a demo of its own, because it corrupts the ledger."""
    database = tmp_path / "bot.db"
    with running_demo(tmp_path) as demo:
        demo.send_command("guest start 999")
        with closing(sqlite3.connect(database)) as raw:
            (seq,) = raw.execute("SELECT seq FROM audit_event WHERE body LIKE '%start 999%'").fetchone()
        engine = open_engine(f"sqlite:///{database}")
        without_guards(
            engine, f"UPDATE audit_event SET body = replace(body, 'start 999', 'start 998') WHERE seq = {seq}"
        )
        engine.dispose()
        text = until(lambda: demo.send_command("audit verify") or None)
    assert f"body altered at {seq}" in text
