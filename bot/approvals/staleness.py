"""Decide whether an approved plan may still run, by comparing it with one from fresh facts."""

from collections.abc import Mapping
from dataclasses import replace

from bot.approvals.own_guests import quote_finding
from bot.approvals.requirements import (
    ApprovalRequirements,
    ReadOnlyRequirements,
    RedeclaredRequirements,
    UnsecuredRequirements,
)
from bot.approvals.rollout_halts import describe_new_halt
from bot.approvals.routine import describe_lapse
from bot.approvals.stale_preconditions import describe_changes
from bot.approvals.team_limits import describe_new_reach
from bot.core.action import Finding, Json, Step
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.legacy.plans import has_same_unattributed_question, list_moved_guests
from bot.core.plan import Plan, join_questions

_NO_TITLE = Text("")


def stale_reason(approved: Plan, now: Plan) -> Text | None:
    """Return why the approved plan must not run, or None if the fresh one shows that it is still valid."""
    checks = (
        _describe_blocker,
        _describe_new_preconditions,
        _describe_new_question,
        _describe_new_hosts,
        _describe_new_steps,
        describe_lapse,
        describe_new_halt,
        _describe_new_moves,
        _describe_new_claims,
        describe_new_reach,
    )
    for check in checks:
        if reason := check(approved, now):
            return reason
    return None


def describe_policy_change(current: ApprovalRequirements | None) -> Text:
    """Return why a request cannot start, given the `current` requirements that differ from its own."""
    match current:
        case RedeclaredRequirements():
            return _REDECLARED
        case UnsecuredRequirements():
            return _UNSECURED
        case ReadOnlyRequirements():
            return READ_ONLY_SETUP
    return POLICY_CHANGED


def _describe_blocker(approved: Plan, now: Plan) -> Text | None:
    for finding in now.findings:
        if finding.blocks:
            return quote_finding(approved, FORBIDDEN, finding)
    return None


def _describe_new_preconditions(approved: Plan, now: Plan) -> Text | None:
    keys = _changed_keys(approved.preconditions, now.preconditions)
    if not keys:
        return None
    return CHANGED.format(what=describe_changes(keys, approved.preconditions, now.preconditions))


def _describe_new_question(approved: Plan, now: Plan) -> Text | None:
    if any(_is_unanswered(finding, approved) for finding in now.findings):
        return _NEEDS_STATEMENT
    has_question_of_change = now.statement not in (None, join_questions(None, now.findings))
    if has_question_of_change and not approved.statement:
        return _NEEDS_STATEMENT
    return None


def _is_unanswered(finding: Finding, approved: Plan) -> bool:
    """Return whether the finding asks something that the approvers were not asked."""
    if finding.question is None:
        return False
    shown = [earlier for earlier in approved.findings if earlier.code == finding.code]
    asked = [earlier for earlier in shown if earlier.question]
    if not asked:
        return not shown
    return not any(_asks_the_same(earlier, finding) for earlier in asked)


def _asks_the_same(earlier: Finding, finding: Finding) -> bool:
    """Compare the nodes, because the questions of one code differ in nothing else."""
    return earlier.subject.nodes == finding.subject.nodes or has_same_unattributed_question(earlier, finding)


def _describe_new_hosts(approved: Plan, now: Plan) -> Text | None:
    nodes = approved.hosts.keys() | now.hosts.keys()
    changed = sorted(node for node in nodes if approved.hosts.get(node) != now.hosts.get(node))
    if not changed:
        return None
    return HOST_CHANGED.format(nodes=", ".join(changed))


def _describe_new_steps(approved: Plan, now: Plan) -> Text | None:
    if _untitled_steps(approved) != _untitled_steps(now):
        return STEPS_CHANGED
    return None


def _untitled_steps(plan: Plan) -> list[Step]:
    """Return the steps without their wording, which may differ between versions of the bot."""
    return [replace(step, title=_NO_TITLE, key_commands=(), key_files=(), phase=None) for step in plan.steps]


def _describe_new_moves(approved: Plan, now: Plan) -> Text | None:
    """Return why the plan must not run, if HA would move a running guest that its card did not name for that."""
    named: set[int] = set()
    for finding in approved.findings:
        if finding.has(FindingTrait.MOVES_BY_RULE):
            named.update(list_moved_guests(finding))
    for finding in now.findings:
        if finding.has(FindingTrait.MOVES_BY_RULE) and not named.issuperset(finding.subject.guests):
            return _MOVES_OTHER_GUESTS.format(finding=finding.text)
    return None


def _describe_new_claims(approved: Plan, now: Plan) -> Text | None:
    """Return why the plan must not run, if its claims would no longer keep conflicting changes away."""
    if approved.claims and not approved.claims.covers(now.claims):
        return _CLAIMS_MORE
    return None


def _changed_keys(first: Mapping[str, Json], second: Mapping[str, Json]) -> list[str]:
    """Return the keys whose values differ. A missing key differs from a None value."""
    both = first.keys() & second.keys()
    return sorted((first.keys() ^ second.keys()) | {key for key in both if first[key] != second[key]})


FORBIDDEN = Text(
    "A check now blocks this change: {finding}", code="request.now-blocked", traits=FindingTrait.SHOWN_TO_DELEGATES
)
CHANGED = Text(
    "Preconditions have changed since the request was made: {what}",
    code="request.preconditions-changed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
HOST_CHANGED = Text(
    "The SSH login or host key differs from the approved plan: {nodes}",
    code="request.host-changed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
STEPS_CHANGED = Text(
    "The commands would no longer be the approved ones: the cluster or the bot's version changed. Submit the request again",
    code="request.steps-changed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_UNSECURED = Text(
    "Changes are off, because the audit log has no key or no rule names who may request this one. "
    "Request it again to see the fix."
)
READ_ONLY_SETUP = Text(
    "The bot is read-only and starts no changes. Use --dry-run to see a plan. To enable changes, its administrator "
    "runs `pve-cluster-bot init --no-read-only` on the bot's host, with sudo if the bot is a service.",
    code="policy.read-only",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
POLICY_CHANGED = Text(
    "The policy or the cluster's config has changed since the request was made. Submit it again.",
    code="request.policy-changed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NEEDS_STATEMENT = Text(
    "The bot can no longer verify a condition itself, so the approver has to. Submit the request again",
    code="request.needs-statement",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_MOVES_OTHER_GUESTS = for_delegates(
    Text(
        "The change now affects a guest that its card did not name. {finding}. Submit the request again",
        code="request.moves-other-guests",
    ),
    Text("The change now affects a guest that its card did not name. Submit the request again"),
)
_REDECLARED = Text("The command was edited in the config after this request. Submit a new request.")
_CLAIMS_MORE = Text(
    "The change now affects further guests, nodes or storages. Submit the request again",
    code="request.claims-grown",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
