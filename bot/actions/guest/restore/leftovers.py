"""What an earlier guest has left under a VMID. The next guest with that VMID inherits all of it."""

from dataclasses import dataclass
from enum import Enum

from bot.actions.guest.restore.facts import Facts
from bot.cluster.pve.guests.vmid_traces import VmidTraces
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.core.i18n import Text


class Leftover(Enum):
    ABANDONED_CONFIG = Text("an abandoned configuration")
    VOLUMES = Text("volumes")
    BACKUPS = Text("backups")
    PERMISSIONS = Text("permissions")
    POOL = Text("a pool membership")
    FIREWALL = Text("firewall rules")
    HA_RESOURCE = Text("an HA resource")
    HA_RULE = Text("an HA rule")
    REPLICATION = Text("a replication job")
    BACKUP_JOB = Text("an entry in a backup job")


@dataclass(frozen=True)
class Vmids:
    """The VMIDs of a cluster.

    Attributes:
        in_use: Those of its guests.
        claimed: Those that an open request changes or creates.
    """

    traces: VmidTraces
    in_use: frozenset[int]
    claimed: frozenset[int]
    leftovers: dict[Leftover, set[int]]

    def left_of(self, vmid: int) -> list[Leftover]:
        return [leftover for leftover, vmids in self.leftovers.items() if vmid in vmids]

    def find_clean(self) -> int | None:
        return self.traces.find_unused({*self.in_use, *self.claimed}.union(*self.leftovers.values()))


def survey_vmids(facts: Facts) -> Vmids:
    traces = facts.traces.any or VmidTraces()
    in_jobs: set[int] = set()
    for job in facts.backups.jobs or ():
        in_jobs |= job.vmids | job.excluded
    ha_numbers = (sid.rpartition(":")[2] for sid in facts.ha_config.by_sid)
    leftovers = {
        Leftover.ABANDONED_CONFIG: set(traces.abandoned),
        Leftover.VOLUMES: set(facts.volumes_by_vmid),
        Leftover.BACKUPS: set(facts.backups.backed_up_vmids),
        Leftover.PERMISSIONS: set(traces.permissions),
        Leftover.POOL: set((facts.pools.any or PoolMembers()).by_id),
        Leftover.FIREWALL: set(traces.firewalls),
        Leftover.HA_RESOURCE: {int(number) for number in ha_numbers if number.isdecimal()},
        Leftover.HA_RULE: set(traces.ha_rules),
        Leftover.REPLICATION: {job.guest for job in facts.model.replication.jobs},
        Leftover.BACKUP_JOB: in_jobs,
    }
    return Vmids(traces, frozenset(facts.backups.guests), facts.claimed, leftovers)
