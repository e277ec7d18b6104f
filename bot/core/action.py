"""The API for writing actions: what an action declares, and the values it receives and returns.

An action does no I/O. It declares facts, which the bot reads from the nodes, and pure functions of them:

    arguments and facts -> report
    arguments and facts -> findings, steps and preconditions -> (approval, run) -> report

The sections below follow that order: facts, findings and reports, changes, and the declarations that tie them together.
`bot.actions.backups` is a complete read, and `bot.actions.pmxcfs.backup` a small change.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import cached_property
from typing import Any, ClassVar, Literal, Protocol, Self

from bot.core.alternatives import Alternative
from bot.core.attachments import Attachment, NavButton, WebLink, WebTarget
from bot.core.claims import Claims
from bot.core.errors import BotError
from bot.core.finding_traits import FindingTrait, traits_of
from bot.core.i18n import Text, UserError
from bot.core.legacy.steps import infer_intent
from bot.core.menus import MenuSpec
from bot.core.names import NodeName, truncate
from bot.core.output.redact import redact
from bot.core.parsed_command import GuestEffect, ParsedCommand
from bot.core.step_intents import StepIntent
from bot.core.traits import Trait

READ_TIMEOUT_S = 20
MAX_OUTPUT_BYTES = 1 << 20
ROOT_PASSWORD = "root_password"  # noqa: S105 - the name of a secret
NOT_YET = 75  # a probe's exit code for "keep waiting"; EX_TEMPFAIL in sysexits.h
ROLLOUT_OPTIONS = frozenset({"--all", "--at", "--until", "--soak", "--zone", "--if-boot"})
type Json = str | int | bool | list[Json] | dict[str, Json] | None


# Facts. `bot.core.reads` has the rarer kinds of read, and `bot.core.supplied_facts` more fields that need none.


@dataclass(frozen=True)
class RemoteCommand:
    """A read-only command for one node. The timeout is also enforced there. Each stream is cut at `max_bytes`."""

    node: NodeName
    argv: tuple[str, ...]
    timeout_s: int = READ_TIMEOUT_S
    max_bytes: int = field(default=MAX_OUTPUT_BYTES, compare=False)


@dataclass(frozen=True)
class CommandResult:
    """The result of a remote command.

    Attributes:
        sent_at_us: When it was sent, in Unix microseconds by the bot's clock.
        key: The public key the bot logged in with, in authorized_keys format without the comment.
        combined: The command that was first sent in place of this one, if any.
    """

    node: NodeName
    exit: int
    stdout: str
    stderr: str = ""
    truncated: bool = False
    sent_at_us: int = 0
    took_us: int = 0
    key: str = ""
    combined: CombinedRead | None = field(default=None, kw_only=True, compare=False, repr=False)

    def complete_stdout(self) -> str:
        """Return the output. Raise `ParseError` if the command failed or its output was cut."""
        if self.exit != 0 or self.truncated:
            raise ParseError(f"exit {self.exit}: {self.stderr.strip()[:200]!r}")
        return self.stdout


class NodeUnreachableError(UserError):
    """A node did not respond: the connection, login or host key check failed, or it timed out."""

    combined: CombinedRead | None = None  # as in `CommandResult`


@dataclass(frozen=True)
class CombinedRead:
    """A command that was sent in place of several reads. Unless it `has_answered` them, each then ran by itself."""

    call: RemoteCommand
    output: CommandResult | NodeUnreachableError
    has_answered: bool


class ParseError(BotError, ValueError):
    """A node's output could not be parsed. The message should name the line; it is redacted and truncated."""

    def __init__(self, why: str) -> None:
        super().__init__(truncate(redact(why), 300))


class Fact(Protocol):
    """Information read from a node: `ARGV` is the command, and `parse` reads its output or raises `ParseError`.

    An optional `MAX_BYTES` raises the cap on its output. With `CLUSTER_WIDE = True`, `status`, `diagnose` and the
    health watch read it from one member of each partition, so `ConfigDigest` should cover its files. Plans share only
    `NodeMetrics`.
    In any command, equal outputs of a cluster-wide fact are parsed once, so `parse` must not depend on the node.
    """

    ARGV: ClassVar[tuple[str, ...]]

    @classmethod
    def parse(cls, output: CommandResult) -> Self: ...


@dataclass(frozen=True)
class PerNode[T]:
    """A fact read from several nodes.

    Attributes:
        by_node: The parsed results.
        errors: The error for each node that gave no usable result.
    """

    by_node: Mapping[NodeName, T]
    errors: Mapping[NodeName, Text]

    @property
    def any(self) -> T | None:
        """The first node's result, or None if no node gave one."""
        return next(iter(self.by_node.values()), None)


type FollowupReads = Mapping[str, Mapping[NodeName, tuple[str, ...]]]
"""Commands to run once the first facts are known, by field name and node."""
NOT_QUERIED: PerNode[Any] = PerNode({}, {})
"""The default of a facts field that only `Subcommand.followup_reads` fills in."""
UNUSED: Mapping[str, bool] = {"unused": True}
"""The metadata of an inherited facts field that is not read, where the order of the fields allows no default."""


class FactGroup:
    """The base of a facts dataclass that can be a field of another, so that shared code declares its own reads.

    A fact that several fields declare is read once. `followups_in` addresses the group's follow-up reads.

    Attributes:
        SHARED_FACTS: The cluster-wide facts of which nodes with the same /etc/pve may share one read; None for all.
        UNREAD_IN_RESULTS: The groups among its fields that only checks use, and that are not read after a run.
            Both apply only if it is not itself a field.
    """

    SHARED_FACTS: ClassVar[tuple[type, ...] | None] = None
    UNREAD_IN_RESULTS: ClassVar[tuple[str, ...]] = ()


def followups_in(group: str, reads: FollowupReads) -> FollowupReads:
    """Return `reads` as follow-ups for the `FactGroup` in the field named `group`."""
    return {f"{group}.{name}": by_node for name, by_node in reads.items()}


@dataclass(frozen=True)
class NoFacts:
    """The facts of a subcommand that queries no node."""


class ApprovedPreconditions(dict[str, Json]):
    """A facts field with the approved plan's `preconditions`. It is empty while planning, and causes no read.

    Unlike the facts from before the run, it is still available after another worker takes over.
    """

    __slots__ = ()


class RecheckedPreconditions(dict[str, Json]):
    """A facts field with the `preconditions` of the plan that is being rechecked, and otherwise empty. It causes no read.

    It lets a plan keep its earlier choice among equally valid ones, so that the approval stays valid.
    """

    __slots__ = ()


class ProtectedGuests(frozenset[int]):
    """A facts field with the VMIDs that the cluster's configuration forbids stopping. It causes no read."""

    __slots__ = ()


# Findings and reports.


class Severity(StrEnum):
    """The severity of a report or finding, which selects its icon."""

    GOOD = "good"
    NOTE = "note"
    WARNING = "warning"
    BAD = "bad"
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class Subject:
    """What a finding is about. A storage or guest on one node has both set; the default is the whole cluster.

    Attributes:
        nodes: The nodes concerned. For a link, its ends.
        guests: VMIDs.
        link: The corosync link number.
    """

    nodes: tuple[NodeName, ...] = ()
    guests: tuple[int, ...] = ()
    storage: str = ""
    link: int | None = None

    def to_json(self) -> Json:
        return {
            "nodes": list(self.nodes),
            "guests": list(self.guests),
            "storage": self.storage or None,
            "link": self.link,
        }

    @classmethod
    def from_json(cls, document: Mapping[str, Any]) -> Subject:
        nodes = tuple(map(NodeName, document["nodes"]))
        return cls(nodes, tuple(document["guests"]), document["storage"] or "", document["link"])


@dataclass(frozen=True)
class Finding:
    """One result of a check.

    Attributes:
        fix: What the user should do about it.
        blocks: Whether it prevents the change.
        command: A suggested command that fixes it, without the leading /pve-cluster.
        subject: What it is about.
        override: The word with which `--accept` turns this blocker into a warning, if any.
        question: What approvers must answer, besides typing a confirmation, if a plan has this finding.
        is_inconclusive: Whether a read that failed also leads to it, although it does not quote that read's error.
        is_context: Whether a health check has added it to a plan. It then describes the cluster, and not the change.
    """

    level: Severity
    text: Text
    fix: Text | None = None
    blocks: bool = False
    command: str = ""
    subject: Subject = field(default=Subject(), kw_only=True, compare=False)
    override: str = field(default="", kw_only=True, compare=False)
    question: Text | None = field(default=None, kw_only=True, compare=False)
    is_inconclusive: bool = field(default=False, kw_only=True, compare=False)
    is_context: bool = field(default=False, kw_only=True, compare=False)

    @property
    def code(self) -> str:
        """The stable name of this kind of finding. Match on it, never on the wording."""
        return self.text.code

    @property
    def is_risk(self) -> bool:
        """Whether it is more than a note."""
        return self.blocks or self.level not in {Severity.GOOD, Severity.NOTE}

    def has(self, trait: FindingTrait) -> bool:
        return trait in traits_of(self.code)


def blocker(text: Text, fix: Text | None = None, command: str = "", *, override: str = "") -> Finding:
    """Build a finding that prevents the change, unless the requester accepts the risk named `override`."""
    return Finding(Severity.BAD, text, fix, blocks=True, command=command, override=override)


def inconclusive_blocker(text: Text, fix: Text | None = None, command: str = "") -> Finding:
    """Build a blocker about something that is absent, which may only be because its read failed."""
    return Finding(Severity.BAD, text, fix, blocks=True, command=command, is_inconclusive=True)


def as_context(findings: Iterable[Finding]) -> list[Finding]:
    """Mark the findings of health checks for a plan."""
    return [replace(finding, is_context=True) for finding in findings]


type Cell = str | Text


@dataclass(frozen=True)
class Table:
    """A table in a report. Every row has one cell per column.

    The last `minor_columns` may need sideways scrolling on a phone. If any other would, Slack shows rows as paragraphs.
    """

    columns: tuple[Text, ...]
    rows: tuple[tuple[Cell, ...], ...]
    title: Text | None = None
    minor_columns: int = field(default=0, kw_only=True)

    def __post_init__(self) -> None:
        if any(len(row) != len(self.columns) for row in self.rows):
            raise ValueError("each row must have one cell per column")


@dataclass(frozen=True)
class CodeBlock:
    """Preformatted text, such as a file, log or diagram."""

    title: Text
    lines: str | Text


@dataclass(frozen=True, kw_only=True)
class Brief:
    """How Slack shortens a health report. The report itself stays complete.

    Attributes:
        full: The command that shows the whole report, in the format of `Finding.command`.
        findings_max: How many findings to list below the headline, besides risks to data and failed checks.
            If it is set, evidence, most fixes and the pairs are left to the whole report, like the tables.
        lines: What stands for the pairs and tables.
        commands: Those of `Report.commands` that keep their button.
        small_lines: Like `lines`, for what is in order. They are shown in small type.
    """

    full: str
    findings_max: int | None = None
    lines: tuple[Text, ...] = ()
    commands: tuple[str, ...] = ()
    small_lines: tuple[Text, ...] = ()


@dataclass(frozen=True, kw_only=True)
class Section:
    """A part of a report with its own verdict and buttons, such as one of several clusters.

    Attributes:
        footer: Says how old the content is.
        is_short: Whether it is a line in a list, with at most one button.
    """

    level: Severity
    title: Text
    findings: tuple[Finding, ...] = ()
    lines: tuple[Text, ...] = ()
    footer: Text | None = None
    buttons: tuple[NavButton, ...] = ()
    cluster: str = ""
    is_short: bool = False


class _NodeVerdict(Protocol):
    """What a report's readers need of `bot.cluster.node_verdict.NodeVerdict`, which is in a higher layer."""

    @property
    def ssh_error(self) -> Text | None: ...
    @property
    def is_silent(self) -> bool: ...
    @property
    def is_running(self) -> bool: ...
    @property
    def is_off(self) -> bool: ...
    @property
    def is_on_but_silent(self) -> bool: ...
    @property
    def has_new_host_key(self) -> bool: ...
    @property
    def may_be_quorate(self) -> bool: ...
    @property
    def next_command(self) -> str: ...
    def describe(self, *, with_time: bool = True) -> Text: ...


class _EvidenceRequest(Protocol):
    """A `bot.cluster.recent_evidence.subjects.EvidenceRequest`, which is in a higher layer."""

    @property
    def subject(self) -> Subject: ...


@dataclass(frozen=True)
class Report:
    """The output of a command, with fields in display order.

    Attributes:
        pairs: Labelled values.
        next: Suggested next steps.
        data: The machine-readable form, for `do --json`.
        commands: The commands mentioned in `next`, in the format of `Finding.command`.
        buttons: Buttons for paging and related reports.
        is_public: Whether the whole channel sees it, not only the requester.
        attachment: The attached files.
        findings_first: Whether the findings come before `pairs`.
        summary: The overall state, if the headline names a finding instead. It follows that finding's advice.
        small_pairs: Groups of labels. Slack shows the `pairs` of each group together, in small type.
        pair_buttons: The buttons that Slack shows below `pairs`, by the pair's index. They leave the report in place.
        brief: The shorter form for Slack, if any.
        sections: Shown before the tables.
        verdicts: The state of each node that ran none of the command's reads. The processor fills it in, also for a
            refusal. It is not shown or stored.
        deferred: The JSON description of a private report that follows in Slack. That report is never stored.
        evidence_request: The guest, node or storage whose recent evidence the processor adds. It is not shown or stored.
        code_first: Whether `code` follows the headline, before any button.
        is_final: Whether this result of a change cannot improve, so that the bot does not wait for `Change.settle_s`.
        web_target: What to link to in Proxmox VE. It is not shown or stored.
        links: Those links, in the result of a run. The processor fills them in. A reply has `Response.links`.
        parsed_commands: In the result of a run, what its commands mean. The processor fills them in.
    """

    level: Severity
    headline: Text
    pairs: tuple[tuple[Text, Cell], ...] = ()
    findings: tuple[Finding, ...] = ()
    tables: tuple[Table, ...] = ()
    code: tuple[CodeBlock, ...] = ()
    next: tuple[Text, ...] = ()
    data: Mapping[str, Json] = field(default_factory=dict)
    commands: tuple[str, ...] = ()
    buttons: tuple[NavButton, ...] = ()
    is_public: bool = False
    attachment: Attachment | None = None
    findings_first: bool = False
    summary: Text | None = field(default=None, kw_only=True)
    small_pairs: tuple[tuple[Text, ...], ...] = field(default=(), kw_only=True)
    pair_buttons: Mapping[int, NavButton] = field(default_factory=dict, kw_only=True)
    brief: Brief | None = field(default=None, kw_only=True)
    sections: tuple[Section, ...] = field(default=(), kw_only=True)
    verdicts: Mapping[NodeName, _NodeVerdict] = field(default_factory=dict, kw_only=True, compare=False)
    deferred: str = field(default="", kw_only=True)
    evidence_request: _EvidenceRequest | None = field(default=None, kw_only=True, compare=False, repr=False)
    code_first: bool = field(default=False, kw_only=True)
    is_final: bool = field(default=False, kw_only=True, compare=False, repr=False)
    web_target: WebTarget | None = field(default=None, kw_only=True, compare=False, repr=False)
    links: tuple[WebLink, ...] = field(default=(), kw_only=True, compare=False, repr=False)
    parsed_commands: Mapping[str, ParsedCommand] = field(default_factory=dict, kw_only=True, compare=False, repr=False)

    @property
    def refers_to_web(self) -> bool:
        """Whether it tells the reader to go to Proxmox VE. A brief report may leave that advice out."""
        texts = [self.headline, *self.next]
        if not self.brief:
            texts.extend(finding.fix for finding in self.findings if finding.fix)
        return any(text.refers_to_web for text in texts)


# Changes.


class Risk(StrEnum):
    """How much damage a subcommand can do. `bot.commands.policy` assigns risks and their requirements."""

    READ = "read"
    CHANGE = "change"
    DESTRUCTIVE = "destructive"


@dataclass(frozen=True)
class Step:
    """A remote command in a plan, run at most once unless it is a wait.

    Attributes:
        on: The node to run it on.
        guard: A shell script run immediately before, in the same unit. The command runs only if it exits with 0.
        secret: The secret to pass on stdin. Actions give its name in the cluster's configuration; the stored plan has
            the reference configured under that name.
        marker: Output required for success, for commands that exit with 0 even on failure.
        key_commands: For a script, the commands to show on the request card, copied exactly from the script.
        key_files: The files that a script changes, as it spells them. Shown where its commands would say nothing.
        wait: Whether `argv` is a quick read-only probe, which the bot repeats until it exits with 0. `NOT_YET` or no
            response continues the wait; any other exit code, or `timeout_s`, fails it. It has no guard or secret.
            $BOT_TIME holds the bot's Unix time.
        kill_on_timeout: If false, a step that exceeds `timeout_s` is reported as overdue and keeps running.
        phase: The heading under which the card groups consecutive steps.
        disrupts: The nodes whose absence is expected while this is the current step.
        until_silent: Whether the node is meant to stop responding for good. A wait then succeeds on silence, and so
            does a command whose result can no longer be read. Silence does not prove that the node is off.
        on_bmc: Whether the bot's host sends it to the BMC of `on`. `bot.cluster.changes.power` builds such steps.
        guard_on: The node that runs the guard of a step on a BMC.
        declares: What the command does, if any code decides on that. It repeats `argv`, so steps are equal without it.
    """

    on: NodeName
    title: Text
    argv: tuple[str, ...]
    guard: str = ""
    timeout_s: int = 60
    secret: str = ""
    marker: str = ""
    key_commands: tuple[str, ...] = ()
    key_files: tuple[str, ...] = ()
    wait: bool = False
    kill_on_timeout: bool = True
    phase: Text | None = None
    disrupts: tuple[NodeName, ...] = ()
    until_silent: bool = False
    on_bmc: bool = False
    guard_on: str = ""
    declares: StepIntent | None = field(default=None, kw_only=True, compare=False)

    def __post_init__(self) -> None:
        if self.wait and (self.guard or self.secret or self.marker):
            raise ValueError("a waiting step cannot have a guard, secret or marker")

    @cached_property
    def intent(self) -> StepIntent | None:
        """What the step declares, or else what its command shows. A decision that relaxes a rule reads `declares`."""
        return self.declares or infer_intent(self.argv, on_bmc=self.on_bmc)


@dataclass(frozen=True)
class Votes:
    """Quorum figures. `survives` is how many more voters may fail in the worst case."""

    present: int
    expected: int
    needed: int
    quorate: bool
    survives: int


@dataclass(frozen=True, kw_only=True)
class ReminderSpec[A, F]:
    """Periodic reminders about a state that persists until someone ends it. All functions are pure.

    Attributes:
        of: Returns a key for the state. Of several requests with the same key, only the newest is tracked.
        remind: Returns the reminder, or None to end reminders for good. Raises `UserError` if the state is unknown.
        followup_reads: Returns the further reads that `remind` needs.
    """

    of: Callable[[A], str]
    remind: Callable[[A, F], Report | None]
    followup_reads: Callable[[F], FollowupReads] = lambda _facts: {}


@dataclass(frozen=True, kw_only=True)
class Change[A, F]:
    """The declaration of a subcommand that changes a cluster. Its functions are pure and take (args, facts).

    Attributes:
        summary: Summarizes the change in one sentence.
        check: Returns all findings. A blocking one refuses the request.
        plan: Returns the steps.
        preconditions: Returns the preconditions, including at least `cluster` and `config_version`. If they change before
            the run, the request is superseded.
        undo: Describes how to revert the change.
        votes: Returns the quorum before and after.
        confirm: Returns the word that approvers must type, if any.
        statement: Returns a question that approvers must answer, if any.
        settle_s: How long to poll after the last step for the report to turn good.
        failure_report: Builds the failure report from (args, facts before, facts now, step index) when that step failed, or was
            not started after others ran. It is sent once two polls agree, or after `settle_s`.
        watch_s: How long to check for drift after the run, even if it is not known to have succeeded.
        watch: Returns a report if there is drift, which is sent once. A later None gives the all-clear. Raises
            `UserError` if the state is unknown.
        watch_followup_reads: Replaces `Subcommand.followup_reads` in drift checks, and also receives the approved preconditions.
        reminder: The reminders to send, if any.
        bmc_settle_s: Extends `settle_s` on a cluster with BMCs, for a report that waits for a power state.
        declaration: The digest of the config that defines the change, if any. Plans carry it as the precondition of
            that name, so that an edit supersedes their requests at once.
        receivers: Returns the nodes to which guests may move. The card shows what `status` says about them.
        moved_guests: Returns those guests, so that the card shows their failed tasks. Leave it out if `check` does.
        claims: Returns what the change touches, and also receives its steps. With None, it holds the whole cluster.
        guests: For a change without claims, returns the VMIDs that it changes. No later change overtakes it on these.
            With claims, returns further VMIDs under which `history` files it.
        routine_objection: Returns why a change that can be routine is not so here, apart from its warnings.
        alternatives: Returns what to try if it is refused, the best first. The facts may be incomplete then.
        foresee: Returns the facts as the changes ahead in the queue will leave them, or else the same object.
    """

    summary: Callable[[A, F], Text]
    check: Callable[[A, F], list[Finding]]
    plan: Callable[[A, F], tuple[Step, ...]]
    preconditions: Callable[[A, F], dict[str, Json]]
    undo: Callable[[A, F], Text]
    votes: Callable[[A, F], tuple[Votes | None, Votes | None]] = lambda _args, _facts: (None, None)
    confirm: Callable[[A, F], str] = lambda _args, _facts: ""
    statement: Callable[[A, F], Text | None] = lambda _args, _facts: None
    settle_s: int = 0
    failure_report: Callable[[A, F, F, int], Report] | None = None
    watch_s: int = 0
    watch: Callable[[A, F], Report | None] = lambda _args, _facts: None
    watch_followup_reads: Callable[[A, F, Mapping[str, Json]], FollowupReads] | None = None
    reminder: ReminderSpec[A, F] | None = None
    bmc_settle_s: int = 0
    declaration: str = ""
    receivers: Callable[[A, F], Iterable[NodeName]] = lambda _args, _facts: ()
    moved_guests: Callable[[A, F], Iterable[int]] = lambda _args, _facts: ()
    claims: Callable[[A, F, tuple[Step, ...]], Claims | None] = lambda _args, _facts, _steps: None
    guests: Callable[[A, F], Iterable[int]] = lambda _args, _facts: ()
    routine_objection: Callable[[A, F], Text | None] = lambda _args, _facts: None
    alternatives: Callable[[A, F], Iterable[Alternative]] = lambda _args, _facts: ()
    foresee: Callable[[A, F], F] = lambda _args, facts: facts


# Declarations.


@dataclass(frozen=True)
class NoArgs:
    """The arguments of a subcommand that takes none."""


@dataclass(frozen=True, kw_only=True)
class Subcommand[A, F]:
    """One operation of an action. All its functions are pure.

    Attributes:
        args: A dataclass of the positional arguments. Keyword-only fields are `--options`, or flags if `bool`.
        facts: A dataclass of what to read: `PerNode[T]` from every node, plain `T` from the first that responds.
        report: Builds the report from (args, facts before, facts after). A read gets the same facts twice.
        on: Returns the nodes to read from, or None for all.
        followup_reads: Returns follow-up reads that depend on the first facts. Their fields are `PerNode[T]` with the
            default `NOT_QUERIED`, and `T` needs no `ARGV`.
        change: The change it makes; None for a read.
        is_bare: Whether it is selected by arguments without a subcommand name, as in `expected 3`.
        keywords: Words or expressions that select it in a phrase, together with one of the action's if it has any.
        rollout: The form for several nodes or a later time. A list of nodes or an option in `ROLLOUT_OPTIONS` selects
            it. It has the same name, so the same policy applies.
        whole_cluster: The form that `--all` selects, if that is no rollout. It has the same name too.
        menu: What its form offers for one argument, once the guest is known.
        form_title: The title of its form in Slack, of at most 24 characters. By default, that is the command.
        help: What `help ACTION SUBCOMMAND` explains. By default, that is the action's help.
        examples: Its command lines for `help`, without /pve-cluster.
        traits: What shared code has to know about it, besides its action's traits.
        effect: What it does to the guests that it is given.
        button_label: The label of a button that gives it only a guest. By default, a button shows its command.
        force_label: The same, with `--force`.
    """

    name: str
    summary: Text
    args: type[A]
    facts: type[F]
    report: Callable[[A, F, F], Report]
    on: Callable[[A], tuple[NodeName, ...] | None] = lambda _args: None
    followup_reads: Callable[[A, F], FollowupReads] = lambda _args, _facts: {}
    change: Change[A, F] | None = None
    is_bare: bool = False
    keywords: tuple[str, ...] = ()
    rollout: Subcommand[Any, Any] | None = None
    whole_cluster: Subcommand[Any, Any] | None = None
    menu: MenuSpec | None = None
    form_title: Text | None = None
    examples: tuple[str, ...] = ()
    traits: Trait = Trait.NONE
    help: Text | None = None
    effect: GuestEffect = GuestEffect.UNDECLARED
    button_label: Text | None = None
    force_label: Text | None = None

    @property
    def forms(self) -> tuple[Subcommand[Any, Any], ...]:
        return tuple(form for form in (self, self.rollout, self.whole_cluster) if form)


type AnySubcommand = Subcommand[Any, Any]


@dataclass(frozen=True, kw_only=True)
class Action:
    """A top-level command of /pve-cluster.

    Attributes:
        subcommands: The subcommands. The first is the default.
        help: The text for `help NAME`: the purpose, the underlying commands and any caveats.
        examples: The command lines that `help NAME` starts with, without /pve-cluster. Its subcommands' follow.
        keywords: Words or expressions, in any language, that lead a phrase to this action.
        group: The section of `help` that lists it. By default, that is "Other actions".
        traits: The traits that all its subcommands have.
    """

    name: str
    summary: Text
    subcommands: tuple[AnySubcommand, ...]
    help: Text | None = None
    examples: tuple[str, ...] = ()
    keywords: tuple[str, ...] = ()
    group: Literal["health", "guests", "maintenance", "membership"] | None = None
    traits: Trait = Trait.NONE
