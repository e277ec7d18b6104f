"""What test_snapshots.py shares with other tests."""

from dataclasses import replace

from bot.approvals import routine
from bot.approvals.staleness import stale_reason
from bot.core.action import Severity
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.model.state import ClusterState, Layout
from tests.actions.patch_day.harness import NODES, PatchDay
from tests.support.simulated_nodes import SimulatedNodes

STORAGES = """dir: local\n\tpath /var/lib/vz\n\tcontent backup,images\n
lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n
zfspool: tank\n\tpool tank\n\tsparse\n
nfs: nfs\n\tpath /mnt/pve/nfs\n\tserver nas\n\texport /pve\n
"""
GUESTS = (
    GuestSpec(100, "qemu", "web", "pve01", storage="local-lvm"),
    GuestSpec(101, "qemu", "cold", "pve01", runs=False, storage="local-lvm"),
    GuestSpec(102, "lxc", "dns", "pve01", storage="tank"),
    GuestSpec(103, "qemu", "raw", "pve01", storage="nfs"),
    GuestSpec(105, "qemu", "zvol", "pve01", storage="tank"),
)

JOB = "local: 102-0\n\ttarget pve02\n\tsource pve01\n\n"


def cluster(*lines, **files):
    all_files = (("storage.cfg", STORAGES), *((f"{name}.cfg", text) for name, text in files.items()))
    day = PatchDay(ClusterState(Layout(nodes=NODES, has_qdevice=False, guests=GUESTS, files=all_files)))
    for line in lines:
        assert day.run(line).level is Severity.GOOD, day.output
    return day


def edit_answers(monkeypatch, command, old, new):
    ask = SimulatedNodes.ask

    def edited(nodes, calls):
        answers = zip(calls, ask(nodes, calls), strict=True)
        return [
            replace(answer, stdout=answer.stdout.replace(old, new, 1)) if call.argv == command else answer
            for call, answer in answers
        ]

    monkeypatch.setattr(SimulatedNodes, "ask", edited)


def snapshots(day):
    return [(each.vmid, each.name) for each in day.cluster.situation.pve_of("pve01").snapshots]


def edit_snapshots(day, **changes):
    edited = tuple(replace(each, **changes) for each in day.cluster.situation.pve_of("pve01").snapshots)
    day.cluster.change(lambda state: pmxcfs.write(state, "pve01", snapshots=edited))


def findings(plan):
    return {finding.code: finding for finding in plan.findings}


def is_routine(plan):
    return routine.is_routine(routine.with_verdict(plan, None))


def staleness(day, proposal):
    return stale_reason(proposal.plan, day.processor.replanner.replan(proposal.plan, proposal.requirements).plan)
