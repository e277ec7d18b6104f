"""Build the step that restores a backup, and its guard lines."""

import shlex

from bot.cluster.changes.guards import require_output
from bot.cluster.operations.restore.isolation import DISK_OPTION, SHARED_OPTION
from bot.cluster.pve.vzdump_jobs import USERS_FILE
from bot.core.action import Step
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.preconditions import precondition
from bot.core.probe_arguments import RESTORE_STOPPED_MARK, STOP
from bot.core.script_files import load_script
from bot.core.step_intents import RestoreGuest
from bot.core.step_ticket import NODE_RUNTIME_DIR, TICKET_VARIABLE

SCRIPT_NAME = "restore-guest"
COPY, RETURN = "copy", "return"
NOTES_HEADING = "Left out of this copy by pve-cluster-bot:"
_OVERDUE_S = 12 * 3600

PERL_SCRIPT = load_script(
    __name__,
    "restore.pl",
    SHARED_OPTION=SHARED_OPTION,
    DISK_OPTION=DISK_OPTION,
    NOTES_HEADING=NOTES_HEADING,
    STOPPED_MARK=RESTORE_STOPPED_MARK,
    PROGRESS_S=5,
    SIGNAL_AGAIN_S=15,
)
SCRIPT = load_script(
    __name__,
    "restore.sh",
    STOP=STOP,
    RUNTIME_DIR=NODE_RUNTIME_DIR,
    TICKET_VARIABLE=TICKET_VARIABLE,
    RESTORE=PERL_SCRIPT,
)


def restore_step(
    node: NodeName, *, kind: str, archive: str, vmid: int, storage: str, is_copy: bool, guard: str
) -> Step:
    """Restore the volume `archive` as a stopped guest. `guard` has to include `require_unused_vmid`.

    A copy loses what `list_losses` says, and gets those lines in its notes. The guest has the lock "create" until it
    is complete. After a failure, it exists only if the step could not remove all that it had created.
    """
    call = (SCRIPT_NAME, kind, str(vmid), archive, storage, COPY if is_copy else RETURN)
    return Step(
        node,
        _TITLE.format(archive=archive, id=str(vmid), storage=storage),
        ("sh", "-c", SCRIPT, *call),
        guard,
        timeout_s=_OVERDUE_S,
        key_commands=(shlex.join(call),),  # it runs none of Proxmox's commands, but their API method
        kill_on_timeout=False,
        declares=RestoreGuest(vmid, is_copy=is_copy),
    )


def require_unused_vmid(vmid: int, *, is_copy: bool) -> tuple[str, ...]:
    """Require that no guest has the VMID, and that nothing would start, replicate or delegate a new one."""
    name = str(vmid)
    lines = [
        precondition(
            _UNUSED.format(id=name),
            "guests=$(cat /etc/pve/.vmlist)",
            require_output(f"guests with VMID {vmid}", f"""echo "$guests" | grep -c '"{vmid}" *:' || true""", 0),
        ),
        _require_no_line("HA resources", vmid, "/etc/pve/ha/resources.cfg", f"^(vm|ct): *{vmid} *$", _NOT_IN_HA),
        require_output(f"active replication jobs with VMID {vmid}", _count_jobs(vmid), 0, _NO_JOB.format(id=name)),
    ]
    if is_copy:  # a pool's line is pool:NAME:COMMENT:VMIDS:STORAGES: (AccessControl.pm)
        lines.append(_require_no_line("pools", vmid, USERS_FILE, f"^pool:[^:]*:[^:]*:([^:]*,)?{vmid}[,:]", _NO_POOL))
    return tuple(lines)


def _count_jobs(vmid: int) -> str:
    # A job that is marked for removal runs even if it is disabled (pve-guest-common 6.0.16, ReplicationState.pm).
    is_active = r"(!/[ \t]disable( 1)?(\n|$)/ || /[ \t]remove_job /)"
    count = f"/(^|\\n)local: *{vmid}-/ && {is_active} {{ n++ }} END {{ print n + 0 }}"
    return f"cat /etc/pve/replication.cfg 2>/dev/null | awk -v RS= '{count}'"


def _require_no_line(what: str, vmid: int, path: str, pattern: str, words: Text) -> str:
    count = f"cat {path} 2>/dev/null | grep -cE '{pattern}' || true"
    return require_output(f"{what} with VMID {vmid}", count, 0, words.format(id=str(vmid)))


_TITLE = Text("Restore {archive} as guest {id} on {storage}")
_UNUSED = Text("VMID {id} is unused")
_NOT_IN_HA = Text("no HA resource has VMID {id}")
_NO_JOB = Text("no active replication job has VMID {id}")
_NO_POOL = Text("no pool has VMID {id}")
