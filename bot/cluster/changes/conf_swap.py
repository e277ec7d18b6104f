"""MERGED

Shell functions with which a step on one node sees whether a version of corosync.conf is in force, and holds.

They want `members`, how many nodes the ring is to have, and `say`.

What puts another corosync.conf in the place of the cluster's, as one script on one node: whole or not at all.

The node alone sees it through, also when nobody listens any more: under the lock that pvecm takes, it compares what is there
with what was approved, keeps a copy, moves the new file into its place, looks whether it holds, and if not goes forward to
the old content under a version of its own (a lower one would be ignored, dcdb.c).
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
WAIT_S = 35  # a reload reaches all nodes in two seconds; a new link connects in some more. Three of them within 120 s

# holds     VERSION LINK…: it runs here, with quorum and all members, each of them connected on each of these links
# waited    the same, until it does; by a clock that nobody sets, for on a busy node each look takes its time too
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
TIMEOUT_S = 300  # more than all that is waited for below, and the end of a step that is told to end

# Comments would be shown on the card as commands; why each line stands here:
# mkdir     the lock of `pvecm` (Cluster.pm, cfs_lock); it is given up after 120 s by pmxcfs, so all of this takes less
# disarm    before the lock is taken, for it may take a minute
# arm       whatever ends the script, a time limit too
# '' TERM   systemd tells every process to end until it finds no new one: those that clean up too
# touch     asks pmxcfs to give up the lock of a dead one (Cluster.pm, "cfs unlock request")
# cmp       a full disk would leave a file that ends in the middle
# mv        a rename is what makes every node take it, at once or not at all
# again     before 3.1.10-pve1 a reload makes the links' timers of the token of before (corosync-pve, patch 0003)
# at        what is said of the place where it stopped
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
  mv {STAGING_PATH} "$conf"
}}
{VERIFY_FUNCTIONS}again() {{
  [ "$twice" = {TWICE} ] || return 0
  corosync-cfgtool -R || return 1
  say "loaded a second time, for the timers of the links"
}}
loaded() {{ waited "$version" "$@" && again && waited "$version" "$@"; }}
at="writing the new file; the old one is in its place"
put "$new"
at="looking whether it holds: version $version is in its place on all nodes, the old one in $copy"
if loaded "$@"; then say "version $version {IN_FORCE}"; exit 0; fi
say "version $version does not hold after {WAIT_S} s: the old content goes back, as version $((version + 1))" >&2
at="putting the old content back; if it is not there, it is in $copy"
put "$back"
if waited "$((version + 1))"; then
  say "the old content {IN_FORCE} again, as version $((version + 1))" >&2
  at="looking whether it held; it did not, and the old content is back"
fi
again || :
exit 1
"""


@dataclass(frozen=True)
class SwapScript:
    """*version*: of *new*; *back* is *old* with the version after that. *links*: that every peer must be connected on.

    *disarms*: whether HA is disarmed meanwhile. *twice*: whether it is loaded a second time.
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
