## Archive the pmxcfs database, /etc/pve and the node's corosync and network files. No file's content is printed.
##
## Arguments: NODE, for the archive's name.
## Exit codes: 0 archived, and the name shows if the database or /etc/pve is missing; 1 too little space, or no copy
##   could be made; 143 terminated; otherwise the failed command's.
##
set -eu
## The archive holds the cluster's private keys.
umask 077
node=$1
database=@DATABASE@
say() { echo "pve-cluster-bot: $*"; }
fail() { say "$*" >&2; exit 1; }
install -d -o root -g root -m 700 @DIRECTORY@
size=$(du -skc "$database" "$database-wal" 2>/dev/null | tail -n 1 | cut -f 1)
## The database's copy, the files and the archive exist at the same time.
needed=$((size * 4 / 1024 + @RESERVE_MIB@))
free=$(df -Pm @DIRECTORY@ | awk 'NR == 2 { print $4 }')
[ "$free" -ge "$needed" ] || fail "@DIRECTORY@ has $free MiB free, but $needed MiB are needed"
work=$(mktemp -d @DIRECTORY@/.work-XXXXXX)
trap 'rm -rf "$work"' EXIT
trap 'exit 143' TERM
cd "$work"
mkdir etc
## pve-cluster depends on sqlite3.
sql() { sqlite3 -batch -init /dev/null -readonly -cmd '.timeout 10000' "$@"; }
## VACUUM INTO is one read transaction. pmxcfs runs in WAL mode (database.c), so cp would miss or tear recent writes.
copy_database() {
  sql "$database" "VACUUM INTO 'config.db'" &&
    [ "$(sql config.db 'PRAGMA integrity_check' 'SELECT count(*) > 0 FROM tree' | xargs)" = "ok 1" ]
}
## The glob omits the status files, which start with a dot.
copy_files() { rm -rf etc/pve && mkdir etc/pve && cp -a /etc/pve/* etc/pve; }
part=
set -- etc config.db
## pmxcfs serves /etc/pve from memory, so the files outlive a damaged database.
if ! copy_database; then
  say "$database is missing or damaged"
  part=@FILES_ONLY@
  set -- etc
fi
if mountpoint -q /etc/pve && [ -e /etc/pve/.members ]; then
  ## Retry, because daemons rename temporary files during the copy.
  copy_files || copy_files || copy_files || fail "cannot copy /etc/pve"
else
  [ -z "$part" ] || fail "/etc/pve is not mounted either, so there is nothing to back up"
  part=@DATABASE_ONLY@
fi
for path in @NODE_FILES@; do
  [ ! -e "/$path" ] || cp -a --parents "/$path" .
done
tar -czf archive.tar.gz "$@"
tar -dzf archive.tar.gz
sync archive.tar.gz
archive=@DIRECTORY@/pmxcfs-$node-$(date -u +%Y%m%dT%H%M%SZ)$part.tar.gz
## Unlike mv, ln fails if the name exists.
ln -T archive.tar.gz "$archive"
sync @DIRECTORY@
say "archive $archive"
