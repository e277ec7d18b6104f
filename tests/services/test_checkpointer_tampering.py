"""Write access to the database cannot silently keep checkpoints from the webhook."""

from __future__ import annotations

import pytest
from sqlalchemy import Engine

from bot.app.factories import checkpoints
from bot.connectors.anchors import WebhookAnchor
from bot.core.i18n import UserError
from bot.ledger.checkpoint import parse_checkpoint
from tests.services.test_checkpointer import MINUTE_US, SIGNER, Clock, Receiver, clock, notary, receiver
from tests.store.ledger.test_anchoring import altered
from tests.store.ledger.test_chain import without_guards

__all__ = ["clock", "receiver"]


def test_a_checkpoint_that_would_be_left_out_is_told_and_posted(
    engine: Engine, clock: Clock, receiver: Receiver
) -> None:
    own = notary(engine, clock, webhook=WebhookAnchor(receiver.url))
    made = [own.sign()]
    own.post()
    altered(engine, "number = 1000000000")
    made.append(own.sign())
    own.post()
    assert [parse_checkpoint(line) for line in receiver.taken] == made
    assert "audit_anchor" in str(checkpoints.health_error(own))


def test_who_signed_a_checkpoint_posts_it_whatever_the_database_says(
    engine: Engine, clock: Clock, receiver: Receiver
) -> None:
    """The cursor is plausible: another replica could have posted that checkpoint."""
    own = notary(engine, clock, webhook=WebhookAnchor(receiver.url))
    own.post()
    signed = own.sign()
    altered(engine, "number = 1")
    for _ in range(2):
        own.post()
    assert [parse_checkpoint(line) for line in receiver.taken] == [signed]


def test_what_was_signed_in_a_database_that_is_gone_has_nothing_posted_again(
    engine: Engine, clock: Clock, receiver: Receiver
) -> None:
    own = notary(engine, clock, webhook=WebhookAnchor(receiver.url))
    own.sign()
    receiver.statuses = [503]
    with pytest.raises(UserError):
        own.post()
    without_guards(engine, "DELETE FROM audit_checkpoint")
    signed = own.checkpoints.sign(SIGNER, after=1)
    clock.at_us += MINUTE_US
    for _ in range(2):
        own.post()
    assert [parse_checkpoint(line) for line in receiver.taken] == [signed]


def test_no_time_in_the_database_has_the_webhook_wait(engine: Engine, clock: Clock, receiver: Receiver) -> None:
    own = notary(engine, clock, webhook=WebhookAnchor(receiver.url))
    own.post()
    altered(engine, "due_us = 1000000000000000000")
    signed = own.sign()
    own.post()
    assert [parse_checkpoint(line) for line in receiver.taken] == [signed]
