"""`expected` without a number: show the votes and the effect of each possible value."""

from __future__ import annotations

from dataclasses import dataclass, field

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.pve.members import Members
from bot.cluster.quorum import qdevice_votes
from bot.cluster.quorum.qdevice import QdeviceDaemon
from bot.cluster.quorum.quorumtool import Quorum, QuorumView
from bot.cluster.quorum.views import ClusterViews, check_views
from bot.cluster.quorum.views_json import votes_to_json
from bot.cluster.quorum.votes import ExpectedOutcome, failure_tolerance, predict_expected_range, suggest_expected
from bot.core.action import Cell, Finding, Json, NoArgs, PerNode, Report, Severity, Table
from bot.core.i18n import Text, verbatim

_MAX_ROWS = 12


@dataclass(frozen=True)
class Facts:
    quorum: PerNode[Quorum]
    members: PerNode[Members]
    conf: PerNode[CorosyncConf]
    daemon: PerNode[QdeviceDaemon] = field(default_factory=lambda: PerNode({}, {}))


def report(_args: NoArgs, facts: Facts, _after: Facts) -> Report:
    views = ClusterViews(facts.quorum, facts.members, facts.conf)
    found = check_views(views)
    if views.best is None:
        level = Severity.NOTE if views.standalone else Severity.UNKNOWN
        return Report(level, STANDALONE if views.standalone else QUORUM_UNKNOWN, findings=found, data={"quorate": None})
    is_suspended = qdevice_votes.is_suspended(views, views.best)
    view = qdevice_votes.suspended(views.best) if is_suspended else views.with_configured_qdevice(views.best)
    device = (*qdevice_votes.blocking_findings(views, facts.daemon), *qdevice_votes.restore_findings(views))
    return Report(
        level=Severity.UNKNOWN if views.unknown_nodes else Severity.GOOD if view.quorate else Severity.BAD,
        headline=_headline(views, view),
        pairs=_summary_fields(views, view),
        findings=(*device, *_risk_findings(views, view), *found),
        tables=(_table(view),),
        next=tuple(verbatim(f"/pve-cluster {command}") for command in ("status", "nodes")),
        data=_data(views, view),
    )


def _headline(views: ClusterViews, view: QuorumView) -> Text:
    n = suggest_expected(view)
    if views.unknown_nodes:
        return (ONE_SIDE if n else ONLY_ONE_SIDE).format(
            heard=", ".join(views.known_nodes), unheard=", ".join(views.unknown_nodes), n=n
        )
    if n is None:
        return (NOTHING_TO_DO if view.quorate else NOTHING_HELPS).format(votes=view.total, expected=view.expected)
    votes = Text(en="{n} {n:vote|votes}", fr="{n} voix").format(n=view.total)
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


def _risk_findings(views: ClusterViews, view: QuorumView) -> tuple[Finding, ...]:
    if view.quorate:
        return (Finding(Severity.NOTE, RAISING, None),) if view.expected >= view.total else ()
    answering = [n for n in views.missing() if n in views.quorum.by_node or n in views.members.by_node]
    return (
        *(Finding(Severity.BAD, STILL_ALIVE.format(node=node), POWER_OFF.format(node=node)) for node in answering),
        Finding(Severity.WARNING, LAST_RESORT, PROVE_OFF.format(nodes=", ".join(views.missing()) or "—")),
        Finding(Severity.NOTE, NOT_PERSISTENT),
    )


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


NOTHING_TO_DO = Text(
    en="Quorate with {votes} of {expected} votes: no change needed",
    fr="Quorum atteint avec {votes} voix sur {expected} : rien à modifier",
)
PROPOSED = Text(
    en="No quorum: {votes} of {needed} needed. As a last resort, expected {n} would restore it",
    fr="Pas de quorum : {votes} sur les {needed} nécessaires. En dernier recours, expected {n} le rétablirait",
)
ONE_SIDE = Text(
    en="No quorum on {heard}; the state of {unheard} is unknown. As a last resort, only if they are all powered "
    "off: expected {n}",
    fr="Pas de quorum sur {heard} ; l'état de {unheard} est inconnu. En dernier recours, seulement s'ils sont "
    "tous éteints : expected {n}",
)
ONLY_ONE_SIDE = Text(
    en="No quorum on {heard}; the state of {unheard} is unknown",
    fr="Pas de quorum sur {heard} ; l'état de {unheard} est inconnu",
)
UNKNOWN = Text(en="unknown", fr="inconnu")
NOTHING_HELPS = Text(
    en="No quorum, with {votes} of {expected} votes: lowering the expected votes is not enough",
    fr="Pas de quorum, avec {votes} voix sur {expected} : baisser les voix attendues ne suffit pas",
)
QUORUM_UNKNOWN = Text(en="No node reported its quorum state", fr="Aucun nœud n'a indiqué l'état du quorum")
STANDALONE = Text(
    en="Not in a cluster: there are no votes to count", fr="Pas de cluster : il n'y a pas de voix à compter"
)
PRESENT = Text(en="Votes present", fr="Voix présentes")
EXPECTED = Text(en="Expected votes", fr="Voix attendues")
HIGHEST = Text(en="Highest expected", fr="Maximum attendu")
NEEDED = Text(en="Votes needed", fr="Voix nécessaires")
SURVIVES = Text(en="Failures tolerated", fr="Pannes tolérées")
TABLE_TITLE = Text(en="Effect of each value (← current)", fr="Effet de chaque valeur (← actuelle)")
N = Text(en="N", fr="N")
ANSWER = Text(en="Result", fr="Résultat")
QUORUM_AFTER = Text(en="Votes needed", fr="Voix nécessaires")
QUORATE = Text(en="Quorum", fr="Quorum")
ACCEPTED = Text(en="accepted", fr="accepté")
USELESS = Text(en="accepted, no effect", fr="accepté, sans effet")
TOO_LOW = Text(en="rejected: below the votes present", fr="refusé : inférieur aux voix présentes")
TOO_HIGH = Text(en="rejected: would lose quorum", fr="refusé : perte du quorum")
YES = Text(en="yes", fr="oui")
NO = Text(en="no", fr="non")
RAISING = Text(
    code="expected.raising-reduces-margin",
    en="A higher value adds no votes and can reduce failure tolerance",
    fr="Une valeur plus haute n'ajoute aucune voix et peut réduire la tolérance aux pannes",
)
STILL_ALIVE = Text(
    code="expected.missing-node-running",
    en="{node} left the membership but still responds: its guests may be running",
    fr="{node} a quitté la partition mais répond encore : ses invités tournent peut-être",
)
POWER_OFF = Text(
    en="Repair its corosync (/pve-cluster corosync log {node}), or power it off",
    fr="Réparez son corosync (/pve-cluster corosync log {node}), ou éteignez-le",
)
LAST_RESORT = Text(
    code="expected.last-resort",
    en="Lowering the expected votes while a missing node is running can start guests twice and corrupt their disks",
    fr="Abaisser les voix attendues alors qu'un nœud absent tourne peut démarrer des invités en double et "
    "corrompre leurs disques",
)
PROVE_OFF = Text(
    en="First make sure that these are powered off: {nodes}",
    fr="Assurez-vous d'abord que ceux-ci sont éteints : {nodes}",
)
NOT_PERSISTENT = Text(
    code="expected.not-persistent",
    en="The value is temporary: it rises as nodes return, and reloading corosync.conf resets it",
    fr="La valeur est temporaire : elle remonte au retour des nœuds, et un rechargement de corosync.conf la recalcule",
)
