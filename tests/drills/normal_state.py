"""What still sets a drill's cluster apart from a normal one."""

from dataclasses import replace

from bot.approvals.request import BUSY
from bot.core.action import Severity
from bot.demo.cluster.handlers.replication import replication_jobs
from bot.services.measures.record import load_record
from tests.drills.node_faults import has_broken_service

_HISTORY = {"last_recovery_us", "back_from_power_off", "overwritten"}  # nothing in these can be repaired


def stopped_guests(site):
    return [vmid for vmid in site.state.layout.all_guests if not site.is_serving(vmid)]


def find_leftovers(drill):
    """Look at the bot only once the cluster is normal, because `status` would update its record."""
    return list(_in_cluster(drill.site)) or list(_in_bot(drill))


def has_open_incident(drill):
    lines = [line for incident in drill.deployment.open_incidents for line in incident.lines if line.over_us is None]
    return not all(_is_standing(line.trouble.text.code, drill.site) for line in lines)


def _is_standing(code, site):
    """Two nodes without a QDevice tolerate no failure at the best of times. A real loss is reported for a day."""
    if code == "recovery.disks-overwritten":
        return bool(site.state.disks.overwritten)
    return code == "quorum.no-margin" and len(site.nodes) == 2 and not site.state.layout.has_qdevice


def _in_cluster(site):
    state = site.state
    if site.quorate_partitions() != [site.nodes]:
        yield f"quorate partitions: {site.quorate_partitions()}"
    yield from (f"{node} has a broken service" for node in site.nodes if has_broken_service(state, node))
    if state.forced:
        yield "expected votes are lowered"
    if state.layout.has_qdevice and not all(map(state.has_qdevice_vote, site.nodes)):
        yield "the QDevice does not vote"
    if state.pve_of("pve01").ha.asked:
        yield "a node is in maintenance"
    for guest in state.layout.guests:
        hosts = site.hosts_of(guest.id)
        is_restored = bool(state.layout.guest(guest.id).archive)  # it stays where it was restored
        if hosts != [guest.node] and not (is_restored and hosts):
            yield f"{guest.id} runs on {hosts}"
    synced = {(sync.job, sync.source) for sync in state.disks.syncs}
    for job in replication_jobs(state, "pve01"):
        has_synced = (job.id, job.source) in synced and not state.disks.has_unique_writes(job.guest, job.target)
        if not (job.is_enabled and has_synced):
            yield f"job {job.id} is disabled or has not synced"


def _in_bot(drill):
    yield from (f"`{request.plan.line}` is {request.state}" for request in drill.deployment.bot.requests.find(BUSY))
    if has_open_incident(drill):
        yield "the incident is open"
    measures = load_record(drill.deployment.bot.requests, drill.deployment.cluster_name).measures
    # The bot goes on naming the old disks of a restored guest, which only an administrator deletes.
    with_old_disks = {left.vmid for left in drill.site.state.disks.left}
    unfinished = tuple(entry for entry in measures.abandoned if entry.is_awaited or entry.guest not in with_old_disks)
    measures = replace(measures, abandoned=unfinished)
    yield from (
        f"the record has {name}" for name, entries in vars(measures).items() if entries and name not in _HISTORY
    )
    answer, _ = drill.deployment.send("status")
    for finding in answer.report.findings:
        if finding.level not in {Severity.GOOD, Severity.NOTE} and not _is_standing(finding.code, drill.site):
            yield f"status reports {finding.code}"
