"""The result of `recover`, from where the configs are now and from the notes that the start steps leave."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from bot.actions.recover import checks, notes
from bot.actions.recover.abandoning import offer_restores
from bot.actions.recover.args import Args
from bot.actions.recover.facts import DETACHED, TARGETS, TO_ABANDON, TO_START, TO_STOP, UNEVEN, Facts
from bot.actions.recover.recovery import Recovery
from bot.cluster.changes.boot_harm import warn_of_reversal
from bot.cluster.changes.return_offers import leads_to_return, offer_return
from bot.cluster.ha.recovery import HaOutcome
from bot.cluster.health.guests.locks import advise_unlock
from bot.cluster.operations.replication_jobs import CHECK_BOOT
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.messages import format_guests
from bot.cluster.pve.storage.replication import ReplicationJob, format_job_ids
from bot.cluster.work import Work
from bot.core.action import Finding, Json, Report, Severity, Table
from bot.core.claims import guest_key
from bot.core.i18n import Text, join_texts, suggest
from bot.core.introspect import format_line
from bot.core.wording.evidence_links import guest_report, link_evidence

_DONE = frozenset({"started", "moved", "abandoned"})
_START_BUTTONS_MAX = 4
_NOT_RESTARTED = frozenset({HaOutcome.FROZEN, HaOutcome.STUCK, HaOutcome.DISARMED, HaOutcome.NO_MASTER})


def report(args: Args, _before: Facts, after: Facts) -> Report:
    recovery = Recovery(args, after)
    outcomes = _outcomes(recovery)
    is_read = after.resources.by_node and after.progress.by_node and after.replication.by_node
    if not (is_read and (outcomes or after.approved.get(TO_STOP))):
        return Report(Severity.UNKNOWN, UNKNOWN.format(node=args.node), commands=(recovery.impact_command("guests"),))
    is_done = _DONE.issuperset(outcomes.values()) and not any(job.will_run for job in _jobs_to_stop(recovery))
    is_back = bool(recovery.absence.seen_by or checks.signs_of_life(recovery))
    findings = [*_failed_starts(recovery), *(_describe_return(recovery) if is_back else ())]
    left = [] if is_back else [*notes.describe_left(recovery)]
    findings += [finding for finding in left if finding.level is not Severity.NOTE]
    flaws = [*_describe_lost_targets(after), *_describe_flaws(recovery, outcomes), *_offer_starts(recovery, outcomes)]
    restores = [*offer_restores(recovery, [vmid for vmid, outcome in outcomes.items() if outcome == "abandoned"])]
    flaws.extend(() if is_back else restores)
    if is_done and not is_back:
        flaws.extend(_describe_still_down(recovery))
    if after.verdict(args.node).is_on_but_silent and not is_back:
        flaws.append(Finding(Severity.WARNING, _ON_AGAIN.format(node=args.node), _SEE_STATUS))
    findings = [*flaws, *findings, *_describe_replication(recovery, outcomes), *notes.describe_backup_jobs(recovery)]
    if is_done and not is_back and leads_to_return(args.node, after.views):
        findings.extend(offer_return(args.node, after.views, after.scheduler, after.replication.any))
    elif after.verdict(args.node).is_off and not is_back:
        findings.append(Finding(Severity.NOTE, _STAYS_OFF.format(node=args.node), CHECK_BOOT.format(node=args.node)))
    findings += [finding for finding in left if finding.level is Severity.NOTE]
    next_, commands = ((), ()) if is_back else _next_steps(recovery, is_done=is_done)
    places = {id_: after.model.guest(id_) for id_ in outcomes}
    rows = tuple(
        (guest.label if guest else str(id_), guest.node if guest else "—", OUTCOMES[outcomes[id_]])
        for id_, guest in places.items()
    )
    data: dict[str, Json] = {
        "node": args.node,
        "guests": [
            {"id": id_, "node": guest.node if guest else None, "outcome": outcomes[id_]}
            for id_, guest in places.items()
        ],
        "left": [guest.id for guest in recovery.guests],
    }
    n = sum(outcome in {"started", "moved"} for outcome in outcomes.values())
    headline = UNFINISHED if not is_done else RECOVERED if n else ABANDONED if outcomes else _JOBS_STOPPED
    return Report(
        Severity.BAD if not is_done else Severity.WARNING if is_back or flaws else Severity.GOOD,
        headline.format(node=args.node, n=n or len(outcomes)),
        findings=tuple(findings),
        tables=(Table((GUEST, NODE, RESULT), rows),) if rows else (),
        next=next_,
        commands=commands,
        data=data,
    )


def failure_report(args: Args, before: Facts, after: Facts, _step: int) -> Report:
    if args.fence and _step == 0:  # the power-off
        return _report_unfenced(Recovery(args, after))
    result = report(args, before, after)
    if result.level in {Severity.UNKNOWN, Severity.BAD}:
        return result
    # Every start succeeded, so the final check failed: a guest has stopped again, or its node did not answer.
    return replace(result, level=Severity.BAD, headline=NOT_CONFIRMED, next=(), commands=("guests",))


def _report_unfenced(recovery: Recovery) -> Report:
    node = recovery.node
    findings = [Finding(Severity.UNKNOWN, why) for why in recovery.facts.power.states.errors.values()]
    if recovery.absence.seen_by:
        findings.append(Finding(Severity.NOTE, IS_BACK.format(node=node)))
    data: dict[str, Json] = {"node": node, "guests": [], "left": [guest.id for guest in recovery.guests]}
    return Report(Severity.BAD, _NOT_FENCED.format(node=node), findings=tuple(findings), next=(_SEE_STATUS,), data=data)


def _outcomes(recovery: Recovery) -> dict[int, str]:
    approved, model = recovery.facts.approved, recovery.facts.model
    to_start, outcomes = _ids(approved.get(TO_START)), {}
    for id_ in _ids(approved.get(TARGETS)):
        guest = model.guest(id_)
        if guest is None or guest.node == recovery.node:
            outcomes[id_] = "not-moved"
        elif id_ in to_start:
            outcomes[id_] = "not-started" if id_ in recovery.progress.notes else "started"
        else:
            outcomes[id_] = "moved"
    return outcomes | {id_: "not-moved" if model.guest(id_) else "abandoned" for id_ in _ids(approved.get(TO_ABANDON))}


def _ids(value: Json) -> list[int]:
    return sorted(int(str(id_)) for id_ in value) if isinstance(value, list | dict) else []


def _jobs_to_stop(recovery: Recovery) -> list[ReplicationJob]:
    planned = recovery.facts.approved.get(TO_STOP)
    return [job for job in recovery.facts.model.replication.jobs if isinstance(planned, list) and job.id in planned]


def _describe_lost_targets(after: Facts) -> Iterator[Finding]:
    targets = after.approved.get(TARGETS)
    for node in after.views.missing():
        if isinstance(targets, dict) and node in targets.values():
            yield Finding(Severity.BAD, _TARGET_LOST.format(node=node), _SEE_STATUS)


def _describe_flaws(recovery: Recovery, outcomes: Mapping[int, str]) -> Iterator[Finding]:
    """Repeat what the recovered guests lack."""
    for key, text, fix in ((DETACHED, _WITHOUT_DISKS, notes.originals_kept(recovery)), (UNEVEN, _UNEVEN, None)):
        moved = (id_ for id_ in _ids(recovery.facts.approved.get(key)) if outcomes.get(id_) != "not-moved")
        if guests := [*filter(None, map(recovery.facts.model.guest, moved))]:
            yield Finding(Severity.WARNING, text.format(guests=format_guests(guests)), fix)


def _offer_starts(recovery: Recovery, outcomes: Mapping[int, str]) -> Iterator[Finding]:
    """Warn of the guests that were moved without a start, unless they are unlocked and were stopped before."""
    moved = (recovery.facts.model.guest(vmid) for vmid, outcome in outcomes.items() if outcome == "moved")
    stopped = []
    for guest in filter(None, moved):
        lock = recovery.entry(guest).lock
        if lock and lock != "suspended":  # a start resumes a hibernated VM
            fix = _advise_on_lock(guest, lock, recovery.facts.views.work)
            yield Finding(Severity.WARNING, _describe_stopped(recovery, guest), fix)
        elif recovery.may_have_run(guest):
            stopped.append(guest)
    for guest in stopped[:_START_BUTTONS_MAX]:
        yield Finding(Severity.WARNING, _describe_stopped(recovery, guest), command=f"guest start {guest.id}")
    if others := stopped[_START_BUTTONS_MAX:]:
        yield Finding(Severity.WARNING, _ALSO_STOPPED.format(guests=format_guests(others)), _START_EACH)


def _describe_stopped(recovery: Recovery, guest: Guest) -> Text:
    if not recovery.may_have_run(guest):  # a rollback stops its guest first
        return _LEFT_LOCKED.format(guest=guest.label)
    text = _RAN_BEFORE if guest.id in recovery.was_running else _MAY_HAVE_RUN
    return text.format(guest=guest.label, node=recovery.node)


def _describe_still_down(recovery: Recovery) -> Iterator[Finding]:
    """Warn of the guests that stay on the node. One that the requester left out counts only if it is known to have run."""
    forecast = recovery.ha_forecasts
    down = []
    for guest in filter(recovery.may_have_run, recovery.guests):
        if recovery.is_ha(guest):
            is_down = guest.sid in forecast and forecast[guest.sid].outcome in _NOT_RESTARTED
        else:
            is_down = recovery.args.selects(guest.id) or guest.id in recovery.was_running
        if is_down:
            down.append(guest)
    if down:
        yield Finding(Severity.WARNING, _STILL_DOWN.format(guests=format_guests(down)))


def _describe_replication(recovery: Recovery, outcomes: Mapping[int, str]) -> Iterator[Finding]:
    """Say what becomes of the node's disks when it returns."""
    node, model = recovery.node, recovery.facts.model
    moved = {id_: guest.node for id_ in outcomes if (guest := model.guest(id_)) and guest.node != node}
    reversed_jobs = (
        job for job in model.replication.jobs if job.guest in moved and job.target_from(moved[job.guest]) == node
    )
    by_ha = (job for job in recovery.overwriting_jobs if job.guest not in outcomes)
    if recovery.absence.is_listed:
        best = recovery.absence.views.best
        yield from warn_of_reversal(node, [*reversed_jobs, *by_ha], is_quorate=best is not None and best.quorate)
    if jobs := format_job_ids(job for job in _jobs_to_stop(recovery) if not job.is_enabled):
        yield Finding(Severity.NOTE, _DISABLED.format(jobs=jobs), notes.KEEP_DISABLED.format(node=node))
    if "abandoned" in outcomes.values():
        yield Finding(Severity.WARNING, notes.ID_IS_FREE, notes.PROTECT_BACKUPS)


def _failed_starts(recovery: Recovery) -> list[Finding]:
    findings = []
    for guest in recovery.unstarted:
        if error := recovery.progress.notes[guest.id].error:
            text = START_FAILED.format(guest=guest.label, node=guest.node, error=error)
            findings.append(link_evidence(Finding(Severity.BAD, text), guest_report(guest.id)))
    return findings


def _describe_return(recovery: Recovery) -> list[Finding]:
    node = recovery.node
    findings = [Finding(Severity.BAD, IS_BACK.format(node=node), CHECK_UPTIME.format(node=node), command="nodes")]
    if recovery.guests:
        findings.append(Finding(Severity.NOTE, STILL_THERE.format(node=node, guests=format_guests(recovery.guests))))
    return [*findings, *notes.describe_unstarted(recovery)]


def _next_steps(recovery: Recovery, *, is_done: bool) -> tuple[tuple[Text, ...], tuple[str, ...]]:
    node = recovery.node
    if not is_done:
        command = format_line("recover", recovery.args_keeping_data)
        return (FINISH.format(command=suggest(command)),), (command,)
    restore = (notes.configs_kept(recovery),) if recovery.facts.approved.get(TO_ABANDON) else ()
    if not recovery.absence.is_listed:
        return restore, ()
    views = recovery.facts.views
    on_return = [(RETURN_ALONE if recovery.is_quorum_forced else MAY_RETURN).format(node=node)]
    if views.measures.awaits_return(node) and not leads_to_return(node, views):
        on_return.append(_RETURN_LATER.format(node=node))
    if any(guest.id in recovery.options for guest in recovery.guests):
        return (*restore, *on_return), ()
    return (*restore, *on_return, REMOVE.format(node=node)), (f"remove {node}",)


def _advise_on_lock(guest: Guest, lock: str, work: Work) -> Text:
    """Give the repair for a guest that has moved. The request that set the lock holds the guest until it ends."""
    holders = [run.request for run, claims in work.guest_runs if guest_key(guest.id) in claims.guests]
    advice = [_SETTLE_FIRST.format(id=id_) for id_ in holders]
    advice += [_LOCKED.format(lock=lock), advise_unlock(guest.kind, guest.id, guest.node, lock)]
    return join_texts(advice, ". ")


UNKNOWN = Text("The result of the recovery from {node} could not be read")
RECOVERED = Text("Recovered {n} {n:guest|guests} from {node}")
ABANDONED = Text("Abandoned {n} {n:guest|guests} of {node}")
_JOBS_STOPPED = Text("Replication to {node} is disabled")
_WITHOUT_DISKS = Text("These guests were recovered without some of their disks: {guests}", code="recover.detached")
_UNEVEN = Text(
    "The disks of these guests are from different times. Check the data that spans them: {guests}",
    code="recover.uneven-disks",
)
_RAN_BEFORE = Text("{guest} ran before {node} failed, and is still stopped", code="recover.ran-before")
_MAY_HAVE_RUN = Text("{guest} is still stopped, and may have run before {node} failed", code="recover.may-have-run")
_LEFT_LOCKED = Text("{guest} was moved, but cannot start yet", code="recover.left-locked")
_ALSO_STOPPED = Text("These guests are also still stopped: {guests}", code="recover.also-stopped")
_START_EACH = Text("Use `guest start ID` for each that should run")
_STILL_DOWN = Text("These guests were not recovered, and stay down: {guests}", code="recover.still-down")
_DISABLED = Text("These replication jobs are disabled: {jobs}", code="recover.replication-disabled")
_NOT_FENCED = Text("No guest was moved, because the power-off of {node} was not confirmed")
_SEE_STATUS = Text("Check the node: {suggestion}").suggest("status")
_STAYS_OFF = Text("The BMC reports that {node} is off", code="recover.left-off")
_TARGET_LOST = Text(
    "{node} has left the cluster since, so the guests recovered there may be down", code="recover.target-lost"
)
_ON_AGAIN = Text("{node} is silent, but its BMC no longer reports it as off", code="recover.on-again")
UNFINISHED = Text("The recovery from {node} is unfinished")
NOT_CONFIRMED = Text("The guests were started, but not all of them were found running afterwards")
GUEST, NODE, RESULT = Text("Guest"), Text("Node"), Text("Result")
OUTCOMES = {
    "started": Text("started"),
    "moved": Text("moved, left stopped"),
    "not-started": Text("moved, not started"),
    "not-moved": Text("not moved"),
    "abandoned": Text("abandoned"),
}
START_FAILED = Text("{guest} did not start on {node}: {error}", code="recover.start-failed")
IS_BACK = Text("{node} responds again", code="recover.node-returned")
CHECK_UPTIME = Text(
    "Unless its uptime shows that {node} was off, it may still run the moved guests: power it off at once"
)
STILL_THERE = Text("These guests are still on {node}: {guests}", code="recover.still-there")
FINISH = Text("Fix the cause, then finish the rest: {command}")
_RETURN_LATER = Text("Once {node} is back, finish the recovery with `return {node}`")
MAY_RETURN = Text("If {node} boots while the cluster is running, it learns of the moves before it starts any guest")
RETURN_ALONE = Text(
    "Boot the missing nodes one at a time, and let each rejoin first: together they could gain quorum and start the "
    "guests of {node} again"
)
REMOVE = Text("Only if {node} will not come back as it is: {suggestion}").suggest("remove {node}")


_LOCKED = Text("The guest is locked ({lock})")
_SETTLE_FIRST = Text("Request {id} still holds the guest. Settle it first: {suggestion}").suggest("requests {id}")
