"""Reading ZFS data errors: recordings of OpenZFS, and the read's script with a `zpool` that hangs."""

import os
import signal
import subprocess
from dataclasses import replace

import pytest

from bot.cluster.pve.pools import ZfsErrors
from bot.core.action import CommandResult, ParseError
from tests.support.recorded_zfs import outputs


def recorded(state):
    return outputs(f"zpool-{state}", "zpool")["pve01"]


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        *((state, ZfsErrors()) for state in ("old-features", "resilver")),
        ("repaired", ZfsErrors(devices={"old": ("/tmp/b.img",)})),
        ("data-errors", ZfsErrors(("bad",), devices={"bad": ("/tmp/c.img",)})),
        ("hung", ZfsErrors(is_hung=True)),
    ],
)
def test_permanent_errors_are_told_from_repaired_ones(state, expected):
    assert ZfsErrors.parse(recorded(state)) == expected


@pytest.mark.parametrize("counters", ["3     0     0", "0     1     0", "0     0 1.20K", "0     0    12  (repairing)"])
def test_each_counter_counts(counters):
    stdout = recorded("repaired").stdout.replace("0     0   104", counters)
    assert ZfsErrors.parse(CommandResult("pve01", 0, stdout)).devices == {"old": ("/tmp/b.img",)}


def test_errors_belong_to_their_own_pool():
    stdout = "\n".join(recorded(state).stdout for state in ("resilver", "data-errors", "repaired"))
    assert ZfsErrors.parse(CommandResult("pve01", 0, stdout)).pools == ("bad",)


@pytest.mark.parametrize(
    "change", [{"exit": 127}, {"truncated": True}, {"stdout": "what?\n"}, {"stdout": "  pool: a\n state: ONLINE\n"}]
)
def test_incomplete_answer_is_a_failed_read(change):
    with pytest.raises(ParseError):
        ZfsErrors.parse(replace(recorded("repaired"), **change))


@pytest.fixture
def read(tmp_path):
    """Run the script with a stand-in for zpool, and with a limit of `limit_s`."""
    (tmp_path / "kstat/tank").mkdir(parents=True)
    (tmp_path / "kstat/tank/state").write_text("ONLINE\n")

    def run(zpool, limit_s=5):
        (tmp_path / "zpool").write_text(f"#!/bin/sh\n{zpool}\n")
        (tmp_path / "zpool").chmod(0o755)
        script = ZfsErrors.ARGV[2].replace("/proc/spl/kstat/zfs", "kstat")
        script = script.replace("alarm 5", f"alarm {max(1, limit_s)}")
        env = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
        done = subprocess.run(
            [*ZfsErrors.ARGV[:2], script],
            cwd=tmp_path,
            env=env,
            capture_output=True,
            text=True,
            timeout=20,
            check=False,
        )
        return ZfsErrors.parse(CommandResult("pve01", done.returncode, done.stdout, done.stderr))

    return run


def test_script_passes_on_the_output_and_releases_its_lock(read, tmp_path):
    (tmp_path / "output").write_text(recorded("data-errors").stdout)
    assert [read("cat output").pools for _ in range(2)] == [("bad",)] * 2


def test_failing_zpool_is_not_healthy(read):
    with pytest.raises(ParseError):
        read("exit 1")


def test_zpool_is_not_run_without_a_pool(read, tmp_path):
    (tmp_path / "kstat/tank/state").unlink()
    assert read("touch ran") == ZfsErrors()
    assert not (tmp_path / "ran").exists()


@pytest.mark.integration
def test_zpool_that_survives_the_kill_blocks_no_read_and_is_started_once(read, tmp_path):
    """Like a process in state D, one in a session of its own outlives the signal and keeps its files open."""
    pids, zpool = tmp_path / "pids", "setsid sh -c 'echo $$ >>pids; exec sleep 60' &"
    try:
        assert [read(zpool, limit_s=0.5).is_hung for _ in range(3)] == [True] * 3
        assert len(pids.read_text().split()) == 1
    finally:
        for pid in pids.read_text().split():
            os.kill(int(pid), signal.SIGKILL)
    assert read("echo all pools are healthy") == ZfsErrors()
