"""The script that archives /etc/pve on a node. It prints no file's content."""

from __future__ import annotations

from bot.cluster.pve.pmxcfs_archives import DATABASE_ONLY, DIRECTORY, FILES_ONLY

RESERVE_MIB = 128  # pmxcfs stops accepting writes once its disk is full
DATABASE = "/var/lib/pve-cluster/config.db"
NODE_FILES = ("etc/corosync", "etc/hostname", "etc/hosts", "etc/network/interfaces", "etc/network/interfaces.d")
KEY_COMMANDS = ("VACUUM INTO 'config.db'", "cp -a /etc/pve/* etc/pve", "tar -czf archive.tar.gz")

# The script is shown on the request card, so its comments are kept here:
# needed       the database's copy, the files and the archive exist at the same time
# VACUUM INTO  one read transaction. pmxcfs runs in WAL mode (database.c), so cp would miss or tear recent writes.
#              pve-cluster depends on sqlite3
# /etc/pve/*   omits the status files, which start with a dot. Daemons rename temporary files, hence the retries
# files-only   pmxcfs serves /etc/pve from memory, so the files outlive a damaged database
# ln           fails if the name exists
_SCRIPT = f"""set -eu
umask 077
node=$1
database={DATABASE}
say() {{ echo "pve-cluster-bot: $*"; }}
fail() {{ say "$*" >&2; exit 1; }}
install -d -o root -g root -m 700 {DIRECTORY}
size=$(du -skc "$database" "$database-wal" 2>/dev/null | tail -n 1 | cut -f 1)
needed=$((size * 4 / 1024 + {RESERVE_MIB}))
free=$(df -Pm {DIRECTORY} | awk 'NR == 2 {{ print $4 }}')
[ "$free" -ge "$needed" ] || fail "{DIRECTORY} has $free MiB free, but $needed MiB are needed"
work=$(mktemp -d {DIRECTORY}/.work-XXXXXX)
trap 'rm -rf "$work"' EXIT
trap 'exit 143' TERM
cd "$work"
mkdir etc
sql() {{ sqlite3 -batch -init /dev/null -readonly -cmd '.timeout 10000' "$@"; }}
copy_database() {{
  sql "$database" "VACUUM INTO 'config.db'" &&
    [ "$(sql config.db 'PRAGMA integrity_check' 'SELECT count(*) > 0 FROM tree' | xargs)" = "ok 1" ]
}}
copy_files() {{ rm -rf etc/pve && mkdir etc/pve && cp -a /etc/pve/* etc/pve; }}
part=
set -- etc config.db
if ! copy_database; then
  say "$database is missing or damaged"
  part={FILES_ONLY}
  set -- etc
fi
if mountpoint -q /etc/pve && [ -e /etc/pve/.members ]; then
  copy_files || copy_files || copy_files || fail "cannot copy /etc/pve"
else
  [ -z "$part" ] || fail "/etc/pve is not mounted either, so there is nothing to back up"
  part={DATABASE_ONLY}
fi
for path in {" ".join(NODE_FILES)}; do
  [ ! -e "/$path" ] || cp -a --parents "/$path" .
done
tar -czf archive.tar.gz "$@"
tar -dzf archive.tar.gz
sync archive.tar.gz
archive={DIRECTORY}/pmxcfs-$node-$(date -u +%Y%m%dT%H%M%SZ)$part.tar.gz
ln -T archive.tar.gz "$archive"
sync {DIRECTORY}
say "archive $archive"
"""  # noqa: S608 - the SQL is constant


def backup_argv(node: str) -> tuple[str, ...]:
    return ("sh", "-c", _SCRIPT, "pmxcfs-backup", node)
