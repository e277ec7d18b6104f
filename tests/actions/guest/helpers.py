"""Example requests of `guest`, on a simulated cluster named pve-lab."""

from dataclasses import replace

from bot.actions import load_actions
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import parse
from bot.demo.cluster.handlers import tasks
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.pve import GuestSnapshot
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.workloads import with_shared_disks
from tests.actions.patch_day.harness import PLAIN
from tests.support.simulated_nodes import SimulatedNodes

LINES = (
    "guest start 101",
    "guest shutdown 100",
    "guest reboot 102",
    "guest migrate 100 pve02",
    "guest resume 300",
    "guest thaw 100",
    "guest unlock 200",
    "guest snapshot 100",
    "guest rollback 100 first",
    "guest delsnapshot 100 first",
    "guest backup 100 --storage local",
    "guest restore 100",
)


def gather_facts(line):
    state = replace(PLAIN, layout=replace(PLAIN.layout, cluster="pve-lab"), paused_guests=((300, "io-error"),))
    if line.startswith("guest thaw"):
        state = replace(state, unthawed_guests=frozenset({100}))
    if line.startswith("guest restore"):  # it needs a backup
        state = replace(state, layout=with_shared_disks(state.layout))
    cluster = SimulatedCluster(
        pmxcfs.write(state, "pve01", locks=((200, "backup"),), snapshots=(GuestSnapshot(100, "first", 1_798_813_269),)),
        defects=NONE,
        pace=0,
    )
    command = parse(line, load_actions())
    collector = FactCollector(SimulatedNodes(cluster))
    return collector.gather(
        command.subcommand.facts, lambda facts: command.subcommand.followup_reads(command.args, facts)
    )


def add_tasks(monkeypatch, vmid, ended, node="pve01"):
    def history(host, flag):
        for at_s, (type_, status) in enumerate(ended if host.node == node else [], int(host.clock) - 600):
            yield f"{tasks._upid(node, 5000, at_s, type_, str(vmid))}{flag} {at_s:08X} {status}\n"

    monkeypatch.setattr(tasks, "list_starts", history)


FAILED = ("qmrollback", "rbd error")
