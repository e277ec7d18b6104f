"""The waits after a reboot, run as real shell text against the demo's nodes."""

import socket
import time
from contextlib import closing
from dataclasses import replace

import pytest

from bot.cluster.host.boot_state import NEW_INTERFACES, REBOOT_STATUS
from bot.cluster.operations.reboot import boot, gates
from bot.cluster.pve.writable import Writable
from bot.core.action import NOT_YET
from bot.demo.cluster.handlers.reboot import DOWNTIME_S
from bot.demo.cluster.model.reboot import RebootFault
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.program import ProcessOutput
from bot.demo.nodes import SimulatedNodes
from tests.actions.reboot.node_harness import HA_STATUS, NODE, Cluster, with_fields
from tests.connectors.ssh.sshd import until


def arm_reboot(cluster):
    arm, wait = boot.reboot_steps(NODE, cluster.facts())
    assert arm.marker in cluster.execute(arm.argv, arm.guard).out
    return arm, wait


@pytest.fixture(scope="module")
def healthy():
    cluster = Cluster(4, qdevice=True)
    return cluster, cluster.facts()


def test_a_plan_reboots_its_node_once():
    cluster = Cluster()
    arm, wait = arm_reboot(cluster)
    assert cluster.probe(wait) == (NOT_YET, boot.ARMED)
    assert [finding.code for finding in gates.check(NODE, cluster.facts())] == ["reboot.already-pending"]
    cluster.now_s += boot.DELAY_S
    assert cluster.situation.power_of(NODE) is Power.OFF
    cluster.now_s += DOWNTIME_S
    kernel = cluster.situation.packages_of(NODE).kernels[-1]
    assert cluster.probe(wait) == (0, f"pve01 booted kernel {kernel}")
    other = replace(wait, argv=(*wait.argv[:-1], "7.0"))
    assert cluster.probe(other) == (1, f"pve01 booted kernel {kernel} instead of 7.0")
    assert cluster.execute(arm.argv, arm.guard).err.startswith("boot ID: ")


def test_a_backup_that_starts_after_arming_prevents_the_reboot():
    cluster = Cluster()
    _, wait = arm_reboot(cluster)
    cluster.set(tasks=((NODE, "vzdump", "100"),))
    cluster.now_s += boot.DELAY_S
    assert cluster.probe(wait) == (1, "pve01 did not reboot: a check failed: tasks are running: vzdump 100 (pve01)")


def test_a_node_that_never_rebooted_is_not_back():
    """PegaProx/project-pegaprox#139 and #715."""
    cluster = Cluster()
    cluster.set(reboot_faults=((NODE, RebootFault.NEVER_REBOOTS),))
    _, wait = arm_reboot(cluster)
    cluster.now_s += 60
    assert cluster.probe(wait) == (1, "pve01 did not reboot: systemd did not begin the shutdown within 45 s")


def test_a_node_that_stays_down_is_back_once_powered_on():
    cluster = Cluster()
    cluster.set(reboot_faults=((NODE, RebootFault.NEVER_RETURNS),))
    _, wait = arm_reboot(cluster)
    cluster.now_s += 3600
    assert cluster.situation.power_of(NODE) is Power.OFF
    cluster.power(NODE, "on")
    assert cluster.probe(wait)[0] == 0


def test_the_chosen_limit_applies_to_every_wait(healthy):
    """PegaProx/project-pegaprox#630."""
    _, facts = healthy
    _, wait = boot.reboot_steps(NODE, facts, minutes=45)
    waits = wait, boot.recovery_step(NODE, facts, 45), gates.wait_step(NODE, facts, 45)
    assert {step.timeout_s for step in waits} == {45 * 60}
    assert boot.reboot_steps(NODE, facts)[1].timeout_s == 20 * 60


def test_the_guard_includes_extra_lines_and_unapproved_network_changes(healthy):
    cluster, facts = healthy
    pending, warned = {("cat", NEW_INTERFACES): "auto lo"}, with_fields(facts, "boots", has_new_interfaces=True)
    assert cluster.shell(boot.reboot_steps(NODE, facts, ["echo ceph; false"])[0].guard) == (1, "ceph")
    assert cluster.shell(boot.reboot_steps(NODE, facts)[0].guard, pending)[0] == 1
    assert cluster.shell(boot.reboot_steps(NODE, warned)[0].guard, pending)[0] == 0


def test_a_hanging_guard_refuses(healthy):
    cluster, facts = healthy
    guard = boot.reboot_steps(NODE, facts, ["sleep 20"])[0].guard.replace(f"{boot.GUARD_S} sh", "0.05 sh")
    assert cluster.shell(guard) == (124, "the checks took more than 40 s")


@pytest.mark.parametrize(
    ("argv", "answer", "progress"),
    [
        (("date", "+%s"), "1000", "the clock is off by more than 30 s"),
        (("date", "+%s"), "9000000000", "the clock is off by more than 30 s"),
        (("cat", REBOOT_STATUS), "999999999 armed", "the node is about to reboot"),
        (boot.SYSTEM_STATE, "stopping", "the node is about to reboot"),
        (("corosync-quorumtool", "-siH"), ProcessOutput(exit=2), "the node has not joined a quorate cluster"),
        (("corosync-quorumtool", "-siH"), "Nodes: 4\n0x01 1 NR 10.0.1.11 (local)", "the QDevice is not voting"),
        (("corosync-cfgtool", "-n"), "", "link 0 is down"),
        (Writable.ARGV, "", "/etc/pve is read-only"),
        (("systemctl", "is-active", "--quiet", "pveproxy"), ProcessOutput(exit=3), "pveproxy is not running"),
        (boot.STORAGE_STATUS, "", "storage nfs is not active"),
        (boot.STORAGE_STATUS, "pve2-storage/pve02/nfs:1:2:3\npve2-storage/pve01/nfs2:1", "storage nfs is not active"),
        (HA_STATUS, "quorum OK", "HA has no active master"),
        (HA_STATUS, "master pve02 (active, Fri)\nlrm pve01 (restart mode, Fri)", "the HA LRM is not ready"),
        (boot.recent_lrm_status(NODE), "", "the HA LRM is not ready"),
    ],
)
def test_recovery_names_what_it_waits_for(healthy, argv, answer, progress):
    cluster, facts = healthy
    script = f"BOT_TIME={int(time.time())}\n{boot.recovery_step(NODE, facts).argv[2]}"
    assert cluster.shell(script, {argv: answer}) == (NOT_YET, progress)


@pytest.mark.parametrize("key", ["pve2-storage", "pve-storage-9.0"])
def test_recovery_reads_storages_without_contacting_them(healthy, tmp_path, key):
    """Proxmox VE 8 and 9 use different keys, and pmxcfs ends the file with a NUL."""
    cluster, facts = healthy
    rrd = tmp_path / "rrd"
    rrd.write_text(f"{key}/pve01/nfs:1798159594:12636766208:36421632\n\0")
    script = boot.recovery_step(NODE, facts).argv[2].replace("/etc/pve/.rrd", f"<{rrd}")
    assert cluster.shell(script, {("pvesm", "status"): ProcessOutput(exit=124)}) == (0, "")


def test_storages_can_be_awaited_separately(healthy):
    cluster, facts = healthy
    inactive, storages = (
        {boot.STORAGE_STATUS: ""},
        boot.storage_step(NODE, boot.active_storages(NODE, facts), minutes=None),
    )
    assert cluster.shell(boot.recovery_step(NODE, facts, storages=False).argv[2], inactive) == (0, "")
    assert cluster.shell(storages.argv[2], inactive) == (NOT_YET, "storage nfs is not active")
    assert cluster.probe(storages) == (0, "")


def test_a_resumed_recovery_does_not_depend_on_its_progress(healthy):
    cluster, facts = healthy
    early = with_fields(with_fields(facts, "daemons", by_name={}), "resources", rooms={})
    step = boot.recovery_step(NODE, facts, resumed=True)
    assert step == boot.recovery_step(NODE, early, resumed=True)
    assert cluster.probe(step) == (0, "")
    starting = {boot.GUEST_STARTUP: "112 pve-guests.service start running"}
    assert cluster.shell(step.argv[2], starting) == (NOT_YET, "guests are starting at boot")


def test_recovery_does_not_depend_on_a_peer_that_failed_meanwhile():
    """The node must not stay drained: kubereboot/kured#63."""
    cluster = Cluster()
    step = boot.recovery_step(NODE, cluster.facts())
    cluster.power("pve03", "off")
    assert cluster.probe(step) == (0, "")


def test_the_demo_refuses_ssh_connections_while_the_node_is_down(tmp_path):
    cluster = Cluster()
    with closing(SimulatedNodes.start(tmp_path, cluster)) as nodes:

        def listens():
            with socket.socket() as client:
                return client.connect_ex(("127.0.0.1", nodes.endpoints[NODE].port)) == 0

        arm_reboot(cluster)
        cluster.now_s += boot.DELAY_S
        until(lambda: not listens())
        cluster.now_s += DOWNTIME_S
        until(listens)
