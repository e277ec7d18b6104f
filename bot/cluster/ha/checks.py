"""HA health checks for the master, the LRMs and the services, and messages shared by the HA actions."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace

from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.ha.clock import offset_s
from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.left_disks import with_left_disks
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.ha.status import ERROR, FENCE, MAINTENANCE, RECOVERY, Ha, Lrms
from bot.cluster.host.clock import Clock
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, Finding, PerNode, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, format_list
from bot.core.times.ages import AGO, format_age
from bot.core.times.clock_times import as_age
from bot.core.times.spans import format_exact
from bot.core.units import MINUTE_S, SECOND_US
from bot.core.wording.evidence_links import guest_report, link_evidence
from bot.core.wording.suggestion import Suggestion

_IN_ERROR_CODE = "ha.service-error"
STALE_S = 30  # pve-ha-manager 5.2.0, API2/HA/Status.pm
_TAKEOVER_S = 150  # the manager lock expires after 120 s; the next master then needs a round to write


def check_ha(
    views: ClusterViews,
    ha: PerNode[Ha],
    lrm: PerNode[Lrms],
    clocks: PerNode[Clock],
    *,
    resources: PerNode[HaResources],
    rules: PerNode[HaRules],
    pmxcfs: PerNode[PmxcfsLog],
) -> list[Finding]:
    """Return HA's problems, worst first. Without quorum no daemon can write, so only services in error are reported."""
    state = from_main_partition(views, ha)
    if state is None:
        return []
    if views.best is None or not views.best.quorate:
        return _errors_without_commands(state)
    configured = from_main_partition(views, resources)
    master = master_problem(views, ha, lrm, clocks, resources=resources, pmxcfs=pmxcfs)
    has_master = master is None or master.code in {MASTER_OFFLINE.code, MASTER_STARTING.code}
    findings = [
        *([master] if master else []),
        *_check_recovery(views, state, configured or HaResources(), from_main_partition(views, rules) or HaRules()),
        *_check_lost_nodes(views, state, has_master=has_master),
        *(_errors_without_commands(state) if master else _errors_with_commands(views, state, configured)),
    ]
    if (lrms := from_main_partition(views, lrm)) and _is_in_use(state, configured):
        lrms = lrms.with_clocks(clocks)
        findings += [*check_active_lrms(views, state, lrms), *_check_standby_lrms(views, state, lrms)]
        findings += _check_unread_lrms(views, state, lrms)
    return findings


def master_problem(
    views: ClusterViews,
    ha: PerNode[Ha],
    lrm: PerNode[Lrms],
    clocks: PerNode[Clock],
    *,
    resources: PerNode[HaResources],
    pmxcfs: PerNode[PmxcfsLog] = NOT_QUERIED,
) -> Finding | None:
    """Return a finding if a quorate cluster uses HA and no master would carry out a command."""
    state = from_main_partition(views, ha)
    is_quorate = views.best is not None and views.best.quorate
    if state is None or not is_quorate or not _is_in_use(state, from_main_partition(views, resources)):
        return None
    if state == Ha():
        return Finding(Severity.BAD, MASTER_MISSING, CHECK_CRM)
    age_s = master_age_s(state, from_main_partition(views, lrm), clocks)
    if age_s is None or age_s <= STALE_S:
        return None
    if _is_cold_start(views, pmxcfs, clocks, age_s):
        return Finding(Severity.WARNING, MASTER_STARTING, _AWAIT_MASTER)
    if age_s <= _TAKEOVER_S and state.master not in _online(views):
        return Finding(
            Severity.BAD,
            MASTER_OFFLINE.format(node=state.master, age=_format_age(age_s)),
            AWAIT_TAKEOVER,
            subject=ha_subject(state.master),
        )
    is_recovering = any(service_state in {FENCE, RECOVERY} for _, service_state in state.services.values())
    fix = READ_CRM_LOG.format(node=state.master) if is_recovering and state.master in _online(views) else CHECK_CRM
    return Finding(Severity.BAD, MASTER_STALE.format(node=state.master, age=_format_age(age_s)), fix)


def _is_cold_start(views: ClusterViews, pmxcfs: PerNode[PmxcfsLog], clocks: PerNode[Clock], age_s: int) -> bool:
    """Return whether every member started after the master's last write, and its lock may not have expired yet.

    pmxcfs counts the lock's 120 s from its own start (pve-cluster 9.1.6, memdb.c, memdb_update_locks).
    """
    uptimes_s = [
        (log.asked_at_us - log.started_us) // SECOND_US + offset_s(clocks, node)
        for node, log in pmxcfs.by_node.items()
        if node in views.ring
    ]
    return bool(uptimes_s) and max(uptimes_s) < age_s and min(uptimes_s) <= _TAKEOVER_S


def suggest_arming(finding: Finding, views: ClusterViews, ha: Ha) -> Finding:
    """Add `ha arm` to `finding`, or what must come first if a node with resources is missing."""
    if missing := sorted({node for node, _ in ha.services.values()} - _online(views)):
        return replace(finding, fix=_BEFORE_ARMING.format(nodes=", ".join(missing)))
    return replace(finding, command="ha arm")


def master_age_s(ha: Ha, lrms: Lrms | None, clocks: PerNode[Clock]) -> int | None:
    """Return the time since the master last wrote. If no clock was read, the newest LRM timestamp stands in for one."""
    if ha.timestamp_s is None:
        return None
    now_s = ha.asked_at_s + offset_s(clocks, ha.master)
    if not clocks.by_node and lrms and lrms.by_node:
        now_s = max(item.at_s for item in lrms.by_node.values())
    return max(0, now_s - ha.timestamp_s)


def from_main_partition[T](views: ClusterViews, each: PerNode[T]) -> T | None:
    """Return an answer from the main partition. Other nodes have an outdated /etc/pve.

    In an unmounted /etc/pve every file is missing, which would read as a cluster without HA, jobs or storages.
    """
    fitness = views.fitness
    flaws: dict[NodeName, tuple[bool, bool]] = {}
    for node, answer in each.by_node.items():
        if node not in views.ring:
            continue
        members = views.members.by_node.get(node)
        is_unmounted = members is not None and not members.mounted
        has_fault = fitness.step_fault(node) is not None
        if not is_unmounted and not has_fault:
            return answer
        flaws[node] = is_unmounted, has_fault
    return each.by_node[min(flaws, key=flaws.__getitem__)] if flaws else None


def _online(views: ClusterViews) -> set[str]:
    return {node for node in views.ids if views.online(node)}


def _is_in_use(ha: Ha, configured: HaResources | None) -> bool:
    """Return whether HA has work. An idle master stops writing (pve-ha-manager 5.2.0, CRM.pm, can_get_active)."""
    return bool(ha.disarm or (ha.services if configured is None else configured.by_sid))


def _check_recovery(views: ClusterViews, ha: Ha, configured: HaResources, rules: HaRules) -> Iterator[Finding]:
    """Report services that wait for a recovery node (pve-ha-manager 5.2.0, Manager.pm, next_state_recovery)."""
    targets = [node for node in views.ids if views.online(node) and ha.nodes.get(node) != MAINTENANCE]
    scheduler = HaScheduler(tuple(views.ids), configured, rules, ha)
    groups: dict[tuple[str, str], list[str]] = {}
    for sid, (node, state) in sorted(ha.services.items()):
        if state == RECOVERY:
            names = scheduler.pinning_rules(sid, targets)
            groups.setdefault((node, ", ".join(names)), []).append(sid)
    for (node, blocking), sids in groups.items():
        text, fix = (RECOVERY_BLOCKED.format(rules=blocking), WIDEN_RULE) if blocking else (IN_RECOVERY, CHECK_RECOVERY)
        yield Finding(
            Severity.BAD,
            text.format(node=node, services=format_list(sids)),
            fix.format(node=node),
            subject=ha_subject(node, sids),
        )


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
        yield Finding(
            Severity.BAD,
            text.format(node=node, services=format_list([*states])),
            fix.format(node=node),
            subject=ha_subject(node, states),
        )


def _check_standby_lrms(views: ClusterViews, ha: Ha, lrms: Lrms) -> Iterator[Finding]:
    """Report stale idle LRMs. They normally keep writing, and the master may pick them for a recovery."""
    for node in sorted(_online(views) - ha.armed):
        if lrms.is_stale(node) and not lrms.in_maintenance(node):
            text = STANDBY_STALE.format(node=node, age=_format_age(lrms.age_s(node)))
            yield Finding(Severity.WARNING, text, CHECK_LRM.format(node=node), subject=ha_subject(node))


def _check_unread_lrms(views: ClusterViews, ha: Ha, lrms: Lrms) -> Iterator[Finding]:
    """Name the nodes with services whose LRM's status is missing. Another node's LRM may never have run."""
    for node in sorted((_online(views) & ha.armed) - lrms.by_node.keys()):
        yield Finding(Severity.UNKNOWN, LRM_NOT_READ.format(node=node), subject=ha_subject(node))


def ha_subject(node: str, sids: Iterable[str] = ()) -> Subject:
    """Convert the names in manager_status, skipping any that is not a node or a guest."""
    vmids = (sid.rpartition(":")[2] for sid in sids)
    guests = tuple(sorted(int(vmid) for vmid in vmids if vmid.isdecimal()))
    try:
        return Subject((NodeName(node),), guests)
    except UserError:
        return Subject(guests=guests)


def _format_age(age_s: int) -> Text:
    if age_s >= 2 * MINUTE_S:
        return format_age(age_s)
    return as_age(AGO.format(duration=format_exact(age_s)), age_s)  # HA's timeouts are a matter of seconds


def check_service_errors(ha: Ha, configured: HaResources | None = None) -> Iterator[Finding]:
    """Report the services in error, each with the way back to its requested state, by default `started`."""
    for sid, (node, state) in sorted(ha.services.items()):
        if state != ERROR:
            continue
        finding = Finding(Severity.BAD, IN_ERROR.format(sid=sid, node=node), subject=ha_subject(node, [sid]))
        resource = configured.by_sid.get(sid) if configured else None
        stays_off = resource is not None and resource.state in Ha.AT_REST
        is_node_lost = ha.nodes.get(node, "online") not in {"online", MAINTENANCE}
        if ha.disarm:
            yield replace(finding, fix=_CLEAR_LATER)
        elif stays_off or is_node_lost:
            yield replace(finding, fix=_CLEAR_AND_STOP.format(sid=sid), command=f"ha set {sid} --state stopped")
        else:
            finding = replace(finding, fix=CLEAR_ERROR.format(sid=sid, node=node))
            yield link_evidence(finding, guest_report(sid.rpartition(":")[2]), then=[f"ha set {sid} --state started"])


def advises_start(finding: Finding) -> bool:
    """Return whether it is an HA error on a known node, with the advice to clear it by starting the guest."""
    is_error = finding.code == _IN_ERROR_CODE and bool(finding.subject.nodes)
    return is_error and finding.fix is not None and bool(finding.fix.values.get("then"))


def advise_for_running(finding: Finding, running: Collection[int]) -> Finding:
    """Replace the advice of a finding about a VM that runs in the error state, for which `ha set` is refused."""
    if finding.code != _IN_ERROR_CODE or not finding.command:
        return finding
    sid = str(finding.text.values["sid"])
    vmid = next(iter(finding.subject.guests), 0)
    if not (sid.startswith("vm:") and vmid in running):
        return finding
    return link_evidence(replace(finding, fix=CLEAR_WHILE_RUNNING.format(sid=sid)), guest_report(vmid))


def _errors_with_commands(views: ClusterViews, ha: Ha, configured: HaResources | None) -> Iterator[Finding]:
    """Leave out the command for a node that may run outside the cluster, because HA would take the guest from it."""
    for finding in check_service_errors(ha, configured):
        verdict = views.verdict(finding.subject.nodes[0]) if finding.subject.nodes else None
        if verdict and not verdict.is_member and (verdict.is_running or verdict.is_on_but_silent):
            yield replace(finding, fix=_CLEAR_AFTER_NODE.format(node=finding.subject.nodes[0]), command="")
        else:
            yield with_left_disks(finding, views, str(finding.text.values["sid"]))


def _errors_without_commands(ha: Ha) -> list[Finding]:
    return [replace(finding, fix=_CLEAR_LATER, command="") for finding in check_service_errors(ha)]


def check_active_lrms(views: ClusterViews, ha: Ha, lrms: Lrms) -> Iterator[Finding]:
    """Report stale LRMs on nodes with services, which the watchdog will reset.

    The check is skipped without quorum, when no LRM can write.
    """
    if views.best is None or not views.best.quorate:
        return
    for node in sorted(node for node in views.ids if node in ha.armed and views.online(node)):
        if lrms.is_stale(node) and not lrms.in_maintenance(node):
            yield Finding(
                Severity.WARNING, LRM_STALE.format(node=node), CHECK_LRM.format(node=node), subject=Subject((node,))
            )


IN_ERROR = Text(
    "{sid} on {node} is in error state: HA has stopped trying to recover it",
    code=_IN_ERROR_CODE,
    traits=FindingTrait.ABOUT_HA_RESOURCE
    | FindingTrait.ONLY_FOR_ITS_GUESTS
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
CLEAR_ERROR = Text(
    "Fix the cause on {node}, then clear the error and start the guest: `{suggestion}`. To move it to another "
    "node first, use `--state stopped`"
).suggest("ha set {sid} --state started", has_button=False)
CLEAR_WHILE_RUNNING = Text(
    "The VM still runs, and HA could power it off to clear the error. Shut it down from inside the guest, then clear "
    "the error. Or take it out of HA and its rules, which leaves it running, and add it again: `{suggestion}`"
).suggest("ha remove {sid}", has_button=False)
_CLEAR_AND_STOP = Text("To clear the error and keep the guest stopped: {suggestion}").suggest(
    "ha set {sid} --state stopped"
)
_CLEAR_AFTER_NODE = Text("The error can be cleared once {node} has rejoined or is powered off")
_CLEAR_LATER = Text("The error can be cleared once the cluster has quorum, and HA is armed and has a master")
LRM_STALE = Text(
    "pve-ha-lrm on {node} has not updated its status for over a minute, and its watchdog is armed",
    code="ha.lrm-stale",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_REDUNDANCY
    | FindingTrait.SHOWN_TO_DELEGATES,
)
LRM_NOT_READ = Text(
    "pve-ha-lrm on {node} was not checked: its lrm_status was missing or empty",
    code="ha.lrm-not-checked",
    traits=FindingTrait.NOT_CHECKED
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_REDUNDANCY
    | FindingTrait.SHOWN_TO_DELEGATES,
)
CHECK_LRM = (
    Text("On {node}: {log_command}; compare the clocks: {suggestion}. If one is stopped: `{daemon_command}`")
    .suggest("nodes")
    .suggest_log("systemctl status pve-ha-lrm pve-ha-crm watchdog-mux")
    .format(daemon_command=Suggestion("daemon start --node {node}", has_button=False))
)
MASTER_STALE = Text(
    "HA has no active master: pve-ha-crm on {node} last updated its status {age}. No guest is recovered and no HA "
    "command is carried out",
    code="ha.master-stale",
    traits=FindingTrait.ABOUT_ALL_HA_RESOURCES
    | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
MASTER_MISSING = Text(
    "HA resources are configured, but no pve-ha-crm has become master yet. No guest is recovered until one does",
    code="ha.master-missing",
    traits=FindingTrait.ABOUT_ALL_HA_RESOURCES
    | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
CHECK_CRM = (
    Text(
        "On each node, check {log_command}, and start them if they are stopped: `/pve-cluster daemon start --node NODE`"
    )
    .suggest_log("systemctl status pve-ha-crm watchdog-mux")
    .format(is_for_any_node=True)
)
READ_CRM_LOG = Text("Look for the error that stops its rounds: {log_command} on {node}").suggest_log(
    "journalctl -u pve-ha-crm"
)
MASTER_OFFLINE = Text(
    "The HA master {node} is offline (last update {age}). HA does nothing until another node takes over",
    code="ha.master-offline",
    traits=FindingTrait.NODE_ABSENT
    | FindingTrait.ABOUT_ALL_HA_RESOURCES
    | FindingTrait.CAUSED_BY_ABSENCE
    | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
AWAIT_TAKEOVER = Text("The takeover takes about two minutes. Then check {suggestion}").suggest("ha status")
MASTER_STARTING = Text(
    "HA has no master yet, which is normal for about two minutes after all nodes were down",
    code="ha.master-starting",
    traits=FindingTrait.ABOUT_ALL_HA_RESOURCES
    | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_GUESTS
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_AWAIT_MASTER = Text("Wait for the previous master's lock to expire, then check {suggestion}").suggest("ha status")
_BEFORE_ARMING = Text("Before arming HA, bring {nodes} back or make sure that the power is off there")
NODE_OFFLINE = for_delegates(
    Text(
        "{node} is offline, and its HA services have not been recovered: {services}",
        code="ha.service-node-offline",
        traits=FindingTrait.NODE_ABSENT
        | FindingTrait.ABOUT_HA_RESOURCE
        | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
        | FindingTrait.OUTAGE_IF_PROBLEM
        | FindingTrait.IMPACT_GUESTS,
    ),
    Text("HA has not yet started or recovered {n:guest|guests} {vmids}"),
)
IN_FENCE = for_delegates(
    Text(
        "HA is waiting to fence {node} before it can recover {services}",
        code="ha.service-fence",
        traits=FindingTrait.ABOUT_HA_RESOURCE | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    ),
    Text("HA has not yet started or recovered {n:guest|guests} {vmids}"),
)
AWAIT_FENCING = Text(
    "Fencing {node} and recovery normally take two to three minutes. Do not start or move the guests by hand. "
    "Follow it with {suggestion}"
).suggest("ha status")
NEEDS_MASTER = Text(
    "Recovery needs a working HA master, so repair that first. Do not move the guests off {node} by hand"
)
FROZEN = Text("HA does not recover services while they are frozen or it is disarmed. Bring {node} back")
IN_RECOVERY = for_delegates(
    Text(
        "{node} was fenced, and HA has not found a recovery node for {services}",
        code="ha.service-recovery",
        traits=FindingTrait.ABOUT_HA_RESOURCE | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    ),
    Text("HA has not yet started or recovered {n:guest|guests} {vmids}"),
)
CHECK_RECOVERY = (
    Text("If this persists, bring {node} back, or check the HA rules and {log_command} on the master")
    .suggest_log("journalctl -u pve-ha-crm")
    .format(is_for_any_node=True)
)
RECOVERY_BLOCKED = for_delegates(
    Text(
        "Recovery of {services} from {node} is blocked: HA rules or groups ({rules}) exclude every available node",
        code="ha.recovery-blocked",
        traits=FindingTrait.ABOUT_HA_RESOURCE | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    ),
    Text("HA has not yet started or recovered {n:guest|guests} {vmids}"),
)
WIDEN_RULE = Text("The guests stay down until {node} is back or you allow another node under Datacenter > HA")
STANDBY_STALE = Text(
    "pve-ha-lrm on {node} last updated its status {age}. HA cannot start guests on that node",
    code="ha.standby-lrm-stale",
    traits=FindingTrait.CAUSED_BY_SHUTDOWN
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_RECOVERY
    | FindingTrait.SHOWN_TO_DELEGATES,
)

START_COROSYNC = Text("Start corosync: {suggestion}").suggest("corosync start --node {node}")
RESTORE_QUORUM = Text("Bring offline nodes back first. For vote counts, see {suggestion}").suggest("expected")
READ_ONLY_FIX = Text("This is normal for about 10 s after startup. If it persists, check {suggestion}").suggest(
    "status"
)
RETRY_LATER = Text("Try again when a node responds")
STATE_LABEL = Text("the HA status")
SERVICES_LABEL = Text("the HA resources")
GUESTS_LABEL = Text("the guest list")
PACKAGE_LABEL = Text("the pve-ha-manager version")
MASTER_CURRENT = Text("the HA master is not stale")
HA_NOT_DISARMED = Text("HA is not disarmed", context="within a sentence")
