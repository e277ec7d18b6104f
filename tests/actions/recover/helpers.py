"""The demo's sample cluster with its third node off, and a way to run a plan's steps there in process."""

from dataclasses import dataclass, field, replace

from bot.commands.cluster import Cluster
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import parse
from bot.core.action import CommandResult, NodeUnreachableError
from bot.core.bmc import Power
from bot.core.names import ClusterName
from bot.demo.cluster import workloads
from bot.demo.cluster.changes import resolve_program
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.simulated import SimulatedCluster, pve_new
from tests.support import in_process
from tests.support.processors import make_processor
from tests.support.simulated_nodes import SimulatedNodes

DEAD, FIRST, SECOND = "new03", "new01", "new02"
RECOVER = f"recover {DEAD}"
LINE = f"{RECOVER} --abandon 132 --disable-replication"


@dataclass
class Site(SimulatedNodes):
    """`answers` replaces the output of the reads that contain a word, by node and word. "" stands for every node."""

    answers: dict = field(default_factory=dict)

    def _answer(self, call):
        found = super()._answer(call)
        for (node, word), answer in self.answers.items():
            if (node == call.node or (not node and isinstance(found, CommandResult))) and word in " ".join(call.argv):
                if isinstance(answer, NodeUnreachableError):
                    return answer
                return (
                    replace(found, stdout=answer(found.stdout)) if callable(answer) else CommandResult(node, 0, answer)
                )
        return found

    def ask_bot(self, options="", **cluster_options):
        return in_process.run(self, f"{RECOVER} {options}", **cluster_options)

    def write(self, **fields):
        """Change /etc/pve without a change of membership."""
        self.cluster.change(lambda now: replace(pmxcfs.write(now, FIRST, **fields), changes=now.changes))

    def write_file(self, path, text):
        self.write(files=tuple((dict(self.cluster.situation.pve_of(FIRST).files) | {path: text}).items()))

    def guard(self, step):
        return self.cluster._run_guard(step.on, step.guard, 20)

    def execute(self, steps):
        """Apply the steps without their guards."""
        for step in steps:
            for stage in () if step.wait else resolve_program(step.argv).stages:
                assert self.cluster._run_stage(step.on, stage).goes_on, step.argv

    def report(self, plan, failed_at=None):
        cluster = Cluster(ClusterName("lab"), self)
        processor = make_processor({cluster.name: cluster}, in_process.ACTIONS, in_process.OPT_IN_RULES)
        if failed_at is None:
            return processor.reporter.final_report(plan, None)
        return processor.reporter.failure_report(plan, None, failed_at)

    @property
    def places(self):
        return {id_: (node, runs) for id_, node, _, runs in guests(self.cluster.situation, FIRST)}


def sample_site(cluster="pve-new", **changed):
    """`changed` holds new `GuestSpec` fields by guest name."""
    state = pve_new()
    specs = tuple(replace(guest, **changed.get(guest.name, {})) for guest in state.layout.guests)
    state = replace(state, layout=replace(state.layout, cluster=cluster, guests=specs, fence_s=None))
    site = Site(SimulatedCluster(workloads.sample_cluster(state)))
    site.cluster.power(DEAD, "off")
    return site


def gather_facts(line, bmcs=None, after=""):
    site = sample_site("pve-lab")
    if after:
        site.execute(in_process.run(site, after).plan.steps)
    command = parse(line, in_process.ACTIONS)
    collector = FactCollector(site, bmcs=bmcs)
    return collector.gather(
        command.subcommand.facts, lambda facts: command.subcommand.followup_reads(command.args, facts)
    )


def outline(plan):
    """Return each step's node and name, and the VMID or job that it acts on."""
    return [
        (step.on, step.argv[3], step.argv[4].rpartition("/")[2] if "/" in step.argv[4] else step.argv[5])
        if step.argv[0] == "sh"
        else (step.on, *step.argv[1:])
        for step in plan.steps
        if not step.wait
    ]


ANSWERS_PING = (SECOND, " paths "), "tcp 10.20.0.13 22 1|Connection refused\n"
REFUSALS = {"recover.still-on": ("", Power.ON, ()), "recover.off-but-answers": ("--fence", Power.OFF, (ANSWERS_PING,))}
