"""Serve a node's files in /etc/pve, including certificates, and its local corosync.conf."""

from __future__ import annotations

from functools import partial

from bot.demo.cluster.host import Files, HostContext, ReadHandler
from bot.demo.cluster.model.pve import IssuedCert
from bot.demo.cluster.output import files

ROOT = "/etc/pve"
EXTERNAL_CA = "elsewhere"  # the issuer of custom certificates


def _files(host: HostContext) -> Files:
    state, node = host.now, host.node
    pve, conf = state.pve_of(node), state.conf_of(node)
    return {
        f"{ROOT}/.members": lambda: files.members(state, node, host.clock),
        f"{ROOT}/.vmlist": lambda: files.vmlist(state, node),
        f"{ROOT}/.rrd": lambda: (
            files.node_metrics(state, node, host.clock, host.defects.clock_off_s)
            + files.rrd(state, node, host.clock, host.defects.clock_off_s)
        ),
        **({f"{ROOT}/pve-root-ca.pem": lambda: host.authority.own} if pve.root else {}),
        **{f"{ROOT}/{path}": partial(str, text) for path, text in pve.files},
        **_certificates(host, pve.nodes),
        **({path: lambda: files.corosync_conf(conf) for path in CONFS} if conf is not None else {}),
    }


def served_certificate(host: HostContext, node: str) -> str:
    """Return the certificate that the node's pveproxy presents."""
    pve = host.now.pve_of(node)
    return _custom(host, node) if _has_custom(host, node) else _signed(host, node, pve.certs.served_of(node, pve.root))


def _signed(host: HostContext, node: str, made: IssuedCert) -> str:
    return host.authorities.of(made.root).of_node(node, made.number)


def _custom(host: HostContext, node: str) -> str:
    return host.authorities.of(EXTERNAL_CA).custom(node, dict(host.now.pve_of(node).certs.ordered).get(node, 0))


def _has_custom(host: HostContext, node: str) -> bool:
    return node in {*host.defects.custom, *dict(host.now.pve_of(node).certs.ordered)}


def _certificates(host: HostContext, nodes: tuple[str, ...]) -> Files:
    """Return the certificate files of every node that has joined, plus this node's under `local`."""
    made = [node for node in nodes if host.now.pve_of(node).root == host.now.pve_of(host.node).root]
    places = {f"{ROOT}/nodes/{node}": node for node in made} | {f"{ROOT}/local": host.node}
    pve = host.now.pve_of(host.node)
    own = {
        f"{place}/pve-ssl.pem": partial(_signed, host, node, pve.certs.own_of(node, pve.root))
        for place, node in places.items()
    }
    custom = {
        f"{place}/pveproxy-ssl.pem": partial(_custom, host, node)
        for place, node in places.items()
        if _has_custom(host, node)
    }
    return own | custom


CONFS = (f"{ROOT}/corosync.conf", "/etc/corosync/corosync.conf")

HANDLER = ReadHandler(files=_files)
