"""An emergency gets a worker while all ordinary ones are busy, with either dispatcher."""

import threading
from contextlib import closing
from dataclasses import replace
from unittest.mock import Mock

from bot.app.factories.approvals import _approval_hook, _build_dispatcher
from bot.approvals.request import State, Trigger
from bot.services.clock import now_us
from bot.services.execution.retry import RetryScheduler
from bot.services.periodic import InterruptibleSleep
from bot.store import SqlRequestRepository
from bot.store.db.engine import open_engine
from tests.connectors.ssh.sshd import until
from tests.store.sample_requests import apply_triggers, store_approved
from tests.support.sample_claims import emergency_claims, force_claims, guest_claims


def test_urgent_requests_run_while_every_ordinary_worker_is_busy(url):
    engine = open_engine(url)
    requests = SqlRequestRepository(engine, now_us, _approval_hook(engine))
    released = threading.Event()

    def hold(id_):
        if not released.is_set():
            apply_triggers(requests, id_, Trigger.CLAIM)
        return released.wait(60)

    def running():
        return {entry.id for entry in requests.line() if entry.state is State.RUNNING}

    default = _build_dispatcher(
        requests, RetryScheduler(hold, now_us), Mock(fire_due_timers=lambda: None), InterruptibleSleep()
    )
    with closing(replace(default, workers=2, look_s=0.05)) as dispatcher:
        dispatcher.start()
        try:
            for vmid in (100, 101, 102):
                store_approved(requests, f"slow-{vmid}", guest_claims(vmid))
            until(lambda: len(running()) == 2, 30)
            store_approved(requests, "recover", emergency_claims())
            store_approved(requests, "force", force_claims(200))
            until(lambda: {"recover", "force"} <= running(), 30)
            assert len(running()) == 4
        finally:
            released.set()
    engine.dispose()
