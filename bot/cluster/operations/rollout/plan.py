"""Plan every node of a rollout as its own request would be planned today, and sum that up as the scope."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, fields, replace
from functools import cached_property
from typing import Any

from bot.cluster.operations.evacuate import checks as evacuate
from bot.cluster.operations.maintenance import impact
from bot.cluster.operations.reboot import gates
from bot.cluster.operations.reboot.args import Args as NodeArgs
from bot.cluster.operations.reboot.facts import Facts
from bot.cluster.operations.reboot.guests import drain
from bot.cluster.operations.reboot.plan import NOTHING_TO_DO, NodeChange, NodeRun
from bot.cluster.operations.rollout import effects, order, survey
from bot.cluster.operations.rollout.args import Args
from bot.cluster.placement.risks import OLDER_TARGET
from bot.cluster.pve.args import GuestIds
from bot.cluster.pve.run_record import unfinished_runs
from bot.core import overrides
from bot.core.action import Finding, Json, Severity, blocker
from bot.core.i18n import Text
from bot.core.introspect import format_command
from bot.core.names import NodeName
from bot.core.rollout import Effects, GuestImpact, Scope, is_caveat

RunCheck = Callable[[Any, NodeRun], list[Finding]]
LATER_SOAK_S = 120
_IN_SCOPE = frozenset({drain.SHUT_DOWN.code, impact.DOWNTIME.code})  # the card lists these guests for all nodes
_OFFERS = frozenset({drain.CAN_SHUT_DOWN.code, overrides.CAN_ACCEPT.code})  # repeated with the rollout's command


@dataclass(frozen=True)
class _NodePlan:
    run: NodeRun
    findings: tuple[Finding, ...]

    @property
    def is_current(self) -> bool:
        return [finding.code for finding in self.findings if finding.blocks] == [NOTHING_TO_DO.code]

    @cached_property
    def effects(self) -> Effects:
        return effects.effects_of(self.run, self.findings)


def selected_nodes(args: Args, facts: Facts) -> tuple[NodeName, ...]:
    """Return the listed nodes or, for `--all`, the members that are online. Without a cluster, all hosts."""
    if args.nodes:
        return args.nodes.names
    return tuple(sorted(filter(facts.in_ring, facts.ids))) or facts.nodes


@dataclass(frozen=True)
class Rollout:
    """One request for several nodes. The times in `args` are instants.

    Attributes:
        node_args: The arguments class of the command for one node, which `node_change` plans.
        check_run: That command's checks, given its run, so that the guests are placed once.
    """

    action: str
    args: Args
    facts: Facts
    node_args: type[NodeArgs]
    node_change: NodeChange[Any]
    check_run: RunCheck

    @cached_property
    def _selected(self) -> tuple[_NodePlan, ...]:
        at_rest = survey.at_rest(self.facts)
        return tuple(self._plan(node, survey.facts_of(node, at_rest)) for node in selected_nodes(self.args, self.facts))

    def _plan(self, node: NodeName, facts: Facts) -> _NodePlan:
        if self.args.all and self.action == "update":  # the oldest version goes first
            facts = survey.after_older_nodes(node, facts, selected_nodes(self.args, self.facts))
        args = self.args.for_node(self.node_args, node, {guest.id for guest in facts.for_guests.inventory.on(node)})
        run = self.node_change.run(args, facts)
        return _NodePlan(run, tuple(self.check_run(args, run)))

    @cached_property
    def _nodes(self) -> tuple[_NodePlan, ...]:
        """The nodes with work to do, in order."""
        due = [plan for plan in self._selected if not (plan.is_current or self._has_rebooted(plan.run))]
        if self.args.nodes or not due:
            return tuple(due)
        ranks = {plan.run.node: order.rank(plan.run, plan.findings) for plan in due}
        canary = min(due, key=lambda plan: (ranks[plan.run.node], order.canary_rank(plan.run)))
        return tuple(sorted(due, key=lambda plan: (plan is not canary, ranks[plan.run.node])))

    def _has_rebooted(self, run: NodeRun) -> bool:
        """Return whether --if-boot leaves the node out: it is in a later boot, in service and has nothing to install."""
        boot_id = gates.boot_id(run.node, self.facts)
        if not (self.args.if_boot and boot_id) or self.args.if_boot.includes(boot_id):
            return False
        is_updated = self.action != "update" or (run.node in self.facts.upgrade.by_node and not run.package_changes)
        return is_updated and self.facts.records_for(run.node) is not None and not self.facts.record_of(run.node)

    def _note_rebooted(self) -> Iterator[Finding]:
        if nodes := [str(plan.run.node) for plan in self._selected if self._has_rebooted(plan.run)]:
            yield Finding(Severity.NOTE, _REBOOTED.format(nodes=impact.format_list(nodes)))

    def check(self) -> list[Finding]:
        if not self._nodes:
            rebooted = [*self._note_rebooted()]
            return [blocker(_NONE_LEFT), *rebooted] if rebooted else [blocker(ALL_CURRENT, command="updates")]
        if refused := [*self._check_unfinished(), *self._check_selection()]:
            return refused
        found = [*self._node_findings()]
        if any(finding.blocks for finding in found):
            refusals = [finding for finding in found if finding.blocks or finding.command]
            return overrides.with_offer([*refusals, *self._offer_shutdown()], self.action, self.args)
        return [*found, *self._left_out()]

    def _check_unfinished(self) -> Iterator[Finding]:
        for node in (plan.run.node for plan in self._nodes):
            record = self.facts.record_of(node)
            if record and record.powers_off:
                yield from (
                    replace(one, level=Severity.BAD, blocks=True) for one in unfinished_runs(self.facts.records, [node])
                )
            elif record:
                yield blocker(UNFINISHED.format(node=node), FINISH.format(command=record.command, node=node))

    def _check_selection(self) -> Iterator[Finding]:
        nodes = [plan.run.node for plan in self._nodes]
        alone = [node for node in nodes if self.facts.views.is_unjoined(node)]
        if alone and len(nodes) > 1:
            yield blocker(NOT_ONE_CLUSTER.format(nodes=impact.format_list([*alone])), ONE_BY_ONE)
        if self.args.to and len(only := self.args.to.names) == 1 and only[0] in nodes and len(nodes) > 1:
            yield blocker(ONLY_TARGET.format(node=only[0]))
        lists = self.facts.resources
        if self.args.shutdown and lists.by_node and not lists.errors:
            found = {vmid for plan in self._selected if (own := plan.run.args.shutdown) for vmid in own.ids}
            if unknown := [str(vmid) for vmid in self.args.shutdown.ids if vmid not in found]:
                yield blocker(NOT_ON_THESE_NODES.format(guests=", ".join(unknown)))

    def _node_findings(self) -> Iterator[Finding]:
        """State each finding once, with the nodes that it applies to unless that is all of them."""
        # The order updates older nodes before they receive a newer node's guests.
        solved = {OLDER_TARGET.code} if self.args.all and self.action == "update" else set()
        grouped: dict[tuple[str, str], tuple[Finding, list[str]]] = {}
        for plan in self._nodes:
            for finding in (_generalize(one) for one in plan.findings if _is_shown(one) and one.code not in solved):
                key = finding.code, finding.text.render("en")
                grouped.setdefault(key, (finding, []))[1].append(plan.run.node)
        for (_, words), (finding, nodes) in grouped.items():
            is_named = all(re.search(rf"(?<![\w-]){re.escape(node)}(?![\w-])", words) for node in nodes)
            if is_named or len(nodes) == len(self._nodes):
                yield finding
            else:
                text = ON_NODES.format(nodes=impact.format_list(nodes), finding=finding.text)
                yield replace(finding, text=text.with_code(finding.code))

    def _offer_shutdown(self) -> Iterator[Finding]:
        offers = (one.command for plan in self._nodes for one in plan.findings if one.code == drain.CAN_SHUT_DOWN.code)
        ids = {int(vmid) for line in offers for vmid in line.split("--shutdown ")[1].split()[0].split(",")}
        if ids:
            ids.update(self.args.shutdown.ids if self.args.shutdown else ())
            args = replace(self.args, shutdown=GuestIds(",".join(map(str, sorted(ids)))))
            line = format_command(self.action, args).partition(" ")[2]
            yield Finding(Severity.NOTE, drain.CAN_SHUT_DOWN, evacuate.COMMAND.format(line=line), command=line)

    def _left_out(self) -> Iterator[Finding]:
        facts, selected = self.facts, {plan.run.node for plan in self._selected}
        if current := [str(plan.run.node) for plan in self._selected if plan.is_current]:
            yield Finding(Severity.NOTE, CURRENT.format(nodes=impact.format_list(current)))
        yield from self._note_rebooted()
        if self.args.all and (offline := [str(node) for node in facts.ids if node not in selected]):
            yield Finding(Severity.WARNING, OFFLINE.format(nodes=impact.format_list(offline)))
        if self.args.all and (others := [str(node) for node in facts.nodes if node not in {*selected, *facts.ids}]):
            yield Finding(Severity.NOTE, NOT_MEMBERS.format(nodes=impact.format_list(others)))
        if survey.is_recovering(facts):
            yield Finding(Severity.NOTE, CEPH_RECOVERS)

    @cached_property
    def hosts(self) -> tuple[NodeName, ...]:
        """The nodes on which a step may run: any member can hold a guest or answer for the cluster."""
        nodes, facts = {plan.run.node for plan in self._nodes}, self.facts
        members = (node for node in facts.ids if facts.in_ring(node) and node in facts.identity.by_node)
        return tuple(sorted(nodes.union(members) if nodes & facts.ids.keys() else nodes))

    @cached_property
    def scope(self) -> Scope:
        """The scope without host keys. Without `--at`, the caller also sets its start."""
        args, planned = self.args, [plan.effects for plan in self._nodes]
        names = [each.name for each in fields(self.node_args) if each.kw_only]
        warnings = {one for each in planned for one in each.warnings}
        return Scope(
            action=self.action,
            nodes=tuple(each.work for each in planned),
            hosts=(),
            shape=planned[0].shape,
            start_us=args.at.instant_us if args.at else 0,
            until_us=args.until.instant_us if args.until else 0,
            zone=str(args.zone or "UTC"),
            soak_s=args.soak_s,
            later_soak_s=min(args.soak_s, LATER_SOAK_S),
            options={name: _to_json(getattr(args, name)) for name in names if getattr(args, name)},
            targets=tuple(sorted(args.to.names)) if args.to else self.hosts,
            guests=GuestImpact(
                shutdown=_union(each.guests.shutdown for each in planned),
                restarted=_union(each.guests.restarted for each in planned),
                copied=_union(each.guests.copied for each in planned),
            ),
            warnings=tuple(sorted(warnings)),
            tolerated=tuple(sorted(effects.TOLERATED)),
            scheduled=args.at is not None,
        )

    def preconditions(self) -> dict[str, Json]:
        """Return the cluster's identity, and the names of the guests that the scope lists by VMID."""
        shape, affected = self.scope.shape, self.scope.guests
        known = {vmid: one for found in self.facts.resources.by_node.values() for vmid, one in found.guests.items()}
        ids = _union((affected.shutdown, affected.restarted, affected.copied))
        labels: dict[str, Json] = {
            str(vmid): f"{vmid} ({known[vmid].name})" if vmid in known and known[vmid].name else str(vmid)
            for vmid in ids
        }
        return {"cluster": shape.name, "config_version": shape.config_version, "guests": labels}

    def summarize(self) -> Text:
        nodes = self.scope.nodes
        if len(nodes) == 1:
            return self._nodes[0].run.summarize()
        if not any(node.packages for node in nodes):
            return REBOOT_NODES.format(n=len(nodes))
        reboots = sum(node.reboots for node in nodes)
        text = UPDATE_AND_REBOOT if reboots == len(nodes) else UPDATE_AND_REBOOT_SOME if reboots else UPDATE_NODES
        return text.format(n=len(nodes), reboots=reboots)

    def describe_undo(self) -> Text:
        return UNDO_UPDATE if any(node.packages for node in self.scope.nodes) else UNDO_REBOOT

    @property
    def worst_run(self) -> NodeRun:
        """The run that leaves the fewest votes."""
        runs = [plan.run for plan in self._nodes]
        return min(runs, key=lambda run: after.present if (after := run.predict_votes()[1]) else 0)


def _is_shown(finding: Finding) -> bool:
    if finding.code in _OFFERS or finding.code in _IN_SCOPE:
        return False
    return is_caveat(finding) or bool(finding.command) or finding.code.endswith("not-checked")


def _generalize(finding: Finding) -> Finding:
    """Leave the node's name out of a warning that would otherwise be repeated for every node."""
    if finding.code != gates.OFFLINE_TOLERATED.code:
        return finding
    values = {name: value for name, value in finding.text.values.items() if name != "node"}
    return replace(finding, text=QUORUM_HOLDS.format(**values).with_code(finding.code))


def _union(groups: Iterable[Iterable[int]]) -> tuple[int, ...]:
    return tuple(sorted({vmid for group in groups for vmid in group}))


def _to_json(value: object) -> Json:
    return value if isinstance(value, bool) else int(value) if isinstance(value, int) else str(value)


ALL_CURRENT = Text("These nodes have nothing to install, and no reboot is due", code="rollout.nothing-to-do")
UNFINISHED = Text("An earlier update or reboot of {node} has not finished", code="rollout.node-unfinished")
FINISH = Text("Wait for it. If it has ended, run /pve-cluster return {node}, or repeat /pve-cluster {command}")
NOT_ONE_CLUSTER = Text(
    "A rollout covers one cluster, and these hosts are standalone: {nodes}", code="rollout.standalone-hosts"
)
ONE_BY_ONE = Text("Make a separate request for each of them")
NOT_ON_THESE_NODES = Text(
    "--shutdown lists guests that are on none of these nodes: {guests}", code="rollout.unknown-guest"
)
ONLY_TARGET = Text(
    "{node} is part of the rollout, so --to needs a second node for its guests", code="rollout.only-target"
)
ON_NODES = Text("{nodes}: {finding}")
QUORUM_HOLDS = Text(
    "Offline: {nodes}. Quorum holds with one more node down, with {after} {after:vote|votes} and {needed} needed"
)
CURRENT = Text("Left out, with nothing to install: {nodes}", code="rollout.nodes-current")
_REBOOTED = Text("Left out as already rebooted: {nodes}", code="rollout.nodes-rebooted")
_NONE_LEFT = Text("No node is left to reboot", code="rollout.none-left")
OFFLINE = Text("Left out as offline: {nodes}", code="rollout.nodes-offline")
NOT_MEMBERS = Text("Left out as not in the cluster: {nodes}", code="rollout.not-members")
CEPH_RECOVERS = Text(
    "Ceph's placement groups are not clean. Each node waits until they are", code="rollout.ceph-recovering"
)
REBOOT_NODES = Text("Reboot {n} nodes, one at a time")
UPDATE_NODES = Text("Update {n} nodes without a reboot, one at a time")
UPDATE_AND_REBOOT = Text("Update and reboot {n} nodes, one at a time")
UPDATE_AND_REBOOT_SOME = Text("Update {n} nodes and reboot {reboots} of them, one at a time")
UNDO_REBOOT = Text("If a node is interrupted: /pve-cluster return NODE")
UNDO_UPDATE = Text("Packages are not rolled back. If a node is interrupted: /pve-cluster return NODE")
