"""The results of `power`, from what the BMC and the cluster report afterwards."""

from bot.actions.power import on
from bot.actions.power.facts import Args, Facts
from bot.cluster.changes.return_offers import check_return_buttons, leads_to_return, offer_return
from bot.cluster.changes.way_back import offer_next_node
from bot.cluster.operations.boot_check import with_split
from bot.cluster.operations.replication_jobs import CHECK_BOOT, RESUME
from bot.cluster.pve.storage.replication import ReplicationJob, format_job_ids
from bot.cluster.quorum.checks import check_qdevice_after_boot
from bot.cluster.quorum.votes import suggest_expected
from bot.core.action import Finding, Json, Report, Severity
from bot.core.bmc import Power
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


def report_off(args: Args, _before: Facts, after: Facts) -> Report:
    node, best = args.node, after.views.best
    if after.verdict(node).power is not Power.OFF:
        return report_failure(args, after)
    findings = (_describe_lost_quorum(after),) if best and not best.quorate else ()
    impact = (_SEE_IMPACT.format(node=node),) if after.guests_on(node) else ()
    return Report(
        Severity.WARNING if findings else Severity.GOOD,
        _IS_OFF.format(node=node),
        findings=findings,
        next=(*impact, _advise_boot(node, after)),
        data=_data(node, after),
    )


def _describe_lost_quorum(facts: Facts) -> Finding:
    """Offer to force quorum only once every missing node is verified off. `expected` alone is a read."""
    views = facts.views
    votes = suggest_expected(views.best) if views.best else None
    if votes and all(facts.verdict(node).is_off for node in views.missing()):
        return Finding(Severity.WARNING, _NO_QUORUM, _FORCE_QUORUM.format(n=str(votes)))
    return Finding(Severity.WARNING, _NO_QUORUM, _SEE_EXPECTED)


def _advise_boot(node: NodeName, facts: Facts) -> Text:
    is_harmful = any(finding.blocks for finding in on.warn_of_boot(node, facts))
    if not is_harmful and leads_to_return(node, facts.views):
        return _RETURN.format(command=f"return {node}")
    return (CHECK_BOOT if is_harmful else _POWER_ON).format(node=node)


def report_on(args: Args, _before: Facts, after: Facts) -> Report:
    node, views = args.node, after.views
    if not after.has_output(node):
        return report_failure(args, after)
    if views.is_unjoined(node):
        level, headline = Severity.GOOD, _RESPONDS
    elif node in views.ring and views.ring[node].quorate:
        level, headline = Severity.GOOD, _REJOINED
    else:
        level, headline = Severity.WARNING, _NOT_QUORATE
    findings = check_qdevice_after_boot(views)
    if level is Severity.GOOD and (fault := after.fault_of(node)):
        level = Severity.WARNING
        findings.append(fault.warn(_STILL_BROKEN))
    if level is Severity.GOOD and after.guests_on(node):  # their status may still be that from before the power cut
        findings.append(Finding(Severity.NOTE, _GUESTS_UNCHECKED, _SEE_GUESTS.format(node=node)))
    offers = [] if after.outage else [*offer_return(node, views, after.scheduler, after.replication.any)]
    if paused := _disabled_jobs_to(node, after):
        advice = None if offers else RESUME.format(jobs=format_job_ids(paused))
        findings.append(Finding(Severity.NOTE, _PAUSED.format(node=node), advice))
    findings += [*offers, *check_return_buttons(offer_next_node(views), views, after.scheduler, after.replication.any)]
    command = "return --all" if after.outage else f"return {node}" if after.record_of(node) else ""
    next_ = _RETURN.format(command=command) if command and not offers else _SEE_STATUS
    result = Report(level, headline.format(node=node), findings=tuple(findings), next=(next_,), data=_data(node, after))
    return with_split(result, views)


def _disabled_jobs_to(node: NodeName, facts: Facts) -> list[ReplicationJob]:
    homes = {vmid: guest.node for vmid, guest in facts.model.resources.guests.items()}
    disabled = (job for job in facts.model.replication.jobs if not job.will_run)
    return [job for job in disabled if job.target_from(homes.get(job.guest, "")) == node]


def report_failure(args: Args, after: Facts) -> Report:
    """State the node's power now, whichever step failed."""
    node = args.node
    verdict = after.verdict(node)
    if verdict.has_output:
        level, headline, advice = Severity.BAD, _RESPONDS, _SEE_STATUS
    elif verdict.power is Power.OFF:
        level, headline, advice = Severity.BAD, _IS_OFF, _advise_boot(node, after)
    elif verdict.power is Power.ON:
        level, headline, advice = Severity.BAD, _ON_BUT_SILENT, _SEE_CONSOLE
    else:
        level, headline, advice = Severity.UNKNOWN, _UNKNOWN, _SEE_CONSOLE
    findings = (Finding(Severity.UNKNOWN, verdict.bmc_error),) if verdict.bmc_error else ()
    result = Report(
        level, headline.format(node=node), findings=findings, next=(advice.format(node=node),), data=_data(node, after)
    )
    return with_split(result, after.views)


def _data(node: NodeName, facts: Facts) -> dict[str, Json]:
    power = facts.power.power(node)
    return {
        "node": node,
        "power": str(power) if power else None,
        "responds": facts.responds(node),
        "online": facts.views.online(node),
    }


_IS_OFF = Text("The BMC reports that {node} is off")
_RESPONDS = Text("{node} is on and responds")
_REJOINED = Text("{node} is on and has rejoined the cluster")
_NOT_QUORATE = Text("{node} is on and responds, but is not in a quorate cluster")
_ON_BUT_SILENT = Text("{node} is on, but does not respond")
_UNKNOWN = Text("{node} does not respond, and its power state is unknown")
_STILL_BROKEN = Text("{node} needs repair. {fault}", code="power.fault-remains")
_NO_QUORUM = Text("The other nodes have no quorum", code="power.no-quorum", traits=FindingTrait.NO_QUORUM)
_FORCE_QUORUM = Text("All missing nodes are off. To restore quorum without them: {suggestion}").suggest("expected {n}")
_SEE_EXPECTED = Text("To see how quorum can be restored: {suggestion}").suggest("expected")
_PAUSED = Text("Replication to {node} is still disabled", code="power.replication-disabled")
_GUESTS_UNCHECKED = Text(
    "Its guests were not checked. Only those with onboot or HA start by themselves, and HA can take two minutes",
    code="power.guests-unchecked",
)
_SEE_GUESTS = Text("To see which run: {suggestion}").suggest("guests --node {node}")
_SEE_IMPACT = Text("For its guests: {suggestion}").suggest("impact {node}")
_POWER_ON = Text("To power it on: {suggestion}").suggest("power on {node}")
_RETURN = Text("To put it back in service: {suggestion}").suggest("{command:words}")
_SEE_STATUS = Text("Check the cluster: {suggestion}").suggest("status")
_SEE_CONSOLE = Text("Look at the console of {node}")
