"""Choose the advice for an error of a storage, a backup, a migration or a replication job by what the error says.

The texts are those of pve-storage 9.1.7 (Storage.pm and its plugins), pve-apiclient 3.4.2 (LWP.pm),
proxmox-backup-client, librados2-perl, mount.nfs, iscsiadm and OpenSSH.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from bot.cluster.pve.storage.storages import Storage
from bot.core.i18n import Text

_NO_ROUTE = "Connection (refused|timed out)|No route to host|Network is unreachable"
_NO_SPACE = "No space left on device|Disk quota exceeded|out of space"
_SSH_UNREACHABLE = r"connect to host \S+ port \d+: (?:Connection timed out|No route to host|Network is unreachable)"
_NAMED_STORAGE = re.compile(r"storage '([^']+)'")
_USER = re.compile(r"[\w.@!$\\-]{1,100}")  # not the mask that the read-only login sees


@dataclass(frozen=True)
class Remedy:
    """The advice for one kind of error. If `is_unreachable`, the server may just be switched off."""

    advice: Text
    is_unreachable: bool = False


def storage_remedy(error: str, storages: Mapping[str, Storage], id_: str) -> Remedy | None:
    """Return the remedy for an error while using storage `id_`, or None if the error is unknown.

    A storage that the error names comes first: a backup also fails if the storage of the guest's disks does.
    """
    id_ = next((name for name in reversed(_NAMED_STORAGE.findall(error)) if name in storages), id_)
    if (storage := storages.get(id_)) is None:
        return None
    for types, pattern, advice in _STORAGE_RULES:
        if (not types or storage.type in types.split()) and re.search(pattern, error):
            user = storage.options.get("username", "root@pam" if storage.type == "pbs" else "")
            server = storage.options.get("server") or storage.options.get("portal")
            values = {"user": user if _USER.fullmatch(user) else _STORED_USER, "server": server or _SERVER}
            return Remedy(advice.format(storage=id_, **values), advice in (_UNREACHABLE, _NO_SHARE, _NO_MONITOR))
    return None


def space_remedy(type_: str) -> Text:
    """Return how to make room on a storage of this type."""
    return {"lvmthin": _FREE_THIN, "pbs": _COLLECT_GARBAGE}.get(type_, _FREE)


def io_error_remedy(storages: Iterable[Storage]) -> Text:
    """Return the advice for I/O errors on a SCSI disk of a node with these storages. A LUN looks like a local disk."""
    kinds = {(storage.type, storage.is_shared) for storage in storages}
    if any(type_ == "iscsi" for type_, _ in kinds):
        return _CHECK_SESSION
    return _CHECK_PATHS if ("lvm", True) in kinds else _CHECK_DISK


def login_remedy(error: str, source: str, target: str) -> Text | None:
    """Return the advice if the error says why root on one node could not log in to another."""
    return _first_remedy(_LOGIN_RULES, error, source, target)


def transfer_remedy(error: str, source: str, target: str) -> Text | None:
    """Return the advice for any other known error of a replication job."""
    return _first_remedy(_TRANSFER_RULES, error, source, target)


def is_unreachable(error: str) -> bool:
    """Return whether ssh got no answer at all from the address."""
    return re.search(_SSH_UNREACHABLE, error) is not None


def _first_remedy(rules: Iterable[tuple[str, Text]], error: str, source: str, target: str) -> Text | None:
    for pattern, advice in rules:
        if match := re.search(pattern, error):
            return advice.format(source=source, target=target, **match.groupdict())
    return None


_CHECK_DISK = Text(
    "On {node}: smartctl -a /dev/{device}. Check the backups of the guests that use it, then its cable or the disk itself"
)
_CHECK_SESSION = Text(
    "On {node}, lsblk -S shows whether {device} is an iSCSI LUN. If so, check the session with iscsiadm -m session -P 3, "
    "the network to the array, and the array. For a local disk: smartctl -a /dev/{device}"
)
_CHECK_PATHS = Text(
    "On {node}, lsblk -S shows whether {device} is a LUN of the shared storage. If so, check the paths to the array, and "
    "the array. For a local disk: smartctl -a /dev/{device}"
)
_STORED_USER = Text("the storage's user")
_SERVER = Text("the storage server")
# Without a value, --password prompts (pvesm.pm, param_mapping).
_LOGIN = Text(
    "The server answers, but rejects the login of {user}. Check on {server} that this user or token exists, is enabled "
    "and has not expired. Then store its secret again, at the prompt of: pvesm set {storage} --password"
)
_CERTIFICATE = Text(
    "The certificate of {server} is not trusted. On that server's console, `proxmox-backup-manager cert info` shows its "
    "fingerprint and expiry. Only if the certificate was replaced on purpose, store the fingerprint shown there: "
    "`pvesm set {storage} --fingerprint FINGERPRINT`. Do not copy it from the error"
)
_DATASTORE = Text(
    "The server accepts the login, but the datastore or namespace is missing, or {user} has no permission on it. "
    "On {server}, check `proxmox-backup-manager datastore list` and `proxmox-backup-manager acl list`. "
    "A token needs permissions of its own, besides those of its user"
)
_OWNER = Text(
    "The guest's earlier backups on {server} belong to another user or token. If they are of this same guest, change "
    "their owner there to {user}. If another cluster uses the same VMID, give each cluster its own namespace"
)
_MAINTENANCE = Text("The datastore is in maintenance mode. Find out why on {server} before you end that mode there")
_SHARE_DENIED = Text(
    "The server answers, but denies {user} access to the share. Check the share's permissions on {server}. If the "
    "password has changed, store it again, at the prompt of: pvesm set {storage} --password"
)
_EXPORT_DENIED = Text(
    "The server answers, but refuses the mount. Check on {server} that the export exists and allows the node's address"
)
_CHAP = Text(
    "The target answers, but rejects the login. Check that {server} allows the node's name in "
    "/etc/iscsi/initiatorname.iscsi, and that both use the same CHAP credentials"
)
_CEPH_KEY = Text(
    "Ceph rejects the storage's key or its permissions. Compare the key of {storage} in /etc/pve/priv/ceph with "
    "`ceph auth get` for its user on the Ceph cluster"
)
_NO_NAME = Text("The name of {server} does not resolve. Check the node's DNS servers and /etc/hosts")
_UNREACHABLE = Text(
    "There is no connection to {server}. Check that the server and its service run, and the network and firewall to it"
)
_NO_SHARE = Text(
    "There is no connection to the share on {server}. Check that the server runs, the network and firewall to it, and "
    "that the share exists and its account is not locked or expired"
)
_NO_MONITOR = Text("No Ceph monitor answers. Check that the monitors have quorum, and the network and firewall to them")
_FULL = Text("Space ran out. Check the free space and quota of {storage}, and of the node's temporary directory")
_FREE = Text("Delete unneeded snapshots, backups or disks, or enlarge the storage")
_FREE_THIN = Text("Delete unneeded snapshots or disks, or extend the thin pool if vgs shows free space")
# proxmox-backup 3.2.4, docs/maintenance.rst: Garbage Collection.
_COLLECT_GARBAGE = Text(
    "On Proxmox Backup Server, prune backups and run garbage collection, which frees only chunks that have been unused "
    "for a day. Or enlarge the datastore"
)
_SERVER_FULL = Text(
    "Space ran out on {storage}, or in the node's temporary directory. On Proxmox Backup Server, pruning frees nothing "
    "until garbage collection runs, which spares the chunks that were used in the last day"
)
# The storage types, the error and the advice. The first match wins. A bare "Connection refused" proves nothing: in a
# backup, it may come from QEMU's socket or a hook script.
_STORAGE_RULES = (
    (
        "pbs",
        (
            r"[Ff]ingerprint ('\S+' )?(not verified|was not confirmed|does not match expected)"
            r"|certificate (verify|validation) failed|hostname verification failed"
        ),
        _CERTIFICATE,
    ),
    ("pbs", r"\b401 (Unauthorized|[Aa]uth|permission)|authentication failed", _LOGIN),
    ("pbs", r"owner check failed", _OWNER),
    ("pbs", r"(offline|read-only) maintenance mode", _MAINTENANCE),
    (
        "pbs",
        (
            r"Cannot find datastore|no such datastore|namespace not found|permission check failed|missing permissions"
            r"|\b403 Forbidden"
        ),
        _DATASTORE,
    ),
    ("cifs", r"NT_STATUS_LOGON_FAILURE", _LOGIN),
    ("cifs", r"NT_STATUS_ACCESS_DENIED|mount error\(13\)", _SHARE_DENIED),
    ("nfs", r"access denied by server|reason given by server: No such file", _EXPORT_DENIED),
    ("iscsi", r"authorization failure|iscsiadm .* exit code 24\b", _CHAP),
    ("rbd cephfs", r"rados_connect failed - (Permission denied|Operation not permitted)", _CEPH_KEY),
    ("rbd cephfs", r"rados_connect failed - Connection timed out", _NO_MONITOR),
    (
        "pbs nfs cifs",
        r"Name or service not known|failure in name resolution|Bad hostname|Failed to resolve server",
        _NO_NAME,
    ),
    ("cifs", r"storage '\S+' is not online", _NO_SHARE),  # CIFSPlugin.pm hides most other errors behind this
    (
        "pbs nfs iscsi iscsidirect glusterfs esxi",
        (
            r"storage '\S+' is not online|Can't connect to \S+:\d|\b500 read timeout|error trying to connect"
            rf"|client error \(Connect\)|(backup connect failed|mount\.nfs4?):.*({_NO_ROUTE})"
        ),
        _UNREACHABLE,
    ),
    ("pbs", _NO_SPACE, _SERVER_FULL),
    ("", _NO_SPACE, _FULL),
)
_LOGIN_RULES = (
    (
        r"Host key verification failed|REMOTE HOST IDENTIFICATION HAS CHANGED",
        Text(
            "{source} does not trust the SSH host key of {target}. Check on the console of {target} that the key was "
            "changed on purpose, and only then publish it there: pvecm updatecerts"
        ),
    ),
    (
        r"Permission denied \((publickey|password)",
        Text(
            "{target} answers, but rejects root's SSH key of {source}. Run `pvecm updatecerts` on both, and check that "
            "sshd on {target} lets root log in with a key"
        ),
    ),
    (
        r"connect to host \S+ port \d+: Connection refused",
        Text("{source} cannot reach {target} over SSH. Check that sshd runs there, and that no firewall rejects it"),
    ),
    (
        r"connect to host \S+ port \d+: |No route to host|Network is unreachable",
        Text("{source} cannot reach {target} over SSH. Check that sshd runs there, and the network and firewall to it"),
    ),
    (  # pve-cluster 9.1.6, Cluster.pm: remote_node_ip
        r"hostname lookup '[^']+' failed",
        Text("{source} knows no address of {target}. Check /etc/pve/.members, and /etc/hosts on both nodes"),
    ),
    (  # pve-cluster 9.1.6, CLI/pvecm.pm: mtunnel
        r"could not get migration ip: .*? network '(?P<network>[^']+)'",
        Text("{target} needs exactly one address in {network}. Give it one, or correct Datacenter → Options"),
    ),
)
_TRANSFER_RULES = (
    (
        r"storage '(?P<storage>[^']+)' is not available on node",
        Text(
            "Both {source} and {target} need storage {storage}. Create its ZFS pool where it is missing, and add that "
            "node under Datacenter → Storage"
        ),
    ),
    (r"storage '(?P<storage>[^']+)' is disabled", Text("Enable {storage} under Datacenter → Storage")),
    (
        r"could not activate storage '(?P<storage>[^']+)'",
        Text("Check with `zpool status` that the pool of {storage} exists and is imported on {target} and on {source}"),
    ),
    (
        rf"cannot receive .*({_NO_SPACE}|space quota exceeded)",
        Text("Space ran out on {target}. Check the free space and quota of its ZFS pool"),
    ),
    (_NO_SPACE, Text("Space ran out. Check the free space and quota of the ZFS pool on {target} and on {source}")),
)
