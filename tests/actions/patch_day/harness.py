"""Plan requests and run their steps, guards and probes on the simulator, without Slack or a database."""

from dataclasses import replace
from functools import cache
from types import SimpleNamespace
from uuid import uuid4

from bot.actions import load_actions
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax.parser import parse
from bot.core.action import NOT_YET
from bot.core.plan import Host
from bot.core.step_ticket import PROBE_PREFIX
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.demo.cluster.output import files
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.units import TransientUnit
from bot.slack.outbound.replies import render_report
from tests.support.builders import ALICE
from tests.support.in_process import OPT_IN_RULES
from tests.support.processors import make_processor
from tests.support.simulated_nodes import SimulatedNodes, wait_for_unit

NODES = ("pve01", "pve02", "pve03")
PLAIN = ClusterState(Layout(nodes=NODES, has_qdevice=False))
PROBES_PER_WAIT = 2


def _host(node):
    return Host(f"root@{node}:22", "SHA256:key")


class PatchDay:
    """A cluster whose commands take no time. `output` is that of the latest step."""

    def __init__(self, state=PLAIN):
        self.cluster = SimulatedCluster(state, defects=NONE, pace=0)
        executor = SimpleNamespace(host=_host, trusted_host=_host)
        cluster = replace(SimulatedNodes(self.cluster).as_cluster(), executor=executor)
        self.processor = make_processor({cluster.name: cluster}, load_actions(), OPT_IN_RULES)
        self.output = ""

    def copy(self):
        other = PatchDay(self.cluster.situation)
        other.cluster._boots = dict(self.cluster._boots)
        return other

    def change(self, **fields):
        self.cluster.change(lambda state: replace(state, **fields))

    def change_packages(self, node, **fields):
        state = self.cluster.situation
        self.change(packages=tuple({**dict(state.packages), node: replace(state.packages_of(node), **fields)}.items()))

    def ask(self, line):
        return self.processor.process(line, ALICE)

    def plan(self, line):
        response = self.ask(line)
        assert response.proposal, response.refusal.render("en") if response.refusal else response.report.data
        return response.proposal.plan

    def blockers(self, line):
        response = self.ask(line)
        assert response.blocked
        return [finding.code for finding in rendered(response.report).findings if finding.blocks]

    def run(self, line, before_step=lambda _step: None):
        """Return the result or the failure report, as a bot would that lost the earlier facts in a restart."""
        plan = self.plan(line)
        for number, step in enumerate(plan.steps):
            if before_step(step) == "stop" or not self.run_step(step):
                return rendered(self.processor.reporter.failure_report(plan, None, number))
        return rendered(self.processor.reporter.final_report(plan, None))

    def run_step(self, step):
        if step.wait:
            exits = (self._probe(step) for _ in range(PROBES_PER_WAIT))
            return next((code for code in exits if code != NOT_YET), NOT_YET) == 0
        units, ticket = self.cluster._units[step.on], uuid4().hex
        units.start(TransientUnit(ticket, (("/bin/sh", "guard"),), 30, step.argv), step.guard)
        wait_for_unit(self.cluster, step.on, ticket)
        result = units.ticket_files(ticket)
        self.output = result.out + result.err
        return result.result.startswith("success") and step.marker in result.out

    def _probe(self, step):
        output = self.cluster.run(step.on, (*PROBE_PREFIX, *step.argv))
        self.output = output.stdout + output.stderr
        return output.exit if self.cluster.situation.power_of(step.on) is Power.ON else NOT_YET

    def boot_id(self, node):
        return self.cluster.run(node, ("cat", "/proc/sys/kernel/random/boot_id")).stdout

    def service_state(self):
        """Everything that a run must leave as it found it."""
        state = self.cluster.situation
        pve = state.pve_of("pve01")
        records = [path for path, _ in pve.files if path.endswith(".json")]
        return sorted(files.guests(state, "pve01")), pve.ha.asked, state.noout, records


@cache
def _with_ha_and_ceph():
    day = PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, ceph=NODES, guests_per_node=5)))
    day.run("ha add 200")
    return day


def with_ha_and_ceph():
    return _with_ha_and_ceph().copy()


def example_facts(line, stopped=(), **packages):
    """Return the facts for a command on a cluster named pve-lab. The other arguments describe pve02."""
    day = PatchDay(replace(PLAIN, layout=replace(PLAIN.layout, cluster="pve-lab", ceph=NODES)))
    day.change_packages("pve02", **packages)
    day.change(stopped=frozenset(("pve02", unit) for unit in stopped))
    command = parse(line, load_actions())
    collector = FactCollector(SimulatedNodes(day.cluster))
    return collector.gather(
        command.subcommand.facts, lambda facts: command.subcommand.followup_reads(command.args, facts)
    )


def stop_at(phase):
    return lambda step: "stop" if step.phase == phase else None


def codes(report):
    return {finding.code for finding in report.findings}


def rendered(report):
    """Render the report in both languages, which fails on a missing value. Run with -s to read it."""
    english, _french = (
        "\n".join(block.text for block in render_report(report, language, "pve-prod")) for language in ("en", "fr")
    )
    print(f"\n{english}")  # noqa: T201
    return report
