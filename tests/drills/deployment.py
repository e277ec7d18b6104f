"""The bot of a drill: the real services on a real database, with the buttons read from its Slack messages."""

import json
import re
import sqlite3
from contextlib import closing
from dataclasses import replace
from functools import cache
from itertools import count
from pathlib import Path

from bot.app.factories.approvals import _with_overview, card_poster, with_local_handlers, with_snoozes
from bot.app.factories.base import _rule, all_actions
from bot.app.factories.health_watch import build_monitor
from bot.approvals.messages import InboundCommand
from bot.approvals.queue import find_runnable
from bot.approvals.request import BUSY, Progress
from bot.cli.init import config_file, template
from bot.cluster.health.evidence import ORDER
from bot.commands.replies.help import with_help
from bot.core.names import ClusterName
from bot.core.units import MINUTE_US
from bot.services.audit.service import AuditService, AuditSettings
from bot.services.execution.runner import Runner
from bot.services.execution.steps import StepRunner
from bot.services.history.service import HistoryService
from bot.services.monitoring.health_monitor import WatchSettings
from bot.services.overview.hourly_facts import HourlyFacts, load_hourly_facts
from bot.services.overview.service import OverviewService
from bot.services.requests_command import RequestsHandler
from bot.services.waits.status import load_status
from bot.slack.outbound.incidents import render_incident
from bot.slack.views.block_kit import COMMAND_ACTION_ID, FORM_ACTION_ID
from bot.slack.views.home_data import HomeLoader
from bot.slack.views.request_card import render_card
from bot.store import SqlCards, SqlRecords, SqlSnapshotRepository
from bot.store.admin.recover import close_open_requests
from bot.store.repositories.hourly_facts import SqlHourlyFacts
from tests.drills.database import empty_database
from tests.drills.people import (
    CLOSED_TO_OTHERS,
    EVERYONE,
    GLASS_GROUP,
    OPERATORS,
    REQUESTER,
    build_delegations,
    channel_of,
)
from tests.drills.workspace import Workspace
from tests.support.in_process import ACTIONS, OPT_IN_RULES
from tests.support.rollout_harness import CHANNEL, CLUSTER, People, RolloutHarness

_NEW_NAME = ClusterName("renamed")
_SUBMITTED_AS_IS = ("guest reboot ", "guest shutdown ")  # their forms only offer --force
_ABOUT_THE_BOT = {"ack", "snooze", "history", "requests", "audit", "help"}


class Deployment(RolloutHarness):
    """Only one exists at a time, because all share a database.

    `observer` provides `held`, `sleep`, `before_step`, `check_overlaps`, `within_step`, `after_run` and `on_result`.
    """

    actions = with_help(all_actions() | ACTIONS)

    def __init__(self, site, observer):
        self.engine = empty_database()
        self.clock = site.clock
        self.nodes = site.ssh
        self.bmcs = site.bmcs
        self.rules = _init_rules() if site.has_init_policy else OPT_IN_RULES
        self.delegations = build_delegations(site.features)
        if self.delegations:
            self.rules += CLOSED_TO_OTHERS
        self.protected = frozenset()
        self.people = People(*(EVERYONE if self.delegations else OPERATORS))
        self.workspace = Workspace()
        self._numbers = count(1)
        self._observer = observer
        self._alerts = {}
        self.restart()

    def restart(self, rules=None):
        """Start a new process, which has only the database and the messages in Slack."""
        self._observer.held.kill_workers()
        super().restart(rules)
        bot = self.bot
        processor = with_snoozes(bot.handler.workflow, self.engine, self.clock, None)
        self._monitor = build_monitor(
            bot.runner.workflow.clusters,
            self.rules,
            bot.requests,
            SqlSnapshotRepository(self.engine, self.clock),
            watched={self.cluster_name: WatchSettings(CHANNEL, every_s=1)},
            notify=self._post_alert,
            heartbeats={},  # a drill chooses the times of the polls
            without_refused=processor.without_refused_summary_buttons,
        )
        hourly_facts = SqlHourlyFacts(self.engine, self.clock)
        self._overview = OverviewService(processor, self._monitor, hourly_facts, {self.cluster_name: MINUTE_US})
        handler = replace(bot.handler, workflow=processor)
        self.bot = replace(bot, handler=handler, runner=_observe(bot.runner, self._observer))
        self._add_views(_with_overview(processor, lambda: self._overview))

    def _add_views(self, processor):
        """Add what only people's presses need: break-glass, the commands about the bot itself, Home and Slack."""
        bot = self.bot
        approvals = replace(bot.approvals, glass_group=GLASS_GROUP)
        settings = AuditSettings(frozenset(processor.clusters), frozenset(processor.actions), rules=self.rules)
        audit = AuditService(
            SqlRecords(self.engine), approvals.record, settings, self.clock, self.people.require_internal, verify=None
        )
        post_card = card_poster(SqlCards(self.engine), self.clock)
        requests = RequestsHandler(bot.requests, approvals, post_card, self.rules, {}, self.delegations)
        workflow = with_local_handlers(processor, requests, HistoryService(audit, None, lambda: workflow).answer)
        self.full_handler = replace(bot.handler, workflow=workflow, approvals=approvals, new_id=lambda: "unfiled")
        self.home_loader = HomeLoader(
            workflow,
            bot.requests,
            self._monitor.snapshots,
            audit,
            self.people.who,
            approvals.load_break_glass_policy,
            overview=self._overview,
        )
        self.workspace.connect(self.full_handler, self.engine, self.clock)

    def receive_messages(self):
        """Let the bot post and update what is due, and return all messages but the alerts."""
        self.workspace.receive()
        return list(self.workspace.messages.values())

    def dispatch(self):
        """Leave the held runs to their own threads."""
        tried = set()
        while due := self.find_due(tried):
            tried.add(due[0])
            self.bot.runner.run(due[0])
            self._observer.after_run()

    def find_due(self, resting=()):
        requests = self.bot.requests
        due = find_runnable(requests.line(), requests.clock_us(), self._observer.held.ids, resting)
        return [entry.id for entry in due]

    def render_card(self, request):
        queue = load_status(self.bot.requests, request, lambda _other: True)
        return render_card(request, self.clock(), "en", queue=queue).blocks

    def rename(self):
        """Give the cluster another name in the config, or its first one again. `serve` refuses that for a locked one."""
        if not self.bot.requests.find(BUSY):
            self.renamed_to = None if self.renamed_to else _NEW_NAME
            self._alerts.clear()
            self.restart()

    def back_up(self):
        self._backup = sqlite3.connect(":memory:")
        with closing(self.engine.raw_connection()) as connection:
            connection.driver_connection.backup(self._backup)

    def restore(self):
        with closing(self.engine.raw_connection()) as connection, closing(self._backup):
            self._backup.backup(connection.driver_connection)
        close_open_requests(self.bot.requests, "os/root")
        self._alerts.clear()
        self.restart()

    def send(self, line, user=REQUESTER):
        """Return the answer to a command, and the ID of the request that it created, if any."""
        handled = self._handle(self.bot.handler, line, user)
        if handled.filing is None:
            return handled.answer, None
        self.bot.requests.file(handled.filing, handled.event)
        return handled.answer, handled.filing.request.id

    def ask(self, line):
        """Return the answer to a command, without filing its request. Only here does `status` add the slow checks."""
        return self._handle(self.full_handler, line, REQUESTER).answer

    def _handle(self, handler, line, user):
        command = InboundCommand(self._new_id(), line, user.account, "slack", self.clock(), channel_of(user))
        handled = handler.handle(command)
        assert handled.event.kind != "command.failed", f"`{line}` crashed"
        return handled

    def refresh_hourly_facts(self):
        for refresh in self._overview.list_due_refreshes().values():
            refresh()

    def home(self):
        """Return the Home tab's report on the cluster."""
        return self._overview.stored_report([self.cluster_name], self._overview.permissions_of(REQUESTER))

    def watch_level(self):
        """Return the worst that the last poll and the hourly read have found."""
        snapshot = self._monitor.snapshots.last()[self.cluster_name]
        hourly = load_hourly_facts(self._overview.hourly_facts, self.clock()).get(self.cluster_name, HourlyFacts())
        results = [*snapshot.verdicts.values(), *snapshot.troubles, *snapshot.quiet_faults, *hourly.findings]
        return min((result.level for result in results), key=ORDER.index)

    def poll(self):
        """Run the health watch once, and return the blocks of the open alerts."""
        self._monitor.watch(self.cluster_name)
        assert not self._monitor.why
        return [render_incident(self.cluster_name, incident, "en") for incident in self.open_incidents]

    @property
    def open_incidents(self):
        return [incident for incident in self._alerts.values() if incident.over_us is None]

    def _post_alert(self, _channel, _cluster, incident):
        for ts in incident.earlier:
            self._alerts.pop(ts, None)
        ts = incident.ts or self._new_id()
        self._alerts[ts] = incident
        return ts


def without_cluster(line):
    return re.sub(rf" --cluster ({CLUSTER}|{_NEW_NAME})", "", line)


def is_submitted_as_is(form_line):
    return form_line.startswith(_SUBMITTED_AS_IS)


def find_buttons(blocks):
    """Return the command lines of the buttons in Block Kit blocks."""
    lines = []

    def visit(element):
        if element.get("type") != "button":
            return
        action_id = element["action_id"]
        is_complete_form = action_id.startswith(FORM_ACTION_ID) and is_submitted_as_is(element["value"])
        if is_complete_form or action_id.startswith((COMMAND_ACTION_ID, "turn/")):
            lines.append(without_cluster(element["value"]))

    json.loads(json.dumps(blocks), object_hook=visit)
    return [line for line in dict.fromkeys(lines) if line.split()[0] not in _ABOUT_THE_BOT]


def find_request_buttons(blocks):
    """Return the action ID and request ID of each button that stops or settles a request."""
    buttons = []

    def visit(element):
        if element.get("action_id") in {"stop", "cannot_tell"}:
            buttons.append((element["action_id"], element["value"].split()[0]))

    json.loads(json.dumps(blocks), object_hook=visit)
    return buttons


@cache
def _init_rules():
    config = template.render("lab", '{ name = "pve01", host = "192.0.2.1" }')
    return tuple(map(_rule, config_file.validate(Path("config.toml"), config).policy))


def _observe(runner, observer):
    def tell(request, report):
        observer.on_result(request, report)
        return runner.render_result(request, report)

    class ObservedSteps(StepRunner):
        def _run_step(self, request, number):
            observer.before_step(request, number)
            return super()._run_step(request, number)

        def _record_start(self, request, number):
            started = super()._record_start(request, number)
            if started.steps[number].progress is Progress.STARTED:  # a Stop prevents that
                observer.check_overlaps(request, number)
            return started

        def _end_step(self, request, ended):
            observer.within_step()
            return super()._end_step(request, ended)

    class ObservedRunner(Runner):
        def _build_step_runner(self, before):
            return ObservedSteps(**vars(super()._build_step_runner(before)))

    return ObservedRunner(
        runner.requests,
        runner.workflow,
        runner.users,
        tell,
        replace(runner.step_monitor, sleep=observer.sleep),
        observer.sleep,
        runner.owner,
        fresh=runner.fresh,
        build_support=runner.build_support,
    )
