"""Which targets hold newer disks, on recordings of real ZFS. Guests were recovered from pve01, which is back."""

from dataclasses import replace

import pytest

from bot.cluster.placement.newer_disks import DiskEvidence
from bot.cluster.pve.storage.datasets import ZfsDatasets
from bot.cluster.pve.storage.replicas import ReplicaSnapshots
from bot.cluster.pve.storage.replication import ReplicationJob, ReplicationStates
from bot.core.action import PerNode
from tests.actions.impact.site import REPLICATED, Site
from tests.support.in_process import run
from tests.support.recorded_zfs import parsed

AT_HOME = parsed("source-died-mid-receive", ReplicaSnapshots)
RETURNED = DiskEvidence(
    states=parsed("after-recover", ReplicationStates),
    snapshots=PerNode({**AT_HOME.by_node, **parsed("diverged-old-source", ReplicaSnapshots).by_node}, {}),
    datasets=parsed("diverged-old-source", ZfsDatasets, "written"),
)


def is_newer(evidence, vmid):
    job = ReplicationJob(f"{vmid}-0", vmid, "pve01", "pve02")
    assert not evidence.has_synced(job, "pve02")
    return evidence.shows_newer_disks(job, "pve02", "pve01")


@pytest.mark.parametrize(
    ("vmid", "expected"),
    [(100, True), (109, True), (102, False), (103, False)],
    ids=["written", "snapshot not received", "unchanged", "no snapshot"],
)
def test_disks_of_the_target_decide(vmid, expected):
    assert is_newer(RETURNED, vmid) == expected


@pytest.mark.parametrize(("vmid", "expected"), [(100, True), (102, False)], ids=["has run", "never ran"])
def test_without_the_target_the_snapshots_of_the_guest_decide(vmid, expected):
    assert is_newer(replace(RETURNED, snapshots=AT_HOME), vmid) == expected


def test_job_that_has_yet_to_reverse_shows_a_recovery():
    assert DiskEvidence().shows_newer_disks(ReplicationJob("100-0", 100, "pve02", "pve01"), "pve02", "pve01")


@pytest.mark.parametrize(
    "line", [f"guest migrate {REPLICATED}", "reboot new03", f"ha add {REPLICATED} --accept replication"]
)
def test_healthy_cluster_lists_no_datasets(line):
    site = Site()
    for fact in (ReplicaSnapshots, ZfsDatasets):
        site.edit(fact.ARGV, lambda _: pytest.fail("ZFS was asked"))
    assert not run(site, line).refused


def test_failed_reads_are_named():
    site = Site()
    site.refuse(ReplicationStates.ARGV)
    site.refuse(ReplicaSnapshots.ARGV)
    result = run(site, f"guest migrate {REPLICATED}")
    assert not result.refused
    assert "placement.disks-not-checked" in result.codes
