"""What has every node's corosync load the file that lies there, as one script on one node: `corosync-cfgtool -R`."""

from __future__ import annotations

from dataclasses import dataclass

from bot.cluster.changes.conf_swap import IN_FORCE, VERIFY_FUNCTIONS, WAIT_S
from bot.cluster.ha.disarm_script import DISARM_FUNCTIONS, FREEZE, KEEP, MAX_HA_WAIT_S

TIMEOUT_S = MAX_HA_WAIT_S + WAIT_S + 60

# Comments would be shown on the card as commands; why each line stands here:
# arm       whatever ends the script, a time limit too
# -R        is exit code 7 where corosync takes the file on no node (seen)
_SCRIPT = f"""set -eu
version=$1 members=$2 ha=$3
at="disarming HA; nothing was loaded"
say() {{ echo "pve-cluster-bot: $*"; }}
{DISARM_FUNCTIONS}{VERIFY_FUNCTIONS}ended() {{
  code=$?
  trap - EXIT
  trap '' TERM
  [ -z "$disarmed" ] || arm || :
  [ "$code" -eq 0 ] || say "STOPPED with exit code $code while $at" >&2
  exit "$code"
}}
disarmed=""
trap ended EXIT
trap 'exit 143' TERM
if [ "$ha" = {FREEZE} ] && ! is_disarmed; then disarmed=yes; disarm; fi
at="having every node load its file"
corosync-cfgtool -R
at="looking whether it holds; the file was loaded"
if waited "$version"; then say "version $version {IN_FORCE}"; exit 0; fi
say "after {WAIT_S} s version $version is not in force here, or the ring is another" >&2
exit 1
"""


@dataclass(frozen=True)
class ReloadScript:
    """*version*: of the file. *members*: how many nodes the ring has. *disarms*: whether HA is disarmed meanwhile."""

    version: int
    members: int
    disarms: bool = False

    @property
    def argv(self) -> tuple[str, ...]:
        return ("sh", "-c", _SCRIPT, "reload", str(self.version), str(self.members), FREEZE if self.disarms else KEEP)
