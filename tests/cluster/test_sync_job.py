"""The script that runs a replication job, in a real shell."""

import os
import subprocess

import pytest

from bot.cluster.operations._sync_job import sync_job_step
from bot.cluster.pve.replication import ReplicationJob

LOCKED = "can't lock file '/var/lock/pvesr.lck' - got timeout"
NO_BASE = "No common base snapshot on volume(s) tank:vm-200-disk-0"
STAND_INS = {
    "pvesr": """echo "$*" >>calls
[ "$1" = run ] || exit 0
error=$(head -n 1 errors) && sed -i 1d errors
[ -z "$error" ] || { echo "$error" >&2; exit 255; }""",
    "cat": """printf '"200": { "node": "%s", "type": "qemu", "version": 1 }\\n' "$HOST" """,
    "sleep": "",
}


@pytest.mark.parametrize(
    ("errors", "host", "runs", "stderr"),
    [
        ([], "pve01", 1, ""),
        ([LOCKED, LOCKED], "pve01", 3, ""),
        ([LOCKED, NO_BASE], "pve01", 2, NO_BASE),
        (["guest '200' is not on local node"], "pve02", 1, ""),
        (["guest '200' is not on local node"], "pve03", 1, "guest '200' is not on local node"),
    ],
)
def test_sync_is_repeated_only_while_a_lock_is_held(tmp_path, errors, host, runs, stderr):
    for name, script in STAND_INS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "errors").write_text("\n".join(errors))
    step = sync_job_step(ReplicationJob("200-0", 200, target="pve01", source="pve02"), "200", "pve01", "")
    env = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "HOST": host}
    result = subprocess.run(step.argv, cwd=tmp_path, env=env, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr.strip()) == (int(bool(stderr)), stderr)
    assert (tmp_path / "calls").read_text().splitlines() == ["status --guest 200", *["run --id 200-0"] * runs]
