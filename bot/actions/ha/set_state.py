"""`ha set SID --state STATE`: have HA start, stop or ignore a managed guest, also one in error."""

from collections.abc import Iterator

from bot.actions.ha import clear_error, failback, shutdown, steps, takeover
from bot.actions.ha.checks import (
    STARTS,
    STATE_UNCHANGED,
    STOPS,
    UNPROTECTED,
    check_managed,
    check_prerequisites,
    check_protected,
    warn_disarmed,
    warn_no_master,
    warn_watchdog_armed,
    watchdog_release_note,
)
from bot.actions.ha.facts import Facts, SetArgs
from bot.actions.ha.reporting import build_report, state_outcome, with_damage
from bot.cluster.ha import checks
from bot.cluster.ha.status import ERROR
from bot.cluster.health.ha.unrestored import check_half_rollback
from bot.cluster.pve.power_failures import explain_failures
from bot.cluster.pve.tasks.history import TaskHistory
from bot.core import overrides
from bot.core.action import Finding, FollowupReads, Report, Severity, Step, blocker
from bot.core.i18n import Text
from bot.core.wording.evidence_links import guest_report, link_evidence


def followup_reads(args: SetArgs, facts: Facts) -> FollowupReads:
    """For a resource in error, also request the tasks, which say what failed."""
    reads = takeover.followup_reads(args, facts)
    if args.sid.id not in facts.failed_guests:
        return reads
    return {**reads, "tasks": dict.fromkeys(facts.views.ring, TaskHistory.ARGV)}


def summarize(args: SetArgs, facts: Facts) -> Text:
    return SUMMARY.format(sid=facts.full_sid(args.sid), cluster=facts.views.name, state=args.state)


def plan(args: SetArgs, facts: Facts) -> tuple[Step, ...]:
    title = SET.format(state=args.state)
    request = steps.state_step(args, facts, title, str(args.state))
    prepare = clear_error.plan if args.sid.id in facts.failed_guests else shutdown.plan
    return (*takeover.confirm_steps(args, facts), *prepare(args, facts, request))


def describe_undo(args: SetArgs, facts: Facts) -> Text:
    config = facts.service_config(args.sid)
    before = config.state if config else steps.DEFAULT_STATE
    if args.sid.id in facts.failed_guests:  # the error itself cannot be restored
        before = "stopped" if args.state == "started" else "started"
    if before in {"started", "stopped", "ignored"}:
        line = f"ha set {facts.full_sid(args.sid)} --state {before}"
        is_released = args.state == "ignored" and before != "ignored"
        return steps.undo_command(failback.with_needed_override(line, args, facts) if is_released else line)
    return steps.manual_undo("set", facts.full_sid(args.sid), "--state", before)


def describe_impact(args: SetArgs, facts: Facts) -> Iterator[Finding]:
    sid, status = facts.full_sid(args.sid), facts.service_status(args.sid)
    guest = facts.guest(args.sid)  # an ignored service is not in manager_status
    node = status[0] if status else guest.node if guest else "?"
    if args.state == "started":
        if node not in facts.views.missing():
            yield Finding(Severity.NOTE, STARTS.format(sid=sid, node=node))
        yield from warn_watchdog_armed(node, facts) if status or guest else ()
    elif args.state == "stopped":
        yield Finding(Severity.WARNING, STOPS.format(sid=sid, node=node))
        yield from warn_watchdog_armed(node, facts) if guest and not status else ()
    else:
        yield Finding(Severity.WARNING, UNPROTECTED.format(sid=sid))
        yield from watchdog_release_note(args, facts)


def _check_rollback_lock(args: SetArgs, facts: Facts) -> Iterator[Finding]:
    guest = facts.guest(args.sid)
    if args.state == "started" and guest and facts.lasting_lock(guest) == "rollback":
        refusal = blocker(_LOCKED_BY_ROLLBACK.format(sid=facts.full_sid(args.sid)))
        yield link_evidence(refusal, guest_report(args.sid.id))


def check(args: SetArgs, facts: Facts) -> list[Finding]:
    if bad := check_prerequisites(facts, (facts.resources, checks.GUESTS_LABEL)) or [
        *check_managed(args, facts),
        *_check_rollback_lock(args, facts),
    ]:
        return bad
    config, status, sid = facts.service_config(args.sid), facts.service_status(args.sid), facts.full_sid(args.sid)
    if status and status[1] == ERROR:
        findings = [*clear_error.check(args, facts, status[0])]
        if blockers := [finding for finding in findings if finding.blocks]:
            return blockers
        return [*_check_risks(args, facts), *findings, *describe_impact(args, facts)]
    # Requesting the state that an interrupted step has left makes it a person's choice, which ends the open measure.
    if config and config.state == args.state and not facts.views.measures.ha_state_of(args.sid.id):
        return [blocker(STATE_UNCHANGED.format(sid=sid, state=config.state))]
    if args.state != "ignored" and (bad := [*facts.require_master(), *check_protected(args.sid, args.state, facts)]):
        return bad
    return _check_request(args, facts)


def _check_request(args: SetArgs, facts: Facts) -> list[Finding]:
    stopping = [*shutdown.check(args, facts)]
    if blockers := [finding for finding in stopping if finding.blocks]:
        return blockers
    return [
        *_check_risks(args, facts),
        *warn_no_master(facts),
        *warn_disarmed(facts),
        *stopping,
        *describe_impact(args, facts),
    ]


def _check_risks(args: SetArgs, facts: Facts) -> list[Finding]:
    findings = [*takeover.check(args, facts), *failback.check_resource(args, facts)]
    if args.state == "started":
        findings += check_half_rollback(facts.views, args.sid.id)
    return overrides.with_offer(findings, "ha set", args)


def report(args: SetArgs, _before: Facts, after: Facts) -> Report:
    level, text = state_outcome(after, args, str(args.state))
    headline = text.format(sid=after.full_sid(args.sid), state=args.state)
    failures = explain_failures(after.tasks, after.task_logs, after.failed_guests & {args.sid.id})
    return with_damage(build_report(after, level, headline, *failures), after, args.sid)


SUMMARY = Text("Set HA resource {sid} to {state} on {cluster}")
SET = Text("Request state {state} for {sid}")
_LOCKED_BY_ROLLBACK = Text(
    "{sid} is locked by an unfinished rollback. HA cannot start it, and its disks may be partly rolled back",
    code="ha.locked-by-rollback",
)
