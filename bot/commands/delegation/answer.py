"""Answer a delegate, who may learn only about their own guests."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

from bot.approvals.delegate_views import GUEST_ACTIONS, screen_plan
from bot.approvals.own_guests import OwnGuests
from bot.cluster.health.headlines import lead_with_cause
from bot.commands.cluster import Cluster
from bot.commands.delegation.access import DelegateAccess
from bot.commands.delegation.guests import PooledGuest, read_guests
from bot.commands.plans.planner import DryRunReport, dry_run_report
from bot.commands.reads.gather import FactCollector
from bot.commands.replies.command_rights import CommandRights
from bot.commands.replies.suggestions import keep_buttons
from bot.commands.result import Response
from bot.core.action import NodeUnreachableError, Report
from bot.core.delegate_findings import WITHHELD, read_text, screen_findings
from bot.core.delegation import find_grant
from bot.core.i18n import Text, UserError, verbatim
from bot.core.identity import User
from bot.core.supplied_facts import VisibleGuests


@dataclass(frozen=True)
class DelegateAnswers:
    """Builds the answers to commands that only a delegation opens."""

    access: DelegateAccess

    def read_own_guests(self, user: User, cluster: Cluster) -> list[PooledGuest]:
        """Ask the cluster which guests are delegated to the user. Raise `UserError` if it does not answer."""
        grant = find_grant(user, cluster.name, self.access.delegations)
        try:
            guests = read_guests(FactCollector(cluster.nodes))
        except UserError as error:  # the cause may quote a file
            raise NodeUnreachableError(_UNREAD) from error
        return [guest for guest in guests if grant.covers(guest.pool, guest.tags)]

    def answer(
        self, user: User, cluster: Cluster, collector: FactCollector, respond: Callable[[FactCollector], Response]
    ) -> Response:
        """Respond without the preliminary result, the evidence and the advice, which are about whole nodes."""
        guests = self.read_own_guests(user, cluster)
        collector.visible_guests = VisibleGuests(frozenset((guest.node, guest.id) for guest in guests))
        return replace(respond(collector), own_guests=OwnGuests.of(guests), delegated_guests=tuple(guests))

    def screen(self, response: Response, rights: CommandRights) -> Response:
        """Rebuild a finished answer from what a delegate may read and follow. Other users' answers pass unchanged."""
        own = response.own_guests
        if own is None:
            return response
        refusal = response.refusal
        if refusal:
            refusal = read_text(refusal) or (_NO_ANSWER if response.unknown else WITHHELD)
        report = response.report
        if report:
            report = _keep_advice(_screen_report(report, own), partial(_may_type, rights, response.cluster or ""))
        return replace(response, refusal=refusal, report=report, is_private=True)


def _may_type(rights: CommandRights, cluster: str, line: str) -> bool:
    is_admitted = rights.may_run(line, cluster)
    if is_admitted is None:  # it has placeholders, so only its action is known
        return line.partition(" ")[0] in GUEST_ACTIONS
    return is_admitted


def _screen_report(report: Report, own: OwnGuests) -> Report:
    if not isinstance(report, DryRunReport):
        return _screen_answer(report, own)
    if report.plan is None:
        findings = screen_findings(report.findings, own.vmids)
        return DryRunReport(report.level, report.headline, findings=findings, subject=report.subject)
    needs = report.needs if isinstance(report.needs, Text) else verbatim(report.needs)
    return dry_run_report(screen_plan(replace(report.plan, findings=report.findings)), needs)


def _screen_answer(report: Report, own: OwnGuests) -> Report:
    """Copy the fields of a refusal, or of a report that `guests` has built from the `VisibleGuests` alone."""
    screened = Report(
        report.level,
        report.headline,
        report.pairs,
        screen_findings(report.findings, own.vmids),
        report.tables,
        next=report.next,
        data={"guests": report.data["guests"]} if "guests" in report.data else {},
        commands=report.commands,
        buttons=report.buttons,
        attachment=report.attachment,
        findings_first=report.findings_first,
        summary=report.summary,
        small_pairs=report.small_pairs,
        web_target=report.web_target,
    )
    # A headline with a summary is a finding's. Any other names the guests that were asked for, or counts them.
    return lead_with_cause(screened) if report.summary else screened


def _keep_advice(report: Report, may_type: Callable[[str], bool]) -> Report:
    def can_follow(advice: Text) -> bool:
        return all(may_type(line) for line, _button in advice.suggestions())

    findings = []
    for finding in report.findings:
        is_for_operator = finding.fix is not None and not can_follow(finding.fix)
        findings.append(replace(finding, fix=_ASK_OPERATOR) if is_for_operator else finding)
    report = replace(report, findings=tuple(findings), next=tuple(filter(can_follow, report.next)))
    return keep_buttons(report, may_type)


_ASK_OPERATOR = Text("Ask an operator")
_UNREAD = Text(
    "Cannot read which guests are yours. Try again in a minute, or ask an operator.", code="delegation.guests-not-read"
)
_NO_ANSWER = Text("A node does not answer. Try again in a minute, or ask an operator.", code="delegation.no-answer")
