"""The real scripts that arm, fire and watch the reboot timer. PATH holds only stubs of systemd and file tools."""

import re
import shutil
import subprocess

import pytest

from bot.cluster.host.boot_state import BOOT_ID, NEW_INTERFACES, SCHEDULED_SHUTDOWN, UPTIME, BootState
from bot.cluster.operations.reboot import boot
from bot.cluster.pveceph import shutdown
from bot.cluster.pveceph.steps import stop_order
from bot.core.action import NOT_QUERIED, NOT_YET, CommandResult, PerNode
from bot.core.step_ticket import NODE_STATE_DIR
from tests.actions.reboot.node_harness import NODE, Cluster, summarize

STEP = f"{NODE_STATE_DIR}/r-3"
STUBS = {
    "systemctl": '[ "$1" != is-system-running ] || exec cat state\necho "$*" >>calls\n. ./on-reboot',
    "systemd-run": 'while [ "$1" != /bin/sh ]; do shift; done; echo "$*" >timer',
    "sleep": "echo 9000.0 >proc/uptime",
    "sync": ":",
}


class Host:
    """A directory that stands in for the node's root."""

    def __init__(self, root, steps):
        self.root, (self.arm, self.wait) = root, steps
        for name, script in STUBS.items():
            self.stub(name, script)
        for name in ("sh", "cat", "cut", "grep", "head", "mkdir", "mv", "sed", "tail"):
            (root / "bin" / name).symlink_to(shutil.which(name))
        (root / "run/pve-cluster-bot").mkdir(parents=True)
        for path, text in {
            BOOT_ID: self.wait.argv[-2],
            UPTIME: "100.25 7.00",
            "/proc/sys/kernel/osrelease": "6.14",
            "/proc/self/cgroup": "0::/system.slice/pve-cluster-bot-r-3.service",
            f"{STEP}.guard": "true",
            f"{STEP}.result": "success exited 0",
            "state": "running",
            "on-reboot": "",
            "calls": "",
        }.items():
            self.write(path, text)

    def write(self, path, text):
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text and f"{text}\n")
        return file

    def stub(self, name, script):
        self.write(f"bin/{name}", f"#!/bin/sh\n{script}").chmod(0o700)

    def run(self, argv):
        argv = [re.sub(r"(?<![\w/])/(?=(proc|run|var|etc)/)", "./", word) for word in argv]
        env = {"PATH": str(self.root / "bin")}
        ran = subprocess.run(argv, cwd=self.root, env=env, capture_output=True, text=True, check=False, timeout=30)
        return CommandResult(NODE, ran.returncode, ran.stdout.replace("==> ./", "==> /"), ran.stderr)

    def fire(self):
        """Run the timer's command, and return all calls of systemctl so far."""
        self.run(("sh", "timer"))
        return (self.root / "calls").read_text().splitlines()

    def probe(self):
        return summarize(self.run(self.wait.argv))

    def state(self):
        return BootState.parse(self.run(BootState.ARGV))


@pytest.fixture(scope="module")
def steps():
    return boot.reboot_steps(NODE, Cluster().facts())


@pytest.fixture
def host(tmp_path, steps):
    host = Host(tmp_path, steps)
    assert summarize(host.run(host.arm.argv)) == (0, host.arm.marker)
    return host


def test_the_timer_reboots_once(host):
    assert host.probe() == (NOT_YET, boot.ARMED)
    assert summarize(host.run(host.arm.argv)) == (1, "a reboot is already pending")
    assert host.fire() == ["reboot"]
    assert host.fire() == ["reboot"]
    assert host.probe() == (NOT_YET, boot.REQUESTED)
    assert host.state().is_rebooting


def test_the_timer_waits_for_the_result_of_its_step(host):
    host.write(f"{STEP}.result", "")
    host.stub("sleep", f"echo result >>calls; echo success exited 0 >.{STEP}.result")
    host.stub("sync", "echo sync >>calls")
    assert host.fire() == ["result", "sync", "reboot"]


@pytest.mark.parametrize(
    ("path", "text", "cause"),
    [
        (f"{STEP}.guard", "echo ok; echo Ceph is busy >&2; false", "a check failed: Ceph is busy"),
        (f"{STEP}.guard", "sleep 60", "the timer missed its 50 s deadline"),
        (UPTIME, "150.00 7.00", "the timer missed its 50 s deadline"),
        (f"{STEP}.result", "", "the step that armed the timer did not succeed"),
        (f"{STEP}.result", "timeout killed TERM", "the step that armed the timer did not succeed"),
    ],
)
def test_the_wait_reports_why_the_timer_refused(host, path, text, cause):
    host.write(path, text)
    assert host.fire() == []
    assert host.probe() == (1, f"pve01 did not reboot: {cause}")
    assert not host.state().is_rebooting


def test_the_wait_reports_the_error_of_systemctl(host):
    host.write("on-reboot", "echo Operation inhibited >&2; exit 1")
    host.fire()
    assert host.probe() == (1, "pve01 did not reboot: systemd refused: Operation inhibited")


@pytest.mark.parametrize(("state", "exit_"), [("stopping", NOT_YET), ("", NOT_YET), ("running", 1), ("degraded", 1)])
def test_a_slow_shutdown_differs_from_one_that_never_began(host, state, exit_):
    host.fire()
    host.write(UPTIME, "700.00 7.00")
    host.write("state", state)
    assert host.probe()[0] == exit_


def test_nothing_is_pending_if_systemd_rejects_the_timer(tmp_path, steps):
    host = Host(tmp_path, steps)
    host.stub("systemd-run", "exit 1")
    assert host.run(host.arm.argv).exit == 1
    assert host.state() == BootState(host.wait.argv[-2])


def test_pending_files_are_read(host):
    host.write(SCHEDULED_SHUTDOWN, "USEC=1798162939000000\nWARN_WALL=1\nMODE=reboot")
    host.write(NEW_INTERFACES, "")
    state = host.state()
    assert state.has_scheduled_shutdown
    assert state.has_new_interfaces


@pytest.mark.parametrize(("guard", "unit_exit"), [("true", 0), ("true", 1), ("false", 0)])
@pytest.mark.parametrize("action", ["reboot", "poweroff"])
def test_osds_are_ordered_before_the_monitor_but_only_the_shutdown_stops_them(
    tmp_path, steps, action, guard, unit_exit
):
    ceph = shutdown.Facts(NOT_QUERIED, PerNode({NODE: shutdown.CephNode(("mon.pve01", "osd.0", "osd.1"))}, {}))
    pair = steps if action == "reboot" else boot.poweroff_steps(NODE, "boot", "true\n", minutes=None)
    host = Host(tmp_path, boot.with_preparation(*pair, stop_order(ceph)))
    host.run(host.arm.argv)
    host.write(f"{STEP}.guard", guard)
    host.stub("systemd-run", f"printf '%s\\n' \"$@\" | grep -E '^(After|Before)=' >>calls; exit {unit_exit}")
    order = ["After=ceph-mon@pve01.service", "Before=ceph-osd@0.service ceph-osd@1.service"]
    assert host.fire() == ([*order, action] if guard == "true" else [])
