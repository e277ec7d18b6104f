"""What test_step_monitor.py shares with other tests."""

from collections.abc import Callable
from dataclasses import dataclass, field

from bot.approvals.request import Progress, Request, State, StepRun
from bot.core.action import NodeUnreachableError
from bot.core.i18n import verbatim
from bot.core.names import ClusterName, NodeName, Secret
from bot.core.plan import Host
from bot.core.step_ticket import StepStatus, StepTicket
from bot.services.execution.step_monitor import PollTiming, StepMonitor
from tests.support.builders import NOON_US, make_request

BOOT = "6e1f"

DONE = StepStatus(BOOT, spent=True, is_active=False, result="success exited 0", out="ok\n")
WHOLE = StepStatus(BOOT, spent=False, is_active=False, result="")

PACE = PollTiming()

AWAY = NodeUnreachableError(verbatim("no route"))


@dataclass
class FakeNode:
    """A node on the bot's clock. `traces` gives its status from each second on; None means unreachable."""

    traces: dict[float, StepStatus | None]
    burns: list[bool | None] = field(default_factory=list)
    objection: str | None = ""
    passed_us: int = 0
    looks: list[float] = field(default_factory=list)
    tickets: list[StepTicket] = field(default_factory=list)
    burnt: list[StepTicket] = field(default_factory=list)

    def now_us(self) -> int:
        return NOON_US + self.passed_us

    def sleep(self, seconds: float) -> None:
        self.passed_us += round(seconds * 1_000_000)

    def host(self, _node: NodeName) -> Host:
        raise NotImplementedError

    def boot_id(self, _node: NodeName) -> str:
        return BOOT

    def check_status(self, _ticket: StepTicket) -> None:
        pass

    def start(self, ticket: StepTicket) -> str:
        self.tickets.append(ticket)
        if self.objection is None:
            raise AWAY
        return self.objection

    def trace(self, _ticket: StepTicket) -> StepStatus:
        passed_s = self.passed_us / 1_000_000
        self.looks.append(passed_s)
        status = [trace for at_s, trace in self.traces.items() if at_s <= passed_s][-1]
        if status is None:
            raise AWAY
        return status

    def burn(self, ticket: StepTicket) -> bool:
        self.burnt.append(ticket)
        answer = self.burns.pop(0) if len(self.burns) > 1 else self.burns[0]
        if answer is None:
            raise AWAY
        return answer


def make_monitor(node: FakeNode, secret: Callable[[str], Secret] = Secret) -> StepMonitor:
    return StepMonitor({ClusterName("pve-prod"): node}, node.now_us, node.sleep, secret, PACE)


def started(boot_id: str = BOOT, output: str = "") -> Request:
    return make_request(
        state=State.RUNNING, steps=(StepRun(0, Progress.STARTED, 1, boot_id, output=output, started_us=NOON_US),)
    )
