"""The `ceph` client. Each node with OSDs also has a monitor and a manager, which are up while it is a member."""

import json

from .command import CommandError, echo
from .files import NODE
from .members import nodes
from .osds import flagged, osds, set_flagged


def run(args: list[str]) -> None:
    found = osds()
    if not found:
        raise CommandError(
            "Error initializing cluster client: ObjectNotFound('RADOS object not found (error calling conf_read_file)')",
            1,
        )
    args = args[2:] if args[:1] == ["--connect-timeout"] else args
    up = [node for node in found if node == NODE or nodes().get(node, {}).get("online")]
    match [word for word in args if word not in {"--format", "-f", "json"}]:
        case ["node", "ls"]:
            named = {node: [node] for node in found}
            echo("\n" + json.dumps({"mon": named, "osd": found, "mgr": {node: [node] for node in up}}))
        case _ if 2 * len(up) <= len(found):
            raise CommandError("timed out", 1)
        case ["osd", "set-group" | "unset-group" as verb, "noout", *names]:
            ids = {int(name.removeprefix("osd.")) for name in names}
            set_flagged(flagged() | ids if verb == "set-group" else flagged() - ids)
        case ["osd" | "mon" as kind, "ok-to-stop", *ids]:
            left = [node for node in up if not {node, *map(str, found[node])} & set(ids)]
            if 2 * len(left) <= len(found):
                raise CommandError(f"Error EBUSY: unsafe to stop {kind}(s) at this time", 16)
        case words:
            echo(_read(words, up, as_json="json" in args))


def _read(words: list[str], up: list[str], *, as_json: bool) -> str:
    match words:
        case ["status"]:
            return json.dumps(_status(up))
        case ["health", "detail"]:
            return "\n".join(f"[WRN] {code}: {text}" for code, text in _warnings(up).items()) or "HEALTH_OK"
        case ["osd", "dump"]:
            return _osd_dump(up, as_json=as_json)
        case ["pg", "dump", "pgs_brief"]:
            acting = [own[0] for node, own in osds().items() if node in up and own]
            return json.dumps({"pg_ready": True, "pg_stats": [{"pgid": "1.0", "acting": acting}]})
        case ["mgr", "dump"]:
            standbys = [{"gid": gid, "name": node} for gid, node in enumerate(up[1:], 4100)]
            return json.dumps({"active_name": up[0], "standbys": standbys})
        case ["config-key", "dump", _]:
            return "{}"
    raise CommandError("no valid command found\nError EINVAL: invalid command", 22)


def _osd_dump(up: list[str], *, as_json: bool) -> str:
    states = {
        osd: ["exists", *["noout"] * (osd in flagged()), *["up"] * (node in up)]
        for node, own in osds().items()
        for osd in own
    }
    if as_json:
        rows = [{"osd": osd, "up": int("up" in state), "in": 1, "state": state} for osd, state in states.items()]
        return json.dumps({"osds": rows})
    return "pool 1 'rbd' replicated size 3 min_size 2 crush_rule 0 application rbd\n" + "\n".join(
        f"osd.{osd} {'up  ' if 'up' in state else 'down'} in  weight 1 {','.join(state)} {osd:032}"
        for osd, state in states.items()
    )


def _warnings(up: list[str]) -> dict[str, str]:
    found = {}
    if down := [own for node, own in osds().items() if node not in up]:
        found["MON_DOWN"] = f"{len(down)}/{len(osds())} mons down, quorum {','.join(up)}"
        found["OSD_DOWN"] = f"{sum(map(len, down))} osds down"
    if count := len(flagged()):
        found["OSD_FLAGS"] = (
            f"{count} OSDs or CRUSH {{nodes, device-classes}} have {{NOUP,NODOWN,NOIN,NOOUT}} flags set"
        )
    return found


def _status(up: list[str]):
    found = osds()
    checks = {
        code: {"severity": "HEALTH_WARN", "summary": {"message": text}, "muted": False}
        for code, text in _warnings(up).items()
    }
    pg_state = "active+clean" if len(up) == len(found) else "active+undersized"
    return {
        "health": {"status": "HEALTH_WARN" if checks else "HEALTH_OK", "checks": checks},
        "quorum_names": up,
        "quorum_age": 600,
        "monmap": {"num_mons": len(found)},
        "osdmap": {"num_osds": sum(map(len, found.values())), "num_up_osds": sum(len(found[node]) for node in up)},
        "pgmap": {"pgs_by_state": [{"state_name": pg_state, "count": 33}]},
        "mgrmap": {"available": True, "num_standbys": len(up) - 1},
    }
