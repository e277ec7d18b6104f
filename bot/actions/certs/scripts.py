"""Shell commands for `certs renew-ca`: move the old CA into a root-only archive, and restore it."""

from __future__ import annotations

from collections.abc import Iterable

from bot.core.step_ticket import NODE_STATE_DIR

CA_FILES = ("pve-root-ca.pem", "priv/pve-root-ca.key")
ARCHIVE_PREFIX = f"{NODE_STATE_DIR}/ca-"

# The script is explained here because its own comments would appear on the approval card:
# umask     the archive holds the CA's private key
# -d        verifies the archive byte by byte before anything is removed
# mv, sync  an archive without the .part suffix is complete, even after a power failure
_ARCHIVE_SCRIPT = f"""set -eu
umask 077
archive={ARCHIVE_PREFIX}$(date -u +%Y%m%dT%H%M%SZ).tar
at="archiving; nothing was removed"
ended() {{
  code=$?
  trap - EXIT
  trap '' TERM
  rm -f "$archive.part"
  [ "$code" -eq 0 ] || echo "pve-cluster-bot: STOPPED with exit code $code while $at" >&2
  exit "$code"
}}
trap ended EXIT
trap 'exit 143' TERM
cd /etc/pve
for file in {" ".join(CA_FILES)}; do
  [ ! -e "$file" ] || set -- "$@" "$file"
done
tar -cf "$archive.part" -- "$@"
tar -df "$archive.part"
sync "$archive.part"
mv "$archive.part" "$archive"
sync {NODE_STATE_DIR}
echo "pve-cluster-bot: archive $archive"
at="removing; all of it is in $archive"
rm -f -- "$@"
echo "pve-cluster-bot: removed $*"
"""


def restore_commands(files: Iterable[str]) -> tuple[str, ...]:
    """Return one restore command per CA file, given by its absolute path.

    Each command restores a complete file or nothing, so a wrong archive name is harmless. tar cannot extract in
    place because /etc/pve rejects changes of owner and mode.
    """
    return tuple(_restore_command(file.removeprefix("/etc/pve/")) for file in files)


def _restore_command(file: str) -> str:
    out = f"/root/{file.rpartition('/')[2]}.back"
    return f"(umask 077; tar -xOf ARCHIVE {file} >{out} && cp {out} /etc/pve/{file} && rm {out})"


def archive_and_remove() -> tuple[str, ...]:
    return ("sh", "-c", _ARCHIVE_SCRIPT, "remove-ca")
