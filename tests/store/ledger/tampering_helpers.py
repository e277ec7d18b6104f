"""What test_tampering.py shares with other tests."""

from dataclasses import dataclass

import pytest
from sqlalchemy import Engine

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, StepRun, Transition, Trigger
from bot.core.names import Secret
from bot.ledger.checkpoint import Keyring, SignedCheckpoint, Signer
from bot.store import SqlCheckpoints, SqlRequestRepository, TrustSources, verify_database
from tests.store.conftest import now_us
from tests.store.sample_requests import APPROVED, store_request, vote

SIGNER = Signer.of(Secret("01" * 32))
KEYS = Keyring.of([SIGNER.public])


@dataclass(frozen=True)
class Case:
    engine: Engine
    anchors: tuple[SignedCheckpoint, ...]

    def problem(self, *anchors: SignedCheckpoint, keys: Keyring | None = KEYS) -> str | None:
        return verify_database(self.engine, TrustSources(keys, anchors)).problem


@pytest.fixture
def case(engine: Engine) -> Case:
    """Record a finished request, a pending request and three checkpoints."""
    checkpoints, requests = SqlCheckpoints(engine, now_us), SqlRequestRepository(engine, now_us)
    made = [checkpoints.sign(SIGNER)]
    one = store_request(engine, "r1", steps=3, reason="why", ticket="OPS-1")
    store_request(engine, "r2", cluster="other")
    store_request(engine, "r3", cluster="third", steps=1)
    ballot = vote(one)
    requests.change(
        "r1", lambda _now, _us: RequestUpdate("T1/UBOB", Transition(Trigger.APPROVE, fields=APPROVED), vote=ballot)
    )
    made.append(checkpoints.sign(SIGNER))
    requests.change(
        "r1", lambda _now, _us: RequestUpdate(moved=Transition(Trigger.CLAIM, fields={"fence": 1, "owner": "me"}))
    )
    for progress, more in ((Progress.STARTED, {}), (Progress.DONE, {"exit": 0, "output": "done", "finished_us": 9})):
        step = StepRun(1, progress, 1, "boot-1", started_us=7, **more)  # type: ignore[arg-type]  # by name
        requests.change("r1", lambda _now, _us, step=step: RequestUpdate(step=step))  # type: ignore[misc]  # bound in the loop
    requests.change("r1", lambda _now, _us: RequestUpdate(moved=Transition(Trigger.SUCCEED)))
    made.append(checkpoints.sign(SIGNER))
    return Case(engine, tuple(one for one in made if one))
