"""Answer `audit` commands: authorize the caller, record the read, then query the ledger."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import tzinfo
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from bot.approvals.step_output import shows_failed_start
from bot.commands import policy
from bot.commands.policy import Rule
from bot.commands.syntax.parser import Command
from bot.core.action import Finding, Json, Report, Severity
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError, join_texts, suggest
from bot.core.identity import User
from bot.core.names import ClusterName
from bot.core.times.parsing import MAX_TIME_US, Calendar, format_iso_utc
from bot.ledger.checkpoint import SignedCheckpoint
from bot.ledger.holders import is_login, selectors_by_name, selectors_of
from bot.ledger.query import AuditQuery, Entry, LedgerReader, Page, ReadAccess
from bot.services.audit import chart_report
from bot.services.audit.action import ACTION
from bot.services.audit.args import HistoryArgs, ListArgs, RequestIdArg, ShowArgs, View
from bot.services.audit.filters import Caller, resolve_filters
from bot.services.audit.listing import (
    MAX_COUNT,
    DisplayContext,
    event_report,
    has_output,
    note_access_limit,
    note_hidden_clusters,
    page_report,
)
from bot.services.audit.permissions import ReadPermissions, may_read_history, resolve_access
from bot.services.audit.read_runs import EventRun, fetch_folded_page
from bot.services.audit.request_summary import Relatives, summary_report
from bot.services.audit.request_views import plan_report
from bot.services.audit.restrictions import ClusterAddress, find_traces, find_withheld
from bot.services.audit.steps import read_plans, requests_with_steps
from bot.services.audit.timeline import history_report
from bot.services.audit.trail import Trail

READING = Command(ACTION, ACTION.subcommands[0], ListArgs())
PAGE_SIZE = 10
MAX_HISTORY_EVENTS = 500


@dataclass(frozen=True)
class AuditSettings:
    """The configuration that `audit` needs.

    Attributes:
        people: Each person's accounts, by name.
        zone: The time zone for users who have none in Slack.
        channels: The channels where `--public` is allowed.
        addresses: The channels and nodes of each cluster.
        watched: The interval of each watched cluster, in microseconds.
    """

    clusters: frozenset[str] = frozenset()
    actions: frozenset[str] = frozenset()
    people: Mapping[str, frozenset[str]] = field(default_factory=dict)
    rights: ReadPermissions = field(default_factory=ReadPermissions)
    zone: str = "UTC"
    rules: Sequence[Rule] = ()
    channels: frozenset[str] = frozenset()
    nodes: frozenset[str] = frozenset()
    addresses: Mapping[str, ClusterAddress] = field(default_factory=dict)
    watched: Mapping[str, int] = field(default_factory=dict)


@dataclass(frozen=True)
class KnownFilterValues:
    """The valid filter values: everything in the configuration or in the ledger."""

    records: LedgerReader
    setting: AuditSettings

    def people(self) -> Mapping[str, frozenset[str]]:
        actors = self.records.known("actor")
        holders = self.records.holders(actors)
        people = {actor: frozenset({actor}) for actor in actors} | selectors_by_name(holders)
        for person, accounts in self.setting.people.items():
            if selectors := selectors_of(person, accounts, holders):
                people.pop(person, None)  # last, so that it also wins over a Slack name that differs only in case
                people[person] = selectors
        return people

    def accounts_of(self, who: User) -> frozenset[str]:
        """Return the selectors of the user's own events, which leave out the other holders of their logins."""
        accounts = self.setting.people.get(who.person, frozenset()) | {str(who.account)}
        logins = [actor for actor in self.records.known("actor") if is_login(actor)]
        return selectors_of(who.person, accounts, self.records.holders(logins) if logins else {})

    def actions(self) -> Collection[str]:
        return self.setting.actions | frozenset(self.records.known("action"))

    def clusters(self) -> Collection[str]:
        return self.setting.clusters | frozenset(self.records.known("cluster"))

    def outcomes(self) -> Collection[str]:
        return self.records.known("outcome")


@dataclass(frozen=True)
class RecentEvents:
    """Events, newest first, with the context needed to display them."""

    entries: tuple[Entry, ...]
    reader: DisplayContext


@dataclass(frozen=True)
class AuditService:
    """The read-only `audit` subcommands.

    Attributes:
        record: Appends an event to the ledger, or raises.
        require_ours: Raises if a channel is shared with another organization.
        verify: Verifies the whole ledger, also against the given checkpoints.
        why_no_charts: Why this installation cannot draw charts, if it cannot.
        audience: The channel in which the answers are posted; "" if only the caller sees them.
    """

    records: LedgerReader
    record: Callable[[Event], object]
    setting: AuditSettings
    now_us: Callable[[], int]
    require_ours: Callable[[str], None]
    verify: Callable[[tuple[SignedCheckpoint, ...]], Report]
    why_no_charts: Text | None = None
    audience: str = ""

    def for_command(self, command: Command, channel: str | None) -> AuditService:
        """Return the service for the command's audience. Raise `UserError` if `--public` is not allowed there."""
        if not command.args.public:
            return self
        self.require_channel(channel)
        return replace(self, audience=channel or "")

    def answer(self, command: Command, who: User, channel: str | None) -> Report:
        """Run a subcommand. Raise `UserError` if it is forbidden or invalid, or its subject does not exist."""
        if command.subcommand.change is not None:
            raise UserError(AT_SHELL)
        return self.for_command(command, channel)._answer(command, who, channel)

    def _answer(self, command: Command, who: User, channel: str | None) -> Report:
        caller = self.caller(who)
        match command.subcommand.name:
            case "list":
                report = self._list_events(command, who, caller)
            case "chart":
                report = self._chart(command, who, caller, channel)
            case "verify":
                self.record_read(who, "verify", None)
                report = self.verify(tuple(word.signed for word in command.args.checkpoints))
            case "show":
                report = _with_shell_hints(self._show_event(command.args, who, caller), who)
            case _:
                report = _with_shell_hints(self._show_request(command.args, who, caller), who)
        return replace(report, is_public=command.args.public)

    def recent(self, who: User, kinds: Collection[str], most: int, *, is_opened: bool) -> RecentEvents:
        """Return the newest events the user may read. Record the read if `is_opened`, but not on a refresh."""
        caller = self.caller(who)
        if is_opened:
            self.record_read(who, "home", None)
        page = self.records.page(AuditQuery(kinds=frozenset(kinds), reach=caller.reach), limit=most)
        return RecentEvents(page.entries, self._display(caller, page.entries))

    def forbidden_clusters(self, who: User, reading: Command = READING) -> Mapping[ClusterName, Text]:
        """Return the clusters hidden from the user in every subcommand, with the reasons. The audience may learn these."""
        withheld = self.withheld_clusters(reading)
        forbidden = policy.forbidden_clusters(who, reading, self.setting.rules, self.records.known("cluster"))
        return {name: why for name, why in forbidden.items() if name not in withheld}

    def withheld_clusters(self, reading: Command = READING) -> Mapping[ClusterName, Text]:
        """Return the restricted clusters that the audience may not see, whoever asks."""
        if not self.audience:
            return {}
        logged = self.records.known("cluster")
        return find_withheld(reading, self.audience, self.setting.rules, self.setting.addresses, logged)

    def note_hidden(self, report: Report, who: User, cluster: str, reading: Command = READING) -> Report:
        """Say what a query leaves out. `cluster` is its filter, or ""."""
        hidden = {name: why for name, why in self.forbidden_clusters(who, reading).items() if cluster in {"", name}}
        return note_hidden_clusters(report, hidden, withholds=not cluster and bool(self.withheld_clusters(reading)))

    def access_for(self, who: User, reading: Command = READING) -> ReadAccess:
        """Return the user's current read access. Raise `UserError` if they have none."""
        policy.authorize(who, reading, None, self.setting.rules)
        return self.caller(who, reading).reach

    def build_query(self, which: ListArgs, cluster: ClusterName | None, who: User) -> AuditQuery:
        """Turn filters into a query. Raise `UserError` for unknown or contradictory values."""
        return resolve_filters(which, cluster, self.caller(who), KnownFilterValues(self.records, self.setting))

    def require_channel(self, channel: str | None) -> None:
        """Raise `UserError` unless the ledger may be shown publicly in the channel."""
        if channel is None:
            raise UserError(NO_CHANNEL)
        if channel not in self.setting.channels:
            raise UserError(NOT_HERE)
        self.require_ours(channel)

    def caller(self, who: User, reading: Command = READING) -> Caller:
        """Return the user's accounts, calendar and access under the policies for the command `reading`."""
        values = KnownFilterValues(self.records, self.setting)
        accounts = values.accounts_of(who)
        scope = self.setting.rights.scope(who)
        withheld = self.withheld_clusters(reading)
        hidden = {*self.forbidden_clusters(who, reading), *withheld}
        access = resolve_access(scope, accounts, values.clusters(), hidden)
        if hidden:
            access = replace(access, traces=find_traces(hidden, self.setting.addresses, is_public=bool(self.audience)))
        return Caller(scope, accounts, access, Calendar.at(self.now_us(), self.zone(who)), withheld)

    def zone(self, who: User) -> tzinfo:
        for name in (who.zone, self.setting.zone):
            try:
                return ZoneInfo(name)
            except ZoneInfoNotFoundError, ValueError, OSError:
                continue
        return ZoneInfo("UTC")

    def _list_events(self, command: Command, who: User, caller: Caller) -> Report:
        which: ListArgs = command.args
        values = KnownFilterValues(self.records, self.setting)
        query = resolve_filters(which, command.cluster, caller, values)
        line = format_command(which, command.cluster, query)
        self.record_read(who, line, query.cluster or None)
        runs: list[EventRun] = []
        if line == ACTION.name and who.is_member:  # without a filter, and not at the shell
            page, runs = fetch_folded_page(self.records, query, before=which.before, after=which.after, rows=PAGE_SIZE)
        else:
            page = self.records.page(query, before=which.before, after=which.after, limit=PAGE_SIZE)
            runs = [(entry,) for entry in page.entries] if who.is_member else []
        is_first = which.before is None and which.after is None
        count = self._count(query, page) if is_first else None
        report = page_report(page, count, line, self._display(caller, page.entries), runs=runs)
        return self.note_hidden(note_access_limit(report, query), who, query.cluster)

    def _count(self, query: AuditQuery, page: Page) -> int:
        """Count the matches. After a truncated scan, count only those found rather than scan again."""
        is_all_there_is = page.older is None or page.looked_back_us is not None
        return len(page.entries) if is_all_there_is else self.records.count(query, MAX_COUNT)

    def _chart(self, command: Command, who: User, caller: Caller, channel: str | None) -> Report:
        which: ListArgs = command.args.list_args
        query = resolve_filters(which, command.cluster, caller, KnownFilterValues(self.records, self.setting))
        line = format_command(which, command.cluster, query, "audit chart")
        self.record_read(who, line, query.cluster or None)
        activity = self.records.activity(query, chart_report.MAX_EVENTS)
        reader = DisplayContext(caller.calendar.zone, {})
        chart = chart_report.chart_activity(activity, query, reader, self.now_us())
        report = note_access_limit(chart_report.build_report(chart, activity, reader), query)
        report = self.note_hidden(report, who, query.cluster)
        if chart is None:
            return report
        if self.why_no_charts:
            return replace(report, next=(_NO_CHART.format(why=self.why_no_charts),))
        if not who.is_member:  # at the server's shell
            return replace(report, next=(chart_report.AT_SHELL,))
        return chart_report.with_picture(report, chart, line, (channel or "") if which.public else "")

    def _show_event(self, args: ShowArgs, who: User, caller: Caller) -> Report:
        which = args.which
        if not which.isdecimal():
            return self._show_request(HistoryArgs(RequestIdArg(which), view=args.view), who, caller)
        entry = self.records.entry(int(which))
        self.record_read(who, f"show {which}", entry.cluster if entry else None)
        if entry is None:
            raise UserError(NO_SUCH_EVENT.format(seq=which))
        is_permitted = caller.reach.permits(entry) or self._took_part(entry, caller.reach)
        if not is_permitted or self._has_traces(entry, caller.reach):
            raise self._refusal(which, entry, who)
        reader = self._display(caller, [entry])
        printed = self.records.printed(entry)
        refusal = self._find_output_refusal(entry, who) if printed else None
        shown = None if refusal else printed
        report = event_report(entry, self.records.problem(entry), reader, shown, is_full=args.view is View.FULL)
        if refusal is None:
            return report
        return replace(report, findings=(*report.findings, Finding(Severity.NOTE, _OUTPUT_WITHHELD, refusal)))

    def _find_output_refusal(self, entry: Entry, who: User) -> Text | None:
        try:
            policy.require_logs(who, entry.cluster, self.setting.rules)
        except UserError as refused:
            return refused.text
        is_too_public = self.audience and not policy.are_logs_open(entry.cluster, self.setting.rules)
        return _OUTPUT_NOT_PUBLIC if is_too_public else None

    def _has_traces(self, entry: Entry, access: ReadAccess) -> bool:
        """Return whether the event concerns a hidden cluster. Only a query can tell."""
        if access.traces is None:
            return False
        query = AuditQuery(since_us=entry.at_us, until_us=entry.at_us + 1, reach=replace(access, is_all=True))
        page = self.records.page(query, after=entry.seq - 1, limit=1)
        return entry.seq not in {shown.seq for shown in page.entries}

    def _refusal(self, what: str, entry: Entry, who: User) -> UserError:
        private = replace(self, audience="").caller(who).reach
        if self.audience and private.permits(entry) and not self._has_traces(entry, private):
            return UserError(_NOT_PUBLIC.format(what=what))
        return UserError(NOT_YOURS.format(what=what))

    def _took_part(self, entry: Entry, access: ReadAccess) -> bool:
        """Return whether the event belongs to a request in which the caller took part."""
        if not entry.request_id or entry.cluster in access.but:
            return False
        return may_read_history(access, self.records.events(entry.request_id, MAX_HISTORY_EVENTS))

    def _show_request(self, args: HistoryArgs, who: User, caller: Caller) -> Report:
        id_ = args.id
        history = self.records.events(id_, MAX_HISTORY_EVENTS)
        self.record_read(who, f"request {id_}", history[0].cluster if history else None)
        if not history:
            raise UserError(NO_SUCH_REQUEST.format(id=id_))
        if not self._may_read(history, caller):
            raise self._refusal(id_, history[0], who)
        trail = Trail(id_, history, is_cut_short=len(history) == MAX_HISTORY_EVENTS)
        problems = self._find_problems(history)
        if args.view is View.FULL:
            return plan_report(trail, problems)
        if args.view is View.TIMELINE:
            reader = self._with_names(caller, history)
            return history_report(id_, history, problems, reader, is_cut_short=trail.is_cut_short)
        trail = replace(trail, failed_starts=self._find_failed_starts(trail))
        relatives = self._load_relatives(trail, caller)
        # Their steps are not shown here, and a large rollout has thousands.
        quoted = [entry for entry in relatives.events if "argv" not in entry.detail]
        problems |= self._find_problems(quoted)
        return summary_report(trail, relatives, problems, self._with_names(caller, [*history, *quoted]))

    def _may_read(self, history: Sequence[Entry], caller: Caller) -> bool:
        return may_read_history(caller.reach, history) and not self._has_traces(history[0], caller.reach)

    def _find_problems(self, entries: Sequence[Entry]) -> dict[int, str]:
        return {entry.seq: problem for entry in entries if (problem := self.records.problem(entry))}

    def _load_relatives(self, trail: Trail, caller: Caller) -> Relatives:
        if trail.plan and trail.plan.parent:
            rollout_id = trail.plan.parent.parent_id
            events = self.records.events(rollout_id, MAX_HISTORY_EVENTS)
            return Relatives(Trail(rollout_id, events) if self._may_read(events, caller) else None)
        if trail.plan and trail.plan.scope:
            runs = self.records.child_events(trail.id)
            children = [Trail(id_, events) for id_, events in runs.items() if self._may_read(events, caller)]
            return Relatives(children=children, hidden=len(runs) - len(children))
        return Relatives()

    def _find_failed_starts(self, trail: Trail) -> frozenset[int]:
        if trail.plan is None or trail.plan.action != "recover":
            return frozenset()
        ends = (entry for entry, _ in trail.steps if trail.has_succeeded(entry) and has_output(entry))
        return frozenset(entry.seq for entry in ends if shows_failed_start(self.records.printed(entry) or ""))

    def _display(self, caller: Caller, entries: Sequence[Entry]) -> DisplayContext:
        """Whoever may read a step's event may read its whole request, so its plan needs no further permission."""
        plans = read_plans(self.records.creations(requests_with_steps(entries)))
        return replace(self._with_names(caller, entries), plans=plans)

    def _with_names(self, caller: Caller, entries: Sequence[Entry]) -> DisplayContext:
        return DisplayContext(caller.calendar.zone, self.records.holders({entry.actor for entry in entries}))

    def record_read(self, who: User, what: str, cluster: str | None) -> None:
        """Record the query, never its results. If this fails, so does the read."""
        detail: dict[str, Json] = {"what": what, "name": who.name, "via": "slack"}
        self.record(Event(EventType.AUDIT_READ, str(who.account), cluster, "audit", outcome="answered", detail=detail))


def _with_shell_hints(report: Report, who: User) -> Report:
    """Spell out the buttons' commands for a terminal, which shows no buttons."""
    if who.is_member:
        return report
    hints = (join_texts((button.label, suggest(button.line)), ": ") for button in report.buttons)
    return replace(report, next=(*report.next, *hints))


def format_command(which: ListArgs, cluster: str | None, inquiry: AuditQuery, verb: str = "audit") -> str:
    """Format the query as a command line with absolute times, so that it can be repeated later."""
    words = [
        _format_filter(filter_.name, filter_.value)
        for filter_ in which.filters
        if filter_.name not in {"since", "until"}
    ]
    words += [f"cluster:{cluster}"] if cluster else []
    times = (("since", inquiry.since_us), ("until", inquiry.until_us))
    words += [f"{name}:{format_iso_utc(us)}" for name, us in times if us is not None and 0 < us < MAX_TIME_US]
    return " ".join([verb, *words, *(["--mine"] if which.mine else [])])


def _format_filter(name: str, value: str) -> str:
    return f'{name}:"{value}"' if " " in value and '"' not in value else f"{name}:{value}"


AT_SHELL = Text(
    "This command sends the file in Slack. From the shell, run pve-cluster-bot audit export --config F --to FILE"
)
NOT_HERE = Text(
    "Audit events can be posted only in the cluster and [audit] channels. Run the command there, or without --public."
)
NO_CHANNEL = Text("--public only works in a channel. Remove it.")
NO_SUCH_EVENT = Text("The audit log has no event {seq}. List recent events: {suggestion}").suggest("audit")
NO_SUCH_REQUEST = Text("The audit log has no request {id}. List requests: {suggestion}").suggest("audit what:request")
NOT_YOURS = Text("You are not allowed to read {what}. Access is set by [audit.reading] and [[policy]] in the config.")
_NOT_PUBLIC = Text(
    "Cannot post {what} here, because it concerns a restricted cluster. Run the command without --public.",
    code="audit.event-restricted",
)
_OUTPUT_WITHHELD = Text(
    "The step's output is not shown, because it needs the permission for `logs`", code="audit.output-withheld"
)
_OUTPUT_NOT_PUBLIC = Text("Run the command without --public.")
_NO_CHART = Text("No chart can be drawn: {why}")
