"""Steps shared by `maintenance enter` and `leave`: send the request to HA, then wait for the result."""

from dataclasses import dataclass
from shlex import quote

from bot.cluster.changes import guards
from bot.cluster.ha.checks import HA_NOT_DISARMED, MASTER_CURRENT
from bot.cluster.ha.live_status import READ_HA
from bot.cluster.operations.disk_copies import DiskCopies
from bot.cluster.operations.maintenance import messages, scripts
from bot.cluster.operations.maintenance.facts import Args, Facts
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Json, Step, Votes
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.preconditions import precondition
from bot.core.step_intents import AwaitHa, SetHaMaintenance

DEFAULT_WAIT_MINUTES = 10
COMMAND_TIMEOUT_S = 60


@dataclass(frozen=True)
class Direction:
    """Entering or leaving maintenance.

    Attributes:
        subcommand: The argument for `ha-manager crm-command node-maintenance`.
        way: The argument for the wait script.
    """

    subcommand: str
    way: str


ENTER, LEAVE = Direction("enable", scripts.IN), Direction("disable", scripts.OUT)


def require_executor(args: Args, facts: Facts) -> NodeName:
    """Return the node that runs the command.

    Raises:
        ValueError: No node is eligible. `check` refuses in that case.
    """
    executor = facts.executor(args.node)
    if executor is None:
        raise ValueError("no node can run HA commands")
    return executor


def request_command(node: NodeName, way: Direction) -> tuple[str, ...]:
    return ("ha-manager", "crm-command", "node-maintenance", way.subcommand, node)


def request_step(
    args: Args, facts: Facts, way: Direction, title: Text, copies: DiskCopies, on: NodeName | None = None
) -> Step:
    """Return the request. `copies` has the disks that HA copies as a result."""
    on = on if on and on in facts.command_nodes else require_executor(args, facts)
    return Step(
        on,
        title.format(node=args.node),
        request_command(args.node, way),
        _request_guard(args, facts, way, on, copies),
        timeout_s=COMMAND_TIMEOUT_S,
        declares=SetHaMaintenance(args.node, is_on=way is ENTER),
    )


def wait_step(args: Args, facts: Facts, way: Direction, sids: tuple[str, ...]) -> Step:
    minutes = args.minutes or DEFAULT_WAIT_MINUTES
    return Step(
        require_executor(args, facts),
        WAIT.format(minutes=minutes),
        scripts.probe(args.node, way.way, sids),
        timeout_s=minutes * 60,
        wait=True,
        declares=AwaitHa(sids, source=args.node) if way is ENTER else AwaitHa(sids, target=args.node),
    )


def _request_guard(args: Args, facts: Facts, way: Direction, node: NodeName, copies: DiskCopies) -> str:
    """Require the approved cluster, membership, services and maintenance state, and room for the disks."""
    return guards.build_guard(
        guards.require_hostname(node),
        *guards.require_conf(facts.views.name, facts.version),
        *guards.require_ring(facts.view(node)),
        precondition(MASTER_CURRENT, READ_HA),
        guards.require_output("stale HA masters", _count_command("^master .*old timestamp"), 0, MASTER_CURRENT),
        guards.require_output(
            "nodes in maintenance of this name",
            _count_command(f"^lrm {args.node} (maintenance mode"),
            int(facts.is_in_maintenance(args.node)),
            SAME_MODE.format(node=args.node),
        ),
        _require_same_resources(args.node, facts),
        *(
            [guards.require_output("signs that HA is disarmed", _count_command("^fencing disarm"), 0, HA_NOT_DISARMED)]
            if way is ENTER
            else []
        ),
        *copies.guard_lines(),
    )


def require_resources_at_rest(node: NodeName, facts: Facts) -> tuple[str, ...]:
    """Require the planned resources on the node. HA lists a moving one under its source, before it has a task."""
    moving = _count_command("^service .*, \\(migrate\\|relocate\\))")
    return (
        precondition(_NONE_MOVING, READ_HA),
        guards.require_output("HA resources in migration", moving, 0, _NONE_MOVING),
        _require_same_resources(node, facts),
    )


def _require_same_resources(node: NodeName, facts: Facts) -> str:
    planned = " ".join(facts.services_on(node))
    return guards.require_output(
        "HA's services there", _services_command(node), planned, SAME_RESOURCES.format(node=node)
    )


def _count_command(pattern: str) -> str:
    return f"""printf '%s\\n' "$ha" | grep -c {quote(pattern)} || :"""


def _services_command(node: NodeName) -> str:
    """Return a command that lists the node's services, matching `Facts.services_on`."""
    only = f"s/^service \\([a-z]*:[0-9]*\\) ({node}, .*/\\1/p"
    return f"""printf '%s\\n' "$ha" | sed -n {quote(only)} | LC_ALL=C sort | xargs echo"""


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    node = require_executor(args, facts)
    view = facts.view(node)
    return {
        "cluster": facts.views.name,
        "config_version": facts.version,
        "node": args.node,
        "ring": [*sorted(view.member_ids)],
        "votes": view.total,
        "services": [*facts.services_on(args.node)],
        "in_maintenance": [*facts.maintenance_nodes],
        "targets": [*facts.targets],
    }


def predict_votes(_args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Return unchanged votes. A finding shows the margin if the node is later powered off."""
    best = facts.views.best
    now = as_votes(best) if best else None
    return now, now


def undo_command(line: str) -> Text:
    return UNDO.format(line=messages.slash_command(line))


WAIT = Text("Wait up to {minutes} min for HA, which continues after a timeout")
UNDO = Text("Run {line}")
SAME_MODE = Text("the maintenance state of {node} is unchanged")
SAME_RESOURCES = Text("{node} has the same HA resources")
_NONE_MOVING = Text("HA is not migrating any resource")
ENTER_TITLE = Text("Enable maintenance and migrate HA resources off {node}")
LEAVE_TITLE = Text("Disable maintenance on {node}")
