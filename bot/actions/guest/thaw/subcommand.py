"""Check, plan and report a thaw. It neither needs nor clears the lock that a killed task has left."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import cast

from bot.actions.guest import binding, checks, claims, outcome, start
from bot.actions.guest.facts import BACKUP_LOCK, Args, Facts, Selected, select, state_reads
from bot.actions.guest.lists.request import ListRequest
from bot.actions.guest.reads import RUNNING, GuestProcess
from bot.actions.guest.thaw import scripts
from bot.actions.guest.thaw.scripts import FreezeState, GuestFreeze
from bot.cluster.operations.evacuate import plan, refusals
from bot.cluster.operations.guests.steps import host_guard
from bot.cluster.pve.guests.freeze import REVIVE_AGENT
from bot.cluster.pve.resources import LXC
from bot.core.action import (
    NOT_QUERIED,
    Finding,
    FollowupReads,
    Json,
    PerNode,
    Report,
    Severity,
    Step,
    Subcommand,
    blocker,
)
from bot.core.claims import Claims
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import GuestList
from bot.core.i18n import Text
from bot.core.parsed_command import GuestEffect
from bot.core.wording import guest_buttons
from bot.core.wording.evidence_links import guest_report

_TIMEOUT_S = scripts.THAW_TIMEOUT_S + 30
# The step depends on none of these, and an unlock or a shutdown may change them while the request is open.
_UNBOUND_KEYS = ("guest_lock", "guest_status", "by_ha", "pending_options")


@dataclass(frozen=True)
class _ThawArgs(Args):
    guest: GuestList


@dataclass(frozen=True, kw_only=True)
class _ThawFacts(Facts):
    freezes: PerNode[GuestFreeze] = NOT_QUERIED


def _freezes(guest: Selected) -> PerNode[GuestFreeze]:
    return cast("_ThawFacts", guest.facts).freezes


def _freeze_state(guest: Selected) -> FreezeState | None:
    freeze = _freezes(guest).by_node.get(guest.node)
    return freeze.state if freeze else None


def _followup_reads(args: Args, facts: Facts) -> FollowupReads:
    guest = select(args, facts)
    reads = state_reads(args, facts)
    if guest.entry.kind == LXC or not guest.is_reachable:
        return reads
    others = () if facts.approved else (node for node in guest.other_nodes if node in facts.quorum.by_node)
    return {
        **reads,
        "freezes": {guest.node: GuestFreeze.argv(guest.id)},
        "processes": dict.fromkeys(others, GuestProcess.argv(guest.id)),
    }


def _check(args: Args, facts: Facts) -> list[Finding]:
    guest = select(args, facts)
    for check in (_check_kind, checks.check_node, checks.check_template, _check_freeze, start.check_no_copy):
        refused = list(check(guest))
        if refused:
            return refused  # each check relies on the earlier ones
    return [Finding(Severity.NOTE, _LEFT_FROZEN.format(guest=guest.label), _OTHER_SOFTWARE)]


def _check_kind(guest: Selected) -> Iterator[Finding]:
    if guest.entry.kind == LXC:
        details = guest_report(guest.id, guest.node if guest.is_standalone else "")
        yield checks.offer(blocker(_CONTAINER.format(guest=guest.label)), details)


def _check_freeze(guest: Selected) -> Iterator[Finding]:
    state = _freeze_state(guest)
    if state is None:
        why = _freezes(guest).errors[guest.node]
        yield blocker(refusals.NOT_KNOWN.format(node=guest.node, what=_WHICH_STATE, why=why))
    elif state in _OPERATIONS:
        text = _IN_FREEZE.format(guest=guest.label, operation=_OPERATIONS[state])
        yield blocker(text, _WAIT.format(vmid=str(guest.id)))
    elif state in _REFUSALS:
        yield blocker(_REFUSALS[state].format(guest=guest.label))
    elif state is not FreezeState.FROZEN:
        yield from [*checks.check_responsive(guest)] or [_describe_silence(guest)]


def _describe_silence(guest: Selected) -> Finding:
    return blocker(_NO_ANSWER.format(guest=guest.label), REVIVE_AGENT.format(vmid=str(guest.id)))


def _plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    guest = select(args, facts)
    quorum = () if guest.is_standalone else (plan.quorum_guard(),)
    step = Step(
        guest.node,
        _STEP.format(guest=guest.label),
        ("sh", "-c", scripts.STEP, scripts.STEP_NAME, str(guest.id)),
        host_guard(guest.node, guest.facts, binding.identity_guard(guest), *quorum),
        timeout_s=_TIMEOUT_S,
        key_commands=(scripts.KEY_COMMAND,),
    )
    return (step,)


def _preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    described = binding.preconditions(args, facts)
    return {key: value for key, value in described.items() if key not in _UNBOUND_KEYS}


def _claim(args: Args, facts: Facts, steps: Sequence[Step]) -> Claims:
    return claims.claim_thaw(select(args, facts), steps)


def _summarize(args: Args, facts: Facts) -> Text:
    guest = select(args, facts)
    return _SUMMARY.format(guest=guest.label, node=guest.node)


def _is_thawed(guest: Selected) -> bool:
    """Fall back on the answer that the step got: a shutdown that has waited for the thaw takes the agent away."""
    state = _freeze_state(guest)
    if state in {FreezeState.FROZEN, FreezeState.THAWED}:
        return state is FreezeState.THAWED
    return scripts.THAWED_MARKER in guest.facts.approved_guest.step_output


def _report(args: Args, _before: Facts, after: Facts) -> Report:
    guest = select(args, after)
    is_frozen = _freeze_state(guest) is FreezeState.FROZEN
    result = outcome.conclude(guest, _THAWED, is_done=True)
    if not _is_thawed(guest):
        headline = (_STILL_FROZEN if is_frozen else _UNCONFIRMED).format(guest=guest.label, node=guest.node)
        return Report(Severity.BAD, headline, findings=tuple(_advise(guest)), data=result.data)
    return replace(result, findings=(*result.findings, *_describe_stale_lock(guest)))


def _failure_report(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    return replace(_report(args, before, after), level=Severity.WARNING)


def _advise(guest: Selected) -> Iterator[Finding]:
    if _freeze_state(guest) is FreezeState.FROZEN:
        yield Finding(Severity.WARNING, _CANNOT_WRITE.format(guest=guest.label), _CHECK_HOOK.format(vmid=str(guest.id)))
    elif guest.state:
        yield from (replace(refusal, level=Severity.WARNING, blocks=False) for refusal in _check_freeze(guest))


def _describe_stale_lock(guest: Selected) -> Iterator[Finding]:
    tasks = guest.facts.backup_tasks.by_node.get(guest.node)
    if guest.entry.lock == BACKUP_LOCK and guest.status == RUNNING and tasks and not tasks.upids:
        yield from (replace(refusal, level=Severity.WARNING, blocks=False) for refusal in checks.check_lock(guest))


_SUMMARY = Text("Thaw {guest} on {node}")
_STEP = Text("Thaw {guest}, unless a task needs the freeze")
_NO_UNDO = Text("Nothing to undo")
_THAWED = Text("{guest} on {node} is thawed")
_STILL_FROZEN = Text("{guest} on {node} is still frozen")
_UNCONFIRMED = Text("{guest} on {node} may still be frozen")
_WHICH_STATE = Text("whether the VM is frozen")
_LEFT_FROZEN = Text(
    "{guest} is frozen, and no backup, snapshot, clone or replication needs that",
    code="guest.left-frozen",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_OTHER_SOFTWARE = Text("If other software freezes this VM, check that it is idle")
_CONTAINER = Text(
    "{guest} is a container. Only a VM can be thawed, through its guest agent",
    code="guest.thaw-container",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_IN_FREEZE = Text(
    "{guest} may be frozen for {operation}, which then thaws it. An earlier thaw would spoil the copy",
    code="guest.freeze-running",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_OPERATIONS = {
    FreezeState.BACKUP: Text("a running backup"),
    FreezeState.SNAPSHOT: Text("a running snapshot"),
    FreezeState.CLONE: Text("a running clone"),
    FreezeState.REPLICATION: Text("a running replication or migration"),
    FreezeState.IMPORT: Text("a running disk import or other operation"),
}
_WAIT = Text("Wait for it to end, then look again: {suggestion}").suggest("guests {vmid}")
_NO_ANSWER = Text(
    "The guest agent of {guest} does not answer, and only it can thaw the VM",
    code="guest.thaw-no-answer",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_REFUSALS = {
    FreezeState.THAWED: Text(
        "{guest} is not frozen, according to its guest agent",
        code="guest.not-frozen",
        traits=FindingTrait.SHOWN_TO_DELEGATES,
    ),
    FreezeState.STOPPED: Text(
        "{guest} is stopped, so it is not frozen", code="guest.thaw-stopped", traits=FindingTrait.SHOWN_TO_DELEGATES
    ),
    FreezeState.NO_AGENT: Text(
        "{guest} runs without a guest agent, so no backup can have frozen it",
        code="guest.thaw-no-agent",
        traits=FindingTrait.SHOWN_TO_DELEGATES,
    ),
    FreezeState.BUSY: Text(
        "Another program is using the guest agent of {guest}, possibly for a freeze. Try again in a few minutes",
        code="guest.thaw-agent-busy",
        traits=FindingTrait.SHOWN_TO_DELEGATES,
    ),
    FreezeState.REFUSED: Text(
        "The guest agent of {guest} refuses the fsfreeze commands. Check its configuration inside the VM",
        code="guest.thaw-refused",
        traits=FindingTrait.SHOWN_TO_DELEGATES,
    ),
}
_CANNOT_WRITE = Text(
    "{guest} cannot write until it is thawed", code="guest.still-frozen", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_CHECK_HOOK = Text(
    "Check the guest agent and its fsfreeze hook on the VM's console. As a last resort: {suggestion}"
).suggest("guest reboot {vmid} --force", has_button=False)

SUBCOMMAND = Subcommand(
    name="thaw",
    effect=GuestEffect.CHANGES_CONFIG,
    button_label=guest_buttons.THAW,
    summary=Text("Thaw a VM that a backup left frozen"),
    form_title=Text("Thaw a VM"),
    help=Text("Lets the VM write again, without loss of data. Refused while a task may need the freeze."),
    examples=("guest thaw 101",),
    args=_ThawArgs,
    facts=_ThawFacts,
    followup_reads=_followup_reads,
    report=_report,
    change=outcome.guest_change(
        summary=_summarize,
        check=_check,
        plan=_plan,
        preconditions=_preconditions,
        claims=_claim,
        undo=lambda _args, _facts: _NO_UNDO,
        failure_report=_failure_report,
    ),
)


class ThawList(ListRequest):
    SUBCOMMAND = SUBCOMMAND
    SUMMARY = _SUMMARY
    DONE = Text("Thawed: {guests}")

    def is_in_wanted_state(self, guest: Selected) -> bool:
        return _freeze_state(guest) in {FreezeState.THAWED, FreezeState.STOPPED, FreezeState.NO_AGENT}

    def undo(self) -> Text:
        return _NO_UNDO
