## Report on one vzdump task. With "stop", which the bot adds only after a person pressed Stop, also end it.
##
## Arguments: UPID [stop]
## Output: while it runs, its guest and last log line; afterwards, the outcome of each guest and of the task.
## Exit codes: 75 it is running; 0 it has ended well; 1 it has ended otherwise.
##
set -u
upid=$1 wanted=${2:-}
IFS=: read -r _ node pid since at _ <<END
$upid
END
pid=$((0x$pid))
log=@TASKS_DIR@/${at#???????}/$upid
## The start time tells the task from a later process with its PID.
is_running() {
  stat=$(cat "/proc/$pid/stat" 2>/dev/null) || return 1
  stat=${stat##*) }
  [ "${stat%% *}" != Z ] && [ "$(echo "$stat" | cut -d' ' -f20)" = "$((0x$since))" ]
}
## Proxmox VE's own stop sends TERM, and KILL 5 s later. But vzdump takes an interrupted command for the failure of
## one guest and goes on to the next, which KILL would leave locked or frozen. So each guest gets one TERM, once
## vzdump is ready to clean up after it, and KILL is kept for a task that ignores this.
interrupt() {
  sent=@RUN_DIR@/stop-$pid-$at-$(grep -ac '^INFO: backup mode: ' "$log")
  if mkdir "$sent" 2>/dev/null; then
    kill -s TERM -- "-$pid"
  elif [ "$(($(date +%s) - $(stat -c %Y "$sent")))" -ge @KILL_AFTER_S@ ]; then
    pvesh delete "/nodes/$node/tasks/$upid"
    return 1
  fi
}
if [ "$wanted" = stop ]; then
  mkdir -p @RUN_DIR@
  for _ in $(seq 25); do
    is_running && interrupt || break
    sleep 0.2
  done
fi
if is_running; then
  guest=$(sed -n 's/^INFO: Starting Backup of VM \([0-9]*\).*/\1/p' "$log" | tail -n 1)
  ## A backup can go on for hours after a failed thaw.
  thaw=$(grep -aE -m 1 '^ERROR: .*fsfreeze-thaw.* timeout' "$log" | cut -c 1-120)
  echo "${thaw:+$thaw; }${guest:+$guest: }$(tail -n 1 "$log" | sed 's/^INFO: *//' | cut -c 1-160)"
  exit 75
fi
## vzdump's parent process writes the last line.
tail -n 1 "$log" | grep -aq '^TASK ' || sleep 1
perl -e '@SUMMARY@' "$log"
tail -n 1 "$log" | grep -aqE '^TASK (OK|WARNINGS)' && exit 0
tail -n 1 "$log" | grep -aq '^TASK ' || echo "ERROR: the task ended without a result"
exit 1
