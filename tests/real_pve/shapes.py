"""Compares the structure of a simulator's answers with the recordings: keys, value types and field counts.

An object must have every key that all recorded objects of its kind have, and no key that none of them has.
Corosync's own tools are real in the lab; tests/contract compares the demo with those.
"""

import json
import re
from collections import defaultdict
from functools import cache

from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.pve.guests.counts import Guests
from bot.cluster.pve.members import Members
from bot.cluster.pve.migration import MoveConditions
from bot.core.action import CommandResult, RemoteCommand
from bot.core.names import NodeName
from tests.real_pve.old_commands import current_command
from tests.real_pve.replay import STATES, records

NODE = NodeName("pve01")
_IDENTIFIER = re.compile(r"pve\d\d|(vm:|ct:)?\d+|[\w+/]{22}")  # a node, a guest or an HA command's uid
# Differences caused by the recorded cluster's history, each confirmed in the source.
_ALLOWED = {
    # The key appears with the first maintenance request (pve-ha-manager 5.2.0, src/PVE/HA/Manager.pm).
    "manager_status: lacks node_request (dict)",
    # No node was off long enough for its statistics to expire (pve-manager 9.2.11, PVE/API2Tools.pm).
    "resources: invents storage unknown (dict)",
}


def _json(text):
    return [json.loads(text)]


def _embedded_json(pattern):
    return lambda text: [json.loads(document) for document in re.findall(pattern, text, re.MULTILINE)]


def _resources(text):
    """Without containers, whose rows were not recorded."""
    return [{f"{row['type']} {row['status']}": row} for row in json.loads(text) if row["type"] != "lxc"]


def _preconditions(text):
    """With the number of targets, because offline nodes are listed too."""
    answers = _embedded_json(r"^guest qemu \d+ 0\n\+(.*)")(text)
    return [answer | {f"{len(answer['allowed_nodes'])} allowed nodes": ""} for answer in answers]


def _vmlist_and_rrd(text):
    _, vmlist, rrd = re.split(r"==> .* <==\n", text)
    lines = {f"{line.partition('/')[0]} with {line.count(':')} fields": "" for line in rrd.strip("\0\n").splitlines()}
    return [{"vmlist": json.loads(vmlist), "rrd": lines}]


def _ha_status(text):
    text = re.sub(r"\w{3} \w{3} +\d+ [\d:]{8} \d{4}", "DATE", text)
    return [dict.fromkeys(_IDENTIFIER.sub("*", text).splitlines(), "")]


READS = {
    "members": (Members.ARGV, _json),
    "guests": (Guests.ARGV, _vmlist_and_rrd),
    # The bot's script prints only some of these keys, and falls back to this call.
    "resources": (("pvesh", "get", "/cluster/resources", "--output-format", "json"), _resources),
    "migrate": (MoveConditions.argv(NODE), _preconditions),
    "manager_status": (Ha.ARGV, _json),
    "lrm_status": (Lrms.ARGV, _embedded_json(r"lrm_status:(.*)")),
    "ha-manager status": (("ha-manager", "status"), _ha_status),
}


def _objects(value, path):
    """Yield the path and the typed keys of every object in `value`."""
    if isinstance(value, list):
        for item in value:
            yield from _objects(item, path)
    elif isinstance(value, dict):
        items = [("*" if _IDENTIFIER.fullmatch(key) else key, item) for key, item in value.items()]
        yield (
            path,
            {f"{key} ({'number' if type(item) in {int, float} else type(item).__name__})" for key, item in items},
        )
        for key, item in items:
            yield from _objects(item, f"{path}/{key}")


@cache
def _recorded(read):
    argv, decode = READS[read]
    argv = current_command(argv)  # as in `records`
    by_path = defaultdict(list)
    for state in STATES:
        for record in records(state):
            same_read = tuple(re.sub(r"^pve\d\d$", NODE, word) for word in record.argv) == argv
            if same_read and isinstance(record.answer, CommandResult) and record.answer.exit == 0:
                for path, keys in _objects(decode(record.answer.stdout), read):
                    by_path[path].append(keys)
    assert by_path, f"{read} was not recorded"
    return dict(by_path)


def differences(read, stdout):
    documents = READS[read][1](stdout) if stdout else []
    found = set() if documents else {f"{read}: no answer"}
    for path, keys in _objects(documents, read):
        if samples := _recorded(read).get(path):  # otherwise the parent reports the unknown key
            found |= {f"{path}: lacks {key}" for key in set.intersection(*samples) - keys}
            found |= {f"{path}: invents {key}" for key in keys - set.union(*samples)}
    return sorted(found - _ALLOWED)


def compare(nodes):
    """All differences of three `nodes`, whose pve01 must have VMs and whose HA must manage one."""
    outputs = nodes.ask([RemoteCommand(NODE, argv) for argv, _ in READS.values()])
    return [line for read, output in zip(READS, outputs, strict=True) for line in differences(read, output.stdout)]
