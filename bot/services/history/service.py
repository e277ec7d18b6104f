"""Answer `history` commands with the permissions of `audit`, and export their rows."""

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC
from pathlib import Path
from typing import Any, NamedTuple, cast

from bot.commands import policy
from bot.commands.processor import CommandProcessor
from bot.commands.result import LocalChange
from bot.commands.syntax.parser import Command
from bot.config.private_files import write_private
from bot.core.action import Cell, Finding, Json, Report, Severity
from bot.core.attachments import Attachment, NavButton
from bot.core.guest_selector import AMBIGUOUS
from bot.core.i18n import Text, UserError, join_texts, suggest, verbatim
from bot.core.identity import Account, User
from bot.core.names import ClusterName, abbreviate
from bot.core.plan import Plan
from bot.core.times.parsing import format_iso_utc
from bot.ledger.history import HistoryPage, HistoryQuery
from bot.ledger.outside_history import OutsideQuery
from bot.services.audit.args import ListArgs
from bot.services.audit.export_plan import MAX_EVENTS, ExportFacts
from bot.services.audit.export_scope import describe_omissions
from bot.services.audit.export_service import ExportService, decode_query, encode_query, export_event, export_report
from bot.services.audit.listing import NOTHING as NO_EVENTS
from bot.services.audit.listing import DisplayContext
from bot.services.audit.service import PAGE_SIZE, AuditService, KnownFilterValues
from bot.services.history import outside_rows
from bot.services.history import rows as history_rows
from bot.services.history import task_rows as history_task_rows
from bot.services.history.action import ACTION, NAME, NOTHING, OUTSIDE_OPTION, Cursor, PageArgs, SearchArgs, Selector
from bot.services.history.filters import HistorySearch, resolve_search
from bot.services.history.outside import OutsideHistory
from bot.services.history.outside_coverage import WatchSettings
from bot.services.history.outside_filters import decode_outside, encode_outside
from bot.services.history.outside_notes import describe_coverage
from bot.services.history.tasks import (
    NO_TASKS,
    SHELL_HINT,
    read_tasks,
    readable_clusters,
    task_clusters,
    why_no_tasks,
    with_namesake_node,
)

_READING = Command(ACTION, ACTION.subcommands[0], PageArgs())
_EXPORT_PAGES = 50  # an export may search as much as this many pages
_OUTSIDE_KEY = "outside"


class _Export(NamedTuple):
    """`option` selects the same kind of rows in the shell."""

    who: User
    query: HistoryQuery
    rows: int
    headline: Text
    lines: Iterable[str]
    option: str = ""
    gaps: Sequence[Finding] = ()


@dataclass(frozen=True)
class HistoryService:
    """The `history` command.

    Attributes:
        exports: The service behind `audit export`; None at the shell, where files are not sent to Slack.
        processor: Returns the processor that this service is part of, for its clusters and their guests.
    """

    audit: AuditService
    exports: ExportService | None
    processor: Callable[[], CommandProcessor]

    def answer(self, command: Command, who: User, channel: str | None) -> Report | LocalChange:
        """Answer `history`, or pass `audit` on. Raise `UserError` if the command is forbidden or invalid."""
        if command.action.name != NAME:
            return self._answer_audit(command, who, channel)
        if command.subcommand.change is not None and self.exports is None:
            raise UserError(AT_SHELL)
        service = replace(self, audit=self.audit.for_command(command, channel))
        return service._answer_history(command, who)

    def _answer_history(self, command: Command, who: User) -> Report | LocalChange:
        search = self._search_with_names(command.args, command.cluster, who)
        if command.subcommand.change is not None:
            return self._propose(search, who, self.audit.audience)
        if search.outside:
            report = self._list_outside(search, search.outside, command.args, who)
        else:
            report = self._list(search, command.args, who)
        report = self.audit.note_hidden(report, who, search.query.audit.cluster, _READING)
        return replace(report, is_public=command.args.public)

    def recent(
        self, who: User, limit: int, *, is_opened: bool, without: frozenset[str] = frozenset()
    ) -> tuple[tuple[Text, Cell], ...]:
        """Return the newest rows that the user may read. Record the read if `is_opened`, but not on a refresh.

        Leave out the requests in `without`, and the rows of a rollout's nodes.
        """
        if not policy.is_authorized(who, _READING, None, self.audit.setting.rules):
            return ()
        if is_opened:
            self.audit.record_read(who, "home", None)
        search = self._search(PageArgs(), None, who)
        page = self._page(search.query, None, limit + len(without) + PAGE_SIZE, 1)
        rows = [row for row in page.rows if row.request not in without and row.approval.request in {"", row.request}]
        page = replace(page, rows=tuple(rows[:limit]))
        reader = DisplayContext(self.audit.zone(who), {})
        return history_rows.slack_report(page, search, reader, is_first=True, now_us=self.audit.now_us()).pairs

    def _search(self, args: SearchArgs, cluster: str | None, who: User) -> HistorySearch:
        values = KnownFilterValues(self.audit.records, self.audit.setting)
        caller = self.audit.caller(who, _READING)
        return resolve_search(args, cluster, caller, values, self.audit.records, nodes=self.audit.setting.nodes)

    def _search_with_names(self, args: SearchArgs, cluster: str | None, who: User) -> HistorySearch:
        """Take a word for a guest's name only if it means nothing else."""
        try:
            search = self._search(args, cluster, who)
        except UserError:
            if by_name := self._search_guest(args, cluster, who):
                return by_name
            raise
        if not (search.bare_node and search.is_unknown_node):
            return search
        by_name = self._search_guest(args, cluster, who)
        # A removed node keeps its history.
        if by_name is None or any(row.request for row in self._page(search.query, None, PAGE_SIZE, 1).rows):
            return search
        return by_name

    def _search_guest(self, args: SearchArgs, cluster: str | None, who: User) -> HistorySearch | None:
        processor = self.processor()
        readable = readable_clusters(processor, "guests", who, self.audit.caller(who, _READING).reach)
        guests = {each.name: processor.known_guests(each.name) for each in readable if cluster in {None, each.name}}
        guest = _find_named_guest([word for word in args.filters if word not in self.audit.setting.nodes], guests)
        if guest is None:
            return None
        words = (Selector(str(guest.vmid)) if word == guest.name else word for word in args.filters)
        return self._search(replace(args, filters=tuple(words)), guest.cluster, who)

    def _list(self, search: HistorySearch, args: PageArgs, who: User) -> Report:
        cluster = search.query.audit.cluster
        self.audit.record_read(who, search.line, cluster or None)
        page = self._page(search.query, args.before, PAGE_SIZE, 1)
        reader = DisplayContext(self.audit.zone(who), {})
        report = history_rows.slack_report(
            page,
            search,
            reader,
            is_first=args.before is None,
            now_us=self.audit.now_us(),
            has_buttons=self.exports is not None,
        )
        is_sentence = search.bare_node.isalpha() and sum(not word.is_filter for word in args.filters) > 1
        if is_sentence and search.is_unknown_node and not page.rows:
            raise UserError(report.headline)  # `history of last week` is then read as a phrase
        if args.before is None:
            report = self._announce_tasks(self._point_outside(report, search, reader), search, who)
        return report

    def _list_outside(self, search: HistorySearch, query: OutsideQuery, args: PageArgs, who: User) -> Report:
        self.audit.record_read(who, search.line, search.query.audit.cluster or None)
        before = args.before.position if args.before else None
        page, coverage = self._outside.search(query, before, PAGE_SIZE, self.audit.now_us())
        reader = DisplayContext(self.audit.zone(who), {})
        return outside_rows.slack_report(page, coverage, search, reader, is_first=before is None)

    def _point_outside(self, report: Report, search: HistorySearch, reader: DisplayContext) -> Report:
        if self._outside.find_counterpart(search.query) is None:
            return report
        notes = self._outside.summarize(search.query, reader, self.audit.now_us())
        if notes and report.headline.code == NOTHING.code:
            report = replace(report, headline=_NOTHING_STORED.with_code(NOTHING.code))
        button = NavButton(outside_rows.OUTSIDE, f"{search.line} {OUTSIDE_OPTION}")
        return replace(report, findings=(*notes, *report.findings), buttons=(*report.buttons, button))

    @property
    def _outside(self) -> OutsideHistory:
        setting = self.audit.setting
        nodes = {name: address.nodes for name, address in setting.addresses.items()}
        return OutsideHistory(self.audit.records, WatchSettings(nodes, setting.watched))

    def _announce_tasks(self, report: Report, search: HistorySearch, who: User) -> Report:
        """Have Proxmox's tasks follow in Slack, or say how to get them. No node is asked yet."""
        cluster = self.processor().clusters.get(cast("ClusterName", search.query.audit.cluster))
        query = with_namesake_node(search.query, cluster.nodes.names if cluster else ())
        if not task_clusters(self.processor(), query, who):
            return report
        note = why_no_tasks(query) if self.exports else SHELL_HINT
        if note is None:
            deferred = {"account": str(who.account), NAME: _encode(query), "arguments": search.arguments}
            if report.headline.code == NOTHING.code:  # the tasks may still hold the answer
                report = replace(report, headline=_NOTHING_STORED.with_code(report.headline.code))
            return replace(report, deferred=json.dumps(deferred))
        return replace(report, findings=(*report.findings, Finding(Severity.NOTE, note)))

    def read_deferred(self, deferred: str) -> Report:
        """Read the tasks that a report announced. Raise `UserError` if the user may no longer see them."""
        spec = json.loads(deferred)
        who, query = self._decode(spec)
        clusters = task_clusters(self.processor(), query, who)
        if not clusters:
            raise UserError(NO_TASKS)
        page = read_tasks(clusters, query, PAGE_SIZE)
        reader = DisplayContext(self.audit.zone(who), {})
        return history_task_rows.slack_report(page, HistorySearch(query, spec["arguments"]), reader)

    def _page(self, query: HistoryQuery, before: Cursor | None, limit: int, pages: int | None) -> HistoryPage:
        query = query.with_node_clusters(
            {name: address.nodes for name, address in self.audit.setting.addresses.items()}
        )
        page = self.audit.records.history(query, before=before.position if before else None, limit=limit, pages=pages)
        return history_rows.with_nodes(page, self.audit.setting.nodes)

    def _answer_audit(self, command: Command, who: User, channel: str | None) -> Report | LocalChange:
        """Answer an `audit` command, and point to `history` if only that finds something."""
        answer = (self.exports or self.audit).answer(command, who, channel)
        args = command.args
        is_first_page = isinstance(args, ListArgs) and args.before is None and args.after is None
        if not (is_first_page and isinstance(answer, Report) and answer.headline.code == NO_EVENTS.code):
            return answer
        try:
            policy.authorize(who, _READING, None, self.audit.setting.rules)
            service = replace(self, audit=self.audit.for_command(command, channel))
            words = SearchArgs(tuple(map(Selector, args.filters)), mine=args.mine)
            search = service._search(words, command.cluster, who)
        except UserError:
            return answer
        if not self._page(search.query, None, 1, 1).rows:
            return answer
        hint = Finding(Severity.NOTE, IN_HISTORY.format(command=suggest(search.line)), command=search.line)
        return replace(answer, findings=(hint, *answer.findings))

    def _propose(self, search: HistorySearch, who: User, channel: str) -> LocalChange:
        now_us, audit = self.audit.now_us(), search.query.audit  # later changes are not part of what is approved
        query = replace(search.query, audit=replace(audit, until_us=min(audit.until_us or now_us, now_us)))
        line = f"{NAME} export{search.arguments}"
        self.audit.record_read(who, line, audit.cluster or None)
        asked = _encode(query)
        if search.outside:
            outside = replace(search.outside, recorded_until_us=now_us)
            asked[_OUTSIDE_KEY] = encode_outside(outside)
            count: int | None = len(self.audit.records.outside(outside, limit=MAX_EVENTS + 1).rows)
            if not count:
                raise UserError(_NOTHING_OUTSIDE.format(command=suggest(search.line)))
        else:
            page = self._page(query, None, MAX_EVENTS + 1, _EXPORT_PAGES)
            count = None if page.is_cut_short else len(page.rows)
        facts = ExportFacts(
            events=count,
            asked=asked,
            account=str(who.account),
            channel=channel,
            filters=search.arguments,
            closed=self.audit.forbidden_clusters(who, _READING),
            withholds=not audit.cluster and bool(self.audit.withheld_clusters(_READING)),
        )
        return LocalChange(f"{line}{' --public' * bool(channel)}", facts)

    def execute(self, plan: Plan) -> Report:
        """Record an approved export if the requester still has access. The file is written on delivery."""
        try:
            export = self._export(plan.preconditions)
            self.audit.record(export_event(plan, export.who, export.query.audit, export.rows))
        except UserError as refused:
            return Report(Severity.BAD, refused.text)
        spec, channel = verbatim(json.dumps(dict(plan.preconditions))), str(plan.preconditions["channel"])
        complete = f"pve-cluster-bot history --to history.csv{export.option}"
        omissions = describe_omissions(export.query.audit, complete, has_general_events=False)
        comment = join_texts((export.headline, *(finding.text for finding in export.gaps)), "\n")
        report = export_report(
            export.headline, Attachment("export", spec, comment, NOT_SENT, channel=channel), omissions
        )
        return replace(report, findings=(*report.findings, *export.gaps))

    def write_files(self, of: str, folder: Path) -> Sequence[Path]:
        """Write the `history` or `audit` export that the JSON `of` describes. Raise `UserError` if that fails."""
        spec = json.loads(of)
        if NAME not in spec:
            return self._exports.write_files(of, folder)
        export = self._export(spec)
        path = folder / f"history-{format_iso_utc(export.query.audit.until_us or 0).replace(':', '')}.csv"
        try:
            write_private(path, "".join(export.lines).encode())
        except OSError as error:
            raise UserError(verbatim(error.strerror or str(error))) from None
        return (path,)

    def _decode(self, spec: Mapping[str, Any]) -> tuple[User, HistoryQuery]:
        """Return a stored query's user, and the query limited to what they and an export's channel may see now."""
        team, _, user = spec["account"].partition("/")
        who, asked = self._exports.look_up_user(Account(team, user)), spec[NAME]
        access = replace(self.audit, audience=spec.get("channel", "")).access_for(who, _READING)
        audit = decode_query(asked["audit"], access)
        requesters = frozenset(asked.get("requesters", ()))
        approvers = frozenset(asked.get("approvers", ()))
        return who, HistoryQuery(audit, asked["what"], asked["guest"], requesters=requesters, approvers=approvers)

    def _export(self, spec: Mapping[str, Any]) -> _Export:
        """Read the rows that the requester may see now. Raise `UserError` if there are none."""
        who, query = self._decode(spec)
        if _OUTSIDE_KEY in spec[NAME]:
            return self._export_outside(who, query, decode_outside(spec[NAME][_OUTSIDE_KEY], query.audit))
        rows = self._page(query, None, MAX_EVENTS, None).rows
        if not rows:
            raise UserError(NOTHING)
        return _Export(who, query, len(rows), DONE.format(count=len(rows)), history_rows.csv_lines(reversed(rows)))

    def _export_outside(self, who: User, query: HistoryQuery, outside: OutsideQuery) -> _Export:
        page, coverage = self._outside.search(outside, None, MAX_EVENTS, self.audit.now_us())
        headline = _DONE_OUTSIDE.format(count=len(page.rows))
        lines = outside_rows.csv_lines(page, coverage)
        gaps = describe_coverage(coverage, DisplayContext(UTC, {}))
        return _Export(who, query, len(page.rows), headline, lines, f" {OUTSIDE_OPTION}", gaps)

    @property
    def _exports(self) -> ExportService:
        if self.exports is None:
            raise UserError(AT_SHELL)
        return self.exports


def _encode(query: HistoryQuery) -> dict[str, Json]:
    encoded: dict[str, Json] = {"audit": encode_query(query.audit), "what": query.what, "guest": query.guest}
    if query.requesters:
        encoded["requesters"] = [*sorted(query.requesters)]
    if query.approvers:
        encoded["approvers"] = [*sorted(query.approvers)]
    return encoded


class NamedGuest(NamedTuple):
    name: str
    vmid: int
    cluster: ClusterName


def _find_named_guest(words: Sequence[str], guests: Mapping[ClusterName, Mapping[int, str]]) -> NamedGuest | None:
    """Search the clusters that the words name, or else all. Raise `UserError` if several guests have the name."""
    clusters = [name for name in guests if name in words or f"cluster:{name}" in words] or [*guests]
    for word in words:
        if word.isdecimal() or word in guests:
            continue
        matches = []
        for cluster in clusters:
            for vmid, name in guests[cluster].items():
                if name.lower() == word.lower():
                    matches.append(NamedGuest(word, vmid, cluster))
        if len(matches) > 1:
            choices = abbreviate([f"{guest.vmid} ({guest.cluster})" for guest in matches], 10)
            raise UserError(AMBIGUOUS.format(n=len(matches), word=str(word), guests=choices))
        if matches:
            return matches[0]
    return None


IN_HISTORY = Text("The history of changes has matches: {command}", code="audit.found-in-history")
AT_SHELL = Text("This command sends the file in Slack. From the shell, run pve-cluster-bot history --to FILE")
DONE = Text("{count} {count:row|rows} of the history")
NOT_SENT = Text(
    "The history export could not be sent: {why}. Run `pve-cluster-bot history --to FILE` on the bot's server."
)
_NOTHING_STORED = Text("No matching change by the bot, and no incident")
_DONE_OUTSIDE = Text("{count} {count:change|changes} made outside the bot, as Proxmox reports them (UTC)")
_NOTHING_OUTSIDE = Text(
    "There is no matching change to export. See which times were recorded: {command}", code="history.outside-no-export"
)
