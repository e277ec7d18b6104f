"""Posting and updating of request cards from the database. A card changes at most every two seconds."""

import asyncio
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import cast

import structlog
from slack_sdk.web.async_client import AsyncWebClient

from bot.approvals.delegate_views import screen_request
from bot.approvals.messages import REPLY_SUFFIX, OutboundMessage
from bot.approvals.offers import list_lapses_us, without_old_offers
from bot.approvals.own_guests import is_delegated
from bot.approvals.queue import Turn
from bot.approvals.repository import Card, CardRepository, CorruptRequestError, QueueEntry, RequestRepository
from bot.approvals.request import Request, State
from bot.core.action import Finding, Json, Severity
from bot.core.errors import BotError
from bot.core.i18n import Language, Text, UserError
from bot.core.identity import Account
from bot.core.units import SECOND_US
from bot.services.buttons import ButtonGate, Buttons
from bot.services.delegates.requests import screen_queue
from bot.services.periodic import ItemFailures
from bot.services.requests_command import PERSON
from bot.services.waits.status import QueueStatus, describe_turn
from bot.slack.api.errors import (
    CHANNEL_ERRORS,
    SET_ASIDE_AFTER,
    SHARED,
    PermanentError,
    RetryableError,
    retry_delay_s,
)
from bot.slack.api.rate_limit import BACKGROUND_MAX, COPY_MAX, RateLimits, UpdateBudget
from bot.slack.api.shared_channels import SharedChannelGuard
from bot.slack.outbound.button_screen import ButtonScreen
from bot.slack.outbound.delivery import send_message
from bot.slack.outbound.fallback import send_first_accepted
from bot.slack.outbound.queue_watch import QueueWatch
from bot.slack.views import block_kit
from bot.slack.views.answer_modal import build_modal
from bot.slack.views.block_kit import Object
from bot.slack.views.plain_forms import message_forms, view_forms
from bot.slack.views.request_card import RenderedCard, render_card

log = structlog.get_logger()
POLL_S = 0.5
MAX_CONCURRENT = 20
RECHECK_US = 60 * SECOND_US
_REPLY_RECHECK_US = 10 * RECHECK_US
# These cards can change while their request does not: what it waits for, and who settles an unknown outcome.
# A channel can also become shared.
RECHECKED = frozenset({State.PENDING, State.APPROVED, State.ACTIVE, State.INDETERMINATE})
_IN_PROGRESS = frozenset({State.RUNNING, State.ACTIVE})
POSTPONE_US, POSTPONE_COPY_US = 2 * SECOND_US, 10 * SECOND_US
INVITATION_S = 10  # between attempts in a channel that is closed to the bot
REPORT_AT_ATTEMPT = 4  # a transient error has lasted 15 s by then
REMEMBERED_MAX = 2_000
_TURN_COPY_MAX = 35  # between the budgets for progress and for decisions
_DELETED = "message_not_found"
_MODAL_GONE = frozenset({"not_found", "hash_conflict"})


@dataclass(frozen=True)
class _Sent:
    """The content this process last sent for a card. `version` is `Card.drawn` at that time."""

    version: int
    state: State
    content: int
    turn: Turn | None = field(default=None, compare=False)


class SharedChannelError(BotError):
    """The card's channel is shared with another organisation."""


@dataclass
class CardSync:
    """Keeps the cards in Slack in sync with their requests.

    A crash between posting and recording causes a duplicate. Only the second card is updated, but both have
    working buttons.

    Attributes:
        buttons: Decides each card's buttons. Without it, a request's own terms do, as for a shared card.
        png: Unused: `PlanFiles` sends diagrams on request.
        today: Returns a request with its current approval requirements. It may raise `UserError`.
        news: Set it to wake the loop.
        name_approvers: Names the people whose approval a request is waiting for.
        are_logs_open: Returns whether a cluster's cards may show step output.
        has_access: Returns whether an account may see all requests of a cluster. It may raise `UserError`.
        find_posted: Returns the outbox message that was posted in a channel at a ts.
    """

    cards: CardRepository
    requests: RequestRepository
    client: AsyncWebClient
    now_us: Callable[[], int]
    language: Language = "en"
    buttons: Buttons | None = None
    language_of: Callable[[str], Language] | None = None
    png: Callable[[str], bytes] | None = None
    today: Callable[[Request], Request] = lambda request: request
    news: asyncio.Event = field(default_factory=asyncio.Event)
    name_approvers: Callable[[Request], Text | None] = lambda _request: None
    are_logs_open: Callable[[str], bool] = lambda _cluster: True
    has_access: Callable[[Account, str], bool] = lambda _account, _cluster: False
    find_posted: Callable[[str, str], OutboundMessage | None] = lambda _channel, _ts: None
    failures: ItemFailures = field(default_factory=ItemFailures, init=False)
    _is_closed: bool = field(default=False, init=False)

    def __post_init__(self) -> None:
        self._sharing = SharedChannelGuard(self.client, self.now_us)
        self._budget = UpdateBudget(self.now_us)
        self._limits = RateLimits(self.now_us)
        self._queue = QueueWatch(self.requests)
        self._sent: dict[tuple[str, str], _Sent] = {}

    async def run(self) -> None:
        """Sync cards until closed or cancelled. Database errors are retried."""
        while not self._is_closed:
            self.news.clear()
            if not await self.sync_due():
                await self._wait_for_work()

    def close(self) -> None:
        """Stop taking new cards, and let those in flight be posted and recorded."""
        self._is_closed = True
        self.news.set()

    async def sync_due(self) -> bool:
        """Sync one batch of due cards. Return whether there were any."""
        try:
            due = await asyncio.to_thread(self._lease_due)
        except UserError as error:
            log.warning("failed to load due cards", reason=str(error))
            return False
        await asyncio.gather(*(self._try_sync(card) for card in due))
        return bool(due)

    def _lease_due(self) -> list[Card]:
        for card in self._queue.take_outdated(self.now_us()):
            self.cards.postpone(card, due_us=self.now_us())
        return self.cards.due(MAX_CONCURRENT, now_us=self.now_us())

    async def _wait_for_work(self) -> None:
        try:
            async with asyncio.timeout(POLL_S):
                await self.news.wait()
        except TimeoutError:
            pass

    async def _try_sync(self, card: Card) -> None:
        """Sync a card without raising, so that its failure does not affect the others."""
        try:
            await self._sync(card)
        except UserError as error:
            log.warning("failed to record a card", request_id=card.request_id, reason=str(error))
        except Exception as error:
            log.exception("failed to render a card", request_id=card.request_id)
            self.failures.record(card.request_id, retry_s=retry_delay_s(card.attempts))
            with suppress(UserError):
                await self._schedule_retry(card, type(error).__name__, retry_delay_s(card.attempts))
        else:
            self.failures.clear(card.request_id)

    async def _sync(self, card: Card) -> None:
        try:
            request = await asyncio.to_thread(self.requests.get, card.request_id)
        except CorruptRequestError as error:
            await self._schedule_retry(card, error.why, None)
            return
        if request is None:
            await self._schedule_retry(card, "no such request", None)
            return
        if card.place.endswith(REPLY_SUFFIX):
            await self._sync_reply(card, request)
            return
        if card.is_follower:
            await self._sync_follower(card, request)
            return
        turn = await asyncio.to_thread(self._queue.read_turn, request)
        try:
            try:
                await self._publish(card, request, await asyncio.to_thread(self._render, card, request), turn)
            except SharedChannelError:
                await self._withdraw(card)
                raise PermanentError(SHARED) from None
        except (RetryableError, PermanentError) as error:
            await self._handle_failure(card, request, error)

    async def _sync_follower(self, card: Card, request: Request) -> None:
        """Replace an outdated reply with the card. A modal that was closed, or shows something else, is left alone."""
        has_expired = any(at_us <= self.now_us() for at_us in list_lapses_us(request))
        if request.version > card.drawn or has_expired:
            if not await asyncio.to_thread(self._may_see, card, request):
                await self._schedule_retry(card, "no access", None)
                return
            try:
                card = await self._send(card, await asyncio.to_thread(self._render, card, request))
            except (RetryableError, PermanentError) as error:
                is_final = isinstance(error, PermanentError) or str(error) in _MODAL_GONE
                await self._retry_follower(card, is_final=is_final)
                return
        shown = replace(card, drawn=request.version)
        await asyncio.to_thread(self.cards.drawn, shown, now_us=self.now_us(), again_us=self._next_lapse_us(request))

    def _next_lapse_us(self, request: Request) -> int | None:
        return next((at_us for at_us in list_lapses_us(request) if at_us > self.now_us()), None)

    async def _sync_reply(self, card: Card, request: Request) -> None:
        """Take the changes that have lapsed off a report in the thread or in a direct message."""
        message = await asyncio.to_thread(self.find_posted, card.channel, card.ts)
        if message is None or self.buttons is None:  # the outbox may be about to record the delivery
            await self._retry_follower(card, is_final=card.attempts >= SET_ASIDE_AFTER)
            return
        screen = ButtonScreen(self.buttons, self.requests, self.now_us, self.language)
        screened = await asyncio.to_thread(screen.screen, message)
        blocks = screened.payload["blocks"]
        sent = _Sent(0, request.state, hash(repr(blocks)))
        if screened.has_lapsed and self._sent.get((card.channel, card.ts)) != sent:
            try:
                await self._sharing.require_internal(card.channel)
                await self._send(card, RenderedCard(str(message.payload["text"]), cast("list[Object]", blocks)))
            except (RetryableError, PermanentError) as error:
                await self._retry_follower(card, is_final=isinstance(error, PermanentError))
                return
            self._sent[card.channel, card.ts] = sent
        # A run that ends during this check leaves no mark on the card, so it is repeated now and then.
        again_us = screened.offers_end_us and min(screened.offers_end_us, self.now_us() + _REPLY_RECHECK_US)
        shown = replace(card, drawn=request.version)
        await asyncio.to_thread(self.cards.drawn, shown, now_us=self.now_us(), again_us=again_us)

    async def _retry_follower(self, card: Card, *, is_final: bool) -> None:
        wait_us = round(retry_delay_s(card.attempts) * SECOND_US)
        await asyncio.to_thread(self.cards.later, card, due_us=None if is_final else self.now_us() + wait_us)

    def _may_see(self, card: Card, request: Request) -> bool:
        """Check the reader's access, which requesting does not need. A delegate gets a screened card."""
        return is_delegated(request.plan) or self.has_access(_reader(card, request), request.cluster)

    async def _handle_failure(self, card: Card, request: Request, error: RetryableError | PermanentError) -> None:
        """Schedule the next attempt, and tell the requester about a card that could not be posted."""
        if str(error) == _DELETED and request.is_open and card.ts and not card.needs_repost:
            log.info("reposting a deleted card", request_id=card.request_id, place=card.place)
            await asyncio.to_thread(self.cards.repost, card.request_id, card.place, now_us=self.now_us())
            return
        is_main, user = not _is_copy(card, request), request.requester.user
        after_s, should_notify = None, True
        if isinstance(error, RetryableError):
            after_s = retry_delay_s(card.attempts, error.after_s)
            should_notify = is_main and card.attempts == REPORT_AT_ATTEMPT
        elif is_main and request.is_open and str(error) in CHANNEL_ERRORS:
            # Aligned, so that the cards of one channel share a conversations.info call.
            after_s = RECHECK_US / SECOND_US if card.ts else INVITATION_S - self.now_us() / SECOND_US % INVITATION_S
        if should_notify and (card.needs_repost or not card.ts) and PERSON.fullmatch(user):
            language = await asyncio.to_thread(self._language, user)
            notice = _not_posted(request, card.place, error, language, self.now_us())
            await asyncio.to_thread(self.cards.notify_once, notice)
        await self._schedule_retry(card, str(error), after_s)

    def _render(self, card: Card, request: Request) -> RenderedCard:
        gate = self._build_gate(card, request)
        queue = describe_turn(self.requests, self._queue.read_turns, request, partial(_may_name, card, request))
        with suppress(UserError):  # on failure, show the original approvers
            request = self.today(request)
        request = without_old_offers(request, self.now_us())
        shows_output = self.are_logs_open(request.cluster)
        if self._is_for_delegate(card, request):
            request = screen_request(request)
            queue = screen_queue(queue, request)
            shows_output = False
        return render_card(
            request,
            self.now_us(),
            self._language(card.reader),
            gate=gate,
            queue=queue,
            children=self.requests.children(request.id) if request.plan.scope else (),
            rollout_ahead=_rollout_to_stop(request, queue),
            approvers=self.name_approvers(request),
            shows_output=shows_output,
        )

    def _build_gate(self, card: Card, request: Request) -> ButtonGate:
        if self.buttons is None:
            return ButtonGate(at_us=self.now_us()).about(request)
        reader = _reader(card, request) if PERSON.fullmatch(card.reader) else None
        return self.buttons.gate_for_account(reader, self.now_us()).about(request)

    def _is_for_delegate(self, card: Card, request: Request) -> bool:
        if not is_delegated(request.plan) or not _is_copy(card, request):
            return False
        return not self.has_access(_reader(card, request), request.cluster)

    def _language(self, place: str) -> Language:
        """Return the recipient's language for a direct message, otherwise the configured one."""
        is_persons = PERSON.fullmatch(place)
        return self.language_of(place) if is_persons and self.language_of else self.language

    async def _publish(self, card: Card, request: Request, rendered: RenderedCard, turn: Turn | None) -> None:
        is_new, content = card.needs_repost or not card.ts, hash(repr(rendered))
        await self._require_internal(card.place, now=is_new)
        sent = self._sent.get((card.channel, card.ts))
        if is_new:
            old, card = card, await self._send(replace(card, channel="", ts="", drawn=0), rendered)
            if old.ts:
                with suppress(RetryableError):  # its buttons still act on the same request
                    await self._replace_with_notice(old, MOVED)
        elif sent != _Sent(card.drawn, request.state, content) or self._should_probe(card, request):
            if not self._has_room(card, request, sent, turn):
                wait_us = POSTPONE_COPY_US if _is_copy(card, request) else POSTPONE_US
                await asyncio.to_thread(self.cards.postpone, card, due_us=self.now_us() + wait_us)
                return
            self._sent.pop((card.channel, card.ts), None)  # a call that fails may still have changed the message
            await self._send(card, rendered)
        await self._record(replace(card, drawn=request.version), request, content, turn)

    def _should_probe(self, card: Card, request: Request) -> bool:
        """Return whether to send an unchanged card, since only a failed update reveals that it was deleted.

        A rollout's card holds its Stop button and may not change for days. A cluster has few active rollouts.
        """
        is_idle = request.state is State.ACTIVE and card.drawn == request.version
        return is_idle and not _is_copy(card, request) and self._budget.is_below(BACKGROUND_MAX)

    def _has_room(self, card: Card, request: Request, sent: _Sent | None, turn: Turn | None) -> bool:
        """Share chat.update by priority. A vote or a new state on the channel's card is never held back."""
        is_running = request.state in _IN_PROGRESS
        if card.drawn == request.version and request.is_open:
            if sent and sent.turn != turn:  # the progress of the change ahead must not keep it off this card
                return self._budget.is_below(_TURN_COPY_MAX if _is_copy(card, request) else COPY_MAX)
            return self._budget.is_below(BACKGROUND_MAX)
        if _is_copy(card, request):
            return self._budget.is_below(BACKGROUND_MAX if is_running else COPY_MAX)
        is_progress = is_running and sent is not None and sent.state is request.state
        return self._budget.has_room_for_progress or not is_progress

    async def _send(self, card: Card, rendered: RenderedCard) -> Card:
        """Post or update the card, in a simpler form if Slack rejects its blocks."""
        language = await asyncio.to_thread(self._language, card.reader)
        if card.is_modal:
            forms = view_forms(build_modal(rendered.blocks, language), language)
            return await send_first_accepted(forms, partial(self._update_modal, card), is_repeated=False)
        note = _WITHOUT_BUTTONS.render(language)
        forms = message_forms({"blocks": [*rendered.blocks], "text": rendered.text}, is_update=bool(card.ts), note=note)
        return await send_first_accepted(forms, partial(self._call, card), is_repeated=card.attempts >= SET_ASIDE_AFTER)

    async def _call(self, card: Card, message: Mapping[str, Json]) -> Card:
        if card.ts:
            with self._limits.calling("chat.update"):
                self._budget.record_call()
                await send_message(self.client, "chat.update", message, channel=card.channel, ts=card.ts)
            return card
        with self._limits.calling("chat.postMessage", card.place):
            answer = await send_message(self.client, "chat.postMessage", message, channel=card.place)
        return replace(card, channel=str(answer["channel"]), ts=str(answer["ts"]))

    async def _update_modal(self, card: Card, view: Mapping[str, Json]) -> Card:
        """With the hash of its last content, Slack refuses to update a modal that has changed since."""
        with self._limits.calling("views.update"):
            answer = await self.client.views_update(view_id=card.channel, hash=card.ts, view=dict(view))
        return replace(card, ts=str(answer["view"]["hash"]))

    async def _record(self, card: Card, request: Request, content: int, turn: Turn | None) -> None:
        self._sent[card.channel, card.ts] = _Sent(card.drawn, request.state, content, turn)
        self._queue.remember(card, request, turn, self.now_us())
        if len(self._sent) > REMEMBERED_MAX:
            del self._sent[next(iter(self._sent))]
        may_await_agent = request.state is State.RUNNING and request.plan.subcommand == "snapshot"
        again_us = self.now_us() + RECHECK_US if may_await_agent or request.state in RECHECKED else None
        again_us = again_us or self._next_lapse_us(request)
        await asyncio.to_thread(self.cards.drawn, card, now_us=self.now_us(), again_us=again_us)

    async def _require_internal(self, place: str, *, now: bool) -> None:
        if await self._sharing.is_shared(place, now=now):
            raise SharedChannelError

    async def _withdraw(self, card: Card) -> None:
        """Blank a card whose channel became externally shared after it was posted."""
        if card.ts:
            await self._replace_with_notice(card, WITHDRAWN)

    async def _replace_with_notice(self, card: Card, text: Text) -> None:
        """Replace a posted card with a notice. It is no error if the message was deleted."""
        language = await asyncio.to_thread(self._language, card.place)
        (notice,) = block_kit.finding(
            Finding(Severity.NOTE, text.format(id=card.request_id).with_code("request.card-replaced")), language
        )
        self._sent.pop((card.channel, card.ts), None)
        with suppress(PermanentError):
            await self._send(card, RenderedCard(block_kit.escape(notice.text), [notice.block]))

    async def _schedule_retry(self, card: Card, why: str, after_s: float | None) -> None:
        log.warning("failed to post a card", request_id=card.request_id, place=card.place, reason=why)
        due_us = None if after_s is None else self.now_us() + round(after_s * SECOND_US)
        await asyncio.to_thread(self.cards.later, card, due_us=due_us)


def _is_copy(card: Card, request: Request) -> bool:
    """Return whether the card is one person's copy, not the one in the request's channel."""
    return card.place != request.channel and PERSON.fullmatch(card.reader) is not None


def _reader(card: Card, request: Request) -> Account:
    return replace(request.requester, user=card.reader)


def _may_name(card: Card, request: Request, other: Request) -> bool:
    """Return whether the card's readers may see another request of the cluster."""
    if not request.requirements.seen_by or card.place == other.channel:
        return True
    if card.reader == request.requester.user:  # requesting takes no right to see requests, but confirming does
        return request.requirements.needs_only_requester or other.person == request.person
    return _is_copy(card, request)


def _rollout_to_stop(request: Request, queue: QueueStatus) -> Request | None:
    """Return the rollout ahead, unless the request is an ordinary one that may never be approved."""
    is_offered = request.state is State.APPROVED or QueueEntry.of(request).is_urgent
    return queue.ahead[0].rollout if queue.ahead and is_offered else None


def _not_posted(
    request: Request, place: str, error: RetryableError | PermanentError, language: Language, at_us: int
) -> OutboundMessage:
    """Tell the requester: in the request's channel where that is possible, otherwise in a direct message."""
    user, why = request.requester.user, str(error)
    if isinstance(error, RetryableError):
        fix = RETRYING
    elif PERSON.fullmatch(place):
        fix = OPEN_IT
    else:
        fix = ALLOW_POSTS if why.startswith("restricted_action") else _POSTING_FIXES.get(why, OPEN_IT)
    link = f"<@{place}>" if PERSON.fullmatch(place) else f"<#{place}>"
    text = NOT_POSTED.format(id=request.id, place=link, why=IS_SHARED if why == SHARED else why, fix=fix).render(
        language
    )
    if why == SHARED:
        return OutboundMessage("message", user, {"text": text}, at_us)
    return OutboundMessage("ephemeral", f"{request.channel}/{user}", {"text": text}, at_us)


_WITHOUT_BUTTONS = Text("⚠️ Slack rejected this card's buttons. Open the request in the bot's Home tab.")
MOVED = Text("Request {id} was reposted. Use the newer card.")
WITHDRAWN = Text(
    "Request {id} is no longer shown here because this channel is shared with another organization. Run "
    "{suggestion} in a direct message."
).suggest("requests {id}")


NOT_POSTED = Text("The card of request {id} could not be sent to {place} ({why}). {fix}")
IS_SHARED = Text("shared with another organisation")
RETRYING = Text("The bot retries until Slack accepts it")
OPEN_IT = Text("Approvers can find the request in the bot's Home tab")
INVITE = Text("Add the bot to that channel with /invite, and the card will follow")
UNARCHIVE = Text("Unarchive the channel, and the card will follow")
ALLOW_POSTS = Text("Ask a Slack admin to let the bot post there, and the card will follow")
_POSTING_FIXES = {"not_in_channel": INVITE, "channel_not_found": INVITE, "is_archived": UNARCHIVE}
