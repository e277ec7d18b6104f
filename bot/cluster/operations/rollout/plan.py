"""Plan every node of a rollout as its own request would be planned today, and sum that up as the scope."""

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, fields, replace
from functools import cached_property
from itertools import chain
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
from bot.cluster.pveceph.shutdown import IO_PAUSE
from bot.core import overrides
from bot.core.action import Finding, Json, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.introspect import format_line
from bot.core.names import NodeName, format_list
from bot.core.rollout import Effects, GuestImpact, Scope, is_caveat
from bot.core.wording.suggestion import Suggestion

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
        rebooted = [str(plan.run.node) for plan in self._selected if self._has_rebooted(plan.run)]
        if rebooted:
            yield Finding(Severity.NOTE, _REBOOTED.format(nodes=format_list(rebooted)))

    def check(self) -> list[Finding]:
        if not self._nodes:
            rebooted = list(self._note_rebooted())
            if rebooted:
                return [blocker(_NONE_LEFT), *rebooted]
            return [blocker(ALL_CURRENT, command="updates")]
        refusals = [*self._check_unfinished(), *self._check_selection()]
        if refusals:
            return refusals
        findings = list(self._node_findings())
        # The refusal of one node refuses the rollout, which would otherwise stop halfway.
        if any(finding.blocks for finding in findings):
            refusals = [finding for finding in findings if finding.blocks or finding.command]
            return overrides.with_offer([*refusals, *self._offer_shutdown()], self.action, self.args)
        return [*findings, *self._left_out()]

    def _check_unfinished(self) -> Iterator[Finding]:
        for plan in self._nodes:
            node = plan.run.node
            record = self.facts.record_of(node)
            if not record:
                continue
            if record.powers_off:
                for finding in unfinished_runs(self.facts.records, [node]):
                    yield replace(finding, level=Severity.BAD, blocks=True)
            else:
                yield blocker(UNFINISHED.format(node=node), FINISH.format(command=record.command, node=node))

    def _check_selection(self) -> Iterator[Finding]:
        nodes = [plan.run.node for plan in self._nodes]
        if len(nodes) > 1:
            standalone = tuple(node for node in nodes if self.facts.views.is_unjoined(node))
            if standalone:
                yield blocker(NOT_ONE_CLUSTER.format(nodes=format_list(standalone)), ONE_BY_ONE)
            targets = self.args.to.names if self.args.to else ()
            if len(targets) == 1 and targets[0] in nodes:
                yield blocker(ONLY_TARGET.format(node=targets[0]))
        yield from self._check_shutdown_ids()

    def _check_shutdown_ids(self) -> Iterator[Finding]:
        if not self.args.shutdown:
            return
        resources = self.facts.resources
        if resources.errors or not resources.by_node:  # an incomplete list does not prove that a guest is elsewhere
            return
        located_ids: set[int] = set()
        for plan in self._selected:
            if plan.run.args.shutdown:
                located_ids.update(plan.run.args.shutdown.ids)
        unknown = [str(vmid) for vmid in self.args.shutdown.ids if vmid not in located_ids]
        if unknown:
            yield blocker(NOT_ON_THESE_NODES.format(guests=", ".join(unknown)))

    def _node_findings(self) -> Iterator[Finding]:
        """State each finding once, with the nodes that it applies to unless that is all of them."""
        grouped: dict[tuple[str, str], tuple[Finding, list[str]]] = {}
        for plan in self._nodes:
            for finding in self._shown_findings(plan):
                key = (finding.code, finding.text.render("en"))
                _, nodes = grouped.setdefault(key, (finding, []))
                nodes.append(plan.run.node)
        for (_, message), (finding, nodes) in grouped.items():
            names_its_nodes = all(_mentions(message, node) for node in nodes)
            if names_its_nodes or len(nodes) == len(self._nodes):
                yield finding
            else:
                text = ON_NODES.format(nodes=format_list(nodes), finding=finding.text)
                yield replace(finding, text=text.with_code(finding.code))

    def _shown_findings(self, plan: _NodePlan) -> Iterator[Finding]:
        updates_oldest_first = self.args.all and self.action == "update"
        for finding in plan.findings:
            if updates_oldest_first and finding.code == OLDER_TARGET.code:
                continue  # the older node is updated before it receives a newer node's guests
            if _is_shown(finding):
                yield _generalize(finding)

    def _offer_shutdown(self) -> Iterator[Finding]:
        """Merge the nodes' offers to shut down guests into one command for the rollout."""
        ids: set[int] = set()
        for plan in self._nodes:
            for finding in plan.findings:
                if finding.code == drain.CAN_SHUT_DOWN.code:
                    ids.update(finding.subject.guests)
        if not ids:
            return
        if self.args.shutdown:
            ids.update(self.args.shutdown.ids)
        args = replace(self.args, shutdown=GuestIds(",".join(map(str, sorted(ids)))))
        line = format_line(self.action, args)
        yield Finding(Severity.NOTE, drain.CAN_SHUT_DOWN, evacuate.COMMAND.format(line=line), command=line)

    def _left_out(self) -> Iterator[Finding]:
        current = [str(plan.run.node) for plan in self._selected if plan.is_current]
        if current:
            yield Finding(Severity.NOTE, CURRENT.format(nodes=format_list(current)))
        yield from self._note_rebooted()
        if self.args.all:
            yield from self._note_unselected()
        if survey.is_recovering(self.facts):
            yield Finding(Severity.NOTE, CEPH_RECOVERS)

    def _note_unselected(self) -> Iterator[Finding]:
        selected = {plan.run.node for plan in self._selected}
        offline = [str(node) for node in self.facts.ids if node not in selected]
        if offline:
            yield Finding(Severity.WARNING, OFFLINE.format(nodes=format_list(offline)))
        non_members = [str(node) for node in self.facts.nodes if node not in selected and node not in self.facts.ids]
        if non_members:
            yield Finding(Severity.NOTE, NOT_MEMBERS.format(nodes=format_list(non_members)))

    @cached_property
    def hosts(self) -> tuple[NodeName, ...]:
        """The nodes on which a step may run: any member can hold a guest or answer for the cluster."""
        facts = self.facts
        hosts = {plan.run.node for plan in self._nodes}
        is_in_cluster = not hosts.isdisjoint(facts.ids)
        if is_in_cluster:
            hosts.update(node for node in facts.ids if facts.in_ring(node) and node in facts.identity.by_node)
        return tuple(sorted(hosts))

    @property
    def receivers(self) -> set[NodeName]:
        """Guests are placed anew before each node's run, so they may go to any allowed target."""
        planned = {node for plan in self._nodes for node in plan.run.receivers}
        return planned.union(self.scope.targets) if planned else planned

    @cached_property
    def scope(self) -> Scope:
        """The scope without host keys. Without `--at`, the caller also sets its start."""
        args = self.args
        plans = self._nodes
        warnings = set(chain.from_iterable(plan.effects.warnings for plan in plans))
        return Scope(
            action=self.action,
            nodes=tuple(plan.effects.work for plan in plans),
            hosts=(),
            shape=plans[0].effects.shape,
            start_us=args.at.instant_us if args.at else 0,
            until_us=args.until.instant_us if args.until else 0,
            zone=str(args.zone or "UTC"),
            soak_s=args.soak_s,
            later_soak_s=min(args.soak_s, LATER_SOAK_S),
            options=self._node_options(),
            targets=tuple(sorted(args.to.names)) if args.to else self.hosts,
            guests=GuestImpact(
                shutdown=_union(plan.effects.guests.shutdown for plan in plans),
                restarted=_union(plan.effects.guests.restarted for plan in plans),
                copied=_union(plan.effects.guests.copied for plan in plans),
            ),
            warnings=tuple(sorted(warnings)),
            tolerated=tuple(sorted(effects.TOLERATED)),
            scheduled=args.at is not None,
        )

    def _node_options(self) -> dict[str, Json]:
        """Return the given options that the command for one node also has."""
        options = {}
        for option in fields(self.node_args):
            if not option.kw_only:
                continue
            value = getattr(self.args, option.name)
            if value:
                options[option.name] = _to_json(value)
        return options

    def preconditions(self) -> dict[str, Json]:
        """Return the cluster's identity, and the names of the guests that the scope lists by VMID."""
        names = {}
        for resources in self.facts.resources.by_node.values():
            for vmid, guest in resources.guests.items():
                names[vmid] = guest.name
        affected = self.scope.guests
        labels: dict[str, Json] = {}
        for vmid in _union((affected.shutdown, affected.restarted, affected.copied)):
            name = names.get(vmid)
            labels[str(vmid)] = f"{vmid} ({name})" if name else str(vmid)
        shape = self.scope.shape
        return {"cluster": shape.name, "config_version": shape.config_version, "guests": labels}

    def summarize(self) -> Text:
        nodes = self.scope.nodes
        if len(nodes) == 1:
            return self._nodes[0].run.summarize()
        if not any(node.packages for node in nodes):
            return REBOOT_NODES.format(n=len(nodes))
        reboots = sum(node.reboots for node in nodes)
        if reboots == len(nodes):
            text = UPDATE_AND_REBOOT
        elif reboots:
            text = UPDATE_AND_REBOOT_SOME
        else:
            text = UPDATE_NODES
        return text.format(n=len(nodes), reboots=reboots)

    def describe_undo(self) -> Text:
        return UNDO_UPDATE if any(node.packages for node in self.scope.nodes) else UNDO_REBOOT

    @property
    def worst_run(self) -> NodeRun:
        """The run that leaves the fewest votes."""
        runs = [plan.run for plan in self._nodes]
        return min(runs, key=_votes_left)


def _votes_left(run: NodeRun) -> int:
    _, after = run.predict_votes()
    return after.present if after else 0


def _mentions(message: str, node: str) -> bool:
    """Match whole names only, so that pve1 is not found in pve10 or pve1-old."""
    return re.search(rf"(?<![\w-]){re.escape(node)}(?![\w-])", message) is not None


def _is_shown(finding: Finding) -> bool:
    if finding.code in _OFFERS or finding.code in _IN_SCOPE:
        return False
    is_caution = finding.code == IO_PAUSE.code or finding.has(FindingTrait.NOT_CHECKED)
    return is_caveat(finding) or bool(finding.command) or is_caution


def _generalize(finding: Finding) -> Finding:
    """Leave the node's name out of a warning that would otherwise be repeated for every node."""
    if finding.code != gates.OFFLINE_TOLERATED.code:
        return finding
    values = {name: value for name, value in finding.text.values.items() if name != "node"}
    return replace(finding, text=QUORUM_HOLDS.format(**values).with_code(finding.code))


def _union(groups: Iterable[Iterable[int]]) -> tuple[int, ...]:
    return tuple(sorted(set(chain.from_iterable(groups))))


def _to_json(value: object) -> Json:
    if isinstance(value, bool):
        return value
    if isinstance(value, int):
        return int(value)
    return str(value)


ALL_CURRENT = Text("These nodes have nothing to install, and no reboot is due", code="rollout.nothing-to-do")
UNFINISHED = Text("An earlier update or reboot of {node} has not finished", code="rollout.node-unfinished")
FINISH = (
    Text("Wait for it. If it has ended, run {suggestion}, or repeat {next_command}")
    .suggest("return {node}")
    .format(next_command=Suggestion("{command:words}", has_button=False))
)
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
OFFLINE = Text("Left out as offline: {nodes}", code="rollout.nodes-offline", traits=FindingTrait.NODE_ABSENT)
NOT_MEMBERS = Text("Left out as not in the cluster: {nodes}", code="rollout.not-members")
CEPH_RECOVERS = Text(
    "Ceph's placement groups are not clean. Each node waits until they are", code="rollout.ceph-recovering"
)
REBOOT_NODES = Text("Reboot {n} nodes, one at a time")
UPDATE_NODES = Text("Update {n} nodes without a reboot, one at a time")
UPDATE_AND_REBOOT = Text("Update and reboot {n} nodes, one at a time")
UPDATE_AND_REBOOT_SOME = Text("Update {n} nodes and reboot {reboots} of them, one at a time")
UNDO_REBOOT = Text("If a node is interrupted: /pve-cluster return NODE")
UNDO_UPDATE = Text("Packages are not rolled back.\nIf a node is interrupted: /pve-cluster return NODE")
