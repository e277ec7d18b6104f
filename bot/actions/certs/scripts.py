"""What the first step of `renew-ca` sends: the CA's files into an archive that only root of that node can read, then away."""

from __future__ import annotations

from collections.abc import Iterable

from bot.core.step_ticket import NODE_STATE_DIR

CA_FILES = ("pve-root-ca.pem", "priv/pve-root-ca.key")
ARCHIVE_PREFIX = f"{NODE_STATE_DIR}/ca-"

# Comments would be shown on the card as commands; why each line stands here:
# umask     the archive holds the CA's private key
# -d        compares what was archived with what is there, byte by byte, before anything is removed
# mv, sync  a name without .part is a whole archive, also after a power cut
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
    """What to type, a line for each of *files* as `AuthorityFiles` names them: a whole file goes back, or none.

    Not by letting tar write: /etc/pve takes no owners and modes from it. A wrong name for ARCHIVE changes nothing.
    """
    return tuple(_restore_command(file.removeprefix("/etc/pve/")) for file in files)


def _restore_command(file: str) -> str:
    out = f"/root/{file.rpartition('/')[2]}.back"
    return f"(umask 077; tar -xOf ARCHIVE {file} >{out} && cp {out} /etc/pve/{file} && rm {out})"


def archive_and_remove() -> tuple[str, ...]:
    return ("sh", "-c", _ARCHIVE_SCRIPT, "remove-ca")
