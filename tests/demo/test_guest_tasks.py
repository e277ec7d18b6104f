"""The simulated nodes list a task while they work on a guest. The types are from recordings of Proxmox VE 9.2."""

from dataclasses import replace

import pytest

from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.pve.tasks.running import Task, Tasks
from bot.core.action import CommandResult
from bot.demo.cluster.changes import resolve_program
from bot.demo.cluster.simulated import pve_prod
from bot.demo.cluster.units import TransientUnit
from tests.actions.patch_day.harness import PatchDay

pytestmark = pytest.mark.integration  # simulated guards run in a real shell


@pytest.fixture
def day():
    day = PatchDay(pve_prod(ceph=True, disks=True))
    yield day
    day.cluster.close()


def read(day, node, fact):
    output = day.cluster.run(node, fact.ARGV)
    return fact.parse(CommandResult(node, output.exit, output.stdout, output.stderr))


def run_until_slow(day, step, vmid):
    """Run the step's stages up to the one that waits for the guest, and return the others."""
    day.change(slow_guests=frozenset({vmid}))
    stages = list(resolve_program(step.argv).stages)
    while stages[0].ready(day.cluster.situation, step.on, 0):
        day.cluster._run_stage(step.on, stages.pop(0))
    return stages


@pytest.mark.parametrize(
    ("line", "task_type"),
    [
        ("guest snapshot 200 second", "qmsnapshot"),
        ("guest snapshot 202 second", "vzsnapshot"),
        ("guest rollback 200 first", "qmrollback"),
        ("guest rollback 202 first", "vzrollback"),
        ("guest delsnapshot 200 first", "qmdelsnapshot"),
        ("guest delsnapshot 202 first", "vzdelsnapshot"),
        ("guest migrate 200", "qmigrate"),
        ("guest migrate 202", "vzmigrate"),
        ("guest migrate 100", "qmigrate"),  # through HA
    ],
)
def test_task_is_listed_until_the_work_ends(day, line, task_type):
    vmid = int(line.split()[2])
    node = day.cluster.situation.layout.guest(vmid).node
    if "first" in line:
        day.run(f"guest snapshot {vmid} first")
    step = day.plan(line).steps[0]
    remaining = run_until_slow(day, step, vmid)
    assert read(day, "pve03", Tasks).running == (Task(node, task_type, str(vmid)),)
    running = [task for task in read(day, node, TaskHistory).tasks if task.is_running]
    assert [(task.type, task.vmid) for task in running] == [(task_type, vmid)]
    for stage in remaining:
        day.cluster._run_stage(step.on, stage)
    assert read(day, "pve03", Tasks).running == ()


def test_power_loss_leaves_the_lock_without_its_task(day):
    run_until_slow(day, day.plan("guest snapshot 200").steps[0], 200)
    day.cluster.power("pve02", "off")
    day.cluster.power("pve02", "on")
    assert read(day, "pve02", Tasks).running == ()
    assert (200, "snapshot") in day.cluster.situation.pve_of("pve02").locks


def test_killed_command_leaves_the_lock_without_its_task(day):
    step = day.plan("guest snapshot 200").steps[0]
    day.cluster.change(lambda state: replace(state, slow_guests=frozenset({200})))
    units = day.cluster._units[step.on]
    units.start(TransientUnit("ticket", (), 0.5, step.argv), "")
    units._running["ticket"].thread.join()
    assert read(day, "pve02", Tasks).running == ()
    assert (200, "snapshot") in day.cluster.situation.pve_of("pve02").locks
