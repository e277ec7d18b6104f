"""The reports of `impact`, for one node and for all."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from bot.cluster.backups.facts import BackupFacts
from bot.cluster.backups.latest import listing_age_note
from bot.cluster.changes.abandoned_guests import LEAVE_HA_FIRST, advise_abandoning
from bot.cluster.changes.boot_harm import warn_of_reversal
from bot.cluster.changes.return_offers import offer_return
from bot.cluster.ha.left_disks import advise_config_move
from bot.cluster.ha.recovery import expects_master
from bot.cluster.ha.status import ERROR
from bot.cluster.health.long_absence import advise_removal
from bot.cluster.health.storage.outdated import find_outdated_guests
from bot.cluster.impact.absent_nodes import AbsentNodeFacts
from bot.cluster.impact.old_volumes import report_old_volumes, warn_of_old_volumes
from bot.cluster.impact.outage import Outage, RecoveredGuest
from bot.cluster.impact.storage import check_manager
from bot.cluster.impact.summary import severity, summarize
from bot.cluster.impact.verdicts import GuestImpact, Verdict
from bot.cluster.operations.replica_nodes import offer_replica_nodes
from bot.cluster.placement.checks import note_unread_hardware, note_unread_options
from bot.cluster.placement.guest import Guest
from bot.cluster.quorum.checks import check_forced_quorum, check_margin
from bot.cluster.quorum.rival_check import check_rivals
from bot.core.action import Finding, Json, PerNode, Report, Severity, Subject, Table
from bot.core.bmc import BmcState
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts, suggest, verbatim
from bot.core.names import abbreviate
from bot.core.times.ages import format_age

_MAX_ROWS, _MAX_GROUPS, _MAX_REASONS, _MAX_BUTTONS = 12, 6, 3, 3


def report_all(
    outages: Sequence[Outage],
    facts: AbsentNodeFacts,
    backups: BackupFacts,
    data: Mapping[str, Json],
    *,
    bmc: PerNode[BmcState],
) -> Report:
    """Show one line per node. `outages` is ordered worst first."""
    worst, level = outages[0], severity(outages[0])
    troubled = [outage for outage in outages if severity(outage) is not Severity.GOOD]
    if not worst.is_member and (worst.counts or worst.unstarted or worst.on_old_volumes):
        headline = _headline(worst, facts)
    else:
        headline = {Severity.GOOD: ALL_SURVIVED, Severity.UNKNOWN: ALL_UNKNOWN}.get(level, SOME_NOT_SURVIVED)
    return Report(
        level,
        headline.format(cluster=facts.views.name, n=len(troubled), total=len(outages)),
        pairs=tuple(
            (
                DOWN_LABEL.format(node=outage.node) if outage.is_down else verbatim(outage.node),
                _summarize(outage, facts),
            )
            for outage in outages
        ),
        findings=(
            *_common_findings(facts, backups),
            *facts.inquorate.check(facts.views),
            *(finding for outage in outages for finding in _offer_recover(outage, facts, bmc)),
            *(finding for outage in outages for finding in _offer_removal(outage, facts)),
        ),
        data=data,
        next=tuple(suggest(f"impact {outage.node}") for outage in troubled[:_MAX_BUTTONS]),
    )


def report_node(
    outage: Outage,
    facts: AbsentNodeFacts,
    backups: BackupFacts,
    data: Mapping[str, Json],
    *,
    show_all: bool,
    bmc: PerNode[BmcState],
) -> Report:
    shown = outage.guests if show_all else outage.guests[:_MAX_ROWS]
    now_s = max(facts.now_s, backups.now_s)
    rows = tuple((impact.guest.label, _verdict(impact), _surviving_data(impact, now_s)) for impact in shown)
    explained = [*_explain_verdicts(outage, show_all=show_all)]
    hidden = len(outage.guests) - len(shown)
    is_cut = not show_all and (hidden > 0 or len(explained) > _MAX_GROUPS)
    title = FIRST_GUESTS.format(n=len(shown), total=len(outage.guests)) if hidden else None
    outdated = tuple(_recorded_old_volumes(outage, facts))
    level = Severity.BAD if any(problem.level is Severity.BAD for problem in outdated) else severity(outage)
    returns = offer_return(outage.node, replace(facts.views, bmc=bmc), facts.scheduler, facts.replication.any)
    return Report(
        Severity.NOTE if level is Severity.GOOD and not outage.is_member else level,
        _headline(outage, facts),
        pairs=(
            (GUESTS, _summarize(outage, facts)),
            (QUORUM, _describe_quorum(outage, facts)),
            *([(CEPH, _describe_ceph(outage))] if outage.ceph else []),
            (HA, _describe_ha(facts, outage)),
        ),
        findings=(
            *_cluster_findings(outage, facts),
            *check_rivals(facts.views, outage.node),
            *report_old_volumes(facts, outage.node, {guest.id: guest.old_volumes for guest in outage.recovered}),
            *outdated,
            *_recovery_findings(outage),
            *warn_of_old_volumes(outage.node, [(impact.guest, impact.old_volumes) for impact in outage.guests]),
            *_offer_recover(outage, facts, bmc),
            *warn_of_reversal(outage.node, outage.reversed_jobs, is_quorate=not outage.loses_quorum),
            *(() if outage.is_member else returns),
            *_offer_removal(outage, facts),
            *(explained if show_all else explained[:_MAX_GROUPS]),
            *_common_findings(facts, backups),
        ),
        tables=(Table((GUEST, VERDICT, DATA), rows, title),) if rows else (),
        data=data,
        next=(suggest(f"impact {outage.node} --all"),) if is_cut else (),
    )


def _recorded_old_volumes(outage: Outage, facts: AbsentNodeFacts) -> Iterator[Finding]:
    """Name the guests on outdated disks whose newer data is on the node. HA's log shows them only during its absence."""
    vmids = {disk.guest for disk in facts.views.measures.disks_on(outage.node)}
    vmids.difference_update(guest.id for guest in outage.on_old_volumes)
    return (problem for problem in find_outdated_guests(facts.views) if vmids.issuperset(problem.subject.guests))


def _summarize(outage: Outage, facts: AbsentNodeFacts) -> Text:
    is_up_outside = not outage.is_member and outage.node in facts.inquorate_guests
    return _IF_LOST.format(effects=summarize(outage)) if is_up_outside and outage.counts else summarize(outage)


def _headline(outage: Outage, facts: AbsentNodeFacts) -> Text:
    total, restarting = outage.counts.total() + len(outage.unstarted), outage.counts[Verdict.RESTARTS]
    inquorate = facts.inquorate_guests.get(outage.node)
    if outage.unread:
        text = NODE_UNKNOWN
    elif outage.node in facts.long_gone and not (total or outage.on_old_volumes):
        text = _LONG_GONE.format(age=format_age(facts.long_gone[outage.node]))
    elif inquorate and inquorate.waiting and not outage.is_member:
        text = _GUESTS_WAIT.format(n=len(inquorate.waiting))
    elif outage.is_down:
        text = WENT_DOWN if total else _WENT_DOWN_OLD_VOLUMES if outage.on_old_volumes else WENT_DOWN_EMPTY
    elif not outage.is_member:
        text = IS_OUTSIDE
    elif outage.loses_quorum:
        text = WOULD_LOSE_QUORUM if facts.views.best and facts.views.best.quorate else _ALREADY_LOST
    elif outage.stalled_guests:
        text = WOULD_STALL
    else:
        text = WOULD_STOP if total else WOULD_STOP_NONE
    return text.format(node=outage.node, guests=total, restarting=restarting, stalled=len(outage.stalled_guests))


def _describe_quorum(outage: Outage, facts: AbsentNodeFacts) -> Text:
    votes, file = outage.votes, facts.views.file
    if votes is None:
        return UNKNOWN
    if votes.quorate and not outage.is_member and file and votes.expected < file.votes >= 2 * votes.present:
        return _WAS_FORCED.format(votes=votes.present, configured=file.votes)
    kept, lost = (IS_KEPT, IS_LOST) if outage.is_member else (WAS_KEPT, WAS_LOST)
    return (kept if votes.quorate else lost).format(votes=votes.present, expected=votes.expected, needed=votes.needed)


def _describe_ceph(outage: Outage) -> Text:
    ceph = outage.ceph
    if ceph is None or ceph.unknown:
        return CEPH_UNKNOWN.format(why=ceph.unknown if ceph else "")
    state = CEPH_AVAILABLE if ceph.has_quorum else CEPH_NO_QUORUM
    if ceph.has_quorum and ceph.unknown_pools:
        state = _CEPH_POOLS_UNKNOWN.format(pools=abbreviate(ceph.unknown_pools))
    if ceph.has_quorum and ceph.blocked_pools:
        state = CEPH_BLOCKED.format(pools=abbreviate(ceph.blocked_pools))
    return CEPH_FIGURES.format(state=state, osds=len(ceph.osds), left=ceph.monitors_left, monitors=ceph.monitors)


def _describe_ha(facts: AbsentNodeFacts, outage: Outage) -> Text:
    if outage.unread:
        return UNKNOWN
    if not facts.scheduler.config.by_sid:
        return HA_UNUSED
    if outage.loses_quorum:
        return HA_NO_QUORUM
    if facts.scheduler.status.disarm:
        return HA_DISARMED
    return HA_ARMED if expects_master(facts.master_problem) else HA_NO_MASTER


def _cluster_findings(outage: Outage, facts: AbsentNodeFacts) -> Iterator[Finding]:
    node = outage.node
    yield from facts.inquorate.check(facts.views, node)
    if not (outage.is_member or outage.is_down):
        text = _RUNS_OUTSIDE if facts.responds(node) else MAY_STILL_RUN
        if node in facts.inquorate_guests:
            text = _MAY_REJOIN
        yield Finding(Severity.BAD, text.format(node=node), DIAGNOSE, subject=Subject((node,)))
    if outage.fenced:
        text = FENCES if outage.fenced_guests else _FENCES_IDLE
        text = text.format(nodes=abbreviate(outage.fenced), n=len(outage.fenced_guests))
        yield Finding(Severity.BAD, text, subject=Subject(outage.fenced, outage.fenced_guests))
    if failing := [loss.why for loss in outage.storages.values() if not loss.is_unknown]:
        stalled = outage.stalled_guests
        text = (STORAGE_STALLS if stalled else STORAGE_FAILS).format(node=node, why=join_texts(failing, "; "))
        text = text.format(guests=abbreviate([*map(str, stalled)], 10))
        yield Finding(Severity.BAD if stalled else Severity.WARNING, text, subject=Subject((node,), stalled))
    yield from check_manager(outage.ceph, node)
    if outage.crowded:
        yield Finding(
            Severity.WARNING, CROWDED.format(nodes=abbreviate(outage.crowded)), subject=Subject(outage.crowded)
        )
    if not outage.is_member and (why := next(iter(facts.fence_logs.errors.values()), None)):
        yield Finding(Severity.NOTE, LOG_UNREAD.format(why=why), SEE_HA_STATE)
    if others := [other for other in facts.nodes if other != node and other not in facts.online]:
        yield Finding(Severity.NOTE, ALSO_OFFLINE.format(nodes=", ".join(others)), subject=Subject(tuple(others)))


def _common_findings(facts: AbsentNodeFacts, backups: BackupFacts) -> Iterator[Finding]:
    views = facts.views
    if views.best:
        yield from () if views.best.quorate else check_margin(views, views.best)
        for finding in check_forced_quorum(views, views.best):
            yield replace(finding, fix=_END_FORCED) if finding.level is Severity.WARNING else finding
    if problem := facts.master_problem:
        yield problem
    if why := facts.unread or next(iter(facts.placement.configs.errors.values()), None):
        yield Finding(Severity.UNKNOWN, NOT_CHECKED.format(why=why))
    yield from note_unread_hardware(facts.model, facts.online)
    yield from note_unread_options(facts.model, facts.online)
    if note := listing_age_note(backups):
        yield Finding(Severity.NOTE, note)


def _recovery_findings(outage: Outage) -> Iterator[Finding]:
    """Call a guest recovered only once it runs on its own data."""
    failed = [guest for guest in outage.unstarted if guest.state == ERROR and not guest.left_disks]
    starting = [guest for guest in outage.unstarted if guest.state != ERROR]
    pending, advice = (_HA_WAITING, None) if outage.loses_quorum else (_HA_STARTING, _SEE_TASKS)
    kinds = (
        (failed, Severity.BAD, HA_FAILED, SEE_HA),
        (starting, Severity.WARNING, pending, advice),
        ([guest for guest in outage.recovered if guest.is_recovered], Severity.GOOD, HA_MOVED, None),
        (
            [guest for guest in outage.recovered if not (guest.is_running or guest.is_down)],
            Severity.NOTE,
            _HA_STOPPED,
            None,
        ),
    )
    for guest in outage.recovered:
        if guest.replica_nodes:
            yield _explain_missing_disks(guest)
        elif guest.left_disks:
            yield replace(guest.left_disks, command="")  # its button leads here
    for guests, level, text, fix in kinds:
        if guests:
            named = abbreviate([f"{guest.label} → {guest.node} ({guest.state})" for guest in guests], 10)
            subject = Subject((outage.node,), tuple(guest.id for guest in guests))
            yield Finding(level, text.format(guests=named), fix and fix.format(id=str(guests[0].id)), subject=subject)


def _explain_missing_disks(guest: RecoveredGuest) -> Finding:
    holders = guest.replica_nodes
    return Finding(
        Severity.BAD,
        (_REPLICA_ELSEWHERE if guest.is_on_old_volumes else _NO_DISKS_THERE).format(
            guest=guest.label, node=guest.node, holders=", ".join(holders)
        ),
        advise_config_move(guest.sid, holders[0]),
        subject=Subject(holders, (guest.id,)),
    )


def _offer_recover(outage: Outage, facts: AbsentNodeFacts, bmc: PerNode[BmcState]) -> Iterator[Finding]:
    views = replace(facts.views, bmc=bmc)
    if outage.allows_recover and any(views.verdict(node).is_on_but_silent for node in views.possible_majority):
        text = _MAY_BE_MAJORITY.format(nodes=", ".join(views.possible_majority))
        yield Finding(Severity.BAD, text, _CHECK_MAJORITY)
        return
    verdict = views.verdict(outage.node)
    is_on = verdict.is_on_but_silent
    advice = (_FENCE if is_on else _IS_OFF if verdict.is_off else RECOVER).format(node=outage.node)
    recover = outage.recover_command(fence=is_on)
    yield from _warn_of_unstarted(outage, facts)
    if outage.allows_recover:
        unknown = (impact.guest.id for impact in outage.guests if impact.verdict is Verdict.UNKNOWN)
        yield from offer_replica_nodes(unknown, facts, views)
    if outage.can_recover:
        ids = tuple(impact.guest.id for impact in outage.guests if impact.is_recoverable)
        yield Finding(
            Severity.WARNING,
            RECOVERABLE.format(n=len(ids), node=outage.node),
            advice,
            command=recover,
            subject=Subject((outage.node,), ids),
        )
    if outage.allows_recover and (
        partial := [impact.guest for impact in outage.guests if impact.is_partly_recoverable]
    ):
        ids = tuple(sorted(guest.id for guest in partial))
        yield Finding(
            Severity.WARNING,
            _PARTLY_RECOVERABLE.format(guests=abbreviate([guest.label for guest in partial])),
            advice,
            command=f"{recover} --detach-missing {','.join(map(str, ids))}",
            subject=Subject((outage.node,), ids),
        )
    if outage.allows_recover and not outage.is_planned:
        yield from _offer_restores(outage, facts, fence=is_on)


def _offer_restores(outage: Outage, facts: AbsentNodeFacts, *, fence: bool) -> Iterator[Finding]:
    """Offer the first step towards the restore of the guests that have only a backup."""
    guests = [impact.guest for impact in (*outage.guests, *outage.without_disks) if impact.is_restorable]
    in_ha = [guest for guest in guests if guest.is_in_ha or guest.sid in facts.scheduler.status.services]
    if others := [guest for guest in guests if guest not in in_ha]:
        ids = tuple(guest.id for guest in others)
        text = _RESTORABLE.format(guests=abbreviate([guest.label for guest in others]))
        advice = advise_abandoning(outage.node, ids, fence=fence)
        yield Finding(Severity.WARNING, text, advice, subject=Subject((outage.node,), ids))
    for guest in in_ha[:_MAX_BUTTONS]:
        advice = LEAVE_HA_FIRST.format(node=outage.node, sid=guest.sid)
        subject = Subject((outage.node,), (guest.id,))
        yield Finding(Severity.WARNING, _RESTORABLE.format(guests=guest.label), advice, subject=subject)


def _offer_removal(outage: Outage, facts: AbsentNodeFacts) -> Iterator[Finding]:
    if outage.node in facts.long_gone:
        text = _STILL_LISTED.format(node=outage.node)
        advice = advise_removal(facts.views, outage.node, facts.long_gone)
        yield Finding(Severity.NOTE, text, advice, subject=Subject((outage.node,)))


def _warn_of_unstarted(outage: Outage, facts: AbsentNodeFacts) -> Iterator[Finding]:
    """Name the guests that may have been running and that the offered `recover` would not start."""
    entries = facts.index.any.by_id if facts.index.any else {}
    at_boot = {vmid for vmid, entry in entries.items() if entry.starts_at_boot}
    movable = (impact for impact in outage.guests if impact.is_recoverable or impact.is_partly_recoverable)
    left = [impact.guest for impact in movable if not impact.is_idle and impact.guest.id not in at_boot]
    if outage.allows_recover and left:
        text = _STAY_STOPPED.format(guests=abbreviate([guest.label for guest in left]))
        subject = Subject((outage.node,), tuple(guest.id for guest in left))
        yield Finding(Severity.WARNING, text, _CHOOSE_STARTS, subject=subject)


def _explain_verdicts(outage: Outage, *, show_all: bool) -> Iterator[Finding]:
    """Yield one finding for the guests that share a verdict and its reasons, worst first."""
    groups: dict[tuple[Severity, str, str, tuple[str, ...]], tuple[Text, Sequence[Text], list[Guest]]] = {}
    for impact in () if outage.unread else outage.guests:
        for level, text, reasons in _explanations(impact):
            key = level, text.en, text.code, tuple(reason.render("en") for reason in reasons[:_MAX_REASONS])
            groups.setdefault(key, (text, reasons, []))[2].append(impact.guest)
    for (level, *_), (text, reasons, guests) in groups.items():
        labels = [guest.label for guest in guests]
        why = join_texts([*reasons[:_MAX_REASONS], *(verbatim("…") for _ in reasons[_MAX_REASONS:][:1])], "; ")
        yield Finding(
            level,
            text.format(guests=", ".join(labels) if show_all else abbreviate(labels), why=why),
            subject=Subject((outage.node,), tuple(guest.id for guest in guests)),
        )


def _explanations(impact: GuestImpact) -> Iterator[tuple[Severity, Text, Sequence[Text]]]:
    if impact.waits_for_quorum:
        yield Severity.WARNING, _WAITS_FOR_QUORUM, ()
    if reasons := impact.reasons:
        level, text = _EXPLANATIONS[Verdict.MAY_FAIL if impact.waits_for_quorum else impact.verdict]
        if impact.surviving:
            text = _PARTLY_LOST.with_code(text.code)
            reasons = (
                reasons[0],
                _SURVIVE.format(disks=", ".join(impact.surviving)),
                *reasons[1:],
            )
        if impact.is_idle:
            level = Severity.WARNING if impact.verdict is Verdict.NO_COPY else Severity.NOTE
        yield level, text, reasons
    if impact.caveats:
        yield Severity.WARNING, _CAVEATS, impact.caveats


def _verdict(impact: GuestImpact) -> Text:
    label = MOVED_BY_HA if impact.is_idle and impact.verdict is Verdict.RESTARTS else _VERDICTS[impact.verdict]
    label = _SOME_DISKS_LOST if impact.surviving else _AFTER_QUORUM if impact.waits_for_quorum else label
    if impact.nodes:
        label = ON_NODES.format(verdict=label, nodes=abbreviate(impact.nodes, 2))
    if impact.is_idle:
        return (TEMPLATE if impact.is_template else STOPPED).format(verdict=label)
    return label


def _surviving_data(impact: GuestImpact, now_s: int) -> Text:
    copies = []
    if impact.replica_s is not None:
        copies.append(REPLICA.format(age=format_age(max(0, now_s - impact.replica_s))))
    if impact.surviving:
        copies = [_SOME_DISKS.format(disks=", ".join(impact.surviving), copy=copies[0] if copies else SHARED)]
    if impact.backup and (backup := impact.backup.backup):
        copies.append(BACKUP.format(storage=backup.storage, age=format_age(max(0, now_s - backup.at_s))))
    if copies:
        return join_texts(copies, "; ")
    if impact.offline_targets:
        return _TARGET_OFFLINE.format(nodes=abbreviate(impact.offline_targets, 2))
    if impact.verdict is Verdict.UNKNOWN and not impact.has_data:
        return UNKNOWN
    return SHARED if impact.has_data else NO_DATA


ALL_SURVIVED = Text("{cluster} would survive the loss of any one node")
ALL_UNKNOWN = Text("Cannot tell whether {cluster} would survive the loss of any one node")
SOME_NOT_SURVIVED = Text(
    "{cluster} would not fully recover by itself from the loss of {n} of its {total} {total:node|nodes}"
)
DOWN_LABEL = Text("{node} (down)")
NODE_UNKNOWN = Text("The impact of losing {node} is unknown")
WENT_DOWN = Text("{node} went down, and {guests} of its guests {guests:is|are} still down")
_WENT_DOWN_OLD_VOLUMES = Text("{node} went down, and HA moved guests onto old volumes")
WENT_DOWN_EMPTY = Text("{node} went down. No guest is waiting for recovery")
_IF_LOST = Text("If it is lost: {effects}")
_LONG_GONE = Text("{node} went down {age}. No guest is waiting for recovery")
_STILL_LISTED = Text("The cluster still expects the vote of {node}", code="impact.long-gone")
_GUESTS_WAIT = Text("{node} is up without quorum, and {n} of its guests {n:is|are} down until it has rejoined")
IS_OUTSIDE = Text("{node} has left the cluster with {guests} {guests:guest|guests}")
WOULD_LOSE_QUORUM = Text("Losing {node} would cost the cluster its quorum")
_ALREADY_LOST = Text("Quorum is already lost, so no guest of {node} could restart elsewhere")
WOULD_STALL = Text("Losing {node} would also block the disks of {stalled} {stalled:guest|guests} on other nodes")
WOULD_STOP = Text("Losing {node} would stop {guests} {guests:guest|guests}, of which HA would restart {restarting}")
WOULD_STOP_NONE = Text("Losing {node} would stop no guests")

GUESTS, QUORUM, CEPH, HA, UNKNOWN = Text("Impact"), Text("Quorum"), Text("Ceph"), Text("HA"), Text("unknown")
IS_KEPT = Text("Would be kept: {votes} of {expected} votes, {needed} needed")
IS_LOST = Text("Would be lost: {votes} of {expected} votes, {needed} needed. No guest could be started")
WAS_KEPT = Text("Was kept: {votes} of {expected} votes, {needed} needed")
WAS_LOST = Text("Was lost: {votes} of {expected} votes, {needed} needed")
_WAS_FORCED = Text("Was lost, then forced: {votes} of {configured} votes")
CEPH_UNKNOWN = Text("Not checked: {why}")
CEPH_FIGURES = Text("{state}. OSDs lost: {osds}. Monitors left: {left} of {monitors}")
CEPH_AVAILABLE = Text("All pools available")
CEPH_NO_QUORUM = Text("No monitor quorum")
CEPH_BLOCKED = Text("Pools below min_size ({pools})")
_CEPH_POOLS_UNKNOWN = Text("Pools in an unknown state ({pools})")
HA_UNUSED = Text("Not in use, so no guest restarts by itself")
HA_NO_QUORUM = Text("Recovers nothing without quorum")
HA_DISARMED = Text("Disarmed, so no guest restarts by itself")
HA_NO_MASTER = Text("No active master, so no guest restarts by itself")
HA_ARMED = Text("Armed. Recovery starts about 2 minutes after a failure")

MAY_STILL_RUN = Text(
    "{node} is outside the cluster but not known to be down, so its guests may still be running. The verdicts apply if it is lost",
    code="impact.may-still-run",
    traits=FindingTrait.WRONG_IF_REINSTALLED,
)
_RUNS_OUTSIDE = Text(
    "{node} is up but outside the cluster, so its guests may still be running. The verdicts apply if it is lost"
).with_code(MAY_STILL_RUN.code)
_MAY_REJOIN = Text(
    "{node} is up but outside the cluster. It can regain quorum and start guests at any time. The verdicts apply if it is lost"
).with_code(MAY_STILL_RUN.code)
DIAGNOSE = Text("Find out why: {suggestion}").suggest("diagnose")
FENCES = Text(
    "Without quorum, the HA watchdog also resets {nodes} within a minute, which stops {n} more {n:guest|guests}",
    code="impact.fences-others",
)
_FENCES_IDLE = Text("Without quorum, the HA watchdog also resets {nodes} within a minute").with_code(FENCES.code)
_END_FORCED = Text("Do not reload corosync.conf, which can lose quorum. To bring the nodes back: {suggestion}").suggest(
    "status"
)
STORAGE_FAILS = Text("Without {node}, {why}", code="impact.storage-lost")
STORAGE_STALLS = Text(
    "Without {node}, {why}. These guests on other nodes have disks there: {guests}", code="impact.guests-stalled"
)
CROWDED = Text(
    "HA chooses nodes without checking their free memory. {nodes} cannot hold all the guests that HA may send there",
    code="impact.memory-tight",
)
ALSO_OFFLINE = Text(
    "Already offline, and counted as lost too: {nodes}", code="impact.others-offline", traits=FindingTrait.NODE_ABSENT
)
NOT_CHECKED = Text("The guests could not be checked: {why}", code="impact.not-checked")
HA_FAILED = Text("HA moved these guests but could not start them: {guests}", code="impact.ha-failed")
SEE_HA = Text("See why: {suggestion}").suggest("ha status")
LOG_UNREAD = Text("HA may have recovered further guests. Its log could not be read: {why}", code="impact.log-unread")
SEE_HA_STATE = Text("For their state: {suggestion}").suggest("ha status")
HA_MOVED = Text("HA has recovered {guests}", code="impact.ha-recovered")
_HA_STARTING = Text("HA has moved these guests, and is still trying to start them: {guests}", code="impact.ha-starting")
_HA_WAITING = Text("HA has moved these guests, and cannot start them without quorum: {guests}").with_code(
    _HA_STARTING.code
)
_HA_STOPPED = Text("HA has moved these guests and left them stopped: {guests}", code="impact.ha-moved")
_SEE_TASKS = Text("If this takes over a minute, see why: {suggestion}").suggest("tasks {id}")
_NO_DISKS_THERE = Text(
    "{guest} cannot start on {node}, which has no replica of its disks. The replica is on {holders}",
    code="impact.no-disks-there",
)
_REPLICA_ELSEWHERE = Text(
    "The current replica of {guest} is on {holders}. Moving the guest there leaves behind what it wrote on {node}",
    code="impact.replica-elsewhere",
)
_PARTLY_RECOVERABLE = Text(
    "These guests can be recovered without their lost disks: {guests}", code="impact.partly-recoverable"
)
_RESTORABLE = Text(
    "A restore can bring back {guests}, without anything written since the last backup", code="impact.restorable"
)
_CAVEATS = Text("Check the replica of {guests}: {why}", code="impact.replica-caveat")
_SURVIVE = Text("surviving: {disks}")
_PARTLY_LOST = Text("Only some disks of {guests} survive: {why}")
_WAITS_FOR_QUORUM = Text("HA restarts {guests} only once quorum is back", code="impact.waits-for-quorum")
RECOVERABLE = Text("{n} {n:guest|guests} of {node} outside HA can be moved to other nodes", code="impact.recoverable")
_STAY_STOPPED = Text(
    "`recover` starts only guests with onboot, so it would leave these stopped: {guests}", code="impact.stay-stopped"
)
_CHOOSE_STARTS = Text("To choose which guests start, add `--start all` or `--start ID,ID`")
RECOVER = Text("Make sure first that {node} is powered off")
_IS_OFF = Text("The BMC of {node} reports that it is off")
_FENCE = Text(
    "The BMC of {node} does not report it as off, so its guests may still be running. `recover --fence` cuts its power "
    "first, and needs a policy that names `power`"
)
_EXPLANATIONS = {
    Verdict.NO_COPY: (Severity.BAD, Text("No known copy of {guests}: {why}", code="impact.no-known-copy")),
    Verdict.BACKUP_ONLY: (Severity.WARNING, Text("Only a backup of {guests}: {why}", code="impact.backup-only")),
    Verdict.UNKNOWN: (Severity.UNKNOWN, Text("No verdict for {guests}: {why}", code="impact.unknown")),
    Verdict.MAY_FAIL: (Severity.WARNING, Text("HA may fail to restart {guests}: {why}", code="impact.may-fail")),
    Verdict.MANUAL: (Severity.WARNING, Text("Manual recovery of {guests}: {why}", code="impact.manual")),
}

GUEST, VERDICT, DATA = Text("Guest"), Text("Verdict"), Text("Surviving data")
FIRST_GUESTS = Text("The worst {n} of {total} guests")
_VERDICTS = {
    Verdict.NO_COPY: Text("no known copy"),
    Verdict.BACKUP_ONLY: Text("backup only"),
    Verdict.UNKNOWN: UNKNOWN,
    Verdict.MAY_FAIL: Text("may fail to restart"),
    Verdict.MANUAL: Text("manual recovery"),
    Verdict.RESTARTS: Text("restarts by itself"),
}
_SOME_DISKS_LOST, _AFTER_QUORUM = Text("some disks lost"), Text("restarts once quorum is back")
_SOME_DISKS = Text("{disks}: {copy}")
MOVED_BY_HA = Text("moved by HA")
ON_NODES = Text("{verdict} → {nodes}")
STOPPED = Text("stopped; {verdict}")
TEMPLATE = Text("template; {verdict}")
SHARED = Text("current, on shared storage")
REPLICA = Text("replica, {age}")
BACKUP = Text("backup on {storage}, {age}")
_TARGET_OFFLINE = Text("unknown: {nodes} offline")
NO_DATA = Text("none found")
_MAY_BE_MAJORITY = Text(
    "Quorum is forced here, and the silent side ({nodes}) could have a quorum of its own", code="impact.may-be-majority"
)
_CHECK_MAJORITY = Text("Check those nodes at the console, and power them off before you recover any guest")
