"""Admit or refuse a command: by the policy, and by whether the setup allows changes at all."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from bot.approvals.delegation_record import terms_of
from bot.approvals.requirements import (
    ApprovalRequirements,
    ReadOnlyRequirements,
    RedeclaredRequirements,
    UnsecuredRequirements,
)
from bot.approvals.routine import is_routine
from bot.approvals.staleness import READ_ONLY_SETUP
from bot.approvals.team_limits import may_team_approve
from bot.commands import policy
from bot.commands.delegation.approvers import delegate_quotas, show_to_team
from bot.commands.syntax import parser
from bot.commands.syntax.parser import Command
from bot.core.action import Action
from bot.core.delegation import DELEGABLE, Delegation, find_grant
from bot.core.i18n import Text, UserError
from bot.core.identity import MembershipStatus, User, check_membership
from bot.core.names import ClusterName
from bot.core.plan import Plan
from bot.core.secure_setup import OPERATORS, SecureSetup

_IN_THE_SHELL = frozenset({MembershipStatus.OPERATOR, MembershipStatus.UNMAPPED})
_NO_REQUESTERS = Text(
    "“{action}” is refused until a policy names who may request it. Reads and --dry-run still work. {fix}",
    code="policy.no-requesters",
)
_NO_AUDIT_KEY = Text(
    "Changes are refused until the audit log has a key, because approvals could be forged without one. "
    "Reads and --dry-run still work. {fix}",
    code="policy.no-audit-key",
)
_NOT_DELEGATED = Text(
    "Your delegation does not include “{action}”. Ask an operator. You can request: {actions}",
    code="delegation.not-included",
)


@dataclass(frozen=True)
class Gatekeeper:
    """Applies one configuration's rules.

    Attributes:
        local_actions: The actions that are answered from the bot's own data, and so change no cluster.
        is_read_only: Whether every change to a cluster is refused.
    """

    actions: Mapping[str, Action]
    rules: Sequence[policy.Rule]
    delegations: Sequence[Delegation]
    local_actions: Collection[str]
    is_read_only: bool
    setup: SecureSetup

    def changes_cluster(self, command: Command) -> bool:
        return command.subcommand.change is not None and command.action.name not in self.local_actions

    def authorize(self, user: User, command: Command, cluster: ClusterName | None) -> None:
        """Raise `UserError` unless the policy lets the user issue the command. `cluster` is None if it is not yet chosen."""
        is_change = self.changes_cluster(command)
        if is_change and not command.dry_run:
            self._require_working_setup(user, command, cluster)

        if is_change and self.is_read_only and user.standing in _IN_THE_SHELL:
            # A trial without Slack has no operators, and a shell user holds the bot's key anyway.
            policy.authorize_as_read(user, command, cluster, self.rules)
        else:
            policy.authorize(user, command, cluster, self.rules)

    def admit(self, user: User, command: Command, cluster: ClusterName | None) -> bool:
        """Like `authorize`, but also admit a change that is delegated to the user for some guests.

        Return whether the policy alone allows it. If not, the caller must check the guests.
        """
        try:
            self.authorize(user, command, cluster)
        except UserError:
            if not self._has_delegation_for(user, command, cluster):
                raise
            self._require_delegated(user, command, cluster)
            return False
        return True

    def is_delegated(self, user: User, command: Command, cluster: ClusterName | None) -> bool:
        """Return whether a delegation gives the user this subcommand, for whichever guests."""
        return _name_of(command) in find_grant(user, cluster, self.delegations).actions

    def _has_delegation_for(self, user: User, command: Command, cluster: ClusterName | None) -> bool:
        """Return whether the user's delegations decide on this command, instead of the policy's refusal."""
        may_change = user.is_member or user.standing is MembershipStatus.OPERATOR
        if not may_change or _name_of(command) not in DELEGABLE:
            return False
        return check_membership(lambda candidate: bool(find_grant(candidate, cluster, self.delegations)), user)

    def _require_delegated(self, user: User, command: Command, cluster: ClusterName | None) -> None:
        if not check_membership(lambda candidate: self.is_delegated(candidate, command, cluster), user):
            actions = ", ".join(sorted(find_grant(user, cluster, self.delegations).actions))
            raise UserError(_NOT_DELEGATED.format(action=_name_of(command), actions=actions))
        if command.dry_run:
            return
        if self.is_read_only:
            raise UserError(READ_ONLY_SETUP)
        if not self.setup.has_audit_key:
            raise UserError(_NO_AUDIT_KEY.format(fix=self.setup.fix))

    def may_ask(self, user: User, command: Command, plan: Plan) -> bool:
        """Return whether the user may request the plan, by the policy or as one of the team that it was made for."""
        terms = terms_of(plan, self.delegations)
        may_change = user.is_member or user.standing is MembershipStatus.OPERATOR
        if terms and may_change and not terms.team.isdisjoint(user.groups):
            return True
        return policy.is_authorized(user, command, cluster_of(plan), self.rules)

    def may_run(self, user: User, line: str, cluster: ClusterName) -> bool:
        try:
            self.authorize(user, parser.parse(line, self.actions), cluster)
        except UserError:
            return False
        return True

    def current_requirements(self, approved: Plan, command: Command) -> ApprovalRequirements:
        """Return the plan's requirements today. Their type says if the configuration no longer lets it run."""
        current = requirements_of(approved, command, self.rules, self.delegations)
        change = command.subcommand.change
        if change and change.declaration != approved.preconditions.get("declaration", ""):
            return RedeclaredRequirements(**vars(current))
        if not approved.cluster:
            return current
        if self.is_read_only:
            return ReadOnlyRequirements(**vars(current))
        if terms_of(approved, self.delegations):  # the delegation names the requesters
            return current if self.setup.has_audit_key else UnsecuredRequirements(**vars(current))
        if self._find_setup_gap(command, cluster_of(approved)):
            return UnsecuredRequirements(**vars(current))
        return current

    def _require_working_setup(self, user: User, command: Command, cluster: ClusterName | None) -> None:
        if self.is_read_only and user.standing in policy.ALLOWED_STATUSES:
            raise UserError(READ_ONLY_SETUP)
        if user.standing is MembershipStatus.UNMAPPED:
            return  # the policy refuses them, with better advice
        gap = self._find_setup_gap(command, cluster)
        if gap:
            policy.require_access(user, command, cluster, self.rules)  # nobody else learns about the setup
            raise UserError(gap)

    def _find_setup_gap(self, command: Command, cluster: ClusterName | None) -> Text | None:
        if policy.lacks_requesters(command, cluster, self.rules):
            return _NO_REQUESTERS.format(action=command.action.name, fix=self.setup.fix)
        if not self.setup.has_audit_key:
            return _NO_AUDIT_KEY.format(fix=self.setup.fix)
        return None


def requirements_of(
    plan: Plan, command: Command, rules: Sequence[policy.Rule], delegations: Sequence[Delegation]
) -> ApprovalRequirements:
    """Return what the config requires for a plan, which records whether it is routine and whether it is delegated."""
    cluster = cluster_of(plan)
    terms = terms_of(plan, delegations)
    if terms is None:
        return policy.requirements_for(command, cluster, rules, is_routine=is_routine(plan))

    is_for_team = may_team_approve(plan)
    is_alone = is_for_team and terms.may_confirm_alone and is_routine(plan)
    return delegated_requirements(command, cluster, rules, terms.team, is_for_team=is_for_team, is_alone=is_alone)


def delegated_requirements(
    command: Command,
    cluster: ClusterName | None,
    rules: Sequence[policy.Rule],
    team: Collection[str],
    *,
    is_for_team: bool,
    is_alone: bool,
) -> ApprovalRequirements:
    """Return what a delegate's request needs, given whether the team may approve it or the requester confirm it."""
    requirements = policy.requirements_for(command, cluster, rules, is_routine=is_alone)
    operators = policy.find_requesters(command, cluster, rules)
    if is_for_team:
        quotas = delegate_quotas(requirements.slots, team, operators, is_alone=is_alone)
    else:
        quotas = delegate_quotas(requirements.slots, (), operators or {OPERATORS}, is_alone=False)
    return show_to_team(requirements.with_quotas(quotas), team)


def _name_of(command: Command) -> str:
    return f"{command.action.name} {command.subcommand.name}"


def cluster_of(plan: Plan) -> ClusterName | None:
    return ClusterName(plan.cluster) if plan.cluster else None
