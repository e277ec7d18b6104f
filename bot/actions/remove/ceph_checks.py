"""The checks of `remove` that concern Ceph, and what approvers are told about the data that remains."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.remove import refusals, resources
from bot.actions.remove.ceph import CephRemoval
from bot.actions.remove.facts import Args, Removal
from bot.cluster.pveceph.copies import estimate_copies
from bot.cluster.pveceph.health import CHECK_MONITORS, REPAIR_CONF, check_monitor_count
from bot.cluster.pveceph.remains import CephRemains
from bot.core.action import Finding, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.introspect import format_line
from bot.core.names import abbreviate

_MAX_NAMES = 12


def check(args: Args, removal: Removal) -> list[Finding]:
    ceph = CephRemoval(removal)
    if args.ceph and not removal.is_online and not ceph.is_absent:
        return [*_check_purge(ceph)]
    if args.cleanup:
        return [*describe_leftovers(args, removal)]
    if refused := [*_check_daemons(args, ceph)]:
        return refused
    return [] if removal.is_online else [*describe_leftovers(args, removal)]


def command_with_ceph(args: Args) -> str:
    return format_line("remove", replace(args, ceph=True))


def describe_leftovers(args: Args, removal: Removal) -> Iterator[Finding]:
    """Name what Ceph still holds of the node. `args` are those of the command that would remove it, less --ceph."""
    ceph, node = CephRemoval(removal), removal.node
    if ceph.unread:
        yield Finding(Severity.WARNING, _NOT_CHECKED.format(node=node, why=ceph.unread), _read_fix(ceph))
    elif ceph.remains:
        if ceph.names:
            command = command_with_ceph(args)
            names, fix = abbreviate(ceph.names, _MAX_NAMES), _ADD_FLAG.format(command=command)
            yield Finding(Severity.WARNING, _LEFTOVERS.format(node=node, names=names), fix, command=command)
        yield from _describe_kept(ceph.remains)


def _check_daemons(args: Args, ceph: CephRemoval) -> Iterator[Finding]:
    removal = ceph.removal
    node, listed = removal.node, removal.facts.ceph
    answers = [answer for member, answer in listed.by_node.items() if member in removal.ring and answer.by_node]
    if daemons := sorted({name for answer in answers for name in answer.on(node)}):
        text, command = refusals.CEPH.format(node=node, daemons=", ".join(daemons)), command_with_ceph(args)
        if ceph.is_absent:
            yield blocker(text, _EXTERNAL.format(node=node))
        elif removal.is_online:
            # pveceph destroys only the daemons of the node that it runs on (pve-manager 9.2, API2/Ceph/OSD.pm).
            yield blocker(text, resources.TAKE_OUT_OSDS.format(node=node))
        else:
            yield blocker(text, resources.PURGE_OSDS.format(node=node), command)
    elif not answers and (ceph.executor or removal.executor in listed.errors):
        reader = ceph.executor or removal.executor
        why = listed.errors.get(reader) or ceph.unread
        text = refusals.READ_FAILED.format(executor=reader, what=resources.FACT_DAEMONS, why=why)
        yield blocker(text, _read_fix(ceph))


def _read_fix(ceph: CephRemoval) -> Text | None:
    if ceph.status.has_conf_error:
        return REPAIR_CONF
    return CHECK_MONITORS if ceph.executor and not ceph.status.health else None


def _check_purge(ceph: CephRemoval) -> Iterator[Finding]:
    remains, removal = ceph.remains, ceph.removal
    node, maps = removal.node, removal.facts.ceph_maps
    if remains is None:
        why = ceph.unread or next(why for member, why in maps.status.errors.items() if member in removal.ring)
        yield blocker(_UNREAD.format(node=node, why=why), _read_fix(ceph))
    elif remains.running:
        text = _RUNNING.format(node=node, daemons=abbreviate(remains.running, _MAX_NAMES))
        yield blocker(text, _AWAIT_DOWN.format(node=node))
    elif moved := _placed_elsewhere(remains, removal):
        yield blocker(_MOVED.format(node=node, osds=", ".join(moved)), _RESOLVE_MOVE.format(node=node))
    elif refused := [*_check_data(ceph, remains)]:
        yield from refused
    else:
        yield from _describe_purge(ceph, remains)


def _placed_elsewhere(remains: CephRemains, removal: Removal) -> list[str]:
    """Return the node's OSDs that CRUSH has under another node, as it does after their disks were moved."""
    hosts = filter(None, (remains.crush.host(other) for other in removal.views.ids if other != removal.node))
    return [f"osd.{id_} ({host.name})" for host in hosts for id_ in host.weights if id_ in remains.osds]


def _check_data(ceph: CephRemoval, remains: CephRemains) -> Iterator[Finding]:
    node = remains.node
    if not remains.osds:
        return
    if not ceph.has_manager:
        yield from _check_data_by_maps(ceph, remains)
    elif ceph.groups is None:
        why = next(iter(ceph.removal.facts.ceph_maps.groups.errors.values()))
        yield blocker(_UNREAD.format(node=node, why=why), _TRY_AGAIN)
    elif ceph.unsafe_states or ceph.status.details.unfound:
        states = [_GROUPS.format(n=count, state=state) for state, count in ceph.unsafe_states.most_common(4)]
        unfound = [_UNFOUND.format(n=ceph.status.details.unfound)] if ceph.status.details.unfound else []
        yield blocker(
            _INACTIVE.format(node=node, states=join_texts([*states, *unfound], ", ")), _KEEP_DISKS.format(node=node)
        )
    elif ceph.has_outdated_states:
        yield blocker(_UNREAD.format(node=node, why=_OUTDATED), _TRY_AGAIN)


def _check_data_by_maps(ceph: CephRemoval, remains: CephRemains) -> Iterator[Finding]:
    """Ceph has probably rebuilt what was on other OSDs that are out, so the guards are left to judge those."""
    osd_map = remains.osd_map
    copies = estimate_copies(osd_map, remains.crush, (osd_map.down - osd_map.out).union(remains.osds))
    if short := [pool.name for id_, pool in osd_map.pools.items() if copies[id_] < pool.min_size]:
        text = _BELOW_MIN_SIZE.format(node=remains.node, pools=abbreviate(short))
        yield blocker(text, _ASK_MANAGER.format(node=remains.node, executor=ceph.executor))


def _describe_purge(ceph: CephRemoval, remains: CephRemains) -> Iterator[Finding]:
    if remains.osds:
        osds = abbreviate([f"osd.{id_}" for id_ in remains.osds], _MAX_NAMES)
        yield Finding(Severity.WARNING, _PURGES.format(node=remains.node, osds=osds))
        yield from describe_copies(ceph)
    if remains.monitors:
        yield from check_monitor_count(len(remains.mon_map.addresses) - len(remains.monitors))
    yield from _describe_kept(remains)


def describe_copies(ceph: CephRemoval) -> Iterator[Finding]:
    """List the copies of every pool, the weakest first."""
    if ceph.remains is None or not ceph.copies:
        return
    by_id = ceph.remains.osd_map.pools
    pools = sorted(((by_id[id_], n) for id_, n in ceph.copies.items()), key=lambda row: row[1] - row[0].min_size)
    listed = join_texts(
        [
            (_COPIES_UNKNOWN if n < pool.min_size else _SHARDS if pool.is_erasure else _COPIES).format(
                pool=pool.name, n=n, size=pool.size
            )
            for pool, n in pools
        ],
        ", ",
    )
    yield Finding(Severity.WARNING, (_REMAINING if ceph.groups else _ESTIMATED).format(pools=listed))
    if single := [pool.name for pool, n in pools if n == pool.min_size == 1 < pool.size]:
        yield Finding(Severity.WARNING, _SINGLE_COPY.format(pools=abbreviate(single)), _ADD_OSDS)
    if tight := [pool.name for pool, n in pools if 1 < n == pool.min_size]:
        yield Finding(Severity.WARNING, _AT_MIN_SIZE.format(pools=abbreviate(tight)), _ADD_OSDS)


def _describe_kept(remains: CephRemains) -> Iterator[Finding]:
    if remains.has_crush_host and not remains.can_remove_crush_host:
        yield Finding(Severity.NOTE, _HOST_KEPT.format(node=remains.node))
    if laggy := [name for name in sorted(remains.mds_map.laggy) if f"mds.{name}" in remains.daemons.on(remains.node)]:
        yield Finding(Severity.WARNING, _NO_MDS.format(names=", ".join(laggy)), _CREATE_MDS)


_UNREAD = Text("Cannot check whether Ceph can do without {node}: {why}", code="remove.ceph-unread")
_OUTDATED = Text("some placement groups have not reported since their OSDs went down")
_TRY_AGAIN = Text("Try again in a minute. If it persists: {suggestion}").suggest("ceph")
_RUNNING = Text("Ceph still sees daemons of {node} as running: {daemons}", code="remove.ceph-daemons-running")
_AWAIT_DOWN = Text("Check that {node} is powered off. Ceph usually notices within a minute: {suggestion}").suggest(
    "ceph"
)
_MOVED = Text("These OSDs last ran on {node}, but CRUSH has them on another node: {osds}", code="remove.ceph-osd-moved")
_RESOLVE_MOVE = Text(
    "If their disks were moved, start them there with `ceph-volume lvm activate --all`. Otherwise move them back "
    "with `ceph osd crush move osd.ID host={node}`"
)
_INACTIVE = Text(
    "Some Ceph data is inactive or damaged, and may need the OSDs of {node}: {states}", code="remove.ceph-data-inactive"
)
_GROUPS = Text("{n} placement {n:group|groups} {state}")
_UNFOUND = Text("{n} unfound {n:object|objects}")
_KEEP_DISKS = Text(
    "Keep the disks of {node}. Start any other OSDs that are down, and let Ceph recover: `ceph health detail`. If that "
    "is not enough, repair {node} or move its disks to another node"
)
_BELOW_MIN_SIZE = Text(
    "Without {node}, these Ceph pools may be below min_size or have lost data: {pools}",
    code="remove.ceph-below-min-size",
)
_ASK_MANAGER = Text(
    "Keep the disks of {node}. Only a manager can tell, and none is active: run `pveceph mgr create` on {executor}, "
    "then try again"
)
_PURGES = Text(
    "The plan purges {osds} for good. Ceph can then no longer use the data on the disks of {node}",
    code="remove.ceph-purges-osds",
    traits=FindingTrait.LOSES_DATA,
)
_REMAINING = Text("Ceph data that remains, by pool: {pools}", code="remove.ceph-copies")
_ESTIMATED = Text(
    "Ceph data that remains, by pool: {pools}. No manager is active, so this is from the OSD map; the plan checks it "
    "before it purges",
    code="remove.ceph-copies-estimated",
)
_COPIES = Text("{pool} {n} of {size} copies")
_SHARDS = Text("{pool} {n} of {size} shards")
_COPIES_UNKNOWN = Text("{pool} unknown")
_SINGLE_COPY = Text("One more failed OSD can lose data in: {pools}", code="remove.ceph-single-copy")
_AT_MIN_SIZE = Text("One more failed OSD or node can block I/O in: {pools}", code="remove.ceph-at-min-size")
_ADD_OSDS = Text("Ceph rebuilds the missing copies once enough nodes have OSDs")
_HOST_KEPT = Text(
    "The CRUSH host {node} is kept: a rule names it, or it holds OSDs of another node", code="remove.ceph-host-kept"
)
_NO_MDS = Text("CephFS is blocked: no standby has replaced the metadata server {names}", code="remove.ceph-no-mds")
_CREATE_MDS = Text("Run `pveceph mds create` on a Ceph node that has no metadata server")
_LEFTOVERS = Text("Ceph has leftovers that can block a replacement for {node}: {names}", code="remove.ceph-leftovers")
_ADD_FLAG = Text("To remove them: {suggestion}").suggest("{command:words}")
_NOT_CHECKED = Text("Ceph was not checked for leftovers of {node}: {why}", code="remove.ceph-not-checked")
_EXTERNAL = Text("Proxmox VE does not manage this Ceph cluster. Remove {node} from it with that cluster's own tools")
