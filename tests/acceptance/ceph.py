"""The suite's own Ceph, with a monitor, a manager and an OSD on each node."""

import json
import shlex
from collections.abc import Iterator, Sequence
from ipaddress import ip_interface
from typing import Any

from tests.acceptance.hosts import Node, on_each
from tests.acceptance.safety import CEPH_MARKER, UnsafeHostError
from tests.demo.request_cards import until

STORAGE = "acceptance-ceph"  # also the name of the pool
_OSD_OVERRIDE = "/etc/systemd/system/ceph-osd@.service.d/acceptance.conf"
_RECOVERY_TIMEOUT_S = 300

# BlueStore's label, at the start of the OSD's logical volume, names the cluster.
_HOLDS_OWN_OSD = f"""holds_own_osd() {{
  test -s {CEPH_MARKER} && test -b "$disk" || return 1
  for device in $(lsblk -nrpo NAME "$disk"); do
    if head -c 4096 "$device" | grep -qaFf {CEPH_MARKER}; then return 0; fi
  done
  return 1
}}"""
_DESCRIBE_DISK = """test -b "$disk" || { echo 'is not a block device'; exit; }
if holds_own_osd; then exit; fi
signatures=$(wipefs --no-act --noheadings --output TYPE "$disk")
if test -n "$signatures"; then echo 'is not empty:' $(echo "$signatures" | sort -u)
elif ! perl -MFcntl -e 'sysopen(DISK, shift, O_RDONLY | O_EXCL) or exit 1' "$disk"; then echo 'is in use'
elif ! cmp -s -n 1M "$disk" /dev/zero; then echo 'is not empty: its first MiB holds data'
fi"""
# `pveceph purge` needs a working Ceph, which a failed scenario may not leave. The files are those of PVE/Ceph/Tools.pm.
_REMOVE = f"""test -s {CEPH_MARKER} || exit 0
systemctl stop 'ceph-volume@*' 'ceph-osd@*' 'ceph-mgr@*' 'ceph-mon@*'
rm -f {_OSD_OVERRIDE} /etc/systemd/system/*.wants/ceph-*@* /run/systemd/system/*.wants/ceph-*@*
systemctl daemon-reload
systemctl reset-failed 'ceph*'
if holds_own_osd; then
  ceph-volume lvm zap --destroy "$(realpath "$disk")"
  dd if=/dev/zero of="$disk" bs=1M count=1 conv=fsync
fi
for folder in /var/lib/ceph/osd/*; do ! mountpoint -q "$folder" || umount "$folder"; done
rm -rf /var/lib/ceph/osd/* /var/lib/ceph/mgr/* /var/lib/ceph/mon/* /var/lib/ceph/bootstrap-*/ceph.keyring
rm -rf /etc/ceph/ceph.conf /etc/ceph/ceph.client.admin.keyring /etc/pve/ceph /etc/pve/priv/ceph.*.keyring
rm -f /etc/pve/ceph.conf {CEPH_MARKER}"""


def _run_with_disk(node: Node, title: str, script: str) -> str:
    return node.run(f"# {title}\ndisk={shlex.quote(node.ceph_disk or '')}\n{_HOLDS_OWN_OSD}\n{script}")


def check_disk(node: Node) -> Iterator[str]:
    """Accept an empty disk, or the OSD of a run that was killed before its cleanup."""
    if fault := _run_with_disk(node, "inspect ceph_disk", _DESCRIBE_DISK):
        yield f"ceph_disk: {node.ceph_disk} on {node} {fault}"


def create(nodes: Sequence[Node]) -> None:
    first, *others = nodes
    network = ip_interface(first.run(f"ip -o address show to {first.address}").split()[3]).network
    first.run(
        f"pveceph init --network {network}; awk '$1 == \"fsid\" {{ print $3 }}' /etc/pve/ceph.conf >{CEPH_MARKER}"
    )
    for node in nodes:
        node.run(f"pveceph mon create --mon-address {node.address}")  # the first also gets a manager
        node.wait_for(f"timeout 10 ceph quorum_status -f json | grep -q 'quorum_names[^]]*\"{node}\"'")
    on_each(others, lambda node: node.run("pveceph mgr create"))
    on_each(nodes, _create_osd)
    first.run(f"pveceph pool create {STORAGE} --pg_num 8 --pg_autoscale_mode off --add_storages 1")
    wait_until_clean(first)


def _create_osd(node: Node) -> None:
    if faults := list(check_disk(node)):  # a reboot may have renamed the disks since the start
        raise UnsafeHostError(*faults)
    node.run(f'pveceph osd create "$(realpath {shlex.quote(node.ceph_disk)})"')


def remove(node: Node) -> None:
    """Remove the suite's Ceph from a standalone host. Only a disk with one of its OSDs is wiped."""
    _run_with_disk(node, "remove the suite's Ceph", _REMOVE)


def query(node: Node, command: str) -> Any:
    return json.loads(node.run(f"timeout 60 ceph {command} --format json"))


def wait_until_clean(node: Node) -> None:
    def is_clean() -> bool:
        status = query(node, "status")
        states = {group["state_name"] for group in status["pgmap"].get("pgs_by_state", ())}
        return states == {"active+clean"} and status["osdmap"]["num_up_osds"] == len(status["quorum"]) == 3

    until(lambda: is_clean() or None, lambda: f"Ceph has not recovered: {query(node, 'health')}", _RECOVERY_TIMEOUT_S)


def find_osd(node: Node) -> int:
    (osd,) = query(node, f"osd ls-tree {node}")
    return osd


def prevent_osd_start(node: Node) -> None:
    node.run(f"""# keep the OSD from starting
mkdir -p "$(dirname {_OSD_OVERRIDE})"
printf '[Unit]\\nConditionPathExists=!/\\n' >{_OSD_OVERRIDE}
systemctl daemon-reload""")


def repair_osd(node: Node) -> None:
    node.run(f"rm {_OSD_OVERRIDE}; systemctl daemon-reload; systemctl start ceph-osd@{find_osd(node)}")
    wait_until_clean(node)
