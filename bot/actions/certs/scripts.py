"""Shell commands for `certs renew-ca`: move the old CA into a root-only archive, and restore it."""

from __future__ import annotations

from collections.abc import Iterable

from bot.core.script_files import load_script
from bot.core.step_ticket import NODE_STATE_DIR

CA_FILES = ("pve-root-ca.pem", "priv/pve-root-ca.key")
ARCHIVE_PREFIX = f"{NODE_STATE_DIR}/ca-"

_ARCHIVE_SCRIPT = load_script(
    __name__, "remove_ca.sh", ARCHIVE_PREFIX=ARCHIVE_PREFIX, CA_FILES=" ".join(CA_FILES), NODE_STATE_DIR=NODE_STATE_DIR
)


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
