## Delete a node whose removal costs the cluster its quorum, then restore quorum by lowering the expected votes.
##
## Arguments: NODE EXPECTED_VOTES
## Exit codes: 0 done, even if pvecm's lock remains; 1 corosync did not load the new node list; otherwise pvecm's.
##
set -eu
conf=/etc/pve/corosync.conf lock=@LOCK@
version() { awk '$1 == "config_version:" { print $2 }' "$conf"; }
## Quorum goes before pvecm can release its lock. The lock is ours only if it was taken after this step began and no
## later than our write, which must still be the latest. pmxcfs blocks that write for 1 s, so the next holder's lock is
## newer (pve-cluster 9.1.6: Cluster.pm, cfs_lock; dcdb.c, dcdb_sync_corosync_conf).
own_lock() {
  taken=$(stat -c %Y "$lock" 2>/dev/null) && [ "$taken" -ge "$started" ] &&
    [ "$taken" -le "$(stat -c %Y "$conf")" ] && [ "$(version)" = "$next_version" ]
}
started=$(date +%s) next_version=$(($(version) + 1))
pvecm delnode "$1"
deadline=$(($(date +%s) + @WAIT_S@))
## Wait for the reload, which would discard expected votes set earlier.
while corosync-quorumtool -s | grep -q '^Quorate: *Yes'; do
  [ "$(date +%s)" -lt "$deadline" ] || { echo "pve-cluster-bot: after @WAIT_S@ s corosync has not taken the new list" >&2; exit 1; }
  sleep 1
done
## Every member recalculates the expected votes, and the last update wins.
sleep 1
## A variant in quorum.py inserts SUSPEND_LINES before this command.
pvecm expected "$2"
deadline=$(($(date +%s) + @WAIT_S@))
## Retry: pmxcfs rejected writes for 4 s after quorum returned (recorded on Proxmox VE 9.2).
while own_lock; do
  if rmdir "$lock" 2>/dev/null; then
    echo "pve-cluster-bot: released the lock left by pvecm delnode"
    break
  fi
  if [ "$(date +%s)" -ge "$deadline" ]; then
    echo "pve-cluster-bot: could not release $lock in @WAIT_S@ s; it blocks changes for up to @HELD_S@ s" >&2
    break
  fi
  sleep 1
done
