"""Facts and helpers for `evacuate pve01` on a quorate three-node cluster."""

import json
import re
import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from bot.cluster.operations.evacuate.facts import Args, Facts
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.storage.space import StorageSpace
from bot.commands.plans import planner
from bot.commands.policy import requirements_for
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import parse
from bot.core.action import CommandResult, Finding, NodeUnreachableError, RemoteCommand, Report
from bot.core.i18n import Text, verbatim
from bot.core.names import ClusterName, NodeName
from bot.core.plan import Plan
from bot.demo.cluster.model.defects import Defects
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.simulated import SimulatedCluster
from tests.support.healthy_cluster import THREE
from tests.support.in_process import ACTIONS

LINE = "evacuate pve01"
GIB = 1024**3
HA_FILES = {
    "manager": "/etc/pve/ha/manager_status",
    "services": "/etc/pve/ha/resources.cfg",
    "jobs": "/etc/pve/replication.cfg",
    "storages": "/etc/pve/storage.cfg",
}
STORAGES = (
    "dir: local\n\tpath /var/lib/vz\n\nlvmthin: local-lvm\n\tthinpool data\n\nzfspool: tank\n\tpool tank\n\nbtrfs: pool\n\tpath /pool\n\n"
    "nfs: nas\n\tserver 10.0.1.9\n\nlvmthin: fast\n\tthinpool fast\n\tnodes pve01,pve02\n"
)
SHARED = ("nas",)


@dataclass(frozen=True)
class FakeGuest:
    """A guest's API entry and configuration file. `answer` overrides its migration preconditions.

    The API is not asked about a guest with `config`, which is the whole of its configuration file.
    """

    id: int
    kind: str = "qemu"
    runs: bool = True
    node: str = "pve01"
    gib: float = 2
    template: bool = False
    status: str = ""
    answer: Mapping[str, Any] = field(default_factory=dict)
    refuses: str = ""
    file: str = ""
    config: str = ""
    used_gib: float = 0

    @property
    def row(self) -> dict[str, Any]:
        status = self.status or ("running" if self.runs else "stopped")
        size = {
            "maxmem": int(self.gib * GIB),
            "mem": int(self.used_gib * GIB),
            "maxcpu": 2,
            "template": int(self.template),
        }
        named = {"name": f"g{self.id}", "node": self.node, "status": status}
        return {"id": f"{self.kind}/{self.id}", "type": self.kind, "vmid": self.id, **named, **size}

    @property
    def grepped(self) -> str:
        path = f"/etc/pve/nodes/{self.node}/{'lxc' if self.kind == 'lxc' else 'qemu-server'}/{self.id}.conf"
        lines = (self.config or self.file).splitlines()
        return "".join(f"{path}:{line}\n" for line in lines if re.match(GuestConfigs.argv()[-1], line))

    @property
    def told(self) -> str:
        if self.config:
            return f"guest {self.kind} {self.id} -\n"
        others = {node: {} for node in THREE.nodes if node != self.node}
        of_vm = {"running": int(self.runs), "not_allowed_nodes": others, "local_disks": [], "local_resources": []}
        own = of_vm if self.kind == "qemu" else {}
        output = f"+{self.refuses}\n" if self.refuses else f"+{json.dumps(own | dict(self.answer))}\n"
        lines = "".join(f"|{line}\n" for line in self.file.splitlines())
        return f"guest {self.kind} {self.id} {255 if self.refuses else 0}\n{output}{lines}"


@dataclass
class EvacuationNodes:
    """Simulated nodes with configurable guests, capacity and HA files.

    Attributes:
        memory_gib: The (total, used) memory of each node.
        files: File contents, keyed as in `HA_FILES`.
        rules: The content of rules.cfg.
        free_gib: The free space of every storage, and `used_gib` the rest.
        silent: The unreachable nodes.
        answers: Other output, by node and command.
        inactive: The (node, storage) pairs that pvestatd does not publish.
        mute: Commands that contain this text get no answer.
    """

    guests: Sequence[FakeGuest] = ()
    memory_gib: Mapping[str, tuple[float, float]] = field(
        default_factory=lambda: dict.fromkeys(("pve01", "pve02", "pve03"), (64, 8))
    )
    files: Mapping[str, str] = field(default_factory=dict)
    rules: str = ""
    settings: str = ""
    free_gib: float = 500
    silent: frozenset[str] = frozenset()
    mute: str = ""
    answers: Mapping[tuple[str, tuple[str, ...]], str] = field(default_factory=dict)
    inactive: Collection[tuple[str, str]] = ()
    used_gib: float = 0
    cluster: SimulatedCluster = field(default_factory=lambda: SimulatedCluster(ClusterState(THREE), defects=Defects()))
    names: tuple[NodeName, ...] = tuple(map(NodeName, THREE.nodes))

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        return [self._answer(call) for call in calls]

    def _answer(self, call: RemoteCommand) -> CommandResult | NodeUnreachableError:
        words = " ".join(call.argv)
        if call.node in self.silent or (self.mute and self.mute in words):
            return NodeUnreachableError(verbatim("no route"))
        own = self.answers.get((call.node, call.argv), self._own(words))
        if own is None and call.argv == GuestProcesses.ARGV:
            own = self._processes(call.node)
        if own is None and call.argv == StorageSpace.ARGV:
            own = "end\n"  # nothing is measured, so `free_gib` counts
        if own is not None:
            return CommandResult(call.node, 0, own)
        output = self.cluster.run(str(call.node), call.argv)
        return CommandResult(
            call.node,
            output.exit,
            output.stdout + self._published(output.stdout),
            output.stderr,
            sent_at_us=time.time_ns() // 1000,
        )

    def _processes(self, node: str) -> str:
        running = [guest for guest in self.guests if guest.runs and guest.status != "stopped"]
        return "".join(f"{guest.kind} {guest.id}\n" for guest in running if guest.node == node)

    def _published(self, stdout: str) -> str:
        """Return the lines that .rrd, if this is that file, has for the storages besides `local`."""
        lines = re.findall(r"^(pve-storage-9.0/(\w+)/)local(:.*\n)", stdout, re.MULTILINE)
        return "".join(
            f"{key}{name}{usage}"
            for key, node, usage in lines
            for name in ("local-lvm", "tank", "pool", "nas", "fast")
            if (node, name) not in self.inactive
        )

    def _own(self, words: str) -> str | None:
        if words == " ".join(Resources.ARGV):
            return json.dumps([*(guest.row for guest in self.guests), *self._nodes(), *self._storages()])
        if "move-conditions" in words:
            node, *bounds = words.partition("move-conditions")[2].split()
            own = [guest for guest in self.guests if guest.node == node]
            own = [guest for guest in own if not bounds or guest.id in range(*map(int, bounds))]
            return "".join(guest.told for guest in own) + f"all {len(own)}\n"
        if words.startswith(" ".join(GuestConfigs.argv())):
            return "".join(guest.grepped for guest in self.guests if f"/etc/pve/nodes/{guest.node}" in words.split())
        if "migration-settings" in words:
            return self.settings
        if "rules.cfg" in words:
            return f"==> /etc/pve/ha/rules.cfg <==\n{self.rules}\n==> /etc/pve/ha/groups.cfg <==\n"
        known = {"storages": STORAGES, **self.files}
        return next((known[name] for name, path in HA_FILES.items() if name in known and words == f"cat {path}"), None)

    def _nodes(self) -> list[dict[str, Any]]:
        return [
            {
                "type": "node",
                "node": name,
                "status": "online",
                "maxmem": int(all_ * GIB),
                "mem": int(used * GIB),
                "maxcpu": 8,
            }
            for name, (all_, used) in self.memory_gib.items()
        ]

    def _storages(self) -> list[dict[str, Any]]:
        size = {
            "status": "available",
            "maxdisk": int((self.free_gib + self.used_gib) * GIB),
            "disk": int(self.used_gib * GIB),
        }
        return [
            {"type": "storage", "storage": name, "node": node, "shared": int(name in SHARED)}
            | ({"status": "unknown"} if (node, name) in self.inactive else size)
            for name in ("local", "local-lvm", "tank", "pool", "nas", "fast")
            for node in self.memory_gib
            if name != "fast" or node != "pve03"
        ]


def args(line: str = LINE) -> Args:
    found: Args = parse(line, ACTIONS).args
    return found


def gather_facts(*guests: FakeGuest, line: str = LINE, **more: Any) -> Facts:
    command = parse(line, ACTIONS)
    facts: Facts = FactCollector(EvacuationNodes(guests, **more)).gather(
        command.subcommand.facts, partial(command.subcommand.followup_reads, command.args)
    )
    return facts


def default_facts(**more: Any) -> Facts:
    """Return facts with a running VM, a stopped VM and a running container."""
    return gather_facts(FakeGuest(100), FakeGuest(101, runs=False), FakeGuest(102, "lxc"), **more)


def build_plan(facts: Facts, line: str = LINE) -> Plan:
    command, name = parse(line, ACTIONS), ClusterName("pve-lab")
    return planner.build_plan(command, name, line, facts, requirements_for(command, name, ()))


def check(facts: Facts, line: str = LINE) -> list[Finding]:
    change = planner.change_of(parse(line, ACTIONS))
    return change.check(args(line), facts)


def blocking(facts: Facts, line: str = LINE) -> list[str]:
    return [found.text.render("en") for found in check(facts, line) if found.blocks]


def finding(facts: Facts, text: Text, line: str = LINE) -> Finding:
    return next(found for found in check(facts, line) if found.code == text.code)


def success_report(before: Facts, after: Facts, line: str = LINE) -> Report:
    report: Report = parse(line, ACTIONS).subcommand.report(args(line), before, after)
    return report


def failure_report(before: Facts, after: Facts, number: int, line: str = LINE) -> Report:
    change = planner.change_of(parse(line, ACTIONS))
    assert change.failure_report is not None
    return change.failure_report(args(line), before, after, number)
