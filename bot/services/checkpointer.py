"""Sign the ledger periodically, anchor checkpoints outside the database, and post receipts."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from bot.approvals.messages import OutboundMessage
from bot.approvals.repository import CorruptRequestError, RequestRepository
from bot.approvals.request import Request
from bot.core.action import Risk
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError
from bot.ledger.checkpoint import Receipt, SignedCheckpoint, Signer
from bot.ledger.trust import LedgerIntegrityError, require_trusted_anchor

FILE = "file"
WEBHOOK = "webhook"
RECEIPTS = "receipts"
_BEYOND_ANY_EVENT = 2**62


class CheckpointRepository(Protocol):
    """The checkpoints stored in the database."""

    def sign(
        self, signer: Signer, announce: Callable[[SignedCheckpoint], Sequence[OutboundMessage]], every_us: int
    ) -> SignedCheckpoint | None:
        """Sign the ledger and queue the announcement, unless the last checkpoint is younger than `every_us`.

        Raises:
            LedgerIntegrityError: The ledger was altered.
        """

    def since(self, number: int, limit: int = ...) -> list[SignedCheckpoint]:
        """Return the checkpoints after `number`, in order."""

    def receipt(self, seq: int) -> Receipt | None:
        """Return an event's inclusion proof, or None if the event is unsigned or archived."""


class RunEndEvent(Protocol):
    """The ledger event that ended a run."""

    @property
    def seq(self) -> int: ...

    @property
    def request_id(self) -> str: ...


class AnchorCursors(Protocol):
    """The delivery progress of each target outside the database."""

    @property
    def altered(self) -> Mapping[str, Text]:
        """A warning for each target whose cursor was tampered with."""

    def cursor_if_due(self, target: str, *, start: int = 0) -> int | None:
        """Return the last number delivered, `start` for a new target, or None during a backoff."""

    def mark_delivered(self, target: str, number: int, messages: Sequence[OutboundMessage] = ()) -> None:
        """Advance the cursor and queue `messages` in one transaction."""

    def back_off(self, target: str) -> None:
        """Delay the next delivery after a failure."""

    def run_ends(self, after: int) -> tuple[Sequence[RunEndEvent], int]:
        """Return the ends of runs after event `after`, and the ledger's last sequence number."""

    def has_unsigned_outcome(self) -> bool:
        """Return whether a request ended after the last checkpoint."""


class CheckpointFile(Protocol):
    """An append-only file of checkpoints outside the database."""

    def last(self) -> SignedCheckpoint | None:
        """Return the newest checkpoint, if any. Raise `UserError` if the file is unreadable."""

    def append(self, signed: list[SignedCheckpoint]) -> None:
        """Raise `UserError` if they could not all be written."""


class CheckpointWebhook(Protocol):
    """An external server that stores checkpoints."""

    def post(self, signed: SignedCheckpoint) -> None:
        """Send a checkpoint. Raise `UserError` unless the server confirms it."""


@dataclass(frozen=True)
class CheckpointMessages:
    """Renderers for a checkpoint announcement, a receipt in a request's thread, and a tampering alert."""

    anchored: Callable[[SignedCheckpoint], tuple[OutboundMessage, ...]]
    receipt: Callable[[Request, Receipt], tuple[OutboundMessage, ...]]
    broken: Callable[[Text], tuple[OutboundMessage, ...]]


@dataclass(frozen=True)
class Checkpointer:
    """The service that signs and distributes checkpoints.

    Attributes:
        every_us: The interval between checkpoints, even without new events.
        is_open: Returns whether the database is trusted enough to sign.
        has_unsigned_events: Returns whether there are events that `file` should cover without delay.
        why: The current delivery error of each target.
    """

    checkpoints: CheckpointRepository
    anchoring: AnchorCursors
    requests: RequestRepository
    signer: Signer
    every_us: int
    words: CheckpointMessages
    record: Callable[[Event, tuple[OutboundMessage, ...]], object]
    file: CheckpointFile | None = None
    webhook: CheckpointWebhook | None = None
    is_open: Callable[[], bool] = lambda: True
    has_unsigned_events: Callable[[], bool] = lambda: False
    why: dict[str, Text] = field(default_factory=dict, init=False, repr=False, compare=False)
    _reported: set[str] = field(default_factory=set, init=False, repr=False, compare=False)
    _unposted: set[int] = field(default_factory=set, init=False, repr=False, compare=False)

    @property
    def periodic_jobs(self) -> tuple[Callable[[], bool | None], ...]:
        """The jobs for a `PeriodicTask`, separate so that one failure does not block the others."""
        return (self.sign_when_due, self.post_receipts, self.write_file, self.post)

    def sign_when_due(self) -> None:
        """Sign at the interval, or as soon as a request ends, to expose a backup in which it is still approved."""
        self.sign(0 if self.anchoring.has_unsigned_outcome() else self.every_us)
        if self.file and self.has_unsigned_events():
            self.sign_new_events()

    def sign_new_events(self) -> None:
        """Sign for the file, which exposes a restore. Only the first checkpoint of each interval is announced."""
        last = self.file.last() if self.file else None
        has_outcome = self.anchoring.has_unsigned_outcome()

        def announce(signed: SignedCheckpoint) -> tuple[OutboundMessage, ...]:
            is_first = last is None or last.checkpoint.at_us // self.every_us < signed.checkpoint.at_us // self.every_us
            return self.words.anchored(signed) if is_first or has_outcome else ()

        self._sign(announce, 0)

    def sign(self, every_us: int = 0) -> SignedCheckpoint | None:
        """Sign the ledger. Return None if signing is blocked or not yet due.

        Raises:
            LedgerIntegrityError: The ledger was altered. Each problem is recorded and announced once.
        """
        return self._sign(self.words.anchored, every_us)

    def _sign(
        self, announce: Callable[[SignedCheckpoint], Sequence[OutboundMessage]], every_us: int
    ) -> SignedCheckpoint | None:
        if not self.is_open():
            return None
        try:
            signed = self.checkpoints.sign(self.signer, announce, every_us)
        except LedgerIntegrityError as broken:
            self._report_broken(broken)
            raise
        if signed and self.webhook:
            self._unposted.add(signed.checkpoint.number)
        return signed

    def write_file(self) -> None:
        """Append the missing checkpoints. The file's last entry is the cursor, so two writers cannot disagree."""
        if self.file is None or not self.is_open():
            return
        try:
            if last := self.file.last():
                # A forged checkpoint with a high number would block all later ones.
                require_trusted_anchor(last, self.signer.keyring)
            while missing := self.checkpoints.since(last.checkpoint.number if last else 0):
                self.file.append(missing)
                last = missing[-1]
        except UserError as refused:
            self.why[FILE] = refused.text
            raise
        self.why.pop(FILE, None)

    def post(self) -> bool:
        """Send the next checkpoint to the webhook and return whether there was one.

        Checkpoints signed by this process are sent even if the database claims they were delivered.
        """
        if self.webhook is None:
            return False
        delivered = self.anchoring.cursor_if_due(WEBHOOK)
        if delivered is None:
            return False
        if self._unposted:
            delivered = min(delivered, min(self._unposted) - 1)
        waiting = self.checkpoints.since(delivered, 1)
        for signed in waiting:
            self._post(signed, self.webhook)
        self.why.pop(WEBHOOK, None)
        return bool(waiting)

    def _post(self, signed: SignedCheckpoint, webhook: CheckpointWebhook) -> None:
        try:
            webhook.post(signed)
        except UserError as refused:
            self.why[WEBHOOK] = refused.text
            self.anchoring.back_off(WEBHOOK)
            raise
        number = signed.checkpoint.number
        self.anchoring.mark_delivered(WEBHOOK, number)
        # Drop earlier ones too: any still listed were lost when a backup was restored.
        self._unposted.difference_update([unposted for unposted in self._unposted if unposted <= number])

    def post_receipts(self) -> None:
        """Post a proof in the thread of each finished destructive run, where it outlives the database."""
        _, head = self.anchoring.run_ends(_BEYOND_ANY_EVENT)
        after = self.anchoring.cursor_if_due(RECEIPTS, start=head)
        if after is None or after >= head:
            return
        ends, head = self.anchoring.run_ends(after)
        for end in ends:
            request = self._destructive(end.request_id)
            messages: tuple[OutboundMessage, ...] = ()
            if request:
                receipt = self._receipt(end.seq)
                if receipt is None:
                    return  # it cannot be signed yet
                messages = self.words.receipt(request, receipt)
            self.anchoring.mark_delivered(RECEIPTS, end.seq, messages)
        self.anchoring.mark_delivered(RECEIPTS, head)

    def _receipt(self, seq: int) -> Receipt | None:
        if receipt := self.checkpoints.receipt(seq):
            return receipt
        return self.checkpoints.receipt(seq) if self.sign() else None

    def _destructive(self, id_: str) -> Request | None:
        try:
            request = self.requests.get(id_)
        except CorruptRequestError:
            return None
        return request if request and request.plan.risk is Risk.DESTRUCTIVE else None

    def _report_broken(self, error: LedgerIntegrityError) -> None:
        if error.problem in self._reported:
            return
        event = Event(EventType.AUDIT_FOUND_BROKEN, "bot", outcome="broken", detail={"problem": error.problem})
        self.record(event, self.words.broken(error.text))
        self._reported.add(error.problem)
