"""The step that runs a replication job now, and ends with it."""

from __future__ import annotations

from bot.cluster.operations.evacuate.scripts import LOCATE_GUEST, POLL_INTERVAL_S
from bot.cluster.pve.replication import ReplicationJob
from bot.core.action import Step
from bot.core.i18n import Text
from bot.core.names import NodeName

SYNC_NAME = "sync-job"
_LOCK_WAIT_S = 600  # the cluster's other changes wait meanwhile
_OVERDUE_S = 3600
_COMMAND = 'pvesr run --id "$job"'
# `pvesr status` reverses the job of a recovered guest, which `pvesr run` does not. The scheduler holds a lock while it
# runs any job (pve-manager 9.2.11, API2/Replication.pm; pve-guest-common 6.0.2, ReplicationState.pm: job_status).
_SYNC = f"""set -eu
job=$1 target=$2 id=${{1%-*}} deadline=$(($(date +%s) + {_LOCK_WAIT_S}))
{LOCATE_GUEST}
pvesr status --guest "$id" >/dev/null
until output=$({_COMMAND} 2>&1); do
  [ "$(locate)" != "$target" ] || {{ echo "guest $id has migrated to $target, which synced it"; exit 0; }}
  case $output in *"can't lock file"*) ;; *) deadline=0 ;; esac
  [ "$(date +%s)" -lt "$deadline" ] || {{ printf '%s\\n' "$output" >&2; exit 1; }}
  sleep {POLL_INTERVAL_S}
done
"""


def sync_job_step(job: ReplicationJob, label: str, source: NodeName, guard: str) -> Step:
    """Build the step for the guest's node. A sync that exceeds the time limit is only reported as overdue."""
    target = job.target_from(source)
    return Step(
        source,
        _TITLE.format(guest=label, target=target, job=job.id),
        ("sh", "-c", _SYNC, SYNC_NAME, job.id, target),
        guard,
        timeout_s=_OVERDUE_S,
        key_commands=(_COMMAND,),
        kill_on_timeout=False,
    )


_TITLE = Text("Replicate {guest} to {target} (job {job})")
