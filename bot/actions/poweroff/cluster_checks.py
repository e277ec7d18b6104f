"""Whether a whole cluster can be powered off."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from bot.cluster.ha.checks import master_problem
from bot.cluster.ha.shutdown import check_policy
from bot.cluster.ha.status import DISARMED, IGNORE_MODE, Ha
from bot.cluster.node_verdict import NodeState
from bot.cluster.operations.corosync_service import checks as corosync
from bot.cluster.operations.guests.steps import label
from bot.cluster.operations.outage.facts import Facts
from bot.cluster.operations.outage.record import Outage
from bot.cluster.operations.reboot import gates
from bot.cluster.operations.reboot.guests.drain import ONBOOT
from bot.cluster.pve.guests import protected
from bot.cluster.pve.guests.onboot import OnBoot
from bot.cluster.pve.tasks.running import Tasks
from bot.cluster.pveceph.health import CHECK_MONITORS, SEE_DETAIL
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.bmc import BmcState
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import format_list


def needs_disarming(facts: Facts) -> bool:
    return facts.uses_ha or bool(facts.watchdogs.armed)


def check_nodes(facts: Facts) -> Iterator[Finding]:
    """Require every member, and every node that may run guests, to be within the bot's reach."""
    earlier = Outage.of(facts.outage)
    if not facts.responding:
        yield blocker(_why_no_member_responds(facts, earlier))
        return
    if not facts.is_quorate:
        # An interrupted power-off loses quorum by itself. It may go on once no guest is left to shut down.
        can_resume = earlier is not None and not any(guest.is_running for guest in facts.inventory.values())
        if not can_resume:
            yield blocker(_NO_QUORUM, command="diagnose quorum")
            return
    for node in facts.ids:
        if not facts.may_be_off(node) or (facts.is_quorate and facts.in_ring(node)):
            yield from corosync.check_host(node, facts)
            yield from gates.check_not_rebooting(node, facts)
            yield from gates.check_clock(node, facts)
    if facts.is_quorate:
        outside = tuple(node for node in facts.responding if node not in facts.views.ring)
        if outside:
            yield blocker(_OUTSIDE.format(nodes=format_list(outside)), command="diagnose")
    yield from _check_reads(facts)


def _why_no_member_responds(facts: Facts, earlier: Outage | None) -> Text:
    if facts.identity.by_node:  # standalone hosts respond
        return _NO_CLUSTER
    if earlier:
        return _ALREADY_OFF
    return _NO_RESPONSE


def _check_reads(facts: Facts) -> Iterator[Finding]:
    """Refuse at the first failed read: the other checks and the plan rely on all of these."""
    reads: tuple[PerNode[Any], ...] = (
        facts.boots,
        facts.resources,
        facts.ha,
        facts.lrm,
        facts.services,
        facts.ha_package,
        facts.storages,
        facts.configs,
        facts.startup,
        facts.onboot,
        facts.tasks,
        facts.ceph_status,
    )
    for read in reads:
        for node in facts.responding:
            if node in read.errors:
                yield blocker(gates.READ_FAILED.format(node=node, why=read.errors[node]))
                return


def check_workloads(outage: Outage, facts: Facts, bmc: PerNode[BmcState]) -> Iterator[Finding]:
    yield from _check_ha(facts)
    yield from _check_policy(facts)
    yield from _check_guests(outage, facts)
    if facts.is_quorate:
        yield from _check_ceph(facts)
        yield from _check_tasks(facts)
    yield from _describe_left_out(facts, bmc)
    for node in facts.responding:
        if facts.boots.by_node[node].has_new_interfaces:
            yield Finding(Severity.WARNING, _NETWORK_PENDING.format(node=node), gates.APPLY_NETWORK)
    yield from _check_jump_host_reads(facts)
    running = [label(guest) for _, guest in sorted(facts.inventory.items()) if guest.is_running]
    if running:
        yield Finding(Severity.WARNING, _ALL_GUESTS_STOP.format(guests=format_list(running)))


def _check_jump_host_reads(facts: Facts) -> Iterator[Finding]:
    errors = {**facts.clients.errors, **facts.logins.errors}
    for node in facts.responding:
        if node in errors:
            yield Finding(Severity.UNKNOWN, _JUMP_HOST_UNKNOWN.format(why=errors[node]))
            return


def _describe_left_out(facts: Facts, bmc: PerNode[BmcState]) -> Iterator[Finding]:
    """Refuse none of them: the power may not wait, and the result names a node that is still on."""
    powered_on: list[str] = []
    powered_off: list[str] = []
    unknown: list[str] = []
    for node in facts.ids:
        if not facts.may_be_off(node):
            continue
        state = gates.verdict_of(node, facts, bmc).state
        if state is NodeState.OFF:
            powered_off.append(node)
        elif state is NodeState.UNKNOWN:
            unknown.append(node)
        else:
            powered_on.append(node)
    if powered_on:
        yield Finding(Severity.WARNING, _LEFT_ON.format(nodes=format_list(powered_on)))
    if unknown:
        yield Finding(Severity.WARNING, _LEFT_OUT.format(nodes=format_list(unknown)))
    if powered_off:
        yield Finding(Severity.NOTE, _LEFT_OFF.format(nodes=format_list(powered_off)))


def _check_ha(facts: Facts) -> Iterator[Finding]:
    """Armed, HA recovers guests onto nodes that are about to stop. Under `freeze`, their nodes kill them."""
    ha = facts.ha_state or Ha()
    if ha.disarm and ha.disarm_mode != IGNORE_MODE:
        yield blocker(_FROZEN, command="ha arm")
    elif not facts.is_quorate:
        if ha.disarm != DISARMED and needs_disarming(facts):
            yield blocker(_NO_QUORUM, command="diagnose quorum")
    elif not ha.disarm and needs_disarming(facts):
        yield from _check_can_disarm(facts, ha)
    # A node that keeps its watchdog would reset itself when the cluster loses quorum.
    once_disarmed = replace(ha, disarm=DISARMED)
    still_armed = sorted(once_disarmed.armed.intersection(facts.responding))
    if still_armed:
        yield blocker(_KEEPS_WATCHDOG.format(nodes=format_list(still_armed)), command="maintenance")


def _check_can_disarm(facts: Facts, ha: Ha) -> Iterator[Finding]:
    outdated = tuple(node for node in facts.responding if not facts.ha_package.by_node[node].can_disarm)
    if outdated:
        yield blocker(_CANNOT_DISARM.format(nodes=format_list(outdated)), _WITHOUT_DISARM)
    else:
        problem = master_problem(facts.views, facts.ha, facts.lrm, facts.clocks, resources=facts.services)
        if problem:
            yield replace(problem, blocks=True)
        yield from facts.views.fitness.check_disarming()
    for node in facts.ids:
        if facts.may_be_off(node) and gates.awaits_fencing(node, ha):
            yield blocker(gates.FENCING.format(node=node), gates.AWAIT_FENCING, command="ha")


def _check_policy(facts: Facts) -> Iterator[Finding]:
    """Only a quorate LRM with active services waits. Where HA cannot be disarmed, no policy would help."""
    can_disarm = all(facts.ha_package.by_node[node].can_disarm for node in facts.responding)
    if not (facts.is_quorate and can_disarm):
        return
    ha = facts.ha_state or Ha()
    if any(ha.holding(node) for node in facts.responding):
        yield from check_policy(facts.policy)


def _check_guests(outage: Outage, facts: Facts) -> Iterator[Finding]:
    running_ids = []
    unknown = []
    stuck = []
    for guest in facts.inventory.values():
        if guest.status == "unknown":
            unknown.append(label(guest))
        if guest.is_running:
            running_ids.append(guest.id)
            if guest.lock or guest.status != "running":
                stuck.append(f"{label(guest)} ({guest.lock or guest.status})")

    yield from protected.check_shutdown(facts.protected, running_ids)
    if unknown:
        yield blocker(_UNKNOWN.format(guests=format_list(unknown)), command="diagnose")
    if stuck:
        yield blocker(_CANNOT_SHUT_DOWN.format(guests=format_list(stuck)), _RESUME_OR_STOP)
    yield from _describe_later_starts(outage, facts, set(running_ids))


def _describe_later_starts(outage: Outage, facts: Facts, running_ids: set[int]) -> Iterator[Finding]:
    """Name the guests that are stopped now, but will run when the cluster is back."""
    stopped_earlier = [guest.label for guest in outage.guests if guest.id not in running_ids]
    if stopped_earlier:
        request = facts.outage["request"]
        yield Finding(Severity.WARNING, _EARLIER.format(id=request, guests=format_list(stopped_earlier)))
    onboot = facts.onboot.any or OnBoot()
    unrecorded_ids = onboot.ids - {guest.id for guest in outage.guests}
    starting = [label(guest) for guest in facts.inventory.values() if guest.id in unrecorded_ids]
    if starting:
        yield Finding(Severity.WARNING, ONBOOT.format(guests=format_list(starting)))


def _check_ceph(facts: Facts) -> Iterator[Finding]:
    """Let a warning pass: the cluster comes back with the same one, and the power may not wait."""
    ceph = facts.ceph
    if ceph is None:
        return
    if not (ceph.health and ceph.details.has_manager):
        yield blocker(_CEPH_SILENT, CHECK_MONITORS)
        return
    inactive = [state for state in ceph.details.pgs if "active" not in state.split("+") or "stale" in state]
    if inactive:
        yield blocker(_CEPH_INACTIVE.format(states=", ".join(inactive)), SEE_DETAIL)
        return
    codes = [check.code for check in ceph.checks if check.message != "noout flag(s) set"]
    if codes:
        yield Finding(Severity.WARNING, _CEPH_UNHEALTHY.format(checks=", ".join(codes)), SEE_DETAIL)


def _check_tasks(facts: Facts) -> Iterator[Finding]:
    tasks = facts.tasks.any or Tasks()
    silent = [node for node in facts.ids if facts.may_be_off(node)]
    labels = {}  # by task, since one task can hold up several nodes
    for node in facts.responding:
        for task in tasks.holding_up(node, silent):
            name = f"{task.type} {task.id}".rstrip()
            labels[task] = f"{name} ({task.node})"
    if labels:
        text = gates.TASKS_RUNNING.format(tasks=format_list(list(labels.values())))
        yield blocker(text, gates.AWAIT_TASKS, command="tasks")


_NO_CLUSTER = Text("These hosts form no cluster. Power off each with `poweroff NODE`", code="poweroff.no-cluster")
_ALREADY_OFF = Text("No node has responded since the last `poweroff --all`", code="poweroff.already-off")
_NO_RESPONSE = Text("No node responds", code="poweroff.no-response")
_NO_QUORUM = Text(
    "Without quorum, guests cannot be shut down and HA cannot be disarmed",
    code="poweroff.no-quorum",
    traits=FindingTrait.NO_QUORUM,
)
_OUTSIDE = Text("These nodes respond, but are outside the cluster: {nodes}", code="poweroff.nodes-outside")
_LEFT_OUT = Text(
    "These nodes do not respond and are left out: {nodes}. Silence is not proof that they are off",
    code="poweroff.nodes-left-out",
)
_LEFT_ON = Text(
    "These nodes are on but silent, so the bot cannot shut them down. They may still run guests: {nodes}",
    code="poweroff.nodes-on-but-silent",
)
_LEFT_OFF = Text("These nodes are already off, as their BMCs confirm: {nodes}", code="poweroff.nodes-off")
_NETWORK_PENDING = Text(
    "{node} applies pending network changes at its next boot, which may cut it off", code="poweroff.network-pending"
)
_JUMP_HOST_UNKNOWN = Text(
    "Not checked: whether the bot connects through one of the nodes, which would have to go last. {why}",
    code="poweroff.jump-host-unknown",
)
_ALL_GUESTS_STOP = Text(
    "Every guest stops: {guests}. The bot cannot finish if it, its database or its route to the nodes depends on one",
    code="poweroff.all-guests-stop",
    traits=FindingTrait.DOWNTIME,
)
_FROZEN = Text(
    "HA is disarmed in mode `freeze`, in which a power-off kills its guests. Arm HA first: the mode cannot be changed",
    code="poweroff.ha-frozen",
)
_CANNOT_DISARM = Text(
    "HA is in use, and cannot be disarmed on {nodes}: that needs Proxmox VE 9 with pve-ha-manager 5.1.3",
    code="poweroff.cannot-disarm",
)
_WITHOUT_DISARM = Text(
    "Update these nodes. Or note the HA resources, remove them with `ha remove`, and try again once {suggestion} "
    "shows no armed watchdog, after about 10 minutes"
).suggest("ha")
_KEEPS_WATCHDOG = Text(
    "These nodes are in maintenance and still have HA resources, so they keep their watchdog: {nodes}",
    code="poweroff.watchdog-kept",
)
_UNKNOWN = Text("Cannot tell whether these guests run: {guests}", code="poweroff.guests-unknown")
_CANNOT_SHUT_DOWN = Text("These guests cannot shut down in their state: {guests}", code="poweroff.guests-stuck")
_RESUME_OR_STOP = Text("Wait for their tasks, or resume or stop them in Proxmox VE").with_web_link()
_EARLIER = Text(
    "These guests have been stopped since request {id}. `return --all` will start them too: {guests}",
    code="poweroff.guests-recorded-earlier",
)
_CEPH_SILENT = Text("Ceph's monitors or manager do not respond", code="poweroff.ceph-unresponsive")
_CEPH_INACTIVE = Text(
    "Ceph has inactive placement groups ({states}), on which guests would hang while they shut down",
    code="poweroff.ceph-inactive",
)
_CEPH_UNHEALTHY = Text(
    "Ceph is not healthy ({checks}). With less redundancy, a disk that does not survive the outage may lose data",
    code="poweroff.ceph-unhealthy",
)
