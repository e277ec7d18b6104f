"""The part of `ha set` that takes a resource out of HA's error state.

HA then accepts only `disabled`, and any other state only once the master has seen that (pve-ha-manager 5.2.0,
API2/HA/Resources.pm: check_service_state, and Manager.pm: next_state_error).
"""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.ha import steps
from bot.actions.ha.checks import DISARMED_WARNING, IN_ERROR
from bot.actions.ha.facts import Facts, SetArgs
from bot.cluster.ha.checks import suggest_arming
from bot.cluster.operations.evacuate.scripts import SERVICE_STATE
from bot.cluster.pve.guests import protected
from bot.core.action import NOT_YET, Finding, Severity, Step, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

_DISABLED = "disabled"
_WAIT_S = 180
_CLEARED = f"""set -eu
sid=$1
{SERVICE_STATE}
ha=$(ha-manager status) || exit {NOT_YET}
case $(state) in
  *" error" | *" clearing error flag") echo "$sid: $(state)"; exit {NOT_YET} ;;
esac
"""


def check(args: SetArgs, facts: Facts, node: str) -> Iterator[Finding]:
    """Check that the error of a resource on `node` can be cleared safely."""
    sid = facts.full_sid(args.sid)
    guest = facts.guest(args.sid)
    is_online = any(name == node and facts.views.online(name) for name in facts.nodes)
    if args.state == "ignored":  # whoever asks for that expects the guest to be left alone
        yield blocker(IN_ERROR.format(sid=sid), _CHOOSE_STATE.format(sid=sid))
        return
    if args.state == "started" and not is_online:
        # A resource in error does not keep its node's watchdog armed (Tools.pm, count_active_services).
        yield blocker(_NODE_OFFLINE.format(sid=sid, node=node), _MOVE_STOPPED.format(sid=sid, node=node))
    for host, processes in facts.processes.by_node.items():
        runs_copy = host != node and args.sid.id in processes.kinds and not facts.views.is_unjoined(host)
        if args.state == "started" and runs_copy:
            yield blocker(_RUNS_ELSEWHERE.format(sid=sid, host=host, node=node), command="diagnose")
    if facts.state and facts.state.disarm:
        yield suggest_arming(blocker(DISARMED_WARNING.format(state=facts.state.disarm)), facts.views, facts.state)
    yield from facts.require_master()
    if is_online and (guest is None or facts.may_run(guest)):
        yield from protected.check_shutdown(facts.protected, [args.sid.id])
        # In the error state, `qm shutdown` only asks HA, which refuses. HA never kills a container.
        if sid.startswith("vm:"):
            yield blocker(_POWERS_OFF.format(sid=sid), _SHUT_DOWN_FIRST.format(sid=sid))
        else:
            yield Finding(Severity.WARNING, _INTERRUPTS.format(sid=sid))
    yield Finding(Severity.NOTE, _CLEARS.format(sid=sid))


def plan(args: SetArgs, facts: Facts, request: Step) -> tuple[Step, ...]:
    """Put the steps that clear the error before `request`, which sets the new state."""
    sid = facts.full_sid(args.sid)
    disable = steps.state_step(args, facts, _DISABLE, _DISABLED)
    probe = ("sh", "-c", _CLEARED, "ha-error-cleared", sid)
    wait = Step(disable.on, _WAIT, probe, timeout_s=_WAIT_S, wait=True, key_commands=("ha-manager status",))
    return disable, wait, replace(request, guard=steps.resource_guard(args, facts, _DISABLED, request.on))


_DISABLE = Text("Disable {sid} to clear its error")
_WAIT = Text("Wait for HA to clear the error")
_CLEARS = Text("This clears the error state of {sid}, but does not fix its cause", code="ha.clears-error")
_INTERRUPTS = Text(
    "{sid} may still be running. Clearing the error shuts it down",
    code="ha.clearing-stops-guest",
    traits=FindingTrait.DOWNTIME,
)
_POWERS_OFF = Text(
    "{sid} may still be running. To clear the error, HA would power it off if it took over 60 s to shut down",
    code="ha.clearing-powers-off",
)
_SHUT_DOWN_FIRST = Text(
    "Shut it down from inside the guest, and try again. Or take it out of HA, which leaves it running, and add it "
    "again: {suggestion}"
).suggest("ha remove {sid}")
_CHOOSE_STATE = Text(
    "Clear the error with `--state started` or `--state stopped`. To leave the guest as it is: {suggestion}"
).suggest("ha remove {sid}")
_NODE_OFFLINE = Text(
    "{sid} is in error state on {node}, which is offline. If the guest still runs there, HA would start a second copy",
    code="ha.error-node-offline",
    traits=FindingTrait.NODE_ABSENT,
)
_RUNS_ELSEWHERE = Text(
    "{sid} still runs on {host}. A second copy on {node} would corrupt its disks", code="ha.error-runs-elsewhere"
)
_MOVE_STOPPED = Text("Bring {node} back, or have HA move the guest without starting it: {suggestion}").suggest(
    "ha set {sid} --state stopped"
)
