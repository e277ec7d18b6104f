"""Runs on the simulated cluster, and the cards and thread replies that they leave."""

import json

import pytest
from sqlalchemy import select

from bot.approvals.messages import InteractionType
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
        """Return the blocks of each message in the card's thread."""
        query = select(outbox.c.to, outbox.c.payload).order_by(outbox.c.id)
        with self.engine.connect() as connection:
            rows = connection.execute(query).all()
        return [json.loads(payload)["blocks"] for to, payload in rows if to.partition("/")[0] == f"{CHANNEL}#{id_}"]

    def thread(self, id_):
        return "\n".join(blocks_text(blocks) for blocks in self.replies(id_))


@pytest.fixture
def site(engine):
    harness = ResultSite(engine)
    yield harness
    harness.cluster.close()
