"""What test_end_to_end.py shares with other tests."""

import json
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from uuid import uuid4

from bot.approvals.messages import InboundCommand, Interaction, InteractionType
from bot.cluster.pve.resources import Resources
from bot.commands.cluster import Cluster
from bot.core.action import CommandResult
from bot.core.names import ClusterName, Secret
from bot.core.plan import Host
from bot.core.step_ticket import StepStatus
from bot.services.approval_service import ApprovalService
from bot.services.clock import now_us
from bot.services.command_handler import CommandHandler
from bot.services.execution.cluster_support import support_for
from bot.services.execution.runner import Runner
from bot.services.execution.step_monitor import StepMonitor
from bot.services.inbox_worker import InboxWorker
from bot.slack.outbound.notices import RequestNotices
from bot.slack.outbound.replies import build_replies
from bot.slack.views.modals import fits_in_modal
from bot.store import SqlInbox, SqlLedger, SqlOutbox, SqlRequestRepository
from tests.app.dispatch.directory import OpenDirectory
from tests.app.dispatch.harness import ALICE, BOB
from tests.real_pve.replay import ReplayedNodes
from tests.support.in_process import ACTIONS
from tests.support.processors import make_processor

ID = "abc"


class RecordedCluster(ReplayedNodes):
    """The healthy recording; steps get the recorded `outputs` in order.

    No evacuated node was recorded, so guests that have migrated are moved within the recorded answers.
    """

    def __init__(self, *outputs):
        super().__init__("healthy", "evacuate pve01")
        self.outputs, self.started, self.moved = outputs, [], {}

    def ask(self, calls):
        return [self._current(call, answer) for call, answer in zip(calls, super().ask(calls), strict=True)]

    def _current(self, call, answer):
        if self.moved and call.argv == Resources.ARGV:
            rows = [row | self.moved.get(row.get("vmid"), {}) for row in json.loads(answer.stdout)]
            return replace(answer, stdout=json.dumps(rows))
        if len(self.moved) == 2 and "move-conditions" in call.argv:
            return replace(answer, stdout="all 0\n")
        return answer

    def host(self, node):
        return Host(f"root@{node}:22", f"SHA256:{node}")

    def boot_id(self, _node):
        return "boot"

    def trusted_host(self, node):
        return self.host(node)

    def check_status(self, _ticket):
        pass

    def start(self, ticket):
        if "finished successfully" in self.outputs[len(self.started)].stdout:
            self.moved[int(ticket.argv[2])] = {"node": ticket.argv[3]}
        self.started.append(" ".join(ticket.argv))
        return ""

    def probe(self, node, _argv, _fingerprint):
        return CommandResult(node, 0, "")

    def trace(self, _ticket):
        output = self.outputs[len(self.started) - 1]
        result = f"{'exit-code' if output.exit else 'success'} exited {output.exit}"
        return StepStatus("boot", spent=True, is_active=False, result=result, out=output.stdout, err=output.stderr)


class Bot:
    def __init__(self, engine, nodes):
        cluster, people = Cluster(ClusterName("lab"), nodes, frozenset({"C1"}), executor=nodes), OpenDirectory()
        processor, notices = make_processor({cluster.name: cluster}, ACTIONS), RequestNotices(now_us, "en", "")
        self.inbox, self.outbox = SqlInbox(engine, now_us), SqlOutbox(engine)
        self.requests, self.ledger = SqlRequestRepository(engine, now_us), SqlLedger(engine, now_us)
        approvals = ApprovalService(
            self.requests, people, self.ledger.record, notices.alarm, "", rules=processor, channels=people
        )
        self.handler = CommandHandler(processor, people, people, approvals, now_us, lambda: ID, "en", fits_in_modal)
        step_monitor = StepMonitor({cluster.name: nodes}, now_us, lambda _s: None, Secret)
        self.runner = Runner(
            self.requests,
            processor,
            people,
            notices.tell,
            step_monitor,
            lambda _s: None,
            "test",
            build_support=support_for(processor),
        )
        self.interim = []

    def receive(self, line, account=ALICE, act=None):
        self.inbox.put(
            InboundCommand(str(uuid4()), line, account, "slack", now_us(), "C1", "http://127.0.0.1/reply", act=act)
        )
        with ThreadPoolExecutor(1) as pool:
            InboxWorker(
                self.handler, self.inbox, build_replies, lambda _event: None, pool, send_progress=self.interim.extend
            ).wake()
        return self.messages()

    def approve_and_run(self, account=BOB):
        self.receive(
            "approve", account, Interaction(InteractionType.APPROVE, ID, "button", self.requests.get(ID).plan_hash)
        )
        self.runner.run(ID)
        return self.requests.get(ID).state

    def messages(self):
        sent = []
        while due := self.outbox.due(1, now_us=now_us()):
            self.outbox.sent(due[0], now_us=now_us())
            sent += due
        return sent
