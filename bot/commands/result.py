"""The results of processing a command: a report, a refusal or a proposed change."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from bot.approvals.messages import InteractionType
from bot.approvals.own_guests import OwnGuests
from bot.approvals.request import Request
from bot.approvals.requirements import ApprovalRequirements
from bot.commands.delegation.admission import KnownGuest
from bot.commands.reads.read_log import OutputDigest
from bot.core.action import Report
from bot.core.attachments import WebLink
from bot.core.i18n import Text, join_texts
from bot.core.names import ClusterName, truncate
from bot.core.output.redact import redact
from bot.core.plan import Plan


class ButtonJudge(Protocol):
    """Which buttons a view may have. `bot.services.buttons.ButtonGate` implements it."""

    def may_run(self, line: str, cluster: str = "") -> bool: ...
    def may_decide(self, request: Request, type_: InteractionType) -> bool: ...
    def may_open(self, request: Request) -> bool: ...
    def may_repeat(self, request: Request) -> bool: ...
    def shared(self) -> ButtonJudge: ...


@dataclass(frozen=True)
class Proposal:
    """A plan that passed its checks, with its approval requirements."""

    plan: Plan
    requirements: ApprovalRequirements
    reason: str = ""
    ticket: str = ""


@dataclass(frozen=True)
class LocalChange:
    """A requested operation on the bot's own data that needs approval and involves no node.

    Attributes:
        line: The command line, with relative times resolved.
        facts: The facts for its subcommand.
    """

    line: str
    facts: Any


@dataclass(frozen=True)
class ReplanResult:
    """Fresh facts and the plan built from them."""

    facts: Any
    plan: Plan


@dataclass(frozen=True)
class Response:
    """The result of a command.

    Attributes:
        outputs: Digests of everything read from nodes.
        proposal: The change to submit for approval.
        blocked: Whether a check blocked the change; `report` explains why.
        message: The reply to an interaction with a request.
        is_incomplete: Whether it was refused only for missing arguments, which a form can ask for.
        is_interim: Whether the command is still running and a final response follows.
        is_resolved: Whether `line` is a rewritten form of what the user typed.
        offers: Commands that a phrase may mean, to be shown as buttons.
        shared: The messages of an earlier report to post in the channel, below `message`.
        unused: The words of a phrase that `line` does not take into account.
        is_on_card: Whether a card in front of the user shows what `message` says, so that Slack needs no reply.
        submitted: The request that `message` announces.
        logged_cluster: The cluster that an answer from the bot's own data concerns, for its audit event.
        includes: The other reads, by action name, whose content the report shows under their permissions.
        links: The links to Proxmox VE that follow the report or the refusal.
        is_private: Whether the channel in which it was asked has no access to the cluster.
        may_quote_hooks: Whether the report can hold a hook script's output, which only this user may be shown.
        duplicate: The open request that `refusal` names, which is shown instead of a new one.
        notice: What else the requester of `submitted` should know.
        own_guests: For a delegate, the only guests that the answer may name.
        offers_form: Whether the reply needs a button for the form that a slash command would have opened.
        delegated_guests: The pools and tags of `own_guests`.
        gate: Decides which buttons the reply keeps.
    """

    line: str
    report: Report | None = None
    refusal: Text | None = None
    action: str | None = None
    subcommand: str | None = None
    cluster: ClusterName | None = None
    outputs: tuple[OutputDigest, ...] = ()
    unknown: bool = False  # refused because no node could be reached
    proposal: Proposal | None = None
    blocked: bool = False
    message: Text | None = None
    is_incomplete: bool = False
    is_interim: bool = False
    is_resolved: bool = False
    offers: tuple[str, ...] = ()
    shared: tuple[Mapping[str, Any], ...] = ()
    unused: tuple[str, ...] = ()
    is_on_card: bool = False
    logged_cluster: ClusterName | None = None
    submitted: Request | None = None
    includes: tuple[str, ...] = ()
    links: tuple[WebLink, ...] = ()
    is_private: bool = False
    may_quote_hooks: bool = False
    duplicate: Request | None = None
    notice: Text | None = None
    own_guests: OwnGuests | None = None
    offers_form: bool = False
    delegated_guests: tuple[KnownGuest, ...] = ()
    gate: ButtonJudge | None = field(default=None, compare=False, repr=False)

    @property
    def understood(self) -> Text | None:
        """The notice that tells the user how their input was read, if it was rewritten."""
        if not self.is_resolved:
            return None
        notice = UNDERSTOOD.format(line=truncate(redact(self.line), 300))
        return join_texts((notice, describe_unused(self.unused)), "\n") if self.unused else notice


def describe_unused(runs: Sequence[str]) -> Text:
    return _UNUSED.format(words=join_texts((_QUOTED.format(words=redact(run)) for run in runs), ", "))


UNDERSTOOD = Text("Understood as: {suggestion}").suggest("{line:words}")
_UNUSED = Text("Words not used: {words}")
_QUOTED = Text("“{words}”")
