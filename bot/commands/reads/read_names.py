"""The names by which the bot asks the reader for a read. Installed readers depend on them, so the scheme is fixed."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from hashlib import sha256

# In 0.5.0, the hash also covered a read's masks. Those reads keep the hash that they had then.
_RELEASED_HASHES = {
    "AcmePlugins.f73383a8a698": "ceaba59e6fea",
    "BackupJobConfig.cce0b3c3c9f6": "949ddaccf71a",
    "BackupJobs.c01ad8876b7d": "bf030eb46eed",
    "BackupTasks.225841f0fa5a": "030a3fc4d172",
    "BriefLogins.2a91bab9dc4e": "1ae67939025d",
    "CephConf.405dffe7758e": "d8e759b8436a",
    "ConfiguredPorts.f02b1ae7c2aa": "2ad26b72e337",
    "CorosyncConf.113bf4972ad0": "007b39adca06",
    "CorosyncLog.826295796d9a": "cb6ff172f307",
    "DaemonLog.000c820ccd75": "d6c8a8293833",
    "DaemonLog.1020a0470757": "7f4be1f1e7e5",
    "DaemonLog.3d3de60646e8": "4c987ace2518",
    "DaemonLog.3ea60b89340d": "718930f32705",
    "DaemonLog.61afcdc9210c": "925692d46c8c",
    "DaemonLog.680294e163c6": "926efa0f4b06",
    "DaemonLog.8993447a124c": "bc2fe5143a1e",
    "DaemonLog.d71c28119864": "795a65bccf26",
    "FenceLog.ae00f75b1f6c": "938a5899635b",
    "HaLog.280ca3c4a6ea": "7f778742e270",
    "HaResources.4f26047f19af": "cdc1100dd084",
    "HaRules.da6fd73a229d": "3a3725c365ee",
    "Identity.f79f078122c7": "45060e468390",
    "KeyLists.3bf63b4b484c": "c58e85f61990",
    "LastInstall.46de119222cd": "05850448998f",
    "LoadedTotem.0570f97f49b8": "e7d54390507c",
    "LocalConf.920ef730e744": "ef81ea9ac1a4",
    "LoginKeys.b6aea4ec07ec": "3e9115106391",
    "Mappings.fae82e967c1f": "7810cdb857fc",
    "MigrationSettings.5d18277c2e6e": "8f23909de6f4",
    "MoveConditions.8dbd66766b62": "c203640d9887",
    "MoveConditions.e27c5c1ff8e2": "b452fd882278",
    "MoveConditions.f43aed5de10d": "693ef8c7973b",
    "NodeAcme.dcf8f50032ab": "86d1f78e02d1",
    "PendingSdn.ed827016b3d0": "6735950d2774",
    "PmxcfsLog.18853c6d70b0": "7d27334b2362",
    "PoolMembers.952609b6902f": "e56c7f7d1ee7",
    "QdeviceLog.9f977dcebe00": "909719b4b0e7",
    "RecentTasks.38306005ec9c": "125f0890f01a",
    "Replication.717dda6bbc46": "4e60ae033d39",
    "ReplicationStates.affe3bae6a58": "69eabd78bafe",
    "RunningBackups.e7608b58286d": "9f44c8a3976c",
    "RunningConfig.8be586d2e70b": "ef2e4f19205f",
    "StorageLog.b7a248b53e2a": "e414bc031ebd",
    "Storages.d0eb685ddf8a": "598a3f29a6fb",
    "TaskHistory.f73799bfaf71": "a6d254757ecc",
    "TaskLogs.29eeb7549b58": "000cef262471",
    "Tasks.e533f4e54255": "cb8b0d9e4fae",
    "VzdumpJobs.4ba29fe3bb6f": "c3b6cf4e9101",
    # The script of 0.6.0 returns guests' notes, so it must not stay in a new reader beside a replacement. Its successor
    # has the same arguments and format, and takes over its name.
    "Journal.031d2af5e58f": "35eb8dd89a8f",
}


def read_name(fact: type, definition: Mapping[str, Sequence[str]]) -> str:
    fields = [f"{key} => [{', '.join(map(_quote, words))}]" for key, words in definition.items() if words]
    text = "{" + ", ".join(fields) + "}"
    digest = sha256(text.encode()).hexdigest()[:12]
    digest = _RELEASED_HASHES.get(f"{fact.__name__}.{digest}", digest)
    return f"{fact.__name__}.{digest}"


def _quote(word: str) -> str:
    return "'" + word.replace("\\", "\\\\").replace("'", "\\'") + "'"
