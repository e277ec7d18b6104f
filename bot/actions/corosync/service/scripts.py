"""Shell scripts that start or restart corosync and wait for the node to join.

`Quorate: Yes` is not enough: pmxcfs reconnects a few seconds later, so they also wait for a writable /etc/pve.
"""

from __future__ import annotations

from bot.cluster.changes.guards import STATUS_FUNCTIONS
from bot.cluster.ha.disarm_script import DISARM_FUNCTIONS, FREEZE, KEEP, MAX_HA_WAIT_S, WAIT_ARMED_FUNCTIONS
from bot.cluster.host.identity import CONF
from bot.cluster.host.shell_retry import RETRY_FOR

RESTARTED_MARKER, STARTED_MARKER = "is back in the ring", "corosync runs"
RESTART_COMMAND, START_COMMAND = "systemctl restart corosync", "systemctl start corosync"
WAIT_S = 60  # membership forms within seconds, and pmxcfs retries every 10 s
_STOP_S = 100  # systemd kills a hanging unit after 90 s, as observed with corosync-qdevice
RESTART_S = MAX_HA_WAIT_S + _STOP_S + WAIT_S + 60
START_S = _STOP_S + WAIT_S

# The script is explained here because its own comments would appear on the approval card:
# ended     rearms HA on every exit, including a timeout
# found     the unmet condition, printed if the wait times out
_RESTART = f"""set -eu
node=$1 members=$2 votes=$3 ha=$4
{STATUS_FUNCTIONS}{RETRY_FOR}{DISARM_FUNCTIONS}{WAIT_ARMED_FUNCTIONS}ended() {{
  code=$?
  trap - EXIT
  trap '' TERM
  [ -z "$disarmed" ] || arm || :
  [ "$code" -eq 0 ] || say "STOPPED with exit code $code while $at" >&2
  exit "$code"
}}
disarmed="" at="disarming HA; corosync was not touched"
trap ended EXIT
trap 'exit 143' TERM
if [ "$ha" = {FREEZE} ] && ! is_disarmed; then disarmed=yes; disarm; fi
is_back() {{
  found="corosync does not run"
  systemctl is-active --quiet corosync || return 1
  said=$(corosync-quorumtool -siH 2>&1) || {{ found="corosync has no quorum here"; return 1; }}
  found="the ring has $(field Nodes) of $members nodes"
  [ "$(field Nodes)" = "$members" ] || return 1
  found="the ring has $(field 'Total votes') of $votes votes"
  [ "$(field 'Total votes')" = "$votes" ] || return 1
  found="/etc/pve is read-only"
  writes || return 1
}}
at="restarting corosync"
{RESTART_COMMAND}
at="waiting for corosync to be as it was"
retry_for {WAIT_S} is_back || {{ say "after {WAIT_S} s: $found" >&2; exit 1; }}
say "$node {RESTARTED_MARKER}: $members nodes, $votes votes, /etc/pve takes writes"
at="having HA armed again"
if [ -n "$disarmed" ]; then arm; disarmed=""; armed; fi
"""

# --no-block  corosync-qdevice times out by itself, and membership does not depend on it
_START = f"""set -eu
members=$1 quorate=$2
{STATUS_FUNCTIONS}{RETRY_FOR}
joined() {{
  found="corosync does not run"
  systemctl is-active --quiet corosync || return 1
  said=$(corosync-quorumtool -siH 2>&1) || [ "$?" -eq 2 ] || return 1
  found="the ring has $(field Nodes) of $members nodes"
  [ "$(field Nodes)" -ge "$members" ] || return 1
  [ "$quorate" = Yes ] || return 0
  found="there is no quorum here"
  [ "$(field Quorate)" = Yes ] || return 1
  found="/etc/pve is read-only"
  writes || return 1
}}
systemctl reset-failed corosync 2>/dev/null || :
{START_COMMAND}
if grep -Eq '^[[:space:]]*device[[:space:]]*[{{]' {CONF} && systemctl is-enabled --quiet corosync-qdevice; then
  systemctl start --no-block corosync-qdevice || say "corosync-qdevice was not started" >&2
fi
retry_for {WAIT_S} joined || {{ say "after {WAIT_S} s: $found" >&2; exit 1; }}
say "{STARTED_MARKER}: $(field Nodes) nodes, quorate: $(field Quorate)"
"""


def restart(node: str, *, members: int, votes: int, disarms: bool) -> tuple[str, ...]:
    """Return a command that restarts corosync and waits for the given members and votes and a writable /etc/pve."""
    words = (node, str(members), str(votes), FREEZE if disarms else KEEP)
    return ("sh", "-c", _RESTART, "restart-corosync", *words)


def start(*, members: int, quorate: bool) -> tuple[str, ...]:
    """Return a command that starts corosync and waits for at least `members` nodes.

    If `quorate` is set, it also waits for quorum and a writable /etc/pve.
    """
    return ("sh", "-c", _START, "start-corosync", str(members), "Yes" if quorate else "No")
