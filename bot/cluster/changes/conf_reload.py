"""The script that makes all nodes reload corosync.conf, by running `corosync-cfgtool -R` on one."""

from __future__ import annotations

from dataclasses import dataclass

from bot.cluster.changes.conf_swap import IN_FORCE, VERIFY_FUNCTIONS, WAIT_S
from bot.cluster.ha.disarm_script import DISARM_FUNCTIONS, FREEZE, KEEP, MAX_HA_WAIT_S

RELOAD_COMMAND = "corosync-cfgtool -R"
TIMEOUT_S = MAX_HA_WAIT_S + WAIT_S + 60

# Notes on the script, kept here because the request card would show them as commands:
# arm       runs on every exit, including a timeout
# -R        exits 7 if no node accepts the file (observed)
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
{RELOAD_COMMAND}
at="looking whether it holds; the file was loaded"
if waited "$version"; then say "version $version {IN_FORCE}"; exit 0; fi
say "after {WAIT_S} s version $version is not in force here, or the ring is another" >&2
exit 1
"""


@dataclass(frozen=True)
class ReloadScript:
    """The arguments of the reload script.

    Attributes:
        version: The file's config_version.
        members: The number of nodes in the ring.
        disarms: Whether to disarm HA during the reload.
    """

    version: int
    members: int
    disarms: bool = False

    @property
    def argv(self) -> tuple[str, ...]:
        return ("sh", "-c", _SCRIPT, "reload", str(self.version), str(self.members), FREEZE if self.disarms else KEEP)
