"""Keeps App Home true for those who look at it: drawn when they come, and anew when something happened."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from concurrent.futures import Executor, Future
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC
from typing import Any, Protocol
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

import structlog
from slack_bolt.async_app import AsyncApp
from slack_sdk.web.async_client import AsyncWebClient

from bot.core.i18n import Language, UserError
from bot.core.identity import Account, User
from bot.core.names import ClusterName
from bot.core.timeparse import Calendar
from bot.core.units import SECOND_US
from bot.slack.api.errors import CALL_ERRORS, parse_failure
from bot.slack.api.rate_limit import UpdateBudget
from bot.slack.views.home import render_home
from bot.slack.views.home_data import HomeData

log = structlog.get_logger()
POLL_S = 5.0
VISIT_TTL_US = 3600 * SECOND_US  # who comes back later is drawn for anew
REFRESH_INTERVAL_US = 5 * SECOND_US  # at most, for one person
SNAPSHOT_MAX_AGE_US = 120 * SECOND_US
TOO_MANY = 429
PAUSE_S = 30.0


class HomeSource(Protocol):
    """Called in worker threads."""

    def household(self, account: Account, *, is_opened: bool = False) -> HomeData: ...


@dataclass
class Visitor:
    """Somebody who may be looking. *shown*: what they see; *is_behind*: something happened since."""

    account: Account
    came_us: int
    drawn_us: int = 0
    shown: str = ""
    is_behind: bool = False
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)


@dataclass
class HomePublisher:
    """*changed*: another value whenever something happened. *look*: at a cluster, unless that was done a moment ago.

    Both take their time: *look* in a thread of *looks*, for a node that hangs holds one up for long.
    """

    client: AsyncWebClient
    steward: HomeSource
    changed: Callable[[], object]
    look: Callable[[ClusterName], None]
    looks: Executor
    now_us: Callable[[], int]
    language: Language = "en"
    news: asyncio.Event = field(default_factory=asyncio.Event)
    _visitors: dict[str, Visitor] = field(default_factory=dict)
    _looking: dict[ClusterName, Future[None]] = field(default_factory=dict)
    _seen: object = None

    def __post_init__(self) -> None:
        self._allowance = UpdateBudget(self.now_us)

    async def opened(self, account: Account) -> None:
        """They just came: what is known is shown at once, and what is old is looked at."""
        visitor = self._visitors[account.user] = Visitor(account, self.now_us())
        household = await self._refresh(visitor, is_opened=True)
        for health in household.healths:
            if health.sight is None or self.now_us() - health.sight.at_us > SNAPSHOT_MAX_AGE_US:
                self._start_health_check(health.cluster)

    async def run(self) -> None:
        """Until cancelled."""
        while True:
            self.news.clear()
            try:
                await self.catch_up()
            except Exception:  # a home that cannot be drawn ends nothing else
                log.exception("App Home stumbled")
            with suppress(TimeoutError):
                async with asyncio.timeout(POLL_S):
                    await self.news.wait()

    async def catch_up(self) -> None:
        """Once: draw anew for all who do not see what happened, as far as Slack takes it now; the others come next time."""
        await self._mark_stale()
        for visitor in sorted(self._visitors.values(), key=lambda one: one.drawn_us):  # who waits longest, first
            has_room = self._allowance.has_room_for_progress and not self._allowance.is_paused
            if has_room and visitor.is_behind and self.now_us() - visitor.drawn_us >= REFRESH_INTERVAL_US:
                await self._refresh(visitor)

    async def _mark_stale(self) -> None:
        now_us = self.now_us()
        self._visitors = {user: one for user, one in self._visitors.items() if now_us - one.came_us < VISIT_TTL_US}
        try:
            now = await asyncio.to_thread(self.changed) if self._visitors else self._seen
        except UserError as refused:
            log.warning("whether something happened cannot be read", why=str(refused))
            return
        if now != self._seen:
            self._seen = now
            for visitor in self._visitors.values():
                visitor.is_behind = True

    async def _refresh(self, visitor: Visitor, *, is_opened: bool = False) -> HomeData:
        """One after the other, so that the newer is what stays."""
        async with visitor.lock:
            visitor.is_behind = False
            household = await asyncio.to_thread(self.steward.household, visitor.account, is_opened=is_opened)
            language = household.who.language if household.who else self.language
            view = render_home(household, calendar_of(household.who, self.now_us()), language)
            shown = json.dumps(view)
            if is_opened or shown != visitor.shown:
                visitor.shown = shown if await self._publish(visitor, view) else ""
                visitor.is_behind |= not visitor.shown  # something may have happened meanwhile
            visitor.drawn_us = self.now_us()
            return household

    async def _publish(self, visitor: Visitor, view: dict[str, Any]) -> bool:
        self._allowance.record_call()
        try:
            await self.client.views_publish(user_id=visitor.account.user, view=view)
        except CALL_ERRORS as error:
            what = parse_failure(error)
            log.warning("App Home was not drawn", user=str(visitor.account), why=what.reason)
            if what.status == TOO_MANY:
                self._allowance.pause(what.retry_after_s or PAUSE_S)
            return False
        return True

    def _start_health_check(self, cluster: ClusterName) -> None:
        """One look at a time, however many come."""
        under_way = self._looking.get(cluster)
        if under_way is None or under_way.done():
            self._looking[cluster] = self.looks.submit(self._check_health, cluster)

    def _check_health(self, cluster: ClusterName) -> None:
        try:
            self.look(cluster)
        except UserError as refused:
            log.warning("a cluster was not looked at", cluster=cluster, why=str(refused))
        except Exception:
            log.exception("a look stumbled", cluster=cluster)


def calendar_of(who: User | None, now_us: int) -> Calendar:
    """As Slack says where they are."""
    try:
        return Calendar.at(now_us, ZoneInfo(who.zone if who and who.zone else "UTC"))
    except (ZoneInfoNotFoundError, ValueError, OSError):
        return Calendar.at(now_us, UTC)


def register_home_handler(app: AsyncApp, homes: HomePublisher) -> None:
    """Registered before the listener that ignores every other event."""

    @app.event("app_home_opened")
    async def opened(body: dict[str, Any], event: dict[str, Any]) -> None:
        if event.get("tab", "home") == "home":
            await homes.opened(Account(body.get("team_id") or "", event["user"], body.get("enterprise_id") or ""))
