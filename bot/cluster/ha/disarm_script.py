"""Shell functions with which a step disarms HA before it begins, and has it armed again however the step ends."""

from __future__ import annotations

FREEZE, KEEP = "freeze", "-"
DISARMED = "is still disarmed"
_HA_S = 60  # its manager takes commands every ten seconds, then each node lets go of its watchdog
_ARM_S = 20

# is_disarmed  whoever did it before arms it again, and nobody else
# disarm    `ha-manager` only queues, so it is looked for
# arm       without quorum it cannot be queued, so it is tried for a while
# armed     the manager takes it a moment later, and what comes next must not take the old word for the new one:
#           where it does not, what comes next must not begin
# ha_wait   SECONDS COMMAND…: retry until a deadline on the monotonic clock; one ha-manager call takes a second or more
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
"""All that these wait for together."""
