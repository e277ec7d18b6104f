## Functions that disarm and rearm HA. The script that includes them defines `say`.
##
## Arguments: none, except for ha_wait.
## Exit codes: `disarm`, `arm` and `ha_wait` return 1 if they time out.
##
## Callers ask this first: if HA was already disarmed, the step must not rearm it.
is_disarmed() { ha-manager status | grep -q '^fencing disarmed'; }
## ha_wait SECONDS COMMAND...: retry on the monotonic clock, because one ha-manager call takes a second or more.
ha_wait() {
  read -r ha_now _ </proc/uptime
  ha_deadline=$((${ha_now%.*} + $1))
  shift
  until "$@"; do
    read -r ha_now _ </proc/uptime
    [ "${ha_now%.*}" -lt "$ha_deadline" ] || return 1
    sleep 1
  done
}
## Poll for the result, because ha-manager only queues the command.
disarm() {
  ha-manager crm-command disarm-ha freeze
  ha_wait @HA_S@ is_disarmed && return 0
  say "HA is not disarmed after @HA_S@ s" >&2
  return 1
}
## Retry, because queuing fails without quorum.
arm() {
  ha_wait @ARM_S@ ha-manager crm-command arm-ha && say "HA is told to arm again" && return 0
  say "HA @DISARMED@: ha-manager crm-command arm-ha" >&2
  return 1
}
