"""Forced stops and resets. The VMs ignore their power button."""

import re
import time

from tests.acceptance.guest_checks import expect_boots, expect_ha_state, read_tasks, without_ha_failure
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_CT, HA_VM, PLAIN_CT, PLAIN_VM, Stage, Testbed
from tests.demo.request_cards import until

_VMS = (PLAIN_VM, HA_VM)
_CTS = (PLAIN_CT, HA_CT)
_SHUTDOWN_TIMEOUT_S = 1800  # so that Proxmox VE does not stop the VMs itself
_FORCE_AFTER_S = 20
_TIME_TO_STOP_S = 40
_HA_ROUNDS_S = 35  # time for three of HA's rounds, or for qmeventd, to start a guest again


def _force_off(bed: Testbed) -> None:
    node = bed.nodes[2]
    with without_ha_failure(bed):
        bed.team.change(f"guest shutdown {PLAIN_VM},{HA_VM},{PLAIN_CT},{HA_CT} --force", "Unsaved data")
        for vmid in _CTS:
            assert not bed.nodes_running(vmid), f"container {vmid} still runs"
        expect_ha_state(node, f"ct:{HA_CT}", "stopped")
        _expect_stopped_vms(bed)
        node.run(f"ha-manager set ct:{HA_CT} --state started; pct start {PLAIN_CT}")
        _start_vms(bed)

        _begin_shutdowns(bed)
        for vmid in _VMS:
            bed.team.change(f"guest shutdown {vmid} --force")
        _expect_stopped_vms(bed)
        _start_vms(bed)


def _force_reset(bed: Testbed) -> None:
    with without_ha_failure(bed):
        _reset_vms(bed)
        _begin_shutdowns(bed)
        _reset_vms(bed)


def _timed_force(bed: Testbed) -> None:
    """One list has both outcomes: the containers shut down in time, and the VMs do not."""
    node = bed.nodes[2]
    with without_ha_failure(bed):
        _expect_timed_force(bed, "reboot", forced=_VMS, clean=_CTS)
        _expect_started_vms(bed)
        expect_ha_state(node, f"ct:{HA_CT}", "started")

        for vmid in _CTS:
            node.run(f"kill -STOP $(lxc-info -Hp -n {vmid})")
        node.run(f"setsid -f qm shutdown {PLAIN_VM} --timeout {_SHUTDOWN_TIMEOUT_S} >/dev/null 2>&1")
        node.wait_for(_has_pending_shutdown(PLAIN_VM))
        _expect_timed_force(bed, "shutdown", forced=(*_VMS, *_CTS), clean=())
        _expect_stopped_vms(bed)
        expect_ha_state(node, f"ct:{HA_CT}", "stopped")
        for vmid in _CTS:
            assert not bed.nodes_running(vmid), f"container {vmid} still runs"

        node.run(f"ha-manager set ct:{HA_CT} --state started; pct start {PLAIN_CT}")
        _start_vms(bed)
        bed.wait_for_ha(node)


def _expect_timed_force(bed: Testbed, subcommand: str, forced: tuple[int, ...], clean: tuple[int, ...]) -> None:
    node = bed.nodes[2]
    started = node.run("date +%s")
    guests = ",".join(map(str, (*forced, *clean)))
    line = f"guest {subcommand} {guests} --force --timeout {_FORCE_AFTER_S}"
    bed.team.change(line, f"by force after {_FORCE_AFTER_S} s", "Unsaved data")
    result = bed.team.last_result
    for vmid in forced:
        times = _read_task_starts(node, vmid, started)
        waited_s = times["stop"] - times["shutdown"]
        assert waited_s >= _FORCE_AFTER_S, f"guest {vmid} was forced after {waited_s} s"
    for vmid in clean:
        assert "stop" not in _read_task_starts(node, vmid, started), f"guest {vmid} was forced off"
    counts = (result.count("its power was cut"), result.count("was not forced off"))
    assert counts == (len(forced), len(clean)), f"the result does not say how each guest went down\n{result}"


def _stopped_timed_force(bed: Testbed) -> None:
    """No guest shuts down, so only the Stop saves it. A later request must cut the power again."""
    node = bed.nodes[2]
    with without_ha_failure(bed):
        for vmid in _CTS:
            node.run(f"kill -STOP $(lxc-info -Hp -n {vmid})")  # its init then ignores the shutdown
        _stop_timed_force(bed, "shutdown", PLAIN_VM, HA_VM)
        _stop_timed_force(bed, "reboot", HA_VM)
        _stop_timed_force(bed, "reboot", PLAIN_CT)
        _stop_timed_force(bed, "shutdown", HA_CT)
        for sid in (f"vm:{HA_VM}", f"ct:{HA_CT}"):
            expect_ha_state(node, sid, "started")
        for vmid in _VMS:
            expect_boots(bed.vms[vmid], node, bed.vms[vmid].planned_boots)

        _expect_timed_force(bed, "reboot", forced=_CTS, clean=())
        bed.wait_for_ha(node)


def _stop_timed_force(bed: Testbed, subcommand: str, vmid: int, *later: int) -> None:
    node = bed.nodes[2]
    started = node.run("date +%s")
    line = f"guest {subcommand} {','.join(map(str, (vmid, *later)))} --force --timeout {_TIME_TO_STOP_S}"
    card = bed.team.begin_change(line)
    node.wait_for(_has_pending_shutdown(vmid))
    until(lambda: "Stop before the power cut" in card.text or None, lambda: card.text)
    bed.team.stop_from(card)
    card.tells("has cancelled the power cut")
    bed.team.await_result(line, card, "stopped")
    card.tells("was not forced off, because the request was stopped")
    assert set(_read_task_starts(node, vmid, started)) == {"shutdown"}, f"guest {vmid} got more than a shutdown"
    for other in later:
        assert not _read_task_starts(node, other, started), f"guest {other} was changed after the Stop"
    is_running = bed.vms[vmid].running_on(bed.nodes) if vmid in _VMS else bed.nodes_running(vmid)
    assert is_running, f"guest {vmid} no longer runs"


def _read_task_starts(node: Node, vmid: int, since: str) -> dict[str, int]:
    """Return when the guest's latest task of each type began, by the type without `qm` or `vz`."""
    pattern = rf"starting task UPID:(?:[^:]*:){{3}}(\w+):(?:qm|vz)(\w+):{vmid}:"
    return {type_: int(at, 16) for at, type_ in re.findall(pattern, node.run(f"journalctl --since @{since}"))}


def _overruled_shutdown(bed: Testbed) -> None:
    with without_ha_failure(bed):
        _force_off_during(bed, "shutdown")


def _overruled_reboot(bed: Testbed) -> None:
    node = bed.nodes[2]
    with without_ha_failure(bed):
        _force_off_during(bed, "reboot")
        for vmid, subcommand in ((PLAIN_VM, "reboot"), (HA_VM, "reboot"), (HA_VM, "shutdown")):
            _overrule(bed, vmid, subcommand, "reboot")
            expect_boots(bed.vms[vmid], node, bed.vms[vmid].planned_boots + 1)
        expect_ha_state(node, f"vm:{HA_VM}", "started")


def _force_off_during(bed: Testbed, subcommand: str) -> None:
    """Overrule the clean change of every guest, require that they stay off, and start them again."""
    node = bed.nodes[2]
    started = node.run("date +%s")
    for vmid in _CTS:
        node.run(f"kill -STOP $(lxc-info -Hp -n {vmid})")  # its init then ignores the shutdown
    for vmid in (*_VMS, *_CTS):
        _overrule(bed, vmid, subcommand, "shutdown")
    time.sleep(_HA_ROUNDS_S)

    _expect_stopped_vms(bed)
    expect_ha_state(node, f"ct:{HA_CT}", "stopped")
    for vmid in _CTS:
        assert not bed.nodes_running(vmid), f"container {vmid} still runs"
    for vmid in (*_VMS, *_CTS):
        tasks = read_tasks(node, vmid, started)
        assert not {"qmstart", "vzstart"}.intersection(tasks), f"guest {vmid} was started meanwhile: {tasks}"
    codes = [finding["code"] for finding in bed.team.read_report("status")["findings"]]
    assert "ha.service-not-restored" not in codes, "`status` takes a forced stop for an unrestored HA state"

    node.run(f"ha-manager set ct:{HA_CT} --state started; pct start {PLAIN_CT}")
    _start_vms(bed)
    bed.wait_for_ha(node)


def _overrule(bed: Testbed, vmid: int, clean: str, forced: str) -> None:
    node = bed.nodes[2]
    overruled = bed.team.begin_change(f"guest {clean} {vmid} --timeout {_SHUTDOWN_TIMEOUT_S}")
    node.wait_for(_has_pending_shutdown(vmid))
    bed.team.change(f"guest {forced} {vmid} --force", "Will stop", overruled.request_id)
    text = overruled.becomes("stopped")
    assert "stopped for" in text, f"the card does not say that it was overruled\n{text}"
    node.run(f"! {_has_pending_shutdown(vmid)} || exit 1")


def _force_during_reboot(bed: Testbed) -> None:
    """A transient unit holds up the node's shutdown, until the forced stops are long over."""
    other, _, node = bed.nodes
    other.run("systemd-run -p RemainAfterExit=yes -p ExecStop='sleep 240' -p TimeoutStopSec=300 true")
    other.planned_boots += 1
    line = f"reboot {other} --minutes 15"
    bed.team.wait_until_allowed(line)
    reboot = bed.team.begin_change(line)
    reboot.becomes("running")
    with without_ha_failure(bed, [node]):
        for vmid in _VMS:
            bed.team.change(f"guest shutdown {vmid} --force")
        _expect_stopped_vms(bed, among=bed.nodes[1:])  # the rebooting node has stopped its sshd
    assert reboot.state == "running", f"the reboot ended before the forced stops\n{reboot.text}"

    start = f"guest start {PLAIN_VM}"
    queued = bed.team.begin_change(start, "Will wait behind", reboot.request_id)
    bed.team.await_success(line, reboot)
    bed.team.await_success(start, queued)
    node.run(f"ha-manager set vm:{HA_VM} --state started")
    _expect_started_vms(bed)


def _reset_vms(bed: Testbed) -> None:
    node = bed.nodes[2]
    bed.team.change(f"guest reboot {PLAIN_VM},{HA_VM} --force", "Unsaved data")
    expect_ha_state(node, f"vm:{HA_VM}", "started")
    for vmid in _VMS:
        expect_boots(bed.vms[vmid], node, bed.vms[vmid].planned_boots + 1)
        node.wait_for(f"! {_has_pending_shutdown(vmid)}", 10)


def _begin_shutdowns(bed: Testbed) -> None:
    node = bed.nodes[2]
    node.run(f"ha-manager crm-command stop vm:{HA_VM} {_SHUTDOWN_TIMEOUT_S}")
    node.run(f"setsid -f qm shutdown {PLAIN_VM} --timeout {_SHUTDOWN_TIMEOUT_S} >/dev/null 2>&1")
    for vmid in _VMS:
        node.wait_for(_has_pending_shutdown(vmid))
    for vmid in _VMS:
        bed.vms[vmid].wait_for_write(node)


def _has_pending_shutdown(vmid: int) -> str:
    return f"pgrep -f '^task UPID:.*:(qm|vz)(shutdown|reboot):{vmid}:'"


def _expect_stopped_vms(bed: Testbed, among: list[Node] | None = None) -> None:
    expect_ha_state(bed.nodes[2], f"vm:{HA_VM}", "stopped")
    for vmid in _VMS:
        assert not bed.vms[vmid].running_on(among or bed.nodes), f"VM {vmid} still runs"


def _start_vms(bed: Testbed) -> None:
    bed.nodes[2].run(f"ha-manager set vm:{HA_VM} --state started; qm start {PLAIN_VM}")
    _expect_started_vms(bed)


def _expect_started_vms(bed: Testbed) -> None:
    node = bed.nodes[2]
    for vmid in _VMS:
        expect_boots(bed.vms[vmid], node, bed.vms[vmid].planned_boots + 1)
    expect_ha_state(node, f"vm:{HA_VM}", "started")


SCENARIOS = (
    Scenario(
        _force_off,
        Stage.MIXED,
        "`guest shutdown --force` of containers and hung VMs, in and outside HA; the VMs also with a shutdown pending",
        needs=("vms",),
    ),
    Scenario(
        _force_reset,
        Stage.MIXED,
        "`guest reboot --force` of VMs, in and outside HA, also with a shutdown pending",
        needs=("vms",),
    ),
    Scenario(
        _timed_force,
        Stage.MIXED,
        "`--force --timeout` cuts the power only of guests that have not shut down, in and outside HA",
        needs=("vms",),
    ),
    Scenario(
        _stopped_timed_force,
        Stage.MIXED,
        "Stop cancels the power cut of `--force --timeout`, for VMs, containers and a list, in and outside HA",
        needs=("vms",),
    ),
    Scenario(
        _overruled_shutdown,
        Stage.MIXED,
        "A forced stop takes over from the bot's shutdown of VMs and containers, in and outside HA",
        needs=("vms",),
    ),
    Scenario(
        _overruled_reboot,
        Stage.MIXED,
        "A forced stop takes over from the bot's reboot, and a reset from its reboot or shutdown",
        needs=("vms",),
    ),
    Scenario(
        _force_during_reboot,
        Stage.MIXED,
        "Forced stops run during another node's reboot, and a start waits for it",
        needs=("vms",),
    ),
)
