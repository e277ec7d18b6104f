"""The reads of the read-only login: every fixed command, and the follow-ups with the form of their arguments."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from bot.actions.guest import reads as guest_reads
from bot.actions.guest.backup.reads import GuestArchives
from bot.actions.logs.journal import Journal
from bot.actions.qdevice import prepare
from bot.actions.remove import ceph as ceph_removal
from bot.cluster.backups.listing import BackupListings
from bot.cluster.certs.facts import PeerCertificate, ServedCertificate
from bot.cluster.corosync.conf_test import Candidate
from bot.cluster.host.apt import INSTALL, AptTrial
from bot.cluster.host.bystanders import Bystanders
from bot.cluster.host.cluster_units import STARTABLE
from bot.cluster.host.logs.daemon_log import DaemonLog
from bot.cluster.host.logs.error_log import ErrorLog
from bot.cluster.host.network.bonds import Bonds, LacpRates
from bot.cluster.host.network.reachability import Paths
from bot.cluster.host.network.resolver import KnownNames
from bot.cluster.host.services import DAEMONS, RESTARTABLE
from bot.cluster.host.ssh_trust import SshTrust
from bot.cluster.host.temporary_login import BriefLogins
from bot.cluster.operations.outage import facts as outage_facts
from bot.cluster.pve import migration
from bot.cluster.pve.guests.addresses import GuestAddresses
from bot.cluster.pve.guests.config import GuestFile
from bot.cluster.pve.guests.file_systems import GuestFileSystems
from bot.cluster.pve.guests.freeze import FreezeLogs
from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.migration_settings import MigrationSettings
from bot.cluster.pve.migration_targets import MigrationTargets
from bot.cluster.pve.recovery_state import RecoveryState
from bot.cluster.pve.rrd_history import RrdHistory
from bot.cluster.pve.storage.snapshot_support import VolumeSnapshots
from bot.cluster.pve.tasks.activity import RunningBackups, TaskLogTimes
from bot.cluster.pve.tasks.history import TaskLogs
from bot.cluster.pve.tasks.log import TaskLogTail
from bot.cluster.pveceph import maps
from bot.cluster.pveceph.crush import CephCrushMap
from bot.cluster.pveceph.health import CephStatus
from bot.cluster.pveceph.remains import CephDaemonKeys
from bot.cluster.pveceph.shutdown import CephNode
from bot.cluster.quorum.qnetd import Qnetd, QnetdCertificates
from bot.cluster.task_records.evidence import BackupStops, TaskMarkers, TaskUnits
from bot.commands.reads.node_reads import list_node_reads
from bot.commands.reads.read_names import read_name
from bot.core.action import Action
from bot.core.masks import UNDECLARED, Masks, declared_masks
from bot.core.names import NodeName

# The patterns mean the same in Python and Perl. No part can begin with a hyphen or a dot, or hold a space, and only a dataset has slashes.
_NODE = "[A-Za-z0-9][A-Za-z0-9-]{0,62}"
_NUMBER = "[0-9]{1,10}"
_HOST = r"[A-Za-z0-9:][\w.:%-]{0,252}"
_STORAGE = r"[A-Za-z][\w.-]{0,252}"
_DATASET = r"[A-Za-z][\w.:-]{0,254}(?:/\w[\w.:-]{0,254}){0,20}"
_INTERFACE = r"/sys/class/net/\w[\w.@+-]{0,14}"
_NODE_FOLDER = f"/etc/pve/nodes/{_NODE}"
_TASK_LOG = r"/var/log/pve/tasks/[0-9A-F]/UPID:[^/\s\0]+"
_ANY = "(?s:.*)"  # only without root
_SAMPLE = NodeName("node")


@dataclass(frozen=True)
class AllowedRead:
    """A command that the read-only login may run.

    Attributes:
        fact: The class that parses its output.
        command: The fixed words.
        once: A pattern for each of the arguments that follow.
        repeated: Patterns for further arguments, which come in one or more complete rounds.
        without_root: The words that replace `command` if the read runs as the login user instead of in the reader.
    """

    fact: type
    command: tuple[str, ...]
    once: tuple[str, ...] = ()
    repeated: tuple[str, ...] = ()
    without_root: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        """The name in the reader. It covers the command but not the masks, so an installed reader outlasts new masks."""
        return read_name(self.fact, {"command": self.command, "once": self.once, "repeated": self.repeated})

    @property
    def masks(self) -> Masks:
        return declared_masks(self.fact) or UNDECLARED

    def matches(self, argv: tuple[str, ...]) -> bool:
        if argv[: len(self.command)] != self.command:
            return False
        arguments = argv[len(self.command) :]
        rounds = max(1, (len(arguments) - len(self.once)) // len(self.repeated)) if self.repeated else 0
        patterns = self.once + self.repeated * rounds
        return len(patterns) == len(arguments) and all(
            re.fullmatch(pattern, word, re.ASCII) for pattern, word in zip(patterns, arguments, strict=True)
        )


def list_allowed_reads(actions: Mapping[str, Action]) -> tuple[AllowedRead, ...]:
    fixed = (AllowedRead(read.facts[0], read.argv) for read in list_node_reads(actions))
    return (*fixed, *_guest_reads(), *_host_reads(), *_ceph_reads(), *_qdevice_reads(), *_unprivileged_reads())


def _ending_in(fact: type, example: tuple[str, ...], *patterns: str) -> AllowedRead:
    """Allow the command `example` with other values for its last words."""
    return AllowedRead(fact, example[: -len(patterns)], once=patterns)


def _guest_reads() -> Iterator[AllowedRead]:
    state = guest_reads.GuestState.argv(GuestEntry(100, "qemu", _SAMPLE))
    config = rf"{_NODE_FOLDER}/(?:qemu-server|lxc)/{_NUMBER}\.conf"
    yield _ending_in(guest_reads.GuestState, state, "qm|pct", _NUMBER, config)
    for by_id in (guest_reads.GuestProcess, guest_reads.GuestBackupTasks, GuestFile, GuestSnapshots):
        yield _ending_in(by_id, by_id.argv(100), _NUMBER)
    yield _ending_in(GuestAddresses, GuestAddresses.argv(100), _NUMBER)
    yield _ending_in(GuestFileSystems, GuestFileSystems.argv(100), _NUMBER)
    yield AllowedRead(GuestVolumes, GuestVolumes.COMMAND, (_NUMBER, r"[A-Za-z][\w-]{1,39}"))
    yield _ending_in(RrdHistory, RrdHistory.argv("node", _SAMPLE), "vm|node", _NODE)
    for by_node in (migration.MoveConditions, MigrationSettings, RecoveryState):
        yield _ending_in(by_node, by_node.argv(_SAMPLE), _NODE)
    for script, bounds in ((migration.QUICK_SCRIPT, ()), (migration.RANGE_SCRIPT, (_NUMBER, _NUMBER))):
        yield AllowedRead(migration.MoveConditions, ("sh", "-c", script, "move-conditions"), (_NODE, *bounds))
    yield AllowedRead(migration.MoveConditions, ("sh", "-c", migration.SHARED_SCRIPT, "move-conditions"), (_NODE,))
    yield AllowedRead(VolumeSnapshots, VolumeSnapshots.argv(()), repeated=(_DATASET,))
    yield AllowedRead(GuestConfigs, GuestConfigs.argv(), repeated=(_NODE_FOLDER,))
    yield _ending_in(BackupListings, BackupListings.argv(_SAMPLE, "local"), _NODE, _STORAGE)
    yield AllowedRead(GuestArchives, GuestArchives.COMMAND, (_NODE, _STORAGE), (_NUMBER,))
    for by_task in (TaskLogs, TaskLogTimes, RunningBackups, MigrationTargets, TaskMarkers, BackupStops, FreezeLogs):
        yield AllowedRead(by_task, by_task.argv(()), repeated=(_TASK_LOG,))
    yield AllowedRead(TaskLogTail, TaskLogTail.COMMAND, (_TASK_LOG,))
    yield AllowedRead(TaskUnits, TaskUnits.argv(()), repeated=(TaskUnits.ARGUMENT,))


def _host_reads() -> Iterator[AllowedRead]:
    for unit in dict.fromkeys((*DAEMONS, *RESTARTABLE, *STARTABLE)):
        yield AllowedRead(DaemonLog, DaemonLog.argv(unit))
    yield _ending_in(Bystanders, Bystanders.argv(""), "|".join(STARTABLE))
    yield AllowedRead(Journal, Journal.COMMAND, Journal.ARGUMENTS)
    yield AllowedRead(ErrorLog, ErrorLog.ARGV)
    certificates = (rf"{_NODE_FOLDER}/pve-ssl\.pem", rf"{_NODE_FOLDER}/pveproxy-ssl\.pem")
    yield _ending_in(PeerCertificate, PeerCertificate.argv(_SAMPLE), *certificates)
    yield AllowedRead(Bonds, Bonds.argv(()), repeated=(f"{_INTERFACE}/bonding/mode",))
    yield AllowedRead(LacpRates, LacpRates.argv(()), repeated=(f"{_INTERFACE}/bonding/lacp_rate",))
    # Without root, ping fails on a node whose net.ipv4.ping_group_range is not set.
    yield AllowedRead(Paths, Paths.argv(()))
    yield AllowedRead(Paths, Paths.argv(()), repeated=("ping|tcp", _HOST, "[0-9]{1,5}"))


def _ceph_reads() -> Iterator[AllowedRead]:
    yield AllowedRead(CephNode, CephNode.argv(_SAMPLE)[:-1], repeated=(_NODE,))
    yield AllowedRead(CephDaemonKeys, CephDaemonKeys.argv())
    # The usual queries with a longer time limit.
    yield AllowedRead(CephStatus, CephStatus.argv(outage_facts.CEPH_TIMEOUT_S))
    yield AllowedRead(CephStatus, (*ceph_removal.PATIENT_CLIENT, "status", "--format", "json"))
    for query in (maps.CephOsdMap, maps.CephMonMap, maps.CephMdsMap, maps.CephPlacementGroups, CephCrushMap):
        yield AllowedRead(query, (*ceph_removal.PATIENT_CLIENT, *query.ARGV[len(maps.CEPH_CLIENT) :]))


def _qdevice_reads() -> Iterator[AllowedRead]:
    # Root's key runs only `true`, and only on a host whose key root already trusts.
    yield AllowedRead(SshTrust, SshTrust.argv({}))
    yield AllowedRead(SshTrust, SshTrust.argv({}), repeated=(_HOST, f"-|{_NODE}"))
    yield AllowedRead(Qnetd, Qnetd.argv())
    yield AllowedRead(QnetdCertificates, QnetdCertificates.argv())
    yield AllowedRead(AptTrial, AptTrial.argv("remove", prepare.QNETD_PACKAGE))
    for package in (prepare.NODE_PACKAGE, prepare.QNETD_PACKAGE):
        yield AllowedRead(AptTrial, AptTrial.argv(*INSTALL, package))
    *search, _, path = BriefLogins.argv("")
    yield AllowedRead(BriefLogins, tuple(search), (f"{prepare.TAG} {_NODE}", re.escape(path)))


def _unprivileged_reads() -> Iterator[AllowedRead]:
    """Yield the reads in which a program parses a file or a server's answer that the caller chooses."""
    connect, resolve = ServedCertificate.argv("")[:-1], KnownNames.argv(())
    yield AllowedRead(ServedCertificate, connect, (_ANY,), without_root=connect)
    yield AllowedRead(KnownNames, resolve, repeated=(_ANY,), without_root=resolve)
    yield AllowedRead(Candidate, Candidate.argv("")[:-1], (_ANY,), without_root=Candidate.WITHOUT_ROOT)
