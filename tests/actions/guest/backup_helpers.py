"""What test_backup.py shares with other tests."""

from dataclasses import replace

from bot.approvals.messages import InteractionType
from bot.approvals.request import State
from bot.approvals.requirements import ApproverQuota
from bot.approvals.routine import is_routine
from bot.core.action import CommandResult
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.workloads import with_shared_disks
from tests.support.builders import ALICE
from tests.support.in_process import OPT_IN_RULES
from tests.support.rollout_harness import RolloutHarness

RULE = replace(OPT_IN_RULES[0], groups=ALICE.groups, approvals=(ApproverQuota("ops", 1),), self_confirm_routine=True)
GUESTS = (
    GuestSpec(100, "qemu", "web", "pve01"),
    GuestSpec(101, "qemu", "db", "pve01"),
    GuestSpec(102, "lxc", "dns", "pve01"),
    GuestSpec(103, "qemu", "old", "pve01", runs=False),
    GuestSpec(200, "qemu", "mail", "pve02"),
    GuestSpec(300, "qemu", "wiki", "pve03"),
)
GUEST_S, DAY_S = 20, 86_400


class Site(RolloutHarness):
    """`answers` replaces the output of the reads that contain a word."""

    def __init__(self, engine, **options):
        layout = with_shared_disks(Layout(nodes=("pve01", "pve02", "pve03"), has_qdevice=False, guests=GUESTS))
        layout = replace(layout, files=(*layout.files, ("ha/resources.cfg", "vm: 101\n\tstate started\n\n")))
        super().__init__(engine, ClusterState(layout), (RULE, *OPT_IN_RULES[1:]), **options)
        self.cluster._pace = 1  # for backups; steps still take no time
        self.answers, send = {}, self.nodes.send

        def answer(call, *others):
            for word, (code, output) in self.answers.items():
                if word in call.argv:
                    return CommandResult(call.node, code, output, output * bool(code), sent_at_us=self.clock())
            return send(call, *others)

        self.nodes.send = answer

    def ask(self, line):
        return self.bot.runner.workflow.process(line, ALICE)

    def plan(self, line):
        response = self.ask(line)
        assert response.proposal, response.refusal or [
            finding.text.render("en") for finding in response.report.findings
        ]
        return response.proposal.plan

    def blockers(self, line):
        response = self.ask(line)
        assert response.blocked, response.refusal
        return [finding.code for finding in response.report.findings if finding.blocks]

    def confirm(self, line):
        id_ = self.submit(line)
        self.act(InteractionType.APPROVE, id_, *([ALICE] if is_routine(self.get(id_).plan) else []))
        return id_

    def start(self, line):
        id_ = self.confirm(line)
        self.tick()
        self.tick()
        assert (self.get(id_).state, self.get(id_).is_background) == (State.RUNNING, True)
        return id_

    def write(self, name, text):
        files = dict(self.cluster.situation.pve_of("pve01").files) | {name: text}
        self.cluster.change(lambda state: pmxcfs.write(state, "pve01", files=tuple(files.items())))


def job(*lines, name="nightly"):
    return f"vzdump: {name}\n\tschedule 02:00\n" + "".join(f"\t{line}\n" for line in lines) + "\n"


def warnings(plan):
    return [finding.code for finding in plan.findings if finding.level == "warning"]


def edit_log(site, edit):
    probe = site.nodes.probe

    def edited(*arguments):
        result = probe(*arguments)
        return replace(result, stdout=edit(result.stdout))

    site.nodes.probe = edited
