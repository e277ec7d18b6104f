"""What each poll remembers of a cluster's backups, because no node can tell it later."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from bot.cluster.backups.neighbors import NamespaceUse
from bot.cluster.pve.vzdump_jobs import VzdumpJob


@dataclass(frozen=True)
class BackupRecord:
    """A facts field with the record of the last poll. It comes from the bot's database, and causes no read.

    Attributes:
        covered_s: By `job_key` and VMID, since when the job has covered the guest. All jobs share one file, whose time
            does not tell which of them was edited.
        use: For the other clusters, while this one does not answer.
    """

    covered_s: Mapping[str, Mapping[int, int]] = field(default_factory=dict)
    use: NamespaceUse = field(default_factory=NamespaceUse)


def job_key(job: VzdumpJob) -> str:
    """Return the settings that decide when a backup is due, and where. The ID of a cron job is only its line number."""
    return f"{job.schedule}|{job.node}|{job.storage}"
