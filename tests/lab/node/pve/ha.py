"""HA files in /etc/pve: resources, rules, queued commands and status."""

import re

from .files import PVE, load, read, write
from .members import require_quorum

RESOURCES, RULES = f"{PVE}/ha/resources.cfg", f"{PVE}/ha/rules.cfg"
COMMANDS, MANAGER = f"{PVE}/ha/crm_commands", f"{PVE}/ha/manager_status"


def resources() -> dict[str, dict[str, str]]:
    """Return the properties of each resource, by service ID."""
    found: dict[str, dict[str, str]] = {}
    for line in read(RESOURCES).splitlines():
        if head := re.match(r"(vm|ct):\s*(\d+)$", line):
            current = found.setdefault(f"{head[1]}:{head[2]}", {"state": "started"})
        elif line.strip() and found:
            key, _, value = line.strip().partition(" ")
            current[key] = value
    return found


def save_resources(wanted: dict[str, dict[str, str]]) -> None:
    write(RESOURCES, "".join(f"{sid.replace(':', ': ')}\n{listing(keys)}\n" for sid, keys in sorted(wanted.items())))


def rules() -> list[dict[str, str]]:
    """Return the type and properties of each rule."""
    blocks = (block.splitlines() for block in read(RULES).strip().split("\n\n") if block)
    return [{"type": head.partition(":")[0], **_keys(lines)} for head, *lines in blocks]


def _keys(lines: list[str]) -> dict[str, str]:
    return dict(line.strip().partition(" ")[::2] for line in lines)


def together(sid: str) -> set[str]:
    """Return the service and those with positive affinity to it."""
    found = [words(rule["resources"]) for rule in rules() if rule.get("affinity") == "positive"]
    return {sid}.union(*(sids for sids in found if sid in sids))


def words(text: str) -> list[str]:
    return re.split(r"[,; ]+", text)


def listing(keys: dict[str, str]) -> str:
    return "".join(f"\t{key} {value}\n" for key, value in sorted(keys.items()))


def manager_status():
    return {"node_status": {}, "service_status": {}, "master_node": "", **load(MANAGER, {})}


def lrm_file(node: str) -> str:
    """Return the path of a node's LRM status."""
    return f"{PVE}/nodes/{node}/lrm_status"


def queue(*command: str) -> None:
    """Queue a command for the manager's next round."""
    require_quorum()
    with open(COMMANDS, "a") as file:
        file.write(" ".join(command) + "\n")
