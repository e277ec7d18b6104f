## Define the functions that force a guest off, in or outside HA. They read $tool, $id and $sid.
##
## Arguments: none
## Exit codes: 1 HA is moving the guest or does not release it, or the guest does not stop.
##
@SERVICE_STATE@
read_ha() { @READ_HA@; }
## Sets $ha_wanted and $ha_now. Both are empty unless `qm` and `pct` would hand a stop to HA (Config.pm).
read_ha_state() {
  ha_wanted='' ha_now=''
  grep -qs "^${sid%:*}: *$id\$" /etc/pve/ha/resources.cfg || return 0
  read_ha
  ha_now=$(state)
  ha_now=${ha_now#* }
  case $ha_now in
    ignore | ignored) ha_now=''; return 0 ;;
    ## HA passes through this state when it takes a guest back, but leaves a running one in place (LRM.pm).
    request_start_balance) ! is_stopped "$id" || { echo "HA is moving $sid ($ha_now)" >&2; exit 1; } ;;
    migrate | relocate | fence | recovery) echo "HA is moving $sid ($ha_now)" >&2; exit 1 ;;
  esac
  ha_wanted=$(sed -n "/^${sid%:*}: *$id\$/,/^\$/ s/^[[:space:]]*state[[:space:]]*//p" /etc/pve/ha/resources.cfg)
  ha_wanted=${ha_wanted:-started}
}
await_ha() {
  deadline=$(($(date +%s) + @TIMEOUT_S@))
  until "$1"; do
    [ "$(date +%s)" -lt "$deadline" ] || { echo "HA has not released $sid" >&2; exit 1; }
    sleep @POLL_S@
  done
}
error_is_cleared() { read_ha && case $(state) in *error*) return 1 ;; esac; }
is_released() { manager=$(cat /etc/pve/ha/manager_status) && case $manager in *"\"$sid\""*) return 1 ;; esac; }
## HA ignores a stop request while its own shutdown is pending, and a stop or shutdown of its own that fails is an
## error. Once it has dropped the resource, it discards that result (pve-ha-manager 5.2.0, Manager.pm: manage).
release_from_ha() {
  [ -n "$ha_wanted" ] || return 0
  trap return_to_ha EXIT
  trap 'exit 1' TERM
  case $ha_now in *error*) ha-manager set "$sid" --state disabled; await_ha error_is_cleared ;; esac
  ha-manager set "$sid" --state ignored
  ## Disarmed HA drops nothing, but does not act either.
  case $ha in *"fencing disarmed"*) ;; *) await_ha is_released ;; esac
}
return_to_ha() {
  trap - EXIT
  [ -z "$ha_wanted" ] || ha-manager set "$sid" --state "$ha_wanted" || exit 1
}
pending_shutdowns() {
  grep -sE "^UPID:([^:]*:){4}@SHUTDOWN_TYPES@:$id:[^ ]* 0\$" /var/log/pve/tasks/active | cut -d' ' -f1
}
end_task() { pvesh delete "/nodes/$(echo "$1" | cut -d: -f2)/tasks/$1"; }
## A reboot task that was killed leaves its request, and the VM would start after its next stop (CLI/qm.pm: cleanup).
cancel_restart() { rm -f "/run/qemu-server/$id.reboot"; }
## These tasks hold the lock of the guest's configuration. --overrule-shutdown would not end a reboot.
end_shutdowns() {
  for upid in $(pending_shutdowns); do
    echo "stopping task $upid"
    end_task "$upid"
  done
  cancel_restart
}
## A container's reboot task survives TERM, and could begin the start in the 5 s until Proxmox VE kills it
## (pve-container 6.1.10, LXC.pm: vm_stop). The start time tells the task from a later process with its PID.
kill_task() {
  worker=$((0x$(echo "$1" | cut -d: -f3))) since=$((0x$(echo "$1" | cut -d: -f4)))
  stat=$(cat "/proc/$worker/stat" 2>/dev/null) || return 1
  [ "$(echo "${stat##*) }" | cut -d' ' -f20)" = "$since" ] && kill -s KILL -- "-$worker"
}
## Only end the task of a clean shutdown or reboot, and exit: with 0 if there was one, else with 75.
## Once the process $planned_pid is gone, a reboot is starting the guest, and is left alone.
hand_over() {
  code=75
  for upid in $(pending_shutdowns); do
    [ "$(guest_pid "$id")" = "$planned_pid" ] || break
    case $upid in
      *:vzreboot:*) kill_task "$upid" || continue ;;
      *) end_task "$upid"; cancel_restart ;;
    esac
    code=0
  done
  exit "$code"
}
## HA can begin a shutdown in the moment in which it drops the resource, so a new task earns a second attempt.
overruling() {
  end_shutdowns
  "$@" || { [ -n "$(pending_shutdowns)" ] && end_shutdowns && "$@"; }
}
force_off() {
  read_ha_state
  release_from_ha
  cancel_restart
  ## `qm stop` exits with 0 even if the process survives SIGKILL, and `pct stop` fails for a stopped container.
  is_stopped "$id" || overruling @STOP@ || :
  is_stopped "$id" || { echo "ERROR: guest $id is still running" >&2; exit 1; }
}
