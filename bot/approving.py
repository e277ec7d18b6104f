"""Builds what asks, decides and runs requests, of the real parts. With wiring, the only place that knows them all."""

from __future__ import annotations

import os
import secrets
import socket
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Protocol

from sqlalchemy import Engine

from bot import policy, requests_action, seals, store, taking_out, wiring
from bot.action import Json, Report
from bot.answer import Answer
from bot.attempts import Attempts
from bot.audit.action import NAME as AUDIT
from bot.audit.answer import Audit
from bot.config import Config, secret
from bot.demand import Demand
from bot.desk import Clerk, Done
from bot.embedded import Embedded
from bot.enclosing import Makers
from bot.event import Event, Kind
from bot.follow import Follower
from bot.judge import Judge, WhoNow
from bot.lasting import Pace, Reminders
from bot.message import Asked
from bot.names import ClusterName
from bot.operators import TEAM, Operators
from bot.pause import Pause
from bot.people import Account, Who
from bot.redact import redacted
from bot.request import Request
from bot.requests_action import PutUp, Requests
from bot.rounds import Rounds
from bot.runner import Runner
from bot.slack.client import sync_client
from bot.slack.forms import is_whole
from bot.slack.notices import Notices
from bot.slack.parcels import Make
from bot.slack.people import SlackDirectory, Snapshot
from bot.steady import monotonic_us, now_us
from bot.sweep import Sweep
from bot.text import Language, Text
from bot.verification import Verifier
from bot.watch import EVERY_S, Watch
from bot.wiring import Connect
from bot.workflow import Cluster, Own, Workflow

Clock = Callable[[], int]
ALPHABET = "23456789abcdefghjkmnpqrstuvwxyz"  # none is mistaken for another when read aloud


@dataclass(frozen=True)
class Everybody:
    """People in Slack, and at the server's shell."""

    slack: SlackDirectory
    operators: Operators

    def who(self, account: Account) -> Who:
        return self.operators.who(account) if account.team == TEAM else self.slack.who(account)

    def who_now(self, account: Account) -> Who:
        return self.operators.who(account) if account.team == TEAM else self.slack.who_now(account)

    def look_up(self, workflow: Workflow, request: Request, accounts: Sequence[Account], glass_group: str) -> WhoNow:
        """Start uncached lookups of *accounts*, and of only those groups that a decision on *request* depends on."""
        plan = request.plan
        cluster = ClusterName(plan.cluster) if plan.cluster else None
        groups = request.demand.groups | (workflow.demand_now(plan) or request.demand).groups | {glass_group}
        groups |= policy.requester_groups(plan.action, plan.verb, cluster, workflow.rules)
        snapshot = Snapshot(self.slack, groups, fresh=True)
        snapshot.prefetch(account for account in accounts if account.team != TEAM)
        return lambda account: self.operators.who(account) if account.team == TEAM else snapshot.who(account)


class Dispatcher(Protocol):
    """Has every approved request run, now and after whatever happened."""

    def start(self) -> None: ...

    def wake(self) -> None:
        """Look now: something may have become due."""

    def amiss(self) -> Text | None:
        """Why no approved request is run now, or None."""

    def end(self) -> None:
        """Look no more, and wait for nothing; `close` follows."""

    def close(self) -> None:
        """Leave what runs to its node, and end."""


@dataclass(frozen=True)
class Approving:
    docket: store.SqlDocket
    cards: store.SqlCards
    judge: Judge
    clerk: Clerk
    dispatcher: Dispatcher
    sweep: Sweep
    watch: Rounds
    people: Everybody
    notices: Notices
    gate: store.Gate
    audit: Audit
    make: Make
    drafts: store.SqlDrafts

    def language_of(self, user: str) -> Language:
        """What a Slack user reads, as far as Slack says."""
        return self.people.slack.language_of(user)

    def ask(self, asked: Asked) -> Answer:
        """A read that a form wants to show: recorded like any other command."""
        self.judge.record(Event(Kind.COMMAND_RECEIVED, str(asked.account), detail=_received(asked)))
        done = self.clerk.do(asked)
        self.judge.record(done.event)
        return done.answer


@dataclass(frozen=True)
class Origin:
    """Where times, numbers, the docket and the judge come from."""

    now_us: Clock = now_us
    new_id: Callable[[], str] = field(default_factory=lambda: new_id)
    docket: Callable[..., store.SqlDocket] = store.SqlDocket
    judge: Callable[..., Judge] = Judge


def approving(
    config: Config,
    engine: Engine,
    clusters: Mapping[ClusterName, Cluster],
    workflow: Workflow,
    slack: SlackDirectory,
    origin: Origin | None = None,
) -> Approving:
    """Nothing is started yet."""
    made = origin or Origin()
    clock, glass, language = made.now_us, config.break_glass, config.slack.language
    people = Everybody(slack, Operators(config, language))
    notices = Notices(clock, language, glass.channel if glass else "", slack.remembered_language_of)
    gate = seals.gate(config, engine)
    docket = made.docket(engine, clock, _handing_over(engine), notices.ended, gate.require, stamp=seals.stamp(config))
    cards, pause = store.SqlCards(engine), Pause()
    glass_group, record = glass.group if glass else "", store.SqlLedger(engine, clock).record
    look_up = partial(people.look_up, workflow)
    judge = made.judge(
        docket, people, record, notices.alarm, glass_group, rules=workflow, channels=slack, look_up=look_up
    )
    audit = _audit(config, engine, workflow, slack, clock)
    exports = taking_out.exports(config, engine, audit, people.who_now, gate.require_now)
    workflow = own(workflow, Requests(docket, judge, put_up(cards, clock), workflow.rules), exports.answer)
    workflow = replace(workflow, carried_out={AUDIT: exports.carried_out})
    clerk = Clerk(workflow, people, slack, judge, clock, made.new_id, language, is_whole)
    follower = _follower(config, clusters, pause)
    runner = Runner(docket, workflow, people, notices.tell, follower, pause.sleep, owner(), glass_group, look_up)
    sweep = Sweep(docket, workflow, notices.remind, slack.called, cards.places)
    dispatcher = _dispatcher(docket, Attempts(runner.run, clock), sweep, pause)
    watch = _watching(config, docket, workflow, notices, clock, pause)
    make, drafts = Makers(exports.written).make, store.SqlDrafts(engine, clock)
    return Approving(docket, cards, judge, clerk, dispatcher, sweep, watch, people, notices, gate, audit, make, drafts)


def _audit(config: Config, engine: Engine, workflow: Workflow, slack: SlackDirectory, clock: Clock) -> Audit:
    setting, record = wiring.audit_setting(config, workflow), store.SqlLedger(engine, clock).record
    return Audit(store.SqlRecords(engine), record, setting, clock, slack.require_ours_now, verifying(config, engine))


def verifying(config: Config, engine: Engine) -> Callable[[], Report]:
    verifier = Verifier(engine.url.render_as_string(hide_password=False), partial(seals.trust, config))
    return lambda: verifier.verify().report


def _follower(config: Config, clusters: Mapping[ClusterName, Cluster], pause: Pause) -> Follower:
    hands = {name: cluster.hands for name, cluster in clusters.items() if cluster.hands}
    folder, language = config.folder, config.slack.language
    return Follower(hands, monotonic_us, pause.sleep, lambda one: secret(one, folder), language=language)


def _watching(
    config: Config, docket: store.SqlDocket, workflow: Workflow, notices: Notices, clock: Clock, pause: Pause
) -> Rounds:
    """Whether what was done still holds, and who is reminded of what lasts."""
    pace = Pace(config.reminders.first_h * 3600, config.reminders.then_every_h * 3600)
    reminders = Reminders(docket, workflow, notices.still, clock, pace, pause.sleep)
    return Rounds((Watch(docket, workflow, notices.tell, clock, pause.sleep).look, reminders.look), EVERY_S)


def _handing_over(engine: Engine) -> store.Approved:
    """What happens to a request in the transaction that approves it."""
    if engine.dialect.name == "sqlite":
        return lambda _connection, _request: None
    from bot.store.jobs import Jobs  # of the extra `postgres`

    return Jobs().approved


def _dispatcher(docket: store.SqlDocket, attempts: Attempts, sweep: Sweep, pause: Pause) -> Dispatcher:
    if docket.engine.dialect.name == "sqlite":
        return Embedded(docket, attempts, sweep.by_time, pause)
    from bot.procrastinated import Procrastinated  # of the extra `postgres`

    return Procrastinated(docket.engine, attempts, sweep.by_time, pause)


def do(config: Config, engine: Engine, asked: Asked, language: Language, connect: Connect | None = None) -> Done:
    """From the server's shell, beside a running bot: recorded, done, recorded again; only then is it shown."""
    ledger = store.SqlLedger(engine, now_us)
    docket = replace(outside_docket(config, engine), require=seals.gate(config, engine).require)
    ledger.record(Event(Kind.COMMAND_RECEIVED, str(asked.account), detail=_received(asked)))
    operators = Operators(config, language)
    outside = Outside(config)
    with wiring.clusters(config, connect) as known:
        workflow = wiring.workflow(config, known)
        alarm = lambda _request, _said: ()  # noqa: E731 - one use: no glass is broken at the shell
        judge = Judge(docket, operators, ledger.record, alarm, rules=workflow, channels=outside)
        setting = wiring.audit_setting(config, workflow)
        audit = Audit(
            store.SqlRecords(engine),
            ledger.record,
            setting,
            now_us,
            outside.require_ours_now,
            verifying(config, engine),
        )
        requests = Requests(docket, judge, put_up(store.SqlCards(engine), now_us), workflow.rules)
        workflow = own(workflow, requests, audit.answer)
        done = Clerk(workflow, operators, outside, judge, now_us, new_id, language, is_whole).do(asked)
    if done.filing is None:
        ledger.record(done.event)
    else:
        docket.file(done.filing, done.event)
    return done


def outside_docket(config: Config, engine: Engine) -> store.SqlDocket:
    """What is ended there is told in Slack by the bot that runs."""
    tidings = Notices(now_us, config.slack.language).ended
    return store.SqlDocket(engine, now_us, tidings=tidings, stamp=seals.stamp(config))


def own(workflow: Workflow, requests: Requests, audit: Own) -> Workflow:
    """With what is answered from the bot's own records."""
    answers: dict[str, Own] = {requests_action.NAME: requests.answer, AUDIT: audit}
    return replace(workflow, own={**answers, **workflow.own})


def put_up(cards: store.SqlCards, clock: Clock) -> PutUp:
    return lambda id_, place: cards.put_up(id_, place, now_us=clock())


@dataclass(frozen=True)
class Outside:
    """Asks Slack only when somebody must approve: reading at the shell needs no token."""

    config: Config

    def of(self, demand: Demand, channel: str) -> Sequence[Who]:
        return self._slack().of(demand, channel)

    def require_ours_now(self, channel: str) -> None:
        self._slack().require_ours_now(channel)

    def _slack(self) -> SlackDirectory:
        settings = wiring.slack_settings(self.config)
        return SlackDirectory(sync_client(settings), settings, now_us)


def _received(asked: Asked) -> dict[str, Json]:
    return {"key": asked.key, "line": redacted(asked.line), "via": asked.via}


def owner() -> str:
    return f"{socket.gethostname()}:{os.getpid()}:{secrets.token_hex(3)}"


def new_id() -> str:
    """Ten letters and digits: it names units on nodes, and people read it to each other."""
    return "".join(secrets.choice(ALPHABET) for _ in range(10))
