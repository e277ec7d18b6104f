"""API endpoints for the version, node list, cluster status and replication. The task and backup lists are empty."""

import os

from .addresses import own_ip
from .files import CONF, NODE
from .members import members, nodes
from .pveversion import BUILD, version


def version_now():
    return {"release": version()[:3], "repoid": BUILD, "version": version()}


def _nodes():
    return [
        {
            "id": f"node/{name}",
            "node": name,
            "status": "online" if entry["online"] else "offline",
            "type": "node",
            "level": "",
        }
        for name, entry in sorted(nodes().items())
    ]


def _status():
    if not os.path.isfile(CONF):
        return [{**_row(NODE, 0, 1), "ip": own_ip()}]
    known = members()
    cluster = {key: known["cluster"][key] for key in ("name", "nodes", "quorate", "version")}
    rows = [{"id": "cluster", "type": "cluster", **cluster}]
    for name, entry in known["nodelist"].items():
        address = {"ip": entry["ip"]} if "ip" in entry else {}
        rows.append({**_row(name, entry["id"], entry["online"]), **address})
    return rows


def _row(name: str, id_: int, online: int):
    where = {"local": int(name == NODE), "online": online}
    return {"id": f"node/{name}", "type": "node", "name": name, "nodeid": id_, "level": "", **where}


def _replication():
    from .replication import jobs

    return jobs()


ANSWERS = {
    "/version": version_now,
    "/nodes": _nodes,
    "/cluster/status": _status,
    "/cluster/replication": _replication,
    "/cluster/tasks": list,
    "/cluster/backup": list,
}
