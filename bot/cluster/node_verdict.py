"""The state of one node, decided here for every command and alert. `ClusterViews.verdict` collects the evidence."""

from dataclasses import dataclass
from enum import StrEnum

from bot.cluster.fitness import NodeFault
from bot.core.action import Json
from bot.core.bmc import BmcState, Power
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.silence import is_silence
from bot.core.times.parsing import format_timestamp


class NodeState(StrEnum):
    """Only `OFF` proves that a node runs no guest."""

    MEMBER = "member"
    OUTSIDE = "outside"  # running, but not in the main partition
    ON_BUT_SILENT = "on-but-silent"  # frozen, booting or cut off
    OFF = "off"  # verified by its BMC
    UNKNOWN = "unknown"  # silent, without a reading from a BMC


@dataclass(frozen=True, kw_only=True)
class NodeVerdict:
    """The evidence about a node, and the state that follows from it.

    Attributes:
        is_member: Whether the main partition counts it, whether or not the bot reaches it.
        has_output: Whether it runs the bot's commands.
        other_signs: Its answers apart from SSH: to the API, or to a member's probes.
        may_be_quorate: Whether it could be working in a quorate partition that the bot cannot see.
        fault: Why it cannot run a step, although it is running.
        is_listed_standalone: Whether the cluster lists it, but it has no cluster configuration and cannot rejoin.
        lacks_quorum: Whether it reports itself that it has no quorum. It can regain that at any time.
    """

    node: NodeName
    is_member: bool = False
    has_output: bool = False
    ssh_error: Text | None = None
    other_signs: tuple[Text, ...] = ()
    bmc: BmcState | None = None
    bmc_error: Text | None = None
    may_be_quorate: bool = False
    fault: NodeFault | None = None
    is_listed_standalone: bool = False
    lacks_quorum: bool = False

    @property
    def state(self) -> NodeState:
        """Any sign of life outweighs the BMC, whose reading may be older or belong to another machine."""
        if self.is_member:
            return NodeState.MEMBER
        if self.signs_of_life:
            return NodeState.OUTSIDE
        if self.power is None:
            return NodeState.UNKNOWN
        return NodeState.OFF if self.power is Power.OFF else NodeState.ON_BUT_SILENT

    @property
    def is_off(self) -> bool:
        return self.state is NodeState.OFF

    @property
    def is_on_but_silent(self) -> bool:
        return self.state is NodeState.ON_BUT_SILENT

    @property
    def is_running(self) -> bool:
        """Whether the bot or a member sees it run."""
        return self.state in {NodeState.MEMBER, NodeState.OUTSIDE}

    @property
    def power(self) -> Power | None:
        return self.bmc.power if self.bmc else None

    @property
    def responds(self) -> bool:
        """Whether its SSH server answers the bot, if only with a refusal."""
        return self.has_output or (
            self.ssh_error is not None and has_trait(self.ssh_error.code, FindingTrait.SSH_ANSWERED)
        )

    @property
    def has_new_host_key(self) -> bool:
        return self.ssh_error is not None and self.ssh_error.code == "ssh.host-key-changed"

    @property
    def is_silent(self) -> bool:
        """Whether the bot tried SSH and got no answer. This is the only meaning of "silent" in a decision.

        A node that refuses the login is not silent, nor is one that the bot did not try. Those only lack `has_output`.
        """
        return not self.has_output and self.ssh_error is not None and is_silence(self.ssh_error)

    @property
    def signs_of_life(self) -> tuple[Text, ...]:
        return (OVER_SSH, *self.other_signs) if self.responds else self.other_signs

    def describe(self, *, with_time: bool = True) -> Text:
        """State the verdict with its evidence. A reading has its time, because the text may be read much later."""
        if self.is_member:
            return _MEMBER.format(node=self.node)
        if self.is_listed_standalone:
            return LISTED_STANDALONE.format(node=self.node)
        if self.signs_of_life:
            return _OUTSIDE.format(node=self.node, signs=join_texts(self.signs_of_life, "; "))
        if self.bmc:
            statement = POWER_STATEMENTS[self.bmc.power].format(node=self.node)
            return with_reading_time(statement, self.bmc) if with_time else statement
        return POWER_UNKNOWN.format(node=self.node, reason=self.bmc_error or _NO_BMC)

    @property
    def next_command(self) -> str:
        """A command that is safe in this state and leads on, without /pve-cluster."""
        if self.is_member:
            return ""
        if self.is_running or self.may_be_quorate:
            return "diagnose quorum"
        return f"power off {self.node}" if self.is_on_but_silent else f"impact {self.node}"

    def to_json(self) -> Json:
        return {
            "state": str(self.state),
            "evidence": self.describe().render("en"),
            "next_command": self.next_command or None,
        }


def with_reading_time(text: Text, reading: BmcState) -> Text:
    if not reading.read_at_us:
        return text
    return _READ_AT.format(text=text, at=format_timestamp(reading.read_at_us))


OVER_SSH = Text("the bot's SSH")
OVER_API = Text("the API on port 8006")
POWER_STATEMENTS = {
    Power.OFF: Text("{node} is powered off, according to its BMC"),
    Power.ON: Text("{node} is on but silent: its BMC reports that the power is on"),
    Power.CHANGING: Text("{node} is silent, and its BMC reports that it is powering on or off"),
}
POWER_UNKNOWN = Text("{node} does not respond, and its power state is unknown: {reason}")
LISTED_STANDALONE = Text(
    "{node} is still listed in the cluster, but is now a standalone host. It was probably reinstalled or reset",
    code="node.listed-standalone",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE | FindingTrait.IMPACT_NODE_DOWN,
)
_MEMBER = Text("{node} is a member of the cluster")
_OUTSIDE = Text("{node} is running outside the cluster. It answers: {signs}")
_NO_BMC = Text("no BMC was read")
_READ_AT = Text("{text} (as of {at})")
