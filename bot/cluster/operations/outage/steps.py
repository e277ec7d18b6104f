"""The steps that take a whole cluster down, and those that bring it back."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from math import ceil

from bot.cluster.changes import guards
from bot.cluster.ha import live_status
from bot.cluster.ha.shutdown import ShutdownPolicy, require_idle_lrm, require_policy
from bot.cluster.ha.status import Ha
from bot.cluster.operations.guests import scripts as guest_scripts
from bot.cluster.operations.guests.steps import START_STOPPED, longest_shutdown_s, require_no_running_guests
from bot.cluster.operations.outage import scripts
from bot.cluster.operations.outage.facts import Facts
from bot.cluster.operations.outage.record import Outage, StoppedGuest, in_batches
from bot.cluster.operations.reboot import boot, gates
from bot.cluster.operations.reboot.phases import PREPARE, RECOVER, in_phase
from bot.cluster.pve.guests.onboot import Startup
from bot.cluster.pve.storage.storages import Storage
from bot.core.action import Step
from bot.core.i18n import Text
from bot.core.names import NodeName, format_list
from bot.core.preconditions import precondition
from bot.core.step_intents import ArmHa, AwaitCeph, StartGuests, SwitchGuests

_SHUTDOWN_MINUTES, _BOOT_MINUTES = 5, 30
_HA_S, _MARGIN_S = 300, 120
_HAS_MASTER = precondition(gates.HA_READY, live_status.READ_HA, gates.MASTER_ACTIVE)


def is_hyperconverged(storage: Storage) -> bool:
    """Return whether the storage is on the cluster's own Ceph."""
    return storage.type in {"rbd", "cephfs"} and "monhost" not in storage.options


def down_steps(outage: Outage, facts: Facts, minutes: int | None) -> tuple[Step, ...]:
    """Stop every guest while all nodes, and so Ceph, still run. Without quorum, only the nodes are left."""
    ignored = (precondition(_HA_IGNORES, scripts.HA_IGNORES),) if _is_ignored(outage, facts) else ()
    steps = _stop_workloads(outage, facts, ignored, minutes) if facts.is_quorate else ()
    return (*_disrupting(outage, steps), *in_phase(_POWER_OFF, *_power_off(facts, ignored, minutes)))


def _is_ignored(outage: Outage, facts: Facts) -> bool:
    return outage.disarmed or bool(facts.ha_state and facts.ha_state.disarm)


def _stop_workloads(outage: Outage, facts: Facts, ignored: Sequence[str], minutes: int | None) -> Iterator[Step]:
    def guard(node: NodeName, *lines: str) -> str:
        ring = guards.require_ring(facts.views.by_node[node])
        return guards.build_guard(*gates.identity_lines(node, facts), *ring, *lines)

    first = facts.responding[0]
    tasks = gates.tasks_wait_step(first, facts, minutes or gates.DEFAULT_WAIT_MINUTES)
    yield from in_phase(PREPARE, tasks)
    if ignored and not (facts.ha_state and facts.ha_state.disarm):
        argv = ("ha-manager", "crm-command", "disarm-ha", "ignore")
        yield Step(first, _DISARM, argv, guard(first, _HAS_MASTER, require_policy()), phase=PREPARE)
    if ignored:
        yield from in_phase(PREPARE, _wait(first, _WAIT_DISARMED, "wait-disarmed", _HA_S, *ignored))
        yield from in_phase(PREPARE, *_await_idle_lrms(facts))
    running = [guest for guest in outage.guests if guest.id in facts.inventory and facts.inventory[guest.id].is_running]
    lines = (*ignored, require_policy()) if ignored else ()
    for _, batches in groupby(reversed(in_batches(running)), lambda batch: batch[1][0].group):
        yield from _on_all_nodes(
            [_shut_down(node, batch, guard(node, *lines), facts, minutes) for node, batch in batches]
        )
    for node in facts.responding:  # a backup starts a stopped VM for a while
        idle = _wait(node, _WAIT_IDLE.format(node=node), "wait-idle", tasks.timeout_s, require_no_running_guests(node))
        yield from in_phase(_STOP_GUESTS, gates.tasks_wait_step(node, facts, tasks.timeout_s // 60), idle)
    if outage.noout and not facts.has_noout:
        node = NodeName(outage.ceph_node)
        yield Step(node, _SET_NOOUT, ("ceph", "osd", "set", "noout"), guard(node), phase=_POWER_OFF)


def _await_idle_lrms(facts: Facts) -> Iterator[Step]:
    for node in facts.responding:
        if line := require_idle_lrm(node, facts.ha_state or Ha(), facts.policy.any or ShutdownPolicy()):
            yield _wait(node, _WAIT_LRM_IDLE.format(node=node), "wait-lrm-idle", _HA_S, line)


def _shut_down(node: NodeName, guests: Sequence[StoppedGuest], guard: str, facts: Facts, minutes: int | None) -> Step:
    startup = facts.startup.any or Startup()
    limits = {guest: max((minutes or _SHUTDOWN_MINUTES) * 60, startup.of(guest.id).down_s) for guest in guests}
    words = (f"{guest.tool}:{guest.id}:{limit_s}" for guest, limit_s in limits.items())
    longest_s = max(longest_shutdown_s(guest.tool, limit_s) for guest, limit_s in limits.items())
    return Step(
        node,
        _SHUT_DOWN.format(guests=format_list([guest.label for guest in guests])),
        ("sh", "-c", scripts.SHUT_DOWN, scripts.SHUT_DOWN_NAME, *words),
        guard,
        timeout_s=longest_s * ceil(len(guests) / scripts.AT_ONCE) + _MARGIN_S,
        key_commands=tuple(dict.fromkeys(f"{guest.tool} shutdown" for guest in guests)),
        phase=_STOP_GUESTS,
        declares=SwitchGuests(),
    )


def _on_all_nodes(shutdowns: Sequence[Step]) -> Iterator[Step]:
    """Let the shutdowns overlap: all but the last run in the background, and are awaited after it."""
    *others, last = shutdowns
    for step in others:
        argv = ("sh", "-c", scripts.BEGIN_SHUTDOWN, scripts.BEGIN_SHUTDOWN_NAME, str(step.timeout_s), *step.argv[4:])
        yield replace(step, title=_BEGIN_SHUTDOWN.format(**step.title.values), argv=argv, timeout_s=_MARGIN_S)
    yield last
    for step in others:
        probe = ("sh", "-c", scripts.SHUTDOWN_DONE, scripts.SHUTDOWN_DONE_NAME, *step.argv[4:])
        title = _WAIT_SHUTDOWN.format(**step.title.values)
        yield Step(step.on, title, probe, timeout_s=step.timeout_s + _MARGIN_S, wait=True, phase=step.phase)


def _power_off(facts: Facts, ignored: Sequence[str], minutes: int | None) -> Iterator[Step]:
    """Ceph's monitors go after the other nodes (pveceph.adoc, Shutdown), and the bot's jump host last."""
    monitors = facts.ceph.details.quorum if facts.ceph else ()
    turns = {node: (gates.is_jump_host(node, facts), node in monitors) for node in facts.responding}
    for turn in sorted(set(turns.values())):
        pairs = []
        for node in (node for node in turns if turns[node] == turn):
            ha = (*ignored, require_policy(node)) if ignored else ()
            lines = (*gates.identity_lines(node, facts), *ha, require_no_running_guests(node))
            pair = boot.poweroff_steps(node, gates.boot_id(node, facts), guards.build_guard(*lines), minutes)
            if ignored and facts.is_quorate:
                pair = boot.keeping_quorum(*pair, others_follow=turn != max(turns.values()))
            pairs.append(pair)
        yield from (arm for arm, _ in pairs)
        yield from (wait for _, wait in pairs)


def up_steps(outage: Outage, configured: Collection[NodeName], minutes: int | None) -> tuple[Step, ...]:
    """Follow the record alone, so that the plan stays the same while the cluster boots. Every step can be repeated."""
    nodes, minutes = [node for node in outage.boot_ids if node in configured], minutes or _BOOT_MINUTES
    guests = [guest for guest in outage.guests if guest.node in nodes]
    return _disrupting(
        outage,
        (
            *in_phase(RECOVER, *_await_cluster(outage, nodes, minutes)),
            *in_phase(_START_GUESTS, *_start_guests(outage, guests, nodes, minutes)),
            *in_phase(_ARM, *(_stop_unwanted(outage, nodes) if outage.disarmed else ())),
            *in_phase(_ARM, *(_arm(outage, nodes[0]) if outage.disarmed else ())),
        ),
    )


def _await_cluster(outage: Outage, nodes: Sequence[NodeName], minutes: int) -> Iterator[Step]:
    also = (scripts.NO_SHUTDOWN,) if outage.stops_in_background else ()
    yield from (boot.cold_start_step(node, minutes, *also) for node in nodes)
    if outage.ceph_node:
        node = next((NodeName(name) for name in (outage.ceph_node, *outage.ceph_nodes) if name in nodes), nodes[0])
        yield ceph_active_step(node, minutes)
        if outage.noout:
            yield Step(node, _UNSET_NOOUT, ("ceph", "osd", "unset", "noout"), _host_guard(node))
    yield from (boot.storage_step(node, ids, minutes) for node in nodes if (ids := outage.storages.get(node)))
    if outage.disarmed:
        yield _wait(nodes[0], _WAIT_MASTER, "wait-master", minutes * 60, live_status.READ_HA, gates.MASTER_ACTIVE)


def ceph_active_step(node: NodeName, minutes: int) -> Step:
    probe = ("sh", "-c", scripts.CEPH_ACTIVE, scripts.CEPH_ACTIVE_NAME)
    return Step(node, _WAIT_CEPH, probe, timeout_s=minutes * 60, wait=True, declares=AwaitCeph())


def _start_guests(
    outage: Outage, guests: Sequence[StoppedGuest], nodes: Sequence[NodeName], minutes: int
) -> Iterator[Step]:
    """Await a remote storage only just before the first guest that needs it: an earlier guest may serve it."""
    pending = {node: set(outage.remote_storages.get(node, ())) for node in nodes}
    batches = in_batches(guests)
    for node, batch in batches:
        if needed := pending[node].intersection(id_ for guest in batch for id_ in guest.storages):
            pending[node] -= needed
            yield boot.storage_step(node, sorted(needed), minutes)
        yield _start(node, batch, scripts.TRY_TO_START, START_STOPPED, minutes)
    for node in nodes:
        if node_guests := [guest for home, batch in batches if home == node for guest in batch]:
            yield _start(node, node_guests, guest_scripts.START_ALL, _RETRY, minutes)
    yield from (boot.storage_step(node, sorted(ids), minutes) for node, ids in pending.items() if ids)


def start_guests_steps(node: NodeName, guests: Sequence[StoppedGuest], *storage_waits: Step) -> tuple[Step, ...]:
    """Start one node's guests in the given order, and again after the waits: one of them may serve a storage."""
    if not guests:
        return storage_waits
    first = _start(node, guests, scripts.TRY_TO_START, START_STOPPED, _BOOT_MINUTES)
    return first, *storage_waits, _start(node, guests, guest_scripts.START_ALL, _RETRY, _BOOT_MINUTES)


def _start(node: NodeName, guests: Sequence[StoppedGuest], script: str, title: Text, minutes: int) -> Step:
    return Step(
        node,
        title.format(guests=format_list([guest.label for guest in guests])),
        (
            "sh",
            "-c",
            script,
            guest_scripts.START_ALL_NAME,
            *(f"{guest.tool}:{guest.id}:{guest.up_s}" for guest in guests),
        ),
        _host_guard(node),
        timeout_s=minutes * 60 + sum(guest.up_s for guest in guests),
        key_commands=tuple(dict.fromkeys(f"{guest.tool} start" for guest in guests)),
        kill_on_timeout=False,
        declares=StartGuests(tuple(guest.id for guest in guests)),
    )


def _stop_unwanted(outage: Outage, nodes: Sequence[NodeName]) -> Iterator[Step]:
    """Shut down the VMs that armed HA would stop, by force after 60 s (pve-ha-manager 5.2.0, Resources/PVEVM.pm)."""
    limit_s = _SHUTDOWN_MINUTES * 60
    for node, guests in in_batches(guest for guest in outage.kept_stopped if guest.node in nodes):
        words = (f"{guest.tool}:{guest.id}:{limit_s}" for guest in guests)
        yield Step(
            node,
            _SHUT_DOWN.format(guests=format_list([guest.label for guest in guests])),
            ("sh", "-c", scripts.SHUT_DOWN_REMAINING, scripts.SHUT_DOWN_NAME, *words),
            _host_guard(node),
            timeout_s=limit_s * ceil(len(guests) / scripts.AT_ONCE) + _MARGIN_S,
            key_commands=("qm shutdown",),
            declares=SwitchGuests(),
        )


def _arm(outage: Outage, node: NodeName) -> Iterator[Step]:
    """Arming fences a missing node, whose guests may still run."""
    online = precondition(_ALL_ONLINE, scripts.NODES_ONLINE.replace("@NODES@", "|".join(outage.boot_ids)))
    guard = _host_guard(node, online, _HAS_MASTER)
    yield Step(node, _ARM, ("ha-manager", "crm-command", "arm-ha"), guard, declares=ArmHa())
    yield _wait(node, _WAIT_ARMED, "wait-armed", _HA_S, scripts.HA_ARMED)


def _host_guard(node: NodeName, *lines: str) -> str:
    return guards.build_guard(guards.require_hostname(node), *lines)


def _wait(node: NodeName, title: Text, name: str, timeout_s: int, *lines: str) -> Step:
    script = str(_host_guard(node, gates.RETRY_ON_FAILURE, *lines))
    return Step(node, title, ("sh", "-c", script, name), timeout_s=timeout_s, wait=True)


def _disrupting(outage: Outage, steps: Iterable[Step]) -> tuple[Step, ...]:
    return tuple(replace(step, disrupts=tuple(outage.boot_ids)) for step in steps)


_STOP_GUESTS = Text("Shut down all guests")
_POWER_OFF = Text("Power off the nodes")
_START_GUESTS = Text("Start the guests in order")
_ARM = Text("Arm HA")
_DISARM = Text("Disarm HA in mode ignore")
_WAIT_DISARMED = Text("Wait until HA has released its watchdogs")
_WAIT_LRM_IDLE = Text("Wait until the HA LRM of {node} is idle")
_WAIT_ARMED = Text("Wait until HA is armed")
_WAIT_MASTER = Text("Wait for an HA master")
_WAIT_IDLE = Text("Wait until no guest runs on {node}")
_WAIT_CEPH = Text("Wait until all of Ceph's placement groups are active")
_SHUT_DOWN = Text("Shut down {guests}")
_BEGIN_SHUTDOWN = Text("Begin to shut down {guests}")
_WAIT_SHUTDOWN = Text("Wait for the shutdown of {guests}")
_RETRY = Text("Try again, and fail if still stopped: {guests}")
_SET_NOOUT = Text("Set Ceph's noout flag")
_UNSET_NOOUT = Text("Unset Ceph's noout flag")
_HA_IGNORES = Text("HA is disarmed in mode ignore")
_ALL_ONLINE = Text("all nodes that were powered off are members again")
