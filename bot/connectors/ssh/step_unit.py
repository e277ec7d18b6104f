"""Commands that run a step at most once, as a transient systemd unit that first spends its ticket.

The node's state directory holds `ID.guard` (precondition script), `ID.run` (command), `ID.spent` (ticket marker),
`ID.out` and `ID.err` (output) and `ID.result` (exit status). The bot removes only old output (docs/approvals.md).
"""

import re
import shlex

from bot.core.action import CommandResult, ParseError
from bot.core.script_files import load_script
from bot.core.step_ticket import (
    NODE_RUNTIME_DIR,
    NODE_STATE_DIR,
    TICKET_VARIABLE,
    TOO_LATE,
    StepStatus,
    StepTicket,
    unit_name,
)

SECRETS_DIR = NODE_RUNTIME_DIR
LIVE_OUTPUT_BYTES = 32_768  # per stream
FINAL_OUTPUT_BYTES = 262_144
_OUTPUT_KEPT_DAYS = 90
_REVOKED = "the step was revoked, or the node has rebooted"
_GUARD_TIMEOUT_S = 120
_ACTIVE = frozenset({"active", "activating", "deactivating", "reloading"})
_ENOENT = "No such file or directory"
_EEXIST = "File exists"

_START_SCRIPT = load_script(
    __name__,
    "start_step.sh",
    NODE_STATE_DIR=NODE_STATE_DIR,
    SECRETS_DIR=SECRETS_DIR,
    OUTPUT_KEPT_MIN=_OUTPUT_KEPT_DAYS * 24 * 60,
)
# Query the unit first: if it has ended, its result is already written. Stdout is indented so it cannot forge a marker.
# An empty result file, left by a power cut or being written by an older bot's unit, counts as no result.
# While the step runs, the script waits up to $2 seconds for its result, so that the bot learns of it at once.
_STATUS_SCRIPT = f"""set -u
cat /proc/sys/kernel/random/boot_id
unit=$(systemctl show --property=ActiveState --property=Job "pve-cluster-bot-$1.service" | tr '\\n' ' ')
printf '%s\\n' "$unit"
[ "$2" -eq 0 ] || case $unit in *=activating*)
  timeout "$2" sh -c "until [ -s '{NODE_STATE_DIR}/$1.result' ]; do sleep 0.05; done" ;;
esac
stat -c %F "{NODE_STATE_DIR}/$1.spent" 2>&1
most={LIVE_OUTPUT_BYTES}
if result=$(cat "{NODE_STATE_DIR}/$1.result" 2>&1) && [ -n "$result" ]; then most={FINAL_OUTPUT_BYTES}; fi
printf '%s\\n' "$result"
printf '%s\\n' --out
tail -c "$most" "{NODE_STATE_DIR}/$1.out" 2>/dev/null | sed 's/^/ /'
printf '%s\\n' '' --err
tail -c "$most" "{NODE_STATE_DIR}/$1.err" 2>/dev/null
true
"""
# On a full or read-only disk, a marker in memory revokes the ticket. This script writes it and then looks for ID.spent,
# and the unit does the reverse, so at least one of them sees the other. A reboot loses it, but changes the boot ID.
_REVOKE_SCRIPT = f"""umask 077
spent="{NODE_STATE_DIR}/$1.spent"
is_unspent() {{ stat "$spent" 2>&1 | grep -q '{_ENOENT}$'; }}
if mkdir -p {NODE_STATE_DIR} && mkdir "$spent"; then
  sync {NODE_STATE_DIR}
else
  is_unspent && mkdir -p "{SECRETS_DIR}/$1.revoked" && is_unspent
fi
status=$?
rm -f "{SECRETS_DIR}/$1.in"
exit $status
"""


def start_command(ticket: StepTicket) -> tuple[tuple[str, ...], bytes]:
    """Return the command that starts a step, and its stdin: the guard, the step's command and the secret."""
    guard = ticket.guard.encode()
    command = f"exec {shlex.join(ticket.argv)}\n".encode()
    secret = ticket.secret.reveal().encode() if ticket.secret else b""
    sizes = (str(len(part)) for part in (guard, command, secret))
    argv = ("sh", "-c", _START_SCRIPT, "sh", ticket.id, *sizes, *_systemd_run_argv(ticket))
    return argv, guard + command + secret


def status_command(ticket: StepTicket, wait_s: int) -> tuple[str, ...]:
    return ("sh", "-c", _STATUS_SCRIPT, "sh", ticket.id, str(wait_s))


def revoke_command(ticket: StepTicket) -> tuple[str, ...]:
    return ("sh", "-c", _REVOKE_SCRIPT, "sh", ticket.id)


def parse_status(output: CommandResult) -> StepStatus:
    """Parse a status, or raise `ParseError` if it is inconclusive. Only ENOENT proves that a ticket is unspent."""
    head, _, rest = output.stdout.partition("\n--out\n")
    lines = head.split("\n")
    if output.exit != 0 or len(lines) != 4 or not rest:
        raise ParseError(f"exit {output.exit}: {(output.stderr or output.stdout).strip()[:200]!r}")
    boot_id, unit, spent, result = lines
    is_spent = _exists(spent, "directory")
    is_active = _is_active(unit)
    result = _parse_result(result)

    indented, _, stderr = rest.partition("\n--err\n")
    stdout = "\n".join(line[1:] for line in indented.split("\n"))
    limit = FINAL_OUTPUT_BYTES if result else LIVE_OUTPUT_BYTES
    stdout = _drop_partial_line(stdout, limit)
    stderr = _drop_partial_line(stderr, limit)
    return StepStatus(boot_id, is_spent, is_active, result, stdout, stderr)


def _drop_partial_line(text: str, limit: int) -> str:
    """Drop the first line of truncated output, because redaction would miss half a secret."""
    is_cut = len(text.encode(errors="surrogateescape")) >= limit
    return text.partition("\n")[2] if is_cut and "\n" in text else text


def parse_revocation(output: CommandResult) -> bool:
    """Return whether this command revoked the ticket. Raise `ParseError` if that is uncertain."""
    if output.exit == 0:
        return True
    if _EEXIST in output.stderr:
        return False
    raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")


def _systemd_run_argv(ticket: StepTicket) -> tuple[str, ...]:
    options = []
    for setting in _properties(ticket):
        options += ["-p", setting]
    unit = ("systemd-run", "--quiet", "--no-block", f"--unit={unit_name(ticket.id)}", *options)
    # Run a file instead of the argv. daemon-reload rereads the transient unit file, and systemd 252 does not restore
    # escaped characters ($ ; " and newlines) correctly. For the same reason, the properties avoid escapes.
    return (*unit, "--", "/bin/sh", f"{NODE_STATE_DIR}/{ticket.id}.run")


def _properties(ticket: StepTicket) -> tuple[str, ...]:
    base = f"{NODE_STATE_DIR}/{ticket.id}"
    secret = f"{SECRETS_DIR}/{ticket.id}.in"
    # Not %%s: a property of systemd-run has no specifiers.
    in_time = f"[ $(date +%s) -le {ticket.not_after_s} ] || {{ echo {TOO_LATE} >&2; exit 1; }}"
    if ticket.kill_on_timeout:
        limits = [f"TimeoutStartSec={ticket.timeout_s}"]
        # A guard that hangs must end first: systemd's own timeout would not prove that the command never started.
        guard_timeout_s = min(_GUARD_TIMEOUT_S, 0.9 * ticket.timeout_s)
    else:
        # By default systemd also stops a unit when the kernel kills one of its processes (systemd.service(5)).
        limits = ["TimeoutStartSec=infinity", "OOMPolicy=continue"]
        guard_timeout_s = ticket.timeout_s
    return (
        "Type=oneshot",
        "CollectMode=inactive-or-failed",
        f"StandardInput=file:{secret}" if ticket.secret else "StandardInput=null",
        f"StandardOutput=append:{base}.out",
        f"StandardError=append:{base}.err",
        f"Environment=HOME=/root LC_ALL=C {TICKET_VARIABLE}={ticket.id}",
        *limits,
        # Atomic: a second start can never run. As a condition, its failure is told apart from a guard's refusal.
        f"ExecCondition=/usr/bin/mkdir {base}.spent",
        f"ExecStartPre=/usr/bin/sync {NODE_STATE_DIR}",  # the spent marker must survive a power cut
        f"ExecStartPre=/bin/sh -c '{in_time}'",
        f"ExecStartPre=/bin/sh -c '{_revocation_check(ticket)}'",
        f"ExecStartPre=/usr/bin/timeout --verbose {guard_timeout_s:g} /bin/sh {base}.guard",
        f"ExecStopPost=-/bin/sh {NODE_STATE_DIR}/ended {ticket.id}",  # reads $SERVICE_RESULT, see systemd.exec(5)
    )


def _revocation_check(ticket: StepTicket) -> str:
    boot_id = re.sub(r"[^0-9A-Za-z-]", "_", ticket.boot_id)  # a node's output, in a property that allows no quoting
    same_boot = f" && grep -qxF -e {boot_id} /proc/sys/kernel/random/boot_id" if boot_id else ""
    return f"[ ! -e {SECRETS_DIR}/{ticket.id}.revoked ]{same_boot} || {{ echo {_REVOKED} >&2; exit 1; }}"


def _exists(text: str, kind: str) -> bool:
    if text == kind:
        return True
    if text.endswith(_ENOENT):
        return False
    raise ParseError(f"cannot determine whether the ticket was used: {text[:200]!r}")


def _is_active(text: str) -> bool:
    fields = dict(word.partition("=")[::2] for word in text.split())
    if "ActiveState" not in fields:
        raise ParseError(f"cannot determine whether the unit is running: {text[:200]!r}")
    return fields.get("ActiveState") in _ACTIVE or bool(fields.get("Job"))


def _parse_result(text: str) -> str:
    if text.endswith(_ENOENT):
        return ""
    return text.strip()
