"""The traits of the codes that stored plans, health snapshots and recordings carry, but no text defines any more."""

from bot.core.finding_traits import FindingTrait

_PMXCFS_DOWN = FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_PART_OF_NODE

RETIRED_CODES = {
    "conf.flaw-on-nodes": FindingTrait.ABOUT_COROSYNC_CONF | FindingTrait.IMPACT_REDUNDANCY,
    "corosync.log-summary": FindingTrait.FROM_COROSYNC_LOG | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.PAST,
    "guest.backup-crowds-fleecing": FindingTrait.NEVER_MERGED,
    "guest.backup-crowds-tmpdir": FindingTrait.NEVER_MERGED,
    "guest.backup-drops-early": FindingTrait.NEVER_MERGED,
    "guest.backup-job-retention": FindingTrait.NEVER_MERGED,
    "guest.backup-may-displace": FindingTrait.NEVER_MERGED,
    "guest.backup-needs-second-person": FindingTrait.NEVER_MERGED,
    "guest.backup-server-retention": FindingTrait.NEVER_MERGED,
    "guest.backup-short-lived": FindingTrait.NEVER_MERGED,
    "guest.backup-storage-retention": FindingTrait.NEVER_MERGED,
    "pmxcfs.down": _PMXCFS_DOWN,
    "pmxcfs.name-unresolved": _PMXCFS_DOWN,
    "quorum.qdevice-votes-expected": FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.ABOUT_QDEVICE_VOTE
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_REDUNDANCY,
    "remedy.return-keep-disks": FindingTrait.WAY_OUT,
    "ssh.agent-keys-refused": FindingTrait.SSH_INCONCLUSIVE,
    "ssh.sudo-reader-older-read": FindingTrait.SSH_ANSWERED | FindingTrait.SUDO_REFUSED | FindingTrait.READER_UNUSABLE,
}
