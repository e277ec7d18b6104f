"""`expected` without a number: show the votes and the effect of each possible value."""

from dataclasses import dataclass, field
from functools import cached_property

from bot.actions.expected.return_check import ReturnCheckFacts
from bot.cluster.changes.way_back import describe_forced_quorum
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.quorum import qdevice_votes
from bot.cluster.quorum.checks import check_forced_quorum
from bot.cluster.quorum.forced import configured_votes
from bot.cluster.quorum.forcing import advise_from_power
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.qdevice import QdeviceDaemon
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import ClusterViews, check_views
from bot.cluster.quorum.views_json import votes_to_json
from bot.cluster.quorum.votes import ExpectedOutcome, failure_tolerance, predict_expected_range, suggest_expected
from bot.core.action import NOT_QUERIED, Cell, Finding, Json, NoArgs, PerNode, Report, Severity, Table
from bot.core.bmc import BmcState
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest

_MAX_ROWS = 12


@dataclass(frozen=True)
class Facts(ReturnCheckFacts, Membership):
    daemon: PerNode[QdeviceDaemon] = field(default_factory=lambda: PerNode({}, {}))
    bmc: PerNode[BmcState] = NOT_QUERIED

    @cached_property
    def views(self) -> ClusterViews:
        return self.build_views(bmc=self.bmc)


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    views = facts.views
    findings = check_views(views)
    if views.best is None:
        level = Severity.NOTE if views.standalone else Severity.UNKNOWN
        return Report(
            level, STANDALONE if views.standalone else QUORUM_UNKNOWN, findings=findings, data={"quorate": None}
        )
    is_suspended = qdevice_votes.is_suspended(views, views.best)
    view = qdevice_votes.suspended(views.best) if is_suspended else views.with_configured_qdevice(views.best)
    device = (*qdevice_votes.blocking_findings(views, facts.daemon), *qdevice_votes.restore_findings(views))
    forced = facts.check_buttons(describe_forced_quorum(views), views)
    level = Severity.BAD if not view.quorate else Severity.WARNING if views.forced else Severity.GOOD
    result = Report(
        level=Severity.UNKNOWN if views.is_quorum_unknown else level,
        headline=_headline(views, view),
        pairs=_summary_fields(views, view),
        findings=(*forced, *device, *_risk_findings(facts, view), *findings),
        tables=(_table(view),),
        next=tuple(suggest(command) for command in ("status", "nodes")),
        data=_data(views, view),
    )
    return lead_with_cause(result) if view.quorate else result


def _headline(views: ClusterViews, view: QuorumView) -> Text:
    n = suggest_expected(view)
    if views.is_quorum_unknown:
        return (ONE_SIDE if n else ONLY_ONE_SIDE).format(
            heard=", ".join(views.known_nodes), unheard=", ".join(views.unknown_nodes), n=n
        )
    if view.quorate and views.file and check_forced_quorum(views, view):
        return FORCED.format(votes=view.total, expected=view.expected, configured=configured_votes(views.file))
    if n is None:
        return (NOTHING_TO_DO if view.quorate else NOTHING_HELPS).format(votes=view.total, expected=view.expected)
    if views.unknown_nodes:
        return _STILL_ON.format(votes=view.total, needed=view.needed, nodes=", ".join(views.unknown_nodes))
    votes = Text("{n} {n:vote|votes}").format(n=view.total)
    return PROPOSED.format(n=n, votes=votes, needed=view.needed)


def _summary_fields(views: ClusterViews, view: QuorumView) -> tuple[tuple[Text, Cell], ...]:
    numbers = (
        (PRESENT, view.total),
        (EXPECTED, view.expected),
        (HIGHEST, view.highest),
        (NEEDED, view.needed),
    )
    survives = UNKNOWN if views.unknown_nodes else str(failure_tolerance(view))
    return (*((name, str(number)) for name, number in numbers), (SURVIVES, survives))


def _table(view: QuorumView) -> Table:
    shown = predict_expected_range(view)
    first = max(0, min(view.total - shown[0].n - 3, len(shown) - _MAX_ROWS))
    rows = tuple(_row(each, view) for each in shown[first : first + _MAX_ROWS])
    return Table((N, ANSWER, QUORUM_AFTER, QUORATE, SURVIVES), rows, title=TABLE_TITLE)


def _row(each: ExpectedOutcome, view: QuorumView) -> tuple[Cell, ...]:
    name = f"{each.n} ←" if each.n == view.expected else str(each.n)
    if not each.accepted:
        return (name, TOO_LOW if each.n < view.total else TOO_HIGH, "—", "—", "—")
    answer = ACCEPTED if each.quorate else USELESS
    return (name, answer, str(each.needed), YES if each.quorate else NO, str(each.survives))


def _risk_findings(facts: Facts, view: QuorumView) -> list[Finding]:
    if view.quorate:
        return [Finding(Severity.NOTE, RAISING, None)] if view.expected >= view.total else []
    views = facts.views
    findings = []
    for node in views.missing():
        verdict = views.verdict(node)
        if verdict.is_running:
            findings.append(Finding(Severity.BAD, STILL_ALIVE.format(node=node), POWER_OFF.format(node=node)))
        elif verdict.bmc or verdict.bmc_error:
            level = Severity.NOTE if verdict.is_off else Severity.WARNING
            findings.append(Finding(level, verdict.describe().with_code("expected.missing-node-power")))
    prove_off = PROVE_OFF.format(nodes=", ".join(views.missing()) or "—")
    fix, command = advise_from_power(views, facts.daemon) or (prove_off, "")
    return [
        *findings,
        Finding(Severity.WARNING, LAST_RESORT, fix, command=command),
        Finding(Severity.NOTE, NOT_PERSISTENT),
    ]


def _data(views: ClusterViews, view: QuorumView) -> dict[str, Json]:
    return {
        **votes_to_json(views, view),
        "proposal": suggest_expected(view),
        "only_if_off": [*views.unknown_nodes],
        "outcomes": [
            {"n": o.n, "accepted": o.accepted, "needed": o.needed, "quorate": o.quorate, "survives": o.survives}
            for o in predict_expected_range(view)
        ],
    }


NOTHING_TO_DO = Text("Quorate with {votes} of {expected} votes: no change needed")
FORCED = Text("Quorate with {votes} of {expected} votes, but the expected votes are lowered from {configured}")
PROPOSED = Text("No quorum: {votes} of {needed} needed. As a last resort, expected {n} would restore it")
ONE_SIDE = Text(
    "No quorum on {heard}; the state of {unheard} is unknown. As a last resort, only if they are all powered "
    "off: expected {n}"
)
ONLY_ONE_SIDE = Text("No quorum on {heard}; the state of {unheard} is unknown")
UNKNOWN = Text("unknown")
NOTHING_HELPS = Text("No quorum, with {votes} of {expected} votes: lowering the expected votes is not enough")
QUORUM_UNKNOWN = Text("No node reported its quorum state")
STANDALONE = Text("Not in a cluster: there are no votes to count")
PRESENT = Text("Votes present")
EXPECTED = Text("Expected votes")
HIGHEST = Text("Highest expected")
NEEDED = Text("Votes needed")
SURVIVES = Text("Failures tolerated")
TABLE_TITLE = Text("Effect of each value (← current)")
N = Text("N")
ANSWER = Text("Result")
QUORUM_AFTER = Text("Votes needed")
QUORATE = Text("Quorum")
ACCEPTED = Text("accepted")
USELESS = Text("accepted, no effect")
TOO_LOW = Text("rejected: below the votes present")
TOO_HIGH = Text("rejected: would lose quorum")
YES = Text("yes")
NO = Text("no")
RAISING = Text(
    "A higher value adds no votes and can reduce failure tolerance",
    code="expected.raising-reduces-margin",
    traits=FindingTrait.CAUTION,
)
STILL_ALIVE = Text(
    "{node} left the membership but still responds: its guests may be running", code="expected.missing-node-running"
)
POWER_OFF = Text("Repair its corosync ({suggestion}), or power it off").suggest("corosync log {node}")
LAST_RESORT = Text(
    "Lowering the expected votes while a missing node is running can start guests twice and corrupt their disks",
    code="expected.last-resort",
)
PROVE_OFF = Text("First make sure that these are powered off: {nodes}")
NOT_PERSISTENT = Text(
    "The value is temporary: it rises as nodes return, and reloading corosync.conf resets it",
    code="expected.not-persistent",
)
_STILL_ON = Text("No quorum: {votes} of {needed} votes needed. Not confirmed as off: {nodes}")
