"""What the runner and `requests ID` report about a wait."""

import pytest
from sqlalchemy import select

from bot.approvals.request import State, Trigger
from bot.commands.policy import Rule
from bot.commands.syntax.parser import parse
from bot.services.execution.step_monitor import StepMonitor
from bot.services.requests_command import ACTION, RequestsHandler
from bot.store.db.tables import outbox
from tests.support.builders import ALICE

pytestmark = pytest.mark.integration


def test_late_claim_says_behind_what(site):
    site.restart((*site.rules, Rule(execute_within_s=60)))
    ahead = site.hold("guest snapshot 103")
    waiter = site.approved("guest start 103")
    site.clock.advance(60)
    site.move(ahead, Trigger.ABORT)
    site.dispatch()
    assert site.get(waiter).state is State.EXPIRED
    assert f"by alice ({ahead})" in site.get(waiter).why.render("en")


def test_thread_names_the_agent_once(site, monkeypatch):
    follow = StepMonitor.follow

    def follow_slowly(monitor, request, number, heard, *others, **options):
        for _ in range(4):
            site.clock.advance(40)
            heard("")
        return follow(monitor, request, number, heard, *others, **options)

    monkeypatch.setattr(StepMonitor, "follow", follow_slowly)
    site.bot.runner.run(site.approved("guest snapshot 200"))
    with site.engine.connect() as connection:
        messages = connection.execute(select(outbox.c.payload)).scalars().all()
    assert sum("most likely for its guest agent" in message for message in messages) == 1


def test_requests_names_the_change_ahead(site):
    ahead = site.hold("guest snapshot 103")
    command = parse(f"requests {site.submit('guest start 103')}", {ACTION.name: ACTION})
    report = RequestsHandler(site.bot.requests, site.bot.approvals, lambda *_: None).answer(command, ALICE, None)
    rows = {label.render("en"): value for label, value in report.pairs}
    assert f"by alice ({ahead})" in rows["Will wait behind"].render("en")
