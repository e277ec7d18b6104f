"""Find out who may do what, by putting made-up users to the functions that decide on real ones."""

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, replace
from functools import partial

from bot.actions import run
from bot.app.factories import base
from bot.approvals.requirements import ANYONE, ApprovalRequirements, can_view
from bot.commands import policy
from bot.commands.delegation.access import DelegateAccess
from bot.commands.gatekeeper import Gatekeeper, delegated_requirements
from bot.commands.syntax.parser import Command
from bot.config.loader import Config
from bot.config.open_changes import inspect_setup
from bot.core.action import Risk
from bot.core.declared_command import RUN_ACTION
from bot.core.delegation import Delegation
from bot.core.i18n import UserError
from bot.core.identity import Account, MembershipStatus, User
from bot.core.introspect import field_types
from bot.core.names import ClusterName
from bot.core.overrides import SPACE, AcceptedRisks
from bot.ledger.query import Scope
from bot.services import requests_command
from bot.services.audit.action import NAME as AUDIT
from bot.services.audit.permissions import ReadPermissions
from bot.services.audit.service import READING
from bot.services.history.action import NAME as HISTORY

type Holders = frozenset[frozenset[str]]
"""Who has a right: whoever is in all groups of one of these sets. An empty set stands for every full member."""

_LOG_ACTIONS = frozenset({AUDIT, HISTORY})


@dataclass(frozen=True)
class _Arguments:
    """The arguments on which the policy depends."""

    accept: AcceptedRisks | None = None
    fence: bool = False
    public: bool = False
    unit: str = ""


# The argument that a subcommand must have, its spelling, and its value.
_VARIANTS = (
    ("accept", "--accept", _Arguments(accept=AcceptedRisks(SPACE))),
    ("fence", "--fence", _Arguments(fence=True)),
    ("public", "--public", _Arguments(public=True)),
    ("unit", policy.PMXCFS_UNIT, _Arguments(unit=policy.PMXCFS_UNIT)),
)


@dataclass(frozen=True)
class Right:
    """Who may issue a subcommand, and what it needs then.

    Attributes:
        variant: The argument with which it differs from the plain subcommand, or "".
        requirements: None if it takes effect without a request.
        if_routine: The requirements of a routine plan, if a rule's `self_confirm_routine` covers the subcommand.
    """

    command: Command
    variant: str
    holders: Holders
    requirements: ApprovalRequirements | None = None
    if_routine: ApprovalRequirements | None = None

    @property
    def is_read(self) -> bool:
        return policy.risk_of(self.command) is Risk.READ


class RightsSurvey:
    """The rights of full members in Slack under one config. A command that nobody could issue has none."""

    def __init__(self, config: Config) -> None:
        declared = [table.declare(name) for name, table in config.commands.items()]
        actions = base.all_actions() | {RUN_ACTION: run.build_action(declared)}
        self._rules = base.build_rules(config)
        self.delegations = base.build_delegations(config)
        setup = inspect_setup(config, policy.RISKS, policy.OPT_INS)
        self._gatekeeper = Gatekeeper(actions, self._rules, self.delegations, _LOG_ACTIONS, config.read_only, setup)
        self._delegates = DelegateAccess(actions, self._rules, self.delegations)
        self._reading = ReadPermissions(config.audit.reading.everybody, config.audit.reading.groups)
        self.commands: list[Command] = []
        for action in actions.values():
            for subcommand in action.subcommands:
                is_decided_per_request = action.name == requests_command.NAME and subcommand.name != "list"
                if not is_decided_per_request:
                    self.commands.append(Command(action, subcommand, _Arguments()))

    def list_rights(self, cluster: ClusterName | None) -> Iterator[Right]:
        """Yield the rights on a cluster or, for None, the exports, which belong to none."""
        for command in self.commands:
            is_export = command.action.name in _LOG_ACTIONS and command.subcommand.change is not None
            if is_export == (cluster is None):
                yield from self._list_forms(command, cluster)

    def _list_forms(self, command: Command, cluster: ClusterName | None) -> Iterator[Right]:
        plain = self._find_right(command, "", cluster)
        if plain.holders:
            yield plain
        if command.subcommand.change is None:
            return
        for argument, spelling, arguments in _VARIANTS:
            if argument in field_types(command.subcommand.args):
                variant = self._find_right(replace(command, args=arguments), spelling, cluster)
                is_different = (variant.holders, variant.requirements) != (plain.holders, plain.requirements)
                is_routine_alone = variant.if_routine and not plain.if_routine
                if variant.holders and (is_different or is_routine_alone):
                    yield variant

    def _find_right(self, command: Command, variant: str, cluster: ClusterName | None) -> Right:
        holders = find_holders(partial(self._is_admitted, command, cluster), self._list_groups(cluster))
        if command.subcommand.change is None:
            return Right(command, variant, holders)
        requirements = policy.requirements_for(command, cluster, self._rules)
        may_be_routine = (command.action.name, command.subcommand.name) in policy.ROUTINE_COMMANDS
        matching = policy.find_matching(command, cluster, self._rules)
        if_routine = None
        if may_be_routine and not command.args.accept and any(rule.self_confirm_routine for rule in matching):
            if_routine = policy.requirements_for(command, cluster, self._rules, is_routine=True)
        return Right(command, variant, holders, requirements, if_routine)

    def _is_admitted(self, command: Command, cluster: ClusterName | None, user: User) -> bool:
        try:
            for place in dict.fromkeys((None, cluster)):  # as the pipeline does
                self._gatekeeper.authorize(user, command, place)
        except UserError:
            return False
        return True

    def _list_groups(self, cluster: ClusterName | None) -> frozenset[str]:
        groups: set[str] = set()
        for rule in self._rules:
            if cluster is None or not rule.clusters or cluster in rule.clusters:
                groups |= rule.named_groups
        return frozenset(groups - {ANYONE})

    def list_delegated(self, delegation: Delegation, cluster: ClusterName) -> Iterator[Right]:
        """Yield what the delegation's groups may do to their own guests, if the plan affects no others."""
        holders = frozenset(frozenset({group}) for group in delegation.groups)
        delegate = _make_user(delegation.groups)
        for command in self.commands:
            name = f"{command.action.name} {command.subcommand.name}"
            if command.subcommand.change is None and self._delegates.opens(delegate, command, cluster):
                yield Right(command, "", holders)
            elif name in delegation.actions and self._admits_delegate(delegate, command, cluster):
                find = partial(
                    delegated_requirements, command, cluster, self._rules, delegation.groups, is_for_team=True
                )
                if_routine = find(is_alone=True) if name in delegation.confirm_alone else None
                yield Right(command, "", holders, find(is_alone=False), if_routine)

    def _admits_delegate(self, user: User, command: Command, cluster: ClusterName) -> bool:
        try:
            self._gatekeeper.admit(user, command, cluster)
        except UserError:
            return False
        return True

    def find_viewers(self, cluster: ClusterName) -> Holders:
        """Return who sees the cluster's requests, and so may review a use of break-glass."""
        requirements = policy.requirements_for(READING, cluster, self._rules)  # any command has the same viewers
        return find_holders(lambda user: can_view(user, requirements), self._list_groups(cluster))

    def find_log_readers(self) -> dict[Scope, Holders]:
        """Return who may read the audit log, by the level that these groups alone give."""
        groups = self._list_groups(None)
        admitted = find_holders(partial(self._is_admitted, READING, None), groups)
        candidates = set(admitted)
        for group in self._reading.groups:  # its level applies even if its members need another group to get in
            is_enough = self._is_admitted(READING, None, _make_user({group}))
            candidates |= {frozenset({group})} if is_enough else {needed | {group} for needed in admitted}

        by_level: dict[Scope, Holders] = {}
        for candidate in candidates:
            level = self._reading.scope(_make_user(candidate))
            by_level[level] = by_level.get(level, frozenset()) | {candidate}
        return by_level


def find_holders(is_allowed: Callable[[User], bool], groups: frozenset[str]) -> Holders:
    """Return the smallest sets of groups that `is_allowed` accepts. A further group never takes a right away."""
    holders: set[frozenset[str]] = set()
    searched = set()
    pending = [groups]
    while pending:
        available = pending.pop()
        if available in searched:
            continue
        searched.add(available)
        needed = next((known for known in holders if known <= available), None)
        if needed is None:
            if not is_allowed(_make_user(available)):
                continue
            needed = _drop_needless(is_allowed, available)
            holders.add(needed)
        pending += [available - {group} for group in needed]  # any other smallest set lacks one of these
    return frozenset(holders)


def _drop_needless(is_allowed: Callable[[User], bool], groups: frozenset[str]) -> frozenset[str]:
    needed = groups
    for group in sorted(groups):
        if is_allowed(_make_user(needed - {group})):
            needed -= {group}
    return needed


def _make_user(groups: Collection[str]) -> User:
    return User(Account("", ""), "", "", MembershipStatus.MEMBER, "en", frozenset(groups))
