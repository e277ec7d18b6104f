"""Shell functions that disarm HA before a step and rearm it however the step ends."""

from __future__ import annotations

FREEZE, KEEP = "freeze", "-"
DISARMED = "is still disarmed"
_HA_S = 60  # the manager polls every ten seconds, then each node releases its watchdog
_ARM_S = 20

# is_disarmed  if HA was already disarmed, the step must not rearm it
# disarm       polls for the result, because `ha-manager` only queues the command
# arm          retries, because queuing fails without quorum
# armed        waits for the rearm, so that the next step cannot mistake the old state for its own disarm
# ha_wait      SECONDS COMMAND…: retries on the monotonic clock; one ha-manager call takes a second or more
DISARM_FUNCTIONS = f"""is_disarmed() {{ ha-manager status | grep -q '^fencing disarmed'; }}
ha_wait() {{
  read -r ha_now _ </proc/uptime
  ha_deadline=$((${{ha_now%.*}} + $1))
  shift
  until "$@"; do
    read -r ha_now _ </proc/uptime
    [ "${{ha_now%.*}}" -lt "$ha_deadline" ] || return 1
    sleep 1
  done
}}
disarm() {{
  ha-manager crm-command disarm-ha freeze
  ha_wait {_HA_S} is_disarmed && return 0
  say "HA is not disarmed after {_HA_S} s" >&2
  return 1
}}
arm() {{
  ha_wait {_ARM_S} ha-manager crm-command arm-ha && say "HA is told to arm again" && return 0
  say "HA {DISARMED}: ha-manager crm-command arm-ha" >&2
  return 1
}}
"""
WAIT_ARMED_FUNCTIONS = f"""is_armed() {{ ! is_disarmed; }}
armed() {{
  ha_wait {_HA_S} is_armed && return 0
  say "HA {DISARMED} after {_HA_S} s: ha-manager crm-command arm-ha" >&2
  return 1
}}
"""
MAX_HA_WAIT_S = 2 * _HA_S + _ARM_S
"""The combined worst-case wait of these functions."""
