"""What a run has left on a node: its record, checked against live facts."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace
from functools import cached_property

from bot.cluster.operations import failed_moves
from bot.cluster.operations.reboot import boot, gates, guests
from bot.cluster.operations.reboot.facts import Facts
from bot.cluster.packages.dpkg import check_dpkg
from bot.cluster.pve.run_record import RunRecord
from bot.core.action import Finding, Json, Severity, Step, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, format_list
from bot.core.overrides import AcceptedRisks


@dataclass(frozen=True)
class Leftovers:
    """The changes in `record` that are still in effect.

    Attributes:
        ran: The guests that ran before, if they are not those of `record`.
        is_recorded: False if `record` only holds guests that the requester named.
        accept: The risks that the requester has overridden.
    """

    node: NodeName
    facts: Facts
    record: RunRecord
    ran: tuple[int, ...] | None = None
    is_recorded: bool = True
    accept: AcceptedRisks | None = None

    def restore(
        self, drain: guests.Drain | None = None, minutes: int | None = None, *, kept: Collection[int] = ()
    ) -> guests.Restore:
        """Plan the guests' way back, including those that `drain` is about to move or stop, or that are `kept`."""
        record = self.record
        return guests.Restore(
            self.node,
            self.facts.for_guests,
            record.moved,
            record.stopped,
            record.maintenance,
            drain,
            minutes,
            ran=(*record.moved, *record.kept) if self.ran is None else self.ran,
            kept=kept,
            targets=dict(record.targets),
            is_recorded=self.is_recorded,
            accept=self.accept,
        )

    def with_guests(self, drain: guests.Drain | None = None, kept: Collection[int] = ()) -> RunRecord:
        """Return the record with the changes of `drain`, and with the guests that keep running on the node."""
        record, moved = self.record, drain.moved if drain else {}
        targets = {**dict(record.targets), **{vmid: NodeName(target) for vmid, target in moved.items() if target}}
        return replace(
            record,
            maintenance=record.maintenance or bool(drain and drain.enters_maintenance),
            moved=tuple(sorted({*record.moved, *moved})),
            stopped=tuple(sorted({*record.stopped, *(drain.stopped if drain else ())})),
            kept=tuple(sorted({*record.kept, *kept})),
            targets=tuple(sorted(targets.items())),
        )

    @property
    def running_here(self) -> tuple[int, ...]:
        """Leave out a stopped VM that a backup has started in `prelaunch` (qemu-server 9.2.6, VZDump/QemuServer.pm)."""
        here = self.displaced.facts.inventory.on(self.node)
        return tuple(guest.id for guest in here if guest.is_running and guest.status != "prelaunch")

    def recovery_steps(self, minutes: int | None = None) -> tuple[Step, ...]:
        """Return the waits of a resumed run, which are the same however far the node has recovered."""
        return (boot.recovery_step(self.node, self.facts, minutes, resumed=True),)

    def preconditions(self) -> dict[str, Json]:
        """Return the preconditions of a resumed run. Members and votes may come back: only quorum is needed."""
        conditions = gates.preconditions(self.node, self.facts)
        return {key: value for key, value in conditions.items() if key not in {"ring", "votes"}}

    @cached_property
    def displaced(self) -> guests.Restore:
        return self.restore()

    @property
    def is_drained(self) -> bool:
        return bool(self.displaced.in_maintenance or self.displaced.away or self.displaced.down)

    @property
    def failed(self) -> list[int]:
        """The guests that should run and are known to be stopped."""
        known = self.displaced.facts.inventory.guests
        return [vmid for vmid in self.displaced.down if known[vmid].status == "stopped"]

    @property
    def down_elsewhere(self) -> list[int]:
        """The guests that ran before, and are stopped on the node that they were moved to."""
        return [vmid for vmid in self.failed if vmid in self.displaced.away and vmid not in self.record.stopped]

    def advise_return_without_damaged(self) -> Text | None:
        """Replace a plain `return`, if that would start guests whose disks may be damaged."""
        model, histories = self.displaced.facts.model, self.facts.task_history
        damaged = [vmid for vmid in self.down_elsewhere if failed_moves.may_be_damaged(model, histories, vmid)]
        return _RETURN_WITHOUT.format(node=self.node, ids=",".join(map(str, damaged))) if damaged else None

    def explain_moves(self) -> Iterator[Finding]:
        """Say why guests failed to move or start."""
        vmids = {*self.displaced.ran, *self.record.stopped}
        return failed_moves.explain(self.displaced.facts.model, self.facts.task_history, vmids)

    def check_moves_ended(self) -> Iterator[Finding]:
        """Refuse to take the node down while it may be the only one on which a guest can run."""
        if vmids := self.down_elsewhere:
            text = _DOWN_ELSEWHERE.format(node=self.node, guests=self.displaced.describe(vmids))
            yield blocker(text, self.advise_return_without_damaged() or _START_OR_RETURN.format(node=self.node))
            yield from self.explain_moves()

    @property
    def osds(self) -> tuple[int, ...]:
        """The recorded OSDs that have noout, or may have it. Valid only for the node that the facts were read for."""
        ceph = self.facts.for_ceph
        return tuple(osd for osd in self.record.osds if ceph.is_unknown or osd in ceph.flagged)

    @property
    def unawaited_osds(self) -> tuple[int, ...]:
        """The OSDs on which the run set no noout, because they were down already or an operator had flagged them."""
        return tuple(osd for osd in self.facts.for_ceph.osds if osd not in self.record.osds)

    @property
    def boot_id(self) -> str:
        return gates.boot_id(self.node, self.facts)

    @property
    def has_rebooted(self) -> bool:
        """Whether the reboot that the run planned is known to have happened."""
        return self.record.reboots and self.boot_id not in {"", self.record.boot_id}

    @property
    def is_online(self) -> bool:
        return self.node in self.facts.views.ring or self.facts.views.is_unjoined(self.node)

    def describe_offline(self) -> tuple[Text, Text]:
        """Return the message and the advice for a node that is not online."""
        has_failed = self.node in self.facts.views.measures.back_from_power_off
        if self.record.powers_off and not (self.boot_id or has_failed):
            advice = POWER_ON_AND_RETURN if can_power_on(self.node, self.facts) else _POWER_ON
            return _STILL_OFF.format(node=self.node), advice.format(node=self.node)
        return OFFLINE.format(node=self.node), CHECK_CONSOLE

    def check_return(self) -> Iterator[Finding]:
        """Check that the node can go back into service as it is."""
        node, view = self.node, self.facts.views.ring.get(self.node)
        if not self.is_online:
            yield blocker(*self.describe_offline())
        elif view and not view.quorate:
            yield blocker(NO_QUORUM, command="diagnose quorum")
        else:
            yield from gates.check_not_rebooting(node, self.facts)
            yield from self.displaced.check()
            yield from failed_moves.check_damage(self.displaced.facts.model, self.facts.task_history, self.record.moved)
            # An administrator may prefer running guests to waiting for a repair.
            for finding in check_dpkg(self.facts.dpkg, node, self.facts.last_install):
                yield replace(finding, level=Severity.WARNING, blocks=False)

    def findings(self, accepted: Collection[int] = ()) -> Iterator[Finding]:
        """List what is left. The `accepted` guests may stay where they are."""
        node, displaced = self.node, self.displaced
        if displaced.in_maintenance:
            yield Finding(Severity.WARNING, IN_MAINTENANCE.format(node=node))
        if osds := " ".join(f"osd.{osd}" for osd in self.osds):
            text = NOOUT_UNKNOWN if self.facts.for_ceph.is_unknown else NOOUT
            fix = None if self.is_online else UNSET_NOOUT.format(node=node, osds=osds)
            yield Finding(Severity.WARNING, text.format(osds=osds), fix)
        if not displaced.is_known and (ids := {*self.record.moved, *self.record.stopped, *displaced.ran}):
            yield Finding(Severity.UNKNOWN, GUESTS_UNKNOWN.format(guests=format_ids([*ids])))
        leaving = {vmid for vmid, host in displaced.away.items() if host == node}
        if away := displaced.away.keys() - leaving - set(accepted):
            yield Finding(Severity.WARNING, AWAY.format(guests=displaced.describe(away)))
        if leaving:
            yield Finding(Severity.WARNING, _LEAVING.format(node=node, guests=displaced.describe(leaving)))
        known, down = displaced.facts.inventory.guests, set(displaced.down)
        unknown = {vmid for vmid in down if known[vmid].status == "unknown"}
        shut_down = (down - unknown if self.is_online else down).intersection(self.record.stopped)
        if shut_down:
            yield Finding(Severity.WARNING, DOWN.format(guests=displaced.describe(shut_down)))
        if stopped := down - shut_down - unknown:
            yield Finding(Severity.BAD, NOT_RUNNING.format(guests=displaced.describe(stopped)))
        if unknown := unknown - shut_down:
            yield Finding(Severity.UNKNOWN, GUESTS_UNKNOWN.format(guests=displaced.describe(unknown)))

    def data(self) -> dict[str, Json]:
        return {
            "maintenance": self.displaced.in_maintenance,
            "noout": [*self.osds],
            "away": {str(vmid): host for vmid, host in self.displaced.away.items()},
            "shut_down": [*self.displaced.down],
        }


def can_power_on(node: NodeName, facts: Facts) -> bool:
    """Return whether `return` boots the node. It does not if the node went down before or after its planned power-off."""
    return node in facts.bmcs and any(entry.node == node for entry in facts.views.measures.power_offs)


def check_node(node: NodeName, facts: Facts) -> list[Finding]:
    """Refuse an unknown node, and any plan made without knowing what earlier runs left."""
    if node not in facts.nodes:
        return [blocker(NO_SUCH_NODE.format(node=node, known=", ".join(facts.nodes)))]
    if facts.records_for(node) is None:
        return [blocker(RECORDS_UNKNOWN, facts.records.errors.get(node), command="diagnose")]
    return []


def check_other_nodes(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Refuse to drain a second node. A record whose changes are gone, or whose node was removed, does not count."""
    for other in facts.views.ids if node in facts.views.ids else ():
        record = facts.record_of(other)
        if other != node and record and (left := Leftovers(other, facts, record)).is_drained:
            fix = ONE_AT_A_TIME.format(node=other) if left.is_online else left.describe_offline()[1]
            ask = f"return {other}" if left.is_online else ""
            yield blocker((_OTHER_OFF if record.powers_off else OTHER_UNFINISHED).format(node=other), fix, ask)


def format_ids(ids: list[int]) -> str:
    return format_list([str(vmid) for vmid in sorted(ids)])


NO_SUCH_NODE = Text(
    "No node “{node}” is configured for this cluster. Nodes: {known}",
    code="reboot.no-such-node",
    traits=FindingTrait.UNKNOWN_NODE,
)
RECORDS_UNKNOWN = Text(
    "Cannot check /etc/pve for unfinished updates and reboots",
    code="reboot.records-unknown",
    traits=FindingTrait.READ_FAILED,
)
OFFLINE = Text(
    "{node} is unreachable or has dropped out of the cluster", code="reboot.not-back", traits=FindingTrait.NODE_ABSENT
)
CHECK_CONSOLE = Text("Check its console, then run {suggestion}").suggest("diagnose")
NO_QUORUM = Text(
    "Guests cannot migrate or start without quorum", code="return.no-quorum", traits=FindingTrait.NO_QUORUM
)
OTHER_UNFINISHED = Text("{node} is still drained for an update or reboot", code="reboot.other-unfinished")
ONE_AT_A_TIME = Text("Wait for that request, or return the node to service if it has ended: {suggestion}").suggest(
    "return {node}"
)
IN_MAINTENANCE = Text("{node} is still in HA maintenance mode", code="reboot.left-maintenance")
NOOUT = Text("noout is still set on {osds}", code="reboot.left-noout")
NOOUT_UNKNOWN = Text("Cannot check whether noout is still set on {osds}", code="reboot.left-noout-unknown")
UNSET_NOOUT = Text(
    "If {node} stays down, let Ceph rebuild its data. On another node: `ceph osd unset-group noout {osds}`"
)
GUESTS_UNKNOWN = Text("Cannot check these guests: {guests}", code="reboot.left-guests-unknown")
AWAY = Text("Guests still on other nodes: {guests}", code="reboot.left-guests")
_LEAVING = Text("HA is still trying to move these guests off {node}: {guests}").with_code(AWAY.code)
NOT_RUNNING = Text("Guests no longer running: {guests}", code="reboot.guests-stopped")
DOWN = Text("Guests still shut down: {guests}", code="reboot.left-shut-down")
_STILL_OFF = Text("{node} was taken out of service for a power-off and does not respond", code="poweroff.still-off")
_POWER_ON = Text("Power it on and let it boot, then run {suggestion}. If it is on, check its console").suggest(
    "return {node}"
)
POWER_ON_AND_RETURN = Text("To power it on and put it back in service: {suggestion}").suggest("return {node}")
_OTHER_OFF = Text("{node} is still drained for a power-off", code="poweroff.other-unfinished")
_DOWN_ELSEWHERE = Text(
    "These guests were moved off {node} and are not running: {guests}", code="reboot.moved-guests-down"
)
_START_OR_RETURN = Text("Start them first, or put the node back in service: {suggestion}").suggest("return {node}")
_RETURN_WITHOUT = Text("To put the node back in service without starting a damaged guest: {suggestion}").suggest(
    "return {node} --skip {ids}"
)
