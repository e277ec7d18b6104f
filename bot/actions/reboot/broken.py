"""`reboot NODE --accept broken-node`: reboot a member that cannot be drained. No step needs its /etc/pve or its LRM."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property

from bot.cluster.changes import guards
from bot.cluster.fitness import NodeFault, Part
from bot.cluster.ha.facts import service_id
from bot.cluster.ha.shutdown import check_released
from bot.cluster.health.changes import Dependencies, check_dependencies
from bot.cluster.operations.guests.steps import labels
from bot.cluster.operations.maintenance.impact import may_run
from bot.cluster.operations.reboot import boot, gates, phases
from bot.cluster.operations.reboot.args import MAX_MINUTES, Args
from bot.cluster.operations.reboot.facts import Facts
from bot.cluster.operations.reboot.plan import BAD_MINUTES, NodeRun
from bot.cluster.operations.reboot.report import check_ceph_daemons
from bot.cluster.packages.dpkg import check_dpkg, require_dpkg_clean
from bot.cluster.pve.guests import protected
from bot.cluster.pve.resources import Resource
from bot.cluster.pveceph import shutdown as ceph_checks
from bot.cluster.pveceph import steps as ceph
from bot.core import overrides
from bot.core.action import Finding, Json, Report, Severity, Step, Subject, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, format_list

FAULT_KEY = "node_fault"


def choose_run(args: Args, facts: Facts) -> NodeRun:
    """Drain the node unless it is broken. A rollout always drains."""
    ordinary = NodeRun("reboot", args, facts)
    fault = _find_fault(args.node, facts)
    if fault is None or args.node not in facts.views.ring or facts.IS_UNATTENDED:
        return ordinary
    may_be_starting = fault.part is Part.SYNC or ordinary.follows_reboot
    if may_be_starting and not overrides.accepts(args.accept, overrides.BROKEN_NODE):
        return ordinary
    return _BrokenRun("reboot", args, facts, fault=fault)


def _find_fault(node: NodeName, facts: Facts) -> NodeFault | None:
    return facts.views.fitness.source_fault(node, by_ha=facts.uses_ha)


@dataclass(frozen=True, kw_only=True)
class _BrokenRun(NodeRun):
    fault: NodeFault

    @property
    def reboots(self) -> bool:
        return True

    @cached_property
    def _guests(self) -> list[Resource] | None:
        """The guests that may run on the node; None if only a node without a working /etc/pve has listed them."""
        for reader, resources in self.facts.resources.by_node.items():
            if self.facts.views.fitness.step_fault(reader) is None:
                return [guest for guest in resources.on(self.node) if may_run(guest)]
        return None

    def check(self) -> list[Finding]:
        if self.fault.part is Part.DISK:
            return [self.fault.refuse(_CANNOT_RECORD), *self._offer_power_cycle()]
        cause = replace(self.fault.refuse(_CANNOT_DRAIN), override=overrides.BROKEN_NODE)
        findings = [cause, *self._check_arguments(), *self._check_cluster()]
        if overrides.accepts(self.args.accept, overrides.BROKEN_NODE):
            findings += self._describe_effects()
        return overrides.with_offer(findings, self.action, self.args)

    def _check_arguments(self) -> Iterator[Finding]:
        if self.args.minutes is not None and not 1 <= self.args.minutes <= MAX_MINUTES:
            yield blocker(BAD_MINUTES.format(most=MAX_MINUTES))
        if self.args.to or self.args.shutdown:
            yield blocker(_NO_DRAIN_OPTIONS)

    def _check_cluster(self) -> Iterator[Finding]:
        """Protect the rest of the cluster, which the override does not cover."""
        node, facts = self.node, self.facts
        yield from gates.check_without_drain(node, facts)
        yield from check_dpkg(facts.dpkg, node, facts.last_install)
        yield from self._next_boot.findings()
        yield from ceph_checks.check(node, facts.for_ceph)
        yield from check_released(node, facts.for_guests.ha_facts.state)
        at_risk = facts.protected if self._guests is None else [guest.id for guest in self._guests]
        yield from protected.check_shutdown(facts.protected, at_risk)
        for finding in check_dependencies(facts.health, Dependencies(node, goes_down=True)):
            if finding.blocks or finding.subject.nodes != (node,):
                yield finding

    def _offer_power_cycle(self) -> Iterator[Finding]:
        if self.node in self.facts.bmcs:
            yield Finding(Severity.NOTE, _CAN_CYCLE.format(node=self.node))

    def _describe_effects(self) -> Iterator[Finding]:
        if self.fault.part is Part.NAME:
            yield Finding(Severity.WARNING, _NAME_FIRST.format(node=self.node))
        if self.fault.part in {Part.PMXCFS, Part.SYNC}:
            yield Finding(Severity.WARNING, _MAY_STALL.format(node=self.node))
        if self.facts.for_ceph.unflagged:
            yield Finding(Severity.WARNING, _WITHOUT_NOOUT.format(node=self.node))
        yield from ceph_checks.describe_pause(self.facts.for_ceph)
        if self._guests is None:
            yield Finding(Severity.WARNING, _GUESTS_UNKNOWN.format(node=self.node))
        else:
            yield from self._describe_guests(self._guests)

    def _describe_guests(self, guests: list[Resource]) -> Iterator[Finding]:
        """`stopall` shuts down the guests in the node's own folder, and leaves those of HA to the LRM (API2/Nodes.pm)."""
        facts = self.facts.for_guests
        managed = [guest for guest in guests if facts.is_ha(guest)]
        if others := [guest for guest in guests if guest not in managed]:
            text = _SHUT_DOWN if self.fault.part is Part.LRM else _KILLED
            yield _warn_of_guests(text, others)
        if managed:
            yield _warn_of_guests(_HA_KILLED.format(node=self.node), managed)
            peers = [node for node in facts.ha_facts.targets if node != self.node]
            candidates = {sid: facts.model.ha.candidates(sid, peers) for sid in map(service_id, managed)}
            for finding in facts.model.fitness.check_ha_targets(candidates):
                yield replace(finding, level=Severity.WARNING, blocks=False)

    def steps(self) -> Iterator[Step]:
        node, facts = self.node, self.facts
        guard = guards.build_guard(
            *self._next_boot.guard_lines(),
            *(ceph.guard_lines(node, facts.for_ceph) if facts.for_ceph.executor(node) == node else ()),
            *boot.network_guard(node, facts),
            require_dpkg_clean(),
            *gates.guard_lines_without_drain(node, facts),
        )
        minutes = self.args.minutes
        steps = boot.guarded_reboot_steps(node, gates.boot_id(node, facts), guard, minutes=minutes)
        steps = boot.with_preparation(*steps, ceph.stop_order(facts.for_ceph))
        yield from phases.in_phase(phases.REBOOT, *ceph.gate(node, facts.for_ceph, **self._limit), *steps)
        yield from phases.in_phase(phases.RECOVER, boot.recovery_step(node, facts, minutes, resumed=True))

    def preconditions(self) -> dict[str, Json]:
        guests: Json = None if self._guests is None else [guest.id for guest in self._guests]
        return {**gates.preconditions(self.node, self.facts), FAULT_KEY: self.fault.part.name.lower(), "guests": guests}

    def _affected_guests(self, _steps: tuple[Step, ...]) -> set[int]:
        return {guest.id for guest in self._guests or ()}

    def summarize(self) -> Text:
        return _SUMMARY.format(node=self.node)

    def describe_undo(self) -> Text:
        return _UNDO


def _warn_of_guests(text: Text, guests: list[Resource]) -> Finding:
    subject = Subject(guests=tuple(guest.id for guest in guests))
    return Finding(Severity.WARNING, text.format(guests=format_list(labels(guests))), subject=subject)


def report(node: NodeName, after: Facts) -> Report:
    """Say whether the node has rebooted, whether that has repaired it, and which of its guests do not run."""
    boot_id = gates.boot_id(node, after)
    if not boot_id:
        return Report(Severity.UNKNOWN, _NOT_BACK.format(node=node), next=(_SEE_STATUS,))
    if boot_id == after.approved["boot_id"]:
        return Report(Severity.BAD, _NOT_REBOOTED.format(node=node), next=(_SEE_STATUS,))
    if fault := _find_fault(node, after):
        return Report(Severity.BAD, _NOT_REPAIRED.format(node=node), findings=(fault.warn(_REMAINS),))
    members = after.members.by_node.get(node)
    if members is None or not members.quorate:
        return Report(Severity.BAD, _NOT_REPAIRED.format(node=node), next=(_SEE_STATUS,))
    findings = (*_check_guests(node, after), *check_ceph_daemons(node, after))
    return Report(Severity.WARNING if findings else Severity.GOOD, _REPAIRED.format(node=node), findings=findings)


def _check_guests(node: NodeName, after: Facts) -> Iterator[Finding]:
    vmids = after.approved["guests"]
    advice = _SEE_GUESTS.format(node=node)
    if after.resources.any is None or not isinstance(vmids, list):
        yield Finding(Severity.UNKNOWN, _GUESTS_UNCHECKED, advice)
        return
    guests = [guest for guest in after.resources.any.guests.values() if guest.id in vmids]
    if down := [guest for guest in guests if not guest.is_running]:
        yield Finding(Severity.WARNING, _GUESTS_DOWN.format(guests=format_list(labels(down))), advice)


_SUMMARY = Text("Reboot {node} without draining it")
_UNDO = Text("This cannot be undone. Data that the guests had not written to disk is lost")
_CANNOT_DRAIN = Text("{fault}. The node cannot be drained", code="reboot.node-broken")
_CANNOT_RECORD = Text("{fault}. The bot can run no command there, not even a reboot", code="reboot.disk-unwritable")
_CAN_CYCLE = Text("As a last resort, `power cycle` can restart {node}. That kills its guests", code="reboot.can-cycle")
_NO_DRAIN_OPTIONS = Text("--to and --shutdown do not apply to a reboot without a drain", code="reboot.drain-options")
_NAME_FIRST = Text(
    "The reboot helps only if /etc/hostname and /etc/hosts have the name {node} again", code="reboot.name-first"
)
_MAY_STALL = Text(
    "Without a working /etc/pve, the shutdown can hang. {node} then needs `power cycle` or its console",
    code="reboot.may-stall",
)
_WITHOUT_NOOUT = Text("noout is not set, so Ceph rebalances if {node} stays away", code="reboot.without-noout")
_GUESTS_UNKNOWN = Text(
    "The guests on {node} could not be listed. Any that runs may be killed without a shutdown",
    code="reboot.undrained-guests-unknown",
)
_SHUT_DOWN = Text(
    "These guests shut down with the node, and only those with onboot start again: {guests}",
    code="reboot.undrained-guests",
    traits=FindingTrait.DOWNTIME,
)
_KILLED = Text(
    "These guests may be killed without a shutdown, and only those with onboot start again: {guests}",
    code="reboot.kills-guests",
    traits=FindingTrait.DOWNTIME,
)
_HA_KILLED = Text(
    "These HA guests may be killed without a shutdown: {guests}. They are down until {node} is back, or until HA "
    "recovers them on another node",
    code="reboot.kills-ha-guests",
    traits=FindingTrait.DOWNTIME,
)
_NOT_BACK = Text("{node} does not respond, so it is unknown whether it has rebooted")
_NOT_REBOOTED = Text("{node} has not rebooted")
_NOT_REPAIRED = Text("{node} has rebooted, but is not a working member")
_REPAIRED = Text("{node} has rebooted and is a working member again")
_REMAINS = Text("{fault}. The reboot did not repair that", code="reboot.fault-remains")
_GUESTS_UNCHECKED = Text("Not checked: whether its guests run", code="reboot.undrained-guests-unchecked")
_GUESTS_DOWN = Text("These guests are not seen running: {guests}", code="reboot.undrained-guests-down")
_SEE_STATUS = Text("Check the cluster: {suggestion}").suggest("status")
_SEE_GUESTS = Text("To see which run: {suggestion}").suggest("guests --node {node}")
