## Run a replication job now, or wait until the scheduler has run it.
##
## Arguments: JOB TARGET
## Exit codes: 0 the job has synced; 1 it failed, or a lock stayed held while no job ran; otherwise pvesr's.
##
set -eu
job=$1 target=$2 id=${1%-*} deadline=$(($(date +%s) + @LOCK_WAIT_S@)) named=""
@LOCATE_GUEST@
## The columns are JobID, Enabled, Target, LastSync, NextSync, Duration, FailCount and State (CLI/pvesr.pm).
last_sync() { printf '%s\n' "$jobs" | sed -n "s|^$job  *Yes  *local/$target  *\([0-9][^ ]*\) .* 0 OK\$|\1|p"; }
## `pvesr status` reverses the job of a recovered guest, which `pvesr run` does not (pve-guest-common 6.0.2,
## ReplicationState.pm: job_status).
jobs=$(pvesr status --guest "$id")
before=$(last_sync)
fail() { printf '%s\n' "$output" >&2; exit 1; }
## The scheduler holds one lock until it has run all due jobs (pve-manager 9.2.11, API2/Replication.pm: run_jobs).
until output=$(@COMMAND@ 2>&1); do
  [ "$(locate)" != "$target" ] || { echo "guest $id has migrated to $target, which synced it"; exit 0; }
  case $output in *"can't lock file"*) ;; *) fail ;; esac
  jobs=$(pvesr status) || jobs=""
  case $(last_sync) in "" | "$before") ;; *) echo "the scheduler has synced job $job"; exit 0 ;; esac
  running=$(printf '%s\n' "$jobs" | sed -n 's/^\([0-9]*-[0-9]*\) .* SYNCING$/\1/p' | sed -n 1p)
  if [ -n "$running" ]; then
    [ "$running" = "$named" ] || echo "waiting for replication job $running, which is running"
    named=$running deadline=$(($(date +%s) + @LOCK_WAIT_S@))
  else
    [ "$(date +%s)" -lt "$deadline" ] || fail
  fi
  sleep @POLL_INTERVAL_S@
done
