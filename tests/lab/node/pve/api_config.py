"""API endpoints under /cluster/config: corosync settings and join information."""

import hashlib
import os

from .addresses import ip_of
from .certificates import fingerprint
from .command import CommandError
from .corosync_conf import nodes_of, parse
from .files import CONF, NODE, read
from .programs import run
from .served import certificate_of

QDEVICE = ("Algorithm", "Echo reply", "Last poll call", "Model", "QNetd host", "State", "Tie-breaker")


def _nodes():
    return [{**node, "node": node["name"]} for node in nodes_of(parse(read(CONF)))]


def _totem():
    totem = parse(read(CONF)).get("totem")
    if totem:
        totem["interface"] = {link["linknumber"]: link for link in totem.get("interface", [])}
    return totem


def _join():
    if not os.path.isfile(CONF):
        raise CommandError("node is not in a cluster, no join info available!")
    text = read(CONF)
    return {
        "config_digest": hashlib.sha1(text.encode()).hexdigest(),
        "nodelist": [_peer(node) for node in nodes_of(parse(text))],
        "preferred_node": NODE,
        "totem": _totem(),
    }


def _peer(node):
    pem = read(certificate_of(node["name"]))
    return {**node, "pve_addr": ip_of(node["name"]), **({"pve_fp": fingerprint(pem)} if pem else {})}


def _qdevice():
    if "device" not in parse(read(CONF)).get("quorum", {}):
        return {}
    lines = [line.partition(":") for line in run("corosync-qdevice-tool", "-s").stdout.splitlines()]
    return {key: value.strip() for key, colon, value in lines if colon and key in QDEVICE}


ANSWERS = {
    "/cluster/config/apiversion": lambda: "1",
    "/cluster/config/join": _join,
    "/cluster/config/nodes": _nodes,
    "/cluster/config/qdevice": _qdevice,
    "/cluster/config/totem": _totem,
}
