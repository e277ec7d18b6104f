"""Reports, reminders and alarms about a request, for its card's thread and for direct messages."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from bot.approvals.delegate_views import screen_outcome, screen_request
from bot.approvals.labels import is_done_with_warning, with_severity
from bot.approvals.lost_step import describe_guest_lock
from bot.approvals.messages import OutboundMessage, as_follower, as_reply
from bot.approvals.outcomes import find_worst_finding, has_task_report
from bot.approvals.own_guests import is_delegated
from bot.approvals.reminders import Reminder
from bot.approvals.request import Progress, Request, State, Verdict
from bot.approvals.timers import TimerType
from bot.cluster.health.headlines import states
from bot.cluster.packages.checks import NEW_CONFIGS
from bot.commands.replies.suggestions import carry_reason_and_ticket
from bot.commands.rollout.schedule import HELD
from bot.commands.rollout.status import label_state
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import Language, Text, join_texts
from bot.core.run_result import summarize_report, worst_level
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US
from bot.services.requests_command import PERSON
from bot.slack.outbound.replies import render_report, split_messages
from bot.slack.outbound.waiting_notices import WaitingNotices, with_card_link
from bot.slack.views import block_kit
from bot.slack.views.break_glass import break_glass_reason_rows
from bot.slack.views.next_step import mark_main_button, without_repeats
from bot.slack.views.notification import shorten
from bot.slack.views.pressable import list_commands
from bot.slack.views.request_summary import summarize_outcome
from bot.slack.views.result import name_buttons, render_next_steps
from bot.slack.views.rollout_report import build_hold_report, build_report
lazy from bot.slack.outbound.uploads import build_file_message

_WATCHED_US = 120 * SECOND_US


@dataclass(frozen=True)
class RequestNotices:
    """Builds the outbox messages about a request.

    Attributes:
        alarm_channel: The channel for break-glass alarms, or "".
        language_of: Returns a user's cached language without calling Slack.
    """

    now_us: Callable[[], int]
    language: Language = "en"
    alarm_channel: str = ""
    language_of: Callable[[str], Language] | None = None

    def tell(self, request: Request, told: Report) -> tuple[OutboundMessage, ...]:
        """Build the messages of a run's report. If it has an attachment, the attachment's comment is the report."""
        if _is_routine(request, told):
            return ()
        if told.attachment:
            language = self.language if told.attachment.channel else self._language_of(request.requester.user)
            return (build_file_message(told.attachment, request.requester.user, language, self.now_us()),)
        in_thread = self._build_report(request, told, _thread_address(request), self.language)
        # After a Stop, the report can follow the message about the outcome, which then lacks its level.
        is_late = request.was_stopped and not (request.is_rollout or request.result)
        has_problem = told.level is Severity.BAD or any(finding.level is Severity.BAD for finding in told.findings)
        direct = self._direct_reports(request, told, [request.requester.user]) if is_late and has_problem else []
        return (*in_thread, *direct)

    def rollout_ended(
        self, parent: Request, children: Sequence[Request], places: Sequence[str] = ()
    ) -> tuple[OutboundMessage, ...]:
        """Send a rollout's final report to its thread and its requester, and unless it succeeded, to its approvers."""
        scope = parent.plan.scope
        if scope is None or parent.is_open or (parent.state in {State.DENIED, State.CANCELLED} and not children):
            return self.ended(parent, places)
        report = build_report(parent, scope, children)
        votes = () if parent.state is State.SUCCEEDED else parent.votes_for(Verdict.APPROVE)
        persons = [parent.requester.user, *(vote.account.user for vote in votes)]
        return (*self.tell(parent, report), *self._direct_reports(parent, report, persons))

    def rollout_rechecked(self, parent: Request, problems: Sequence[Text]) -> tuple[OutboundMessage, ...]:
        """Report the check before a scheduled start in the thread, and any problem also to the requester."""
        about = {"words": parent.plan.summary, "id": parent.id, "moment": format_timestamp(parent.not_before_us or 0)}
        if not problems:
            return self.tell(parent, Report(Severity.NOTE, STARTS_SOON.format(**about)))
        findings = tuple(Finding(Severity.WARNING, text.with_code(text.code or "rollout.recheck")) for text in problems)
        report = Report(Severity.WARNING, WOULD_HALT.format(**about), findings=findings, next=(FIX,))
        if problems[0].code == HELD.code:
            report = build_hold_report(parent, problems[0], self.now_us())
        return (*self.tell(parent, report), *self._direct_reports(parent, report, [parent.requester.user]))

    def _direct_reports(self, request: Request, report: Report, persons: Sequence[str]) -> list[OutboundMessage]:
        """Build each user's copy of a report, which names the cluster and ends with a link to the card."""
        if is_delegated(request.plan):
            report = screen_outcome(report, request.plan)
        if request.cluster not in re.findall(r"[\w.-]+", report.headline.render("en")):
            report = replace(report, headline=_ON_CLUSTER.format(cluster=request.cluster, headline=report.headline))
        messages: list[OutboundMessage] = []
        for user in _others(request, persons):
            language = self._language_of(user)
            *first, last = self._build_report(request, report, user, language)
            messages += [*first, with_card_link(last, request, language, self.language)]
        return messages

    def _build_report(
        self, request: Request, report: Report, to: str, language: Language
    ) -> tuple[OutboundMessage, ...]:
        report = without_repeats(report, language)
        report = carry_reason_and_ticket(report, request.plan.action, request.reason, request.ticket)
        blocks = mark_main_button(name_buttons(render_report(report, language, request.cluster), request, language))
        messages = []
        for part in split_messages(blocks, language):
            message = block_kit.build_message(to, part, self.now_us())
            messages.append(as_reply(message, request.id) if list_commands(part) else message)
        first, *rest = messages
        return (_notify_of_worst(first, report, language), *rest)

    def still(self, request: Request, told: Report) -> tuple[OutboundMessage, ...]:
        """Report that a change is still in effect: in the thread, and to the requester, who may not follow it."""
        direct = screen_outcome(told, request.plan) if is_delegated(request.plan) else told
        return (
            *self.tell(request, told),
            *self._direct_messages(_user_ids([request.requester.user]), _summarize(direct)),
        )

    def remind(self, request: Request, reminder: Reminder) -> tuple[OutboundMessage, ...]:
        """Remind the thread, and message each user with a copy of the card: a reply to a copy notifies nobody."""
        text = REMINDED
        if reminder.due is TimerType.ESCALATE:
            text = (ESCALATED_TO_SOME if reminder.left_out else ESCALATED) if reminder.added else UNREACHED
        reminder_text = text.format(
            id=request.id,
            words=request.plan.summary,
            moment=format_timestamp(request.approve_by_us),
            group=request.requirements.escalate_to,
        )
        return self._waiting(request).remind(reminder_text, reminder.hangs, is_urgent=reminder.is_urgent)

    def explained(self, request: Request) -> tuple[OutboundMessage, ...]:
        """Tell the requester and the thread the reason that was added to a denial."""
        return self._waiting(request).report_decision()

    def _waiting(self, request: Request) -> WaitingNotices:
        return WaitingNotices(request, _thread_address(request), self.now_us(), self.language, self._language_of)

    def ended(self, request: Request, places: Sequence[str]) -> tuple[OutboundMessage, ...]:
        """Report the outcome to the requester, and an unknown outcome also to everyone who can resolve it."""
        if request.is_open and request.state is not State.INDETERMINATE:
            return ()
        if request.state is not State.INDETERMINATE and _is_reported_by_rollout(request):
            return ()
        if request.state in {State.DENIED, State.CANCELLED}:
            return self._waiting(request).report_decision()
        worst = find_worst_finding(request)
        notice = _build_notice(request, worst)
        # If the card is in the requester's direct messages, the report already arrives there.
        is_seen = request.state in {State.SUCCEEDED, State.FAILED} and request.channel == request.requester.user
        is_seen |= request.state is State.SUCCEEDED and self._is_success_seen(request, places)
        persons = _user_ids([request.requester.user]) if not is_seen else []
        if request.state is State.INDETERMINATE:
            persons += _user_ids(places)
        # A completed run posts its own report in the thread.
        is_reported = not request.plan.scope and all(step.progress is Progress.DONE for step in request.steps)
        is_reported |= has_task_report(request)
        thread = f"{request.channel}#{request.parent_id or request.id}"
        here = () if is_reported else (self._build_thread_notice(request, thread, notice),)
        shown = screen_request(request) if is_delegated(request.plan) else request
        return (*here, *(self._build_direct_result(shown, user) for user in dict.fromkeys(persons)))

    def _is_success_seen(self, request: Request, places: Sequence[str]) -> bool:
        user = request.requester.user
        if user in places and is_delegated(request.plan):
            return False  # a delegate cannot open the thread that has the report
        # A copy that exists only for its language does not replace the message that others get.
        return _is_card_enough(request, has_copy=user in places and self._language_of(user) == self.language)

    def _build_direct_result(self, request: Request, user: str) -> OutboundMessage:
        """Give the card's outcome and next steps. Once one of those is outdated, the card replaces the message."""
        language = self._language_of(user)
        blocks = block_kit.finding(_build_notice(request, find_worst_finding(request)), language)
        message = block_kit.build_message(user, [*blocks, *render_next_steps(request, language)], self.now_us())
        if request.next_steps:
            message = as_follower(message, request.id, request.version)
        return with_card_link(message, request, language, self.language)

    def _build_thread_notice(self, request: Request, thread: str, notice: Finding) -> OutboundMessage:
        """Leave the worst finding to the notification, because the report follows in the same message."""
        message = self._build_message(thread, _build_notice(request, None), self.language)
        notification = self._build_message(thread, notice, self.language).payload["text"]
        return replace(message, payload={**message.payload, "text": notification})

    def alarm(self, request: Request, said: Text) -> tuple[OutboundMessage, ...]:
        """Announce a break-glass run in the card's thread and in the alarm channel."""
        alarm = _RESOLVED_ALONE if request.state is State.INDETERMINATE else ALARM
        text = alarm.format(
            name=request.name, words=request.plan.summary, cluster=request.cluster, id=request.id, said=said
        )
        notice = block_kit.finding(Finding(Severity.BAD, text), self.language)
        notice += block_kit.pairs(tuple(break_glass_reason_rows(request)), self.language)
        here = block_kit.build_message(_thread_address(request), notice, self.now_us())
        if self.alarm_channel == request.channel:  # a thread reply alone notifies nobody
            broadcast = replace(here, payload={**here.payload, "reply_broadcast": True})
            return (block_kit.as_alarm(with_card_link(broadcast, request, self.language, self.language)),)
        # No fallback to the requester, who is the one using break-glass.
        there = block_kit.build_message(f"{self.alarm_channel}#{request.id}", notice, self.now_us())
        there = with_card_link(there, request, self.language, self.language)
        return (here, block_kit.as_alarm(there)) if self.alarm_channel else (here,)

    def _direct_messages(self, persons: Sequence[str], notice: Finding) -> list[OutboundMessage]:
        return [self._build_message(user, notice, self._language_of(user)) for user in dict.fromkeys(persons)]

    def _language_of(self, user: str) -> Language:
        return self.language_of(user) if self.language_of else self.language

    def _build_message(self, to: str, notice: Finding, language: Language) -> OutboundMessage:
        return block_kit.build_message(to, block_kit.finding(notice, language), self.now_us())


def _notify_of_worst(message: OutboundMessage, report: Report, language: Language) -> OutboundMessage:
    """Repeat the worst finding beside the headline if the notification would be cut off before it."""
    result = summarize_report(report)
    if result is None or result.finding is None:
        return message
    text = str(message.payload["text"])
    if _plain(result.finding.text, language) in shorten(text):
        return message
    headline, _, body = text.partition("\n")
    worst = _plain(with_severity(result.finding.level, result.finding.text), language)
    return replace(message, payload={**message.payload, "text": f"{headline}. {worst}\n{body}"})


def _plain(text: Text, language: Language) -> str:
    return block_kit.escape(block_kit.clean(text.render(language)))


def _is_card_enough(request: Request, *, has_copy: bool) -> bool:
    """Return whether the requester needs no message about a success. The edit of a card notifies nobody."""
    result = request.result
    if result and result.finding and result.finding.level is Severity.BAD:
        return False
    return not _had_to_wait(request) or (has_copy and not is_done_with_warning(request.state, result))


def _had_to_wait(request: Request) -> bool:
    """Return whether the requester waited for someone else's approval, or long enough to have left the card."""
    if {vote.person for vote in request.votes_for(Verdict.APPROVE)} != {request.person}:
        return True
    finished_us = max((step.finished_us or 0 for step in request.steps), default=0)
    return finished_us - (request.approved_us or 0) > _WATCHED_US


def _is_reported_by_rollout(request: Request) -> bool:
    """Return whether this is a child that its rollout's report covers. A run can outlast its rollout."""
    return request.parent is not None and (request.parent.is_open or not request.may_have_begun)


def _is_routine(request: Request, report: Report) -> bool:
    """Return whether this is a child's success that leaves nothing to do, or its progress before the first step."""
    is_progress = report.level is Severity.NOTE and not request.may_have_begun
    is_done = report.level is Severity.GOOD and all(finding.code != NEW_CONFIGS.code for finding in report.findings)
    return _is_reported_by_rollout(request) and (is_done or is_progress)


def _others(request: Request, persons: Sequence[str]) -> list[str]:
    """Return each Slack user once, except the one whose direct messages hold the card, and so the report."""
    return [user for user in dict.fromkeys(_user_ids(persons)) if user != request.channel]


def _summarize(report: Report) -> Finding:
    """Reduce a report to its headline, its worst finding and its first next step."""
    result = summarize_report(report)
    text = report.headline
    if result and result.finding and not states(report.headline, result.finding.text):
        text = join_texts((text, with_severity(result.finding.level, result.finding.text)), ". ")
    return Finding(report.level, text.with_code("request.outcome"), report.next[0] if report.next else None)


def _thread_address(request: Request) -> str:
    """Return the outbox address of the card's thread. Direct messages are not threaded."""
    place = request.channel
    if PERSON.fullmatch(place):
        return place
    thread = f"{place}#{request.parent_id or request.id}"
    # The requester gets what cannot be posted there, unless they may have no access to it.
    return thread if is_delegated(request.plan) else f"{thread}/{request.requester.user}"


def _user_ids(places: Sequence[str]) -> list[str]:
    """Keep the Slack user IDs, dropping channels and shell logins."""
    return [place for place in places if PERSON.fullmatch(place)]


def _build_notice(request: Request, worst: Finding | None) -> Finding:
    level = LEVELS.get(request.state, Severity.WARNING)
    if request.was_stopped and (request.result or not request.may_have_begun):  # only what it has left can alarm
        level = Severity.NOTE
    if request.result:
        level = Severity.UNKNOWN if request.result.is_unverified else worst_level(level, request.result.level)
    return Finding(level, _describe_outcome(request, worst).with_code("request.state-changed"))


def _describe_outcome(request: Request, worst: Finding | None) -> Text:
    """Put the worst finding before the reason, because a notification shows only the start."""
    lines = [with_severity(worst.level, worst.text)] if worst else []
    lines += [outcome] if (outcome := summarize_outcome(request)) else []
    why = WHY.format(why=join_texts(lines, "\n")) if lines else Text("")
    locked = CLUSTER_LOCKED.format(cluster=request.cluster) if request.state is State.INDETERMINATE else Text("")
    if request.state is State.INDETERMINATE and (guest_lock := describe_guest_lock(request)):
        locked = _ON_NEW_LINE.format(text=guest_lock)
    if request.was_stopped and not worst:  # the reason says who stopped it
        return _STOPPED.format(id=request.id, words=request.plan.summary, why=why)
    return OUTCOME.format(
        id=request.id,
        words=request.plan.summary,
        state=label_state(request)[1],
        why=why,
        locked=locked,
    )


LEVELS: Mapping[State, Severity] = {
    State.SUCCEEDED: Severity.GOOD,
    State.RECONCILED: Severity.NOTE,
    State.FAILED: Severity.BAD,
    State.INDETERMINATE: Severity.BAD,
}
OUTCOME = Text("Request {id}, {words} — {state}{why}{locked}")
_STOPPED = Text("Request {id}, {words}{why}")
WHY = Text(". {why}")
_ON_NEW_LINE = Text("\n{text}")
_ON_CLUSTER = Text("{cluster} · {headline}")
CLUSTER_LOCKED = Text("\nCluster {cluster} is locked until the outcome is confirmed on the card")
REMINDED = Text("Still waiting for approval, expires {moment}: {words} ({id})", code="request.reminder")
ESCALATED = Text(
    "Still waiting for approval, expires {moment}; escalated to {group}: {words} ({id})", code="request.escalated"
)
ESCALATED_TO_SOME = Text(
    "Still waiting for approval, expires {moment}; escalated to the members of {group} with access: {words} ({id})",
    code="request.partly-escalated",
)
UNREACHED = Text(
    "Still waiting for approval, expires {moment}; no member of {group} could be reached: {words} ({id})",
    code="request.escalation-failed",
)
STARTS_SOON = Text("{words} ({id}) starts {moment}. A fresh check found nothing that would halt it.")
WOULD_HALT = Text("{words} ({id}) is due to start {moment}, but a fresh check did not pass")
FIX = Text("Fix this before the start, or cancel the rollout on its card and request it again")
_RESOLVED_ALONE = Text(
    "Break-glass answered for request {id} on {cluster}: {words}. {said}", code="request.resolved-by-break-glass"
)
ALARM = Text(
    "BREAK-GLASS: {name} bypassed approval on {cluster}: {words} ({id}). A review is required.",
    code="request.break-glass",
)
