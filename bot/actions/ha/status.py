"""`ha status`: show the master, armed watchdogs, services and any problems."""

from collections.abc import Collection, Iterator
from dataclasses import replace

from bot.actions.ha import messages
from bot.actions.ha.checks import warn_disarmed
from bot.actions.ha.facts import Facts, StatusFacts
from bot.actions.ha.reporting import node_table, report_data, service_ids, service_table
from bot.cluster.ha import checks
from bot.cluster.ha.status import ERROR, Ha
from bot.cluster.health.coverage import not_checked
from bot.cluster.health.evidence import ORDER
from bot.cluster.health.ha.fencing import check_fence_logs
from bot.cluster.health.ha.migrations import find_loops
from bot.cluster.health.ha.unrestored import check_unrestored
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.parsing.results import no_answer_finding
from bot.cluster.pve.power_failures import explain_failures
from bot.cluster.pve.resources import Resources
from bot.cluster.quorum.standalone import NO_HA, report_cluster_only
from bot.core.action import Finding, NoArgs, Report, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text


def report(_args: NoArgs, facts: StatusFacts, _after: StatusFacts) -> Report:
    if facts.views.standalone:
        return report_cluster_only(NO_HA, {"services": None})
    if facts.views.best is None or facts.state is None or facts.resource_config is None:
        unreachable = tuple(no_answer_finding(*item) for item in facts.quorum.errors.items())
        return Report(
            Severity.UNKNOWN,
            messages.STATE_UNKNOWN,
            findings=unreachable,
            next=(messages.slash_command("status"),),
            data={"services": None},
        )
    if not service_ids(facts):
        return _report_unused(facts)
    findings = (
        *_check_quorum(facts),
        *(facts.damage.without_start(item) if checks.advises_start(item) else item for item in facts.health),
        *check_unrestored(facts.views, facts.scheduler, takes_commands=facts.accepts_commands),
        *_check_tasks(facts),
        *facts.waiting_commands,
        *check_fence_logs(facts.fence_logs),
        *warn_disarmed(facts),
        *facts.offerable((*_check_services(facts), *_check_nodes(facts))),
    )
    guests = GUEST_COUNT.format(n=len(service_ids(facts)))
    armed = ", ".join(sorted(facts.armed)) or "–"
    text = HEALTHY if facts.lrm_statuses else LRM_NOT_READ
    if facts.master_problem:
        text = NO_MASTER
    elif any(item.level is Severity.BAD for item in findings):
        text = DEGRADED
    headline = text.format(guests=guests, master=facts.state.master or "?", armed=armed)
    result = Report(
        _level(findings, Severity.GOOD),
        headline,
        findings=findings,
        tables=(service_table(facts), node_table(facts)),
        data=report_data(facts),
    )
    return lead_with_cause(result)


def _level(findings: Collection[Finding], otherwise: Severity) -> Severity:
    """Return the worst level. What was not checked may hide a warning, so it ranks above a note."""
    return min((otherwise, *(finding.level for finding in findings)), key=ORDER.index)


def _report_unused(facts: Facts) -> Report:
    """Report on a cluster without HA services.

    An LRM keeps its watchdog for 60 idle rounds after its last service (pve-ha-manager 5.2.0, LRM.pm, work).
    """
    findings = [*facts.health, *facts.waiting_commands, *warn_disarmed(facts)]
    if facts.armed:
        text = STILL_ARMED.format(nodes=", ".join(sorted(facts.armed)), seconds=Ha.WATCHDOG_S)
        findings = [*_check_quorum(facts), *findings, Finding(Severity.NOTE, text)]
    elif facts.lrm_statuses is None:
        findings.append(Finding(Severity.UNKNOWN, LRM_UNKNOWN))
    headline = NO_GUESTS if facts.armed or facts.lrm_statuses is None else UNUSED
    level = _level(findings, Severity.NOTE)
    return lead_with_cause(Report(level, headline, findings=tuple(findings), next=(SEE_HELP,), data=report_data(facts)))


def _check_quorum(facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best is not None and not best.quorate:
        yield Finding(
            Severity.BAD,
            NO_QUORUM.format(nodes=", ".join(sorted(facts.armed)) or "–", seconds=Ha.WATCHDOG_S),
            command="diagnose quorum",
        )


def _check_tasks(facts: Facts) -> Iterator[Finding]:
    yield from explain_failures(facts.tasks, facts.task_logs, facts.failed_guests)
    statuses = (facts.resources.any or Resources()).statuses
    yield from find_loops(facts.tasks.by_node, facts.resource_config, facts.state or Ha(), statuses, facts.task_logs)
    yield from not_checked({"ha-migrations": (facts.tasks,)}, facts.quorum.errors.keys(), Severity.UNKNOWN)


def _check_services(facts: StatusFacts) -> Iterator[Finding]:
    unrestored = {entry.sid for entry in facts.views.measures.ha_states if entry.state}
    for sid, config in (facts.resource_config.by_sid if facts.resource_config else {}).items():
        is_reported = sid in unrestored or (facts.state and facts.state.display_state(sid) == ERROR)
        if config.state == "disabled" and not is_reported:
            yield _describe_disabled(sid, facts)
        if _has_no_guest(sid, facts):
            yield Finding(Severity.WARNING, NO_GUEST.format(sid=sid), command=f"ha remove {sid}")


def _describe_disabled(sid: str, facts: StatusFacts) -> Finding:
    finding = Finding(Severity.WARNING, IS_DISABLED.format(sid=sid), command=f"ha set {sid} --state started")
    if facts.state is None or sid not in facts.state.services:
        return finding
    node, _ = facts.state.services[sid]
    return facts.damage.without_start(replace(finding, subject=checks.ha_subject(node, [sid])))


def _has_no_guest(sid: str, facts: Facts) -> bool:
    known, number = facts.resources.any, sid[3:]
    return known is not None and number.isdecimal() and int(number) not in known.guests


def _check_nodes(facts: Facts) -> Iterator[Finding]:
    if facts.lrm_statuses is None:
        yield Finding(Severity.UNKNOWN, LRM_UNKNOWN)
        return
    for node in facts.nodes:
        if facts.lrm_statuses.in_maintenance(node):
            ask = f"maintenance leave {node}" if facts.state and node in facts.state.asked else ""
            yield Finding(Severity.WARNING, IN_MAINTENANCE.format(node=node), command=ask)


UNUSED = Text("HA is not in use: guests are not recovered if their node fails, and no watchdog is armed")
SEE_HELP = messages.slash_command("help ha")
HEALTHY = Text("HA manages {guests}. Master: {master}. Watchdogs armed on {armed}")
LRM_NOT_READ = Text("HA manages {guests}. Master: {master}. The state of the nodes' LRMs is unknown")
NO_QUORUM = Text(
    "There is no quorum: HA cannot act, and {nodes} will self-fence (reset) {seconds} s after losing it",
    code="ha.no-quorum",
    traits=FindingTrait.NO_QUORUM,
)
IS_DISABLED = Text(
    "{sid} is disabled: HA stopped it, and does not recover it",
    code="ha.service-disabled",
    traits=FindingTrait.IMPACT_GUESTS,
)
NO_GUEST = Text("HA resource {sid} refers to a guest that does not exist", code="ha.guest-missing")
IN_MAINTENANCE = Text("{node} is in maintenance: HA places no guests on it", code="ha.node-in-maintenance")
NO_MASTER = Text("HA is not protecting {guests}: there is no active master")
DEGRADED = Text("HA is degraded. It manages {guests}. Master: {master}. Watchdogs armed on {armed}")
NO_GUESTS = Text("HA manages no guests")
STILL_ARMED = Text(
    "The watchdog stays armed on {nodes} for about ten minutes after the last service was removed. Until then, losing quorum "
    "for {seconds} s resets the node",
    code="ha.watchdog-still-armed",
)
LRM_UNKNOWN = Text("The LRMs and their watchdogs were not checked: no node returned lrm_status").with_code(
    checks.LRM_NOT_READ.code
)
GUEST_COUNT = Text("{n} {n:guest|guests}")
