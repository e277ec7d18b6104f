"""The script that runs a replication job, in a real shell."""

import pytest

from bot.cluster.operations.sync_job import sync_job_step
from bot.cluster.pve.storage.replication import ReplicationJob
from tests.support.script_sandbox import Sandbox

LOCKED = "can't lock file '/var/lock/pvesr.lck' - got timeout"
NO_BASE = "No common base snapshot on volume(s) tank:vm-200-disk-0"
# Each attempt takes a minute. `pvesr status` prints the file status.N from attempt N on.
STAND_INS = {
    "pvesr": """attempt=$(grep -c 'pvesr run' calls)
[ ! -e "status.$attempt" ] || cp "status.$attempt" status
[ "$1" = run ] || exec cat status
error=$(sed -n "${attempt}p" errors)
[ -z "$error" ] || { echo "$error" >&2; exit 255; }""",
    "date": "echo $(($(grep -c 'pvesr run' calls) * 60))",
    "sleep": "",
}
EARLIER = "2027-01-15_12:00:01"
LATER = "2027-01-15_12:30:01"


def row(job, state="OK", last_sync="-", failures=0):
    """Format a line of `pvesr status` (pve-manager 9.2.11, CLI/pvesr.pm: print_job_status)."""
    return f"{job:10} {'Yes':10} {'local/pve02':20} {last_sync:>20} {'pending':>20} {'2.5':>10} {failures:10} {state}\n"


def sync(tmp_path, errors, tables, host="pve01"):
    """Return the script's result and its number of attempts."""
    files = {f"/status.{attempt}": table for attempt, table in tables.items()}
    files["/errors"] = "\n".join(errors)
    files["/etc/pve/.vmlist"] = f'"200": {{ "node": "{host}", "type": "qemu", "version": 1 }}\n'
    sandbox = Sandbox(tmp_path, files, STAND_INS)
    step = sync_job_step(ReplicationJob("200-0", 200, target="pve01", source="pve02"), "200", "pve01", "")
    result = sandbox.run(step.argv)
    calls = [call for call in sandbox.calls if call.startswith("pvesr")]
    assert calls[0] == "pvesr status --guest 200"  # which reverses the job
    return result, calls.count("pvesr run --id 200-0")


@pytest.mark.parametrize(
    ("errors", "host", "runs", "stderr"),
    [
        ([], "pve01", 1, ""),
        ([LOCKED, LOCKED], "pve01", 3, ""),
        ([LOCKED] * 30, "pve01", 10, LOCKED),
        ([LOCKED, NO_BASE], "pve01", 2, NO_BASE),
        (["guest '200' is not on local node"], "pve02", 1, ""),
        (["guest '200' is not on local node"], "pve03", 1, "guest '200' is not on local node"),
    ],
)
def test_sync_is_repeated_only_while_a_lock_is_held(tmp_path, errors, host, runs, stderr):
    result, attempts = sync(tmp_path, errors, {0: row("200-0")}, host)
    assert (result.exit, result.stderr.strip(), attempts) == (int(bool(stderr)), stderr, runs)


def test_wait_lasts_while_jobs_run_and_names_each_once(tmp_path):
    result, attempts = sync(tmp_path, [LOCKED] * 30, {0: row("100-0", "SYNCING"), 15: row("200-0", "SYNCING")})
    assert (result.exit, attempts) == (0, 31)
    assert result.stdout.splitlines() == [
        f"waiting for replication job {job}, which is running" for job in ("100-0", "200-0")
    ]


@pytest.mark.parametrize(
    ("before", "after", "is_accepted"),
    [
        (row("200-0", "SYNCING", failures=3), row("200-0", last_sync=LATER), True),
        (row("200-0", last_sync=EARLIER), row("200-0", last_sync=LATER), True),
        (row("200-0", last_sync=EARLIER), row("200-0", last_sync=EARLIER), False),
        (row("200-0"), row("200-0", "SYNCING", LATER), False),
        (row("200-0"), row("200-0", NO_BASE, LATER, failures=1), False),
        (row("200-0"), row("1200-0", last_sync=LATER), False),
    ],
)
def test_only_a_sync_that_the_scheduler_completes_meanwhile_is_accepted(tmp_path, before, after, is_accepted):
    result, attempts = sync(tmp_path, [LOCKED] * 3 + [NO_BASE], {0: before, 2: after + row("300-0", "SYNCING")})
    assert (result.exit, attempts) == ((0, 2) if is_accepted else (1, 4))
