"""Check HA's master, LRMs and services, and the setups in which HA can fence every node at once."""

import shlex
from collections.abc import Container, Iterator
from dataclasses import replace

from bot.cluster.corosync.service import REJOIN_FIXED_IN
from bot.cluster.ha import checks, watchdog
from bot.cluster.ha.commands import UNPROCESSED, check_commands
from bot.cluster.ha.config import HaResources
from bot.cluster.ha.status import ERROR, FENCE, RECOVERY, Ha, Lrms
from bot.cluster.health.declaration import (
    EVERYWHERE,
    NODE,
    Alert,
    InRollout,
    InStatus,
    Topic,
    declare,
    node_fault_keys,
    without_ha_view,
)
from bot.cluster.health.evidence import with_evidence
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests import damage
from bot.cluster.health.guests.copies import running_on, stray_copies
from bot.cluster.health.ha.unrestored import NOT_RESTORED, check_unrestored
from bot.cluster.health.node_health import ENABLE, STARTUP_S
from bot.cluster.health.nodes.drained import is_in_run_maintenance
from bot.cluster.health.nodes.service_repairs import down_units
from bot.cluster.health.resolutions import describe_ha_services
from bot.cluster.host.cluster_units import LRM
from bot.cluster.host.services import CRM, WATCHDOG_MUX
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName, abbreviate


def check_ha(facts: Facts) -> Iterator[Finding]:
    yield from _check_single_link(facts)
    yield from _check_ha(facts)
    yield from _check_corosync_version(facts)


def _check_single_link(facts: Facts) -> Iterator[Finding]:
    """Warn about HA with a single link, the usual cause of a whole cluster rebooting at once."""
    conf = facts.views.file
    armed = sorted(watchdog.armed_nodes(facts.ha, facts.lrm, facts.clocks))
    if conf and armed and len(conf.nodes) > 1 and len(conf.links) == 1:
        values = {"nodes": ", ".join(armed), "seconds": Ha.WATCHDOG_S}
        yield Finding(Severity.WARNING, ONE_LINK.format(**values), ONE_LINK_FIX, subject=Subject(link=conf.links[0]))


def _check_ha(facts: Facts) -> Iterator[Finding]:
    """Report HA failures, disarmed HA and maintenance, as read in the main partition; other copies are stale."""
    views, mounted = facts.views, facts.health.from_mounted
    states, resources = mounted(facts.ha), mounted(facts.resources)
    ha = next((ha for node, ha in states.by_node.items() if node in views.ring), None)
    if ha is None:
        yield from check_unrestored(views, facts.scheduler, takes_commands=False)
        return
    yield from _check_moved_configs(facts, ha)
    yield from check_commands(
        views, states, mounted(facts.causes.commands), facts.clocks, resources=resources, daemons=facts.daemons
    )
    strays = {copy.vmid: copy.node for copy in stray_copies(facts)}
    for finding in checks.check_ha(
        views, states, facts.lrm, facts.clocks, resources=resources, rules=mounted(facts.rules), pmxcfs=facts.pmxcfs
    ):
        lrms = checks.from_main_partition(views, facts.lrm) if finding.code == checks.LRM_STALE.code else None
        if finding.code in {checks.MASTER_STALE.code, checks.MASTER_MISSING.code}:
            yield _with_master_cause(facts, finding, ha)
        elif finding.code == checks.IN_ERROR.code and (copied := strays.keys() & finding.subject.guests):
            yield replace(finding, fix=_END_COPY_FIRST.format(node=strays[min(copied)]), command="")
        elif finding.code == checks.IN_ERROR.code:
            running = [vmid for node in finding.subject.nodes for vmid in running_on(facts, node)]
            advised = checks.advise_for_running(finding, running)
            if checks.advises_start(advised):
                advised = damage.find_evidence(facts, advised.subject.nodes[0]).without_start(advised)
            yield advised
        else:
            yield _with_lrm_age(finding, ha, lrms.with_clocks(facts.clocks)) if lrms else finding
    no_master = checks.master_problem(views, states, facts.lrm, facts.clocks, resources=resources)
    takes_commands = views.best is not None and views.best.quorate and no_master is None
    yield from check_unrestored(views, facts.scheduler, takes_commands=takes_commands)
    if ha.disarm:
        disarmed = Finding(Severity.WARNING, DISARMED.format(state=ha.disarm))
        yield checks.suggest_arming(disarmed, views, ha) if takes_commands and not strays else disarmed
        yield from _check_stopped_resources(facts, checks.from_main_partition(views, resources), strays.keys())
    elif takes_commands:
        yield from _check_awaiting_start(facts, ha, checks.from_main_partition(views, resources) or HaResources())
    for node in sorted(node for node in views.ids if node in ha.asked and not is_in_run_maintenance(facts, node)):
        can_leave = takes_commands and not ha.disarm and views.online(node)
        yield Finding(
            Severity.NOTE,
            IN_MAINTENANCE.format(node=node),
            command=f"maintenance leave {node}" if can_leave else "",
            subject=Subject((node,)),
        )


def _check_awaiting_start(facts: Facts, ha: Ha, configured: HaResources) -> Iterator[Finding]:
    """Name the guests that are down in HA's state `started`, which they keep if their node boots before it is fenced."""
    running = {vmid for processes in facts.processes.by_node.values() for vmid in processes.kinds}
    down: dict[str, int] = {}
    stuck: dict[str, list[str]] = {}
    for sid, (node, state) in sorted(ha.services.items()):
        resource = configured.by_sid.get(sid)
        if state != "started" or resource is None or resource.state in Ha.AT_REST:
            continue
        if node not in facts.processes.by_node:  # the published status alone can be 10 s old
            continue
        for vmid in checks.ha_subject(node, [sid]).guests:
            if vmid in running or facts.cluster_usage.current_state(vmid) != "stopped":
                continue
            if _has_dead_lrm(facts, NodeName(node)):
                stuck.setdefault(node, []).append(sid)
            else:
                down[sid] = vmid
    for node, sids in sorted(stuck.items()):
        text = _WITHOUT_LRM.format(n=len(sids), services=abbreviate(sids), node=node)
        yield Finding(Severity.BAD, text, checks.CHECK_LRM.format(node=node), subject=checks.ha_subject(node, sids))
    if down:
        text = _AWAITING_START.format(n=len(down), services=abbreviate([*down], 12))
        yield Finding(Severity.WARNING, text, _AWAIT_START, subject=Subject(guests=tuple(sorted(down.values()))))


def _has_dead_lrm(facts: Facts, node: NodeName) -> bool:
    lrms = checks.from_main_partition(facts.views, facts.lrm)
    if lrms is None or not facts.views.online(node) or facts.started_within(node, STARTUP_S):
        return False
    if node not in lrms.by_node:  # it may never have run
        return LRM in down_units(facts, node)
    return lrms.with_clocks(facts.clocks).is_stale(node)


def _without_lrm_status(facts: Facts) -> Iterator[str]:
    """Yield where an alert about an LRM must stay open, because its status was not read."""
    yield from without_ha_view(facts)
    if lrms := checks.from_main_partition(facts.views, facts.lrm):
        yield from facts.views.ids.keys() - lrms.by_node.keys()


def _check_stopped_resources(facts: Facts, configured: HaResources | None, strays: Container[int]) -> Iterator[Finding]:
    """Name the guests that HA would start if it were armed."""
    usage = facts.cluster_usage
    wanted = [
        sid
        for sid, resource in (configured or HaResources()).by_sid.items()
        if resource.state in {"started", "enabled"}
    ]
    vmids = {sid: int(vmid) for sid in wanted if (vmid := sid.partition(":")[2]).isdecimal()}
    stopped = {sid: id_ for sid, id_ in vmids.items() if usage.current_state(id_) == "stopped" and id_ not in strays}
    if stopped:
        text = _STOPPED_RESOURCES.format(n=len(stopped), services=abbreviate(sorted(stopped), 12))
        yield Finding(Severity.WARNING, text, subject=Subject(guests=tuple(sorted(stopped.values()))))


def _with_master_cause(facts: Facts, finding: Finding, ha: Ha) -> Finding:
    """Use the state of the daemons to replace the advice to check and start them."""
    units = {node: each.by_name for node, each in facts.daemons.by_node.items() if node in facts.views.ring}
    if units and all(WATCHDOG_MUX in by_name and by_name[WATCHDOG_MUX].failed for by_name in units.values()):
        # `causes.fold` matches on the unit
        return replace(finding, text=finding.text.format(unit=WATCHDOG_MUX), fix=None)
    running = [node for node, by_name in units.items() if CRM in by_name and by_name[CRM].is_running]
    if ha.master in running or (running and len(running) == len(units)):
        nodes = ha.master if ha.master in running else ", ".join(running)
        return replace(finding, fix=checks.READ_CRM_LOG.format(node=nodes))
    if disabled := [node for node in units if facts.causes.is_disabled(node, CRM)]:
        return replace(finding, fix=ENABLE.format(node=", ".join(disabled), unit=CRM))
    return finding


def _with_lrm_age(finding: Finding, ha: Ha, lrms: Lrms) -> Finding:
    (node,) = finding.subject.nodes
    written = WRITTEN.format(ago=lrms.age_s(node))
    return with_evidence(finding, LRM_EVIDENCE.format(node=node, written=written, sids=", ".join(ha.active_on(node))))


def _check_corosync_version(facts: Facts) -> Iterator[Finding]:
    """Report corosync versions with which one node can hang all the others and make HA fence them."""
    armed = watchdog.armed_nodes(facts.ha, facts.lrm, facts.clocks)
    old = {node: package.version for node, package in facts.packages.by_node.items() if package.has_stale_rejoin_bug}
    if armed and old:
        shown = ", ".join(f"{node} {version}" for node, version in sorted(old.items()))
        offered = facts.causes.candidates.any
        is_offered = offered is not None and offered.numbers("corosync") >= REJOIN_FIXED_IN
        needs_pve_9 = any(package.is_before_pve_9 for package in facts.causes.ha_package.by_node.values())
        fix = NEEDS_PVE_9 if needs_pve_9 and not is_offered else UPGRADE
        yield Finding(Severity.NOTE, OLD_COROSYNC.format(shown=shown), fix, subject=Subject(tuple(sorted(old))))


def _check_moved_configs(facts: Facts, ha: Ha) -> Iterator[Finding]:
    """Compare manager_status with .vmlist, and yield one finding per failed node.

    Recovery moves the file from the node in manager_status. If it is not there, every round of the master fails before
    it writes its status (pve-ha-manager 5.2.0, Manager.pm, next_state_recovery; Config.pm, steal_service).
    """
    views = facts.views
    if ha.disarm or not (views.best and views.best.quorate):
        return
    online = {node for node in views.ids if views.online(node)}
    is_stale = (checks.master_age_s(ha, None, facts.clocks) or 0) > checks.STALE_S
    moved: dict[str, dict[str, tuple[str, bool]]] = {}
    for sid, (node, state) in sorted(ha.services.items()):
        vmid = sid.rpartition(":")[2]
        guest = facts.cluster_usage.guests.get(int(vmid)) if vmid.isdecimal() else None
        # A working master also moves the file, just before it writes its status.
        is_stuck = state in {FENCE, RECOVERY} and is_stale
        will_stick = node not in online and state not in {FENCE, RECOVERY, ERROR, "freeze", *Ha.AT_REST}
        if guest and guest.node != node and (is_stuck or will_stick):
            moved.setdefault(node, {})[sid] = guest.node, guest.state == "running"
    for node, guests in moved.items():
        places = ", ".join(f"{sid} ({owner})" for sid, (owner, _) in guests.items())
        text = STUCK if is_stale and any(ha.services[sid][1] in {FENCE, RECOVERY} for sid in guests) else WILL_STICK
        fix = _way_back(node, guests, is_member=node in views.ids)
        yield Finding(Severity.BAD, text.format(node=node, guests=places), fix, subject=checks.ha_subject(node, guests))


def _way_back(node: str, guests: dict[str, tuple[str, bool]], *, is_member: bool) -> Text:
    """Advise moving the files back, unless HA would then start a running guest twice, or the node was removed."""
    kept = [sid for sid, (_, is_running) in guests.items() if is_running or not is_member]
    moves = [_move_command(sid, owner, node) for sid, (owner, _) in guests.items() if sid not in kept]
    fixes = [MOVE_BACK.format(commands="; ".join(moves))] if moves else []
    if kept:
        fixes.append(TAKE_OUT.format(commands="; ".join(f"ha-manager remove {sid}" for sid in kept)))
    return join_texts(fixes, ". ")


def _move_command(sid: str, owner: str, node: str) -> str:
    kind, _, vmid = sid.partition(":")
    folder = "lxc" if kind == "ct" else "qemu-server"
    return shlex.join(("mv", f"{NODES_DIR}/{owner}/{folder}/{vmid}.conf", f"{NODES_DIR}/{node}/{folder}/"))


ONE_LINK = Text(
    "HA is armed on {nodes} and corosync has only one link: a network outage of {seconds} s fences all these nodes",
    code="ha.single-link",
    traits=FindingTrait.OUTAGE_IF_PROBLEM,
)
ONE_LINK_FIX = Text("Add a second link on a separate network: {suggestion}").suggest("help links")
DISARMED = Text(
    "HA is {state}: no recovery, migration or fencing until it is armed again",
    code="diagnose.ha-disarmed",
    traits=FindingTrait.ABOUT_ALL_HA_RESOURCES
    | FindingTrait.CAUSED_BY_PLANNED_OUTAGE
    | FindingTrait.SHOWN_TO_DELEGATES,
)
_STOPPED_RESOURCES = for_delegates(
    Text(
        "{n} HA {n:guest is|guests are} stopped but should run, and disarmed HA starts no guest: {services}",
        code="ha.guests-stopped",
        traits=FindingTrait.ABOUT_HA_RESOURCE | FindingTrait.CAUSED_BY_PLANNED_OUTAGE | FindingTrait.OUTAGE_IF_PROBLEM,
    ),
    Text("HA has not yet started or recovered {n:guest|guests} {vmids}"),
)
_AWAITING_START = for_delegates(
    Text(
        "{n} HA {n:guest is|guests are} stopped but should run: {services}",
        code="ha.awaiting-start",
        traits=FindingTrait.ABOUT_HA_RESOURCE | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS,
    ),
    Text("HA has not yet started or recovered {n:guest|guests} {vmids}"),
)
_WITHOUT_LRM = for_delegates(
    Text(
        "{services} {n:is|are} down: HA is waiting for pve-ha-lrm on {node}, which no longer updates its status",
        code="ha.service-without-lrm",
        traits=FindingTrait.ABOUT_HA_RESOURCE
        | FindingTrait.CAUSED_BY_SHUTDOWN
        | FindingTrait.OUTAGE_IF_PROBLEM
        | FindingTrait.IMPACT_GUESTS,
    ),
    Text("HA has not yet started or recovered {n:guest|guests} {vmids}"),
)
_AWAIT_START = Text("HA normally starts a guest within three minutes. If it does not, check {suggestion}").suggest(
    "tasks"
)
_END_COPY_FIRST = Text("The guest still runs on {node}. Do not clear the error until that copy has stopped")
IN_MAINTENANCE = Text(
    "{node} is in maintenance mode: HA places no guests on it",
    code="ha.left-in-maintenance",
    traits=FindingTrait.ABOUT_HA_RESOURCE | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_UPKEEP,
)
LRM_EVIDENCE = Text("{node}: {written}; HA resources: {sids}")
WRITTEN = Text("lrm_status written {ago} s ago")
OLD_COROSYNC = Text(
    "HA is armed, and this corosync version can hang /etc/pve on all nodes when one returns with an old "
    "corosync.conf: {shown}",
    code="corosync.outdated-with-ha",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE_IF_PROBLEM,
)
UPGRADE = Text("Fixed in 3.1.10-pve3. Update one node at a time: {suggestion}").suggest("help update")
NEEDS_PVE_9 = Text(
    "Fixed in 3.1.10-pve3, which needs Proxmox VE 9. Until then, change corosync.conf only while all nodes are online"
)
STUCK = Text(
    "HA has stopped for the whole cluster: it must recover guests from {node}, but their configuration was moved to "
    "another node: {guests}",
    code="ha.config-moved",
    traits=FindingTrait.DATA_RISK | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_CONFIGURATION,
)
WILL_STICK = Text(
    "HA will stop for the whole cluster when it fences {node}: the configuration of these HA guests was moved to "
    "another node: {guests}"
).with_code(STUCK.code)
MOVE_BACK = Text("On a quorate node, move the configuration back, and HA recovers the guests by itself: {commands}")
TAKE_OUT = Text(
    "Leave the configuration where it is and take the guests out of HA: {commands}. Add them again once HA is active"
)


CHECK = declare(
    "ha",
    check_ha,
    Topic(
        "ha",
        verbatim("HA"),
        lambda facts: (facts.ha, facts.lrm, facts.resources, facts.rules, facts.causes.commands),
        unknown=without_ha_view,
        unknown_during=(checks.MASTER_STARTING,),
    ),
    reads=damage.READS,
    status=InStatus.ALL,
    advice=(ONE_LINK.code,),
    rollout=InRollout.HALT,
    rollout_for={
        text.code: InRollout.WAIT
        for text in (
            *(checks.LRM_STALE, checks.STANDBY_STALE, checks.LRM_NOT_READ, _AWAITING_START, _WITHOUT_LRM),
            *(checks.MASTER_STALE, checks.MASTER_MISSING, checks.MASTER_OFFLINE, checks.MASTER_STARTING),
        )
    }
    | {NOT_RESTORED.code: InRollout.IGNORE},
    is_on_cards=True,
    alerts=(
        Alert(
            "ha-master",
            {(): (checks.MASTER_STALE, checks.MASTER_MISSING, checks.MASTER_OFFLINE)},
            is_cluster_wide=True,
            is_severe=True,
            resolved=Text("HA has a master again, or needs none"),
        ),
        Alert(
            "ha-fence",
            {NODE: (checks.NODE_OFFLINE, checks.IN_FENCE)},
            outlasts_node=True,
            worse="ha-recovery",
            is_severe=True,
            resolved=Text("No HA service is waiting for {node} to be fenced"),
            outcome=describe_ha_services,
        ),
        Alert(
            "ha-recovery",
            {NODE: (checks.IN_RECOVERY, checks.RECOVERY_BLOCKED)},
            outlasts_node=True,
            is_severe=True,
            resolved=Text("No HA service from {node} is waiting for a recovery node"),
            outcome=describe_ha_services,
        ),
        Alert(
            "ha-error",
            {("sid",): (checks.IN_ERROR,)},
            is_cluster_wide=True,
            is_severe=True,
            resolved=Text("{sid} is no longer in error state"),
            outcome=describe_ha_services,
        ),
        Alert(
            "ha-state",
            {("sid",): (NOT_RESTORED,)},
            unknown=lambda facts: [EVERYWHERE] if facts.views.measures.unread else [],
            is_cluster_wide=True,
            resolved=Text("The HA state of {sid} no longer needs to be restored"),
        ),
        Alert(
            "ha-start",
            {NODE: (_WITHOUT_LRM,)},
            unknown=_without_lrm_status,
            resolved=Text("No HA guest is waiting for pve-ha-lrm on {node}"),
            outcome=describe_ha_services,
        ),
        Alert(
            "ha-lrm",
            {NODE: (checks.LRM_STALE, checks.STANDBY_STALE)},
            unknown=_without_lrm_status,
            explained_by=lambda parts: (*node_fault_keys(parts), f"daemons {parts[0]} pve-ha-lrm"),
            resolved=Text("pve-ha-lrm on {node} is no longer reported as stale"),
        ),
        Alert(
            "ha-stuck",
            {(): (STUCK,)},
            is_cluster_wide=True,
            is_severe=True,
            resolved=Text("No moved guest configuration blocks HA"),
        ),
        Alert("ha-commands", {(): (UNPROCESSED,)}, is_cluster_wide=True, resolved=Text("No HA command is overdue")),
    ),
    without_alert=(
        ONE_LINK.code,
        DISARMED.code,
        _STOPPED_RESOURCES.code,
        _AWAITING_START.code,
        IN_MAINTENANCE.code,
        OLD_COROSYNC.code,
        checks.LRM_NOT_READ.code,
        *(checks.MASTER_STARTING.code, "ha.idle-master-offline", "ha.idle-master-stopped"),
    ),
)
