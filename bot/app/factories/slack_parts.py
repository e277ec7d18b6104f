"""Build the parts that talk to Slack: the handlers of commands, buttons and forms, the cards and App Home."""

from concurrent.futures import Executor
from functools import partial

from slack_bolt.async_app import AsyncApp
from slack_sdk.web.async_client import AsyncWebClient
from sqlalchemy import Engine

from bot import store
from bot.app.factories.approvals import ApprovalServices
from bot.app.factories.snoozes import build_snooze_handler
from bot.app.health import BackgroundServices
from bot.commands import policy
from bot.connectors.charts.renderer import ChartRenderer
from bot.core.i18n import Language
from bot.core.names import ClusterName
from bot.core.units import MINUTE_US
from bot.services.approval_service import CurrentPolicyView
from bot.services.clock import now_us
from bot.services.delegates.requests import has_access
from bot.slack.handlers.app_home import HomePublisher, register_home_handler
from bot.slack.handlers.buttons import ButtonHandler, register_button_handlers
from bot.slack.handlers.command_form import CommandFormHandler, register_form_handlers
from bot.slack.handlers.commands import CommandReceiver
from bot.slack.handlers.conf_editor import ConfEditor, register_editor_handlers
from bot.slack.handlers.dry_run import DryRunDetails, register_dry_run_handler
from bot.slack.handlers.guest_search import register_search_handler
from bot.slack.handlers.listeners import register_command_handlers
from bot.slack.handlers.messages import MessageHandler, register_message_handlers
from bot.slack.handlers.selftest import SelfTest, register_selftest_handler
from bot.slack.handlers.wizard.controller import Wizard
from bot.slack.handlers.wizard.listeners import register_wizard_handlers
from bot.slack.outbound.button_screen import ButtonScreen
from bot.slack.outbound.card_sync import CardSync
from bot.slack.outbound.deferred_reports import fill_deferred
from bot.slack.outbound.delivery import OutboxSender
from bot.slack.views.home_data import HomeLoader


def build_button_screen(services: ApprovalServices) -> ButtonScreen:
    return ButtonScreen(services.handler.buttons, services.requests, now_us, services.handler.language)


def build_delivery(outbox: store.SqlOutbox, services: ApprovalServices, client: AsyncWebClient) -> OutboxSender:
    fill = None
    if services.read_deferred:
        fill = partial(fill_deferred, read=services.read_deferred)
    return OutboxSender(
        outbox,
        client,
        now_us,
        services.cards,
        services.make,
        fill_deferred=fill,
        screen=build_button_screen(services).apply,
    )


def build_card_sync(services: ApprovalServices, client: AsyncWebClient, language: Language) -> CardSync:
    workflow = services.handler.workflow
    current_policy = CurrentPolicyView(services.users.who, workflow)
    return CardSync(
        services.cards,
        services.requests,
        client,
        now_us,
        language,
        services.handler.buttons,
        services.language_of,
        today=current_policy.of,
        name_approvers=services.name_approvers,
        are_logs_open=partial(policy.are_logs_open, rules=workflow.rules),
        has_access=lambda account, cluster: has_access(workflow, services.users.who(account), cluster),
        find_posted=store.SqlOutbox(services.requests.engine).find_posted,
    )


def build_app_home(
    engine: Engine,
    services: ApprovalServices,
    background: BackgroundServices,
    client: AsyncWebClient,
    refresh_pool: Executor,
) -> HomePublisher:
    snapshots = store.SqlSnapshotRepository(engine, now_us)
    overview = services.overview
    loader = HomeLoader(
        services.handler.workflow,
        services.requests,
        snapshots,
        services.audit,
        services.users.who,
        services.approvals.load_break_glass_policy,
        overview=overview,
    )

    def changed() -> object:
        return snapshots.changed(), now_us() // MINUTE_US  # an observation also becomes stale without any event

    def refresh(name: ClusterName) -> None:
        background.health_monitor.refresh(name)
        if overview and name not in overview.watched:  # a background task refreshes the watched clusters
            overview.refresh_hourly_facts(name)

    return HomePublisher(client, loader, changed, refresh, refresh_pool, now_us, services.handler.language)


def register_handlers(
    app: AsyncApp, services: ApprovalServices, homes: HomePublisher, receiver: CommandReceiver
) -> None:
    """Register the Slack handlers for App Home, messages, commands, buttons and forms."""
    workflow = services.handler.workflow
    who = services.users.who
    engine = services.requests.engine

    wizard = Wizard(app, receiver, services.ask, services.drafts, workflow, who)
    editor = ConfEditor(app, receiver, workflow, who)
    command_form = CommandFormHandler(app, receiver, workflow, who, build_snooze_handler(workflow, engine, now_us))

    def has_form(line: str) -> bool:
        return any(form.has_form(line, "") for form in (wizard, editor, command_form))

    buttons = ButtonHandler(
        app,
        receiver,
        services.requests,
        who,
        services.approvals,
        (wizard.open, editor.open, command_form.open),
        ChartRenderer().png,
        has_form=has_form,
        reset_home=homes.reset,
    )
    dry_runs = DryRunDetails(workflow, who, store.SqlOutbox(engine).dry_run)

    register_home_handler(app, homes)
    register_message_handlers(MessageHandler(app, receiver, who))
    register_button_handlers(buttons)
    register_dry_run_handler(app, receiver, dry_runs)
    if services.overview:
        register_search_handler(app, services.overview, who)
    register_editor_handlers(editor)
    register_form_handlers(command_form)
    register_wizard_handlers(wizard)
    register_selftest_handler(app, receiver)
    selftest = SelfTest(app, receiver, workflow, who, homes)
    register_command_handlers(app, receiver, *(form.on_command for form in (editor, command_form, wizard, selftest)))
