"""The rows of `history`, one per change, incident or snooze, and the query that selects them."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from bot.core.i18n import Text
from bot.core.run_result import RunResult
from bot.ledger.entries import AuditQuery

INCIDENT, BEGAN, RESOLVED = "incident", "began", "resolved"
INCIDENT_OUTCOMES = (BEGAN, RESOLVED, "warning", "bad")  # the last two select by severity
REBOOT, BREAK_GLASS, CHANGE, RUN = "reboot", "breakglass", "change", "run"
POWER = "power"
SNOOZE, SNOOZED, UNSNOOZED = "snooze", "snoozed", "unsnoozed"
SNOOZE_OUTCOMES = (SNOOZED, UNSNOOZED)


class Position(NamedTuple):
    """A row's place in time. `key` orders rows of the same microsecond."""

    at_us: int
    key: str

    def __str__(self) -> str:
        return f"{self.at_us}-{self.key}"


@dataclass(frozen=True)
class Participant:
    account: str
    name: str


@dataclass(frozen=True)
class Approval:
    """Who allowed a change.

    Attributes:
        request: The request on which the votes were cast. It differs from the row's if another request covers it.
        approvers: Those who approved it for the requester, and last the requester if they used break-glass.
        is_alone: Whether the requester's confirmation was enough.
        is_routine: Whether it was enough because the change was routine.
        is_partial: Whether the `approvers` were too few, so that the request was never approved.
    """

    request: str = ""
    approvers: tuple[Participant, ...] = ()
    is_break_glass: bool = False
    is_alone: bool = False
    is_routine: bool = False
    is_partial: bool = False


@dataclass(frozen=True)
class HistoryRow:
    """A change, at the time it was requested, or the start or end of an incident or a snooze.

    Attributes:
        action: The change's action, `INCIDENT` or `SNOOZE`.
        outcome: The request's state, `BEGAN`, `RESOLVED` or one of `SNOOZE_OUTCOMES`.
        nodes: The nodes that a change is about. Empty for the whole cluster.
        guests: The VMIDs that it is about.
        other_nodes: The further nodes that a change or a snooze affects.
        other_guests: The further VMIDs that a change affects.
        involves: All these nodes and VMIDs, in lowercase.
        has_run: Whether the run was started.
        has_rebooted: Whether a step that reboots a node was started.
        level: An incident's severity.
        seq: The event number of an incident or a snooze.
        not_before_us: The earliest start of an approved change.
        resolution: What was observed when an incident ended. Earlier releases did not record it.
        omits_guests: Whether an incident's event names only the first of its guests.
        switched_nodes: The nodes for which a step that switches their power was started, in lowercase.
        denial: Who denied the change, and why.
        result: The level and worst finding of the run's report, if that warns.
        until_us: The time until which a snooze was set.
    """

    position: Position
    cluster: str
    action: str
    summary: Text
    outcome: str
    nodes: tuple[str, ...] = ()
    guests: tuple[int, ...] = ()
    involves: frozenset[str] = frozenset()
    request: str = ""
    subcommand: str = ""
    line: str = ""
    requester: Participant | None = None
    approval: Approval = Approval()
    reason: str = ""
    ticket: str = ""
    ended_us: int | None = None
    has_run: bool = False
    has_rebooted: bool = False
    level: str = ""
    seq: int | None = None
    is_rollout: bool = False
    not_before_us: int | None = None
    resolution: Text | None = None
    omits_guests: bool = False
    switched_nodes: frozenset[str] = frozenset()
    denial: Text | None = None
    result: RunResult | None = None
    other_nodes: tuple[str, ...] = ()
    other_guests: tuple[int, ...] = ()
    until_us: int | None = None

    @property
    def kind(self) -> str:
        """`CHANGE`, `INCIDENT` or `SNOOZE`. No action can have the name of the last."""
        return self.action if self.action in {INCIDENT, SNOOZE} else CHANGE


@dataclass(frozen=True)
class HistoryQuery:
    """The filters of `history`.

    Attributes:
        audit: The filters shared with `audit`. Its `actors` are requesters or approvers; `kinds` and `actions` are
            not used.
        what: An action, `INCIDENT`, `SNOOZE`, `BREAK_GLASS`, `CHANGE` or `RUN`.
        guest: A VMID.
        requesters: The accounts of the person who requested the change.
        approvers: The accounts of a person who approved it, or its rollout, for somebody else. The period is then that
            of the approval.
        configured_nodes: The nodes that the config lists, by cluster.
    """

    audit: AuditQuery
    what: str = ""
    guest: str = ""
    requesters: frozenset[str] = field(default=frozenset(), kw_only=True)
    approvers: frozenset[str] = field(default=frozenset(), kw_only=True)
    configured_nodes: Mapping[str, Collection[str]] = field(default_factory=dict, kw_only=True, hash=False)

    def with_node_clusters(self, nodes_by_cluster: Mapping[str, Collection[str]]) -> HistoryQuery:
        return replace(self, configured_nodes=nodes_by_cluster)

    @property
    def has_role(self) -> bool:
        return bool(self.requesters or self.approvers)

    @property
    def wants_incidents(self) -> bool:
        is_by_bot = not self.has_role and (not self.audit.actors or "bot" in self.audit.actors)
        has_outcome = not self.audit.outcomes or not self.audit.outcomes.isdisjoint(INCIDENT_OUTCOMES)
        return self.what in {"", INCIDENT} and is_by_bot and has_outcome and not self.audit.request

    @property
    def wants_snoozes(self) -> bool:
        has_outcome = not self.audit.outcomes or not self.audit.outcomes.isdisjoint(SNOOZE_OUTCOMES)
        return self.what in {"", SNOOZE} and has_outcome and not self.approvers and not self.audit.request

    def matches(self, row: HistoryRow) -> bool:
        """Apply the filters on a row's content. The store applies those on people, times and read access."""
        audit = self.audit
        return (
            {audit.node.lower(), self.guest} - {""} <= row.involves
            and (not audit.outcomes or not audit.outcomes.isdisjoint({row.outcome, row.level}))
            and self._is_kind(row)
            and (not audit.text or audit.text.casefold() in _searchable(row).casefold())
        )

    def _is_kind(self, row: HistoryRow) -> bool:
        node = self.audit.node.lower()
        is_power_verb = row.action == "guest" and row.subcommand in {"start", "shutdown", REBOOT, "rollback"}
        switches_guest = bool(self.guest) and is_power_verb
        special = {
            "": True,
            REBOOT: row.has_rebooted or row.subcommand == REBOOT,
            POWER: switches_guest or (node in row.switched_nodes if node else bool(row.switched_nodes)),
            BREAK_GLASS: row.approval.is_break_glass,
            CHANGE: row.kind == CHANGE,
            RUN: row.has_run,
        }
        return special.get(self.what, False) or self.what == row.action


@dataclass(frozen=True)
class HistoryPage:
    """Rows, newest first.

    Attributes:
        older: The position to continue from; None at the end.
        is_cut_short: Whether the search reached its limit at `older` before the page was full.
        pruned_until_us: The time of the last pruned event, if the search went back past it.
        possible_matches: The number of incidents that were left out, but may concern the guest without naming it.
        with_trail: The rows' requests that still have an event which the user may read.
    """

    rows: tuple[HistoryRow, ...] = ()
    older: Position | None = None
    is_cut_short: bool = False
    pruned_until_us: int | None = None
    possible_matches: int = 0
    with_trail: frozenset[str] = field(default=frozenset(), kw_only=True)


def _searchable(row: HistoryRow) -> str:
    names = [person.name for person in (row.requester, *row.approval.approvers) if person]
    texts = [text for text in (row.summary, row.resolution) if text]
    summaries = [words for text in texts for words in (text.render("en"), text.render("fr"))]
    return " ".join([row.request, row.cluster, row.line, row.reason, row.ticket, *summaries, *names])
