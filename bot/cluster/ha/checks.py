"""HA health checks for the master, the LRMs and the services, and messages shared by the HA actions."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TypeVar

from bot.cluster.ha.clock import NO_CLOCKS, offset_s
from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.status import ERROR, FENCE, MAINTENANCE, RECOVERY, Ha, Lrms
from bot.cluster.host.clock import Clock
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, Finding, PerNode, Severity
from bot.core.i18n import Text

T = TypeVar("T")
STALE_S = 30  # pve-ha-manager 5.2.0, API2/HA/Status.pm
_TAKEOVER_S = 150  # the manager lock expires after 120 s; the next master then needs a round to write
_MAX_LISTED = 12


def check_ha(
    views: ClusterViews,
    ha: PerNode[Ha],
    lrm: PerNode[Lrms],
    clocks: PerNode[Clock] = NO_CLOCKS,
    *,
    resources: PerNode[HaResources] = NOT_QUERIED,
    rules: PerNode[HaRules] = NOT_QUERIED,
) -> list[Finding]:
    """Return HA's problems, worst first. Without quorum no daemon can write, so only services in error are reported."""
    state = _from_main_partition(views, ha)
    if state is None:
        return []
    if views.best is None or not views.best.quorate:
        return [*check_service_errors(state)]
    configured = _from_main_partition(views, resources)
    master = master_problem(views, ha, lrm, clocks, resources=resources)
    found = [
        *([master] if master else []),
        *_check_recovery(views, state, configured or HaResources(), _from_main_partition(views, rules) or HaRules()),
        *_check_lost_nodes(views, state, has_master=master is None or master.code == MASTER_OFFLINE.code),
        *check_service_errors(state),
    ]
    if (lrms := _from_main_partition(views, lrm)) and _is_in_use(state, configured):
        lrms = lrms.with_clocks(clocks)
        found += [*check_active_lrms(views, state, lrms), *_check_standby_lrms(views, state, lrms)]
    return found


def master_problem(
    views: ClusterViews,
    ha: PerNode[Ha],
    lrm: PerNode[Lrms],
    clocks: PerNode[Clock] = NO_CLOCKS,
    *,
    resources: PerNode[HaResources] = NOT_QUERIED,
) -> Finding | None:
    """Return a finding if a quorate cluster uses HA and no master would carry out a command."""
    state = _from_main_partition(views, ha)
    if state is None or views.best is None or not views.best.quorate:
        return None
    if not _is_in_use(state, _from_main_partition(views, resources)):
        return None
    if state == Ha():
        return Finding(Severity.BAD, MASTER_MISSING, CHECK_CRM)
    age_s = master_age_s(state, _from_main_partition(views, lrm), clocks)
    if age_s is None or age_s <= STALE_S:
        return None
    if age_s <= _TAKEOVER_S and state.master not in _online(views):
        return Finding(
            Severity.BAD, MASTER_OFFLINE.format(node=state.master, age=_format_duration(age_s)), AWAIT_TAKEOVER
        )
    return Finding(Severity.BAD, MASTER_STALE.format(node=state.master, age=_format_duration(age_s)), CHECK_CRM)


def master_age_s(ha: Ha, lrms: Lrms | None, clocks: PerNode[Clock]) -> int | None:
    """Return the time since the master last wrote. If no clock was read, the newest LRM timestamp stands in for one."""
    if ha.timestamp_s is None:
        return None
    now_s = ha.asked_at_s + offset_s(clocks, ha.master)
    if not clocks.by_node and lrms and lrms.by_node:
        now_s = max(item.at_s for item in lrms.by_node.values())
    return max(0, now_s - ha.timestamp_s)


def _from_main_partition(views: ClusterViews, each: PerNode[T]) -> T | None:
    """Return an answer from the main partition. Other nodes have an outdated /etc/pve."""
    ring = views.ring
    return next((answer for node, answer in each.by_node.items() if node in ring), None)


def _online(views: ClusterViews) -> set[str]:
    return {node for node in views.ids if views.online(node)}


def _is_in_use(ha: Ha, configured: HaResources | None) -> bool:
    """Return whether HA has work. An idle master stops writing (pve-ha-manager 5.2.0, CRM.pm, can_get_active)."""
    return bool(ha.disarm or (ha.services if configured is None else configured.by_sid))


def _check_recovery(views: ClusterViews, ha: Ha, configured: HaResources, rules: HaRules) -> Iterator[Finding]:
    """Report services that wait for a recovery node (pve-ha-manager 5.2.0, Manager.pm, next_state_recovery)."""
    targets = [node for node in _online(views) if ha.nodes.get(node) != MAINTENANCE]
    places = {sid: node for sid, (node, _) in ha.services.items()}
    groups: dict[tuple[str, str], list[str]] = {}
    for sid, (node, state) in sorted(ha.services.items()):
        if state == RECOVERY:
            vetoes = [rules.excluding(sid, target, places, configured.group(sid)) for target in targets]
            names = sorted({name for veto in vetoes for name in veto}) if all(vetoes) else []
            groups.setdefault((node, ", ".join(names)), []).append(sid)
    for (node, blocking), sids in groups.items():
        text, fix = (RECOVERY_BLOCKED.format(rules=blocking), WIDEN_RULE) if blocking else (IN_RECOVERY, CHECK_RECOVERY)
        yield Finding(Severity.BAD, text.format(node=node, services=_format_services(sids)), fix.format(node=node))


def _check_lost_nodes(views: ClusterViews, ha: Ha, *, has_master: bool) -> Iterator[Finding]:
    online = _online(views)
    groups: dict[str, dict[str, str]] = {}
    for sid, (node, state) in sorted(ha.services.items()):
        is_lost = bool(online) and node not in online and state not in {*Ha.AT_REST, ERROR, RECOVERY}
        if is_lost or state == FENCE:
            groups.setdefault(node, {})[sid] = state
    for node, states in sorted(groups.items()):
        text = IN_FENCE if FENCE in states.values() else NODE_OFFLINE
        if not has_master:
            fix = NEEDS_MASTER
        elif text is NODE_OFFLINE and (ha.disarm or "freeze" in states.values()):
            fix = FROZEN
        else:
            fix = AWAIT_FENCING
        yield Finding(Severity.BAD, text.format(node=node, services=_format_services([*states])), fix.format(node=node))


def _check_standby_lrms(views: ClusterViews, ha: Ha, lrms: Lrms) -> Iterator[Finding]:
    """Report stale idle LRMs. They normally keep writing, and the master may pick them for a recovery."""
    for node in sorted((_online(views) - ha.armed) & lrms.by_node.keys()):
        if lrms.is_stale(node) and not lrms.in_maintenance(node):
            text = STANDBY_STALE.format(node=node, age=_format_duration(lrms.age_s(node)))
            yield Finding(Severity.WARNING, text, CHECK_LRM.format(node=node))


def _format_services(sids: Sequence[str]) -> str:
    return ", ".join(sids[:_MAX_LISTED]) + (f" … (+{len(sids) - _MAX_LISTED})" if len(sids) > _MAX_LISTED else "")


def _format_duration(seconds: int) -> str:
    if seconds < 120:
        return f"{seconds} s"
    minutes = round(seconds / 60)
    return f"{minutes} min" if minutes < 120 else f"{minutes // 60} h"


def check_service_errors(ha: Ha) -> Iterator[Finding]:
    for sid, (node, state) in sorted(ha.services.items()):
        if state == ERROR:
            yield Finding(Severity.BAD, IN_ERROR.format(sid=sid, node=node), CLEAR_ERROR.format(sid=sid, node=node))


def check_active_lrms(views: ClusterViews, ha: Ha, lrms: Lrms) -> Iterator[Finding]:
    """Report stale LRMs on nodes with services, which the watchdog will reset.

    The check is skipped without quorum, when no LRM can write.
    """
    if views.best is None or not views.best.quorate:
        return
    for node in sorted(node for node in views.ids if node in ha.armed and views.online(node)):
        if lrms.is_stale(node) and not lrms.in_maintenance(node):
            yield Finding(Severity.WARNING, LRM_STALE.format(node=node), CHECK_LRM.format(node=node))


IN_ERROR = Text(
    code="ha.service-error",
    en="{sid} on {node} is in error state: HA has stopped trying to recover it",
    fr="{sid} sur {node} est en erreur : la HA ne tente plus de le relancer",
)
CLEAR_ERROR = Text(
    en="Check journalctl -u pve-ha-crm -u pve-ha-lrm on {node}. After fixing the cause, run ha-manager set {sid} "
    "--state disabled; then ha-manager set {sid} --state started",
    fr="Consultez journalctl -u pve-ha-crm -u pve-ha-lrm sur {node}. Après correction, lancez ha-manager set "
    "{sid} --state disabled, puis ha-manager set {sid} --state started",
)
LRM_STALE = Text(
    code="ha.lrm-stale",
    en="pve-ha-lrm on {node} has not updated its status for over a minute, and its watchdog is armed",
    fr="pve-ha-lrm sur {node} n'a pas actualisé son état depuis plus d'une minute et son watchdog est armé",
)
CHECK_LRM = Text(
    en="On {node}: systemctl status pve-ha-lrm pve-ha-crm watchdog-mux; compare the clocks: /pve-cluster nodes",
    fr="Sur {node} : systemctl status pve-ha-lrm pve-ha-crm watchdog-mux ; comparez les horloges : /pve-cluster nodes",
)
MASTER_STALE = Text(
    code="ha.master-stale",
    en="HA has no active master: pve-ha-crm on {node} last updated its status {age} ago. No guest is recovered and no HA "
    "command is carried out",
    fr="La HA n'a pas de maître actif : pve-ha-crm sur {node} n'a pas actualisé son état depuis {age}. Aucun invité n'est "
    "récupéré et aucune commande HA n'est exécutée",
)
MASTER_MISSING = Text(
    code="ha.master-missing",
    en="HA resources are configured, but no pve-ha-crm has become master yet. No guest is recovered until one does",
    fr="Des ressources HA sont configurées, mais aucun pve-ha-crm n'est encore maître. D'ici là, aucun invité n'est récupéré",
)
CHECK_CRM = Text(
    en="On each node, check systemctl status pve-ha-crm watchdog-mux, and start them if they are stopped",
    fr="Sur chaque nœud, vérifiez systemctl status pve-ha-crm watchdog-mux, et démarrez-les s'ils sont arrêtés",
)
MASTER_OFFLINE = Text(
    code="ha.master-offline",
    en="The HA master {node} is offline (last update {age} ago). HA does nothing until another node takes over",
    fr="Le maître HA {node} est hors ligne (dernière mise à jour il y a {age}). La HA attend qu'un autre nœud prenne le relais",
)
AWAIT_TAKEOVER = Text(
    en="The takeover takes about two minutes. Then check /pve-cluster ha status",
    fr="Le relais prend environ deux minutes. Vérifiez ensuite /pve-cluster ha status",
)
NODE_OFFLINE = Text(
    code="ha.service-node-offline",
    en="{node} is offline, and its HA services have not been recovered: {services}",
    fr="{node} est hors ligne et ses services HA n'ont pas été récupérés : {services}",
)
IN_FENCE = Text(
    code="ha.service-fence",
    en="HA is waiting to fence {node} before it can recover {services}",
    fr="La HA attend l'isolation (fencing) de {node} pour pouvoir récupérer {services}",
)
AWAIT_FENCING = Text(
    en="Fencing {node} and recovery normally take two to three minutes. Do not start the guests by hand. "
    "Follow it with /pve-cluster ha status",
    fr="L'isolation de {node} et la récupération prennent normalement deux à trois minutes. Ne démarrez pas les invités à la "
    "main. Suivi : /pve-cluster ha status",
)
NEEDS_MASTER = Text(
    en="Recovery needs an HA master. Start pve-ha-crm, or bring {node} back",
    fr="La récupération nécessite un maître HA. Démarrez pve-ha-crm ou remettez {node} en service",
)
FROZEN = Text(
    en="HA does not recover services while they are frozen or it is disarmed. Bring {node} back",
    fr="La HA ne récupère pas les services tant qu'ils sont gelés ou qu'elle est désarmée. Remettez {node} en service",
)
IN_RECOVERY = Text(
    code="ha.service-recovery",
    en="{node} was fenced, and HA has not found a recovery node for {services}",
    fr="{node} a été isolé et la HA n'a pas trouvé de nœud pour récupérer {services}",
)
CHECK_RECOVERY = Text(
    en="If this persists, bring {node} back, or check the HA rules and journalctl -u pve-ha-crm on the master",
    fr="Si cela persiste, remettez {node} en service, ou vérifiez les règles HA et journalctl -u pve-ha-crm sur le maître",
)
RECOVERY_BLOCKED = Text(
    code="ha.recovery-blocked",
    en="Recovery of {services} from {node} is blocked: HA rules or groups ({rules}) exclude every available node",
    fr="La récupération de {services} depuis {node} est bloquée : des règles ou groupes HA ({rules}) excluent tous les nœuds "
    "disponibles",
)
WIDEN_RULE = Text(
    en="The guests stay down until {node} is back or you allow another node under Datacenter > HA",
    fr="Les invités restent arrêtés jusqu'au retour de {node}, sauf si vous autorisez un autre nœud dans Centre de données > HA",
)
STANDBY_STALE = Text(
    code="ha.standby-lrm-stale",
    en="pve-ha-lrm on {node} last updated its status {age} ago. HA cannot start guests on that node",
    fr="pve-ha-lrm sur {node} n'a pas actualisé son état depuis {age}. La HA ne peut pas démarrer d'invité sur ce nœud",
)

START_COROSYNC = Text(
    en="Start corosync: /pve-cluster corosync start --node {node}",
    fr="Démarrez corosync : /pve-cluster corosync start --node {node}",
)
RESTORE_QUORUM = Text(
    en="Bring offline nodes back first. For vote counts, see /pve-cluster expected",
    fr="Remettez d'abord les nœuds en ligne. Décompte des voix : /pve-cluster expected",
)
READ_ONLY_FIX = Text(
    en="This is normal for about 10 s after startup. If it persists, check /pve-cluster status",
    fr="C'est normal environ 10 s après le démarrage. Si cela persiste, consultez /pve-cluster status",
)
RETRY_LATER = Text(en="Try again when a node responds", fr="Réessayez quand un nœud répondra")
STATE_LABEL = Text(en="the HA status", fr="l'état de la HA")
SERVICES_LABEL = Text(en="the HA resources", fr="les ressources HA")
GUESTS_LABEL = Text(en="the guest list", fr="la liste des invités")
PACKAGE_LABEL = Text(en="the pve-ha-manager version", fr="la version de pve-ha-manager")
MASTER_CURRENT = Text(en="the HA master is not stale", fr="l'état du maître HA est à jour")
HA_NOT_DISARMED = Text(en="HA is not disarmed", fr="la HA n'est pas désarmée")
