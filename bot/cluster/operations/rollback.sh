## Roll a guest back to a snapshot, and leave it running if it ran.
##
## Arguments: TOOL VMID SNAPSHOT STATUS_BEFORE STATUS_AFTER LOCK_FILE [SID REQUESTED_STATE [ram]]
##   A status is "running" or "stopped". SID is given if HA has to stop the guest or take it over afterwards.
## Exit codes: 0 rolled back, even if the guest then failed to start; otherwise the last line says what was done.
##
set -eu
tool=$1 id=$2 name=$3 before=$4 after=$5 lock_file=$6 sid=${7:-} requested=${8:-} ram=${9:-}
@IS_STOPPED@
@SERVICE_STATE@
fail() { echo "ERROR: $*" >&2; exit 1; }
status=running
! is_stopped "$id" || status=stopped
[ "$status" = "$before" ] || fail "guest $id is now $status. Nothing was changed"
## A pending shutdown holds this lock. HA's stop would fail on it, and put the resource into `error`.
[ ! -e "$lock_file" ] || flock -w @LOCK_WAIT_S@ "$lock_file" true || fail "another task is using guest $id. Nothing was changed"
option() { sed -s '/^\[/,$d' /etc/pve/local/*/"$id.conf" | sed -n "s/^$1: *//p"; }
[ -z "$(option lock)" ] || fail "guest $id is now locked. Nothing was changed"

## await_ha STATE: "ignored" shows at once, so for that state the manager itself must have dropped the resource.
await_ha() {
  deadline=$(($(date +%s) + @HA_WAIT_S@))
  while :; do
    @READ_HA@
    case $(state) in
      *" error") fail "HA could not stop $sid. It was not rolled back" ;;
      *" stopped") [ "$1" != stopped ] || return 0 ;;
      *" ignored") ! manager=$(cat /etc/pve/ha/manager_status) || case $manager in *"\"$sid\""*) ;; *) return 0 ;; esac ;;
    esac
    [ "$(date +%s)" -lt "$deadline" ] || fail "HA has not set $sid to $1. It was not rolled back"
    sleep 1
  done
}
## If the VM starts before qmeventd's cleanup of its old process, that holds its lock for 30 s.
await_cleanup() { for _ in $(seq 40); do pgrep -f "qm cleanup $id " >/dev/null || break; sleep 0.5; done; }
## With the lock `rollback`, only some disks may be rolled back, so the guest must not start. Another lock, as of a
## backup that began meanwhile, makes a start fail for as long as it lasts.
resume() {
  for _ in $(seq @OTHER_LOCK_WAIT_S@); do
    case $goal:$(option lock) in stopped:* | *: | *:rollback) break ;; *) sleep 1 ;; esac
  done
  [ -z "$(option lock)" ] || goal=stopped
  if [ -n "$sid" ]; then
    case $goal:$requested in running:*) requested=started ;; *:disabled) ;; *) requested=stopped ;; esac
    ha-manager set "$sid" --state "$requested"
  elif [ "$goal" = running ] && is_stopped "$id"; then
    await_cleanup
    @OWN_SCOPE@ "$tool" start "$id" >"$log" 2>&1 || :
    cat "$log"
  fi
  rm -f "$log"
}
goal=$before log=$(mktemp)
trap resume EXIT
trap 'exit 1' TERM

## The rollback stops the guest without telling HA, which would start it again, or try to while it is locked.
if [ -n "$sid" ] && [ "$before" = running ]; then
  ha-manager crm-command stop "$sid" 0
  await_ha stopped
## The last check of the disks counts only once the guest no longer writes to them.
elif [ "$before" = running ]; then
  "$tool" stop "$id" || fail "guest $id could not be stopped. It was not rolled back"
  await_cleanup
fi
## A snapshot with RAM starts the VM, and HA would stop it again while it loads.
if [ -n "$ram" ]; then
  ha-manager set "$sid" --state ignored
  await_ha ignored
fi

last_task() { grep -s -m 1 "rollback:$id:" /var/log/pve/tasks/active | cut -d' ' -f1; }
earlier_task=$(last_task) generation=$(option vmgenid) attempt=1
## Minutes may have passed since the guard. On a pool that has filled meanwhile, the rollback would delete the disk.
check_disks() {
  volumes=$(@READ_VOLUMES@ "$id" "$name") || fail "cannot check the disks of guest $id. It was not rolled back"
  fault=$(printf '%s\n' "$volumes" | grep -E -m 1 "@FATAL_FAULTS@" | cut -f5)
  [ -z "$fault" ] || fail "$fault can no longer be rolled back safely. The disks of guest $id are unchanged"
}
## A replication job holds the migration lock. The rollback gives up on it after 10 s, before it has done anything.
until check_disks && @OWN_SCOPE@ @COMMAND@ >"$log" 2>&1; do
  ## The new generation ID is written once the disks are rolled back, and before the VM starts from its saved RAM.
  ## Proxmox VE tries that start even if the plan knows that it must fail.
  [ "$after" = running ] || [ "$(option vmgenid)" = "$generation" ] || break
  cat "$log"
  [ "$(option vmgenid)" = "$generation" ] ||
    fail "the disks of guest $id are rolled back, but its RAM was not loaded: $(grep . "$log" | tail -n 1)"
  grep -q "can't lock file '[^']*/pve-migrate-" "$log" || attempt=@LOCK_ATTEMPTS@
  [ "$attempt" -lt @LOCK_ATTEMPTS@ ] || fail "the rollback of guest $id failed: $(grep . "$log" | tail -n 1)"
  attempt=$((attempt + 1))
done
cat "$log"
[ "$(last_task)" != "$earlier_task" ] || fail "Proxmox VE has no rollback task for guest $id"
goal=$after
