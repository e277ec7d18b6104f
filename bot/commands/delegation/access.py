"""What a delegate may ask for without access to the cluster, and what is left of the answer.

Everything that is not listed here stays closed, because `policy.authorize` knows nothing of delegations.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from bot.approvals.other_guests import OwnGuests, screen_plan
from bot.commands import policy
from bot.commands.delegation.guests import PooledGuest, read_guests
from bot.commands.plans.planner import DryRunReport, dry_run_report
from bot.commands.reads.gather import FactCollector
from bot.commands.replies.suggestions import keep_buttons
from bot.commands.result import Response
from bot.commands.syntax import parser
from bot.commands.syntax.parser import Command
from bot.core.action import Action, NodeUnreachableError, Report
from bot.core.delegation import Delegation, Grant, find_grant
from bot.core.guest_selector import UNKNOWN_ID, UNKNOWN_NAME
from bot.core.i18n import Text, UserError, verbatim
from bot.core.identity import User
from bot.core.names import ClusterName

# Each has a view that is built from the delegate's guests alone. `decide` authorizes what ends a request.
_READS = frozenset(
    {"guests guests", "history list", "requests list", "requests cancel", "requests deny", "requests stop", "help help"}
)
_REPEATS_INPUT = frozenset({UNKNOWN_ID.code, UNKNOWN_NAME.code})
_ASK_OPERATOR = Text("Ask an operator")
_UNREAD = Text(
    "Cannot read which guests are yours. Try again in a minute, or ask an operator.", code="delegation.guests-not-read"
)


@dataclass(frozen=True)
class DelegateAccess:
    """Applies one configuration's delegations to reads, forms and buttons."""

    actions: Mapping[str, Action]
    rules: Sequence[policy.Rule]
    delegations: Sequence[Delegation]

    def opens(self, user: User, command: Command, cluster: ClusterName | None) -> bool:
        """Return whether only a delegation lets the user type the command. `cluster` is None if it is not yet chosen."""
        grant = find_grant(user, cluster, self.delegations)
        name = f"{command.action.name} {command.subcommand.name}"
        if not (grant and user.is_member and name in _READS | grant.actions):
            return False
        return not policy.is_authorized(user, command, cluster, self.rules)

    def authorize(self, user: User, command: Command, cluster: ClusterName | None) -> None:
        """Raise `UserError` unless the policy or a delegation lets the user type the command, for some guests."""
        if not self.opens(user, command, cluster):
            policy.authorize(user, command, cluster, self.rules)

    def is_authorized(self, user: User, command: Command, cluster: ClusterName | None) -> bool:
        return self.opens(user, command, cluster) or policy.is_authorized(user, command, cluster, self.rules)

    def find_limit(self, user: User, cluster: ClusterName) -> Grant:
        """Return the grant that limits which guests the user sees. It is false for a user who sees all, or none."""
        is_limited = bool(self.delegations) and self.opens(user, parser.parse("guests", self.actions), cluster)
        return find_grant(user, cluster, self.delegations) if is_limited else Grant()

    def screen(self, response: Response, user: User) -> Response:
        """Leave of a delegate's answer only what concerns their guests, and the advice that they can follow."""
        own = response.own_guests
        if own is None:
            return response
        refusal = response.refusal
        if refusal and refusal.code not in _REPEATS_INPUT:
            refusal = own.screen(refusal)
        report = response.report and _screen_report(response.report, own)
        if report:
            report = _keep_advice(report, lambda line: self._may_type(user, line, response.cluster))
        return replace(response, refusal=refusal, report=report, is_private=True)

    def _may_type(self, user: User, line: str, cluster: ClusterName | None) -> bool:
        try:
            command = parser.parse(line, self.actions)
        except parser.IncompleteCommandError as incomplete:
            command = incomplete.begun
        except UserError:  # it has placeholders
            return line.startswith(("guest ", "guests "))
        return self.is_authorized(user, command, cluster)


def read_own_guests(collector: FactCollector, grant: Grant) -> list[PooledGuest]:
    """Return the guests that the grant covers. Raise `NodeUnreachableError` without the cause, which may quote a file."""
    try:
        guests = read_guests(collector)
    except UserError as error:
        raise NodeUnreachableError(_UNREAD) from error
    return [guest for guest in guests if grant.covers(guest.pool, guest.tags)]


def _keep_advice(report: Report, may_type: Callable[[str], bool]) -> Report:
    def can_follow(advice: Text) -> bool:
        return all(may_type(line) for line, _button in advice.suggestions())

    findings = []
    for finding in report.findings:
        is_for_operator = finding.fix is not None and not can_follow(finding.fix)
        findings.append(replace(finding, fix=_ASK_OPERATOR) if is_for_operator else finding)
    report = replace(report, findings=tuple(findings), next=tuple(filter(can_follow, report.next)))
    return keep_buttons(report, may_type)


def _screen_report(report: Report, own: OwnGuests) -> Report:
    if not isinstance(report, DryRunReport):
        return own.screen_report(report)
    if report.plan is None:
        return replace(report, findings=own.screen_findings(report.findings), data={})
    needs = report.needs if isinstance(report.needs, Text) else verbatim(report.needs)
    return dry_run_report(screen_plan(replace(report.plan, findings=report.findings)), needs)
