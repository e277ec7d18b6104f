"""The released builders of blocking HA waits still return working commands."""

import os
import subprocess

import pytest

from bot._compat.guest_commands import ha_migrate, wait


@pytest.mark.parametrize(
    ("argv", "code"),
    [
        (ha_migrate("vm:100", "pve02", 0), 0),
        (ha_migrate("vm:100", "pve02", 0, "ct:101"), 1),
        (wait("pve02", "out", wait_s=0, sids=["vm:100"]), 0),
        (wait("pve02", "in", wait_s=0, sids=[]), 1),
    ],
)
def test_the_command_succeeds_or_times_out(tmp_path, argv, code):
    tool = tmp_path / "ha-manager"
    tool.write_text("#!/bin/sh\necho 'service vm:100 (pve02, started)'\necho 'service ct:101 (pve01, relocate)'\n")
    tool.chmod(0o755)
    env = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    done = subprocess.run(argv, env=env, check=False, capture_output=True, text=True, timeout=30)
    assert (done.returncode, done.stderr.startswith("after 0 s")) == (code, bool(code))
