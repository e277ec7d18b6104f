"""Runs on the simulated cluster, and the cards and thread replies that they leave."""

import json

import pytest
from sqlalchemy import select

from bot.approvals.messages import InboundCommand, InteractionType, OutboundMessage
from bot.slack.outbound.button_screen import ButtonScreen
from bot.store.db.tables import outbox
from tests.demo.request_cards import blocks_text
from tests.services.waits.harness import WaitSite
from tests.support.builders import ALICE
from tests.support.rollout_harness import CHANNEL


class ResultSite(WaitSite):
    def finish(self, line):
        id_ = self.approved(line)
        self.run_to_end(id_)
        return id_

    def stop_at(self, line, step=1, before_stop=lambda _id: None):
        """Press Stop while the run's given step is being sent, and let the run end."""
        id_, earlier = self.approved(line), len(self.nodes.started)

        def press(_ticket):
            if len(self.nodes.started) - earlier == step - 1:
                before_stop(id_)
                self.act(InteractionType.STOP, id_, ALICE)

        self.nodes.before_step = press
        self.run_to_end(id_)
        self.nodes.before_step = lambda _ticket: None
        return id_

    def replies(self, id_):
        """Return the blocks of each message in the card's thread, as they are shown now."""
        query = select(outbox.c.to, outbox.c.payload).order_by(outbox.c.id)
        with self.engine.connect() as connection:
            rows = connection.execute(query).all()
        screen = ButtonScreen(self.bot.handler.buttons, self.bot.requests, self.clock)
        messages = [OutboundMessage("message", to, json.loads(payload), 0) for to, payload in rows]
        in_thread = [message for message in messages if message.to.partition("/")[0] == f"{CHANNEL}#{id_}"]
        return [screen.apply(message).payload["blocks"] for message in in_thread]

    def press(self, line, shown_us):
        """Press a button of a message that was posted at that time, and store nothing."""
        command = InboundCommand("ask/1", line, ALICE.account, "slack", self.clock(), CHANNEL, shown_us=shown_us)
        return self.bot.handler.handle(command)

    def thread(self, id_):
        return "\n".join(blocks_text(blocks) for blocks in self.replies(id_))


@pytest.fixture
def site(engine):
    harness = ResultSite(engine)
    yield harness
    harness.cluster.close()
