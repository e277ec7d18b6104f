"""Results, failure reports and reminders of `reboot`, `update` and `return`.

They rely on the approved preconditions and on live facts, so they also work after the bot was restarted.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from bot.cluster.health.host.kernel_log import UNSTABLE_KERNEL, describe_fault
from bot.cluster.host.logs.kernel_log import FaultKind
from bot.cluster.operations.guests.steps import label
from bot.cluster.operations.reboot import gates, restarts, stalled
from bot.cluster.operations.reboot.facts import Facts
from bot.cluster.operations.reboot.leftovers import (
    NOT_RUNNING,
    POWER_ON_AND_RETURN,
    RECORDS_UNKNOWN,
    UNSET_NOOUT,
    Leftovers,
    can_power_on,
)
from bot.cluster.packages.overview import describe_node, is_reboot_due, next_boot, next_request, pending_count
from bot.cluster.pve.run_record import RunRecord
from bot.cluster.pveceph.down_daemons import check_daemons_up
from bot.cluster.quorum.checks import check_qdevice_after_boot
from bot.core.action import Finding, Json, Report, Severity, Table
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError, suggest
from bot.core.names import NodeName, format_list
from bot.core.rollout import is_caveat
from bot.core.wording.slash_command import strip_command_name

SETTLE_S = 30  # pvestatd publishes guest states every 10 s
_PAUSED = frozenset({"paused", "suspended"})


def result(left: Leftovers, before: Facts, packages: Sequence[Finding] = (), *, is_undo: bool = False) -> Report:
    """Report a run whose steps all succeeded. The next node is offered only if this one is fully back."""
    node, facts = left.node, left.facts
    placed, problems = _placed_by_ha(left), check_back(left, before)
    daemons = [*check_ceph_daemons(node, facts)] if left.is_online else []
    kernel = [*_check_new_kernel(left)]
    is_done = bool(left.record.command) and left.has_rebooted == left.record.reboots
    if not (left.is_online and (is_done or is_undo)) or any(problem.level is Severity.UNKNOWN for problem in problems):
        level, headline = Severity.UNKNOWN, UNCONFIRMED
    elif problems or daemons or any(finding.blocks for finding in packages) or any(map(is_caveat, kernel)):
        level, headline = Severity.WARNING, NEEDS_ATTENTION
    else:
        level, headline = Severity.GOOD, REBOOTED if left.has_rebooted and not left.record.powers_off else IN_SERVICE
    notes = [*_note_maintenance(left)]
    stayed_in_service = left.record.kept and not (left.record.moved or left.record.stopped or left.record.reboots)
    if (notes or stayed_in_service) and level is Severity.GOOD:
        headline = DONE
    offers_next = level is Severity.GOOD and not (notes or is_undo or facts.IS_UNATTENDED)
    upcoming = _next_request(node, facts) if offers_next else ""
    advice = [NEXT.format(line=upcoming)] if upcoming else []
    if away := sorted(left.displaced.away.keys() - {*placed, *left.displaced.stranded}):
        advice.append(BRING_BACK.format(node=node, ids=",".join(map(str, away))))
    notes += check_qdevice_after_boot(facts.views)
    if placed:
        notes.append(Finding(Severity.NOTE, PLACED_BY_HA.format(guests=left.displaced.describe(placed))))
    return Report(
        level,
        headline.format(node=node),
        findings=(*problems, *(left.explain_moves() if problems else ()), *daemons, *kernel, *packages, *notes),
        tables=(_progress_table(facts),),
        next=tuple(advice),
        data=_data(left) | {"next": upcoming or None},
    )


def check_back(left: Leftovers, before: Facts) -> list[Finding]:
    """Return what keeps the node from being fully back, with its guests running where they began."""
    placed = _placed_by_ha(left)
    problems = [*_check_online(left), *left.findings(placed), *_check_running(left, before)]
    return [*problems, *left.displaced.warn_stranded(placed)] or [*_check_reporting(left)]


def check_ceph_daemons(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Check apart from `check_back`, because an OSD that failed long ago must not halt a rollout."""
    ceph = facts.for_ceph
    if ceph.daemons or ceph.is_unknown:
        yield from check_daemons_up([node], ceph.status, ceph.down)


def _check_new_kernel(left: Leftovers) -> Iterator[Finding]:
    """Report the faults since the reboot that speak against giving other nodes this kernel."""
    if not left.has_rebooted:
        return
    log = left.facts.kernel_log.by_node.get(left.node)
    if log is None or not log.is_complete:
        yield Finding(Severity.NOTE, _KERNEL_UNREAD.format(node=left.node))
    for fault in log.hardware_faults if log else ():
        finding = describe_fault(left.node, fault, storages=())  # it reports no disk errors
        # A rollout leaves a lost device to the soak, which knows whether it was lost before.
        is_loss = fault.kind is FaultKind.LOST_DEVICE and not left.facts.IS_UNATTENDED
        if is_loss or finding.code in UNSTABLE_KERNEL:
            yield finding


def _placed_by_ha(left: Leftovers) -> Collection[int]:
    return left.displaced.placed_by_ha if left.is_recorded else {}


def failure(left: Leftovers, repeat: str, packages: Sequence[Finding] = (), *, can_undo: bool = True) -> Report:
    """List what a failed or stopped run has left. `repeat` is its slash command."""
    command = suggest(strip_command_name(repeat))
    node, facts = left.node, left.facts
    remaining = [*left.findings()]
    held = [*stalled.check(node, facts)] if left.record.reboots else []
    state = held or [*_check_online(left), *_describe_reboot(left)]
    findings = (*state, *packages, *left.explain_moves(), *remaining, *_warn_locked(left))
    is_undone = all(finding.code == NOT_RUNNING.code for finding in remaining)  # as when no step changed anything
    is_known = facts.records_for(node) is not None and not facts.may_miss_record(node)
    if is_undone and is_known and facts.record_of(node) is None:
        retry = () if left.has_rebooted or (remaining and not can_undo) else (RETRY.format(command=command),)
        return Report(Severity.WARNING, NOTHING_LEFT.format(node=node), findings=findings, next=retry, data=_data(left))
    obstacles = _check_way_back(left)
    if obstacles:
        ways_on: tuple[Text, ...] = (_RETURN_ONCE_FIXED.format(node=node),)
    else:
        ways_on = _finish_or_undo(left, command) if can_undo else (RETRY.format(command=command),)
    return Report(
        Severity.WARNING if left.is_online and not held else Severity.BAD,
        UNFINISHED.format(node=node),
        findings=(*obstacles, *findings),
        next=(*ways_on, *_offer_skip(left)),
        data=_data(left),
    )


def _check_way_back(left: Leftovers) -> list[Finding]:
    """Return why the guests do not fit on the node now. That refuses `return`, and also a repeated request."""
    if not left.is_online:
        return []
    refusals = (finding for finding in left.displaced.check_fit() if finding.blocks)
    return [replace(finding, level=Severity.WARNING, blocks=False, override="") for finding in refusals]


def approved_changes(node: NodeName, facts: Facts) -> Leftovers:
    return Leftovers(node, facts, facts.approved_record(node))


def remind(action: str, node: NodeName, facts: Facts) -> Report | None:
    """Remind until the record is gone or another action has taken it over."""
    if facts.records_for(node) is None or facts.may_miss_record(node):
        raise UserError(RECORDS_UNKNOWN)
    record, members = facts.record_of(node), facts.views.ids
    was_removed = bool(members) and node not in members and not facts.views.is_unjoined(node)
    if record is None or not record.command.startswith(action) or was_removed:
        return None
    left = Leftovers(node, facts, record)
    if record.powers_off:
        osds = " ".join(f"osd.{osd}" for osd in record.osds)
        rebuild = (UNSET_NOOUT.format(node=node, osds=osds),) if osds and not left.is_online else ()
        findings, advice = tuple(_describe_reboot(left)), (_advise_return(left), *rebuild)
        return Report(Severity.WARNING, _STILL_OUT.format(node=node), findings=findings, next=advice)
    return Report(
        Severity.WARNING,
        REMINDER.format(node=node),
        findings=(*_check_online(left), *_describe_reboot(left)),
        next=_finish_or_undo(left, suggest(record.command)),
    )


def _advise_return(left: Leftovers) -> Text:
    is_up = left.is_online and left.boot_id and not left.facts.boots.by_node[left.node].is_rebooting
    return _RETURN_NOW.format(node=left.node) if is_up else advise_power_on(left.node, left.facts)


def advise_power_on(node: NodeName, facts: Facts) -> Text:
    return (POWER_ON_AND_RETURN if can_power_on(node, facts) else RETURN_ONCE_ON).format(node=node)


def _finish_or_undo(left: Leftovers, repeat: Text) -> tuple[Text, ...]:
    if stalled.is_stopping(left.node, left.facts):
        later = FINISH_LATER.format(command=repeat), UNDO_LATER.format(node=left.node)
        return (advise_power_on(left.node, left.facts),) if left.record.powers_off else later
    if left.down_elsewhere and left.is_online and not left.has_rebooted:
        return _FINISH_ONCE_RUNNING, left.advise_return_without_damaged() or UNDO.format(node=left.node)
    if left.record.powers_off:
        again = (_POWER_OFF_AGAIN if left.has_rebooted else RETRY).format(command=repeat)
        return (again, _advise_return(left)) if left.is_online and left.boot_id else (_advise_return(left),)
    finish = FINISH_LATER if not left.is_online else FINISH_REBOOTED if left.has_rebooted else FINISH
    return finish.format(command=repeat), (UNDO if left.is_online else UNDO_LATER).format(node=left.node)


def _offer_skip(left: Leftovers) -> Iterator[Text]:
    """Offer a way out for a guest that cannot start. Before the reboot, those shut down have not been tried."""
    is_early = left.record.reboots and not left.has_rebooted
    failed = [vmid for vmid in left.failed if not (is_early and vmid in left.record.stopped)]
    if failed and left.is_online and left.is_recorded:
        yield SKIP.format(ids=",".join(map(str, failed)), node=left.node)


def _warn_locked(left: Leftovers) -> Iterator[Finding]:
    known = left.displaced.facts.inventory.guests
    locked = (known[vmid] for vmid in left.record.moved if vmid in known and known[vmid].lock)
    if labels := [f"{label(guest)} ({guest.lock})" for guest in locked]:
        yield Finding(Severity.WARNING, LOCKED.format(guests=format_list(labels)), UNLOCK)


def _check_online(left: Leftovers) -> Iterator[Finding]:
    if not left.is_online:
        yield Finding(Severity.BAD, *left.describe_offline())


def _note_maintenance(left: Leftovers) -> Iterator[Finding]:
    if not left.record.maintenance and left.facts.for_guests.ha_facts.is_requested(left.node):
        yield Finding(Severity.NOTE, OWN_MAINTENANCE.format(node=left.node), command=f"maintenance leave {left.node}")


def _describe_reboot(left: Leftovers) -> list[Finding]:
    if not (left.record.reboots and left.boot_id):
        return []
    if left.facts.boots.by_node[left.node].is_rebooting:
        text = _OFF_IMMINENT if left.record.powers_off else IMMINENT
        return [Finding(Severity.WARNING, text.format(node=left.node))]
    if left.record.powers_off:
        text = _BOOTED_AGAIN if left.has_rebooted else _STILL_ON
    else:
        text = HAS_REBOOTED if left.has_rebooted else NOT_REBOOTED
    return [Finding(Severity.NOTE, text.format(node=left.node))]


def _check_running(left: Leftovers, before: Facts) -> Iterator[Finding]:
    """Report guests that have a process but do not run, such as after an I/O error. A paused one may stay paused."""
    then, now = before.for_guests.inventory.guests, left.displaced.facts.inventory.guests
    guests = (now[vmid] for vmid in sorted({*left.displaced.ran, *left.record.stopped}) if vmid in now)
    halted = [
        f"{label(guest)} ({guest.status})"
        for guest in guests
        if guest.is_running and guest.status != "running"
        if not (guest.status in _PAUSED and then.get(guest.id, guest).status == guest.status)
    ]
    if halted:
        yield Finding(Severity.BAD, NOT_RUNNING.format(guests=format_list(halted)))


def _check_reporting(left: Leftovers) -> Iterator[Finding]:
    """Require a status for every guest on the node: one that had none before the run is not in the record."""
    displaced = left.displaced
    if not displaced.is_known or any(guest.status == "unknown" for guest in displaced.facts.inventory.on(left.node)):
        yield Finding(Severity.UNKNOWN, NO_STATUS.format(node=left.node), CHECK_PVESTATD.format(node=left.node))


def _nodes(facts: Facts) -> list[NodeName]:
    return sorted(facts.views.ids or facts.nodes)


def _next_request(node: NodeName, facts: Facts) -> str:
    """Suggest an unfinished node first, then the following nodes in name order, and this node last."""
    online = (other for other in _nodes(facts) if Leftovers(other, facts, RunRecord()).is_online)
    in_turn = sorted(online, key=lambda other: other <= node)
    unfinished = [f"return {other}" for other in in_turn if facts.record_of(other)]
    return next(filter(None, (*unfinished, *(_possible_request(other, facts) for other in in_turn))), "")


def _possible_request(node: NodeName, facts: Facts) -> str:
    """Return what the node needs next. If quorum depends on it, that excludes anything that takes it down."""
    request = next_request(facts, node)
    if request not in {f"update {node}", f"reboot {node}"} or gates.has_margin(node, facts):
        return request
    if request == f"reboot {node}" or restarts.may_disconnect(facts.upgrade.by_node[node].changes):
        return ""
    return f"{request} --no-reboot" if next_boot(facts, node).reboots else request


def _finished_nodes(facts: Facts) -> list[NodeName]:
    return [
        node
        for node in _nodes(facts)
        if pending_count(facts, node) == 0
        and is_reboot_due(facts, node) is False
        and not (facts.record_of(node) or next_request(facts, node))
    ]


def _progress_table(facts: Facts) -> Table:
    kernels = {node: kernels.running for node, kernels in facts.kernels.by_node.items()}
    rows = tuple(
        (node, kernels.get(node, "–"), INTERRUPTED if facts.record_of(node) else describe_node(facts, node))
        for node in _nodes(facts)
    )
    return Table(COLUMNS, rows, PROGRESS.format(done=len(_finished_nodes(facts)), total=len(rows)))


def _data(left: Leftovers) -> dict[str, Json]:
    return {
        "node": left.node,
        "rebooted": left.has_rebooted if left.boot_id else None,
        "left": left.data(),
        "nodes_done": [*_finished_nodes(left.facts)],
    }


REBOOTED = Text("{node} rebooted and is back in service")
IN_SERVICE = Text("{node} is back in service")
DONE = Text("The work on {node} is done")
OWN_MAINTENANCE = Text(
    "{node} stays in HA maintenance mode, which was enabled separately", code="reboot.own-maintenance"
)
NEEDS_ATTENTION = Text("{node} is back, but needs attention")
UNCONFIRMED = Text("Cannot confirm that {node} is back in service")
UNFINISHED = Text("The work on {node} is unfinished")
NOTHING_LEFT = Text("There is nothing to undo on {node}")
REMINDER = Text("The work on {node} is still unfinished. It may have left maintenance mode, noout or displaced guests")
HAS_REBOOTED = Text("{node} has rebooted", code="reboot.happened")
IMMINENT = Text(
    "{node} is about to reboot: its timer was already armed. Continue once it is back", code="reboot.imminent"
)
_KERNEL_UNREAD = Text(
    "Not checked: kernel faults on {node} since its reboot. See {suggestion}",
    code="reboot.kernel-not-checked",
    traits=FindingTrait.NOT_CHECKED,
).suggest("status")
NOT_REBOOTED = Text("{node} has not rebooted", code="reboot.not-happened")
NO_STATUS = Text("Cannot check which guests run on {node}", code="reboot.guest-status-unknown")
CHECK_PVESTATD = Text("On {node}: {log_command}").suggest_log("systemctl status pvestatd")
PLACED_BY_HA = Text("HA has placed these guests on other nodes: {guests}", code="reboot.placed-by-ha")
LOCKED = Text("These guests are locked: {guests}", code="reboot.guests-locked")
UNLOCK = Text(
    "Wait for their tasks: {suggestion}. If none is running, on the guest's node: qm unlock ID or pct unlock ID"
).suggest("tasks")
NEXT = Text("Continue with {suggestion}").suggest("{line:words}")
BRING_BACK = Text("To bring the guests back: {suggestion}").suggest("return {node} --guests {ids}")
RETRY = Text("To try again: {command}")
FINISH = Text("To finish: {command}")
_FINISH_ONCE_RUNNING = Text("To finish, repeat the request once the guests run again")
FINISH_REBOOTED = Text("To finish without another reboot: {command}")
FINISH_LATER = Text("To finish once the node is back (it never reboots twice): {command}")
UNDO = Text("To skip the rest and put the node back in service: {suggestion}").suggest("return {node}")
_RETURN_ONCE_FIXED = Text("Once the guests fit on {node} again, run `{suggestion}`").suggest(
    "return {node}", has_button=False
)
UNDO_LATER = Text("To skip the rest once the node is back: {suggestion}").suggest("return {node}")
SKIP = Text("If a guest cannot start or should stay stopped, add `--skip {ids}` to `return {node}`")
PROGRESS = Text("Nodes up to date: {done} of {total}")
INTERRUPTED = Text("unfinished")
COLUMNS = (Text("Node"), Text("Kernel"), Text("State"))
RETURN_ONCE_ON = Text("Once someone has powered it on: {suggestion}").suggest("return {node}")
_RETURN_NOW = Text("To put the node back in service: {suggestion}").suggest("return {node}")
_POWER_OFF_AGAIN = Text("To power it off again: {command}")
_STILL_OUT = Text("{node} is still out of service for a power-off")
_OFF_IMMINENT = Text("{node} is about to power off: its timer was already armed", code="poweroff.imminent")
_BOOTED_AGAIN = Text("{node} has booted again and is running", code="poweroff.booted-again")
_STILL_ON = Text("{node} has not powered off", code="poweroff.not-happened")
