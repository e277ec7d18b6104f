"""Whether a node's LRM can stop while HA is disarmed (pve-ha-manager 5.2.0, LRM.pm: shutdown_request and work).

Mode `ignore` leaves the services `started`, even after their guests were shut down. An LRM that has such services and
quorum takes its watchdog again when the node shuts down. Then the policy decides:

    policy       power-off  reboot
    conditional  exits      waits
    freeze       waits      waits
    failover     exits      exits
    migrate      exits      exits

It waits for a freeze that the disarmed master never applies. In manual maintenance mode it waits under every policy.

Before it exits, it runs a stop job for each resource, even a stopped one, in rounds of 10 s. If
quorum is lost between two rounds, it never exits, and its watchdog resets the node.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from shlex import join
from typing import ClassVar, Self

from bot.cluster.ha.status import INACTIVE_STATES, LRM_FILE, Ha
from bot.cluster.host.shutdown_jobs import LIST_JOBS, WATCHDOG_MARKER
from bot.cluster.parsing import filters
from bot.cluster.parsing.property_string import parse_properties
from bot.cluster.pve.guests.needs import NODES_DIR, require_grep_output
from bot.core.action import CommandResult, Finding, ParseError, PerNode, blocker
from bot.core.i18n import Text
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName, truncate
from bot.core.preconditions import precondition
from bot.core.script_files import load_script

DATACENTER_CFG = "/etc/pve/datacenter.cfg"
_DEFAULT, _FREEZE = "conditional", "freeze"
_MIGRATE = "migrate"
_ALLOW_POWER_OFF = (_DEFAULT, "failover", _MIGRATE)
_FEW_STOPPED = 16  # one worker finishes these in a round, even at a job per second
_QUORUM_UNIT = "pve-cluster-bot-keep-quorum"
_QUORUM_SCRIPT = "/run/pve-cluster-bot/keep-quorum.sh"


@dataclass(frozen=True)
class ShutdownPolicy:
    # Only this key: the file may hold a proxy password.
    ARGV: ClassVar[tuple[str, ...]] = ("grep", "^[[:space:]]*ha:", DATACENTER_CFG)
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = filters.each_line(filters.setting(filters.DATACENTER_KEYS))

    name: str = _DEFAULT

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        """Read the last line, which wins (pve-common, JSONSchema.pm: parse_config)."""
        require_grep_output(output)
        key, _, value = output.stdout.strip().rpartition("\n")[2].strip().partition(":")
        if output.stdout.strip() and key != "ha":
            raise ParseError(f"line 1: {output.stdout[:80]!r}")
        return cls(parse_properties(value).get("shutdown_policy") or _DEFAULT)


def check_policy(policy: PerNode[ShutdownPolicy]) -> Iterator[Finding]:
    """Refuse to power off a node that has active services under this policy, with HA disarmed in mode `ignore`."""
    if policy.any is None:
        why = next(iter(policy.errors.values()), "–")
        yield blocker(_POLICY_UNREADABLE.format(why=why), _CHECK_FILE.format(file=DATACENTER_CFG))
    elif policy.any.name == _FREEZE:
        yield blocker(_POLICY_FREEZES, _CHANGE_POLICY)
    elif policy.any.name not in _ALLOW_POWER_OFF:
        yield blocker(_POLICY_UNKNOWN.format(policy=truncate(policy.any.name)), _CHANGE_POLICY)


def require_policy(node: NodeName | None = None) -> str:
    """Return the guard line for `check_policy`. Without `node`, the services of all nodes count."""
    return precondition(_POLICY_ALLOWS, _read_active(node), _POLICY)


def check_released(node: NodeName, ha: Ha | None) -> Iterator[Finding]:
    """Refuse to shut down a single node that disarmed HA cannot take its services from, whatever the policy."""
    if ha and ha.disarm and (sids := ha.holding(node)):
        yield blocker(_NOT_RELEASED.format(node=node, services=truncate(", ".join(sids), 200)), command="ha arm")


def require_released(node: NodeName) -> str:
    """Return the guard line for `check_released`."""
    return precondition(_RELEASED.format(node=node), _read_active(node), _NOT_DISARMED)


def require_idle_lrm(node: NodeName, ha: Ha, policy: ShutdownPolicy) -> str | None:
    """Return the guard line that the node's LRM has released its watchdog, or None if that should not be awaited.

    The master reports `disarmed` while the LRMs still work off their jobs, which may start a guest. An LRM queues a job
    for each stopped resource in every round, so with many of them it may never become idle. It still exits at
    shutdown, except under the policy `migrate`.
    """
    states = [state for home, state in ha.services.values() if home == node]
    if not states:
        return None
    if states.count("stopped") <= _FEW_STOPPED:
        return _NO_WATCHDOG.replace("@FIX@", "See journalctl -u pve-ha-lrm")
    if policy.name == _MIGRATE:
        fix = "With many stopped HA resources, it may never release it. Then set the shutdown policy to conditional"
        return _NO_WATCHDOG.replace("@FIX@", fix)
    return None


def keep_quorum(limit_s: int) -> str:
    """Return shell lines that make the coming shutdown keep corosync running while any member's LRM needs quorum.

    They start a unit that systemd stops before corosync, and whose stop job waits for up to `limit_s`. If no shutdown
    follows, the unit ends by itself. The caller defines the shell function `refuse`.
    """
    return f"""cat >{_QUORUM_SCRIPT} <<'QUORUM'
{_AWAIT_LRMS}QUORUM
systemd-run --quiet --collect --unit="{_QUORUM_UNIT}-$$" --description="Keep quorum until all HA LRMs have exited" \\
  -p After="corosync.service corosync-qdevice.service pve-cluster.service" -p TimeoutStopSec={limit_s} \\
  -p ExecStop="/bin/sh {_QUORUM_SCRIPT}" sleep 120 || refuse "cannot start the unit that keeps quorum"
"""


def _read_active(node: NodeName | None) -> str:
    return _READ_ACTIVE.replace("@NODE@", node or "[^,}]*")


_FIRST_ARGUMENT = "'\"$1\"'"  # for use between single quotes
# The file is missing if HA was never used.
_READ_ACTIVE = rf"""manager=$({join(Ha.ARGV)} 2>/dev/null | tr -d ' \n"')
active=$(printf '%s\n' "$manager" | grep -o '{{[^{{}}]*}}' | grep -E '[{{,]node:@NODE@[,}}]' |
  grep -Ev '[{{,]state:({"|".join(sorted(INACTIVE_STATES))})[,}}]') || :"""
_NOT_DISARMED = """case $manager in *disarm:*)
  [ -z "$active" ] || { echo "HA is disarmed and has active resources here, so its LRM may never stop" >&2; exit 1; } ;;
esac"""
# Without quorum, the LRM gets no lock and exits.
_POLICY = rf"""if [ -n "$active" ] && corosync-quorumtool -siH >/dev/null 2>&1; then
  options=$(LC_ALL=C cat {DATACENTER_CFG} 2>&1) || case $options in
    *'No such file or directory') ;;
    *) echo "cannot read {DATACENTER_CFG}" >&2; exit 1 ;;
  esac
  policy=$(printf '%s\n' "$options" | sed -n 's/^[[:space:]]*ha://p' | tail -n 1 | tr , '\n' |
    sed -n 's/[[:space:]]*$//; s/^[[:space:]]*shutdown_policy=//p' | tail -n 1)
  case $policy in
    ''|{"|".join(_ALLOW_POWER_OFF)}) ;;
    *) echo "the HA shutdown policy is $policy" >&2; exit 1 ;;
  esac
fi"""
_NO_WATCHDOG = f"""[ -z "$(ls -d {WATCHDOG_MARKER} 2>/dev/null)" ] ||
  {{ echo "HA still holds this node's watchdog. @FIX@" >&2; exit 1; }}"""

_AWAIT_LRMS = load_script(
    __name__,
    "await_lrms.sh",
    NODES_DIR=NODES_DIR,
    LRM_FILE=LRM_FILE,
    READ_ACTIVE=_READ_ACTIVE.replace("@NODE@", _FIRST_ARGUMENT),
)
DONE_IF_KEEPING_QUORUM = f"""{join(LIST_JOBS)} 2>/dev/null |
  awk '$4 == "running" {{ n++; unit = $2 }} END {{ exit !(n == 1 && unit ~ /^{_QUORUM_UNIT}-/) }}' &&
  {{ echo "the node is shutting down, and only keeps quorum for the others"; exit 0; }}
"""
"""Ends the wait for a node that waits for later ones. Without pam_systemd, an open SSH connection outlives sshd."""

_POLICY_FREEZES = Text(
    "HA's shutdown policy is `freeze`. With HA disarmed, nodes with HA resources would hang in their shutdown, with "
    "their watchdogs armed",
    code="poweroff.policy-freeze",
)
_POLICY_UNKNOWN = Text(
    "HA's shutdown policy is “{policy}”, which the bot does not know. Nodes may hang in their shutdown",
    code="poweroff.policy-unknown",
)
_POLICY_UNREADABLE = Text(
    "Cannot read HA's shutdown policy, under which nodes may hang in their shutdown: {why}",
    code="poweroff.policy-unreadable",
)
_CHANGE_POLICY = Text(
    "Change it until the cluster is back, under Datacenter → Options → HA Settings, or on any node: "
    "`pvesh set /cluster/options --ha shutdown_policy=conditional`. Then try again"
)
_CHECK_FILE = Text("Check that {file} can be read, then try again")
_NOT_RELEASED = Text(
    "HA is disarmed and still has active resources on {node}, whose shutdown could hang with its watchdog armed: "
    "{services}",
    code="reboot.ha-not-released",
)
_POLICY_ALLOWS = Text("HA's shutdown policy allows a power-off")
_RELEASED = Text("disarmed HA has no active resource on {node}")
