"""Scenarios that build, configure and repair a cluster without guests."""

import re
import secrets

from tests.acceptance import cleanup, pebble
from tests.acceptance.audits import read_quorum
from tests.acceptance.hosts import Node, on_each
from tests.acceptance.safety import CLUSTER, GUEST_TAG
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed

_NOTES_VM = 99904
_CLUSTER_ID = "/etc/pve/cluster-id"
_CA = "/etc/pve/pve-root-ca.pem"
CERTIFICATE = "/etc/pve/local/pve-ssl.pem"
_SERVES_CERTIFICATE = f"openssl s_client -connect localhost:8006 | openssl x509 | cmp - {CERTIFICATE}"
_PVE_CLUSTER_VERSION = "$(dpkg-query --show --showformat '${Version}' pve-cluster)"


def _join(bed: Testbed) -> None:
    first, second, third = bed.nodes
    bed.team.change(f"create {CLUSTER} --node {first} {_link_options(first)}")
    bed.team.change(f"join {first} --node {second} {_link_options(second)} --use-ssh")
    bed.team.change(f"join {first} --node {third} {_link_options(third)}")
    bed.stage = Stage.CLUSTER
    _expect_links(bed, 2)


def _link_options(node: Node) -> str:
    return f"--link0 {node.links[0]} --link1 {node.links[1]}"


def _expect_links(bed: Testbed, count: int) -> None:
    for node in bed.nodes:
        node.wait_for(f'test "$(corosync-cfgtool -n | grep -cw connected)" = {2 * count}', 30)


def _build(bed: Testbed) -> None:
    bed.build()
    _expect_links(bed, 2)
    assert "3 of 3 votes" in bed.team.ask("status"), "`status` does not show three votes"


def _links(bed: Testbed) -> None:
    bed.team.change("links remove 1")
    _expect_links(bed, 1)
    bed.team.change(f"links add 1 {' '.join(f'{node}={node.links[1]}' for node in bed.nodes)}")
    _expect_links(bed, 2)
    bed.team.change("links priority 1=10")
    _expect_setting(bed, "totem.interface.1.knet_link_priority", 10)

    node = bed.nodes[1]
    ring = read_quorum(node)["Ring ID"]
    started = node.run("date +%s")
    bed.team.change(f"links test 1 --node {node} --seconds 10")
    assert "link: 1 is down" in node.run(f"journalctl -t corosync --since @{started}"), "link 1 never went down"
    assert read_quorum(node)["Ring ID"] == ring, "the failover changed the membership"
    _expect_links(bed, 2)


def _expect_setting(bed: Testbed, key: str, value: int) -> None:
    for node in bed.nodes:
        setting = node.run(f"corosync-cmapctl -g {key}")
        assert setting.endswith(f"= {value}"), f"{node} runs with {setting} instead of {value}"


def _corosync(bed: Testbed) -> None:
    bed.team.change("corosync set totem.token=4000")
    _expect_setting(bed, "totem.token", 4000)

    before = on_each(bed.nodes, _corosync_invocation)
    bed.team.change("corosync restart")
    assert set(before).isdisjoint(on_each(bed.nodes, _corosync_invocation)), "corosync did not restart on every node"

    first, _, third = bed.nodes
    bed.team.change(f"corosync stop --node {third}")
    first.wait_for_members(2)
    bed.team.change(f"corosync start --node {third}")


def _corosync_invocation(node: Node) -> str:
    return node.run("systemctl show --value -p InvocationID corosync")


def _qdevice(bed: Testbed) -> None:
    bed.team.change(f"qdevice setup {bed.qdevice.address} --prepare --force")  # three nodes need --force
    for node in bed.nodes:
        assert read_quorum(node)["Total votes"] == "5", f"{node} lacks the QDevice's two votes"
    bed.team.change("qdevice remove")
    for node in bed.nodes:
        assert read_quorum(node)["Expected votes"] == "3", f"{node} still expects the QDevice's votes"
        node.run("! systemctl is-active corosync-qdevice")


def _certs(bed: Testbed) -> None:
    node = bed.nodes[1]
    certificate = node.run(f"cat {CERTIFICATE}")
    node.run("rm /etc/pve/local/ssh_known_hosts")
    bed.team.change(f"certs update --node {node}")
    node.run("test -s /etc/pve/local/ssh_known_hosts")
    assert node.run(f"cat {CERTIFICATE}") == certificate, "`certs update` replaced the certificate"

    bed.team.change(f"certs renew --node {node}")
    assert node.run(f"cat {CERTIFICATE}") != certificate, "`certs renew` kept the certificate"
    expect_certificate_served(node)

    certificate = node.run(f"cat {CERTIFICATE}")
    authority = node.run(f"cat {_CA}")
    bed.team.change("certs renew-ca")
    assert node.run(f"cat {_CA}") != authority, "`certs renew-ca` kept the CA"
    on_each(bed.nodes, expect_certificate_served)

    if node.run(f"dpkg --compare-versions {_PVE_CLUSTER_VERSION} lt 9.1.8 || echo renews"):
        _expect_update_to_renew(bed, node, certificate)


def _expect_update_to_renew(bed: Testbed, node: Node, old_certificate: str) -> None:
    """The node serves a certificate from the replaced CA, and the current CA is valid for only another year."""
    node.run(f"cat >{CERTIFICATE} <<'END'\n{old_certificate}\nEND\nsystemctl reload pveproxy")
    node.wait_for(_SERVES_CERTIFICATE, 60)
    node.run(f'ca=$(openssl x509 -in {_CA} -signkey /etc/pve/priv/pve-root-ca.key -days 365); echo "$ca" >{_CA}')
    bed.team.change(f"certs update --node {node}", "from a replaced CA")
    for quote in (f"{node} has a new certificate", "renewed the cluster CA"):
        assert quote in bed.team.last_result, f"the result lacks “{quote}”\n{bed.team.last_result}"
    node.run(f"openssl x509 -in {_CA} -noout -checkend {3 * 365 * 86400}")
    on_each(bed.nodes, expect_certificate_served)


def expect_certificate_served(node: Node) -> None:
    node.run(f"openssl verify -CAfile {_CA} {CERTIFICATE}")
    node.wait_for(_SERVES_CERTIFICATE, 60)


def _acme(bed: Testbed) -> None:
    node = pebble.choose_node(bed.nodes)
    other = next(peer for peer in bed.nodes if peer is not node)
    pebble.start(node)
    bed.team.change(f"certs acme account register {pebble.ACCOUNT} ops@{pebble.DOMAIN} --directory {pebble.DIRECTORY}")
    node.run(f"grep -F {pebble.DIRECTORY} /etc/pve/priv/acme/{pebble.ACCOUNT} >/dev/null")
    bed.team.change(f"certs acme domain {pebble.DOMAIN} --node {node} --account {pebble.ACCOUNT}")
    node.run(f"grep account={pebble.ACCOUNT} /etc/pve/local/config")  # another account could be a public CA's

    order = f"certs acme order --node {node}"
    pebble.point_domain(node, other.address)
    bed.team.expect_failure(order, "port 80")
    node.run(f"test ! -e {pebble.CERTIFICATE}")
    pebble.point_domain(node, node.address)
    reply = bed.team.ask("certs acme list")
    assert f"{node} has ACME domains but no certificate" in reply, f"`certs acme list` does not warn\n{reply}"

    bed.team.change(order)
    certificate = _expect_pebble_certificate(node)
    pebble.point_domain(node, other.address)
    for _ in range(2):
        node.run("! pvenode acme cert renew --force")
    quotes = ("acmerenew failed 2 times", "validating challenge")
    for line in ("diagnose", "certs"):
        bed.team.expect_reply(line, *quotes)
    pebble.point_domain(node, node.address)
    bed.team.change(f"{order} --force", *quotes)
    assert _expect_pebble_certificate(node) != certificate, "`order --force` kept the certificate"
    pebble.remove(node)
    expect_certificate_served(node)


def _expect_pebble_certificate(node: Node) -> str:
    """Wait, because pveproxy's old workers still answer for some seconds after a reload."""
    served = node.run(f"openssl x509 -text -in {pebble.CERTIFICATE}")
    read_served = "openssl s_client -connect localhost:8006 | openssl x509"
    node.wait_for(f'test "$({read_served})" = "$(openssl x509 -in {pebble.CERTIFICATE})"', 10)
    assert "Pebble" in served, "the certificate is not from Pebble"
    assert f"DNS:{pebble.DOMAIN}" in served, f"the certificate is not for {pebble.DOMAIN}"
    return served


def _backup(bed: Testbed) -> None:
    started = on_each(bed.nodes, lambda node: node.run("date +%s"))
    bed.team.change_alone("pmxcfs backup")
    for node, since in zip(bed.nodes, started, strict=True):
        archive = node.run(f"find /var/backups -path '*/pmxcfs/*.tar.gz' -newermt @{since} -perm 600")
        assert archive, f"{node} has no new archive that only root can read"
        node.run(f"tar -xzOf {archive} etc/pve/corosync.conf | cmp - /etc/pve/corosync.conf")
        node.run(f"tar -xzOf {archive} config.db | grep -qa '^SQLite format 3'")
        node.run(f"rm {archive}")


def _logs(bed: Testbed) -> None:
    node = bed.nodes[0]
    password = secrets.token_hex(6)
    node.run(f"qm create {_NOTES_VM} --tags {GUEST_TAG}")
    node.run(f"qm set {_NOTES_VM} --description 'admin / {password}\nagain: {password}'")
    node.wait_for(f"journalctl --since -5min | grep -q {password}", 30)
    reply = bed.team.ask(f"logs {node} --guest {_NOTES_VM}")
    assert f"update VM {_NOTES_VM}" in reply, "`logs` does not show the change"
    assert password not in reply + bed.team.ask(f"logs {node}"), "`logs` shows the VM's notes"
    node.run(f"qm destroy {_NOTES_VM}")


def _forced_quorum(bed: Testbed) -> None:
    survivor, *lost = bed.nodes
    on_each(lost, Node.cut_power)
    survivor.wait_for_members(1)
    assert read_quorum(survivor)["Quorate"] == "No", f"{survivor} has quorum alone"
    bed.team.wait_until_allowed("expected 1")
    bed.team.change("expected 1")
    # If a write was under way as quorum ended, pmxcfs takes six seconds to reconnect to corosync.
    survivor.wait_for("mkdir /etc/pve/acceptance && rmdir /etc/pve/acceptance", 10)
    for members, node in enumerate(lost, 2):  # together, the two could form a second quorum
        node.power_on()
        node.wait_for_login()
        survivor.wait_for_members(members)


def _rejoin(bed: Testbed) -> None:
    first, _, node = bed.nodes
    cluster_id = node.run(f"test ! -e {_CLUSTER_ID} || cat {_CLUSTER_ID}")  # since Proxmox VE 9.3
    node.cut_power()
    first.wait_for_members(2)
    bed.team.wait_until_allowed(f"remove {node}")
    bed.team.change(f"remove {node}")
    assert node.links[0] not in first.run("cat /etc/pve/corosync.conf").split(), f"corosync.conf still lists {node}"

    node.power_on()
    node.wait_for_login()
    node.wait_for_members(1)
    bed.team.wait_until_allowed(f"reset {node}")
    bed.team.change(f"reset {node}")
    node.run("test ! -e /etc/pve/corosync.conf; test ! -e /etc/corosync/authkey")
    if cluster_id:
        assert node.run(f"cat {_CLUSTER_ID}") != cluster_id, f"{node} has kept the cluster's ID"
    bed.team.change(f"remove {node} --cleanup")
    first.run(f"test ! -e /etc/pve/nodes/{node}")
    bed.team.change(f"join {first} --node {node} {_link_options(node)} --use-ssh")
    _expect_links(bed, 2)


def _reinstalled(bed: Testbed) -> None:
    """The node keeps its host key, so this starts where the operator has enrolled the new one."""
    first, _, node = bed.nodes
    cleanup.make_standalone([node])
    first.wait_for_members(2)
    cause = f"{node} is still listed in the cluster, but is now a standalone host"
    advice = bed.team.expect_reply("diagnose", cause)
    removal = f"power {node} off.*(remove {node});.*(remove {node} --cleanup)"
    order = re.search(rf"{removal}.*power {node} on.*(join \S+ --node {node})", advice)
    assert order, f"`diagnose` does not give the whole order\n{advice}"
    remove, clean_up, join = order.groups()
    bed.team.expect_reply("status", cause)
    for line in (remove, join):
        bed.team.expect_refusal(line, cause)

    node.cut_power()
    bed.team.wait_until_allowed(remove)
    bed.team.change(remove)
    bed.team.change(clean_up)
    node.power_on()
    node.wait_for_login()
    bed.team.wait_until_allowed(join)
    bed.team.change(join)
    _expect_links(bed, 2)


SCENARIOS = (
    Scenario(_join, Stage.STANDALONE, "`create`; `join` over SSH and, with a root password, through the API"),
    Scenario(_build, Stage.STANDALONE, "`build` with two links; `status`"),
    Scenario(_links, Stage.CLUSTER, "`links remove`, `add`, `priority` and `test`"),
    Scenario(_corosync, Stage.CLUSTER, "`corosync set`, `restart`, `stop` and `start`"),
    Scenario(_qdevice, Stage.CLUSTER, "`qdevice setup --prepare --force` and `remove`", needs=("qdevice",)),
    Scenario(_certs, Stage.CLUSTER, "`certs update`, `renew` and `renew-ca`"),
    Scenario(_acme, Stage.CLUSTER, "`certs acme`: orders and renewals that fail, then succeed", needs=("pebble",)),
    Scenario(_backup, Stage.CLUSTER, "`pmxcfs backup`"),
    Scenario(_logs, Stage.CLUSTER, "`logs` withholds a VM's notes"),
    Scenario(_forced_quorum, Stage.CLUSTER, "`expected 1` with two nodes off, which then rejoin", needs=("power",)),
    Scenario(_rejoin, Stage.CLUSTER, "`remove`, `reset`, `remove --cleanup` and `join`", needs=("power",)),
    Scenario(_reinstalled, Stage.CLUSTER, "The advice for a listed node that is now standalone", needs=("power",)),
)
