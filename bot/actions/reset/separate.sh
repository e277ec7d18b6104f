## Separate this node from its cluster, after a backup. New logins fail while /etc/pve is unmounted, so this is one
## step.
##
## Arguments: NODE [--stale-guests "VMID..."] [--detach-storages "ID..."] [KEY...]
##   --stale-guests     the guests whose outdated config files are deleted
##   --detach-storages  the storages to disable and unmount
##   KEY                a line that root's authorized_keys must contain afterwards
## Exit codes: 0 the node is standalone, even if the test login failed; 143 terminated; otherwise the failed command's.
##   A failure prints its stage ($at) and the way to recover ($todo).
##
set -eu
umask 077
node=$1
shift
guests="" storages=""
if [ "${1:-}" = --stale-guests ]; then guests=$2; shift 2; fi
if [ "${1:-}" = --detach-storages ]; then storages=$2; shift 2; fi
backup=@BACKUPS@$(date -u +%Y%m%dT%H%M%SZ)
keys=/root/.ssh/authorized_keys
ha="/etc/pve/ha/manager_status /etc/pve/ha/resources.cfg /etc/pve/ha/crm_commands"
at="before the first step" touched="" qdevice="" todo="nothing was changed"
say() { echo "pve-cluster-bot: $*"; }
wait_for() {
  deadline=$(($(date +%s) + 15))
  until "$@"; do [ "$(date +%s)" -lt "$deadline" ] || return 1; sleep 0.1; done
}
no_pmxcfs() { ! pgrep -x pmxcfs >/dev/null; }
gone() { wait_for no_pmxcfs; }
signal() {
  for unit in pve-guests pve-ha-lrm pve-ha-crm pvescheduler; do
    systemctl kill --signal="$1" "$unit" 2>/dev/null || true
  done
}
alone() { [ -s /etc/pve/.members ] && ! grep -q '"cluster"' /etc/pve/.members; }
## Always restart pve-cluster after a failure; otherwise nobody could log in.
ended() {
  code=$?
  trap - EXIT
  ## systemd signals every process of the unit, including the cleanup commands.
  trap '' TERM
  [ "$code" -ne 0 ] || exit 0
  set +e
  say "STOPPED with exit code $code while $at; backup in $backup" >&2
  if [ -n "$touched" ]; then
    pkill -x pmxcfs
    ## A pmxcfs in local mode must be gone before the paused services resume, and starting pve-cluster may hang.
    gone || { pkill -KILL -x pmxcfs; gone; }
    signal CONT
    systemctl reset-failed pve-cluster
    systemctl start pve-cluster
  fi
  say "what to do: $todo$qdevice" >&2
  exit "$code"
}
trap ended EXIT
trap 'exit 143' TERM

at="backing up"
mkdir "$backup"
cat "$keys" >"$backup/authorized_keys" 2>/dev/null || cat /root/.ssh/id_rsa.pub >"$backup/authorized_keys"
## A join that failed before quorum leaves authorized_keys empty, without even the bot's key.
for key in "$@"; do
  grep -qF -e "$key" "$backup/authorized_keys" || printf '%s\n' "$key" >>"$backup/authorized_keys"
done
## Copy /etc/pve before pve-cluster stops, and the database afterwards, when nothing writes to it.
cp -a /etc/pve "$backup/etc-pve"
cp -a /etc/corosync "$backup/etc-corosync"
say "backup in $backup"

at="stopping pve-cluster and corosync" touched=yes
todo="nothing was removed: systemctl start corosync, and look at journalctl -u pve-cluster -u corosync"
[ ! -d /etc/corosync/qdevice/net/nssdb ] || qdevice=". If it stays a member: systemctl enable --now corosync-qdevice"
systemctl disable --now corosync-qdevice >/dev/null 2>&1 || true
systemctl stop pve-cluster
systemctl stop corosync
## pve-cluster cannot start while another pmxcfs runs. killall (psmisc) may be missing.
pkill -x pmxcfs || true
gone
cp -a /var/lib/pve-cluster "$backup/var-lib-pve-cluster"
sync -f "$backup"

at="removing what makes it a member"
todo="put the backup back, or finish by hand on its console: systemctl stop pve-cluster; pmxcfs -l; rm -f $ha /etc/pve/cluster-id; rm -f /etc/pve/corosync.conf /etc/corosync/corosync.conf /etc/corosync/authkey; pkill -x pmxcfs; systemctl start pve-cluster; rm -rf /var/lib/corosync/*"
[ -z "$guests$storages" ] || todo="put the backup back and run reset again"
## The key goes first. After a failure pve-cluster pulls in corosync, and the copy of /etc/pve with the most writes
## would replace the cluster's (pve-cluster 9.1.6: pve-cluster.service; dcdb.c, dcdb_select_leader).
rm -f /etc/corosync/authkey
sync /etc/corosync
## Local mode counts as quorum, for which HA, replication and onboot guests are waiting (pve-manager 9.2.11,
## API2/Nodes.pm, startall). Pause them until the outdated files are gone; pve-guests refuses a manual stop.
signal STOP
pmxcfs -l
alone
## Guests and HA's files go before corosync.conf, so that a failure never leaves a standalone node that starts them.
for id in $guests; do
  rm -f "/etc/pve/nodes/$node/qemu-server/$id.conf" "/etc/pve/nodes/$node/lxc/$id.conf"
done
for id in $storages; do pvesm set "$id" --disable 1; done
rm -f $ha
## Only local mode may remove the cluster's ID. Without corosync.conf, the next start generates one for this node
## (pve-cluster 9.1.17: cfs-plug-memdb.c; cluster-id.c, cluster_id_ensure_standalone).
rm -f /etc/pve/cluster-id
rm -f /etc/pve/corosync.conf
## The other nodes' guests would be recovered by this node's HA, and would block a new join.
for other in /etc/pve/nodes/*; do
  [ "$other" = "/etc/pve/nodes/$node" ] || rm -rf "$other"
done
rm -rf /etc/corosync/corosync.conf /etc/corosync/qdevice

at="starting pve-cluster on its own"
pkill -x pmxcfs
gone
systemctl reset-failed pve-cluster
systemctl start pve-cluster
wait_for alone
qdevice=""
signal CONT
rm -rf /var/lib/corosync/*

at="letting the keys in again"
todo="it stands alone; on its console, put $backup/authorized_keys into $keys"
if [ -s "$backup/authorized_keys" ]; then
  mkdir -p /etc/pve/priv
  { cat "$keys" 2>/dev/null || true; cat "$backup/authorized_keys"; } | awk 'NF && !seen[$0]++' >"$backup/keys"
  cmp -s "$backup/keys" "$keys" || cat "$backup/keys" >"$keys"
  cmp "$backup/keys" "$keys"
fi
for id in $storages; do
  ## Unmount late, so that pvestatd has seen the storage disabled and does not mount it again.
  timeout 30 umount "/mnt/pve/$id" || say "could not unmount /mnt/pve/$id" >&2
done
## A failed join leaves no node directory, CA or certificate (pve-cluster 9.1.6, Setup.pm, finish_join).
if [ ! -s "/etc/pve/nodes/$node/pve-ssl.pem" ]; then
  at="creating its certificates"
  todo="it stands alone; run: pvecm updatecerts; systemctl reload-or-restart pvedaemon pveproxy" touched=""
  pvecm updatecerts
  systemctl reload-or-restart pvedaemon pveproxy
fi
count=$(grep -c . "$keys" || true)
port=$(sshd -T 2>/dev/null | sed -n 's/^port //Ip' | head -n 1)
## The node's key is in the same file as the bot's, so its login shows that the bot's works too.
if ssh -F none -i /root/.ssh/id_rsa -p "${port:-22}" -o BatchMode=yes -o ConnectTimeout=5 -o LogLevel=ERROR   -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null root@127.0.0.1 true; then
  say "$node stands alone; $count keys @PROVED@; backup in $backup"
else
  say "$node stands alone; $count keys are in their place, but a login with its own key failed; backup in $backup"
fi
