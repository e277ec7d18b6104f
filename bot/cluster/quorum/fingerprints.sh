## Print fingerprints of the files that make a node a cluster member. No secret is printed.
##
## Arguments: none
## Exit codes: 0 a line NAME=VALUE for each item, empty if it is missing; 1 not root.
##
[ "$(id -u)" = 0 ] || { echo "Permission denied" >&2; exit 1; }
@FUNCTIONS@
## The database also answers while pmxcfs is stopped or hangs. It uses a WAL, so a reader does not block pmxcfs.
query() { sqlite3 -readonly -init /dev/null /var/lib/pve-cluster/config.db "$1" 2>/dev/null; }
pve_file() { query "select data from tree where parent = 0 and name = '$1'"; }
shared=$(pve_file corosync.conf)
setting() { printf '%s\n' "$shared" | sed -n "s/[[:space:]]*\$//; s/^[[:space:]]*$1:[[:space:]]*//p" | tail -n 1; }
echo "host=$(hostname | cut -d. -f1)"
echo "conf=$(hash_file @CONF@)"
echo "auth=$(hash_file @KEY@)"
echo "store=$(hash_store @NSS_DB@)"
echo "shared=$(hash_text "$shared")"
echo "cluster=$(setting cluster_name)"
echo "version=$(setting config_version)"
echo "ca=$(hash_text "$(pve_file pve-root-ca.pem)")"
started=$(TZ=UTC systemctl show --value --property=ExecMainStartTimestamp corosync)
if [ -n "$started" ] && [ -e @KEY@ ] && [ "$(stat -Lc %Z @KEY@)" -le "$(date -d "$started" +%s)" ]; then
  echo "loaded=yes"
fi
for type in ed25519 ecdsa rsa; do
  cut -d' ' -f1,2 "/etc/ssh/ssh_host_${type}_key.pub" 2>/dev/null | sed 's/^/ssh=/'
done
query "select data from tree where name = 'ssh_known_hosts'" | cut -s -d' ' -f1-3 | sed 's/^/known=/'
