"""What test_outage_runs.py shares with other tests."""

from dataclasses import replace

from bot.approvals.request import State
from bot.cluster.operations.reboot.boot import ARM_POWEROFF_NAME
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.output.files import guests
from bot.services.measures.outages import find_outage
from tests.support.builders import ALICE
from tests.support.in_process import OPT_IN_RULES
from tests.support.rollout_harness import CHANNEL, CLUSTER, RolloutHarness, three_nodes

NODES = ("pve01", "pve02", "pve03")
HA_VM, FIRST, SECOND, IDLE = 100, 300, 200, 201
GUESTS = (
    GuestSpec(HA_VM, "qemu", "web", "pve01", storage=NFS),
    GuestSpec(SECOND, "lxc", "db", "pve02", storage=NFS, startup="order=2"),
    GuestSpec(IDLE, "qemu", "test", "pve02", runs=False, storage=NFS),
    GuestSpec(FIRST, "qemu", "dns", "pve03", storage=NFS, startup="order=1", onboot=True),
)
DOWN, UP = "poweroff --all", "return --all"


class Site(RolloutHarness):
    def __init__(self, engine, nodes=NODES, ceph=NODES, *, ha=True, guests=GUESTS, **options):
        state = three_nodes(nodes=nodes, ceph=ceph, guests=guests)
        files = (*state.layout.files, *[("ha/resources.cfg", f"vm: {HA_VM}\n\tstate started\n")] * ha)
        super().__init__(engine, replace(state, layout=replace(state.layout, files=files)), OPT_IN_RULES, **options)
        self.began, self.reports = self.condition(), []

    def new_bot(self):
        bot = super().new_bot()

        def render(request, report):
            self.reports.append(report)
            return bot.runner.render_result(request, report)

        return replace(bot, runner=replace(bot.runner, render_result=render))

    def last_report(self):
        return self.reports[-1].level, {finding.code for finding in self.reports[-1].findings}

    @property
    def state(self):
        return self.cluster.situation

    def run(self, line, expected=State.SUCCEEDED):
        return self.finish(self.approved(line), expected)

    def finish(self, id_, expected=State.SUCCEEDED):
        self.dispatch()
        request = self.get(id_)
        assert request.state is expected, (request.why, [run.output for run in request.steps if run.output])
        return request

    def findings(self, line):
        answer = self.bot.runner.workflow.process(line, ALICE, CHANNEL)
        found = answer.proposal.plan.findings if answer.proposal else answer.report.findings
        return {finding.code: finding.blocks for finding in found}

    def powered(self):
        return [node for node in self.nodes.names if self.state.power_of(node) is Power.ON]

    def power_on(self, *nodes):
        for node in nodes or self.nodes.names:
            self.cluster.power(node, "on")

    def running(self):
        return {id_: node for id_, node, _, runs in guests(self.state, "pve01") if runs}

    def condition(self):
        return self.powered(), self.running(), self.state.pve_of("pve01").ha.disarm, self.state.has_noout

    def disarm(self, mode):
        self.cluster.change(lambda now: pmxcfs.write(now, "pve01", ha=replace(now.pve_of("pve01").ha, disarm=mode)))

    def set_policy(self, policy):
        files = {**dict(self.state.pve_of("pve01").files), "datacenter.cfg": f"ha: shutdown_policy={policy}\n"}
        self.cluster.change(lambda now: pmxcfs.write(now, "pve01", files=tuple(files.items())))

    def answer(self, argv, result_for):
        """Replace a read's result on each node for which `result_for` returns one."""
        send = self.nodes.send
        self.nodes.send = lambda call, *rest: (call.argv == argv and result_for(call.node)) or send(call, *rest)

    def advice(self):
        """Return the commands that the last report suggests."""
        texts = (text.render("en") for text in self.reports[-1].next)
        return [text.rpartition("/pve-cluster ")[2] for text in texts if "/pve-cluster " in text]

    def outage(self):
        return find_outage(self.bot.requests, CLUSTER)

    def changes(self):
        """Return the commands sent since the last call, in short."""
        tickets, self.nodes.started = self.nodes.started, []
        return [summarize(ticket) for ticket in tickets]

    def assert_restored(self):
        assert (self.condition(), self.outage()) == (self.began, None)


def summarize(ticket):
    name, *words = ticket.argv[3:] if ticket.argv[0] == "sh" else (" ".join(ticket.argv[2:]),)
    ids = (int(word.split(":")[1]) for word in words if ":" in word)
    return (name, ticket.node) if name == ARM_POWEROFF_NAME else (name, *ids)
