"""The script that atomically replaces corosync.conf, verifies the result and rolls back on failure.

It runs to completion on one node even if the bot disconnects. Holding pvecm's lock, it compares the current file
with the approved one, saves a backup and renames the new file into place. A rollback writes the old content under a
higher version, because pmxcfs ignores a lower one (dcdb.c).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from hashlib import sha256

from bot.cluster.changes.conf_lock import LOCK, STAGING_PATH
from bot.cluster.ha.disarm_script import DISARM_FUNCTIONS, FREEZE, KEEP
from bot.cluster.host.shell_retry import RETRY_FOR
from bot.core.step_ticket import NODE_STATE_DIR

IN_FORCE = "is in force"
WAIT_S = 35  # a reload takes 2 s, a new link a few more; three waits must fit into the lock's 120 s

# The calling script must define `say` and `members`, the expected size of the ring.
# holds     VERSION LINK…: the version is loaded, with quorum and all members connected on each link
# waited    retries `holds` until a deadline on the monotonic clock, because attempts are slow on a busy node
VERIFY_FUNCTIONS = f"""holds() {{
  wanted=$1
  shift
  [ "$(corosync-cmapctl -g totem.config_version 2>/dev/null | sed 's/.*= //')" = "$wanted" ] || return 1
  said=$(corosync-quorumtool -s) || return 1
  [ "$(printf '%s\\n' "$said" | sed -n 's/^Nodes: *//p')" = "$members" ] || return 1
  for link in "$@"; do
    [ "$(corosync-cfgtool -n | grep -c "LINK: $link .* connected ")" -eq $((members - 1)) ] || return 1
  done
}}
up_s() {{ read -r up _ </proc/uptime; echo "${{up%.*}}"; }}
waited() {{
  until_s=$(($(up_s) + {WAIT_S}))
  while ! holds "$@"; do
    [ "$(up_s)" -lt "$until_s" ] || return 1
    sleep 1
  done
}}
"""


CONF = "/etc/pve/corosync.conf"
TWICE, ONCE = "twice", "once"
BACKUPS = f"{NODE_STATE_DIR}/corosync.conf-"
SWAP_COMMAND = f'mv {STAGING_PATH} "$conf"'
TIMEOUT_S = 300  # covers all waits in the script, plus cleanup after SIGTERM

# fault LINK… prints why `holds` fails. It must run before the rollback, which removes a new link and its state.
# `corosync-cfgtool -n` lists only the peers that some link reaches.
_FAULT_FUNCTION = r"""fault() {
  running=$(corosync-cmapctl -g totem.config_version 2>/dev/null) || { echo "corosync did not answer"; return; }
  [ "${running##* }" = "$version" ] || { echo "corosync did not load version $version"; return; }
  { corosync-cmapctl nodelist.node.; corosync-cfgtool -n; } | awk -v links="$*" '
    function report(subject, link,    i, peers) {
      for (i = 0; i in id; i++) {
        if (id[i] == self) here = name[i]
        else if (!((id[i], link) in up)) peers = peers (peers ? ", " : "") name[i]
      }
      if (peers) faults = faults (faults ? "; " : "") subject " did not connect " here " to " peers
    }
    { split($1, key, ".") }
    key[4] == "name" { name[key[3]] = $NF }
    key[4] == "nodeid" { id[key[3]] = $NF }
    /^Local node ID/ { self = $4 + 0 }
    /^nodeid:/ { peer = $2 }
    /LINK: .* connected / { up[peer, $2] = up[peer, "any"] = 1 }
    END {
      count = split(links, wanted)
      for (n = 1; n <= count; n++) report("link " wanted[n], wanted[n])
      if (!count) report("corosync", "any")
      if (self) print faults
    }'
}
"""

# Notes on the script, kept here because the request card would show them as commands:
# mkdir     takes pvecm's lock (Cluster.pm, cfs_lock), which expires after 120 s, so the rest must be faster
# disarm    runs before locking because it can take a minute
# arm       runs on every exit, including a timeout
# '' TERM   systemd keeps signalling new processes, including the cleanup commands
# touch     asks pmxcfs to release an abandoned lock (Cluster.pm, "cfs unlock request")
# cmp       detects a file truncated by a full disk
# mv        publishes the file to all nodes atomically
# again     before 3.1.10-pve1, a reload derives link timers from the previous token (corosync-pve, patch 0003)
# at        names the current stage for the error message
_SCRIPT = f"""set -eu
umask 077
new=$1 back=$2 approved=$3 version=$4 members=$5 ha=$6 twice=$7
shift 7
conf={CONF}
at="disarming HA; nothing was changed"
say() {{ echo "pve-cluster-bot: $*"; }}
{DISARM_FUNCTIONS}ended() {{
  code=$?
  trap - EXIT
  trap '' TERM
  rm -f {STAGING_PATH}
  [ -z "$locked" ] || rmdir {LOCK}
  [ -z "$disarmed" ] || arm || :
  [ "$code" -eq 0 ] || say "STOPPED with exit code $code while $at" >&2
  exit "$code"
}}
locked="" disarmed=""
trap ended EXIT
trap 'exit 143' TERM
if [ "$ha" = {FREEZE} ] && ! is_disarmed; then disarmed=yes; disarm; fi
at="taking the lock; nothing was changed"
{RETRY_FOR}take_lock() {{
  mkdir {LOCK} 2>/dev/null && locked=yes && return 0
  find {LOCK} -maxdepth 0 -mmin +2 -exec touch -d @0 {{}} + 2>/dev/null || :
  return 1
}}
retry_for 10 take_lock || {{ say "somebody else holds {LOCK}" >&2; exit 1; }}
at="comparing; nothing was changed"
[ "$(sha256sum <"$conf" | cut -c -64)" = "$approved" ] || {{ say "$conf is not the approved one any more" >&2; exit 1; }}
at="keeping a copy; nothing was changed"
copy={BACKUPS}$(date -u +%Y%m%dT%H%M%SZ)
cp "$conf" "$copy" || {{ rm -f "$copy"; exit 1; }}
sync "$copy"
cp "$conf" "$conf.bak"
say "copies: $conf.bak and $copy"
put() {{
  printf %s "$1" >{STAGING_PATH}
  printf %s "$1" | cmp - {STAGING_PATH}
  {SWAP_COMMAND}
}}
{VERIFY_FUNCTIONS}{_FAULT_FUNCTION}again() {{
  [ "$twice" = {TWICE} ] || return 0
  corosync-cfgtool -R || return 1
  say "loaded a second time, for the timers of the links"
}}
loaded() {{ waited "$version" "$@" && again && waited "$version" "$@"; }}
at="writing the new file; the old one is in its place"
put "$new"
at="looking whether it holds: version $version is in its place on all nodes, the old one in $copy"
if loaded "$@"; then say "version $version {IN_FORCE}"; exit 0; fi
why=$(fault "$@") || why=""
say "version $version does not hold after {WAIT_S} s${{why:+ ($why)}}: the old content goes back, as version $((version + 1))" >&2
at="putting the old content back; if it is not there, it is in $copy"
put "$back"
if waited "$((version + 1))"; then
  say "${{why:+$why: }}the old content {IN_FORCE} again, as version $((version + 1))" >&2
  at="looking whether it held; it did not, and the old content is back"
fi
again || :
exit 1
"""


@dataclass(frozen=True)
class SwapScript:
    """The arguments of the swap script.

    Attributes:
        back: The rollback content: `old` with config_version `version + 1`.
        version: The config_version of `new`.
        links: The links on which every peer must be connected afterwards.
        disarms: Whether to disarm HA during the swap.
        twice: Whether to reload a second time, to refresh the link timers.
    """

    old: str
    new: str
    back: str
    version: int
    members: int
    links: Sequence[int] = ()
    disarms: bool = False
    twice: bool = False

    @property
    def argv(self) -> tuple[str, ...]:
        words = (FREEZE if self.disarms else KEEP, TWICE if self.twice else ONCE)
        numbers = (str(self.version), str(self.members), *words, *map(str, self.links))
        approved = sha256(self.old.encode()).hexdigest()
        return ("sh", "-c", _SCRIPT, "swap", self.new, self.back, approved, *numbers)
