"""Scenarios of ordinary work through Proxmox VE, which must page nobody."""

import time

from tests.acceptance.cleanup import BACKUP_JOB, SHARED_STORAGE
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import Stage, Testbed

_CT = 99940
_REBOOTED_CT = 99941
_THREE_POLLS_S = 200
_REPORTS = ("diagnose", "backups", "tasks")
# Stands for a guest that is slow to shut down: it stops after pvescheduler, and before HA and sshd.
_SLOW_STOP = (
    "systemd-run --unit=acceptance-slow-stop -p After=pve-ha-lrm.service -p Before=pvescheduler.service "
    "-p RemainAfterExit=yes -p 'ExecStop=/bin/sleep {seconds}' -p TimeoutStopSec=600 true"
)
_FIND_BACKUP = "awk '/:vzdump:/ && NF == 2 { print $1 }' /var/log/pve/tasks/active"


def _begin_reboot(node: Node, stop_s: int) -> str:
    """Reboot as the web interface does, and return the ID of the boot that ends."""
    boot_id = node.run("cat /proc/sys/kernel/random/boot_id").strip()
    node.run(_SLOW_STOP.format(seconds=stop_s))
    node.planned_boots += 1
    node.run(f"pvesh create /nodes/{node}/status --command reboot")
    return boot_id


def _wait_for_boot(node: Node, old_boot_id: str) -> None:
    node.wait_for(f"! grep -q {old_boot_id} /proc/sys/kernel/random/boot_id", 900)
    node.wait_until_ready()


def _clean_reboot(bed: Testbed) -> None:
    node = bed.nodes[2]
    started = time.time()
    boot_id = _begin_reboot(node, stop_s=240)
    node.wait_for("! systemctl is-active -q pvescheduler")
    shutting_down = f"{node} is shutting down"
    assert "pvescheduler" not in bed.team.expect_reply("status", shutting_down), "`status` reports a stopped daemon"
    bed.team.expect_reply(f"daemon restart pvescheduler --node {node} --dry-run", shutting_down)
    buttons = bed.team.wait_for_alert(shutting_down, since=started)
    assert not [line for line in buttons if line.startswith(("daemon", "recover"))], f"the alert offers {buttons}"

    _wait_for_boot(node, boot_id)
    bed.team.wait_for_resolution([node.name], since=started)
    posts = bed.team.read_posts(since=started)
    assert len(posts) == 1, "the reboot made several messages\n" + "\n\n".join(posts)


def _add_backed_up_containers(bed: Testbed) -> None:
    bed.add_shared_storage()
    for node, vmid in ((bed.nodes[0], _CT), (bed.nodes[2], _REBOOTED_CT)):
        bed.create_container(node, vmid, SHARED_STORAGE)
        node.run(f"cd /; vzdump {vmid} --storage local")
    job = f"--id {BACKUP_JOB} --vmid {_CT},{_REBOOTED_CT} --storage local --schedule yearly"
    bed.nodes[0].run(f"pvesh create /cluster/backup {job}")


def _make_mistakes(node: Node, other: Node) -> None:
    node.run(f"cd /; ! vzdump {_CT} --storage shraed")
    for _ in range(2):
        node.run(f"! pct snapshot {_CT} before")  # a raw image has no snapshots
        other.run(f"! pct start {_CT}")
    node.run(f"! pct start {_CT}")


def _abort_backup(node: Node) -> None:
    node.run(f"cd /; setsid vzdump {_CT} --storage local --bwlimit 4 </dev/null >/dev/null 2>&1 &")
    node.wait_for(f"grep -q '^lock: backup' /etc/pve/lxc/{_CT}.conf")
    upid = node.run(_FIND_BACKUP).strip()
    node.run(f"cd /; ! vzdump {_CT} --storage local --lockwait 0")
    node.run(f"pvesh delete /nodes/{node}/tasks/{upid}")
    node.wait_for(f"! grep -q '^lock:' /etc/pve/lxc/{_CT}.conf")


def _read_warnings(bed: Testbed) -> dict[str, str]:
    warnings = {}
    for command in _REPORTS:
        for finding in bed.team.read_report(command)["findings"]:
            if finding["severity"] in {"warning", "bad"}:
                warnings[finding["code"]] = f"`{command}`: {finding['message']}"
    return warnings


def _ordinary_day(bed: Testbed) -> None:
    first, faulty, rebooted = bed.nodes
    _add_backed_up_containers(bed)
    earlier_warnings = _read_warnings(bed)
    started = time.time()

    _make_mistakes(first, faulty)
    faulty.run("systemctl stop pveproxy")
    _abort_backup(first)
    fault = f"pveproxy is not running on {faulty}"
    bed.team.wait_for_alert(fault, since=started)
    faulty.run("systemctl start pveproxy")

    bed.team.ask(f"snooze {rebooted} --duration 1h --reason firmware")
    _wait_for_boot(rebooted, _begin_reboot(rebooted, stop_s=130))
    time.sleep(_THREE_POLLS_S)

    posts = bed.team.read_posts(since=started)
    transcript = "\n\n".join(posts)
    assert len(posts) == 2, f"expected one alert and the snooze's announcement\n{transcript}"
    assert "pveproxy" in posts[0], transcript
    assert "firmware" in posts[1], transcript
    left = [
        text
        for code, text in _read_warnings(bed).items()
        if code not in earlier_warnings or code.startswith(("tasks.", "backup."))
    ]
    assert not left, "warnings remain\n" + "\n".join(left)
    overview = bed.team.expect_reply("overview", "firmware")
    assert "fail" not in overview, f"the overview reports a failure\n{overview}"
    for vmid in (_CT, _REBOOTED_CT):
        errors = bed.team.read_errors("guests", str(vmid))
        assert not errors, f"the healthy container {vmid} shows errors: {errors}"

    bed.team.ask(f"snooze end {rebooted}")
    first.run(f"pvesh delete /cluster/backup/{BACKUP_JOB}")
    for node, vmid in ((first, _CT), (rebooted, _REBOOTED_CT)):
        bed.destroy_container(node, vmid)
        node.run(f"rm -f /var/lib/vz/dump/vzdump-lxc-{vmid}-*")


SCENARIOS = (
    Scenario(_clean_reboot, Stage.CLUSTER, "A reboot by hand is one message, without a repair button"),
    Scenario(
        _ordinary_day, Stage.CLUSTER, "Typos, an aborted backup and a snoozed reboot hide no fault, and page nobody"
    ),
)
