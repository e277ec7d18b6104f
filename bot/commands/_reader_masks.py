"""What the reader removes from each read before the read-only login sees it. The patterns are Perl's, with /m."""

from __future__ import annotations

from dataclasses import dataclass

# The keys whose values the bot uses; recordings keep the same. Third-party plugins keep credentials under other keys.
STORAGE_KEYS = (
    "base bwlimit content data-pool disable monhost nodes path pool portal portals server server2 shared "
    "snapshot-as-volume-chain sparse thinpool vgname"
)
BACKUP_KEYS = "all enabled exclude node pool schedule storage vmid"

_COMMENT = r"^[ \t]*#\K.+"
_JSON_STRING = r'(?:[^"\\\n]++|\\.)++'
_CRON = r"^==> /etc/pve/vzdump\.cron <==\n"
_OTHER_COMMAND = r"(?!.*vzdump|#)(?:@\w+|\S+(?:[ \t]+\S+){4})[ \t]+\S+[ \t]++#?+"
_CEPH_OPTION = r"^(?![ \t]*(?:fsid|host|mon[ _]+addr|mon[ _]+host|public[ _]+addr)[ \t]*=)[^=\n#;]*=[ \t]*+"
_SECRET_KEY = r"[\w-]*(?:key|pass|psk|secret|token)[\w-]*"  # noqa: S105


@dataclass(frozen=True)
class Masks:
    """The parts of an output that can hold a secret. Private keys and passwords in URLs are masked in every output.

    Attributes:
        hidden: Each match is replaced.
        free_text: Each match is searched with the patterns of `redact`.
    """

    hidden: tuple[str, ...] = ()
    free_text: tuple[str, ...] = ()


def _values_except(keys: str) -> str:
    """Match the values in a file like storage.cfg, apart from section headers and the given keys."""
    return rf"^(?!==> |[\w-]+:[ \t]*\S+[ \t]*$|[ \t]+(?:{'|'.join(keys.split())})(?!\S))[ \t]*+#?+[\w.-]*+[ \t]*+\K.+"


def _for(facts: str, *hidden: str, free_text: str = "") -> dict[str, Masks]:
    return dict.fromkeys(facts.split(), Masks(hidden, (free_text,) if free_text else ()))


_JOURNALS = "CorosyncLog DaemonLog FenceLog HaLog PmxcfsLog QdeviceLog StorageLog"
MASKS: dict[str, Masks] = {
    **_for("Storages", _COMMENT, _values_except(STORAGE_KEYS)),
    **_for("AcmePlugins", _COMMENT, _values_except("api")),
    **_for("BackupJobConfig", _COMMENT, _values_except(BACKUP_KEYS)),
    **_for(
        "VzdumpJobs",
        r"^(?!.*vzdump)[ \t]*#\K.+",
        rf"{_CRON}[\s\S]*(*SKIP)(*FAIL)|{_values_except(BACKUP_KEYS)}",
        rf"\A[\s\S]*?(?:{_CRON}|\z)(*SKIP)(*FAIL)|^[ \t]*(?:\w+[ \t]*=|{_OTHER_COMMAND})\K.+",
        free_text=rf"{_CRON}\K[\s\S]+",
    ),
    **_for("BackupJobs", rf'"(?!(?:id|next-run|enabled|schedule)")[\w-]+" ?: ?"\K{_JSON_STRING}'),
    **_for(
        "HaResources HaRules Mappings Replication",
        _COMMENT,
        r"^[ \t]+(?:comment|description)[ \t]+\K.+",
        r"\bdescription=\K[^,\n]+",
    ),
    **_for("PendingSdn", _COMMENT, rf"^[ \t]+{_SECRET_KEY}[ \t]+\K.+", rf'"{_SECRET_KEY}" ?: ?"\K{_JSON_STRING}'),
    **_for("NodeAcme", _COMMENT, r"^(?!acme(?:domain\d+)?:)[\w-]+:[ \t]*+\K.+"),
    **_for("PoolMembers", r"^pool:[^:\n]*:\K[^:\n]+"),
    **_for("CephConf", r"[#;]\K.+", rf"(?:{_CEPH_OPTION}|\G(?!\A)\\\n)\K.+?(?=\\?$)"),
    **_for("ConfiguredPorts", r"#\K.+", r"^[ \t]*+(?!(?:iface|bridge[-_]ports|(?:bond[-_])?slaves)\s|#)\K.+"),
    # The bot compares the copies of corosync.conf, so its other values and comments stay.
    **_for("CorosyncConf Identity LocalConf", r"^[ \t]*key[ \t]*:[ \t]*+\K.+", free_text=r"#\K.+"),
    **_for("LoadedTotem RunningConfig", r"^\S*\.key \(\w+\) = \K.+"),
    **_for("BriefLogins KeyLists LoginKeys", _COMMENT, rf'(?i)\b(?:command|environment)="\K{_JSON_STRING}'),
    **_for(_JOURNALS, free_text=rf'"MESSAGE" ?: ?"\K{_JSON_STRING}'),
    **_for("MigrationSettings ReplicationStates Tasks", free_text=rf'"(?:error|status)" ?: ?"\K{_JSON_STRING}'),
    **_for("BackupTasks RecentTasks TaskHistory", free_text=r"^UPID:\S+ [0-9A-F]{8} \K(?!OK$).+"),
    **_for("RunningBackups TaskLogs", free_text=r"^[^:\n]*(?::[^:\n]*){7}:[:-]\K.+"),
    **_for("LastInstall", free_text=r".+"),
    **_for("MoveConditions", free_text=r"^\+(?!\{)\K.+"),
}
"""By the name of the fact."""
