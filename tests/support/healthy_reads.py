"""Healthy answers to the node checks, to complete recordings that cover corosync only."""

from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.ha.commands import CrmCommands
from bot.cluster.ha.config import HaRules
from bot.cluster.ha.log import FenceLog
from bot.cluster.ha.status import Lrms
from bot.cluster.host.clock import Clock
from bot.cluster.host.root_disk import RootDisk, RootInodes
from bot.cluster.host.services import Daemons
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.pools import ThinPools, ZfsPools
from bot.cluster.pve.run_record import RunRecords
from bot.cluster.pveceph.health import CephStatus
from bot.core.action import CommandResult
from tests.support.declared_checks import healthy_answers

NODES = [f"pve0{number}" for number in range(1, 6)]
METRICS = "".join(f"pve-node-9.0/{node}:600::0:0.2\n" for node in NODES)
ANSWERS = {
    CrmCommands: "",
    CephStatus: "",
    Clock: "0.000000000\n",
    Lrms: "",
    **dict.fromkeys((FenceLog, GuestProcesses, RunRecords, ThinPools, ZfsPools), ""),
    NodeMetrics: f"==> /etc/pve/.rrd <==\n{METRICS}",
    PmxcfsLog: "",
    RootDisk: "/dev/mapper/pve-root 12340592 74504 12266088 1% /\n",
    RootInodes: "6291456 6203114\n",
    Daemons: "Id=pvestatd.service\nLoadState=loaded\nActiveState=active\nResult=success\nExecMainStatus=0\n",
}


NO_RULES = "".join(f"head: {path}: No such file or directory\n" for path in HaRules.ARGV[4:])


def healthy_reads():
    reads = {(node, " ".join(fact.ARGV)): text for node in NODES for fact, text in ANSWERS.items()}
    for argv, answer in healthy_answers().items():
        reads |= {(node, " ".join(argv)): CommandResult(node, *answer) for node in NODES}
    return reads | {(node, " ".join(HaRules.ARGV)): CommandResult(node, 1, "", NO_RULES) for node in NODES}
