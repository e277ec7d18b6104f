"""The evidence for each fact: a recording of the real program, or the upstream file that defines the format.

The simulators are not evidence. A recording in which a file is merely absent is not evidence of its format.
"""

import inspect
import json
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from pkgutil import walk_packages

import bot.actions
import bot.cluster
from bot.cluster.certs.facts import ServedCertificate
from bot.cluster.pve.migration import MoveConditions
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pveceph.remains import CephDaemonKeys
from bot.cluster.pveceph.shutdown import CephNode
from bot.core.action import CommandResult, RemoteCommand
from bot.core.names import NodeName
from tests.real_pve.replay import DATA, ReplayedNodes
from tests.support import recorded_host
from tests.support.recorded_ceph import run_recorded
from tests.support.recorded_zfs import outputs

NODE = NodeName("pve01")


@dataclass(frozen=True)
class PveRecording:
    """A state in tests/data/real-pve-9.2. `argv` defaults to the fact's ARGV."""

    state: str
    argv: tuple[str, ...] = ()

    def output(self, fact):
        return ReplayedNodes(self.state).ask([RemoteCommand(NODE, self.argv or fact.ARGV)])[0]


@dataclass(frozen=True)
class DebianRecording:
    """The fact's entry in a file in tests/data."""

    file: str = "debian-12/reads.json"

    def output(self, fact):
        entry = json.loads((DATA.parent / self.file).read_text(encoding="utf-8"))[fact.__name__]
        if hasattr(fact, "ARGV"):
            assert tuple(entry["argv"]) == fact.ARGV, "the read has changed since it was recorded"
        return CommandResult(NODE, entry["exit"], entry["stdout"], entry["stderr"])


@dataclass(frozen=True)
class HostRecording:
    """The fact's own file in tests/data/host."""

    def output(self, fact):
        return recorded_host.recorded(fact)


@dataclass(frozen=True)
class CephRecording:
    """A state in tests/data/ceph-18.2. `argv` defaults to the fact's ARGV."""

    argv: tuple[str, ...] = ()
    state: str = "healthy"

    def output(self, fact):
        return run_recorded(self.state, self.argv or fact.ARGV)


@dataclass(frozen=True)
class ZfsRecording:
    """The command that contains `word`, in a state in tests/data/real-zfs."""

    state: str
    word: str

    def output(self, _fact):
        return next(iter(outputs(self.state, self.word).values()))


@dataclass(frozen=True)
class AptRecording:
    """A state in tests/data/apt."""

    state: str
    version: str = "3.0.4"

    def output(self, fact):
        states = json.loads((DATA.parent / "apt" / f"{self.version}.json").read_text(encoding="utf-8"))
        entry = states[self.state][fact.__name__]
        assert tuple(entry["argv"]) == fact.ARGV, "the read has changed since it was recorded"
        return CommandResult(NODE, entry["exit"], entry["stdout"], entry["stderr"])


@dataclass(frozen=True)
class Source:
    """`version` is a release or a commit."""

    project: str
    version: str
    files: tuple[str, ...]


@dataclass(frozen=True)
class OwnFormat:
    """A file that only a script of the bot writes."""

    module: str


def _sources(project, version):
    return lambda *files: Source(project, version, files)


HEALTHY, DEBIAN = PveRecording("healthy"), DebianRecording()
SHUTDOWN = DebianRecording("real-pve-9.2/shutdown/freeze.json")
SCRIPTS = DebianRecording("real-pve-9.2/excerpts/read-scripts.json")
pve_cluster = _sources("pve-cluster", "9.1.6")
pve_manager = _sources("pve-manager", "9.2.11")
ha_manager = _sources("pve-ha-manager", "5.2.0")
qemu_server = _sources("qemu-server", "9.2.6")
guest_common = _sources("pve-guest-common", "6.0.2")
CLUSTER_SETUP = pve_cluster("src/PVE/Cluster/Setup.pm")
pve_network = _sources("pve-network", "1.3.0")
TASK_FILES = Source("pve-common", "9.2.1", ("src/PVE/RESTEnvironment.pm", "src/PVE/UPID.pm"))
BONDING = Source("linux", "00ed905ab8e5", ("drivers/net/bonding/bond_sysfs.c",))

EVIDENCE = {
    **{path.stem: HostRecording() for path in recorded_host.DATA.glob("*.json")},
    "AcmeAccounts": pve_manager("PVE/API2/ACMEAccount.pm", "PVE/CertHelpers.pm"),
    "AcmePlugins": pve_manager("PVE/API2/ACMEPlugin.pm"),
    "Addresses": HEALTHY,
    "ApiStatus": PveRecording("operations", ("pvesh", "get", "/cluster/status", "--output-format", "json")),
    "AptTrial": DEBIAN,
    "AuthorityDigest": CLUSTER_SETUP,
    "AuthorityFiles": CLUSTER_SETUP,
    "BackupConfigs": Source("pve-storage", "3ac027fd9fcd", ("src/PVE/CLI/pvesm.pm", "src/PVE/Storage.pm")),
    "BackupJobConfig": PveRecording("operations"),
    "BackupJobs": PveRecording("operations"),
    "BackupListings": Source("pve-storage", "03ff72d9db17", ("src/PVE/Storage/PBSPlugin.pm",)),
    "BackupOptions": qemu_server("src/PVE/QemuConfig.pm"),
    "BackupTasks": TASK_FILES,
    "Bonds": BONDING,
    "BootPath": AptRecording("no-headers"),
    "BootState": pve_manager("services/pvenetcommit.service"),
    "Booted": HEALTHY,
    "BriefLogins": CLUSTER_SETUP,
    "Candidate": DEBIAN,
    "Candidates": DEBIAN,
    "Ceph": CephRecording(),
    "CephConf": CephRecording(state="dead-node"),
    "CephCrushMap": CephRecording(state="dead-node"),
    "CephDaemonKeys": CephRecording(CephDaemonKeys.argv(), "dead-node"),
    "CephHealthDetail": CephRecording(state="node-down"),
    "CephMdsMap": CephRecording(state="dead-node-mds-laggy"),
    "CephMonMap": CephRecording(state="dead-node"),
    "CephNode": CephRecording(CephNode.argv(NODE)),
    "CephOsdMap": CephRecording(),
    "CephPlacementGroups": CephRecording(state="dead-node-new-manager"),
    "CephQuorum": CephRecording(),
    "CephStatus": CephRecording(),
    "CertificateTexts": HEALTHY,
    "Certificates": SCRIPTS,
    "ChangeTimes": pve_cluster("src/pmxcfs/cfs-plug-memdb.c"),
    "Clock": HEALTHY,
    "ClusterUsage": HEALTHY,
    "ConfChange": pve_cluster("src/PVE/Cluster.pm", "src/PVE/Corosync.pm"),
    "ConfTest": DEBIAN,
    "ConfigDigest": pve_cluster("src/pmxcfs/status.c"),
    "ConfiguredPorts": Source("pve-docs", "9.1.3", ("pve-network.adoc",)),
    "CorosyncConf": HEALTHY,
    "CorosyncLog": HEALTHY,
    "CorosyncPackage": HEALTHY,
    "CorosyncUnit": DEBIAN,
    "CorosyncVersion": HEALTHY,
    "CrmCommands": ha_manager("src/PVE/HA/Config.pm"),
    "DaemonLog": ha_manager("src/watchdog-mux.c"),
    "DaemonProbe": SCRIPTS,
    "Daemons": HEALTHY,
    "DisabledUnits": DEBIAN,
    "DpkgState": AptRecording("interrupted"),
    "DpkgStatus": Source("dpkg", "1.21.22", ("dpkg.1",)),
    "FenceLog": ha_manager("src/PVE/HA/NodeStatus.pm", "src/PVE/HA/Manager.pm"),
    "FullMetrics": PveRecording("healthy", NodeMetrics.ARGV),
    "GuestArchives": Source("pve-storage", "03ff72d9db17", ("src/PVE/Storage/PBSPlugin.pm",)),
    "GuestListings": Source(
        "pve-storage", "3ac027fd9fcd", ("src/PVE/Storage/PBSPlugin.pm", "src/PVE/Storage/Plugin.pm")
    ),
    "VzdumpDefaults": Source("pve-manager", "9.2.11", ("PVE/VZDump.pm",)),
    "GuestBackupTasks": Source("pve-common", "9.2.1", ("src/PVE/RESTEnvironment.pm",)),
    "GuestConfigs": qemu_server("src/PVE/QemuServer.pm", "src/PVE/QemuMigrate/Helpers.pm"),
    "GuestFile": SCRIPTS,
    "SnapshotIndex": Source("pve-guest-common", "6.0.2", ("src/PVE/AbstractConfig.pm",)),
    "GuestFreeze": Source("qemu-server", "9.2.26", ("src/PVE/QemuServer/Agent.pm", "src/PVE/VZDump/QemuServer.pm")),
    "GuestIndex": qemu_server("src/PVE/QemuServer.pm"),
    "GuestProcess": SCRIPTS,
    "GuestProcesses": SCRIPTS,
    "GuestSnapshots": SCRIPTS,
    "GuestVolumes": Source("pve-storage", "9.1.7", ("src/PVE/Storage/LvmThinPlugin.pm", "src/PVE/Storage/Plugin.pm")),
    "SharedVolumes": Source("pve-storage", "9.1.26", ("src/PVE/Storage.pm",)),
    "ServerSpace": Source("pve-storage", "9.1.26", ("src/PVE/Storage/PBSPlugin.pm",)),
    "StorageSpace": Source("pve-storage", "9.1.7", ("src/PVE/Storage/LvmThinPlugin.pm", "src/PVE/Storage/Plugin.pm")),
    "VolumeSnapshots": Source("pve-storage", "9.1.7", ("src/PVE/Storage/ZFSPoolPlugin.pm",)),
    "ZfsSnapshots": Source("pve-storage", "9.1.7", ("src/PVE/Storage/ZFSPoolPlugin.pm",)),
    "GuestState": SCRIPTS,
    "Guests": HEALTHY,
    "Ha": HEALTHY,
    "HaLog": HEALTHY,
    "HaPackage": HEALTHY,
    "HaResources": HEALTHY,
    "HaRules": ha_manager("src/PVE/HA/Groups.pm", "src/PVE/HA/Rules/NodeAffinity.pm"),
    "HostKeys": DEBIAN,
    "Identity": HEALTHY,
    "Interfaces": DEBIAN,
    "Kernels": AptRecording("pinned"),
    "KeyLists": CLUSTER_SETUP,
    "KnownNames": DEBIAN,
    "LacpRates": BONDING,
    "LastInstall": AptRecording("build-fails"),
    "Leftovers": CLUSTER_SETUP,
    "LinkRecord": OwnFormat("bot.cluster.links.failover_test"),
    "LinkStats": HEALTHY,
    "LoadBalancer": ha_manager("src/PVE/HA/Manager.pm"),
    "LoadedTotem": HEALTHY,
    "LocalConf": HEALTHY,
    "LocalGuests": qemu_server("src/PVE/QemuConfig.pm"),
    "LocalVolumes": Source("pve-storage", "9.1.7", ("src/PVE/Storage/Plugin.pm", "src/PVE/Storage/LVMPlugin.pm")),
    "LoginKeys": CLUSTER_SETUP,
    "Lrms": HEALTHY,
    "Mappings": guest_common("src/PVE/Mapping/PCI.pm", "src/PVE/Mapping/USB.pm", "src/PVE/Mapping/Dir.pm"),
    "Members": HEALTHY,
    "MigrationSettings": guest_common("src/PVE/ReplicationState.pm"),
    "Mounts": DEBIAN,
    "MoveConditions": PveRecording("healthy", MoveConditions.argv(NODE)),
    "NftTables": DEBIAN,
    "NodeAcme": pve_manager("PVE/NodeConfig.pm"),
    "NodeFiles": CLUSTER_SETUP,
    "NodeFolders": HEALTHY,
    "NodeMetrics": HEALTHY,
    "OnBoot": pve_manager("PVE/API2/Nodes.pm"),
    "OsdHosts": CephRecording(),
    "OsdStates": CephRecording(),
    "OwnKey": CLUSTER_SETUP,
    "OwnName": HEALTHY,
    "PackageSpace": AptRecording("current"),
    "Paths": DEBIAN,
    "PeerCertificate": CLUSTER_SETUP,
    "PendingRepair": AptRecording("interrupted"),
    "PendingSdn": pve_network("src/PVE/Network/SDN.pm"),
    "PendingUpgrade": AptRecording("pending"),
    "PinnedHostKeys": CLUSTER_SETUP,
    "PinnedUpgrade": DEBIAN,
    "PmxcfsArchives": OwnFormat("bot.actions.pmxcfs.script"),
    "PmxcfsLog": HEALTHY,
    "PoolMembers": pve_manager("PVE/VZDump.pm"),
    "Processor": DEBIAN,
    "PveVersion": HEALTHY,
    "QdeviceDaemon": DEBIAN,
    "QdeviceLog": DEBIAN,
    "QdeviceStore": pve_cluster("src/PVE/CLI/pvecm.pm"),
    "Qnetd": DEBIAN,
    "QnetdCertificates": DEBIAN,
    "Quorum": HEALTHY,
    "RecoveryState": OwnFormat("bot.actions.recover.scripts"),
    "ReplicaSnapshots": ZfsRecording("source-died-mid-receive", "replica-snapshots"),
    "Replication": guest_common("src/PVE/ReplicationConfig.pm"),
    "ReplicationLogs": guest_common("src/PVE/Replication.pm", "src/PVE/ReplicationState.pm"),
    "ReplicationStates": guest_common("src/PVE/ReplicationState.pm"),
    "Repositories": AptRecording("unauthorized"),
    "Resources": SCRIPTS,
    "RestartableDaemons": pve_manager("services/pvestatd.service"),
    "RevertTimer": DEBIAN,
    "RootDisk": HEALTHY,
    "RootInodes": SCRIPTS,
    "RunRecords": OwnFormat("bot.cluster.operations.reboot.record"),
    "RunningConfig": HEALTHY,
    "ServedCertificate": PveRecording("healthy", ServedCertificate.argv("10.77.0.11")),
    "Services": HEALTHY,
    "SharedConf": HEALTHY,
    "ShutdownJobs": SHUTDOWN,
    "ShutdownPolicy": SHUTDOWN,
    "Snippets": Source("pve-storage", "9.1.7", ("src/PVE/Storage/Plugin.pm",)),
    "SourceOrigins": AptRecording("current"),
    "SshClient": Source("openssh", "9.2", ("ssh.1",)),
    "SshLogin": SHUTDOWN,
    "SshTrust": DEBIAN,
    "Startup": pve_manager("PVE/API2/Nodes.pm"),
    "StorageLog": pve_manager("PVE/Service/pvestatd.pm"),
    "Storages": HEALTHY,
    "Subscription": pve_manager("PVE/API2/Subscription.pm"),
    "TagAccess": Source("pve-guest-common", "6.0.16", ("src/PVE/GuestHelpers.pm",)),
    "TaskHistory": TASK_FILES,
    "TaskLogs": SCRIPTS,
    "MigrationTargets": TASK_FILES,
    "TaskLogTail": TASK_FILES,
    "FreezeLogs": qemu_server("src/PVE/QemuServer/Agent.pm"),
    "BackupStops": pve_manager("PVE/VZDump.pm"),
    "TaskMarkers": TASK_FILES,
    "TaskUnits": TASK_FILES,
    "NewActivity": TASK_FILES,
    "TaskLogTimes": TASK_FILES,
    "RecentTasks": TASK_FILES,
    "RunningBackups": pve_manager("PVE/VZDump.pm"),
    "UnfinishedSnapshots": Source("pve-guest-common", "6.0.2", ("src/PVE/AbstractConfig.pm",)),
    "Tasks": PveRecording("operations"),
    "Tfa": Source("pve-access-control", "9.1.1", ("src/PVE/API2/TFA.pm",)),
    "ThinPools": Source("lvm2", "2.03.16", ("lvs.8",)),
    "UdpSockets": DEBIAN,
    "UpgradeSize": AptRecording("pending"),
    "VzdumpJobs": guest_common("src/PVE/VZDump/Common.pm"),
    "Writable": HEALTHY,
    "ZfsDatasets": ZfsRecording("diverged-old-source", "name,written"),
    "ZfsErrors": ZfsRecording("zpool-data-errors", "zpool"),
    "ZfsPools": ZfsRecording("suspended-target", "kstat"),
}


@cache
def all_facts():
    """Every public class that parses a node's output, by name, with or without a fixed ARGV."""
    packages = (bot.cluster, bot.actions)
    modules = [found.name for package in packages for found in walk_packages(package.__path__, f"{package.__name__}.")]
    return {
        name: cls
        for module in modules
        for name, cls in inspect.getmembers(import_module(module), inspect.isclass)
        if cls.__module__ == module and not name.startswith("_") and _parses_output(cls)
    }


def _parses_output(cls):
    return hasattr(cls, "parse") and "CommandResult" in str(inspect.signature(cls.parse))
