"""The masks of the facts that have no `MASKS` attribute. A new fact declares its own (`bot.core.masks`)."""

from __future__ import annotations

from bot.core.masks import JOURNAL_JSON, JSON_STRING, LOG_TEXT, NO_SECRETS, Masks

# The keys whose values the bot uses; recordings keep the same. Third-party plugins keep credentials under other keys.
STORAGE_KEYS = (
    "base bwlimit content data-pool disable export monhost nodes path pool portal portals server server2 shared "
    "snapshot-as-volume-chain sparse target thinpool username vgname"
)
BACKUP_KEYS = "all enabled exclude node pool schedule storage vmid"

_COMMENT = r"^[ \t]*#\K.+"
_CRON = r"^==> /etc/pve/vzdump\.cron <==\n"
_OTHER_COMMAND = r"(?!.*vzdump|#)(?:@\w+|\S+(?:[ \t]+\S+){4})[ \t]+\S+[ \t]++#?+"
_CEPH_OPTION = r"^(?![ \t]*(?:fsid|host|mon[ _]+addr|mon[ _]+host|public[ _]+addr)[ \t]*=)[^=\n#;]*=[ \t]*+"
_SECRET_KEY = r"[\w-]*(?:key|pass|psk|secret|token)[\w-]*"  # noqa: S105
# In the list of active tasks, a flag precedes the end time.
_TASK_STATUS = r"UPID:\S+(?: [01])? [0-9A-F]{8} \K(?!OK$).+"
_SHELL_WORD = r"""(?:'[^'\n]*'?|"(?:[^"\\\n]|\\.)*"?|\\.|[^\s;&|])++"""
_JOB_NOTES = rf"[ \t]--?(?:comment|mailto|notes-template)(?:=|[ \t]++)\K{_SHELL_WORD}"

# State, names of files and public keys.
_STATE = """
AcmeAccounts ApiStatus AptTrial AuthorityDigest AuthorityFiles BackupListings Bonds BootPath Booted Bridges
Candidate Candidates Ceph CephCrushMap CephDaemonKeys CephMdsMap CephMonMap CephNode CephOsdMap CephPlacementGroups
CertificateTexts Certificates ChangeTimes Clock ClusterUsage ConfChange ConfTest ConfigDigest CorosyncPackage
CorosyncUnit CorosyncVersion CrmCommands DaemonProbe Daemons DisabledUnits DpkgState DpkgStatus EssentialPackages
FullMetrics GuestBackupTasks GuestIo GuestProcess GuestProcesses GuestState Guests Ha HaPackage HostKeys Interfaces
KnownNames LacpRates Leftovers LinkRecord LinkStats LocalGuests LocalVolumes Lrms Members Mounts MultipathMaps
NftTables NodeFiles NodeFolders NodeMetrics OsdHosts OsdStates OwnKey OwnName PackageSpace Paths PeerCertificate
PendingRepair PendingUpgrade PinnedUpgrade PmxcfsArchives Pressure Processor PveVersion QdeviceDaemon QdeviceStore
QemuPackages Qnetd QnetdCertificates Quorum RecoveryState ReplicaSnapshots RestartableDaemons RevertTimer RootDisk
RootInodes RunRecords RunningMachines ServedCertificate Services ShutdownJobs Snippets SshClient SshLogin
Subscription TaskLogTimes Tfa ThinPools TimeSync UdpSockets UpgradeSize WakeOnLan Writable ZfsDatasets ZfsErrors
ZfsPools Bystanders ClusterUnits StrayFiles
"""
# These commands select only keys that hold no secret, or print what every user of the node can read.
_HARMLESS_CONFIGURATION = """
Addresses BackupOptions BootState Dmi GuestConfigs GuestFile LoadBalancer MachinePins OnBoot PinnedHostKeys
Resources ShutdownPolicy SourceOrigins Startup UnfinishedSnapshots
"""


def _values_except(keys: str) -> str:
    """Match the values in a file like storage.cfg, apart from section headers and the given keys."""
    return rf"^(?!==> |[\w-]+:[ \t]*\S+[ \t]*$|[ \t]+(?:{'|'.join(keys.split())})(?!\S))[ \t]*+#?+[\w.-]*+[ \t]*+\K.+"


def _for(facts: str, *hidden: str, free_text: str = "") -> dict[str, Masks]:
    return dict.fromkeys(facts.split(), Masks(hidden, (free_text,) if free_text else ()))


_JOURNALS = "CorosyncLog DaemonLog FenceLog HaLog PmxcfsLog QdeviceLog StorageLog"
_MASKS: dict[str, Masks] = {
    **dict.fromkeys((_STATE + _HARMLESS_CONFIGURATION).split(), NO_SECRETS),
    **_for("Storages", _COMMENT, _values_except(STORAGE_KEYS)),
    **_for("AcmePlugins", _COMMENT, _values_except("api")),
    **_for("BackupJobConfig", _COMMENT, _values_except(BACKUP_KEYS)),
    **_for(
        "VzdumpJobs",
        r"^(?!.*vzdump)[ \t]*#\K.+",
        rf"{_CRON}[\s\S]*(*SKIP)(*FAIL)|{_values_except(BACKUP_KEYS)}",
        rf"\A[\s\S]*?(?:{_CRON}|\z)(*SKIP)(*FAIL)|^[ \t]*(?:\w+[ \t]*=|{_OTHER_COMMAND})\K.+",
        _JOB_NOTES,
        free_text=rf"{_CRON}\K[\s\S]+",
    ),
    **_for("BackupJobs", rf'"(?!(?:id|next-run|enabled|schedule)")[\w-]+" ?: ?"\K{JSON_STRING}'),
    **_for(
        "HaResources HaRules Mappings Replication",
        _COMMENT,
        r"^[ \t]+(?:comment|description)[ \t]+\K.+",
        r"\bdescription=\K[^,\n]+",
    ),
    **_for("PendingSdn", _COMMENT, rf"^[ \t]+{_SECRET_KEY}[ \t]+\K.+", rf'"{_SECRET_KEY}" ?: ?"\K{JSON_STRING}'),
    **_for("NodeAcme", _COMMENT, r"^(?!acme(?:domain\d+)?:)[\w-]+:[ \t]*+\K.+"),
    **_for("PoolMembers", r"^pool:[^:\n]*:\K[^:\n]+"),
    **_for("CephConf", r"[#;]\K.+", rf"(?:{_CEPH_OPTION}|\G(?!\A)\\\n)\K.+?(?=\\?$)"),
    **_for("ConfiguredPorts", r"#\K.+", r"^[ \t]*+(?!(?:iface|bridge[-_]ports|(?:bond[-_])?slaves)\s|#)\K.+"),
    # The bot compares the copies of corosync.conf, so its other values and comments stay.
    **_for("CorosyncConf Identity LocalConf SharedConf", r"^[ \t]*key[ \t]*:[ \t]*+\K.+", free_text=r"#\K.+"),
    **_for("LoadedTotem RunningConfig", r"^\S*\.key \(\w+\) = \K.+"),
    **_for("BriefLogins KeyLists LoginKeys", _COMMENT, rf'(?i)\b(?:command|environment)="\K{JSON_STRING}'),
    **dict.fromkeys(_JOURNALS.split(), JOURNAL_JSON),
    **_for("MigrationSettings ReplicationStates Tasks", free_text=rf'"(?:error|status)" ?: ?"\K{JSON_STRING}'),
    **_for("BackupTasks RecentTasks TaskHistory", free_text=_TASK_STATUS),
    **_for("GuestExits", free_text=rf"{_TASK_STATUS}|^(?:crash|unit) \K.+"),
    **_for("Repositories", free_text=rf"{_TASK_STATUS}|^[EW]: \K.+"),
    **_for("CephQuorum CephStatus", free_text=rf'"message" ?: ?"\K{JSON_STRING}'),
    **_for("GuestIndex", r"\.conf:smbios1:[ \t]*+\K.+"),  # can hold a cloud-init seed URL, in base64
    **_for("BondPorts Kernels", r"#\K.+"),
    **_for("RunningBackups", _JOB_NOTES, free_text=r"^[^:\n]*(?::[^:\n]*){7}:[:-]\K.+"),
    **dict.fromkeys(("KernelLog", "LastInstall", "PreviousBoot", "SshTrust"), LOG_TEXT),
    **_for("MoveConditions", free_text=r"^\+(?!\{)\K.+"),
}
"""By the name of the fact. A pattern may use syntax that only Perl has if recordings have a filter for that fact."""

UNDECLARED = Masks(
    hidden=(rf'(?i)"[\w-]*(?:password|passphrase|secret|token|api[_-]?key)" ?: ?"\K{JSON_STRING}',),
    free_text=(rf'"\K{JSON_STRING}(?=")', r'^(?![ \t]*(?:\[*[{"])).+'),
)
"""For the facts of other people's actions, which must keep working: log text, masked so that JSON stays valid."""


def declared_masks(fact: type) -> Masks | None:
    """Return None if the fact declares nothing. Masks are not inherited, because a subclass may run another command."""
    masks = vars(fact).get("MASKS")
    return masks if isinstance(masks, Masks) else _MASKS.get(fact.__name__)
