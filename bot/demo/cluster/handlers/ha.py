"""Simulate HA manager and LRM status, and node maintenance mode."""

import json
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import lru_cache, partial
from hashlib import sha256
from time import ctime

from bot.cluster.ha import live_status
from bot.cluster.ha.config import HaResources
from bot.cluster.ha.log import FenceLog, HaLog
from bot.cluster.ha.status import MAINTENANCE, Ha, Lrms
from bot.cluster.parsing.section_config import parse_sections
from bot.demo.cluster.handlers.etc_pve import ROOT
from bot.demo.cluster.handlers.replication import migrate_disk
from bot.demo.cluster.host import Argv, Files, HostContext, ReadHandler
from bot.demo.cluster.model import pmxcfs, thin_pools
from bot.demo.cluster.model.guest_starts import run_start_task, stop_guests
from bot.demo.cluster.model.ha_rules import HaPlacement
from bot.demo.cluster.model.pve import HaManagerState
from bot.demo.cluster.model.state import ClusterState, Service
from bot.demo.cluster.output.files import guests, journal_entry
from bot.demo.cluster.program import (
    PACE,
    ProcessOutput,
    Program,
    single_stage,
)

RESOURCES = HaResources.ARGV[-1].removeprefix(f"{ROOT}/")
KINDS = {"qemu": "vm", "lxc": "ct"}
STATUS: Argv = ("ha-manager", "status")
MOVE_S = 20 * PACE
OFFLINE_AGE_S = 90  # an offline node's LRM stops writing
_RECOVERED = "recover service '{sid}' from fenced node '{source}' to node '{target}'"


def _configured(state: ClusterState, node: str) -> dict[str, Mapping[str, str]]:
    return _parse_resources(dict(state.pve_of(node).files).get(RESOURCES, ""))


@lru_cache(maxsize=64)
def _parse_resources(text: str) -> dict[str, Mapping[str, str]]:
    return {f"{section.type}:{section.id}": section.keys for section in parse_sections(text)}


def services(now: ClusterState, node: str) -> dict[str, tuple[str, str]]:
    """Return the node and state of each service that is not ignored."""
    wanted = {sid: keys.get("state", "started") for sid, keys in _configured(now, node).items()}
    wanted |= {sid: "error" for sid in now.pve_of(node).ha.errors if sid in wanted}
    places = {f"{KINDS[kind]}:{id_}": place for id_, place, kind, _ in guests(now, node)}
    return {sid: (places[sid], state) for sid, state in wanted.items() if sid in places and state != "ignored"}


def find_retries(now: ClusterState, node: str) -> dict[str, float]:
    """Return since when HA has been keeping each container down, while it tries to move it off a node in maintenance."""
    manager = now.pve_of(node).ha
    if not manager.undrainable or manager.disarm:
        return {}
    since_s = {name: at_s for at_s, name, _, new in manager.turns if new == MAINTENANCE and name in manager.asked}
    stopped = {f"{KINDS[kind]}:{id_}" for id_, _, kind, runs in guests(now, node) if not runs}
    retries = {}
    for sid, (place, wanted) in services(now, node).items():
        if sid in manager.undrainable and sid in stopped and wanted == "started" and place in since_s:
            retries[sid] = since_s[place]
    return retries


def _current_states(now: ClusterState, node: str) -> dict[str, tuple[str, str]]:
    placed = services(now, node)
    return placed | {sid: (placed[sid][0], "relocate") for sid in find_retries(now, node)}


def _is_used(state: ClusterState, node: str) -> bool:
    return bool(_configured(state, node)) or state.pve_of(node).ha != HaManagerState()


def _states(state: ClusterState, node: str) -> dict[str, str]:
    ring, invocation = state.last_seen(node), state.pve_of(node).ha.asked
    names = state.member_conf(node).names
    return {name: MAINTENANCE if name in invocation else "online" if name in ring else "unknown" for name in names}


def find_master(state: ClusterState, node: str) -> str | None:
    candidates = filter(state.has_pmxcfs, state.last_seen(node))
    return next((name for name in candidates if (name, Service.CRM) not in state.stopped), None)


def current_placement(state: ClusterState, node: str) -> HaPlacement:
    placed = services(state, node).items()
    started = {sid: place for sid, (place, wanted) in placed if wanted == "started"}
    failed = {sid: place for sid, (place, wanted) in placed if wanted == "error"}
    online = [name for name, mode in _states(state, node).items() if mode == "online"]
    return HaPlacement(dict(state.pve_of(node).files), _configured(state, node), started, online, failed)


def list_movers(state: ClusterState, node: str, sid: str, target: str) -> list[str]:
    """Return the service and the partners that a request moves with it, or nothing if a rival is on the target.

    Here, stopped services count (Manager.pm: queue_resource_motion).
    """
    placement = current_placement(state, node)
    elsewhere = {other: place != target for other, (place, _) in services(state, node).items()}
    if not all(elsewhere.get(rival, True) for rival in placement.rivals(sid)):
        return []
    return [sid, *sorted(filter(elsewhere.get, placement.bundle(sid) - {sid}))]


def _manager(host: HostContext) -> str:
    now, node = host.now, host.node
    kept, homes = now.pve_of(node).ha, dict(now.pve_of(node).ha.homes)
    service_status = {
        sid: {
            "node": place,
            "state": state,
            "uid": sha256(f"{sid} {place} {state}".encode()).hexdigest()[:22],
            **({"running": 1} if state == "started" and kept.disarm != "ignore" else {}),
            **({"maintenance_node": homes[sid]} if sid in homes else {}),
        }
        for sid, (place, state) in _current_states(now, node).items()
    }
    output = {
        "master_node": find_master(now, node) or now.last_seen(node)[0],
        **({"node_request": {name: {"maintenance": 1} for name in kept.asked}} if kept.asked else {}),
        "node_status": _states(now, node),
        "service_status": service_status,
        "timestamp": int(host.clock) - (0 if find_master(now, node) else OFFLINE_AGE_S),
    }
    return json.dumps(output | ({"disarm": {"mode": kept.disarm, "state": "disarmed"}} if kept.disarm else {}))


def _used_nodes(host: HostContext) -> set[str]:
    return {place for place, _ in services(host.now, host.node).values()}


def _lrm(host: HostContext, node: str, used: set[str]) -> str:
    is_in = node in host.now.pve_of(host.node).ha.asked
    active = node in used
    disarmed = bool(host.now.pve_of(host.node).ha.disarm)
    state = MAINTENANCE if is_in else "active" if active and not disarmed else "wait_for_agent_lock"
    mode = MAINTENANCE if is_in else "disarm" if disarmed else "active"
    age_s = 0 if node in host.now.last_seen(host.node) and host.now.has_lrm(node) else OFFLINE_AGE_S
    written_s = dict(host.now.lost).get(node, host.clock - age_s)
    for reader, writer, at_s in host.now.last_writes:
        if (reader, writer) == (host.node, node):
            written_s = min(written_s, at_s)
    output = {"mode": mode, "state": state, "results": {}, "timestamp": int(written_s)}
    return json.dumps(output)


def _files(host: HostContext) -> Files:
    used = host.now.conf_of(host.node) is not None and _is_used(host.now, host.node)
    return {Ha.ARGV[-1]: partial(_manager, host)} if used else {}


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv == Lrms.ARGV:
        return _lrms(host)
    if argv == HaLog.ARGV:
        return _log(host)
    if argv == FenceLog.ARGV:
        recoveries = host.now.pve_of(host.node).ha.recoveries if host.node == find_master(host.now, host.node) else ()
        lines = (
            json.dumps({"MESSAGE": text, "__REALTIME_TIMESTAMP": str(round(at_s * 1e6))}) for at_s, text in recoveries
        )
        return ProcessOutput("".join(f"{line}\n" for line in lines), exit=int(not recoveries))
    if argv in {STATUS, live_status.ARGV}:
        return ProcessOutput("".join(f"{line}\n" for line in _status(host)))
    return None


def _lrms(host: HostContext) -> ProcessOutput:
    if host.now.conf_of(host.node) is None or not (host.now.layout.has_idle_lrms or _is_used(host.now, host.node)):
        return ProcessOutput(exit=1)
    # The directory of a removed node stays, with the last status of its LRM.
    names = dict.fromkeys((*host.now.member_conf(host.node).names, *host.now.pve_of(host.node).nodes))
    used = _used_nodes(host)
    return ProcessOutput("".join(f"{ROOT}/nodes/{name}/lrm_status:{_lrm(host, name, used)}\n" for name in names))


def _log(host: HostContext) -> ProcessOutput:
    turns = host.now.pve_of(host.node).ha.turns if host.now.conf_of(host.node) else ()
    lines = "".join(
        journal_entry(round(at_s * 1_000_000), f"node '{node}': state changed from '{old}' => '{new}'")
        for at_s, node, old, new in turns
    )
    return ProcessOutput(lines, exit=int(not lines))


def _status(host: HostContext) -> Iterator[str]:
    """Yield the lines of `ha-manager status`, following API2/HA/Status.pm."""
    now, node, moment = host.now, host.node, ctime(host.clock)
    yield "quorum OK" if now.is_quorate(node) else f"quorum No quorum on node '{node}'!"
    if now.conf_of(node) is None or not _is_used(now, node):
        return
    yield f"master {find_master(now, node) or now.last_seen(node)[0]} (active, {moment})"
    disarm = now.pve_of(node).ha.disarm
    yield (
        f"fencing disarmed, resource mode: {disarm} (CRM watchdog released)"
        if disarm
        else "fencing armed (CRM watchdog active)"
    )
    for name, state in _states(now, node).items():
        is_idle = json.loads(_lrm(host, name, _used_nodes(host)))["state"] == "wait_for_agent_lock"
        modes = {
            MAINTENANCE: "maintenance mode",
            "online": "disarm mode" if disarm else "idle" if is_idle else "active",
        }
        watchdog = "active" if state in modes and not is_idle else "released" if disarm else "standby"
        yield f"lrm {name} ({modes.get(state, 'old timestamp - dead?')}, watchdog {watchdog}, {moment})"
    for sid, (place, state) in sorted(_current_states(now, node).items()):
        yield f"service {sid} ({place}, {state})"


def fence(state: ClusterState, clock: float) -> ClusterState:
    """Recover the services of nodes that the quorate partition has missed for `Layout.fence_s`."""
    delay_s = state.layout.fence_s
    node = next(filter(state.is_quorate, state.layout.nodes), None) if delay_s is not None else None
    if delay_s is None or node is None:
        return replace(state, lost=()) if state.lost else state
    missing = (name for name in state.member_conf(node).names if name not in state.members(node))
    lost = tuple((name, dict(state.lost).get(name, clock)) for name in missing)
    state = state if lost == state.lost else replace(state, lost=lost)
    for name, since_s in lost:
        is_frozen = state.has_power(name) and (name, Service.LRM) in state.stopped  # LRM.pm, shutdown_request
        is_due = clock >= since_s + delay_s and not state.pve_of(node).ha.disarm and not is_frozen
        # A node in maintenance is not fenced for its stopped services (Manager.pm: next_state_stopped).
        fenced = ("started",) if name in state.pve_of(node).ha.asked else ("started", "stopped")
        if is_due and (moves := _plan_moves_away(state, node, name, fenced)):
            homes = dict(state.pve_of(node).homes) | {int(sid.partition(":")[2]): to for sid, to in moves.items()}
            manager = state.pve_of(node).ha
            logged = ((clock, _RECOVERED.format(sid=sid, source=name, target=to)) for sid, to in moves.items())
            manager = replace(manager, recoveries=(*manager.recoveries, *logged))
            # pve-ha-manager 5.2.0, Manager.pm: fence_recovery_cleanup
            recovered = {int(sid.partition(":")[2]) for sid in moves}
            locks = tuple(lock for lock in state.pve_of(node).locks if lock[0] not in recovered)
            state = pmxcfs.write(state, node, homes=tuple(sorted(homes.items())), ha=manager, locks=locks)
            for sid in moves:
                state = start_service(state, node, sid, clock)
    return state


def start_service(state: ClusterState, node: str, sid: str, clock: float) -> ClusterState:
    """Start a service that should run. After a failure, try `max_relocate` other nodes, then give up (Manager.pm)."""
    place, wanted = services(state, node).get(sid, ("", ""))
    if wanted != "started" or place not in state.members(node) or not state.has_lrm(place):
        return state
    vmid = int(sid.partition(":")[2])
    others = [name for name, mode in _states(state, node).items() if mode == "online" and name != place]
    relocations = int(_configured(state, node)[sid].get("max_relocate", 1))
    for target in (place, *others[:relocations]):
        state = migrate_disk(state, vmid, services(state, node)[sid][0], target, clock)
        error, state = run_start_task(state, vmid, target, clock)
        pve = state.pve_of(node)
        homes = pve.homes if target == place else tuple(sorted((dict(pve.homes) | {vmid: target}).items()))
        state = pmxcfs.write(state, node, homes=homes, power=pve.power_with({vmid: not error}))
        if not error:
            return state
    manager = state.pve_of(node).ha
    return pmxcfs.write(state, node, ha=replace(manager, errors=(*manager.errors, sid)))


def node_maintenance(words: tuple[str, ...]) -> Program:
    """Simulate `ha-manager crm-command node-maintenance`. Unlike real HA, it moves the services itself."""
    match words:
        case ("crm-command", "node-maintenance", "enable" | "disable" as verb, name):
            return single_stage(partial(_set_maintenance, name, is_in=verb == "enable"), MOVE_S)
    return single_stage(lambda state, _node, _clock: (ProcessOutput("", "400 not enough arguments\n", 255), state))


def _set_maintenance(
    name: str, state: ClusterState, node: str, clock: float, *, is_in: bool
) -> tuple[ProcessOutput, ClusterState]:
    if not state.can_write(node, clock):
        return ProcessOutput("", "cluster not ready - no quorum?\n", 255), state
    if name not in state.member_conf(node).names:
        return ProcessOutput("", f"no such cluster node '{name}'\n", 255), state
    kept = state.pve_of(node).ha
    invocation = tuple(sorted({*kept.asked, name} if is_in else {*kept.asked} - {name}))
    states = ("online", MAINTENANCE) if is_in else (MAINTENANCE, "online")
    turns = kept.turns if invocation == kept.asked else (*kept.turns, (clock, name, *states))
    updated = pmxcfs.write(state, node, ha=replace(kept, asked=invocation, turns=turns))
    moves = _plan_moves_away(updated, node, name) if is_in else _plan_moves_back(updated, node, name)
    for sid in sorted(find_retries(state, node).keys() - find_retries(updated, node).keys()):
        updated = start_service(updated, node, sid, clock)
    return ProcessOutput(), _run_moves(updated, node, moves, clock, is_drain=is_in)


def _run_moves(
    state: ClusterState, node: str, moves: Mapping[str, str], clock: float, *, is_drain: bool
) -> ClusterState:
    updated = state
    for sid, target in moves.items():
        source = services(updated, node)[sid][0]
        if source not in state.members(node) or not state.has_lrm(source):
            continue  # the source's LRM migrates it, and needs quorum (LRM.pm: manage_resources)
        vmid = int(sid.partition(":")[2])
        if (
            is_drain and sid in state.pve_of(node).ha.undrainable
        ):  # HA shuts it down for the first attempt (PVECT.pm: migrate)
            updated = stop_guests(updated, [vmid], node)
            continue
        if sid.startswith("vm:") and thin_pools.stops_mirror(updated, vmid, target):
            continue
        if sid.startswith("ct:") or (vmid, target) not in state.unstartable:
            updated = migrate_disk(updated, vmid, services(updated, node)[sid][0], target, clock)
        if sid.startswith("ct:"):
            updated = start_service(_apply_moves(updated, node, {sid: target}), node, sid, clock)
            continue
        error, updated = run_start_task(updated, vmid, target, clock)
        if not error:  # otherwise the VM keeps running where it is
            updated = _apply_moves(updated, node, {sid: target})
    return updated


def _plan_moves_away(
    now: ClusterState, node: str, name: str, states: tuple[str, ...] = ("started",)
) -> Mapping[str, str]:
    """Assign each service of node `name` that is in one of `states` to the preferred node with the fewest services."""
    placed = services(now, node)
    placement = current_placement(now, node)
    load = Counter([*placement.started.values(), *placement.failed.values()])
    targets: dict[str, str] = {}
    for sid in sorted(sid for sid, (place, state) in placed.items() if place == name and state in states):
        if free := replace(placement, moving=targets).preferred_nodes(sid):
            targets[sid] = min(free, key=lambda other: (load[other], other))
            load[targets[sid]] += 1
    return targets


def _plan_moves_back(state: ClusterState, node: str, name: str) -> Mapping[str, str]:
    is_there = name in state.last_seen(node)
    configured = _configured(state, node).items()
    back = {
        sid for sid, keys in configured if keys.get("state", "started") == "started" and keys.get("failback") != "0"
    }
    back -= set(state.pve_of(node).ha.errors)
    return {sid: name for sid, home in state.pve_of(node).ha.homes if home == name and is_there and sid in back}


def _apply_moves(state: ClusterState, node: str, moves: Mapping[str, str]) -> ClusterState:
    pve, placed = state.pve_of(node), services(state, node)
    homes = {sid: home for sid, home in pve.ha.homes if moves.get(sid) != home}
    homes |= {sid: placed[sid][0] for sid, target in moves.items() if (sid, target) not in pve.ha.homes}
    guests_at = dict(pve.homes) | {int(sid.partition(":")[2]): target for sid, target in moves.items()}
    ha = replace(pve.ha, homes=tuple(sorted(homes.items())))
    return pmxcfs.write(state, node, ha=ha, homes=tuple(sorted(guests_at.items())))


HANDLER = ReadHandler(_answer, _files, guarded=lambda _host: (STATUS, live_status.ARGV))
