"""Say in words which preconditions of an approved plan no longer hold."""

from collections.abc import Mapping, Sequence
from typing import Any

from bot.core.action import Json
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import truncate

_MAX_LISTED = 5
_MAX_VALUE_CHARS = 60


def describe_changes(keys: Sequence[str], approved: Mapping[str, Json], now: Mapping[str, Json]) -> Text:
    """Describe the changes to `keys`. A key of an action kept outside this repository is shown by its name."""
    texts = (_describe(key, approved.get(key), now.get(key)) for key in keys)
    changes = [*{text.render("en"): text for text in texts}.values()]
    more = [MORE.format(n=len(changes) - _MAX_LISTED)] if len(changes) > _MAX_LISTED else []
    return join_texts([*changes[:_MAX_LISTED], *more], "; ")


def _describe(key: str, before: Json, now: Json) -> Text:
    if key.startswith("guest "):
        return _describe_guest(key.removeprefix("guest "), before, now)
    if key == "guest_list" and before and now:
        return _describe_guest_list(before, now)
    if key in EVENTS:
        return EVENTS[key]
    label = LABELS.get(key) or verbatim(key.replace("_", " "))
    if isinstance(before, dict) or isinstance(now, dict):
        return label
    return FROM_TO.format(what=label, before=_format_value(before), now=_format_value(now))


def _describe_guest(vmid: str, before: Json, now: Json) -> Text:
    if not (isinstance(before, dict) and isinstance(now, dict)):
        return (GUEST_LEFT if now is None else GUEST_ARRIVED).format(id=vmid)
    if before.get("runs") != now.get("runs"):
        return (GUEST_STARTED if now.get("runs") else GUEST_STOPPED).format(id=vmid)
    return GUEST_CHANGED.format(id=vmid)


def _describe_guest_list(before: Any, now: Any) -> Text:
    old_ids: Json = [guest["vmid"] for guest in before]
    new_ids: Json = [guest["vmid"] for guest in now]
    if old_ids != new_ids:
        return FROM_TO.format(what=LABELS["guest_list"], before=_format_value(old_ids), now=_format_value(new_ids))
    old, new = next((old, new) for old, new in zip(before, now, strict=True) if old != new)
    keys = [key for key in {**old, **new} if old.get(key) != new.get(key)]
    return _OF_GUEST.format(id=str(old["vmid"]), changes=describe_changes(keys, old, new))


def _format_value(value: Json) -> Text:
    if isinstance(value, bool):
        return YES if value else NO
    words = ", ".join(map(str, value)) if isinstance(value, list) else "" if value is None else str(value)
    return verbatim(truncate(words, _MAX_VALUE_CHARS)) if words else NONE


FROM_TO = Text("{what} ({before} → {now})")
MORE = Text("{n} more")
YES, NO, NONE = Text("yes"), Text("no"), Text("none")
_OF_GUEST = Text("for guest {id}, {changes}")
GUEST_LEFT = Text("guest {id} has left the node")
GUEST_ARRIVED = Text("guest {id} is new on the node")
GUEST_STARTED = Text("guest {id} has started")
GUEST_STOPPED = Text("guest {id} has stopped")
GUEST_CHANGED = Text("the memory or HA settings of guest {id} have changed")

EVENTS: Mapping[str, Text] = {
    "archives": Text("the backups of /etc/pve have changed"),
    "node_fault": Text("the fault of the node has changed"),
    "boot_id": Text("the node has rebooted"),
    "left_out": Text("the record of the power-off has changed"),
    "outage": Text("the nodes, running guests or active storages have changed"),
    "digest": Text("corosync.conf was edited"),
    "by_ha": Text("the guest has joined or left HA"),
    "fenced_nodes": Text("a node that was off has been powered on"),
    "interrupted_requests": Text("a change to a guest has begun on the node"),
    "guest_pid": Text("the guest has restarted"),
    "guest_reset": Text("the VM has been reset"),
    "moves_along": Text("the guests that migrate along with it have changed"),
    "other_partition": Text("the other quorate partition has changed"),
    "packages": Text("the pending packages are different"),
    "ring_id": Text("a node has joined or left the cluster"),
    "is_small_restore": Text("the storage has less room"),
    "old_volumes": Text("new volumes have appeared under the VMID"),
    "restore_mode": Text("the original guest has gone or come back"),
    "reverted_options": Text("the guest's settings were edited"),
    "start_repairs": Text("what the guest lacks for its start has changed"),
    "rollback_step": Text("the guest's replication has changed"),
    "snapshot_time": Text("the snapshot was replaced by another with the same name"),
    "run_record": Text("the work to do or undo on the node is different"),
    "settings": Text("the node's ACME settings were edited"),
    **dict.fromkeys(("command", "declaration", "has_check"), Text("the command was edited in the config")),
    **dict.fromkeys(("ca", "ca_files"), Text("the cluster CA has changed")),
    **dict.fromkeys(("certificate", "certificates", "custom", "fingerprint"), Text("a certificate has changed")),
}
"""What a change means, for values that would tell the reader nothing."""
LABELS: Mapping[str, Text] = {
    "absent": Text("the absent nodes"),
    "accounts": Text("the ACME accounts"),
    "address": Text("the QDevice's address"),
    "address_of_its_name": Text("the address of the node's host name"),
    "addresses": Text("the node addresses"),
    "armed": Text("the nodes with an armed watchdog"),
    "back": Text("the HA resources that return"),
    "best": Text("the node IDs in the main partition"),
    "ceph": Text("the node's entries in Ceph"),
    "ceph_copies": Text("the copies that remain in Ceph's pools"),
    "cluster": Text("the cluster name"),
    "config_version": Text("the version of corosync.conf"),
    "connecting": Text("the working links"),
    "counted": Text("the votes of each node"),
    "description": Text("the snapshot's description"),
    "device": Text("the configured QDevice"),
    "disarm": Text("HA's disarm state"),
    "expected": Text("the expected votes"),
    "folder": Text("the node's files in /etc/pve"),
    "backup_duration_s": Text("the backup's estimated duration in seconds"),
    "backup_storage": Text("the backup's storage"),
    "skipped_hooks": Text("the hook scripts that the backup skips"),
    "backup_writes": Text("the room that the backup needs"),
    "guest": Text("the guest's node and type"),
    "guest_list": Text("the guests to change"),
    "guest_lock": Text("the guest's lock"),
    "guest_name": Text("the guest's name"),
    "guest_node": Text("the guest's node"),
    "guest_status": Text("the guest's status"),
    "guest_type": Text("the guest's type"),
    "guests_left": Text("the guests to leave where they are"),
    "guests_running": Text("the running guests"),
    "guests_to_return": Text("the guests to migrate back"),
    "guests_to_start": Text("the guests to start"),
    "hosts": Text("the host names"),
    "in_maintenance": Text("the nodes in maintenance"),
    "keys": Text("the node's SSH keys"),
    "known_hosts": Text("the node's known_hosts entries"),
    "leaves_maintenance": Text("whether maintenance mode ends"),
    "link": Text("the link number"),
    "loaded": Text("the config versions that corosync has loaded"),
    "member": Text("the member to join through"),
    "members": Text("the cluster's nodes"),
    "node": Text("the node's host name"),
    "node_id": Text("the node ID"),
    "nodes": Text("the nodes concerned"),
    "pending_options": Text("the guest's pending changes"),
    "plugins": Text("the ACME plugins"),
    "port": Text("the link's UDP port"),
    "power": Text("the node's power state"),
    "prepare": Text("the packages and services to set up"),
    "quorate": Text("quorum"),
    "replication": Text("the replication jobs"),
    "rest_quorate": Text("the quorum of the other nodes"),
    "restore_backup": Text("the backup to restore"),
    "restore_source": Text("the guest to restore"),
    "restore_storage": Text("the target storage"),
    "ring": Text("the IDs of the online nodes"),
    "rules": Text("the HA rules"),
    "runs": Text("whether corosync runs"),
    "seen": Text("the HA resource's node and state"),
    "server": Text("the QDevice host"),
    "service": Text("the HA resource"),
    "services": Text("the node's HA resources"),
    "snapshot": Text("the snapshot"),
    "units": Text("the services to start"),
    "step_count": Text("the number of steps"),
    "storages": Text("the storages restricted to the node"),
    "target": Text("the target node"),
    "targets": Text("the available target nodes"),
    "told": Text("the HA resource's requested state"),
    "traces": Text("the leftover QDevice files"),
    "vmid": Text("the VMID"),
    "votes": Text("the votes present"),
    **dict.fromkeys(("clusters", "clusters_of_others"), Text("the clusters that the hosts belong to")),
    **dict.fromkeys(("node_is_listed", "rest_lists_it"), Text("whether the cluster lists the node")),
}
