"""Check that chrony, Proxmox VE's default time service, keeps each node's clock synchronized."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.health.declaration import InRollout, declare_per_node
from bot.cluster.health.facts import Facts
from bot.cluster.health.node_health import STARTUP_S
from bot.core.action import CommandResult, Finding, ParseError, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName
from bot.core.units import DAY_S, SECOND_US

_NOT_INSTALLED = 127
_MAX_AGE_S = DAY_S  # chronyd still says "Normal" after it has lost all its servers
_NO_DAEMON = "506 Cannot talk to daemon"
_UNSYNCHRONIZED = "Not synchronised"
_LEAP_STATES = ("Normal", "Insert second", "Delete second", _UNSYNCHRONIZED)  # the last field (chronyc(1), tracking)


@dataclass(frozen=True)
class TimeSync:
    """The state of chronyd. timedatectl would cover other services too, but starts a unit and logs that each time."""

    ARGV: ClassVar[tuple[str, ...]] = ("chronyc", "-n", "-c", "tracking")
    MASKS: ClassVar[Masks] = NO_SECRETS

    is_installed: bool = True
    is_running: bool = True
    is_synchronized: bool = False

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == _NOT_INSTALLED:
            return cls(is_installed=False, is_running=False)
        if _NO_DAEMON in output.stdout + output.stderr:
            return cls(is_running=False)
        fields = output.stdout.strip().split(",")
        if output.exit != 0 or len(fields) < 5 or fields[-1] not in _LEAP_STATES:
            raise ParseError(f"line 1: {(output.stdout or output.stderr).strip()[:200]!r}")
        age_s = output.sent_at_us / SECOND_US - float(fields[3])  # of the last measurement
        return cls(is_synchronized=fields[-1] != _UNSYNCHRONIZED and age_s < _MAX_AGE_S)


def _check(_facts: Facts, node: NodeName, sync: TimeSync) -> Iterator[Finding]:
    if not sync.is_synchronized:
        fix = _CHECK_SOURCES if sync.is_running else _START
        yield Finding(Severity.WARNING, _NOT_SYNCHRONIZED.format(node=node), fix.format(node=node))


_NOT_SYNCHRONIZED = Text(
    "The clock of {node} is not synchronized, so it will drift from the others",
    code="node.clock-not-synchronized",
    traits=FindingTrait.MINOR,
)
_CHECK_SOURCES = Text("On {node}, chronyc sources shows which time servers answer")
_START = Text(
    "chronyd is not running. On {node}: {log_command}. Disarm HA before you start it if the clock is far off"
).suggest_log("systemctl status chrony")
CHECK = declare_per_node(
    "time-sync",
    Text("time synchronization"),
    TimeSync,
    _check,
    _NOT_SYNCHRONIZED,
    resolved=Text("The clock of {node} is no longer reported as unsynchronized"),
    rollout=InRollout.WAIT,
    grace_s=STARTUP_S,
    applies=lambda sync: sync.is_installed,
)
