"""What test_recorded_secrets.py shares with other tests."""

import re
from dataclasses import replace
from random import Random

from tests.real_pve.planted_secrets import PLANTERS

# These hold the text or the digest of the whole file. The rest of each must be equal.
USED_PART = {
    "BackupConfigs": lambda configs: [(one.needs, one.excluded_disks) for one in configs.by_volume.values()],
    "CephConf": lambda conf: (conf.fsid, conf.mon_hosts, [(one.name, one.lines) for one in conf.sections]),
    "CorosyncConf": lambda conf: replace(conf, root=None),
    "Dmi": lambda dmi: bool(dmi.id.serial),
    "GuestListings": lambda listings: [replace(one, note="") for one in listings.by_storage[""].archives],
    "Identity": lambda identity: (identity.host, replace(identity.conf, root=None)),
    "KeyLists": lambda lists: (lists.logins_of("new01"), lists.names_of("nas"), len(lists.logins)),
    "LoadedTotem": lambda totem: (totem.version, totem.settings.keys(), totem.settings["cluster_name"]),
    "LocalConf": lambda file: file.text.count("\n"),
    "LoginKeys": lambda logins: [key.name for key in logins.keys],
    "NodeAcme": lambda acme: replace(acme, digest=""),
    "Repositories": lambda apt: [(one.suite, one.refreshed_s) for one in apt.sources],
    "RunningConfig": lambda config: (config.totem.keys(), config.totem["token"]),
    "SharedConf": lambda file: file.text.count("\n"),
    "SourceOrigins": lambda origins: [*origins.by_label.values()],
    "TaskLogs": lambda logs: [re.findall(r"--storage \S+", one.backup_command) for one in logs.by_upid.values()],
}


def plant(name, output, seed):
    """No pattern would recognize the marker. Each seed gives one, so that the copies of a file stay equal."""
    marker = "q7mark" + "".join(Random(seed).choices("abcxyz019", k=4 + seed * 9))
    return replace(output, exit=0, stderr="", stdout=PLANTERS[name](output.stdout).replace("§", marker))
