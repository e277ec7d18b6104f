"""What the team can do when an emergency or a forced stop has to wait."""

from collections.abc import Collection, Iterable
from dataclasses import replace

from bot.actions import recover
from bot.actions.recover.args import NONE
from bot.actions.recover.facts import TARGETS
from bot.approvals.lost_step import find_doubtful_steps, find_followable_step, switches_power_off
from bot.approvals.repository import QueueEntry
from bot.approvals.request import Request, State
from bot.commands.rollout.window import pinned_line
from bot.commands.syntax import parser
from bot.core.action import Finding, Severity
from bot.core.claims import conflicts, guest_key
from bot.core.i18n import Text, suggest
from bot.services.waits.status import OtherChange, QueueStatus


def find_obstacle(request: Request, status: QueueStatus) -> OtherChange | None:
    """Return the node's run to stop, or the unknown outcome to settle, so that an urgent request can start."""
    if not QueueEntry.of(request).is_urgent:
        return None
    for other in status.blockers:
        if other.request is None:
            continue
        is_node_run = other.entry.state is State.RUNNING and not other.request.is_shared and not other.entry.is_urgent
        if is_node_run or other.entry.state is State.INDETERMINATE:
            return other
    return None


def describe_way_out(request: Request, status: QueueStatus) -> list[Finding]:
    findings = []
    if obstacle := find_obstacle(request, status):
        findings.append(Finding(Severity.WARNING, _advise(request, obstacle)))
    if line := recover_rest_line(request, status):
        findings.append(Finding(Severity.NOTE, _RECOVER_REST, suggest(line)))
    return findings


def _advise(request: Request, obstacle: OtherChange) -> Text:
    if obstacle.request and obstacle.entry.state is State.INDETERMINATE:
        return _advise_on_lost(request, obstacle.request)
    if obstacle.request and obstacle.request.stop_by:
        return _STOPPING.format(name=obstacle.request.stop_by)
    return _STOP_FIRST.format(id=(obstacle.rollout or obstacle.entry).id)


def _advise_on_lost(request: Request, lost: Request) -> Text:
    """Name the cases in which "cannot tell" is accepted. It is refused while the step's node may be working on it."""
    runs = find_doubtful_steps(lost)
    if not runs:
        return _SETTLE.format(id=lost.id)
    node = lost.plan.steps[runs[0].number].on
    cuts_power = any(step.on == node and switches_power_off(step) for step in request.plan.steps)
    advice = (_SETTLE_IF_HUNG if cuts_power else _SETTLE_IF_OFF).format(id=lost.id, node=node)
    if find_followable_step(lost):
        advice = _FOLLOWS.format(id=lost.id, node=node, advice=advice)
    return advice.with_code(_SETTLE.code)


def recover_rest_line(request: Request, status: QueueStatus) -> str:
    """Return a waiting `recover` without the guests that hold it up, or "" if that would not help."""
    vmids = _find_free_guests(request, status) if request.plan.action == recover.ACTION.name else []
    if not vmids:
        return ""
    command = parser.parse(request.plan.line, {recover.ACTION.name: recover.ACTION})
    # `recover` refuses an option that names a guest outside --guests. Abandoning a guest can wait.
    args = replace(command.args, guests=_join_selected(vmids, vmids), abandon=None)
    if args.start and args.start.ids:
        args = replace(args, start=_join_selected(args.start.ids, vmids) or NONE)
    if args.detach_missing:
        args = replace(args, detach_missing=_join_selected(args.detach_missing.ids, vmids) or None)
    return pinned_line(replace(command, args=args))


def _find_free_guests(request: Request, status: QueueStatus) -> list[int]:
    claims = request.plan.claims
    targets = request.plan.preconditions.get(TARGETS)
    if claims is None or not isinstance(targets, dict) or not status.ahead:
        return []
    held = [other.entry.claims for other in status.blockers]
    held += [other.entry.claims_once_stopped for other in status.overruled]
    vmids = []
    for vmid in sorted(map(int, targets)):
        alone = replace(claims, guests=frozenset({guest_key(vmid)}))
        if alone.guests <= claims.guests and not any(conflicts(ahead, alone) for ahead in held):
            vmids.append(vmid)
    return vmids


def _join_selected(vmids: Iterable[int], selected: Collection[int]) -> str:
    return ",".join(str(vmid) for vmid in vmids if vmid in selected)


_STOP_FIRST = Text(
    "If this cannot wait, stop the change ahead: {suggestion}. "
    "If its node is silent, its outcome becomes unknown, and this card then shows what to do.",
    code="request.stop-ahead",
).suggest("requests stop {id}", has_button=False)
_STOPPING = Text(
    "{name} is stopping the change ahead, which ends after its current step. "
    "If its node is silent, its outcome becomes unknown, and this card then shows what to do.",
    code="request.ahead-stopping",
)
_SETTLE = Text(
    "If you cannot check whether the step of {id} ran, answer “Cannot tell”. It then counts as “may have run”.",
    code="request.settle-ahead",
)
_SETTLE_IF_OFF = Text(
    "If {node} is off or has restarted, answer “Cannot tell” for {id}. Its step then counts as “may have run”."
)
_SETTLE_IF_HUNG = Text("If {node} hangs or is off, answer “Cannot tell” for {id}. This request then starts.")
_FOLLOWS = Text("The bot follows the step of {id} again as soon as {node} shows its status. {advice}")
_RECOVER_REST = Text(
    "The other guests need not wait. Recover them now, and request the rest again afterwards",
    code="request.recover-rest",
)
