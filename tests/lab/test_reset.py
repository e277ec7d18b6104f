"""`reset` in the lab: refusals, separation and a clean rejoin."""

from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from bot.approvals.request import State
from bot.config.loader import load
from bot.core.action import Severity
from tests.lab import faults
from tests.lab.change_driver import ChangeDriver, assert_state, describe_run, open_driver
from tests.lab.conftest import config_file
from tests.lab.lab import Lab
from tests.lab.network import connector
from tests.lab.remove_cases import stub_tool

NODE = "pve03"
BACKUP = "/var/lib/pve-cluster-bot/backup-*"


@dataclass(frozen=True)
class Stuck:
    lab: Lab
    bot: ChangeDriver


@pytest.fixture(scope="module")
def bot(booted: Lab, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ChangeDriver]:
    booted.guests("pve01", "vm:100")
    booted.wait_for(NODE, command="test -e /var/lib/pve-cluster/db/nodes/pve01/qemu-server/100.conf")
    config = load(config_file(booted, tmp_path_factory.mktemp("bot")))
    with open_driver(config, connector(booted)) as parts:
        yield parts


@pytest.fixture
def stuck(booted: Lab, bot: ChangeDriver) -> Stuck:
    """Three nodes, the third with its corosync stopped; pve01 has a guest."""
    booted.exec(NODE, "systemctl", "stop", "corosync", check=True)
    booted.wait_members(2, ["pve01", "pve02"])
    booted.wait_for("pve01", "pve02", command="test -w /etc/pve/priv")
    return Stuck(booted, bot)


def in_db(lab: Lab, script: str) -> None:
    """Edit the stuck node's local copy of /etc/pve."""
    lab.exec(NODE, "sh", "-c", f"cd /var/lib/pve-cluster/db && {script}", check=True)


def test_unknown_node_is_refused(stuck: Stuck) -> None:
    assert stuck.bot.refused("reset pve09") == ["This cluster has no node “pve09”. Nodes: pve01, pve02, pve03"]


def test_healthy_member_is_refused_with_impact_on_cluster(stuck: Stuck) -> None:
    assert stuck.bot.refused("reset pve02") == [
        "pve02 is a healthy member of a quorate cluster",
        "Without pve02 the cluster loses quorum: 1 vote left, 2 needed",
    ]


def test_clock_skew_beyond_step_deadline_is_refused(stuck: Stuck) -> None:
    with faults.clock_skew(stuck.lab, NODE, 90):
        (message,) = stuck.bot.refused(f"reset {NODE}")
    assert message.startswith("The clock of pve03 is 90 s ahead of the bot's")


def test_a_clock_that_jumps_after_the_approval_supersedes_it(stuck: Stuck) -> None:
    request = stuck.bot.file(f"reset {NODE}")
    stuck.bot.approve(request)
    with faults.clock_skew(stuck.lab, NODE, 90):
        assert_state(stuck.bot.run(request), State.SUPERSEDED)


def test_guests_in_local_pmxcfs_copy_block_reset(stuck: Stuck) -> None:
    in_db(stuck.lab, f"touch nodes/{NODE}/qemu-server/300.conf nodes/{NODE}/lxc/301.conf")
    try:
        assert stuck.bot.refused(f"reset {NODE}") == ["pve03 has guests: 300, 301"]
    finally:
        in_db(stuck.lab, f"rm nodes/{NODE}/qemu-server/300.conf nodes/{NODE}/lxc/301.conf")


def test_services_of_ha_are_refused(stuck: Stuck) -> None:
    in_db(
        stuck.lab,
        f"""echo '{{"service_status":{{"vm:7":{{"node":"{NODE}","state":"stopped"}}}}}}' >ha/manager_status""",
    )
    try:
        assert stuck.bot.refused(f"reset {NODE}") == ["pve03 has HA resources: vm:7"]
    finally:
        in_db(stuck.lab, "rm ha/manager_status")


def test_shared_storage_is_refused_and_everything_else_with_it(stuck: Stuck) -> None:
    in_db(stuck.lab, f"touch nodes/{NODE}/lxc/301.conf")
    mount_fake_nfs(stuck.lab)
    try:
        assert stuck.bot.refused(f"reset {NODE}") == [
            "pve03 has guests: 301",
            "pve03 has shared storage mounted: /mnt/shared (nfs4)",
        ]
    finally:
        unmount_fake_nfs(stuck.lab)
        in_db(stuck.lab, f"rm nodes/{NODE}/lxc/301.conf")


def test_guests_are_unknown_without_etc_pve(stuck: Stuck) -> None:
    stuck.lab.ssh(NODE, "true")
    stuck.bot.ask("status")  # a connection that stands before the keys are gone
    stuck.lab.exec(NODE, "systemctl", "stop", "pve-cluster", check=True)
    try:
        assert "/etc/pve is not mounted on pve03, so its guests cannot be listed" in stuck.bot.refused(f"reset {NODE}")
    finally:
        stuck.lab.exec(NODE, "systemctl", "start", "pve-cluster", check=True)


def test_a_node_that_is_alone_in_its_ring_may_be_separated(stuck: Stuck) -> None:
    lab = stuck.lab
    lab.kill("pve01")
    lab.exec(NODE, "systemctl", "start", "corosync", check=True)
    lab.wait_members(2, ["pve02", NODE])
    lab.exec("pve02", "systemctl", "stop", "corosync", check=True)
    lab.wait_members(1, [NODE], quorate=False)
    try:
        found = stuck.bot.ask(f"reset {NODE} --dry-run")
        assert found.report is not None
        assert not found.blocked
    finally:
        lab.start("pve01")
        lab.exec("pve02", "systemctl", "start", "corosync", check=True)


def test_guard_refuses_newly_added_guest(stuck: Stuck) -> None:
    request = stuck.bot.file(f"reset {NODE}")
    stuck.bot.approve(request)
    ended = stuck.bot.run(request, lambda _step: in_db(stuck.lab, f"touch nodes/{NODE}/qemu-server/300.conf"))
    in_db(stuck.lab, f"rm nodes/{NODE}/qemu-server/300.conf")
    assert_state(ended, State.ABORTED)
    assert "guests: /etc/pve/nodes/pve03/qemu-server/300.conf" in describe_run(ended)
    assert stuck.lab.exec(NODE, "sh", "-c", f"ls -d {BACKUP}").returncode != 0


def test_failed_script_reports_stage_and_keeps_ssh_access(stuck: Stuck) -> None:
    """One file is a mount point and cannot be removed. systemd reloads its units during the step."""
    lab = stuck.lab
    lab.exec(NODE, "sh", "-c", "mount --bind /etc/corosync/authkey /etc/corosync/authkey", check=True)
    try:
        ended = stuck.bot.change(f"reset {NODE}")
    finally:
        lab.exec(NODE, "umount", "/etc/corosync/authkey", check=True)
    assert_state(ended, State.FAILED)
    assert "STOPPED with exit code 1 while removing what makes it a member; backup in /var/lib/" in describe_run(ended)
    assert "what to do: put the backup back, or finish by hand" in describe_run(ended)
    assert lab.ssh(NODE, "true").returncode == 0
    put_back(lab)


def test_an_armed_watchdog_aborts_the_step(stuck: Stuck) -> None:
    stuck.lab.exec(NODE, "mkdir", "/run/watchdog-mux.active", check=True)
    try:
        ended = stuck.bot.change(f"reset {NODE}")
    finally:
        stuck.lab.exec(NODE, "rmdir", "/run/watchdog-mux.active", check=True)
    assert_state(ended, State.ABORTED)
    assert "the HA watchdog is armed" in describe_run(ended)


def test_a_failure_in_local_mode_resumes_the_daemons_and_keeps_the_node_out_of_the_ring(stuck: Stuck) -> None:
    lab = stuck.lab
    lab.exec(NODE, "systemd-run", "--unit=pvescheduler", "sleep", "600", check=True)
    state = "grep State /proc/$(systemctl show --value -p MainPID pvescheduler)/status"
    with stub_tool(NODE, "rm", f'[ "$2" != /etc/pve/corosync.conf ] || {{ {state}; exit 1; }}; exec /bin/rm "$@"')(lab):
        ended = stuck.bot.change(f"reset {NODE}")
    try:
        assert_state(ended, State.FAILED)
        assert "(stopped)" in describe_run(ended)
        assert "(sleeping)" in lab.ssh(NODE, state).stdout
        assert lab.exec(NODE, "systemctl", "start", "corosync").returncode != 0
        assert not stuck.bot.ask(f"reset {NODE} --dry-run").blocked
    finally:
        lab.exec(NODE, "sh", "-c", "systemctl stop pvescheduler; systemctl reset-failed")
        put_back(lab)


def test_a_node_is_separated_and_joins_again_by_hand(stuck: Stuck) -> None:
    lab = stuck.lab
    ended = stuck.bot.change(f"reset {NODE}")
    assert_state(ended, State.SUCCEEDED)
    assert (
        "pve03 stands alone; 4 keys are authorized, and a test login succeeded; backup in /var/lib/pve-cluster-bot/backup-"
        in describe_run(ended)
    )
    report = stuck.bot.reports[-1]
    assert (report.level, report.headline.render("en")) == (
        Severity.GOOD,
        "pve03 is standalone, with 4 authorized SSH keys",
    )
    assert "/pve-cluster remove pve03" in [each.render("en") for each in report.next]
    assert lab.ssh(NODE, "true").returncode == 0, "a new login"
    assert lab.ssh(NODE, "ls /etc/pve/nodes").stdout == "pve03\n"
    assert lab.ssh(NODE, "ls /etc/corosync /var/lib/corosync").stdout.split() == [
        "/etc/corosync:",
        "uidgid.d",
        "/var/lib/corosync:",
    ]
    kept = lab.ssh(NODE, f"cd $(ls -d {BACKUP} | tail -n 1) && ls . etc-corosync && ls etc-pve/nodes").stdout.split()
    assert {"authkey", "corosync.conf", "etc-pve", "var-lib-pve-cluster", "pve01", "pve02", "pve03"} <= set(kept)
    assert stuck.bot.refused(f"reset {NODE}") == ["pve03 is already standalone"]

    assert lab.ssh("pve01", "pvecm delnode pve03").returncode == 0
    join(lab)


def test_a_node_that_was_removed_while_it_ran_is_separated_and_joins_again(stuck: Stuck) -> None:
    """The removal killed its corosync. After a restart, the node is isolated with an outdated config."""
    lab = stuck.lab
    lab.exec(NODE, "systemctl", "start", "corosync", check=True)
    lab.wait_members(3)
    lab.wait_for("pve01", command="test -w /etc/pve/priv")
    assert lab.ssh("pve01", "pvecm delnode pve03").returncode == 0
    lab.wait_members(2, ["pve01", "pve02"])
    lab.exec(NODE, "systemctl", "restart", "corosync", check=True)
    lab.wait_members(1, [NODE], quorate=False)
    ended = stuck.bot.change(f"reset {NODE}")
    assert_state(ended, State.SUCCEEDED)
    assert ended.plan.preconditions["rest_lists_it"] is False
    assert ended.plan.preconditions["ring"] == [3]
    assert stuck.bot.reports[-1].code == ()
    join(lab)


def join(lab: Lab) -> None:
    """Join by running pvecm on the node."""
    links = f"--link0 {lab.address(NODE, 'link0')} --link1 {lab.address(NODE, 'link1')}"
    lab.exec(NODE, "sh", "-c", "cat > /root/.ssh/known_hosts", input=lab.known_hosts(), check=True)
    joined = lab.ssh(NODE, f"pvecm add {lab.address('pve01')} --use_ssh {links}")
    assert "successfully added node 'pve03' to cluster." in joined.stdout, joined
    lab.wait_members(3)


def mount_fake_nfs(lab: Lab) -> None:
    """Fake an NFS mount for findmnt, since the lab has no NFS server."""
    lab.exec(NODE, "sh", "-c", FAKE, check=True)


def unmount_fake_nfs(lab: Lab) -> None:
    lab.exec(NODE, "mv", "/usr/bin/findmnt.real", "/usr/bin/findmnt", check=True)


FAKE = """mv /usr/bin/findmnt /usr/bin/findmnt.real
cat > /usr/bin/findmnt <<'END'
#!/bin/sh
/usr/bin/findmnt.real "$@"
echo 'nfs4 /mnt/shared'
END
chmod 755 /usr/bin/findmnt"""


def put_back(lab: Lab) -> None:
    """Follow the plan's undo instructions."""
    undo = (
        f"backup=$(ls -d {BACKUP} | tail -n 1); systemctl stop pve-cluster; cp -a $backup/etc-corosync/. /etc/corosync/; "
        "rm -rf /var/lib/pve-cluster; cp -a $backup/var-lib-pve-cluster /var/lib/pve-cluster; "
        "systemctl start pve-cluster corosync"
    )
    lab.exec(NODE, "sh", "-c", undo, check=True)
    lab.wait_members(3)
