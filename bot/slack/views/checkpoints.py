"""Messages about ledger checkpoints: announcements for the audit channel and receipts for request threads."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from bot.approvals.messages import OutboundMessage
from bot.approvals.request import Request
from bot.core.action import Finding, Severity
from bot.core.events import canonical
from bot.core.i18n import Language, Text
from bot.core.timeparse import format_timestamp
from bot.ledger.checkpoint import Receipt, SignedCheckpoint
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block


@dataclass(frozen=True)
class CheckpointNotices:
    """Builds checkpoint messages. `channel` is the audit channel, or "" if there is none."""

    now_us: Callable[[], int]
    language: Language = "en"
    channel: str = ""

    def anchored(self, signed: SignedCheckpoint) -> tuple[OutboundMessage, ...]:
        """Announce a checkpoint. This leaves a copy for comparison that tampering with the database cannot alter."""
        checkpoint = signed.checkpoint
        text = ANCHORED.format(
            number=checkpoint.number,
            size=checkpoint.size,
            moment=format_timestamp(checkpoint.at_us),
            key=checkpoint.key_id,
        )
        return self._to_channel([*self._render(Severity.NOTE, text), *block_kit.preformatted(signed.line)])

    def broken(self, why: Text) -> tuple[OutboundMessage, ...]:
        return tuple(map(block_kit.as_alarm, self._to_channel(self._render(Severity.BAD, why))))

    def receipt(self, request: Request, receipt: Receipt) -> tuple[OutboundMessage, ...]:
        """Build a receipt for the request's thread. `verify_audit.py` needs nothing else to verify it."""
        checkpoint = receipt.signed.checkpoint
        text = RECEIPT.format(
            id=request.id, seq=receipt.seq, number=checkpoint.number, size=checkpoint.size, bytes=receipt.bytes
        )
        blocks = [*self._render(Severity.NOTE, text), *block_kit.preformatted(canonical(receipt.document))]
        return (
            block_kit.build_message(f"{request.channel}#{request.id}/{request.requester.user}", blocks, self.now_us()),
        )

    def _to_channel(self, blocks: list[Block]) -> tuple[OutboundMessage, ...]:
        return (block_kit.build_message(self.channel, blocks, self.now_us()),) if self.channel else ()

    def _render(self, level: Severity, text: Text) -> list[Block]:
        return block_kit.finding(Finding(level, text), self.language)


ANCHORED = Text(
    "Checkpoint {number} of the audit log: {size} events, {moment}, signed by key {key}", code="audit.checkpoint"
)
RECEIPT = Text(
    "Receipt for request {id}: event {seq} is in checkpoint {number} of {size} events ({bytes}-byte proof). "
    "To verify it, save the lines below to a file and run verify_audit.py.",
    code="audit.receipt",
)
