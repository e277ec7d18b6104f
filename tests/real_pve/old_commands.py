"""Translate the commands in old recordings to today's, whose parsers also read the old output.

Up to 0.10.0, `do --record` named a read's first command even where a newer one had run.
"""

from bot.actions.guest.backup.reads import VzdumpDefaults
from bot.actions.guest.reads import GuestProcess, GuestState
from bot.cluster.backups import listing
from bot.cluster.certs.facts import Certificates
from bot.cluster.health.host.bond_ports import BondPorts
from bot.cluster.host.cluster_units import ClusterUnits
from bot.cluster.host.daemon_probe import DaemonProbe
from bot.cluster.host.logs.kernel_log import KernelLog
from bot.cluster.host.logs.previous_boot import PreviousBoot
from bot.cluster.host.root_disk import RootInodes
from bot.cluster.host.unit_faults import UnitFaults
from bot.cluster.links.state import LinkStats
from bot.cluster.pve.guests.addresses import GuestAddresses
from bot.cluster.pve.guests.config import GuestFile
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.cluster.pve.migration import SHARED_SCRIPT
from bot.cluster.pve.pools import ZfsErrors
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.rrd_history import RrdHistory
from bot.cluster.pve.tasks.history import DIRECTORY, TaskLogs

_BY_LINE = {
    "corosync-cmapctl -m stats stats.knet": LinkStats.ARGV,
    "df --output=itotal,iavail /": RootInodes.ARGV,
    "grep -E ^(storage|dumpdir|compress|prune-backups|maxfiles|script): /etc/vzdump.conf": VzdumpDefaults.ARGV,
    "head -v -c 65536 /etc/pve/pve-root-ca.pem /etc/pve/local/pve-ssl.pem /etc/pve/local/pveproxy-ssl.pem": (
        Certificates.ARGV
    ),
    "pvesh get /cluster/resources --output-format json": Resources.ARGV,
    " ".join(ClusterUnits.ARGV).replace(",SubState", ""): ClusterUnits.ARGV,
}
# A script has kept its name, which is the fourth word of its command, and its arguments.
_FIXED_SCRIPTS = {
    fact.ARGV[3]: fact.ARGV
    for fact in (BondPorts, DaemonProbe, GuestExits, GuestProcesses, KernelLog, PreviousBoot, UnitFaults, ZfsErrors)
}
_SCRIPTS_WITH_ARGUMENTS = {
    fact.COMMAND[3]: fact.COMMAND
    for fact in (GuestAddresses, GuestFile, GuestProcess, GuestSnapshots, GuestState, RrdHistory)
}


def current_command(argv):
    """Return the command that today's bot sends in place of `argv`."""
    match argv:
        case (_, "-c" | "-le", _, name, *_) if name in _FIXED_SCRIPTS:
            return _FIXED_SCRIPTS[name]
        case (_, "-c" | "-le", _, name, *arguments) if name in _SCRIPTS_WITH_ARGUMENTS:
            return (*_SCRIPTS_WITH_ARGUMENTS[name], *arguments)
        case ("sh", "-c", _, listing.NAME, _, _, node, storage):
            return listing.BackupListings.argv(node, storage)
        case ("sh", "-c", script, "move-conditions", node) if "doubt=" in script:  # the quick variant
            return ("sh", "-c", SHARED_SCRIPT, "move-conditions", node)
        case ("grep", "-aHE", _, "-B4", pattern, *paths) if pattern.startswith("ERROR: |") and DIRECTORY in paths[0]:
            return (*TaskLogs.COMMAND, *paths)
    return _BY_LINE.get(" ".join(argv), tuple(argv))
