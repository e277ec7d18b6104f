"""The read-only checks that keep the suite away from hosts that somebody needs."""

import re
from collections.abc import Iterator, Sequence

from tests.acceptance.hosts import Host, HostError, Node

CLUSTER = "acceptance"
MARKER = "/etc/pve-cluster-bot-disposable"
GUEST_TAG = "pve-cluster-bot-acceptance"
CEPH_MARKER = "/etc/pve/priv/acceptance-ceph-fsid"

_FOREIGN_GUESTS = f"""# list the guests
for config in /etc/pve/nodes/*/lxc/*.conf /etc/pve/nodes/*/qemu-server/*.conf; do
  test ! -e "$config" || grep -qx 'tags: {GUEST_TAG}' "$config" || basename "$config" .conf
done"""
_COROSYNC_CONFS = """# read corosync.conf
for config in /etc/pve/corosync.conf /etc/corosync/corosync.conf; do test ! -e $config || cat $config; done"""
_FOREIGN_CEPH = f"""# look for Ceph
if grep -sqFf {CEPH_MARKER} /etc/pve/ceph.conf; then exit; fi
for path in /etc/pve/ceph.conf /etc/ceph/ceph.conf /etc/ceph/ceph.client.admin.keyring \\
  /var/lib/ceph/mon/* /var/lib/ceph/mgr/* /var/lib/ceph/mds/* /var/lib/ceph/osd/*; do
  test ! -e "$path" || echo "$path"
done"""


class UnsafeHostError(Exception):
    """A host is not known to be disposable."""


def require_disposable(nodes: Sequence[Node], qdevice: Host | None) -> None:
    reasons = []
    for host in filter(None, [*nodes, qdevice]):
        try:
            reasons.extend(_check_host(host, nodes))
        except HostError as error:
            reasons.append(f"{host} could not be checked. {error}")
    if reasons:
        raise UnsafeHostError("\n".join(reasons))


def _check_host(host: Host, nodes: Sequence[Node]) -> Iterator[str]:
    if host.run(f"test ! -f {MARKER} || echo marked") != "marked":
        yield f"{host} ({host.address}) lacks the marker file {MARKER}"
        return
    if host in nodes:
        yield from _check_node(host, nodes)
    else:
        yield from _check_qdevice(host)
    if guests := host.run(_FOREIGN_GUESTS).split():
        yield f"{host} has guests that the suite did not create: {', '.join(guests)}"


def _check_node(node: Node, nodes: Sequence[Node]) -> Iterator[str]:
    if (hostname := node.run("uname -n").partition(".")[0]) != node.name:
        yield f"{node.address} is {hostname}, but the inventory calls it {node}"
    if node.run("test -e /etc/pve/.members || echo missing"):
        yield f"/etc/pve is not mounted on {node}, so its guests are unknown"
    elif paths := node.run(_FOREIGN_CEPH).split():
        yield f"{node} has a Ceph that the suite did not create: {', '.join(paths)}"
    yield from _check_members(node, nodes)


def _check_members(host: Host, nodes: Sequence[Node]) -> Iterator[str]:
    """Compare the addresses too, because many clusters use the same node names."""
    listed = {word for node in nodes for word in (node.name, node.address, *node.links)}
    members = re.findall(r"^\s*(?:name|ring\d_addr)\s*:\s*(\S+)", host.run(_COROSYNC_CONFS), re.MULTILINE)
    if unlisted := sorted(set(members) - listed):
        yield f"{host} is in a cluster with nodes that the inventory does not list: {', '.join(unlisted)}"


def _check_qdevice(host: Host) -> Iterator[str]:
    if host.run("test ! -e /etc/corosync/authkey || echo clustered"):
        yield f"{host} is a member of a cluster"
    clients = host.run("if systemctl -q is-active corosync-qnetd; then corosync-qnetd-tool -l; fi")
    if clusters := sorted(set(re.findall(r'^Cluster "(.*)"', clients, re.MULTILINE)) - {CLUSTER}):
        yield f"{host} serves other clusters: {', '.join(clusters)}"
