"""The scripts of `poweroff --all` and `return --all` in a real shell, on recorded output."""

import json
import os
import subprocess
from pathlib import Path

import pytest

from bot.cluster.operations.outage import scripts
from bot.core.action import NOT_YET

CEPH = Path(__file__).parents[1] / "data/ceph-18.2"
# From manager_status of pve-ha-manager 5.2.0.
MANAGER = (
    '{"disarm":{"state":"disarmed","mode":"ignore"},"timestamp":1798292234,"node_request":{"pve05":{}},'
    '"service_status":{"vm:204":{"state":"started","node":"pve05"}},"master_node":"pve04"}'
)
# Guest 2 ignores the request.
TOOL = """echo "$(basename "$0") $*" >>"$LOG"
case $1 in
  status) if [ -e "$LOG.$2" ]; then echo 'status: stopped'; else echo 'status: running'; fi ;;
  shutdown) [ "$2" != 2 ] || { echo 'VM quit/powerdown failed - got timeout' >&2; exit 255; }; : >"$LOG.$2" ;;
esac"""


def run(folder, script, *words, **programs):
    for name, text in programs.items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)
    env = {"PATH": f"{folder}:{os.environ['PATH']}", "LOG": str(folder / "log")}
    return subprocess.run(["sh", "-c", script, "name", *words], env=env, capture_output=True, text=True, check=False)


def test_guest_that_does_not_shut_down_fails_the_step_and_is_never_forced(tmp_path):
    (tmp_path / "log.4").touch()
    result = run(tmp_path, scripts.SHUT_DOWN, "qm:1:60", "qm:2:60", "pct:3:90", "qm:4:60", qm=TOOL, pct=TOOL)
    assert result.returncode == 1
    assert result.stderr == "ERROR: guest 2 did not shut down: VM quit/powerdown failed - got timeout\n"
    assert {line for line in (tmp_path / "log").read_text().splitlines() if " status " not in line} == {
        "qm shutdown 1 --timeout 60 --forceStop 0",
        "qm shutdown 2 --timeout 60 --forceStop 0",
        "pct shutdown 3 --timeout 90 --forceStop 0",
    }
    assert run(tmp_path, scripts.SHUT_DOWN, "qm:1:60", "qm:5:60").returncode == 0


@pytest.mark.parametrize(
    ("recording", "old", "new", "code"),
    [
        ("before", "", "", 0),
        ("new-manager", "", "", 0),
        ("second-osd-down", "", "", NOT_YET),
        ("before", '"active+clean"', '"stale+active+clean"', NOT_YET),
        ("before", '"pg_ready":true', '"pg_ready":false', NOT_YET),
    ],
)
def test_ceph_is_awaited_until_active_but_not_until_clean(tmp_path, recording, old, new, code):
    output = json.loads((CEPH / f"dead-node-{recording}.json").read_text())["ceph pg stat --format json"]["stdout"]
    assert run(tmp_path, scripts.CEPH_ACTIVE, ceph=f"echo '{output.replace(old, new)}'").returncode == code


@pytest.mark.parametrize(
    ("old", "new", "is_ignored", "is_armed"),
    [
        ("", "", True, False),
        ('"state":"disarmed","mode":"ignore"', '"mode":"ignore","state":"disarmed"', True, False),
        ("disarmed", "disarming", False, False),
        ("ignore", "freeze", False, False),
        ('"disarm":{"state":"disarmed","mode":"ignore"},', "", False, True),
    ],
)
def test_state_of_ha(tmp_path, old, new, is_ignored, is_armed):
    cat = f"echo '{MANAGER.replace(old, new)}'"
    passes = [run(tmp_path, line, cat=cat).returncode == 0 for line in (scripts.HA_IGNORES, scripts.HA_ARMED)]
    assert passes == [is_ignored, is_armed]
