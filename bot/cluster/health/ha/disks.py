"""Check that every node to which HA may recover a resource has its disks."""

from collections.abc import Iterator

from bot.cluster.health.declaration import InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.facts import Facts
from bot.cluster.placement.ha_disks import PROVIDE_DISKS, find_nodes_without_disks
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate

_MAX_LISTED = 10


def _managed_guests(facts: Facts) -> dict[int, str]:
    """Return the service ID of each guest that HA recovers, by VMID."""
    config = facts.scheduler.config
    sids = {}
    for sid in config.by_sid:
        number = sid.partition(":")[2]
        if number.isdecimal() and config.manages(sid):
            sids[int(number)] = sid
    return sids


def _config_reads(facts: Facts) -> dict[NodeName, tuple[str, ...]]:
    guests = facts.cluster_usage.guests
    hosts = {guests[vmid].node for vmid in _managed_guests(facts) if vmid in guests}
    return {node: GuestConfigs.argv(node) for node in facts.readers if node in hosts}


def _check(facts: Facts) -> Iterator[Finding]:
    storages = facts.from_member(facts.storages)
    replication = facts.from_member(facts.replication)
    if storages is None or replication is None:
        return
    sids = _managed_guests(facts)
    # The advice to replicate would overwrite the newer disks of these guests, which are a Problem already.
    vmids = sids.keys() - facts.views.measures.outdated_guests().keys()
    details = {}
    for home, configs in facts.read(GuestConfigs).by_node.items():
        for vmid in vmids & configs.by_id.keys():
            # The replication check reports a job that does not sync.
            replicas = {NodeName(job.target_from(home) or home) for job in replication.jobs if job.guest == vmid}
            nodes = find_nodes_without_disks(facts.scheduler, sids[vmid], home, configs.by_id[vmid], storages, replicas)
            if nodes:
                details[vmid] = f"{sids[vmid]} ({abbreviate(nodes)})"
    if details:
        named = tuple(sorted(details))
        text = _WITHOUT_DISKS.format(resources=abbreviate([details[vmid] for vmid in named], _MAX_LISTED))
        yield Finding(Severity.WARNING, text, PROVIDE_DISKS, subject=Subject(guests=named))


_WITHOUT_DISKS = Text(
    "HA may recover these resources to nodes without their disks, where they stay down or start on old volumes: "
    "{resources}",
    code="ha.disks-not-everywhere",
    traits=FindingTrait.OUTAGE_IF_PROBLEM,
)

CHECK = declare(
    "ha-disks",
    _check,
    Topic("ha-disks", Text("disks of HA resources"), lambda facts: (facts.read(GuestConfigs),), is_minor=True),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    reads=(Read(GuestConfigs, _config_reads),),
    without_alert=(_WITHOUT_DISKS.code,),
)
