"""`daemon` with real systemd, on a unit that has the dependencies of Proxmox's pvedaemon.service."""

import pytest

from bot.approvals.request import State
from bot.config.loader import load
from tests.lab.change_driver import assert_state, open_driver
from tests.lab.conftest import config_file
from tests.lab.network import connector

pytestmark = pytest.mark.parametrize("booted", [{"count": 2, "links": 1}], indirect=True)
NODE = "pve02"
LINE = f"daemon restart pvedaemon --node {NODE}"
UNIT = """[Unit]
Wants=corosync.service pve-cluster.service
StartLimitIntervalSec=1h
StartLimitBurst=2
[Service]
ExecStart=/bin/sh -c 'test ! -e /run/broken && exec /usr/local/lib/pvedaemon'
ExecReload=/bin/true
Restart=on-failure
"""
# The probe looks for a process of the daemon's name, and for an answer on its port.
PROGRAM = """#!/usr/bin/python3
from http.server import BaseHTTPRequestHandler, HTTPServer
HTTPServer(("127.0.0.1", 85), BaseHTTPRequestHandler).serve_forever()
"""
INSTALL = f"""systemctl stop pvedaemon; systemctl reset-failed; rm -f /run/broken
cat >/etc/systemd/system/pvedaemon.service <<'EOF'
{UNIT}EOF
cat >/usr/local/lib/pvedaemon <<'EOF'
{PROGRAM}EOF
chmod +x /usr/local/lib/pvedaemon
systemctl daemon-reload"""
LEAVE_PROCESS = r"""cd /run/systemd/system; mkdir -p pvestatd.service.d
printf '[Service]\nExecStart=/usr/bin/setsid --fork sleep 301\n' >pvestatd.service.d/mount.conf
systemctl daemon-reload; systemctl restart pvestatd
rm pvestatd.service.d/mount.conf; systemctl daemon-reload
pgrep -fx 'sleep 301'
"""
BREAK = "touch /run/broken; systemctl start pvedaemon; until systemctl is-failed -q pvedaemon; do sleep 0.1; done"


@pytest.fixture
def sh(booted):
    def run(script):
        done = booted.exec(NODE, "bash", "-ec", script)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    return run


@pytest.fixture(scope="module")
def bot(booted, tmp_path_factory):
    with open_driver(load(config_file(booted, tmp_path_factory.mktemp("bot"))), connector(booted)) as driver:
        yield driver


def test_stopped_pvestatd_publishes_again(sh, bot):
    sh("systemctl stop pvestatd")
    request = bot.change(f"daemon restart pvestatd --node {NODE}")
    assert_state(request, State.SUCCEEDED)
    assert sh("systemctl is-active pvestatd") == "active"


def test_running_daemon_keeps_its_processes(sh, bot):
    sh(f"{INSTALL}; systemctl start pvedaemon")
    before = sh("systemctl show -p MainPID pvedaemon")
    assert_state(bot.change(LINE), State.SUCCEEDED)
    assert sh("systemctl show -p MainPID pvedaemon") == before


def test_daemon_that_dies_after_its_start_fails_the_run(sh, bot):
    sh(f"{INSTALL}; {BREAK}")
    assert_state(bot.change(LINE), State.FAILED)


def test_start_limit_is_cleared_and_corosync_stays_stopped(sh, bot):
    sh(f"{INSTALL}; {BREAK}; rm /run/broken; systemctl stop corosync")
    try:
        assert_state(bot.change(LINE), State.SUCCEEDED)
        assert sh("systemctl is-active pvedaemon corosync").split() == ["active", "inactive"]
    finally:
        sh("systemctl start corosync")


def test_start_leaves_corosync_stopped_even_if_it_fails(sh, bot):
    sh(f"{INSTALL}; {BREAK}; systemctl stop corosync pvestatd")
    try:
        assert_state(bot.change(f"daemon start pvedaemon --node {NODE}"), State.FAILED)
        sh("rm /run/broken")
        assert_state(bot.change(f"daemon start --node {NODE}"), State.SUCCEEDED)
        assert sh("systemctl is-active pvestatd pvedaemon corosync").split() == ["active", "active", "inactive"]
    finally:
        sh("systemctl start corosync")


def test_restart_spares_another_program_in_the_unit(sh, bot):
    pid = sh(LEAVE_PROCESS)
    assert_state(bot.change(f"daemon restart pvestatd --node {NODE}"), State.SUCCEEDED)
    assert "pvestatd-spared-" in sh(f"cat /proc/{pid}/cgroup; kill {pid}")


def test_suspended_daemon_is_resumed_and_keeps_its_process(sh, bot):
    sh(f"{INSTALL}; systemctl start pvedaemon; until ss -Hltn sport = :85 | grep -q .; do sleep 0.1; done")
    pid = sh("systemctl kill -s STOP pvedaemon; systemctl show -p MainPID --value pvedaemon")
    assert_state(bot.change(LINE), State.SUCCEEDED)
    assert sh(f"ps -o stat= -p {pid}") == "Ss"
