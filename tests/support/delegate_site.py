"""A cluster that a team shares with neighbors, and everything that one of its delegates can read of a command."""

import json
from dataclasses import dataclass, replace

from bot.approvals.delegate_views import screen_request
from bot.approvals.requirements import describe_approvers
from bot.core.delegation import DELEGABLE
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.demo.cluster.model.layout import Layout
from bot.demo.cluster.model.state import ClusterState, QnetdHostState
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.workloads import with_shared_disks
from bot.slack.outbound.replies import render_report
from bot.slack.views.modals import APPROVE, PLAN, render_request_modal
from bot.slack.views.plan import plan_text
from bot.slack.views.request_card import render_card
from tests.actions.patch_day.harness import PatchDay
from tests.support.builders import NOON_US, make_request
from tests.support.delegated_cluster import ALONE, OPERATORS_RULE, configured, member_of
from tests.support.in_process import Result, build_processor
from tests.support.simulated_nodes import SimulatedNodes

DEV = member_of("devs")
OPERATOR = member_of("operators", name="olive")
NOW_S = NOON_US // 1_000_000
_CONFIG = f'{OPERATORS_RULE}[[delegation]]\ngroups = ["devs"]\npools = ["dev"]\nactions = {list(DELEGABLE)}\n{ALONE}'
_OWN_GUESTS = (
    GuestSpec(100, "qemu", "shop-web", "pve01", pool="dev"),
    GuestSpec(101, "qemu", "shop-worker", "pve01", runs=False, pool="dev"),
    GuestSpec(102, "lxc", "shop-queue", "pve03", pool="dev"),
    GuestSpec(108, "qemu", "shop-db", "pve02", pool="dev"),
)


@dataclass(frozen=True)
class Neighbors:
    """Three VMs of another team: one runs beside VM 100, one is stopped there, and HA keeps one away from VM 108."""

    first_vmid: int = 7711
    name: str = "payroll"
    rule: str = "away-from-payroll"

    @property
    def guests(self):
        return (
            GuestSpec(self.first_vmid, "qemu", f"{self.name}-a", "pve01"),
            GuestSpec(self.first_vmid + 1, "qemu", f"{self.name}-b", "pve01", runs=False),
            GuestSpec(self.first_vmid + 2, "qemu", f"{self.name}-c", "pve03"),
        )

    def build_state(self):
        layout = Layout()
        rival = self.guests[2].id
        files = dict(with_shared_disks(layout).files) | {
            "user.cfg": "pool:dev::100,101,102,108::\n",
            "ha/resources.cfg": f"vm: 108\n\tstate started\n\nvm: {rival}\n\tstate started\n\n",
            "ha/rules.cfg": f"resource-affinity: {self.rule}\n\taffinity negative\n\tresources vm:108,vm:{rival}\n\n",
        }
        guests = tuple(
            replace(guest, storage=NFS, image_format="qcow2" if guest.kind == "qemu" else "raw")
            for guest in (*_OWN_GUESTS, *self.guests)
        )
        layout = replace(layout, empty=frozenset(layout.nodes), guests=guests, files=tuple(files.items()))
        return ClusterState(layout, outside=QnetdHostState(signed=(layout.cluster,)))


def with_failed_starts(state, vmid, node="pve01", error="volume 'nfs:iso/setup.iso' does not exist"):
    tasks = tuple((vmid, node, NOW_S - age_s, error) for age_s in (300, 200))
    return replace(state, start_tasks=(*state.start_tasks, *tasks))


class _TimelessNodes(SimulatedNodes):
    def _answer(self, call):
        return replace(super()._answer(call), sent_at_us=NOON_US)


class DelegateSite(PatchDay):
    """Its clock stands still, so that equal states give equal answers."""

    def __init__(self, state):
        self.cluster = SimulatedCluster(state, clock=lambda: NOW_S, defects=NONE, pace=0)
        self.processor = configured(build_processor(_TimelessNodes(self.cluster), clock=lambda: NOON_US), _CONFIG)
        self.output = ""

    def ask(self, line, user=DEV):
        return self.processor.process(line, user)

    def answer(self, line, user=DEV):
        return Result(self.ask(line, user))

    def needs(self, line):
        return describe_approvers(self.ask(line).proposal.requirements).render("en")

    def read(self, line):
        """Return the reply with its JSON, or else the card, the approval form and the full plan."""
        response = self.ask(line)
        if response.proposal:
            return read_request(make_request(made=response.proposal.plan, requirements=response.proposal.requirements))
        if response.refusal:
            return response.refusal.render("en")
        blocks = [part.block for part in render_report(response.report, "en", "lab")]
        return json.dumps([blocks, response.report.data], ensure_ascii=False)


def read_request(request):
    """Leave out the hash, which covers the whole plan."""
    shown = replace(screen_request(request), plan_hash="0" * 64)
    card = render_card(shown, NOON_US, "en", shows_output=False)
    modals = [render_request_modal(kind, shown, "D1", "en", shows_output=False) for kind in (APPROVE, PLAN)]
    return json.dumps([card.text, card.blocks, modals, plan_text(shown.plan, "en")], ensure_ascii=False)
