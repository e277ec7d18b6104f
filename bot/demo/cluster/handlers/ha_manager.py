"""Simulate the `ha-manager` commands that edit resources and arm or disarm HA."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial

from bot.cluster.parsing.section_config import parse_sections
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.demo.cluster.handlers import ha
from bot.demo.cluster.handlers.disk import FOLDERS
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guest_starts import stop_guests
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import NotSimulatedError, ProcessOutput, Program, single_stage

Resources = dict[str, dict[str, str]]
NO_QUORUM = ProcessOutput("", "cluster not ready - no quorum?\n", 255)


def ha_manager(words: tuple[str, ...]) -> Program:
    """Simulate `ha-manager`. Changes apply immediately, whereas real HA takes several rounds."""
    match words:
        case ("add", sid, *options):
            return single_stage(partial(_edit_resources, partial(_add, sid, options)))
        case ("remove", sid):
            return single_stage(partial(_edit_resources, partial(_remove, sid)))
        case ("set", sid, *options):
            return single_stage(partial(_edit_resources, partial(_set, sid, options)))
        case ("crm-command", "disarm-ha", mode):
            return single_stage(partial(_set_disarm_mode, mode))
        case ("crm-command", "arm-ha"):
            return single_stage(partial(_set_disarm_mode, ""))
        case ("crm-command", "node-maintenance", *_):
            return ha.node_maintenance(words)
    raise NotSimulatedError


def _edit_resources(
    change: Callable[[Resources, ClusterState, str], str | None], state: ClusterState, node: str, clock: float
) -> tuple[ProcessOutput, ClusterState]:
    """Apply `change`, which edits the resources in place or returns an error message."""
    if not state.can_write(node, clock):
        return NO_QUORUM, state
    files = dict(state.pve_of(node).files)
    known = {
        f"{section.type}:{section.id}": dict(section.keys) for section in parse_sections(files.get(ha.RESOURCES, ""))
    }
    if problem := change(known, state, node):
        return ProcessOutput("", f"{problem}\n", 255), state
    files[ha.RESOURCES] = "".join(_section(sid, keys) for sid, keys in sorted(known.items()))
    manager = state.pve_of(node).ha
    errors = tuple(sid for sid in manager.errors if sid in known and known[sid].get("state") != "disabled")
    state = pmxcfs.write(state, node, files=tuple(sorted(files.items())), ha=replace(manager, errors=errors))
    return ProcessOutput(), _apply_requested_states(state, node, clock)


def _apply_requested_states(state: ClusterState, node: str, clock: float) -> ClusterState:
    running = {vmid for vmid, _, _, runs in guests(state, node) if runs}
    for sid, (_, wanted) in ha.services(state, node).items():
        vmid = int(sid.partition(":")[2])
        if wanted in {"stopped", "disabled"}:
            state = stop_guests(state, [vmid], node)
        elif vmid not in running:
            state = ha.start_service(state, node, sid, clock)
    return state


def _section(sid: str, keys: Mapping[str, str]) -> str:
    return sid.replace(":", ": ") + "".join(f"\n\t{key} {value}" for key, value in sorted(keys.items())) + "\n\n"


def _add(sid: str, options: Sequence[str], known: Resources, state: ClusterState, node: str) -> str | None:
    if sid in known:
        return f"resource ID '{sid}' already defined"
    if sid not in {f"{ha.KINDS[kind]}:{id_}" for id_, _, kind, _ in guests(state, node)}:
        return f"guest '{sid}' does not exist"
    known[sid] = {"state": "started", **_options(options)}
    return None


def _remove(sid: str, known: Resources, _state: ClusterState, _node: str) -> str | None:
    if sid not in known:
        return f"cannot delete service '{sid}', not HA managed!"
    del known[sid]
    return None


def _set(sid: str, options: Sequence[str], known: Resources, state: ClusterState, node: str) -> str | None:
    if sid not in known:
        return f"no such resource '{sid}'"
    if sid in state.pve_of(node).ha.errors and _options(options).get("state") != "disabled":
        return f"service '{sid}' in error state, must be disabled and fixed first"
    known[sid] |= _options(options)
    return None


def _options(words: Sequence[str]) -> dict[str, str]:
    return {key.removeprefix("--"): value for key, value in zip(words[::2], words[1::2], strict=True)}


def _set_disarm_mode(mode: str, state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
    if not state.can_write(node, clock):
        return NO_QUORUM, state
    state = pmxcfs.write(state, node, ha=replace(state.pve_of(node).ha, disarm=mode))
    return ProcessOutput(), state if mode else _apply_requested_states(state, node, clock)


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case ("sh", "-c", _, "guest-file", id_):
            return ProcessOutput("".join(_file(host, int(id_))))
    return None


def _file(host: HostContext, wanted: int) -> list[str]:
    lines = [
        f"file {NODES_DIR}/{node}/{FOLDERS[kind]}/{id_}.conf\n{'scsi0' if kind == 'qemu' else 'rootfs'}: {volume},size=32G\n"
        for id_, node, kind, _ in guests(host.now, host.node)
        if id_ == wanted
        for volume in (host.now.layout.guest(id_).volume or f"nfs:{id_}/disk-0.raw",)
    ]
    return lines + [f"lock: {lock}\n" for vmid, lock in host.now.pve_of(host.node).locks if vmid == wanted]


HANDLER = ReadHandler(_answer)
