## Start vzdump outside the step's unit, and print its task once that has the node's backup lock.
## Follows pve-manager 9.2.11, API2/VZDump.pm, and pve-common 9.2.1, RESTEnvironment.pm: fork_worker.
##
## Arguments: VZDUMP_ARGUMENT...
## Output: vzdump's, and "started task UPID".
## Exit codes: 0 the task has begun its job, and may have ended; 1 it has not, and will not.
##
set -u
tasks=@TASKS_DIR@
list_tasks() { grep -ao '^UPID:[^ ]*:vzdump:[0-9]*:root@pam:' "$tasks/active" 2>/dev/null; }
## The notes in the job's command line tell it from a scheduled one that starts at the same moment.
find_task() {
  for upid in $(list_tasks); do
    case $earlier in *"$upid"*) continue ;; esac
    if grep -aqs '^INFO: starting new backup job: .*@MARKER@' "$tasks"/?/"$upid"; then
      echo "started task $upid"
      exit 0
    fi
  done
}
earlier=$(list_tasks)
@OWN_SCOPE@ vzdump "$@" &
client=$!
deadline=$(($(date +%s) + @START_S@))
while kill -0 "$client" 2>/dev/null; do
  find_task
  if [ "$(date +%s)" -ge "$deadline" ]; then
    ## vzdump passes the signal on to its task. Otherwise that could still begin, and nobody would follow it.
    kill "$client"
    echo "ERROR: the backup did not begin within @START_S@ s" >&2
    exit 1
  fi
  sleep 0.2
done
find_task
## For guests of another node, vzdump prints nothing and exits with 0.
if wait "$client"; then echo "ERROR: vzdump started no task" >&2; fi
exit 1
