"""`pvecm create`: this node becomes a cluster."""

import os

from .addresses import own_ip
from .command import CommandError, echo
from .corosync_conf import dump
from .files import AUTHKEY, CONF, LOCAL_CONF, NODE, write
from .links import links_of
from .locks import take
from .node_files import update
from .programs import run_visible
from .root_keys import link_known_hosts
from .settings import setting

LOCK = "/var/lock/pvecm.lock"  # local to the node


def create(cluster: str, options) -> None:
    if not take(LOCK):
        raise CommandError(f"can't lock file '{LOCK}' - got timeout")
    update()
    link_known_hosts()
    if not os.path.exists(AUTHKEY) and run_visible("corosync-keygen", "-l", "-k", AUTHKEY):
        raise CommandError("unable to generate key")
    conf = dump(_conf(cluster, options))
    echo(f"Writing corosync config to {CONF}")
    write(CONF, conf)
    write(LOCAL_CONF, conf, 0o644)
    echo("Restart corosync and cluster filesystem")
    if run_visible("systemctl", "restart", "corosync", "pve-cluster"):
        raise CommandError("starting the cluster services failed")


def _conf(cluster: str, options):
    links = links_of(options) or {0: (own_ip(), "")}
    node = {"name": NODE, "nodeid": options.get("nodeid", "1"), "quorum_votes": options.get("votes", "1")}
    totem = {
        "cluster_name": cluster,
        "config_version": "1",
        "interface": [_interface(number, priority) for number, (_, priority) in links.items()],
        "ip_version": "ipv4-6",
        "link_mode": "passive",
        "secauth": "on",
        "token_coefficient": options.get("token-coefficient", "125"),
        "version": "2",
    }
    return {
        "logging": {"debug": "off", "to_syslog": "yes"},
        "nodelist": {"node": [node | {f"ring{number}_addr": address for number, (address, _) in links.items()}]},
        "quorum": {"provider": "corosync_votequorum"},
        "totem": totem | setting("totem", {}),
    }


def _interface(number: int, priority: str) -> dict[str, str]:
    return {"linknumber": str(number)} | ({"knet_link_priority": priority} if priority not in {"", "0"} else {})
