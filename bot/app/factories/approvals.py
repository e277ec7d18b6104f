"""Build the services that create, approve and run requests."""

import os
import secrets
import socket
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Protocol

from sqlalchemy import Engine

from bot import store
from bot.app.factories import attachments, base, signing
from bot.app.factories.attachments import AttachmentBuilder
from bot.app.factories.people import SHELL_TEAM, ShellDirectory
from bot.app.factories.snoozes import build_snooze_handler
from bot.app.verify_ledger import HOW_TO_PROVE, NO_CHECKPOINTS, Verifier
from bot.approvals.messages import InboundCommand
from bot.approvals.request import Request
from bot.approvals.requirements import ApprovalRequirements
from bot.commands import policy
from bot.commands.cluster import Cluster
from bot.commands.pipeline import LocalHandler
from bot.commands.processor import CommandProcessor
from bot.commands.request_history import RequestHistory
from bot.commands.result import Response
from bot.commands.rollout import schedule as rollout_schedule
from bot.commands.syntax.parser import Command
from bot.config.loader import Config, resolve_secret
from bot.connectors.bmc.client import ClusterBmcs
from bot.connectors.charts.renderer import why_unavailable
from bot.core.action import Json, Report
from bot.core.events import Event, EventType
from bot.core.guest_profile import GuestProfile
from bot.core.i18n import Language, Text
from bot.core.identity import Account, User
from bot.core.names import ClusterName
from bot.core.output.redact import redact
from bot.ledger.checkpoint import SignedCheckpoint
from bot.services import requests_command, rollouts
from bot.services.approval_service import ApprovalService, UserLookup
from bot.services.audit.action import NAME as AUDIT
from bot.services.audit.service import AuditService
from bot.services.backup_records import with_backup_records
from bot.services.clock import monotonic_us, now_us
from bot.services.command_handler import CommandHandler
from bot.services.command_intake import HandledCommand, store_handled
from bot.services.delegates.history import DelegateHistory
from bot.services.execution import resumption
from bot.services.execution.cluster_support import support_for
from bot.services.execution.local_dispatcher import LocalDispatcher
from bot.services.execution.retry import RetryScheduler
from bot.services.execution.runner import Runner
from bot.services.execution.step_monitor import StepMonitor
from bot.services.history.action import NAME as HISTORY
from bot.services.history.service import HistoryService
from bot.services.lapsed_requests import LapsedRequests
from bot.services.lost_steps import LostSteps
from bot.services.monitoring import guest_profiles
from bot.services.monitoring.post_run import INTERVAL_S, DriftCheck, Reminders, ReminderSchedule
from bot.services.monitoring.snoozes import ACK, SNOOZE
from bot.services.overview.action import ACTION as _OVERVIEW
from bot.services.periodic import InterruptibleSleep, ParallelTask, PeriodicTask
from bot.services.request_history import StoredRequestHistory
from bot.services.request_timers import RequestTimers
from bot.services.requests_command import CardPoster, RequestsHandler
from bot.services.sharing import ReportSharing
from bot.services.task_dismissals import DismissalHandler, with_dismissals
from bot.services.typed_messages import ThreadClusters
from bot.slack.outbound.notices import RequestNotices
from bot.slack.views.modals import fits_in_modal

if TYPE_CHECKING:
    from bot.services.overview.service import OverviewService
    from bot.slack.api.directory import SlackDirectory
    from bot.slack.outbound.uploads import FileGenerator

Clock = Callable[[], int]
ID_ALPHABET = "23456789abcdefghjkmnpqrstuvwxyz"  # no easily confused characters


@dataclass(frozen=True)
class CombinedDirectory:
    """User lookup across Slack and the server's shell."""

    slack: SlackDirectory
    operators: ShellDirectory

    def who(self, account: Account) -> User:
        return self.operators.who(account) if account.team == SHELL_TEAM else self.slack.who(account)

    def look_up_user(self, account: Account) -> User:
        return self.operators.who(account) if account.team == SHELL_TEAM else self.slack.look_up_user(account)

    def look_up(
        self, workflow: CommandProcessor, request: Request, accounts: Sequence[Account], glass_group: str
    ) -> UserLookup:
        """Start uncached lookups of `accounts` and of the groups that a decision on `request` depends on."""
        plan = request.plan
        cluster = ClusterName(plan.cluster) if plan.cluster else None
        groups = (
            request.requirements.groups
            | (workflow.current_requirements(plan) or request.requirements).groups
            | {glass_group}
        )
        groups |= policy.requester_groups(plan.action, plan.subcommand, cluster, workflow.rules)
        slack_user = self.slack.start_lookups((account for account in accounts if account.team != SHELL_TEAM), groups)
        return lambda account: self.operators.who(account) if account.team == SHELL_TEAM else slack_user(account)


class Dispatcher(Protocol):
    """A background task that runs approved requests, including those interrupted by a crash."""

    def start(self) -> None: ...

    def wake(self) -> None:
        """Check for due work now."""

    def health_error(self) -> Text | None:
        """Return why the dispatcher is unhealthy, or None."""

    def end(self) -> None:
        """Stop taking work, without blocking. `close` must follow."""

    def close(self) -> None:
        """Shut down, leaving running steps to their nodes."""


@dataclass(frozen=True)
class ApprovalServices:
    requests: store.SqlRequestRepository
    cards: store.SqlCards
    approvals: ApprovalService
    handler: CommandHandler
    dispatcher: Dispatcher
    sweep: RequestTimers
    watch: PeriodicTask
    users: CombinedDirectory
    notices: RequestNotices
    gate: store.RestoreGate
    audit: AuditService
    make: FileGenerator
    drafts: store.SqlDrafts
    lost_steps: PeriodicTask
    rollouts: PeriodicTask | None = None
    name_approvers: Callable[[Request], Text | None] = lambda _request: None
    overview: OverviewService | None = None
    read_deferred: Callable[[str], Report] | None = None

    def language_of(self, user: str) -> Language:
        """Return a Slack user's language, as far as it is known."""
        return self.users.slack.language_of(user)

    def ask(self, asked: InboundCommand) -> Response:
        """Run a read for a form, and record it like any other command."""
        self.approvals.record(Event(EventType.COMMAND_RECEIVED, str(asked.account), detail=_received_detail(asked)))
        done = self.handler.handle(asked)
        self.approvals.record(done.event)
        return done.answer


@dataclass(frozen=True)
class Dependencies:
    """The replaceable clock, ID generator, repository factory and approval service factory."""

    now_us: Clock = now_us
    new_id: Callable[[], str] = field(default_factory=lambda: new_request_id)
    requests: Callable[..., store.SqlRequestRepository] = store.SqlRequestRepository
    approvals: Callable[..., ApprovalService] = ApprovalService


def build_approval_services(
    config: Config,
    engine: Engine,
    clusters: Mapping[ClusterName, Cluster],
    build_processor: Callable[[RequestHistory], CommandProcessor],
    slack: SlackDirectory,
    origin: Dependencies | None,
) -> ApprovalServices:
    """Build the services without starting them."""
    from bot.app.factories.overview import build_overview
    from bot.app.factories.overview_posts import build_overview_posts
    from bot.slack.api.awaited_approvers import AwaitedApprovers  # deferred for faster startup

    dependencies = origin or Dependencies()
    clock, glass, language = dependencies.now_us, config.break_glass, config.slack.language
    people = CombinedDirectory(slack, ShellDirectory(config, language))
    notices = RequestNotices(clock, language, glass.channel if glass else "", slack.remembered_language_of)
    gate = signing.build_restore_gate(config, engine)
    repository = dependencies.requests(
        engine,
        clock,
        _approval_hook(engine),
        notices.ended,
        gate.require,
        stamp=signing.build_row_mac(config),
        build_rollout_notices=notices.rollout_ended,
    )
    workflow = with_polled_guests(build_processor(StoredRequestHistory(repository)), engine, clock)
    cards, pause = store.SqlCards(engine), InterruptibleSleep()
    glass_group, record = glass.group if glass else "", store.SqlLedger(engine, clock).record
    look_up = partial(people.look_up, workflow)
    awaited = AwaitedApprovers(slack, cards.places, workflow)
    approval_service = dependencies.approvals(
        repository,
        people,
        record,
        notices.alarm,
        glass_group,
        rules=workflow,
        channels=slack,
        look_up=look_up,
        glass_window_s=glass.window_min * 60 if glass else 0,
        awaited=awaited.recipients,
        remind=notices.remind,
        explain=notices.explained,
        lost_steps=LostSteps(repository, workflow),
    )
    audit = _build_audit_service(config, engine, workflow, slack, clock)
    exports = attachments.build_export_service(config, engine, audit, people.look_up_user, gate.require_now)
    history = HistoryService(audit, exports, lambda: workflow)
    workflow = with_local_handlers(
        workflow,
        RequestsHandler(
            repository,
            approval_service,
            card_poster(cards, clock),
            workflow.rules,
            audit.setting.people,
            workflow.delegations,
        ),
        history.answer,
    )
    workflow = replace(
        with_snoozes(workflow, engine, clock, config),
        local_executors={AUDIT: exports.execute, HISTORY: history.execute},
    )
    overview = build_overview(config, engine, workflow, repository, clock) if _has_overview(workflow) else None
    render_overview = None
    if overview:
        workflow = _with_overview(workflow, lambda: overview)
        render_overview = build_overview_posts(config, overview, clock).render_shared
    share = ReportSharing(workflow, store.SqlOutbox(engine).shareable, slack.require_internal, render_overview).share
    snapshots = store.SqlSnapshotRepository(engine, clock)
    threads = ThreadClusters(_list_alerted(config), snapshots.states, cards.find_cluster, store.SqlOutbox(engine))
    handler = CommandHandler(
        workflow,
        people,
        slack,
        approval_service,
        clock,
        dependencies.new_id,
        language,
        fits_in_modal,
        share,
        digest_reads=config.audit.digest_reads,
        find_topic=threads.find,
    )
    step_monitor = _build_step_monitor(config, clusters, pause)
    runner = Runner(
        repository,
        workflow,
        people,
        notices.tell,
        step_monitor,
        pause.sleep,
        new_worker_id(),
        glass_group,
        look_up,
        build_support=support_for(workflow),
    )
    has_alert = partial(_has_alert, snapshots)
    timers = RequestTimers(
        repository,
        workflow,
        notices.remind,
        slack.called,
        cards.places,
        has_alert=has_alert,
        awaited=awaited.recipients,
    )
    dispatcher = _build_dispatcher(repository, RetryScheduler(runner.run_in_turn, clock), timers, pause)
    lapsed = LapsedRequests(repository, workflow, people, look_up, glass_group, gate.is_open)
    post_run = _build_review_task(config, lapsed, repository, workflow, notices, clock, pause)
    make, drafts = AttachmentBuilder(history.write_files).make, store.SqlDrafts(engine, clock)
    lost_step_watch = resumption.LostStepWatch(repository, step_monitor)
    return ApprovalServices(
        repository,
        cards,
        approval_service,
        handler,
        dispatcher,
        timers,
        post_run,
        people,
        notices,
        gate,
        audit,
        make,
        drafts,
        ParallelTask(lost_step_watch.jobs_by_request, resumption.INTERVAL_S, resumption.MAX_THREADS),
        _build_rollout_task(runner, notices, dependencies.new_id, dispatcher),
        awaited.describe,
        overview,
        history.read_deferred,
    )


def _list_alerted(config: Config) -> dict[str, list[ClusterName]]:
    """Map each channel that receives alerts to the clusters that post alerts or cards there."""
    alerted: dict[str, list[ClusterName]] = {
        table.watch_channel: [] for table in config.clusters.values() if table.watch
    }
    for name, table in config.clusters.items():
        for channel in alerted.keys() & {table.watch_channel, *table.channels}:
            alerted[channel].append(ClusterName(name))
    return alerted


def _has_alert(snapshots: store.SqlSnapshotRepository, cluster: str) -> bool:
    try:
        return bool(snapshots.open_issues(cluster))
    except ValueError, TypeError, KeyError:  # the health watch reports an unreadable state
        return False


def _build_rollout_task(
    runner: Runner, notices: RequestNotices, new_id: Callable[[], str], dispatcher: Dispatcher
) -> PeriodicTask:
    """Give rollouts their own threads, since planning a node must not delay timers, requests or other clusters."""
    service = rollouts.RolloutService(
        runner.requests,
        runner.workflow,
        runner.users,
        new_id,
        notices.rollout_rechecked,
        runner.look_up,
        runner.fresh,
        dispatcher.wake,
        calendar=rollout_schedule,
    )
    return ParallelTask(service.jobs_by_cluster, rollouts.INTERVAL_S, rollouts.MAX_THREADS, failures=service.failures)


def _build_audit_service(
    config: Config, engine: Engine, processor: CommandProcessor, slack: SlackDirectory, clock: Clock
) -> AuditService:
    setting, record = base.audit_settings(config, processor), store.SqlLedger(engine, clock).record
    return AuditService(
        store.SqlRecords(engine),
        record,
        setting,
        clock,
        slack.require_internal,
        build_verifier(config, engine),
        why_unavailable(),
    )


def build_verifier(config: Config, engine: Engine) -> Callable[[tuple[SignedCheckpoint, ...]], Report]:
    verifier = Verifier(engine.url.render_as_string(hide_password=False), partial(signing.load_trust, config))
    return lambda given: verifier.verify(given).report(HOW_TO_PROVE if config.audit.key else NO_CHECKPOINTS)


def _build_step_monitor(
    config: Config, clusters: Mapping[ClusterName, Cluster], pause: InterruptibleSleep
) -> StepMonitor:
    executors = {name: cluster.executor for name, cluster in clusters.items() if cluster.executor}
    folder, language = config.folder, config.slack.language
    bmcs = {name: cluster.bmcs for name, cluster in clusters.items() if cluster.bmcs}
    return StepMonitor(
        executors,
        monotonic_us,
        pause.sleep,
        lambda reference: resolve_secret(reference, folder),
        language=language,
        bmcs=bmcs,
    )


def _build_review_task(
    config: Config,
    lapsed: LapsedRequests,
    repository: store.SqlRequestRepository,
    processor: CommandProcessor,
    notices: RequestNotices,
    clock: Clock,
    pause: InterruptibleSleep,
) -> PeriodicTask:
    """Build the task for lapsed requests, drift checks and reminders."""
    schedule = ReminderSchedule(config.reminders.first_h * 3600, config.reminders.then_every_h * 3600)
    reminders = Reminders(repository, processor, notices.still, clock, schedule, pause.sleep)
    drift = DriftCheck(repository, processor, notices.tell, clock, pause.sleep)
    return PeriodicTask((lapsed.end_lapsed, drift.check_all, reminders.check_all), INTERVAL_S)


def _approval_hook(engine: Engine) -> store.ApprovalHook:
    """Return the hook that runs in the approving transaction. On PostgreSQL it queues the job."""
    if engine.dialect.name == "sqlite":
        return lambda _connection, _request: None
    from bot.store.repositories.jobs import JobQueue  # needs the `postgres` extra

    return JobQueue().on_approved


def _build_dispatcher(
    repository: store.SqlRequestRepository, attempts: RetryScheduler, timers: RequestTimers, pause: InterruptibleSleep
) -> Dispatcher:
    if repository.engine.dialect.name == "sqlite":
        return LocalDispatcher(repository, attempts, timers.fire_due_timers, pause)
    from bot.app.postgres_dispatcher import PostgresDispatcher  # needs the `postgres` extra

    return PostgresDispatcher(repository.engine, attempts, timers.fire_due_timers, pause)


def run_shell_command(
    config: Config,
    engine: Engine,
    asked: InboundCommand,
    language: Language,
    *,
    wrap: Callable[[CommandProcessor], CommandProcessor] | None = None,
) -> HandledCommand:
    """Run a command from the shell, recording its arrival and its result before returning."""
    ledger = store.SqlLedger(engine, now_us)
    repository = replace(
        build_shell_repository(config, engine), require=signing.build_restore_gate(config, engine).require
    )
    ledger.record(Event(EventType.COMMAND_RECEIVED, str(asked.account), detail=_received_detail(asked)))
    operators = ShellDirectory(config, language)
    approvers = LazyApproverDirectory(config)
    with base.open_clusters(config) as known:
        for cluster in known.values():
            if isinstance(cluster.bmcs, ClusterBmcs):
                cluster.bmcs.await_next_read()
        processor = base.build_processor(config, known, StoredRequestHistory(repository))
        processor = with_polled_guests(processor, engine, now_us)
        alarm = lambda _request, _said: ()  # noqa: E731 - the shell has no break-glass
        approval_service = ApprovalService(
            repository, operators, ledger.record, alarm, rules=processor, channels=approvers
        )
        setting = base.audit_settings(config, processor)
        audit = AuditService(
            store.SqlRecords(engine),
            ledger.record,
            setting,
            now_us,
            approvers.require_internal,
            build_verifier(config, engine),
            why_unavailable(),
        )
        requests = RequestsHandler(
            repository,
            approval_service,
            card_poster(store.SqlCards(engine), now_us),
            processor.rules,
            audit.setting.people,
        )
        processor = with_local_handlers(processor, requests, HistoryService(audit, None, lambda: processor).answer)
        processor = with_snoozes(processor, engine, now_us, config)
        if _has_overview(processor):
            processor = _with_overview(processor, partial(_build_shell_overview, config, engine, processor, repository))
        processor = wrap(processor) if wrap else processor
        handler = CommandHandler(
            processor,
            operators,
            approvers,
            approval_service,
            now_us,
            new_request_id,
            language,
            fits_in_modal,
            digest_reads=config.audit.digest_reads,
            slack_glass_group=config.break_glass.group if config.break_glass else "",
        )
        done = handler.handle(asked)

    def record(handled: HandledCommand) -> None:
        if handled.filing is None:
            ledger.record(handled.event)
        else:
            repository.file(handled.filing, handled.event)

    return store_handled(done, record, handler.show_duplicate)


def build_shell_repository(config: Config, engine: Engine) -> store.SqlRequestRepository:
    """Build a repository for the CLI. The running bot delivers the Slack notices that it queues."""
    notices = RequestNotices(now_us, config.slack.language)
    return store.SqlRequestRepository(
        engine,
        now_us,
        build_notices=notices.ended,
        stamp=signing.build_row_mac(config),
        build_rollout_notices=notices.rollout_ended,
    )


def with_local_handlers(workflow: CommandProcessor, requests: RequestsHandler, audit: LocalHandler) -> CommandProcessor:
    """Add the commands that are answered from the bot's own database."""
    history = DelegateHistory(workflow, requests.requests, audit).answer
    answers: dict[str, LocalHandler] = {requests_command.NAME: requests.answer, AUDIT: audit, HISTORY: history}
    return replace(workflow, local_handlers={**answers, **workflow.local_handlers})


def with_polled_guests(workflow: CommandProcessor, engine: Engine, clock: Clock) -> CommandProcessor:
    """Give commands what the health watch has last seen of the guests and their backups."""
    snapshots = store.SqlSnapshotRepository(engine, clock)

    def load(name: str) -> dict[int, GuestProfile]:
        snapshot = snapshots.last().get(name)
        if snapshot is None or clock() - snapshot.at_us > guest_profiles.MAX_AGE_US:
            return {}
        return guest_profiles.decode_profiles(snapshot.guest_profiles)

    def load_frozen(name: str) -> set[int]:
        snapshot = snapshots.last().get(name)
        return snapshot.frozen_guests if snapshot else set()

    clusters = {
        name: replace(each, load_profiles=partial(load, name), load_frozen=partial(load_frozen, name))
        for name, each in workflow.clusters.items()
    }
    return replace(workflow, clusters=with_backup_records(clusters, snapshots))


def with_snoozes(workflow: CommandProcessor, engine: Engine, clock: Clock, config: Config | None) -> CommandProcessor:
    """Add `snooze`, `ack`, the dismissals and their marks in reports. `config` has the channels for announcements."""
    handler = build_snooze_handler(workflow, engine, clock, config)
    dismissals = DismissalHandler(workflow, handler.snoozes, clock)
    return replace(
        workflow,
        clusters=with_dismissals(workflow.clusters, handler.snoozes),
        local_handlers={
            SNOOZE: handler.answer,
            ACK: handler.answer,
            "tasks dismiss": dismissals.answer,
            "guests dismiss": dismissals.dismiss_guests,
            **workflow.local_handlers,
        },
        mark_snoozes=handler.mark,
    )


def _has_overview(processor: CommandProcessor) -> bool:
    return processor.actions.get(_OVERVIEW.name) is _OVERVIEW


def _with_overview(processor: CommandProcessor, service: Callable[[], OverviewService]) -> CommandProcessor:
    def answer(command: Command, who: User, channel: str | None) -> Report:
        return service().answer(command, who, channel)

    handlers = {_OVERVIEW.name: answer, **processor.local_handlers}
    return replace(
        processor,
        local_handlers=handlers,
        complete_report=lambda *arguments: service().complete_report(*arguments),
        known_guests=lambda cluster: service().known_guests(cluster),
        known_silent=lambda cluster: service().known_silent(cluster),
    )


def _build_shell_overview(
    config: Config, engine: Engine, processor: CommandProcessor, requests: store.SqlRequestRepository
) -> OverviewService:
    from bot.app.factories.overview import build_overview  # deferred for faster startup

    return build_overview(config, engine, processor, requests)


def card_poster(cards: store.SqlCards, clock: Clock) -> CardPoster:
    return lambda id_, place: cards.repost(id_, place, now_us=clock())


@dataclass(frozen=True)
class LazyApproverDirectory:
    """A directory that contacts Slack only when approvers are needed, so that shell reads need no token."""

    config: Config

    def of(self, requirements: ApprovalRequirements, channel: str) -> Sequence[User]:
        return self._slack().of(requirements, channel)

    def require_internal(self, channel: str) -> None:
        self._slack().require_internal(channel)

    def _slack(self) -> SlackDirectory:
        from bot.slack.api.client import sync_client  # deferred for faster startup
        from bot.slack.api.directory import SlackDirectory

        settings = base.slack_settings(self.config)
        return SlackDirectory(sync_client(settings), settings, now_us)


def _received_detail(asked: InboundCommand) -> dict[str, Json]:
    return {"key": asked.key, "line": redact(asked.line), "via": asked.via}


def new_worker_id() -> str:
    return f"{socket.gethostname()}:{os.getpid()}:{secrets.token_hex(3)}"


def new_request_id() -> str:
    """Generate a ten-character ID that is valid in systemd unit names and easy to read aloud."""
    return "".join(secrets.choice(ID_ALPHABET) for _ in range(10))
