"""Decide who may ask: parse a line, choose its cluster, and apply the policy and the delegations.

Reading, planning and wording are left to a `Responder`, which is given a command only after it has been admitted.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Protocol, Self

from bot.approvals.requirements import ApprovalRequirements
from bot.commands import policy
from bot.commands.cluster_choice import ClusterChooser, ConfiguredCluster
from bot.commands.delegation.access import DelegateAccess
from bot.commands.delegation.admission import Admission, KnownGuest, admit_guests
from bot.commands.gatekeeper import Gatekeeper
from bot.commands.result import LocalChange, Response
from bot.commands.syntax import parser
from bot.commands.syntax.parser import Command
from bot.core.action import Action, NodeUnreachableError, Report
from bot.core.delegation import Delegation
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.core.introspect import field_types
from bot.core.legacy.plans import actions_for_line
from bot.core.names import ClusterName
from bot.core.plan import Plan
from bot.core.secure_setup import SecureSetup
from bot.core.traits import Trait

LocalHandler = Callable[[Command, User, str | None], Report | Text | LocalChange]
"""Answer from the bot's own data, given the user and channel. A `Text` is the reply to an interaction."""


class ClusterSession(Protocol):
    """The reads for one command on one cluster."""

    def read_guests(self) -> Sequence[KnownGuest]:
        """Return every guest with its pool and tags. Raise `UserError` if they cannot be read."""

    def refuse(self, error: UserError) -> Response:
        """Word a refusal, without running the action."""

    def answer(self, admission: Admission | None) -> Response:
        """Gather the facts, and let the action report or plan."""


class Responder[C](Protocol):
    """Everything about a command that grants no permission. Its methods complete the response that they are given."""

    def resolve(self, line: str, channel: str | None, authorize: Callable[[Command], C]) -> str:
        """Return the standard form of a line, which is then authorized as if it had been typed.

        It may ask or name a cluster's nodes only after `authorize` has returned that cluster.
        """

    def answer_locally(self, response: Response, command: Command, result: Report | Text | LocalChange) -> Response:
        """Present the result of a `LocalHandler`."""

    def answer_without_facts(self, response: Response, command: Command, user: User, channel: str | None) -> Response:
        """Answer a command that reads nothing, such as `help`."""

    def open_session(
        self, response: Response, command: Command, user: User, cluster: C, *, is_limited: bool
    ) -> ClusterSession:
        """Prepare the reads. If `is_limited`, the answer may be only about the guests delegated to the user."""

    def finish(self, response: Response, command: Command, user: User, cluster: ClusterName | None) -> Response:
        """Add the buttons, and withhold what a delegate may not see."""


@dataclass(frozen=True, kw_only=True)
class CommandPipeline[C: ConfiguredCluster]:
    """The permissions of one configuration, and the order in which they are checked.

    Attributes:
        delegations: What teams may do to their own guests, although `rules` exclude them.
        setup: Whether the config has an audit key, and how to complete it.
        is_read_only: Whether every change to a cluster is refused.
        shell_only: The people without a Slack account. They cannot confirm, so none of their requests is routine.
        local_handlers: The handlers of the commands that query no node, by "ACTION" or "ACTION SUBCOMMAND".
        precheck: Raises `UserError` for a command that the caller does not accept, before it has any effect.
        allows_open_rules: Whether `rules` may lack `policy.DENY_BY_DEFAULT`, which opens the bot to everyone.
        preferred_clusters: Set by `for_user`.
    """

    clusters: Mapping[ClusterName, C]
    actions: Mapping[str, Action]
    rules: Sequence[policy.Rule]
    delegations: Sequence[Delegation] = ()
    setup: SecureSetup
    is_read_only: bool
    shell_only: frozenset[str]
    local_handlers: Mapping[str, LocalHandler]
    precheck: Callable[[Command], None]
    allows_open_rules: bool = False
    preferred_clusters: frozenset[ClusterName] = frozenset()

    def __post_init__(self) -> None:
        if policy.DENY_BY_DEFAULT not in self.rules and not self.allows_open_rules:
            raise ValueError("rules without DENY_BY_DEFAULT would give everyone access")

    @property
    def chooser(self) -> ClusterChooser[C]:
        return ClusterChooser(self.clusters, self.rules, self.delegations, self.preferred_clusters)

    @property
    def delegates(self) -> DelegateAccess:
        return DelegateAccess(self.actions, self.rules, self.delegations)

    @property
    def gatekeeper(self) -> Gatekeeper:
        return Gatekeeper(
            self.actions, self.rules, self.delegations, self.local_handlers.keys(), self.is_read_only, self.setup
        )

    def for_user(self, user: User) -> Self:
        """Return the pipeline that chooses the cluster for this user, which differs only for a delegate."""
        preferred = self.chooser.list_preferred(user)
        if preferred == self.preferred_clusters:
            return self
        return replace(self, preferred_clusters=preferred)

    # From a line to a response

    def run(
        self, line: str, user: User, channel: str | None, build_responder: Callable[[Self], Responder[C]]
    ) -> Response:
        """Admit a line and have it answered. `build_responder` is given the pipeline as it applies to this user."""
        pipeline = self.for_user(user)
        if user.person in self.shell_only:
            pipeline = pipeline._without_confirming_alone()

        response = pipeline._answer_line(line, user, channel, build_responder(pipeline))
        if response.refusal is None:
            return response
        return replace(response, refusal=self.chooser.adapt_refusal(response.refusal, user))

    def _without_confirming_alone(self) -> Self:
        rules = [replace(rule, self_confirm_routine=False) for rule in self.rules]
        delegations = [replace(delegation, confirm_alone=frozenset()) for delegation in self.delegations]
        return replace(self, rules=rules, delegations=delegations)

    def _answer_line(self, line: str, user: User, channel: str | None, responder: Responder[C]) -> Response:
        try:
            resolved = responder.resolve(line, channel, partial(self._choose_authorized_cluster, user, channel))
            command = parser.parse(resolved, self.actions)
        except parser.IncompleteCommandError as incomplete:
            return Response(line, refusal=incomplete.text, is_incomplete=True)
        except UserError as error:
            return Response(line, refusal=error.text)

        cluster = self.cluster_name(command, channel)
        response = self._start_response(line, resolved, command, user, channel)
        try:
            response = self._dispatch(response, command, user, channel, responder)
        except UserError as error:
            return refuse(response, error)

        if response.report is not None and self._is_closed_to_channel(command, cluster, channel):
            response = replace(response, is_private=True)
        return responder.finish(response, command, user, cluster)

    def _start_response(self, line: str, resolved: str, command: Command, user: User, channel: str | None) -> Response:
        """Say what was asked. Only an authorized user learns the names of the cluster and its nodes."""
        cluster = self.cluster_name(command, channel)
        response = Response(line, action=command.action.name, subcommand=command.subcommand.name, cluster=cluster)
        if command.action.name in self.local_handlers:
            response = replace(response, logged_cluster=self._find_local_cluster(command, channel))
        elif cluster and not self.chooser.is_known_to(user, cluster):
            response = replace(response, cluster=None, logged_cluster=cluster)
        if resolved != line and self.delegates.is_authorized(user, command, cluster):
            response = replace(response, line=resolved, is_resolved=True)
        return response

    def _dispatch(
        self, response: Response, command: Command, user: User, channel: str | None, responder: Responder[C]
    ) -> Response:
        # The rules for all clusters come first, so that a user whom they exclude learns nothing about any cluster.
        self._admit(user, command, None)
        self.precheck(command)

        if handler := self._find_local_handler(command):
            return responder.answer_locally(response, command, handler(command, user, channel))
        if not _reads_facts(command):
            return responder.answer_without_facts(response, command, user, channel)

        cluster = self.chooser.choose(command.cluster, channel, user)
        self._admit(user, command, cluster.name)
        is_limited = self._is_limited(user, command, cluster.name)
        session = responder.open_session(response, command, user, cluster, is_limited=is_limited)
        try:
            admission = self._admit_guests(user, command, cluster.name, session.read_guests)
        except UserError as error:
            return session.refuse(error)
        return session.answer(admission)

    def _choose_authorized_cluster(self, user: User, channel: str | None, command: Command) -> C:
        self._admit(user, command, None)
        cluster = self.chooser.choose(command.cluster, channel, user)
        self._admit(user, command, cluster.name)
        return cluster

    def _admit(self, user: User, command: Command, cluster: ClusterName | None) -> None:
        """Raise `UserError` unless the policy or a delegation lets the user issue the command, for some guests."""
        is_delegated_read = command.subcommand.change is None and self.delegates.opens(user, command, cluster)
        if not is_delegated_read:
            self.gatekeeper.admit(user, command, cluster)

    def _admit_guests(
        self, user: User, command: Command, cluster: ClusterName, read_guests: Callable[[], Sequence[KnownGuest]]
    ) -> Admission | None:
        """Return the delegation that covers the command. Raise `UserError` if there is none, and the user needs one."""
        if not self.gatekeeper.is_delegated(user, command, cluster):
            return None
        is_optional = self.gatekeeper.admit(user, command, cluster)
        try:
            guests = read_guests()
            sees_all = self.delegates.sees_all_guests(user, cluster)
            return admit_guests(
                user, command, cluster, guests, self.delegations, is_optional=is_optional, sees_all_guests=sees_all
            )
        except UserError:
            if is_optional:
                return None
            raise

    def _is_limited(self, user: User, command: Command, cluster: ClusterName) -> bool:
        """Return whether the user may learn only about the guests that are delegated to them."""
        return self.delegates.opens(user, command, cluster) and bool(self.delegates.find_limit(user, cluster))

    def _is_closed_to_channel(self, command: Command, cluster: ClusterName | None, channel: str | None) -> bool:
        if not cluster or not channel:
            return False
        return not policy.is_open_to_channel(command.action.name, cluster, channel, self.rules)

    def _find_local_handler(self, command: Command) -> LocalHandler | None:
        action = command.action.name
        return self.local_handlers.get(action) or self.local_handlers.get(f"{action} {command.subcommand.name}")

    def _find_local_cluster(self, command: Command, channel: str | None) -> ClusterName | None:
        """Return the cluster of a command that is answered from the bot's own data, unless it concerns all."""
        if command.cluster is None and not command.has(Trait.CONCERNS_ONE_CLUSTER):
            return None
        return self.chooser.find(command.cluster, channel)

    # Single checks, for forms and buttons

    def cluster_name(self, command: Command, channel: str | None) -> ClusterName | None:
        """Return the cluster to record in the ledger, even if the command is refused."""
        if command.action.name in self.local_handlers or not _reads_facts(command):
            return None
        return self.chooser.find(command.cluster, channel)

    def authorize_line(self, who: User, line: str, cluster: str) -> None:
        """Raise `UserError` unless the user could type the line for the cluster, or for none if that is empty."""
        command = parser.parse(line, self.actions)
        self.gatekeeper.authorize(who, command, ClusterName(cluster) if cluster else None)

    def admit_offered(
        self,
        user: User,
        command: Command,
        cluster: ClusterName | None,
        read_guests: Callable[[], Sequence[KnownGuest]] | None,
    ) -> None:
        """Raise `UserError` unless `run` would admit the command. `read_guests` is None if it names no guests yet."""
        self._admit(user, command, None)
        is_local = self._find_local_handler(command) is not None or not _reads_facts(command)
        if command.cluster and not is_local:  # a stored request may name a cluster that was renamed or removed
            self.chooser.choose(command.cluster, None, user)
        if cluster is None or (is_local and command.cluster is None):
            return
        self._admit(user, command, cluster)
        if read_guests and command.subcommand.change and not self.gatekeeper.admit(user, command, cluster):
            self._admit_guests(user, command, cluster, read_guests)

    def may_read_logs(self, who: User, cluster: str) -> bool:
        """Return whether the user may use `logs` on the cluster, and so see step output."""
        try:
            policy.require_logs(who, cluster, self.rules)
        except UserError:
            return False
        return True

    # The current policy for a stored plan

    def current_requirements(self, approved: Plan) -> ApprovalRequirements | None:
        """Return the requirements under the current policy; None if the command or cluster no longer exists."""
        command = parse_stored(approved, self.actions, self.clusters)
        if command is None:
            return None
        return self.gatekeeper.current_requirements(approved, command)

    def may_ask(self, who: User, approved: Plan) -> bool:
        """Return whether the current policy lets the user request the plan; True if its command or cluster is gone."""
        command = parse_stored(approved, self.actions, self.clusters)
        if command is None:
            return True
        return self.gatekeeper.may_ask(who, command, approved)


def parse_stored(plan: Plan, actions: Mapping[str, Action], clusters: Collection[ClusterName]) -> Command | None:
    """Parse a plan's command line, or return None if the command or cluster has left the configuration."""
    if plan.cluster and plan.cluster not in clusters:
        return None
    try:
        return parser.parse(plan.line, actions_for_line(plan, actions))
    except UserError:
        return None


def refuse(response: Response, error: UserError) -> Response:
    return replace(response, refusal=error.text, unknown=isinstance(error, NodeUnreachableError))


def _reads_facts(command: Command) -> bool:
    return bool(field_types(command.subcommand.facts))
