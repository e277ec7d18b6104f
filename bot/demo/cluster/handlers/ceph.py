"""Ceph: a monitor, a manager and two OSDs on each node of `Layout.ceph`, which run while the node is on."""

import json
import shlex
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Any

from bot.cluster.pve.ceph import Ceph
from bot.cluster.pveceph import conf
from bot.cluster.pveceph.health import NO_RESPONSE
from bot.cluster.pveceph.scripts import LOCK_PREFIX
from bot.core.action import READ_TIMEOUT_S
from bot.demo.cluster.guard import run_guard
from bot.demo.cluster.host import Argv, Files, HostContext, ReadHandler
from bot.demo.cluster.model.state import ClusterState, Power
from bot.demo.cluster.program import Invocation, NotSimulatedError, ProcessOutput, Program, Scripts, single_stage

NO_CEPH = "Error initializing cluster client: ObjectNotFound('RADOS object not found (error calling conf_read_file)')\n"
TIMED_OUT = ProcessOutput("", "timed out\n", 1)
STATUS, NODES = "status --format json", "node ls --format json"
PGS = 129
_FSID = "5f0c1a52-7d3e-4b6a-9c1d-2e8f4a7b9d10"
POOL = "pool 1 'rbd' replicated size 3 min_size 2 crush_rule 0 application rbd"


def _osds(state: ClusterState, node: str) -> tuple[int, ...]:
    first = 2 * state.layout.ceph.index(node)
    return tuple(osd for osd in (first, first + 1) if f"osd.{osd}" not in state.ceph_removed)


def _having(state: ClusterState, kind: str) -> list[str]:
    return [node for node in state.layout.ceph if f"{kind}.{node}" not in state.ceph_removed]


def _running(state: ClusterState) -> list[str]:
    return [node for node in _having(state, "mon") if state.power_of(node) is Power.ON]


def _has_quorum(state: ClusterState, without: str = "") -> bool:
    return 2 * len(set(_running(state)) - {without}) > len(_having(state, "mon"))


def _warnings(state: ClusterState) -> dict[str, str]:
    warnings, up, total = {}, _running(state), len(_having(state, "mon"))
    if down := total - len(up):
        warnings["MON_DOWN"] = f"{down}/{total} mons down, quorum {','.join(up)}"
        warnings["OSD_DOWN"] = f"{2 * down} osds down"
    if len(up) < len(state.layout.ceph):
        warnings["PG_DEGRADED"] = f"Degraded data redundancy: {PGS} pgs undersized"
    if state.has_noout:
        warnings["OSDMAP_FLAGS"] = "noout flag(s) set"
    if state.noout:
        warnings["OSD_FLAGS"] = (
            f"{len(state.noout)} OSDs or CRUSH {{nodes, device-classes}} have {{NOUP,NODOWN,NOIN,NOOUT}} flags set"
        )
    return warnings


def _health_lines(state: ClusterState) -> Iterator[str]:
    for code, text in _warnings(state).items():
        yield f"[WRN] {code}: {text}"
        for rank, node in enumerate(_having(state, "mon")):
            if code == "MON_DOWN" and node not in _running(state):
                yield f"    mon.{node} (rank {rank}) addr v2:{node}:3300/0 is down (out of quorum)"
            if code == "OSD_DOWN" and node not in _running(state):
                yield from (f"    osd.{osd} (root=default,host={node}) is down" for osd in _osds(state, node))


def _pg_state(state: ClusterState) -> str:
    return "active+clean" if len(_running(state)) == len(state.layout.ceph) else "active+undersized"


def _status(state: ClusterState) -> dict[str, Any]:
    up, total = _running(state), len(_having(state, "mon"))
    checks = {
        code: {"severity": "HEALTH_WARN", "summary": {"message": message}, "muted": False}
        for code, message in _warnings(state).items()
    }
    return {
        "health": {"status": "HEALTH_WARN" if checks else "HEALTH_OK", "checks": checks},
        "quorum_names": up,
        "quorum_age": 600,
        "monmap": {"num_mons": total},
        "osdmap": {"num_osds": 2 * total, "num_up_osds": 2 * len(up), "num_in_osds": 2 * total},
        "pgmap": {
            "pgs_by_state": [{"state_name": _pg_state(state), "count": PGS}],
            "bytes_total": len(up) << 42,
            "bytes_used": len(up) << 40,
        },
        "mgrmap": {"available": True, "num_standbys": len(up) - 1},
    }


def _answers(state: ClusterState) -> dict[str, ProcessOutput]:
    """Return the output of each `ceph` command, by its arguments."""
    if not _has_quorum(state):
        return dict.fromkeys((STATUS, NODES), TIMED_OUT)
    nodes, up = state.layout.ceph, _running(state)
    placement = {
        "mon": {node: [node] for node in _having(state, "mon")},
        "osd": {node: osds for node in nodes if (osds := _osds(state, node))},
        "mgr": {node: [node] for node in up},
    }
    standbys = [{"gid": gid, "name": node} for gid, node in enumerate(up[1:], 4100)]
    osd_lines = [_osd_line(state, osd, is_up=node in up) for node in nodes for osd in _osds(state, node)]
    acting = zip(*(_osds(state, node) for node in up), strict=True)
    groups = [{"pgid": f"1.{index}", "state": _pg_state(state), "acting": osds} for index, osds in enumerate(acting)]
    summary = {"num_pg_by_state": [{"name": _pg_state(state), "num": len(groups)}], "num_pgs": len(groups)}
    texts = {
        STATUS: json.dumps(_status(state)),
        NODES: json.dumps(placement),
        "mgr dump --format json": json.dumps({"active_name": up[0], "standbys": standbys}),
        "health detail": "\n".join(_health_lines(state)) or "HEALTH_OK",
        "osd dump": "\n".join([*["flags noout"] * state.has_noout, POOL, *osd_lines]),
        "pg dump pgs_brief --format json": json.dumps({"pg_ready": True, "pg_stats": groups}),
        f"config-key dump {LOCK_PREFIX}": "{}",
        "pg stat --format json": json.dumps({"pg_ready": True, "pg_summary": summary}),
        "fs dump --format json": json.dumps({"standbys": [], "filesystems": []}),
        "mon dump --format json": json.dumps(_mon_map(state)),
        "osd crush dump --format json": json.dumps(_crush_map(state)),
        "auth ls": "\n".join(f"mgr.{node}" for node in _having(state, "mgr")),
        "fsid": _FSID,
        **{f"mon ok-to-rm {node}": "" for node in nodes if node not in up},
    }
    answers = {command: ProcessOutput(f"{text}\n") for command, text in texts.items()}
    for node in nodes:
        refusals = {
            f"mon ok-to-stop {node}": "not enough monitors would be available",
            " ".join(("osd ok-to-stop", *map(str, _osds(state, node)))): "unsafe to stop osd(s) at this time",
        }
        for command, reason in refusals.items():
            is_safe = _has_quorum(state, without=node)
            answers[command] = ProcessOutput() if is_safe else ProcessOutput("", f"Error EBUSY: {reason}\n", 16)
    return answers


def _mon_map(state: ClusterState) -> dict[str, Any]:
    monitors = [
        {"rank": rank, "name": node, "public_addrs": {"addrvec": [{"addr": f"{state.layout.management(node)}:3300"}]}}
        for rank, node in enumerate(_having(state, "mon"))
    ]
    quorum = [monitor["rank"] for monitor in monitors if monitor["name"] in _running(state)]
    return {"fsid": _FSID, "mons": monitors, "quorum": quorum}


def _crush_map(state: ClusterState) -> dict[str, Any]:
    def bucket(id_: int, name: str, type_: str, items: Iterable[int]) -> dict[str, Any]:
        return {"id": id_, "name": name, "type_name": type_, "items": [{"id": item, "weight": 1} for item in items]}

    hosts = [bucket(-2 - n, node, "host", _osds(state, node)) for n, node in enumerate(_having(state, "host"))]
    steps = [{"op": "take", "item": -1}, {"op": "chooseleaf_firstn", "type": "host"}, {"op": "emit"}]
    root = bucket(-1, "default", "root", (host["id"] for host in hosts))
    return {"buckets": [root, *hosts], "rules": [{"rule_id": 0, "steps": steps}]}


def _conf(state: ClusterState) -> str:
    addresses = {node: state.layout.management(node) for node in _having(state, "conf")}
    sections = "".join(f"[mon.{node}]\n\tpublic_addr = {address}\n\n" for node, address in addresses.items())
    return f"[global]\n\tfsid = {_FSID}\n\tmon_host = {' '.join(addresses.values())}\n\n{sections}"


def _files(host: HostContext) -> Files:
    return {conf.PATH: lambda: _conf(host.now)} if _is_set_up(host) else {}


def _osd_line(state: ClusterState, osd: int, *, is_up: bool) -> str:
    flags = "exists" + ",noout" * (osd in state.noout) + ",up" * is_up
    return f"osd.{osd} {'up  ' if is_up else 'down'} in  weight 1 up_from 7 {flags} 00000000-0000-4000-8000-{osd:012}"


def _is_set_up(host: HostContext) -> bool:
    return host.node in host.now.layout.ceph and host.now.conf_of(host.node) is not None


def _commands(host: HostContext) -> dict[Argv, ProcessOutput]:
    answers = _answers(host.now) if _is_set_up(host) else {NODES: ProcessOutput("", NO_CEPH, 1)}
    return {("ceph", *command.split()): output for command, output in answers.items()}


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case ("sh", "-c", _, "ceph-status") if not _is_set_up(host):
            return ProcessOutput()
        case ("sh", "-c", _, "ceph-status"):
            return _answers(host.now)[STATUS] if _has_quorum(host.now) else ProcessOutput(exit=NO_RESPONSE)
        case Ceph.ARGV:
            return _commands(host)["ceph", *NODES.split()]
        case ("sh", "-c", _, "ceph-node" | "ceph-keys", *_):
            return run_guard(shlex.join(argv), _commands(host), READ_TIMEOUT_S)
        case ("ceph", *_):
            return _commands(host).get(argv) if _is_set_up(host) else ProcessOutput("", NO_CEPH, 1)
    return None


def change(words: tuple[str, ...], secret: str) -> Program:
    """Simulate the `ceph` commands of plans. `osd out` changes nothing that the bot reads back."""
    match words:
        case ("osd", "out", *_):
            return _remove(lambda _state: ())
        case ("osd", "crush", "remove", node):
            return _remove(lambda _state: (f"host.{node}",))
        case ("mon", "remove", node):
            return _remove(lambda _state: (f"mon.{node}",))
        case ("auth", "rm", key):
            return _remove(lambda _state: (key,))
        case ("osd", "set" | "unset", "noout") | ("osd", "set-group" | "unset-group", "noout", _, *_):
            return change_flag(words, secret)
    raise NotSimulatedError


def _purge(invocation: Invocation) -> Program:
    return _remove(lambda _state: (f"osd.{word.partition(':')[0]}" for word in invocation.words))


def _edit_conf(_invocation: Invocation) -> Program:
    """Drop the entries of the monitors that are gone."""
    return _remove(lambda state: (f"conf.{node}" for node in state.layout.ceph if node not in _having(state, "mon")))


def _remove(names: Callable[[ClusterState], Iterable[str]]) -> Program:
    def effect(state: ClusterState, _node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not _has_quorum(state):
            return TIMED_OUT, state
        return ProcessOutput(), replace(state, ceph_removed=state.ceph_removed.union(names(state)))

    return single_stage(effect)


def change_flag(words: tuple[str, ...], _secret: str) -> Program:
    """Simulate `ceph osd set noout`, `unset`, `set-group` and `unset-group`."""
    osds = {int(name.removeprefix("osd.")) for name in words[3:]}

    def effect(state: ClusterState, _node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not _has_quorum(state):
            return TIMED_OUT, state
        if words[1] in {"set", "unset"}:
            return ProcessOutput("", f"noout is {words[1]}\n"), replace(state, has_noout=words[1] == "set")
        flagged = state.noout | osds if words[1] == "set-group" else state.noout - osds
        return ProcessOutput(), replace(state, noout=flagged)

    return single_stage(effect)


SCRIPTS: Scripts = {"ceph-purge": _purge, "ceph-edit-conf": _edit_conf}
HANDLER = ReadHandler(_answer, _files, _commands)
