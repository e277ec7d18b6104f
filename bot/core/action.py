"""MERGED

The contract: what an action declares, and the values that pass through it. No effects here.

A change as the module beside its action declares it: what every one of them has goes by the same name there.

What facts may hold that no node of the cluster is asked: hosts beside it, and other clusters.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, ClassVar, Generic, Protocol, Self, TypeAlias, TypeVar

from bot.core.attachments import Attachment, NavButton
from bot.core.errors import BotError
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate
from bot.core.redact import redact

A = TypeVar("A")
F = TypeVar("F")
T = TypeVar("T")
READ_TIMEOUT_S = 20
Json: TypeAlias = "str | int | bool | list[Json] | dict[str, Json] | None"


class Risk(StrEnum):
    """How much a verb can hurt; `policy.py` says which is which and what each level requires."""

    READ = "read"
    CHANGE = "change"
    DESTRUCTIVE = "destructive"


class Severity(StrEnum):
    """How good the news is: decides the mark in front of a headline or a finding."""

    GOOD = "good"
    NOTE = "note"
    WARNING = "warning"
    BAD = "bad"
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class CommandResult:
    """What one remote command answered. *sent_at_us*: Unix time in microseconds by this machine's clock.

    *key*: the public key with which the bot logged in there, as a line of authorized_keys has it, without its comment.
    """

    node: NodeName
    exit: int
    stdout: str
    stderr: str = ""
    truncated: bool = False
    sent_at_us: int = 0
    took_us: int = 0
    key: str = ""


@dataclass(frozen=True)
class RemoteCommand:
    """One read to run on one node. *timeout_s* is in seconds and holds on the node too."""

    node: NodeName
    argv: tuple[str, ...]
    timeout_s: int = READ_TIMEOUT_S


class NodeUnreachableError(UserError):
    """A node did not answer: no connection, no login, an unknown host key, or too late."""


class ParseError(BotError, ValueError):
    """A node answered something its parser does not understand; the message names the line, is short, and quotes no secret."""

    def __init__(self, why: str) -> None:
        super().__init__(truncate(redact(why), 300))


class Fact(Protocol):
    """A question to a node: the command, and how its output is read. `parse` raises `Unreadable` for what it cannot read."""

    ARGV: ClassVar[tuple[str, ...]]

    @classmethod
    def parse(cls, output: CommandResult) -> Self: ...


class ApiFact(Protocol):
    """Something a node's API can be asked, if a token is configured: the path, and how its JSON is read."""

    PATH: ClassVar[str]

    @classmethod
    def parse(cls, output: CommandResult) -> Self: ...


@dataclass(frozen=True)
class PerNode(Generic[T]):
    """A fact asked of every node; *silent* are those that gave no usable answer, and why."""

    by_node: Mapping[NodeName, T]
    silent: Mapping[NodeName, Text]

    @property
    def any(self) -> T | None:
        """The answer of the first node that gave one."""
        return next(iter(self.by_node.values()), None)


FollowupReads: TypeAlias = Mapping[str, Mapping[NodeName, tuple[str, ...]]]
"""What to ask when the other facts are known: commands by field and node."""
NOT_QUERIED: PerNode[Any] = PerNode({}, {})
"""The default of a field that only `Verb.further` asks for."""


@dataclass(frozen=True)
class Finding:
    """One thing a check saw; a blocking one forbids the action. *fix* says what to do about it.

    *ask*: the command of ours that would mend it, as it is typed after /pve-cluster; "" for none.
    """

    level: Severity
    text: Text
    fix: Text | None = None
    blocks: bool = False
    ask: str = ""

    @property
    def code(self) -> str:
        """The stable name of this kind of finding. Match on it, never on the wording."""
        return self.text.code


def blocker(text: Text, fix: Text | None = None, ask: str = "") -> Finding:
    """What forbids an action."""
    return Finding(Severity.BAD, text, fix, blocks=True, ask=ask)


@dataclass(frozen=True)
class Step:
    """One remote command of a plan, run at most once. *timeout_s* is in seconds.

    *guard* is a shell script that runs on the node right before, in the same remote step: unless it exits with 0, the
    command never runs. *secret*: what the command reads from its standard input, by its name in the cluster's table of
    the configuration; in a plan, by the reference that stands there. *marker*: what it must have printed to have
    succeeded, for commands that exit with 0 when they fail.
    """

    on: NodeName
    title: Text
    argv: tuple[str, ...]
    guard: str = ""
    timeout_s: int = 60
    secret: str = ""
    marker: str = ""


@dataclass(frozen=True)
class Votes:
    """The quorum in numbers. *survives*: how many more voters may fail, whichever they are."""

    present: int
    expected: int
    needed: int
    quorate: bool
    survives: int


Cell: TypeAlias = str | Text


@dataclass(frozen=True)
class Table:
    """Rows of cells under column heads; every row is as long as *columns*."""

    columns: tuple[Text, ...]
    rows: tuple[tuple[Cell, ...], ...]
    title: Text | None = None

    def __post_init__(self) -> None:
        if any(len(row) != len(self.columns) for row in self.rows):
            raise ValueError("a row is not as long as the columns")


@dataclass(frozen=True)
class CodeBlock:
    """Lines to show as they are, in a fixed-width font: a file, a log, a drawing."""

    title: Text
    lines: str | Text


@dataclass(frozen=True)
class Report:
    """What the person is told, in the order it is shown. *data* is the same for a program (`do --json`).

    *asks*: the commands of ours that *next* names, as `Finding.ask`. *turns*: to the pages before and after this one, and to others like it. *is_public*: for all who read there, not for who asked alone.
    *enclosed*: the files that come with it.
    """

    level: Severity
    headline: Text
    pairs: tuple[tuple[Text, Cell], ...] = ()
    findings: tuple[Finding, ...] = ()
    tables: tuple[Table, ...] = ()
    code: tuple[CodeBlock, ...] = ()
    next: tuple[Text, ...] = ()
    data: Mapping[str, Json] = field(default_factory=dict)
    asks: tuple[str, ...] = ()
    turns: tuple[NavButton, ...] = ()
    is_public: bool = False
    enclosed: Attachment | None = None


@dataclass(frozen=True, kw_only=True)
class ReminderSpec(Generic[A, F]):
    """What a verb did that lasts until somebody ends it, and of which people are reminded now and then.

    *of*: the same word for two that do the same; the newest counts. *remind*: what is told while the cluster says that it
    lasts; None: it is over, for good. Raise `Refused` where nobody can say. Both are pure.
    """

    of: Callable[[A], str]
    remind: Callable[[A, F], Report | None]


@dataclass(frozen=True, kw_only=True)
class Change(Generic[A, F]):
    """What a verb that changes a cluster declares beside its report. Every function here is pure.

    *words*: what will be done, in one sentence. *check* returns all findings; a blocking one refuses the request.
    *rests_on*: the facts on which an approval rests, with `cluster` and `config_version` at least; when they are no
    longer the same, the request is superseded. *votes*: before and after. *confirm*: what an approver must type,
    "" for nothing. *statement*: a question that an approver must answer in words, None for none.
    After the last step the cluster is looked at until the report is good, for *settle_s* seconds at most. *left*: what
    is told when the step of that number (from 0) did not succeed, or was not begun after others were, on the facts before
    and now: what is left, what to do. It is told when two looks say the same, after as many seconds at the latest.
    For *watch_s* seconds after it ended the cluster is looked at now and then, also where it is not known to have
    succeeded; the first report of *watch* is told. *watch_further*: what is then asked in place of `Verb.further`, given
    what the approval rested on; None for nothing else. *lasts*: what people are reminded of, None for nothing.
    """

    words: Callable[[A, F], Text]
    check: Callable[[A, F], list[Finding]]
    plan: Callable[[A, F], tuple[Step, ...]]
    rests_on: Callable[[A, F], dict[str, Json]]
    undo: Callable[[A, F], Text]
    votes: Callable[[A, F], tuple[Votes | None, Votes | None]] = lambda _args, _facts: (None, None)
    confirm: Callable[[A, F], str] = lambda _args, _facts: ""
    statement: Callable[[A, F], Text | None] = lambda _args, _facts: None
    settle_s: int = 0
    left: Callable[[A, F, F, int], Report] | None = None
    watch_s: int = 0
    watch: Callable[[A, F], Report | None] = lambda _args, _facts: None
    watch_further: Callable[[A, F, Mapping[str, Json]], FollowupReads] | None = None
    lasts: ReminderSpec[A, F] | None = None


@dataclass(frozen=True, kw_only=True)
class Subcommand(Generic[A, F]):
    """One thing the bot can do. Every function here is pure: values in, values out.

    The fields of *args* are the words after the verb, in order; its keyword-only fields are the `--options`
    (a `bool` one is a flag). The fields of *facts* are what is looked at: `EachNode[T]` of every node, a plain `T`
    of the first node that answers. *on* narrows both to some nodes; None means all. *change* is None for a read.
    *is_bare*: meant when the words after the action are no verb's name, as in `expected 3`.
    *further*: what can be asked only when those are known, by field and node; these fields are `EachNode[T]` with
    `NOT_ASKED` as their default, and T needs no ARGV.
    """

    name: str
    summary: Text
    args: type[A]
    facts: type[F]
    report: Callable[[A, F, F], Report]
    on: Callable[[A], tuple[NodeName, ...] | None] = lambda _args: None
    further: Callable[[A, F], FollowupReads] = lambda _args, _facts: {}
    change: Change[A, F] | None = None
    is_bare: bool = False


AnySubcommand: TypeAlias = Subcommand[Any, Any]


@dataclass(frozen=True, kw_only=True)
class Action:
    """One word after /pve-cluster, and its verbs. The first verb is meant when none is typed.

    *help* is shown by `help NAME`: what the verbs are for, what really runs behind them, what to beware of.
    """

    name: str
    summary: Text
    verbs: tuple[AnySubcommand, ...]
    help: Text | None = None


@dataclass(frozen=True)
class NoArgs:
    """For a verb that takes no words."""


@dataclass(frozen=True)
class NoFacts:
    """For a verb that looks at no node."""


A_contra = TypeVar("A_contra", contravariant=True)
F_contra = TypeVar("F_contra", contravariant=True)


class ChangeModule(Protocol[A_contra, F_contra]):
    """The functions of such a module; `Change` says what each is for."""

    def words(self, args: A_contra, facts: F_contra, /) -> Text: ...
    def plan(self, args: A_contra, facts: F_contra, /) -> tuple[Step, ...]: ...
    def rests_on(self, args: A_contra, facts: F_contra, /) -> dict[str, Json]: ...
    def undo(self, args: A_contra, facts: F_contra, /) -> Text: ...
    def votes(self, args: A_contra, facts: F_contra, /) -> tuple[Votes | None, Votes | None]: ...


def change_from_module(by: ChangeModule[A, F], check: Callable[[A, F], list[Finding]]) -> Change[A, F]:
    """What else it has is put in with `replace`."""
    return Change(words=by.words, check=check, plan=by.plan, rests_on=by.rests_on, undo=by.undo, votes=by.votes)


class ExternalHosts(tuple[NodeName, ...]):
    """As a field of facts: the hosts that the configuration names beside the nodes of a cluster, none of them a node.

    They are asked nothing but what is further, and may have steps.
    """

    __slots__ = ()


class OtherClusters(tuple[str, ...]):
    """As a field of facts: the names of the other clusters in the configuration. Nothing is asked for them."""

    __slots__ = ()
