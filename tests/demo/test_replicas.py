"""The demo's answer to the read of ZFS replicas."""

from bot.cluster.pve.storage.replicas import ReplicaSnapshots
from bot.core.action import CommandResult
from bot.demo.cluster.simulated import SimulatedCluster, pve_new
from bot.demo.cluster.workloads import sample_cluster


def test_replica_outlives_its_source():
    cluster = SimulatedCluster(sample_cluster(pve_new()))
    cluster.power("new03", "off")
    output = cluster.run("new02", ReplicaSnapshots.ARGV)
    listing = ReplicaSnapshots.parse(CommandResult("new02", output.exit, output.stdout, output.stderr))
    assert {name: [item.guest for item in found] for name, found in listing.by_dataset.items()} == {
        "tank/vm-133-disk-0": [133]
    }
