"""Whose replica it is, and whether it can be read, on recordings of real ZFS."""

import pytest

from bot.cluster.pve.guests.needs import parse_needs
from bot.cluster.pve.pools import ZfsPools
from bot.cluster.pve.storage.datasets import ZfsDatasets
from bot.cluster.pve.storage.replicas import ReplicaEvidence, ReplicaSnapshots, find_replicas
from bot.cluster.pve.storage.replication import JobState, Replication, ReplicationJob, ReplicationStates
from bot.cluster.pve.storage.storages import Storage, Storages
from bot.core.action import PerNode
from bot.core.i18n import verbatim
from tests.support.recorded_zfs import outputs, parsed

STORAGES = Storages({"local-zfs": Storage("zfspool", options={"pool": "rpool/data"})})
NEW_VM = outputs("reused-vmid", "100.conf")["pve03"].stdout.splitlines()
UNDATED = [line for line in NEW_VM if not line.startswith("meta:")]  # like a container, or a clone of an old template


def disks(vmid, count=1):
    return [f"virtio{n}: local-zfs:vm-{vmid}-disk-{n}" for n in range(count)]


def replica(state, vmid, config, target, storages=STORAGES, **evidence):
    jobs = Replication((ReplicationJob(f"{vmid}-0", vmid, target),))
    needs = {vmid: parse_needs("qemu", config)}
    return find_replicas(needs, jobs, storages, parsed(state, ReplicaSnapshots), ReplicaEvidence(**evidence))[vmid][
        target
    ]


@pytest.mark.parametrize(
    ("config", "evidence"),
    [
        (NEW_VM, {}),
        (UNDATED, {"homes": {100: "pve02"}}),
        (UNDATED, {"replaced_s": {100: 1798289890}}),
    ],
    ids=["older than the VM", "not shared with the source", "older than a create task"],
)
def test_replica_of_a_deleted_guest_is_rejected(config, evidence):
    found = replica("reused-vmid", 100, config, "pve03", **evidence)
    assert (found.synced_at_s, found.foreign) == (None, ("local-zfs:vm-100-disk-0",))


@pytest.mark.parametrize(
    "evidence",
    [
        {"homes": {130: "pve02"}},
        {"homes": {130: "pve01"}, "replaced_s": {130: 1798289900}},
        {"homes": {130: "pve02"}, "replaced_s": {130: 1798299999}},
    ],
    ids=["shared with the source", "dead source", "a shared snapshot outweighs a wrong clock"],
)
def test_own_replica_is_accepted(evidence):
    assert replica("reused-vmid", 130, disks(130), "pve03", **evidence).synced_at_s == 1798289910


@pytest.mark.parametrize(
    "evidence",
    [
        {"pools": PerNode({"pve02": ZfsPools({"rpool": "SUSPENDED"})}, {})},
        {"datasets": PerNode({"pve02": ZfsDatasets()}, {})},
    ],
    ids=["its pool is suspended", "HA moved the guest there without its disks"],
)
def test_source_without_the_disk_does_not_disprove_a_replica(evidence):
    assert replica("reused-vmid", 110, disks(110), "pve03", homes={110: "pve02"}, **evidence).synced_at_s


@pytest.mark.parametrize(
    ("pools", "reason"),
    [
        (parsed("suspended-target", ZfsPools), "rpool is SUSPENDED"),
        (PerNode({"pve02": ZfsPools({"tank": "ONLINE"})}, {}), "rpool is not imported"),
        (PerNode({}, {"pve02": verbatim("refused")}), "refused"),
    ],
)
def test_unreadable_pool_is_unknown(pools, reason):
    assert reason in replica("suspended-target", 100, disks(100), "pve02", pools=pools).unknown.render("en")


@pytest.mark.parametrize("state", ["ONLINE", "DEGRADED"])
def test_usable_pool_without_the_replica_proves_it_missing(state):
    pools = PerNode({"pve02": ZfsPools({"rpool": state, "tank": "SUSPENDED"})}, {})
    assert replica("suspended-target", 100, disks(100), "pve02", pools=pools).missing


def test_replica_on_a_disabled_storage_still_exists():
    storages = Storages({"local-zfs": Storage("zfspool", is_disabled=True, options={"pool": "rpool/data"})})
    assert replica("reused-vmid", 130, disks(130), "pve03", storages).synced_at_s


def test_interrupted_run_names_its_receiver_and_the_common_snapshot():
    found = replica("source-died-mid-receive", 109, disks(109, 2), "pve02")
    assert found.receiver_pids == (2033,)
    assert found.rollbacks == ("rpool/data/vm-109-disk-0@__replicate_109-0_1798288179__",)


def test_other_disks_survive_a_disk_added_since_the_sync():
    found = replica("source-died-mid-receive", 104, disks(104, 2), "pve02")
    assert (found.missing, found.rest.synced_at_s) == (("local-zfs:vm-104-disk-1",), 1798288046)


@pytest.mark.parametrize(("vmid", "is_changed"), [(107, True), (102, False)])
def test_disk_written_after_its_snapshot(vmid, is_changed):
    datasets = parsed("diverged-old-source", ZfsDatasets, "name,written")
    assert bool(replica("diverged-old-source", vmid, disks(vmid), "pve01", datasets=datasets).changed) == is_changed


def test_long_error_keeps_its_end():
    state = parsed("diverged-old-source", ReplicationStates).any.by_job[100, "pve01"]
    assert state.short_error.endswith("failed: exit code 255")
    assert len(state.short_error) == 200
    assert JobState(error="out of\nspace").short_error == "out of space"
