"""`daemon start`: start a node's stopped and failed cluster services, on one approval."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import ClassVar, Self

from bot.actions.daemon import restart
from bot.actions.daemon.facts import Facts, cluster_reads, normalize_unit
from bot.actions.daemon.rejoin import DIAGNOSE, check_rejoin
from bot.actions.daemon.report import DISABLED, ENABLE
from bot.actions.daemon.selection import find_hung_pmxcfs, select_units
from bot.actions.daemon.start_report import check_not_started, find_errors, name_units, report_start
from bot.actions.daemon.start_step import start_units
from bot.cluster.host.cluster_units import FIREWALL, GUESTS, LRM, QDEVICE, RRDCACHED, SCHEDULER, STARTABLE
from bot.cluster.host.crash_advice import CrashFacts
from bot.cluster.host.daemon_crashes import may_have_crashed
from bot.cluster.host.services import COROSYNC, CRM, PMXCFS, RESTARTABLE
from bot.cluster.quorum.votes import unchanged_votes
from bot.core import overrides
from bot.core.action import Change, Finding, FollowupReads, Json, Severity, Subcommand, Votes, blocker
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate
from bot.core.overrides import AcceptedRisks


class _UnitName(str):
    """One of `STARTABLE`. Raises `UserError` for any other unit."""

    SHOWN: ClassVar = "UNIT"

    def __new__(cls, word: str) -> Self:
        unit = normalize_unit(word)
        if unit not in STARTABLE:
            text = {COROSYNC: _IS_COROSYNC, GUESTS: _IS_GUESTS}.get(unit, _UNKNOWN)
            raise UserError(text.format(unit=truncate(unit), known=", ".join(STARTABLE)))
        return super().__new__(cls, unit)


@dataclass(frozen=True)
class _Args:
    unit: _UnitName | None = None
    node: NodeName = field(kw_only=True)
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


def _units(args: _Args, facts: Facts) -> tuple[str, ...]:
    return select_units(args.node, args.unit, facts).units


def _followup_reads(args: _Args, facts: Facts) -> FollowupReads:
    if args.node not in facts.units.by_node or args.node not in facts.identity.by_node:
        return {}
    reads = cluster_reads(args.node, facts.started_units or _units(args, facts), facts)
    if any(may_have_crashed(*unit) for unit in facts.units.by_node[args.node].by_name.items()):
        return {**reads, **CrashFacts.followup_reads(args.node)}
    return reads


def _check(args: _Args, facts: Facts) -> list[Finding]:
    node = args.node
    if refusal := restart.refuse_node(node, args.unit or _SERVICES, facts, facts.units):
        return [refusal]
    if args.unit and args.unit not in facts.units.by_node[node].by_name:
        return [blocker(restart.NOT_INSTALLED.format(node=node, unit=args.unit))]
    selection = select_units(node, args.unit, facts)
    if not selection.units:
        is_explained = any(finding.blocks for finding in selection.left_out)
        return [*([] if is_explained else _refuse_needless(args, facts)), *selection.left_out]
    findings = [*check_rejoin(node, selection.units, facts), *selection.left_out, *_notes(node, selection.units, facts)]
    return overrides.with_offer(findings, "daemon start", args)


def _refuse_needless(args: _Args, facts: Facts) -> list[Finding]:
    if hang := find_hung_pmxcfs(args.node, facts):
        return [hang]
    if args.unit is None:
        return [blocker(_NOTHING_TO_START.format(node=args.node)), *check_not_started(args.node, facts)]
    values = {"node": args.node, "unit": args.unit}
    return [blocker(_RUNS.format(**values), _RESTART.format(**values) if args.unit in RESTARTABLE else DIAGNOSE)]


def _notes(node: NodeName, units: Sequence[str], facts: Facts) -> Iterator[Finding]:
    states = facts.units.by_node[node]
    jobs = facts.jobs.by_node.get(node)
    if jobs and jobs.has_watchdog and (PMXCFS in units or facts.pmxcfs_hangs(node)):
        yield Finding(Severity.WARNING, _WATCHDOG_EXPIRES.format(node=node))
    yield from facts.crashes.warn(node, {unit: service for unit, service in states.by_name.items() if unit in units})
    for unit, line in find_errors(node, units, facts):
        if states.by_name[unit].result == "exit-code":
            yield Finding(Severity.NOTE, restart.LAST_ERROR.format(unit=unit, line=line))
    for unit in sorted(states.disabled.intersection(units)):
        yield Finding(Severity.WARNING, DISABLED.format(node=node, unit=unit), ENABLE.format(node=node, unit=unit))
    yield from _describe_ha(node, units, facts)
    if RRDCACHED in units and facts.is_rrdcached_stuck(node):
        yield Finding(Severity.WARNING, _KILLS_RRDCACHED.format(node=node))
    if FIREWALL in units:
        yield Finding(Severity.WARNING, _FIREWALL_APPLIES.format(node=node))
    if SCHEDULER in units:
        yield Finding(Severity.NOTE, restart.JOBS_RESUME.format(node=node))
    # The result offers their commands, which need the services.
    yield from (replace(finding, fix=None) for finding in check_not_started(node, facts))


def _describe_ha(node: NodeName, units: Sequence[str], facts: Facts) -> Iterator[Finding]:
    ha = facts.ha.any
    if {CRM, LRM}.isdisjoint(units):
        return
    if ha is None:
        yield Finding(Severity.WARNING, _HA_UNKNOWN.format(node=node))
    elif ha.disarm:
        yield Finding(Severity.NOTE, _HA_DISARMED)
    else:
        resources = sorted(sid for sid, (host, _) in ha.services.items() if host == node)
        if LRM in units and resources:
            yield Finding(Severity.WARNING, _LRM_RESUMES.format(node=node, sids=truncate(", ".join(resources), 200)))
        if CRM in units and ha.services:
            yield Finding(Severity.NOTE, _CRM_RESUMES.format(node=node))


def _preconditions(args: _Args, facts: Facts) -> dict[str, Json]:
    return {**facts.identity.by_node[args.node].preconditions(args.node), "units": [*_units(args, facts)]}


def _predict_votes(args: _Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    """Whether the QDevice will vote is up to qnetd."""
    before, after = unchanged_votes(facts.quorum)
    return before, None if QDEVICE in _units(args, facts) else after


_SUMMARY = Text("Start {units} on {node}")
_SERVICES = Text("the cluster services")
_UNDO = Text("Nothing to undo: no setting is changed")
_UNKNOWN = Text("The bot does not start “{unit}”. Choose one of: {known}", code="daemon.start-unknown")
_IS_COROSYNC = Text(
    "corosync has its own command: /pve-cluster corosync start --node NODE", code="daemon.start-corosync"
)
_IS_GUESTS = Text(
    "systemd starts pve-guests only at boot. To start a guest: /pve-cluster guest start GUEST",
    code="daemon.start-guests",
)
_NOTHING_TO_START = Text("There is no service for `daemon start` to start on {node}", code="daemon.nothing-to-start")
_RUNS = Text("{unit} is already running on {node}", code="daemon.already-running")
_RESTART = Text("To restart it: {suggestion}").suggest("daemon restart {unit} --node {node}")
_FIREWALL_APPLIES = Text("If the firewall is enabled, its rules take effect on {node}", code="daemon.firewall-applies")
_KILLS_RRDCACHED = Text(
    "rrdcached has not finished stopping on {node}, so it is killed first. Usage graphs may lose their latest values",
    code="daemon.kills-rrdcached",
)
_WATCHDOG_EXPIRES = Text(
    "HA holds the watchdog on {node}. Unless /etc/pve works again, it resets the node within about a minute, "
    "possibly before this request runs",
    code="daemon.watchdog-expires",
)
_HA_UNKNOWN = Text(
    "The HA status is unknown. With quorum, HA may arm the watchdog on {node} and start or stop its guests",
    code="daemon.ha-unknown",
)
_HA_DISARMED = Text("HA stays disarmed", code="daemon.ha-disarmed")
_LRM_RESUMES = Text(
    "With quorum, HA arms the watchdog on {node} and brings these guests to their requested state: {sids}",
    code="daemon.lrm-resumes",
)
_CRM_RESUMES = Text(
    "If HA has no master, {node} takes over, arms its watchdog and recovers the guests of failed nodes",
    code="daemon.crm-resumes",
)

_CHANGE: Change[_Args, Facts] = Change(
    summary=lambda args, facts: _SUMMARY.format(units=name_units(_units(args, facts)), node=args.node),
    check=_check,
    plan=lambda args, facts: (start_units(args.node, _units(args, facts), facts),),
    preconditions=_preconditions,
    undo=lambda _args, _facts: _UNDO,
    votes=_predict_votes,
    settle_s=30,
    failure_report=lambda args, _before, now, _step: report_start(args.node, now, has_failed=True),
)
START = Subcommand(
    name="start",
    summary=Text("Start a node's stopped or failed cluster services"),
    form_title=Text("Start cluster services"),
    examples=("daemon start --node pve02",),
    args=_Args,
    facts=Facts,
    report=lambda args, _before, after: report_start(args.node, after),
    followup_reads=_followup_reads,
    change=_CHANGE,
)
