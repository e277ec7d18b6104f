## Replace this node's corosync.conf, authkey or QDevice certificates, after checking them and making a backup.
##
## Arguments: OLD TEXT AUTH STORE STOP ADDRESS HOST_KEY
##   OLD          the hashes of the three items as they were approved, joined by commas
##   TEXT         the new corosync.conf, or empty to keep it
##   AUTH, STORE  the hash that the new authkey or certificates must have, or empty to keep them
##   STOP         the unit to stop before the files are replaced, or empty
##   ADDRESS, HOST_KEY  the member to fetch the secrets from
## Exit codes: 0 restored; 1 refused, and nothing was changed; otherwise that of the failed command.
##
set -eu
old=$1 text=$2 auth=$3 store=$4 stop=$5 address=$6 pinned=$7
umask 077
@FUNCTIONS@
refuse() { echo "pve-cluster-bot: $*. Nothing was changed" >&2; exit 1; }
## The known hosts are in /etc/pve, which may be down here, so the plan brings the member's host key.
on_member() {
  timeout 30 ssh -nT -o BatchMode=yes -o ConnectTimeout=10 -o LogLevel=ERROR -o StrictHostKeyChecking=yes \
    -o UpdateHostKeys=no -o UserKnownHostsFile=/dev/null -o GlobalKnownHostsFile=/dev/null -o HostKeyAlias=member \
    -o "KnownHostsCommand=/bin/echo member $pinned" "root@$address" "$@" || refuse "cannot copy from $address"
}
[ "$(hash_file @CONF@),$(hash_file @KEY@),$(hash_store @NSS_DB@)" = "$old" ] ||
  refuse "the files here have changed since the approval"

## Stage on the same file system, so that each file appears at once.
(umask 022; mkdir -p /etc/corosync)
new=$(mktemp -d /etc/corosync/.restore-XXXXXX)
trap 'rm -rf "$new"' EXIT
trap 'exit 143' TERM
if [ -n "$text" ]; then printf %s "$text"; else cat @CONF@; fi >"$new/conf"
cp "$new/conf" "$new/test"
if [ -n "$auth" ]; then
  on_member cat @KEY@ >"$new/auth"
  [ "$(hash_file "$new/auth")" = "$auth" ] || refuse "the member's authkey is not the approved one"
  chmod 400 "$new/auth"
  printf '\ntotem {\n keyfile: %s\n}\n' "$new/auth" >>"$new/test"
fi
if [ -n "$store" ]; then
  on_member tar -C @NSS_DB@ -cf - . >"$new/tar"
  mkdir "$new/store"
  tar -C "$new/store" -xf "$new/tar"
  [ "$(hash_store "$new/store")" = "$store" ] || refuse "the member's certificates are not the approved ones"
fi
output=$(corosync -t -c "$new/test" 2>&1) || refuse "corosync rejects the cluster's files here: $output"

backup=$(mktemp -d "@BACKUP_PREFIX@$(date -u +%Y%m%dT%H%M%SZ)-XXX")
for path in @CONF@ @KEY@ @NSS_DB@; do
  [ ! -e "$path" ] || cp -aL "$path" "$backup/"
done
sync -f "$backup" "$new"
echo "pve-cluster-bot: backup in $backup"

[ -z "$stop" ] || systemctl stop "$stop"
chmod 644 "$new/conf"
## pmxcfs leaves this file alone while its own copy is older (pve-cluster, dcdb_sync_corosync_conf).
[ -z "$text" ] || mv -fT "$new/conf" @CONF@
[ -z "$auth" ] || mv -fT "$new/auth" @KEY@
if [ -n "$store" ]; then
  (umask 022; mkdir -p /etc/corosync/qdevice/net)
  rm -rf @NSS_DB@
  mv -T "$new/store" @NSS_DB@
fi
sync -f /etc/corosync
## After repeated failures, systemd refuses to start a unit.
systemctl reset-failed corosync-qdevice 2>/dev/null || :
echo "pve-cluster-bot: @MARKER@"
