"""The final report of a rollout: what each node got, what is left, and the request for the rest."""

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import takewhile

from bot.approvals.labels import state_icon
from bot.approvals.outcomes import describe_outcome
from bot.approvals.request import NEVER_RAN, Progress, Request, State
from bot.approvals.rollout_outcomes import (
    failed_soak,
    list_node_findings,
    node_runs,
    preparation_steps,
    summarize_nodes,
    was_ended_by_rival,
)
from bot.approvals.step_output import last_message, quotable_output
from bot.cluster.operations.reboot.leftovers import OFFLINE
from bot.commands.rollout.format import list_nodes
from bot.commands.rollout.schedule import describe_release, release_line
from bot.commands.rollout.status import label_state
from bot.commands.syntax.tokenizer import tokenize
from bot.core.action import ROLLOUT_OPTIONS, Cell, Finding, Report, Severity
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.legacy.sentences import NODE_NOT_BACK
from bot.core.rollout import NodeScope, Scope
from bot.core.run_result import find_worst, worst_level
from bot.core.step_intents import RebootNode
from bot.core.times.parsing import format_iso_utc
from bot.core.times.spans import format_elapsed
from bot.core.units import SECOND_US
from bot.slack.views.guest_downtime import describe_guest_downtime

NEWER_CODE = "rollout.newer-packages"
NEWER_MAX = 3
_EXPLAINED = frozenset({State.SUCCEEDED, State.DENIED, State.INDETERMINATE})  # by the rollout's own reason
_LEVELS = {State.SUCCEEDED: Severity.GOOD, State.FAILED: Severity.BAD}
_NOT_REPEATED = frozenset({"--at", "--until", "--reason", "--ticket", "--cluster", "--if-boot"})
_BOOT_ID_LENGTH = 8
_USABLE_WINDOW_S = 1800  # to fix the cause, request the rest and have it approved
_FLAGS = frozenset({"--reboot", "--no-reboot", "--drain"})


def build_report(parent: Request, scope: Scope, children: Sequence[Request]) -> Report:
    """Report on a rollout that has ended. Its buttons lack the reason and ticket, which the sender adds."""
    postponed, children = [last for last in children[-1:] if last.is_postponed], node_runs(children)
    done = sum(child.state is State.SUCCEEDED and not failed_soak(parent, child) for child in children)
    headline = HEADLINE.format(
        words=parent.plan.summary, id=parent.id, state=label_state(parent)[1], done=done, n=len(scope.nodes)
    )
    rows: list[tuple[Text, Cell]] = [(verbatim(_node(child)), _describe_node(parent, child)) for child in children]
    if untouched := [work.node for work in scope.nodes[len(children) :]]:
        rows.append((NOT_STARTED, ", ".join(untouched)))
    of_nodes = list_node_findings(children)
    result = summarize_nodes(children)
    level = worst_level(_LEVELS.get(parent.state, Severity.WARNING), result.level if result else Severity.GOOD)
    if parent.state is State.SUCCEEDED:
        findings = (*of_nodes, *_newer_packages(children))
        return Report(level, headline, tuple(rows), findings, findings_first=bool(of_nodes))
    left = [finding for last in children[-1:] for finding in (*_outage(parent, last), *_leftovers(last))]
    causes = (*_causes(parent, children, level), *map(_postponement, postponed))
    findings = (*left, *causes, *of_nodes, *_mixed_versions(scope, children), *_newer_packages(children))
    report = Report(level, headline, tuple(rows), findings, findings_first=True)
    if was_ended_by_rival(parent) or not (rest := rest_command(parent, scope, children)):
        return report
    is_blocked = left or parent.state is State.FAILED or any(failed_soak(parent, child) for child in children)
    advice = {rest: REST_AFTERWARDS if is_blocked else REST}
    if "--at" in rest.split():
        advice[rest] = _SAME_WINDOW_AFTERWARDS if is_blocked else _SAME_WINDOW
    else:  # the report of a night is often read after the window has ended
        advice.setdefault(_rest_command(parent, scope, children, ()), _REST_LATER)
    return replace(report, next=tuple(text.format(line=line) for line, text in advice.items()), commands=tuple(advice))


def find_worst_of_rollout(parent: Request, children: Sequence[Request]) -> Finding | None:
    """Return the worst finding of the nodes so far, for the card. Once it has ended, that includes what it left."""
    runs = node_runs(children)
    last_runs = [] if parent.is_open else runs[-1:]
    left = [finding for last in last_runs for finding in (*_outage(parent, last), *_leftovers(last))]
    return find_worst([*left, *list_node_findings(runs)])


def build_hold_report(parent: Request, why: Text, now_us: int) -> Report:
    """Report that a halted rollout holds this one. The sender adds the reason and ticket to the button."""
    line = release_line(parent, now_us)
    return Report(
        Severity.WARNING,
        _HELD.format(words=parent.plan.summary, id=parent.id),
        findings=(Finding(Severity.WARNING, why, command=f"requests {why.values['id']}"),),
        next=(describe_release(parent, now_us),),
        commands=(line,),
    )


def rest_command(parent: Request, scope: Scope, children: Sequence[Request]) -> str:
    """Return the command for the nodes that remain, or "". A node that has rebooted is never rebooted again."""
    ended_us = parent.ended_us or 0
    is_ahead = scope.scheduled and ended_us < scope.start_us
    is_open = ended_us + (_USABLE_WINDOW_S + parent.requirements.cooldown_s) * SECOND_US <= scope.until_us
    start = ("--at", format_iso_utc(scope.start_us)) if is_ahead else ()
    end = ("--until", format_iso_utc(scope.until_us)) if is_ahead or is_open else ()
    return _rest_command(parent, scope, children, (*start, *end))


def _rest_command(parent: Request, scope: Scope, children: Sequence[Request], window: Sequence[str]) -> str:
    finished = {child.node_position: child for child in children if _is_finished(child)}
    remaining = [work for position, work in enumerate(scope.nodes) if position not in finished]
    nodes = [work.node for work in remaining]
    if not nodes:
        return ""
    given = _options(parent.plan.line)
    # A rollout refuses --shutdown for a guest that is on none of its nodes.
    served = {vmid for child in finished.values() for vmid in _shutdown_ids(child)}
    if vmids := [vmid for vmid in _shutdown_ids(parent) if vmid not in served]:
        given["--shutdown"] = (",".join(vmids),)
    else:
        given.pop("--shutdown", None)
    # Somebody may finish a node before this is requested. A plain `update` then finds nothing to do on it.
    if scope.action == "reboot" or "--reboot" in given:
        given["--if-boot"] = (",".join(work.boot_id[:_BOOT_ID_LENGTH] for work in remaining),)
    options = [*window, *(word for name, value in given.items() for word in (name, *value))]
    # One node alone would be an ordinary request, which refuses a --shutdown or --to that was meant for the others.
    is_rollout = len(nodes) > 1 or any(word in ROLLOUT_OPTIONS for word in options)
    soak = () if is_rollout else ("--soak", f"{scope.soak_s}s")
    return shlex.join([scope.action, ",".join(nodes), *options, *soak])


def _shutdown_ids(request: Request) -> list[str]:
    return [vmid for value in _options(request.plan.line).get("--shutdown", ()) for vmid in value.split(",")]


def _options(line: str) -> dict[str, tuple[str, ...]]:
    """Return the line's options with their values, without the nodes and what is not repeated."""
    words = iter(tokenize(line))
    options: dict[str, tuple[str, ...]] = {}
    for word in words:
        name, has_value, attached = word.partition("=")
        if not word.startswith("--") or word == "--all":
            continue
        value = () if name in _FLAGS else (attached if has_value else next(words, ""),)
        if name not in _NOT_REPEATED:
            options[name] = value
    return options


def _is_finished(child: Request) -> bool:
    """Return whether the node needs at most `return`."""
    ran = zip(child.plan.steps, child.steps, strict=True)
    sent = (step for step, run in ran if run.progress not in NEVER_RAN and not run.exit)
    is_complete = bool(child.steps) and child.current_step is None
    has_rebooted = any(isinstance(step.intent, RebootNode) for step in sent)
    return child.state is State.SUCCEEDED or is_complete or has_rebooted


def _node(child: Request) -> str:
    return child.plan.parent.effects.node if child.plan.parent else child.id


def _describe_node(parent: Request, child: Request) -> Text:
    link, run = child.plan.parent, child.current_step
    state = MARKED.format(mark=state_icon(child.state, child.result), what=label_state(child)[1])
    if link is None or not child.steps:
        return SKIPPED if child.state is State.SUCCEEDED else state
    if not child.may_have_begun:
        return UNCHANGED
    began_us = child.steps[0].started_us or child.created_us
    took = [format_elapsed(child.ended_us - began_us)] if child.ended_us else []
    if run:
        step = child.plan.steps[run.number]
        return join_texts([state, IN_PHASE.format(phase=step.phase or step.title), *took, verbatim(child.id)], " · ")
    work = link.effects.work
    parts = [
        _SOAK_NOT_PASSED if failed_soak(parent, child) else state,
        *_describe_work(work),
        *took,
        describe_guest_downtime(child, link.effects.guests),
        verbatim(child.id),
    ]
    return join_texts(parts, " · ")


def _describe_work(work: NodeScope) -> Iterator[Text]:
    if work.packages:
        yield PACKAGES.format(n=len(work.packages))
    yield (KERNEL.format(kernel=work.kernel) if work.kernel else REBOOTED) if work.reboots else NOT_REBOOTED


def _causes(parent: Request, children: Sequence[Request], level: Severity) -> Iterator[Finding]:
    """Name the rollout's reason, and the last node's own error unless that reason includes it."""
    last = children[-1] if children and children[-1].state not in _EXPLAINED else None
    error = describe_outcome(last) if last else None
    why = parent.why.render("en") if parent.why else ""
    if parent.was_stopped and last and last.was_stopped and error:
        yield Finding(Severity.NOTE, NODE_ERROR.format(node=_node(last), why=error))
        return
    is_repeated = bool(last and last.why and last.why.render("en") in why)
    if parent.why and not (is_repeated and error and error.render("en") not in why):
        is_unwell = any(failed_soak(parent, child) for child in children)
        fix, command = (_DIAGNOSE, "diagnose") if is_unwell else (None, "")
        cause_level = Severity.NOTE if parent.was_stopped and not is_unwell else level
        yield Finding(cause_level, parent.why.with_code("rollout.cause"), fix, command=command)
    if last and error and error.render("en") not in why:
        yield Finding(level, NODE_ERROR.format(node=_node(last), why=error))


def _postponement(child: Request) -> Finding:
    """Quote the guard or wait, whose output the rollout's own reason lacks."""
    run = child.current_step
    output = last_message(quotable_output(child.plan.steps[run.number], run)) if run else ""
    return Finding(Severity.NOTE, _LAST_ATTEMPT.format(node=_node(child), id=child.id, why=output or child.why))


def _outage(parent: Request, child: Request) -> Iterator[Finding]:
    """Name a node that dropped out during its soak, or whose run failed while it rebooted."""
    node = _node(child)
    if failed_soak(parent, child):
        text = _DOWN if NODE_NOT_BACK.occurs_in(parent.why, OFFLINE.format(node=node)) else None
    else:
        text = _MAY_BE_DOWN if child.state is State.FAILED and _is_rebooting(child) else None
    if text:
        yield Finding(Severity.BAD, text.format(node=node), _IMPACT.format(node=node), command=f"impact {node}")


def _is_rebooting(child: Request) -> bool:
    """Return whether the run ended after it had sent the reboot, and before the node was back."""
    steps, run = child.plan.steps, child.current_step
    rebooting = [step.phase for step in steps if isinstance(step.intent, RebootNode)]
    return run is not None and steps[run.number].phase in rebooting and _is_finished(child)


def _leftovers(child: Request) -> Iterator[Finding]:
    node, steps = _node(child), child.plan.steps
    if child.state is State.INDETERMINATE:
        yield Finding(Severity.BAD, UNKNOWN.format(node=node, id=child.id), command=f"requests {child.id}")
    elif child.state is State.RUNNING:
        yield Finding(Severity.WARNING, STILL_RUNNING.format(node=node))
    elif child.state is not State.SUCCEEDED and steps:
        if child.current_step is None:
            yield Finding(Severity.WARNING, UNCONFIRMED.format(node=node), command="diagnose")
        elif _is_recorded(child):
            drains = child.plan.parent is None or child.plan.parent.effects.work.drains
            text = (OUT_OF_SERVICE if drains else UNFINISHED).format(node=node)
            is_orderly = child.was_stopped and not _is_rebooting(child)
            yield Finding(
                Severity.WARNING if is_orderly else Severity.BAD,
                text,
                RETURN.format(node=node),
                command=f"return {node}",
            )


def _is_recorded(child: Request) -> bool:
    """Return whether the run may have left its record on the node."""
    if count := preparation_steps(child):
        return child.steps[count].progress not in NEVER_RAN
    steps = child.plan.steps  # planner version 1 wrote it in the last step of the first phase
    prepared = len([*takewhile(lambda step: step.phase == steps[0].phase, steps)])
    return child.steps[prepared - 1].progress is Progress.DONE


def _mixed_versions(scope: Scope, children: Sequence[Request]) -> Iterator[Finding]:
    updated = [_node(child) for child in children if _is_finished(child)]
    behind = [work.node for work in scope.nodes if work.packages and work.node not in updated]
    if updated and behind:
        yield Finding(Severity.WARNING, MIXED.format(updated=list_nodes(updated), behind=list_nodes(behind)))


def _newer_packages(children: Sequence[Request]) -> Iterator[Finding]:
    notes = [(child, note) for child in children for note in child.plan.findings if note.code == NEWER_CODE]
    yield from (Finding(Severity.NOTE, note.text) for _, note in notes[:NEWER_MAX])
    if others := [_node(child) for child, _ in notes[NEWER_MAX:]]:
        yield Finding(Severity.NOTE, ALSO_NEWER.format(nodes=list_nodes(others)), command="updates")


HEADLINE = Text("{words} ({id}) — {state}. Nodes done: {done} of {n}")
_HELD = Text("{words} ({id}) will not start unless it is released")
NOT_STARTED = Text("Not started")
MARKED = Text("{mark} {what}")
SKIPPED = Text("skipped, because the work was already done")
UNCHANGED = Text("unchanged, because no step ran")
IN_PHASE = Text("phase: {phase}")
PACKAGES = Text("{n} {n:package|packages}")
KERNEL = Text("kernel {kernel}")
REBOOTED = Text("rebooted")
NOT_REBOOTED = Text("no reboot")
NODE_ERROR = Text("{node}: {why}", code="rollout.node-error")
_LAST_ATTEMPT = Text("The last attempt on {node} ({id}) changed nothing: {why}", code="rollout.postponed")
_SOAK_NOT_PASSED = Text("❌ ran, but did not pass its soak")
_DOWN = Text("{node} is offline, and its guests may be down", code="rollout.node-down")
_MAY_BE_DOWN = Text("{node} may be offline: its reboot was not confirmed", code="rollout.reboot-unconfirmed")
_IMPACT = Text("See which guests are affected: {suggestion}").suggest("impact {node}")
_DIAGNOSE = Text("Look for the cause: {suggestion}").suggest("diagnose")
UNKNOWN = Text(
    "The outcome on {node} is unknown, and the cluster is locked until it is confirmed on the card of request {id}",
    code="rollout.outcome-unknown",
)
STILL_RUNNING = Text("The run on {node} continues, and reports its own result", code="rollout.node-still-running")
UNCONFIRMED = Text("All steps ran on {node}, but the result was not confirmed", code="rollout.node-unconfirmed")
OUT_OF_SERVICE = Text(
    "{node} is not back in service. Its guests may be elsewhere or stopped, and HA maintenance or Ceph's noout may "
    "still be set.",
    code="rollout.node-out-of-service",
)
UNFINISHED = Text("The installation on {node} may be incomplete", code="rollout.installation-incomplete")
RETURN = Text("Read the node's report in the card's thread and fix the cause, then run {suggestion}").suggest(
    "return {node}"
)
MIXED = Text(
    "Versions are mixed. Updated: {updated}. Not updated: {behind}. Live migration to an older version may fail.",
    code="rollout.mixed-versions",
)
ALSO_NEWER = Text("Newer packages were also left on {nodes}", code="rollout.more-newer-packages")
REST = Text("Request the rest (add --at to schedule it): {suggestion}").suggest("{line:words}")
_SAME_WINDOW = Text("Request the rest for the same window: {suggestion}").suggest("{line:words}")
_SAME_WINDOW_AFTERWARDS = Text("Once this is resolved, request the rest for the same window: {suggestion}").suggest(
    "{line:words}"
)
_REST_LATER = Text("If that time has passed, request the rest with a new window: {suggestion}").suggest("{line:words}")
REST_AFTERWARDS = Text("Once this is resolved, request the rest (add --at to schedule it): {suggestion}").suggest(
    "{line:words}"
)
