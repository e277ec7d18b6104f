"""`guest` in the lab: each subcommand with and without HA, its guards, and commands that do nothing."""

import shlex
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from bot.approvals.request import State
from bot.config.loader import load
from bot.services.execution.turns import stop_overruled
from tests.connectors.ssh.sshd import until
from tests.lab.certs_cases import stub_tool
from tests.lab.change_driver import ChangeDriver, assert_state, at_step, describe_run, open_driver
from tests.lab.conftest import config_file
from tests.lab.corosync_cases import wait_settled
from tests.lab.evacuate_cases import NODE, REAL, THIRD, guest_locations, reset_guests, run
from tests.lab.lab import Lab
from tests.lab.matrix import blocking_codes
from tests.lab.network import connector

VM = "/etc/pve/nodes/pve01/qemu-server/100.conf"
ACTIVE = "/var/log/pve/tasks/active"
# The lab's init stands in for a live backup of several guests.
START_BACKUP = (
    f"mkdir -p /var/log/pve/tasks && printf 'UPID:{NODE}:00000001:%08X:6B2E7BEE:vzdump::root@pam: 0\\n' "
    f"$(cut -d' ' -f22 /proc/1/stat) >{ACTIVE}"
)

# Logs a task for VM 100, and writes its archive once the test has created /run/finish-backup.
VZDUMP = f"""upid=$(printf 'UPID:{NODE}:%08X:%08X:%08X:vzdump:100:root@pam:' $$ $(cut -d' ' -f22 /proc/$$/stat) $(date +%s))
folder=/var/log/pve/tasks/$(echo "$upid" | cut -d: -f5 | cut -c8)
mkdir -p "$folder" /var/lib/vz/dump
echo "INFO: starting new backup job: vzdump $*" >"$folder/$upid"
echo "$upid 0" >{ACTIVE}
until rm /run/finish-backup 2>/dev/null; do sleep 0.2; done
echo data >"/var/lib/vz/dump/vzdump-qemu-100-$(date +%Y_%m_%d-%H_%M_%S).vma.zst"
printf 'INFO: Finished Backup of VM 100 (00:00:01)\\nTASK OK\\n' >>"$folder/$upid"
"""

# A frozen guest agent of VM 100. It ends with the client that has thawed it.
AGENT = """import json, os, socket
listener = socket.socket(socket.AF_UNIX)
listener.bind("/run/qemu-server/100.qga")
listener.listen()
if os.fork():
    raise SystemExit
status = "frozen"
while status == "frozen":
    with listener.accept()[0] as client, client.makefile() as lines:
        for command in map(json.loads, lines):
            status = "thawed" if command["execute"] == "guest-fsfreeze-thaw" else status
            client.sendall(json.dumps({"return": command.get("arguments", {}).get("id", status)}).encode() + b"\\n")
os.unlink("/run/qemu-server/100.qga")
"""


@pytest.fixture(scope="module")
def bot(booted: Lab, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ChangeDriver]:
    with open_driver(load(config_file(booted, tmp_path_factory.mktemp("bot"))), connector(booted)) as parts:
        yield parts


@pytest.fixture
def lab(booted: Lab, bot: ChangeDriver) -> Iterator[Lab]:
    """Put the running VM 100, the stopped VM 101 and the running container 102 on `NODE`."""
    wait_settled(booted)
    reset_guests(booted)
    until(lambda: not bot.ask("guest migrate 100 --dry-run").blocked, within_s=60)
    yield booted
    run(booted, NODE, f"rm -f {ACTIVE}")
    reset_guests(booted)


def succeed(bot: ChangeDriver, line: str) -> None:
    assert_state(bot.change(line), State.SUCCEEDED)


def status(lab: Lab, command: str, node: str = NODE) -> dict[str, str]:
    return dict(line.split(": ") for line in run(lab, node, f"{command} --verbose").splitlines())


def test_guests_are_started_rebooted_and_shut_down(lab: Lab, bot: ChangeDriver) -> None:
    succeed(bot, "guest start vm101")
    assert status(lab, "qm status 101")["status"] == "running"
    before = status(lab, "pct status 102")["pid"]
    succeed(bot, "guest reboot 102")
    assert status(lab, "pct status 102")["pid"] != before
    succeed(bot, "qm shutdown 100")
    assert status(lab, "qm status 100")["status"] == "stopped"


def test_a_guest_migrates_alone(lab: Lab, bot: ChangeDriver) -> None:
    succeed(bot, f"qm migrate 100 {THIRD} --online")
    assert guest_locations(lab) == {100: THIRD, 101: NODE, 102: NODE}
    assert status(lab, "qm status 100", THIRD)["status"] == "running"


def test_an_ha_container_restarts_and_stays_managed(lab: Lab, bot: ChangeDriver) -> None:
    run(lab, NODE, "ha-manager add ct:102")
    until(lambda: not bot.ask("guest reboot 102 --dry-run").blocked, within_s=60)
    before = status(lab, "pct status 102")["pid"]
    succeed(bot, "guest reboot 102")
    assert status(lab, "pct status 102")["pid"] != before
    until(lambda: f"service ct:102 ({NODE}, started)" in run(lab, NODE, "ha-manager status"), within_s=60)


def test_an_ha_guest_is_shut_down_started_and_migrated(lab: Lab, bot: ChangeDriver) -> None:
    run(lab, NODE, "ha-manager add vm:100")
    until(lambda: not bot.ask("guest shutdown 100 --dry-run").blocked, within_s=60)
    succeed(bot, "guest shutdown 100")
    assert f"service vm:100 ({NODE}, stopped)" in run(lab, NODE, "ha-manager status")
    succeed(bot, "guest start 100")
    succeed(bot, "guest migrate 100")
    assert status(lab, "qm status 100", guest_locations(lab)[100])["status"] == "running"
    assert guest_locations(lab)[100] != NODE


@pytest.mark.parametrize(
    ("subcommand", "tool", "vmid", "sid"),
    [("shutdown", "qm", 100, "vm:100"), ("reboot", "pct", 102, ""), ("reboot", "pct", 102, "ct:102")],
)
def test_a_forced_stop_takes_over(lab: Lab, bot: ChangeDriver, subcommand: str, tool: str, vmid: int, sid: str) -> None:
    if sid:
        run(lab, NODE, f"ha-manager add {sid}")
        until(lambda: not bot.ask(f"guest shutdown {vmid} --dry-run").blocked, within_s=60)
    run(lab, NODE, f"touch /run/stall-{vmid} {ACTIVE}")
    with ThreadPoolExecutor() as pool:
        try:
            clean = pool.submit(bot.change, f"guest {subcommand} {vmid}")
            until(lambda: f"shutdown:{vmid}:" in run(lab, NODE, f"cat {ACTIVE}"), within_s=60)
            forced = bot.file(f"guest shutdown {vmid} --force")
            bot.approve(forced)
            stop_overruled(bot.requests, bot.now(forced))
            assert_state(clean.result(60), State.ABORTED)
        finally:
            run(lab, NODE, f"rm /run/stall-{vmid}")
    assert status(lab, f"{tool} status {vmid}")["status"] == "running"
    assert_state(bot.run(forced), State.SUCCEEDED)
    assert status(lab, f"{tool} status {vmid}")["status"] == "stopped"
    assert not sid or f"service {sid} ({NODE}, stopped)" in run(lab, NODE, "ha-manager status")


def test_a_backup_lock_is_cleared_only_while_no_backup_runs(lab: Lab, bot: ChangeDriver) -> None:
    run(lab, NODE, f"echo 'lock: backup' >>{VM}")
    request = bot.file("guest unlock 100")
    bot.approve(request)
    ended = bot.run(request, before_step=at_step(0, lambda: run(lab, NODE, START_BACKUP)))
    assert "running backups: UPID" in describe_run(ended)
    assert "lock: backup" in run(lab, NODE, f"cat {VM}")
    assert blocking_codes(bot.ask("guest unlock 100")) == {"guest.backup-running"}

    run(lab, NODE, f"sed -i s/00000001/00FFFFFF/ {ACTIVE}")  # the entry of a task that died with its node
    succeed(bot, "guest unlock 100")
    assert "lock" not in run(lab, NODE, f"cat {VM}")


def test_a_vm_is_resumed_only_from_the_approved_state(lab: Lab, bot: ChangeDriver) -> None:
    pid = status(lab, "qm status 100")["pid"]
    run(lab, NODE, "qm suspend 100")
    request = bot.file("guest resume 100")
    bot.approve(request)
    ended = bot.run(request, before_step=at_step(0, lambda: run(lab, NODE, "qm suspend 100 --as postmigrate")))
    assert "the status of VM 100 is now postmigrate" in describe_run(ended)
    assert status(lab, "qm status 100")["qmpstatus"] == "postmigrate"

    run(lab, NODE, "qm suspend 100 --as io-error")
    succeed(bot, "guest resume 100")
    assert status(lab, "qm status 100") == {"pid": pid, "qmpstatus": "running", "status": "running"}


def test_a_vm_is_thawed_only_while_no_snapshot_runs(lab: Lab, bot: ChangeDriver) -> None:
    run(lab, NODE, f"echo 'lock: backup' >>{VM}; python3 -c {shlex.quote(AGENT)} >/dev/null 2>&1")
    request = bot.file("guest thaw 100")
    bot.approve(request)
    start_snapshot = START_BACKUP.replace("vzdump:", "qmsnapshot:100")
    ended = bot.run(request, before_step=at_step(0, lambda: run(lab, NODE, start_snapshot)))
    assert "a running snapshot may need the freeze" in describe_run(ended)
    assert blocking_codes(bot.ask("guest thaw 100")) == {"guest.freeze-running"}

    run(lab, NODE, f"sed -i s/00000001/00FFFFFF/ {ACTIVE}")
    succeed(bot, "guest thaw 100")
    run(lab, NODE, "! test -e /run/qemu-server/100.qga")


def test_a_backup_outlives_the_step_that_starts_it(lab: Lab, bot: ChangeDriver) -> None:
    run(lab, NODE, "mkdir -p /var/lib/vz; pvesm set local --content images,rootdir,backup")
    with stub_tool(NODE, "vzdump", VZDUMP)(lab):
        request = bot.change("guest backup 100 --storage local")
        assert_state(request, State.RUNNING)
        succeed(bot, "guest start 101")
        run(lab, NODE, "touch /run/finish-backup")
        until(lambda: "TASK OK" in run(lab, NODE, "cat /var/log/pve/tasks/?/*:vzdump:100:*"))
        assert_state(bot.run(request), State.SUCCEEDED)
    run(lab, NODE, "rm /var/lib/vz/dump/vzdump-qemu-100-*")


def test_a_guest_replaced_after_approval_is_left_alone(lab: Lab, bot: ChangeDriver) -> None:
    request = bot.file("guest shutdown 100")
    bot.approve(request)
    ended = bot.run(request, before_step=at_step(0, lambda: run(lab, NODE, f"echo 'name: other' >{VM}")))
    assert "name of guest 100: other; approved: vm100" in describe_run(ended)
    assert status(lab, "qm status 100")["status"] == "running"


def test_a_start_that_exits_with_0_and_does_nothing_fails(lab: Lab, bot: ChangeDriver) -> None:
    with stub_tool(NODE, "qm", f'[ "$1" = start ] || exec {REAL} qm "$@"')(lab):
        assert_state(bot.change("guest start 101"), State.FAILED)


def test_a_snapshot_is_taken_rolled_back_to_and_deleted(lab: Lab, bot: ChangeDriver) -> None:
    assert_state(bot.change("guest snapshot 100 first --reason upgrade"), State.SUCCEEDED)
    assert "through pve-cluster-bot: upgrade" in run(lab, NODE, f"cat {VM}")
    run(lab, NODE, f"config=$(sed '1s/.*/name: renamed/' {VM}) && echo \"$config\" >{VM}")
    before = status(lab, "qm status 100")["pid"]

    assert_state(bot.change("guest rollback 100 first"), State.SUCCEEDED)
    assert "renamed" not in run(lab, NODE, f"cat {VM}")
    assert status(lab, "qm status 100")["pid"] != before

    assert_state(bot.change("guest delsnapshot 100 first"), State.SUCCEEDED)
    assert "first" not in run(lab, NODE, f"cat {VM}")
