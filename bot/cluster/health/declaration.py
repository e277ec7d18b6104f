"""How a health check declares its reads, its findings, and what `status`, the watch and rollouts do with them."""

import inspect
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field, replace
from enum import Enum, auto
from types import ModuleType
from typing import Any, TypedDict, Unpack

from bot.cluster.ha.status import Ha
from bot.cluster.health.facts import FOLLOWUP, Facts, field_of
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.pve.guests.sightings import GuestSightings
from bot.core.action import NOT_QUERIED, Finding, PerNode
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.i18n import Text
from bot.core.names import NodeName

EVERYWHERE = ""
"""In place of a node: nothing is known for the whole cluster."""
NODE = ("node",)
"""The parts of the key of an alert about one node."""
OFF = "off"
"""The kind of the alert about an offline node, which explains the alerts of many checks."""

Unknown = Callable[[Facts], Iterable[str]]
"""Return the nodes, or `EVERYWHERE`, where the absence of a finding is no evidence of health."""


class InStatus(Enum):
    """How `status` comes by a check's findings. They count towards the verdict in any case (`verdict`).

    Attributes:
        ALL: It runs the check.
        CAUSES: It runs the check, and adds the causes that the others do not state. Plans heed only its Problems.
        STORED: The check is too slow, so `status` takes its findings from the last poll or hourly read.
    """

    ALL = auto()
    CAUSES = auto()
    STORED = auto()


class InRollout(Enum):
    """What a rollout does about a finding that is new since the last node's run began."""

    IGNORE = auto()
    WAIT = auto()
    HALT = auto()


@dataclass(frozen=True)
class Read:
    """A fact that `Facts` has no field for. `Facts.read` returns it.

    Attributes:
        followup: Returns the command for each node to ask, given the other facts. Otherwise all run the fact's `ARGV`.
        into: A field that `Facts` has for it, if another check reads the same fact in an earlier round.
        is_state: Ignored. The fact's `MASKS` decide what a recording keeps.
    """

    fact: type[Any]
    followup: Callable[[Facts], Mapping[NodeName, tuple[str, ...]]] | None = None
    into: str = field(default="", kw_only=True)
    is_state: bool = field(default=False, kw_only=True)


@dataclass(frozen=True)
class Topic:
    """An entry in the list of what was and was not checked.

    Attributes:
        key: The name in JSON output.
        reads: Returns the facts that the topic needs.
        unknown: Replaces the default of `unread`. A read that failed on every node always counts.
        unknown_during: Findings during which nothing is known for the whole cluster.
        is_minor: Whether a failed read is only a note.
    """

    key: str
    label: Text
    reads: Callable[[Facts], Sequence[PerNode[Any]]]
    _: KW_ONLY
    unknown: Unknown | None = None
    unknown_during: tuple[Text, ...] = ()
    is_minor: bool = False

    def unknown_on(self, facts: Facts) -> set[str]:
        gaps = self.unknown(facts) if self.unknown else unread(facts, *self.reads(facts))
        return {*gaps, *self.unread_everywhere(facts)}

    def unread_everywhere(self, facts: Facts) -> set[str]:
        return {EVERYWHERE for read in self.reads(facts) if read.errors and not read.by_node}


@dataclass(frozen=True)
class Observed:
    """The state of a cluster in the poll that ends an alert.

    Attributes:
        online: Whether each member is online; None if unknown.
        tolerance: How many more failures keep quorum; None without quorum.
        uptime_s: That of each node whose previous boot was read.
        stopping: The nodes that are shutting down.
        clean_exits: For each silent node that left in order, the seconds since then.
    """

    online: Mapping[str, bool | None]
    tolerance: int | None
    ha: Ha | None
    uptime_s: Mapping[str, int] = field(default_factory=dict, kw_only=True)
    overwritten: Mapping[str, Text] = field(default_factory=dict, kw_only=True)  # the lost newer disks of each node
    stopping: tuple[str, ...] = field(default=(), kw_only=True)
    clean_exits: Mapping[str, int] = field(default_factory=dict, kw_only=True)
    guests: GuestSightings = field(default_factory=GuestSightings, kw_only=True)


@dataclass(frozen=True)
class Resolution:
    """What is true when an alert ends. It is not healthy if, say, the node was removed or another fault followed."""

    text: Text
    is_healthy: bool = True


@dataclass(frozen=True)
class Alert:
    """A kind of problem that the health watch reports. Its key is the kind, then the parts. Keys are stored.

    Attributes:
        findings: The findings, by the parts of their key: `node`, `storage`, `link`, `a` and `b` (two ends) come from
            the subject, and any other from the text's values.
        topic: The topic whose gaps keep the alert open. By default, any topic of its check.
        unknown: Takes the place of its topics' `unknown`.
        is_cluster_wide: Whether any one member can tell that it is over, if its key names no node. Otherwise the nodes
            of its subject must be read, or all members if it has none.
        outlasts_node: Whether it can end while the node in its key does not answer.
        worse: The kind that replaces this one, with the same parts.
        explained_by: Returns the keys of the alerts that make this one redundant, given its parts.
        near_limit: Returns the parts of each key whose value is still too close to its limit for the alert to end.
        delay_s: How long the watch must have seen the problem before it alerts.
        updates_advice: Whether the open alert is edited when the finding's fix or command changes.
        only_if: Selects the findings that alert. Notes never do.
        is_severe: Whether a warning cannot wait until morning. A Problem never does, unless it `can_wait`.
        severe_for: The keys or finding codes for which a warning is severe.
        resolved: What holds whenever the findings are absent, even if their subject was removed. Its values are the
            parts, and `guests` and their number `n`. Of several texts, the first that has all its values is used.
        outcome: Returns a more exact resolution if it can, given the parts by name and the guests.
    """

    kind: str
    findings: Mapping[tuple[str, ...], tuple[Text, ...]]
    _: KW_ONLY
    topic: str = ""
    unknown: Unknown | None = None
    is_cluster_wide: bool = False
    outlasts_node: bool = False
    worse: str = ""
    explained_by: Callable[[Sequence[str]], Iterable[str]] = lambda _parts: ()
    near_limit: Callable[[Facts], Iterable[Sequence[str]]] = lambda _facts: ()
    delay_s: int = 0
    updates_advice: bool = False
    only_if: Callable[[Finding], bool] = lambda _finding: True
    is_severe: bool = False
    severe_for: tuple[str, ...] = ()
    can_wait: bool = False
    resolved: Text | tuple[Text, ...] = ()
    outcome: Callable[[Mapping[str, str], Sequence[int], Observed], Resolution | None] = lambda *_: None

    @property
    def codes(self) -> tuple[str, ...]:
        return tuple(text.code for texts in self.findings.values() for text in texts)


@dataclass(frozen=True)
class Check:
    """One health check. Tests fail if it yields a finding that is not in `alerts`, `without_alert` or `passes_on`.

    Attributes:
        topics: The keys of `covers`.
        run: Yields findings with a code, a severity and a subject. It concludes nothing from a fact that was not read.
        reads: The facts that it adds.
        without_alert: The codes of the findings that the watch leaves alone.
        passes_on: The codes of shared code whose findings it may yield. Only those in `alerts` alert. See `codes_in`.
        traits: What all its findings mean, besides the traits of their own texts.
        advice: The codes that the summaries leave out, unless they are Problems. Each needs a reason in
            tests/data/report_findings.toml.
        rollout: The behaviour for all its findings, except for the codes in `rollout_for`.
        is_on_cards: Whether the card of a change shows the findings that concern its plan, as their traits select.
        command: The report that its findings belong to. For a check that `status` runs, the watch takes its alerts from
            there. For another, the summaries show the findings only to those who may read that report.
    """

    name: str
    topics: tuple[str, ...]
    run: Callable[[Facts], Iterable[Finding]]
    covers: tuple[Topic, ...] = field(default=(), kw_only=True, compare=False)
    reads: tuple[Read, ...] = field(default=(), kw_only=True, compare=False)
    alerts: tuple[Alert, ...] = field(default=(), kw_only=True, compare=False)
    without_alert: tuple[str, ...] = field(default=(), kw_only=True, compare=False)
    passes_on: tuple[str, ...] = field(default=(), kw_only=True, compare=False)
    traits: FindingTrait = field(default=FindingTrait.NONE, kw_only=True, compare=False)
    status: InStatus = field(default=InStatus.STORED, kw_only=True, compare=False)
    advice: tuple[str, ...] = field(default=(), kw_only=True, compare=False)
    rollout: InRollout = field(default=InRollout.HALT, kw_only=True, compare=False)
    rollout_for: Mapping[str, InRollout] = field(default_factory=dict, kw_only=True, compare=False)
    is_on_cards: bool = field(default=False, kw_only=True, compare=False)
    command: str = field(default="", kw_only=True, compare=False)

    def __post_init__(self) -> None:
        for code in (*self.codes, *self.passes_on):
            declare_traits(code, self.traits)

    @property
    def codes(self) -> tuple[str, ...]:
        return (*(code for alert in self.alerts for code in alert.codes), *self.without_alert)

    def declares(self, code: str) -> bool:
        return code in self.codes or code in self.passes_on

    def is_advice(self, code: str) -> bool:
        return code in self.advice

    def codes_with(self, behaviour: InRollout) -> set[str]:
        """Return the codes for which a rollout behaves that way."""
        codes = (*self.codes, *self.rollout_for)
        return {code for code in codes if self.rollout_for.get(code, self.rollout) is behaviour}


def codes_in(*modules: ModuleType) -> tuple[str, ...]:
    """Return the codes of the texts that these modules hold as constants."""
    constants = (value for module in modules for value in vars(module).values())
    return tuple(value.code for value in constants if isinstance(value, Text) and value.code)


class _Behaviour(TypedDict, total=False):
    reads: tuple[Read, ...]
    alerts: tuple[Alert, ...]
    without_alert: tuple[str, ...]
    passes_on: tuple[str, ...]
    traits: FindingTrait
    advice: tuple[str, ...]
    rollout_for: Mapping[str, InRollout]
    is_on_cards: bool
    command: str


def declare(
    name: str,
    run: Callable[[Facts], Iterable[Finding]],
    *covers: Topic,
    status: InStatus,
    rollout: InRollout,
    **behaviour: Unpack[_Behaviour],
) -> Check:
    """Declare a check. `behaviour` takes the other attributes of `Check`."""
    keys = tuple(topic.key for topic in covers)
    return Check(name, keys, run, covers=covers, status=status, rollout=rollout, **behaviour)


def declare_per_node[T](
    name: str,
    label: Text,
    fact: type[T],
    check: Callable[[Facts, NodeName, T], Iterable[Finding]],
    *alerting: Text,
    resolved: Text,
    rollout: InRollout,
    key: str = "",
    parts: tuple[str, ...] = (),
    grace_s: int = 0,
    applies: Callable[[T], bool] = lambda _value: True,
    is_conclusive: Callable[[T], bool] = lambda _value: True,
    explained_by: Callable[[Sequence[str]], Iterable[str]] = lambda _parts: (),
    **behaviour: Unpack[_Behaviour],
) -> Check:
    """Declare a check of one fact per node, which `status` shows. The fact must hold only state or logs.

    `check` yields the findings for one node's value, whose subject is that node unless they name another. Those in
    `alerting` alert under `KEY NODE PARTS…`, where `parts` are values of their texts and `key` defaults to `name`.
    The check skips a node for `grace_s` after its boot, and one that lacks what it `applies` to. An alert stays open
    during that time, and until a value `is_conclusive`.
    """

    def run(facts: Facts) -> Iterator[Finding]:
        for node, value in sorted(facts.read(fact).by_node.items()):
            if applies(value) and not is_starting(facts, node):
                for finding in check(facts, node, value):
                    yield (
                        finding
                        if finding.subject.nodes
                        else replace(finding, subject=replace(finding.subject, nodes=(node,)))
                    )

    def is_starting(facts: Facts, node: NodeName) -> bool:
        return grace_s > 0 and facts.started_within(node, grace_s)

    def reads(facts: Facts) -> tuple[PerNode[T], ...]:
        read = facts.read(fact)
        return (read,) if read.errors or any(map(applies, read.by_node.values())) else ()

    def unknown(facts: Facts) -> Iterator[str]:
        read = facts.read(fact)
        yield from unread(facts, read)
        yield from (
            node for node, value in read.by_node.items() if is_starting(facts, node) or not is_conclusive(value)
        )

    behaviour["reads"] = (Read(fact), *behaviour.get("reads", ()))
    alert = Alert(key or name, {(*NODE, *parts): alerting}, resolved=resolved, explained_by=explained_by)
    behaviour["alerts"] = (alert, *behaviour.get("alerts", ()))
    topic = Topic(key or name, label, reads, unknown=unknown)
    return declare(name, run, topic, status=InStatus.ALL, rollout=rollout, **behaviour)


def with_reads[F: Facts](checks: Iterable[Check]) -> Callable[[type[F]], type[F]]:
    """Give a subclass of `Facts` a field for each read that the checks add. Put it below `@dataclass`."""

    def add_fields(facts: type[F]) -> type[F]:
        annotations = inspect.get_annotations(facts)
        for name, read in _combine_reads(checks).items():
            default = NOT_QUERIED if read.followup else NO_ANSWERS
            annotations[name] = PerNode[read.fact]  # type: ignore[name-defined]
            setattr(facts, name, field(default=default, kw_only=True, metadata={FOLLOWUP: read.followup}))
        facts.__annotations__ = annotations
        return facts

    return add_fields


def _combine_reads(checks: Iterable[Check]) -> dict[str, Read]:
    """Return one read for each field, which asks every node that any of the checks needs."""
    by_field: dict[str, Read] = {}
    for check in checks:
        for read in check.reads:
            name = read.into or field_of(read.fact)
            earlier = by_field.get(name)
            by_field[name] = _combine(earlier, read) if earlier else read
    return by_field


def _combine(earlier: Read, later: Read) -> Read:
    """Use the later command where both ask a node, so its output must include that of the earlier one."""
    select_earlier = earlier.followup
    select_later = later.followup
    if select_earlier is None or select_later is None:
        return Read(later.fact)
    return replace(later, followup=lambda facts: {**select_earlier(facts), **select_later(facts)})


def unread(facts: Facts, *reads: PerNode[Any]) -> Iterator[str]:
    """Yield the nodes where a read failed or /etc/pve is unavailable, and `EVERYWHERE` if one failed on all others."""
    unavailable = facts.health.unavailable
    yield from unavailable
    for read in reads:
        yield from read.errors
        if read.errors and read.by_node.keys() <= unavailable:
            yield EVERYWHERE


def members(facts: Facts) -> set[NodeName]:
    return {*(facts.views.ids or facts.nodes)}


def without_status(facts: Facts) -> set[NodeName]:
    """Return the members whose published status is missing or old."""
    current = {node for node, usage in facts.usage_by_node.items() if usage.is_current(node)}
    return (members(facts) - current) | facts.health.unavailable


def without_ha_view(facts: Facts) -> Iterator[str]:
    """Yield `EVERYWHERE` unless a quorate member's HA files were read."""
    views = facts.views
    readers = (views.ring.keys() & facts.ha.by_node.keys() & facts.lrm.by_node.keys()) - facts.health.unavailable
    if not (readers and views.best and views.best.quorate):
        yield EVERYWHERE


def node_fault_keys(parts: Sequence[str]) -> list[str]:
    """Return the keys of the alerts that explain another alert about the node in `parts[0]`."""
    return [f"{cause} {parts[0]}" for cause in (OFF, "files", "disk-full", "inodes-full")]
