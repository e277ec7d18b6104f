"""Make the hosts standalone again without the bot, whatever a scenario has left behind."""

from collections.abc import Sequence
from operator import methodcaller

from tests.acceptance import apt_repository, ceph, pebble, thin_pool
from tests.acceptance.hosts import Host, Node, on_each
from tests.acceptance.safety import GUEST_TAG

SHARED_STORAGE = "acceptance-shared"
ZFS_STORAGE = "acceptance-zfs"
PROBE_STORAGE = "acceptance-probe"
FAULTY_STORAGE = "acceptance-faulty"
BACKUP_STORAGE = "acceptance-backups"
BACKUP_PATH = f"/mnt/pve/{BACKUP_STORAGE}"
BACKUP_JOB = "pve-cluster-bot-acceptance"
REPLICATED_CT = 99903
REPLICATED_VM = 99913
SAVED_DISK = f"saved-subvol-{REPLICATED_CT}-disk-0"
SAVED_VZDUMP_CONF = "/etc/vzdump.conf.before-acceptance"
RESTORE_VZDUMP_CONF = f"test ! -e {SAVED_VZDUMP_CONF} || mv {SAVED_VZDUMP_CONF} /etc/vzdump.conf"

_STORAGES = (
    SHARED_STORAGE,
    ZFS_STORAGE,
    PROBE_STORAGE,
    FAULTY_STORAGE,
    BACKUP_STORAGE,
    ceph.STORAGE,
    thin_pool.STORAGE,
)
_HA_SERVICES = ("pve-ha-lrm", "pve-ha-crm")
_END_STEPS = """# end the bot's steps
systemctl stop 'pve-cluster-bot-*'
# HA can only release its watchdog with quorum.
test ! -e /etc/corosync/corosync.conf || systemctl start corosync || true"""
# See "Separate a Node Without Reinstalling" in the Proxmox VE manual.
_SEPARATE = """# leave the cluster
systemctl disable --now corosync-qdevice || true
systemctl stop pve-cluster corosync
trap 'pkill -x pmxcfs || true; while pgrep -x pmxcfs; do sleep 0.2; done; systemctl start pve-cluster' EXIT
rm -rf /etc/corosync/authkey /etc/corosync/qdevice/net/nssdb /var/lib/corosync/*
pmxcfs -l
rm -f /etc/pve/cluster-id /etc/pve/corosync.conf* /etc/corosync/corosync.conf /etc/pve/ha/* /etc/pve/replication.cfg
rm -rf /etc/pve/local/pve-cluster-bot* /etc/pve/local/lrm_status /etc/pve/priv/lock/*
find /etc/pve/nodes -mindepth 1 -maxdepth 1 ! -name "$(uname -n | cut -d. -f1)" -exec rm -r {} +"""
_REMOVE_GUESTS = f"""# remove the suite's guests
! grep -sq '{BACKUP_JOB}$' /etc/pve/jobs.cfg || pvesh delete /cluster/backup/{BACKUP_JOB}
for config in $(grep -slEx 'tags: {GUEST_TAG}(;.*)?' /etc/pve/local/lxc/*.conf /etc/pve/local/qemu-server/*.conf); do
  id=$(basename "$config" .conf)
  case $config in
    */lxc/*) ! grep -q ^lock: "$config" || pct unlock "$id"; pct destroy "$id" --force 1 --purge 1 ;;
    *)
      qm stop "$id" --skiplock 1
      # Ceph may be broken, and its disks go with it.
      if grep -q ' {ceph.STORAGE}:' "$config"; then rm "$config"; else qm destroy "$id" --skiplock 1; fi ;;
  esac
done
if grep -sqx 'zfspool: {ZFS_STORAGE}' /etc/pve/storage.cfg; then
  # A replica has no config on its node, so `pvesm list` takes it for a VM's image and omits it.
  pool=$(awk '/^[a-z]/ {{ id = $2 }} id == "{ZFS_STORAGE}" && $1 == "pool" {{ print $2 }}' /etc/pve/storage.cfg)
  zfs list -Ho name -d 1 "$pool" | grep -E '/(subvol-{REPLICATED_CT}|vm-{REPLICATED_VM})-disk-[0-9]+$' |
    xargs -rn1 zfs destroy -r
  zfs list -Ho name | grep '/{SAVED_DISK}$' | xargs -rn1 zfs destroy -r
fi"""


def make_standalone(nodes: Sequence[Node]) -> None:
    """Finish each phase on all nodes before the next, so that no watchdog is armed when quorum ends."""
    on_each(nodes, methodcaller("run", _END_STEPS))
    members = [node for node in nodes if node.run("ls /etc/pve/corosync.conf /etc/corosync/authkey || true")]
    for unit in _HA_SERVICES:
        on_each(members, methodcaller("run", _systemctl("stop", unit)))
    on_each(members, methodcaller("run", _SEPARATE))
    on_each(nodes, _restart_services)
    on_each(nodes, methodcaller("run", _REMOVE_GUESTS))
    for remove in (_remove_storages, thin_pool.remove, ceph.remove, apt_repository.remove, pebble.remove):
        on_each(nodes, remove)


def _remove_storages(node: Node) -> None:
    for storage in _STORAGES:
        remove_storage(node, storage)
    node.run(f"rm -rf {BACKUP_PATH}; {RESTORE_VZDUMP_CONF}")


def remove_storage(node: Node, storage: str) -> None:
    node.run(f"""# remove storage {storage}
! grep -sqx '[a-z]*: {storage}' /etc/pve/storage.cfg || pvesm remove {storage}
! mountpoint -q /mnt/pve/{storage} || umount -R /mnt/pve/{storage}""")


def _restart_services(node: Node) -> None:
    node.run("systemctl reset-failed 'corosync*'; pvecm updatecerts")
    for unit in reversed(_HA_SERVICES):
        node.run(_systemctl("start", unit))


def _systemctl(action: str, unit: str) -> str:
    return f"! systemctl -q is-enabled {unit} || systemctl {action} {unit}"


def revoke_key(host: Host, key: str) -> None:
    """Remove the key and its copy. Write in place, because on Proxmox VE authorized_keys is a link into /etc/pve."""
    host.run(f"""# revoke the bot's key
for file in $(grep -slF '{key}' /root/.ssh/*); do
  others=$(grep -vF '{key}' "$file") || test $? = 1
  printf '%s\\n' "$others" >"$file"
done""")
