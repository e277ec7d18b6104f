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
from bot.core.i18n import Text, pluralize, verbatim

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
    votes = pluralize(view.total, en=("vote", "votes"), fr=("voix", "voix"))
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
    en="There is quorum with {votes} of {expected} votes: the expected votes need no change",
    fr="Il y a quorum avec {votes} voix sur {expected} : les voix attendues n'ont pas à changer",
)
PROPOSED = Text(
    en="No quorum: {votes} of {needed} needed. As a last resort, expected {n} would restore it",
    fr="Pas de quorum : {votes} sur les {needed} nécessaires. En dernier recours, expected {n} le rétablirait",
)
ONE_SIDE = Text(
    en="No quorum on {heard}. Whether there is quorum among {unheard} is unknown. Only if they are all off, as a last "
    "resort: expected {n}",
    fr="Pas de quorum sur {heard}. On ne sait pas s'il y a quorum parmi {unheard}. Seulement s'ils sont tous éteints, en "
    "dernier recours : expected {n}",
)
ONLY_ONE_SIDE = Text(
    en="No quorum on {heard}; whether there is quorum among {unheard} is unknown",
    fr="Pas de quorum sur {heard} ; on ne sait pas s'il y a quorum parmi {unheard}",
)
UNKNOWN = Text(en="unknown", fr="inconnu")
NOTHING_HELPS = Text(
    en="No quorum, with {votes} of {expected} votes: lowering the expected votes is not enough",
    fr="Pas de quorum, avec {votes} voix sur {expected} : baisser les voix attendues ne suffit pas",
)
QUORUM_UNKNOWN = Text(en="No node could say how the votes stand", fr="Aucun nœud n'a pu dire où en sont les voix")
STANDALONE = Text(
    en="Not in a cluster: there are no votes to count", fr="Pas de cluster : il n'y a pas de voix à compter"
)
PRESENT = Text(en="Votes present", fr="Voix présentes")
EXPECTED = Text(en="Expected votes", fr="Voix attendues")
HIGHEST = Text(en="Highest expected", fr="Maximum attendu")
NEEDED = Text(en="Votes needed", fr="Voix nécessaires")
SURVIVES = Text(en="Failures survived", fr="Pannes supportées")
TABLE_TITLE = Text(en="What each number would do (← now)", fr="Ce que ferait chaque nombre (← actuel)")
N = Text(en="N", fr="N")
ANSWER = Text(en="corosync says", fr="corosync répond")
QUORUM_AFTER = Text(en="Votes needed", fr="Voix nécessaires")
QUORATE = Text(en="Quorum", fr="Quorum")
ACCEPTED = Text(en="accepted", fr="accepté")
USELESS = Text(en="accepted, useless", fr="accepté, inutile")
TOO_LOW = Text(en="refused: below the votes present", fr="refusé : moins que les voix présentes")
TOO_HIGH = Text(en="refused: it would end the quorum", fr="refusé : le quorum serait perdu")
YES = Text(en="yes", fr="oui")
NO = Text(en="no", fr="non")
RAISING = Text(
    code="expected.raising-reduces-margin",
    en="A higher number only makes the cluster more fragile: more votes are needed, none is added",
    fr="Un nombre plus grand ne fait que fragiliser : il faut plus de voix, aucune ne s'ajoute",
)
STILL_ALIVE = Text(
    code="expected.missing-node-running",
    en="{node} is missing from the ring but answers the bot: it is not off, and its guests may be running",
    fr="{node} manque à l'anneau mais répond au bot : il n'est pas éteint, ses machines tournent peut-être",
)
POWER_OFF = Text(
    en="Repair its corosync (/pve-cluster corosync log {node}), or power it off",
    fr="Réparez son corosync (/pve-cluster corosync log {node}), ou éteignez-le",
)
LAST_RESORT = Text(
    code="expected.last-resort",
    en="Lowering the expected votes while a missing node still runs starts guests twice and destroys their disks",
    fr="Baisser les voix attendues quand un nœud absent tourne encore démarre des machines en double et détruit leurs disques",
)
PROVE_OFF = Text(
    en="First make sure that these are powered off: {nodes}",
    fr="Assurez-vous d'abord que ceux-ci sont éteints : {nodes}",
)
NOT_PERSISTENT = Text(
    code="expected.not-persistent",
    en="The number is not kept: it climbs again as nodes return, and a reload of corosync.conf recomputes it",
    fr="Le nombre n'est pas conservé : il remonte au retour des nœuds, et recharger corosync.conf le recalcule",
)
