"""Guarded `ha-manager` steps and their preconditions, shared by the `ha` subcommands."""

from shlex import join, quote

from bot.actions.ha import takeover
from bot.actions.ha.facts import Facts, ResourceArgs
from bot.cluster.changes import guards
from bot.cluster.ha.checks import HA_NOT_DISARMED, MASTER_CURRENT
from bot.cluster.ha.config import HaResources
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.resources import QEMU
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Json, Step, Votes
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName
from bot.core.preconditions import precondition
from bot.core.step_intents import SetHaState, StepIntent

COMMAND_TIMEOUT_S = 60
DEFAULT_STATE = "started"  # HA's default requested state (HA/Resources.pm)


def resource_step(args: ResourceArgs, facts: Facts, title: Text, *words: str, declares: StepIntent) -> Step:
    argv = ("ha-manager", *words)
    config = facts.service_config(args.sid)
    return Step(
        require_executor(facts),
        title.format(sid=facts.full_sid(args.sid)),
        argv,
        resource_guard(args, facts, config.state if config else None, require_executor(facts)),
        timeout_s=COMMAND_TIMEOUT_S,
        declares=declares,
    )


def state_step(args: ResourceArgs, facts: Facts, title: Text, state: str) -> Step:
    sid = facts.full_sid(args.sid)
    return resource_step(args, facts, title, "set", sid, "--state", state, declares=SetHaState(sid, state))


def require_executor(facts: Facts) -> NodeName:
    """Return the node that runs the command.

    Raises:
        ValueError: No node is eligible. `check` refuses in that case.
    """
    if facts.executor is None:
        raise ValueError("no node can run HA commands")
    return facts.executor


def resource_guard(args: ResourceArgs, facts: Facts, state: str | None, node: NodeName) -> str:
    """Require the approved cluster, membership and guest location, and the requested `state`, or None for no resource."""
    name = facts.full_sid(args.sid)
    return guards.build_guard(
        guards.require_hostname(node),
        *guards.require_conf(facts.views.name, facts.version),
        *guards.require_ring(facts.view(node)),
        guards.require_output(
            "what HA is told of it",
            _configured_state_command(name),
            state or "nothing",
            (HAS_STATE if state else NOT_IN_HA).format(sid=name),
        ),
        *_guest_location_guard(args, facts),
        *takeover.guard_lines(args, facts, node),
    )


def _configured_state_command(name: str) -> str:
    """Return a command that prints the requested state: `started` if unset, `nothing` if the resource is absent."""
    head = quote(f"/^{name.replace(':', ': ')}$/,/^$/p")
    read_section = f"cat {HaResources.ARGV[-1]} 2>/dev/null | sed -n {head}"
    return f"""{read_section} | awk '{{ s = "{DEFAULT_STATE}" }} $1 == "state" {{ w = $2 }} END {{ print w ? w : s ? s : "nothing" }}'"""


def _guest_location_guard(args: ResourceArgs, facts: Facts) -> tuple[str, ...]:
    """Require the guest's configuration file to be on the same node as at approval."""
    guest = facts.guest(args.sid)
    if guest is None:
        return ()
    path = f"{NODES_DIR}/{guest.node}/{'qemu-server' if guest.kind == QEMU else 'lxc'}/{guest.id}.conf"
    return (
        precondition(
            ON_NODE.format(id=guest.id, node=guest.node),
            f"cat {path} >/dev/null 2>&1 || {{ echo 'guest {guest.id} is not on {guest.node}' >&2; exit 1; }}",
        ),
    )


def resource_preconditions(args: ResourceArgs, facts: Facts) -> dict[str, Json]:
    view, config, status, guest = (
        facts.view(require_executor(facts)),
        facts.service_config(args.sid),
        facts.service_status(args.sid),
        facts.guest(args.sid),
    )
    return {
        "cluster": facts.views.name,
        "config_version": facts.version,
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "service": facts.full_sid(args.sid),
        "told": config.state if config else None,
        "seen": [*status] if status else None,
        "guest": [guest.node, guest.kind] if guest else None,
        "armed": [*sorted(facts.armed)],
        "rules": [*facts.rules_of(args.sid)],
        **takeover.preconditions(args, facts, require_executor(facts)),
    }


def predict_votes(_args: object, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Return unchanged votes: HA does not affect them."""
    best = facts.views.best
    now = as_votes(best) if best else None
    return now, now


def undo_command(line: str) -> Text:
    return UNDO.format(line=suggest(line))


def manual_undo(*words: str) -> Text:
    """Describe an undo that the bot has no command for."""
    return MANUAL_FIX.format(command=join(("ha-manager", *words)))


def crm_step(facts: Facts, title: Text, *words: str, also_require: tuple[str, ...] = ()) -> Step:
    node, disarms = require_executor(facts), int(bool(facts.state and facts.state.disarm))
    lines = guards.build_guard(
        guards.require_hostname(node),
        *guards.require_conf(facts.views.name, facts.version),
        *guards.require_ring(facts.view(node)),
        precondition(MASTER_CURRENT, "ha=$(ha-manager status)"),
        guards.require_output(
            "stale HA masters", """printf '%s\\n' "$ha" | grep -c '^master .*old timestamp' || :""", 0, MASTER_CURRENT
        ),
        guards.require_output(
            "signs that HA is disarmed",
            """printf '%s\\n' "$ha" | grep -c '^fencing disarm' || :""",
            disarms,
            HA_DISARMED if disarms else HA_NOT_DISARMED,
        ),
        *also_require,
    )
    return Step(node, title, ("ha-manager", "crm-command", *words), lines, timeout_s=COMMAND_TIMEOUT_S)


def crm_preconditions(_args: object, facts: Facts) -> dict[str, Json]:
    view = facts.view(require_executor(facts))
    return {
        "cluster": facts.views.name,
        "config_version": facts.version,
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "disarm": facts.state.disarm if facts.state else None,
        "armed": [*sorted(facts.armed)],
    }


UNDO = Text("Run {line}")
MANUAL_FIX = Text("On any node: {command}")
HA_DISARMED = Text("HA is disarmed")
HAS_STATE = Text("the requested state of {sid} is {value}")
NOT_IN_HA = Text("{sid} is not an HA resource")
ON_NODE = Text("guest {id} is on {node}")
