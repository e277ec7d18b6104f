"""Expiring authorized_keys entries that let one node's root log in to another host.

PVE::Cluster::Setup::ssh_merge_keys deduplicates RSA keys that have a one-word comment, ignoring their options.
Temporary entries use a comment of several words, so that they never displace a permanent entry.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.host.shell_retry import RETRY_FOR
from bot.cluster.host.ssh_keys import AUTHORIZED_KEYS, LoginKey, filter_authorized_key, parse_key
from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import KEY_OPTIONS
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import NODE_NAME, CommandPattern
from bot.core.masks import Masks

VALID_HOURS = 1
QDEVICE_TAG = "pve-cluster-bot qdevice"
"""Starts the comment of a node's entry on the QDevice host. The node's name follows."""

# $1: allowed source addresses; $2: the key; $3: the comment.
# `sync` keeps a power cut after the rename from leaving an empty file, which would lock everyone out. sshd and date
# both use the host's time zone. The file may link into /etc/pve, where files are replaced as a whole.
_GRANT_SCRIPT = """set -eu
umask 077
mkdir -p /root/.ssh
list=$(readlink -f /root/.ssh/authorized_keys)
new="$list.pve-cluster-bot"
trap 'rm -f "$new"' EXIT
trap 'exit 143' TERM
until=$(date -d '+@HOURS@ hour' +%Y%m%d%H%M)
old=""
[ ! -e "$list" ] || old=$(cat "$list")
printf '%s\\n' "$old" "restrict,from=\\"$1\\",expiry-time=\\"$until\\" $2 $3" | grep . >"$new"
sync "$new"
mv -f "$new" "$list"
echo "$3: temporary login valid until $until"
""".replace("@HOURS@", str(VALID_HOURS))
# $1: the key; $2: the temporary entry's comment; $3: the permanent entry's comment, if one is wanted.
# The script retries because /etc/pve can be read-only for a few seconds after a join.
_REVOKE_SCRIPT = """set -eu
umask 077
list=$(readlink -f /root/.ssh/authorized_keys)
new="$list.pve-cluster-bot"
trap 'rm -f "$new"' EXIT
trap 'exit 143' TERM
replaced() {
  { grep -vF -e " $1 $2" "$list" || [ "$?" -eq 1 ]; } >"$new" || return 1
  if [ -n "$3" ]; then
    grep -qE "^[^ ]+ [^ ]+" "$new" || return 1
    awk -v key="$1" 'index($0, key) == 1 { found = 1 } END { exit !found }' "$new" || printf '%s\\n' "$1 $3" >>"$new" || return 1
  fi
  sync "$new" && mv -f "$new" "$list"
}
@RETRY_FOR@retry_for 30 replaced "$@"
echo "$2: temporary login removed"
""".replace("@RETRY_FOR@", RETRY_FOR)


@dataclass(frozen=True)
class BriefLogins:
    """The comments of the temporary entries that no step has removed, including expired ones.

    Only lines with the bot's comment are read, so the other keys of an external host stay private.
    """

    COMMAND: ClassVar = ("grep", "-F", "-e")
    MASKS: ClassVar[Masks] = KEY_OPTIONS
    RECORDED: ClassVar[filters.Filter] = filters.each_line(filter_authorized_key)
    ALLOWED_COMMANDS: ClassVar = (
        CommandPattern(COMMAND, once=(f"{QDEVICE_TAG} {NODE_NAME}", re.escape(AUTHORIZED_KEYS))),
    )
    comments: frozenset[str] = frozenset()

    @staticmethod
    def argv(comment: str) -> tuple[str, ...]:
        return (*BriefLogins.COMMAND, comment, AUTHORIZED_KEYS)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        # Exit 1: no match; exit 2: an error (grep(1)).
        none = output.exit == 1 or "No such file or directory" in output.stderr
        if (output.exit != 0 and not none) or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        keys = (parse_key(line) for line in output.stdout.splitlines())
        return cls(frozenset(key.comment for key in keys if key and "expiry-time=" in key.options))


def grant_login_argv(key: LoginKey, addresses: Iterable[str], comment: str) -> tuple[str, ...]:
    """Build the command that adds a temporary entry. `comment` must have several words."""
    return ("sh", "-c", _GRANT_SCRIPT, "admit", ",".join(addresses), f"{key.type} {key.blob}", comment)


def revoke_login_argv(key: LoginKey, comment: str, lasting: str = "") -> tuple[str, ...]:
    """Build the command that removes the entry with this key and comment.

    If `lasting` is given, a permanent entry with that comment is added unless the key already has one.
    """
    return ("sh", "-c", _REVOKE_SCRIPT, "dismiss", f"{key.type} {key.blob}", comment, lasting)
