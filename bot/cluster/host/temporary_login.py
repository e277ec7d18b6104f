"""A login of one node's root elsewhere that ends by itself: who is let in, how it is told from a lasting one, and its end.

PVE::Cluster::Setup::ssh_merge_keys keeps, of the lines with one RSA key and a comment of one word at their end, only the
first, whatever options stand before it. A comment of several words makes ours none of them: it swallows no other line.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Self

from bot.cluster.host.shell_retry import RETRY_FOR
from bot.cluster.host.ssh_keys import AUTHORIZED_KEYS, LoginKey, parse_key
from bot.core.action import CommandResult, ParseError

VALID_HOURS = 1

# Whoever loses power right after the rename must not find an empty list: nobody could log in any more.
# $1: the addresses it may come from; $2: the key; $3: our comment. sshd reads the time in the host's own zone, as date
# writes it. The list may be a link into /etc/pve, where a file is replaced as a whole.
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
echo "$3: let in until $until"
""".replace("@HOURS@", str(VALID_HOURS))
# $1: the key; $2: our comment; $3: the comment of its lasting line, if it is to have one. After a join /etc/pve can be
# read-only for seconds.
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
echo "$2: let in no more"
""".replace("@RETRY_FOR@", RETRY_FOR)


@dataclass(frozen=True)
class BriefLogins:
    """The brief logins that are in a host's list, by their comments, also those that have ended: of what no step took back.

    Only lines with our comment are asked for: who else is in the list of a host outside is not ours to know.
    """

    comments: frozenset[str] = frozenset()

    @staticmethod
    def argv(comment: str) -> tuple[str, ...]:
        return ("grep", "-F", "-e", comment, AUTHORIZED_KEYS)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        # 1: no such line, which is an answer; 2: an error (grep(1)).
        none = output.exit == 1 or "No such file or directory" in output.stderr
        if (output.exit != 0 and not none) or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        keys = (parse_key(line) for line in output.stdout.splitlines())
        return cls(frozenset(key.comment for key in keys if key and "expiry-time=" in key.options))


def grant_login_argv(key: LoginKey, addresses: Iterable[str], comment: str) -> tuple[str, ...]:
    """*comment*: of several words, always."""
    return ("sh", "-c", _GRANT_SCRIPT, "admit", ",".join(addresses), f"{key.type} {key.blob}", comment)


def revoke_login_argv(key: LoginKey, comment: str, lasting: str = "") -> tuple[str, ...]:
    """Lines of the same key with another comment stay; *lasting*: that of one that must be there afterwards."""
    return ("sh", "-c", _REVOKE_SCRIPT, "dismiss", f"{key.type} {key.blob}", comment, lasting)
