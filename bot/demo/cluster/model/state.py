"""The simulated state (power, links, services, membership) and the quorum that follows by corosync's rules."""

from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import cached_property

from bot.demo.cluster.model.backup_task import VzdumpTask
from bot.demo.cluster.model.conf import SimulatedConf
from bot.demo.cluster.model.disks import Disks
from bot.demo.cluster.model.guest_task import GuestTask
from bot.demo.cluster.model.layout import MANAGEMENT, Layout
from bot.demo.cluster.model.packages import NodePackages
from bot.demo.cluster.model.pve import PveFilesystem
from bot.demo.cluster.model.reboot import Reboot, RebootFault, RebootPhase

DOWN_MS = 640  # until corosync marks a cut link as down


@dataclass(frozen=True)
class LinkTestState:
    """The most recent link test on a node.

    Attributes:
        cuts: Whether its nftables table is still in place.
        record: The contents of its result file.
        cut_us: When the link was cut.
        up_us: When the link came back, or 0 if it has not yet.
    """

    node: str
    link: int
    cable: int
    cuts: bool
    record: str
    cut_us: int
    up_us: int = 0
    seconds: int = 0


@dataclass(frozen=True)
class QnetdHostState:
    """The state of qnetd on the QDevice host. `signed` lists every cluster ever set up with it."""

    has_qnetd: bool = True
    is_stopped: bool = False
    signed: tuple[str, ...] = ()

    @property
    def runs(self) -> bool:
        return self.has_qnetd and not self.is_stopped


__all__ = ["QNETD", "ClusterState", "Layout", "Power", "Service"]

QNETD = "qnetd"


class Power(StrEnum):
    ON = "on"
    OFF = "off"
    HANG = "hang"  # accepts connections but never replies; corosync counts as down


class Service(StrEnum):
    """A service that can be stopped. The QDevice daemon depends on corosync and stops with it."""

    COROSYNC = "corosync"
    QDEVICE = "corosync-qdevice"
    PVESTATD = "pvestatd"
    CHRONY = "chrony"  # counts as failed while it is stopped
    PMXCFS = "pve-cluster"
    RRDCACHED = "rrdcached"
    WATCHDOG_MUX = "watchdog-mux"
    CRM = "pve-ha-crm"
    LRM = "pve-ha-lrm"


_STARTED_BY_BOOT = (Service.PMXCFS, Service.RRDCACHED, Service.WATCHDOG_MUX, Service.CRM, Service.LRM)


@dataclass(frozen=True)
class ClusterState:
    """The state of all hosts. Field names are keys in the demo's saved state.

    Attributes:
        cut: Unplugged (node, cable) pairs.
        forced: Expected votes, where they differ from corosync.conf.
        masked: Nodes where the corosync unit is masked.
        killed: Nodes whose corosync was killed by another node.
        pve: Copies of /etc/pve that differ from the initial one.
        busy_until: Unix time in seconds before which a node's /etc/pve is read-only even with quorum.
        known: Addresses in root's known_hosts on each node, besides those of its cluster.
        traces: Nodes with certificates left by an interrupted QDevice setup.
        lacking: Nodes without the corosync-qdevice package.
        outside: The QDevice host.
        starts: The number of manual corosync starts per node.
        trials: The latest link test on each node.
        changes: A counter that serves as the ring sequence number.
        suspended: Nodes where the QDevice has 0 votes, each with its partition.
        failed_daemons: Nodes where that suspension made corosync-qdevice exit.
        reboots: The latest reboot that the bot armed on each node.
        tasks: The node, type and ID of each running task.
        noout: Ceph OSDs with the noout flag.
        ceph_removed: What was removed from Ceph, such as `osd.0`, `mon.pve01`, `host.pve01` and `conf.pve01`.
        archives: The node and file name of each backup of /etc/pve.
        cold: Nodes that have had no quorum since they lost power, and so have started no guest.
        lost: Unix time in seconds since which the quorate partition has missed each node. Kept only if HA fences.
        has_noout: Whether Ceph's cluster-wide noout flag is set.
        hung_guests: A fault: guests that do not shut down with the cluster.
        stalled_guests: A fault: guests whose shutdown or reboot task waits until it is ended.
        slow_guests: A fault: guests whose start, shutdown, reboot, migration, snapshot tasks and backup wait.
        shutdown_tasks: The guests that have such a task.
        pending_forces: The guests that a running step will force off unless they shut down.
        frozen: Nodes that have power, but count as off in `power` because nothing runs on them.
        freezes: The node and Unix time in seconds of each freeze, for the BMC's event log.
        unstartable: A fault: the (VMID, node) pairs where a guest cannot start.
        start_tasks: The VMID, node, Unix time in seconds and status of the starts of such guests.
        stopped_by_task: The guests whose last task left them stopped. Any other that has stopped did so by itself.
        paused_guests: A fault: the VMID and QEMU's run state of each VM that does not execute, such as `io-error`.
        split: The hosts on the far side of a split in the corosync networks.
        is_split_total: Whether it also divides the management network, over which the QDevice is reached.
        frozen_guests: The VMID and node of each guest that still has a process on a frozen node.
        starved_watchdogs: Unix time in seconds since which each armed node has lacked quorum.
        disks: The copies of local disks. Without any, every replica is simply up to date.
        last_writes: For two nodes that share no quorum, when the first one's /etc/pve last had a write of the second.
        arrivals: The VMID, node and start time of each guest that has changed nodes.
        qnetd_clients: Each connected node, its partition and whether it got the vote, when qnetd last decided.
        early_starts: The VMID and node of each start from an outdated /etc/pve, just before pmxcfs synchronized it.
        hung_pmxcfs: A fault: nodes where every access to /etc/pve blocks.
        lost_certificates: A fault: nodes where corosync-qdevice cannot start for lack of its certificates.
        backup_tasks: The tasks of `guest backup`, including those that have ended.
        guest_tasks: The running snapshot tasks and migrations. Those of a dead node stay listed until it boots.
        unthawed_guests: A fault: the VMs whose file systems a backup has left frozen.
        link_losses: The node, its peer, the link and the Unix time in seconds at which that connection last failed.
        hand_starts: The VMID, node and Unix time in seconds of each start in the web interface.
        hand_edits: The same for each edit of a VM's notes by an API token.
    """

    layout: Layout = field(default_factory=Layout)
    power: tuple[tuple[str, Power], ...] = ()
    cut: frozenset[tuple[str, int]] = frozenset()
    stopped: frozenset[tuple[str, Service]] = frozenset()
    forced: tuple[tuple[str, int], ...] = ()
    masked: frozenset[str] = frozenset()
    killed: frozenset[str] = frozenset()
    pve: tuple[tuple[str, PveFilesystem], ...] = ()
    busy_until: tuple[tuple[str, float], ...] = ()
    known: tuple[tuple[str, tuple[str, ...]], ...] = ()
    traces: frozenset[str] = frozenset()
    lacking: frozenset[str] = frozenset()
    outside: QnetdHostState = field(default_factory=QnetdHostState)
    starts: tuple[tuple[str, int], ...] = ()
    trials: tuple[LinkTestState, ...] = ()
    changes: int = 0
    suspended: tuple[tuple[str, tuple[str, ...]], ...] = ()
    failed_daemons: frozenset[str] = frozenset()
    reboots: tuple[tuple[str, Reboot], ...] = ()
    reboot_faults: tuple[tuple[str, RebootFault], ...] = ()
    tasks: tuple[tuple[str, str, str], ...] = ()
    noout: frozenset[int] = frozenset()
    packages: tuple[tuple[str, NodePackages], ...] = ()
    archives: tuple[tuple[str, str], ...] = ()
    cold: frozenset[str] = frozenset()
    lost: tuple[tuple[str, float], ...] = ()
    ceph_removed: frozenset[str] = frozenset()
    has_noout: bool = False
    hung_guests: frozenset[int] = frozenset()
    stalled_guests: frozenset[int] = field(default=frozenset(), kw_only=True)
    slow_guests: frozenset[int] = field(default=frozenset(), kw_only=True)
    shutdown_tasks: frozenset[int] = field(default=frozenset(), kw_only=True)
    pending_forces: frozenset[int] = field(default=frozenset(), kw_only=True)
    frozen: frozenset[str] = frozenset()
    freezes: tuple[tuple[str, float], ...] = ()
    unstartable: frozenset[tuple[int, str]] = frozenset()
    start_tasks: tuple[tuple[int, str, int, str], ...] = ()
    stopped_by_task: frozenset[int] = field(default=frozenset(), compare=False, kw_only=True)
    paused_guests: tuple[tuple[int, str], ...] = field(default=(), kw_only=True)
    split: frozenset[str] = frozenset()
    is_split_total: bool = False
    frozen_guests: frozenset[tuple[int, str]] = frozenset()
    starved_watchdogs: tuple[tuple[str, float], ...] = ()
    disks: Disks = field(default_factory=Disks)
    last_writes: tuple[tuple[str, str, float], ...] = field(default=(), compare=False)
    arrivals: tuple[tuple[int, str, float], ...] = field(default=(), compare=False, kw_only=True)
    qnetd_clients: tuple[tuple[str, tuple[str, ...], bool], ...] = field(default=(), compare=False)
    early_starts: tuple[tuple[int, str], ...] = ()
    hung_pmxcfs: frozenset[str] = frozenset()
    lost_certificates: frozenset[str] = frozenset()
    full_pools: frozenset[str] = field(default=frozenset(), kw_only=True)  # nodes
    pool_free: tuple[tuple[str, int], ...] = field(default=(), kw_only=True)  # bytes, by node; see `thin_pools`
    storage_free: tuple[tuple[str, int], ...] = field(default=(), kw_only=True)  # bytes, by ID of a file storage
    inflated_disks: frozenset[int] = field(default=frozenset(), kw_only=True)
    damaged_disks: tuple[tuple[int, str], ...] = field(default=(), kw_only=True)  # the VMID and the full node
    damaging_tasks: tuple[tuple[int, str, int], ...] = field(default=(), kw_only=True)  # the VMID, source and time
    missing_volumes: frozenset[str] = field(default=frozenset(), kw_only=True)
    backup_tasks: tuple[VzdumpTask, ...] = field(default=(), kw_only=True)
    guest_tasks: tuple[GuestTask, ...] = field(default=(), kw_only=True)
    unthawed_guests: frozenset[int] = field(default=frozenset(), kw_only=True)
    link_losses: tuple[tuple[str, str, int, float], ...] = field(default=(), compare=False, kw_only=True)
    hand_starts: tuple[tuple[int, str, int], ...] = field(default=(), compare=False, kw_only=True)
    hand_edits: tuple[tuple[int, str, int], ...] = field(default=(), kw_only=True)

    def packages_of(self, node: str) -> NodePackages:
        return dict(self.packages).get(node, NodePackages())

    def pve_of(self, node: str) -> PveFilesystem:
        return self._pve.get(node) or self.layout.initial_pve(node)

    def conf_of(self, node: str) -> SimulatedConf | None:
        """Return the node's corosync.conf, or None if it is standalone."""
        return self.pve_of(node).conf

    def member_conf(self, node: str) -> SimulatedConf:
        """Return the node's corosync.conf, or raise `ValueError` if it is standalone."""
        conf = self.conf_of(node)
        if conf is None:
            raise ValueError(f"{node} is in no cluster")
        return conf

    @cached_property
    def _pve(self) -> dict[str, PveFilesystem]:
        return dict(self.pve)

    def power_of(self, host: str) -> Power:
        return dict(self.power).get(host, Power.ON)

    def has_power(self, node: str) -> bool:
        """Return what the node's BMC measures. A frozen or rebooting node is silent, but on."""
        reboot = self.reboot_of(node)
        is_rebooting = reboot is not None and reboot.phase is RebootPhase.DOWN and not reboot.is_poweroff
        return self.power_of(node) is not Power.OFF or node in self.frozen or is_rebooting

    def with_power(self, host: str, power: Power) -> ClusterState:
        """Set a host's power state. Raise `ValueError` for an unknown host.

        Runtime masks and failed units do not survive a reboot.
        """
        if host not in (*self.layout.nodes, QNETD):
            raise ValueError(f"no host {host!r}")
        changed = {**dict(self.power), host: power}
        has_peers = self.power_of(host) is Power.ON and (host == QNETD or len(self.members(host)) > 1)
        changes = self.changes + (power is Power.ON or has_peers)  # fencing a lone node gives the others no new ring
        state = replace(self, power=tuple(sorted(changed.items())), frozen=self.frozen - {host}, changes=changes)
        state = replace(state, frozen_guests=frozenset(entry for entry in self.frozen_guests if entry[1] != host))
        if self.power_of(host) is Power.OFF and power is not Power.OFF:
            state = replace(state, guest_tasks=tuple(task for task in self.guest_tasks if task.node != host))
        return state._clear_runtime_state(host) if power is Power.OFF or host in self.frozen else state

    def with_freeze(self, host: str, clock: float) -> ClusterState:
        """Freeze a host, which only a new boot ends. Raise `ValueError` for an unknown host."""
        state = self.with_power(host, Power.OFF)
        stopped = state.stopped | (self.stopped & {(host, Service.LRM)})  # HA goes on leaving its services alone
        return replace(state, frozen=state.frozen | {host}, freezes=(*state.freezes, (host, clock)), stopped=stopped)

    def _clear_runtime_state(self, host: str) -> ClusterState:
        stopped = self.stopped - {(host, Service.COROSYNC)} if host in self.killed else self.stopped
        stopped -= {(host, service) for service in _STARTED_BY_BOOT}
        trials = tuple(replace(trial, cuts=False) if trial.node == host else trial for trial in self.trials)
        state = replace(self, reboots=tuple(entry for entry in self.reboots if entry[0] != host))
        state = replace(state, cold=self.cold | {host}, hung_pmxcfs=self.hung_pmxcfs - {host})
        return replace(state, masked=self.masked - {host}, killed=self.killed - {host}, stopped=stopped, trials=trials)

    def reboot_of(self, node: str) -> Reboot | None:
        return dict(self.reboots).get(node)

    def with_reboot(self, node: str, reboot: Reboot) -> ClusterState:
        return replace(self, reboots=tuple({**dict(self.reboots), node: reboot}.items()))

    def with_link(self, node: str, link: int, *, up: bool) -> ClusterState:
        """Plug or unplug a cable. Raise `ValueError` if it does not exist."""
        if node not in self.layout.nodes or not MANAGEMENT <= link < self.layout.links:
            raise ValueError(f"no link {link} of {node!r}")
        cut = self.cut - {(node, link)} if up else self.cut | {(node, link)}
        return replace(self, cut=cut, changes=self.changes + 1)

    def with_split(self, far_side: frozenset[str], *, is_total: bool = False) -> ClusterState:
        """Split the network in two. An empty side repairs it."""
        return replace(self, split=far_side, is_split_total=is_total, changes=self.changes + 1)

    def is_split_between(self, host: str, other: str, cable: int = MANAGEMENT) -> bool:
        return (host in self.split) != (other in self.split) and (self.is_split_total or cable != MANAGEMENT)

    def reaches_qnetd(self, node: str) -> bool:
        return self.has_qnetd and not self.is_split_between(node, QNETD)

    def with_service(self, node: str, service: Service, *, runs: bool) -> ClusterState:
        """Start or stop a service. Raise `ValueError` for an unknown node or when starting a masked corosync."""
        if node not in self.layout.nodes:
            raise ValueError(f"no node {node!r}")
        if runs and service is Service.COROSYNC and node in self.masked:
            raise ValueError(f"corosync is masked on {node}")
        stopped = self.stopped - {(node, service)} if runs else self.stopped | {(node, service)}
        killed = self.killed - {node} if runs else self.killed
        starts = self.starts
        if runs and service is Service.COROSYNC:
            starts = tuple(sorted({**dict(starts), node: dict(starts).get(node, 0) + 1}.items()))
        reconnects = service in {Service.COROSYNC, Service.QDEVICE}
        clients = tuple(client for client in self.qnetd_clients if client[0] != node or not reconnects)
        return replace(
            self, stopped=stopped, killed=killed, starts=starts, changes=self.changes + 1, qnetd_clients=clients
        )

    def has_corosync(self, node: str) -> bool:
        is_up = self.power_of(node) is Power.ON and self.conf_of(node) is not None
        return is_up and (node, Service.COROSYNC) not in self.stopped

    def has_pmxcfs(self, node: str) -> bool:
        """Return whether /etc/pve answers, provided that the node is on."""
        return (node, Service.PMXCFS) not in self.stopped and node not in self.hung_pmxcfs

    def has_lrm(self, node: str) -> bool:
        """Return whether pve-ha-lrm can work, provided that the node is on and has quorum."""
        return self.has_pmxcfs(node) and (node, Service.LRM) not in self.stopped

    def has_daemon(self, node: str) -> bool:
        """Return whether corosync-qdevice runs on the node."""
        if node in self.lost_certificates:
            return False
        conf, is_stopped = self.conf_of(node), (node, Service.QDEVICE) in self.stopped or node in self.failed_daemons
        return conf is not None and conf.has_qdevice and self.has_corosync(node) and not is_stopped

    def connected(self, one: str, other: str, link: int) -> bool:
        """Return whether two nodes run corosync, list each other and are cabled together on `link`."""
        lives = self.has_corosync(one) and self.has_corosync(other)
        return lives and self._know_each_other(one, other) and self._is_wired(one, other, link)

    def cannot_decrypt(self, node: str, sender: str, link: int) -> bool:
        """Return whether the packets of `sender` arrive on `link`, but under another authkey."""
        if not (self.has_corosync(node) and self.has_corosync(sender)):
            return False
        theirs = self.member_conf(sender)
        return theirs.key != self.member_conf(node).key and node in theirs.names and self._is_wired(node, sender, link)

    def _know_each_other(self, node: str, other: str) -> bool:
        mine, theirs = self.member_conf(node), self.member_conf(other)
        return mine.key == theirs.key and other in mine.names and node in theirs.names

    def _is_wired(self, host: str, other: str, link: int) -> bool:
        conf = self.member_conf(host)
        mine, theirs = (self.layout.end_of(conf.member(node).address(link) or "") for node in (host, other))
        if mine is None or theirs is None or self.is_split_between(host, other, mine[1]):
            return False
        apart = self.cut | {(trial.node, trial.cable) for trial in self.trials if trial.cuts}
        return (mine[0], theirs[0], mine[1]) == (host, other, theirs[1]) and not {mine, theirs} & apart

    def members(self, node: str) -> tuple[str, ...]:
        """Return the node's partition, including itself, sorted by ID."""
        if node not in self._partitions:
            self._partitions[node] = self._find_partition(node)
        return self._partitions[node]

    @cached_property
    def _partitions(self) -> dict[str, tuple[str, ...]]:
        return {}

    def _find_partition(self, node: str) -> tuple[str, ...]:
        if self.conf_of(node) is None:
            return (node,)
        listed = self.member_conf(node).names
        reached, todo = {node}, [node]
        while todo:
            here = todo.pop()
            near = {n for n in listed if n not in reached and self._reaches(here, n)}
            reached |= near
            todo += near
        return tuple(n for n in listed if n in reached) or (node,)

    def last_seen(self, node: str) -> tuple[str, ...]:
        """Return the nodes that pmxcfs lists as online. It keeps the old list when corosync stops (observed)."""
        here = self if self.has_corosync(node) else replace(self, stopped=frozenset())
        return here.members(node)

    def qdevice_votes_for(self, node: str) -> bool:
        """Return whether qnetd gives its vote to the node's partition."""
        conf = self.member_conf(node)
        if not conf.has_qdevice or not self.has_qnetd:
            return False
        clients: dict[tuple[str, ...], list[str]] = {}
        for name in conf.names:
            if self.has_daemon(name) and self.reaches_qnetd(name):
                clients.setdefault(self.members(name), []).append(name)
        choose = self._choose_by_lms if conf.is_lms else self._choose_by_ffsplit
        return node in choose(conf, clients)

    def _choose_by_ffsplit(self, conf: SimulatedConf, clients: dict[tuple[str, ...], list[str]]) -> tuple[str, ...]:
        """Of two halves, prefer more daemons, then the vote's holder, then the lowest ID (qnetd-algo-ffsplit.c)."""
        holders = {name for name, _, has_vote in self.qnetd_clients if has_vote}

        def rank(ring: tuple[str, ...]) -> tuple[int, int, bool, int]:
            return len(ring), len(clients[ring]), not holders.isdisjoint(ring), -conf.member(clients[ring][0]).id

        return max((ring for ring in clients if 2 * len(ring) >= len(conf.names)), key=rank, default=())

    def _choose_by_lms(self, conf: SimulatedConf, clients: dict[tuple[str, ...], list[str]]) -> tuple[str, ...]:
        """Prefer more daemons, then the lowest ID.

        A partition keeps its answer until it changes or reconnects, so nobody may have the vote (observed, qnetd 3.0.3).
        """
        answers = {(name, ring): has_vote for name, ring, has_vote in self.qnetd_clients}
        for ring, names in clients.items():
            if any(answers.get((name, ring)) for name in names):
                return ring
        best = max(clients, key=lambda ring: (len(clients[ring]), -conf.member(clients[ring][0]).id), default=())
        asks_again = any((name, best) not in answers for name in clients.get(best, ()))
        return best if asks_again else ()

    @property
    def has_qnetd(self) -> bool:
        """Whether qnetd answers on the QDevice's host."""
        return self.power_of(QNETD) is Power.ON and self.outside.runs

    def has_qdevice_vote(self, node: str) -> bool:
        """Return whether the node counts the QDevice's vote, which also requires its local daemon."""
        return self.has_daemon(node) and self.qdevice_votes_for(node)

    def qdevice_worth(self, node: str) -> int:
        """Return the QDevice's votes in the running corosync of `node`."""
        return 0 if node in dict(self.suspended) else self.member_conf(node).qdevice_votes

    def votes(self, node: str) -> int:
        conf = self.member_conf(node)
        return sum(conf.member(n).votes for n in self.members(node)) + (
            self.qdevice_worth(node) if self.has_qdevice_vote(node) else 0
        )

    def expected(self, node: str) -> int:
        """Return the node's current expected votes."""
        return dict(self.forced).get(node, self.member_conf(node).expected)

    def quorum(self, node: str) -> int:
        return self.expected(node) // 2 + 1

    def is_quorate(self, node: str) -> bool:
        return self.has_corosync(node) and self.votes(node) >= self.quorum(node)

    def is_cold(self, node: str) -> bool:
        """Return whether the node is a member that has waited for quorum since it booted."""
        is_member = node in self.cold and node in self.layout.nodes and self.conf_of(node) is not None
        return is_member and not self.is_quorate(node)

    def is_busy(self, node: str, clock: float) -> bool:
        """Return whether pmxcfs is still starting at `clock` (Unix time in seconds)."""
        return clock < dict(self.busy_until).get(node, 0)

    def can_write(self, node: str, clock: float) -> bool:
        """Return whether /etc/pve is writable. A standalone host needs no quorum."""
        has_quorum = self.conf_of(node) is None or self.is_quorate(node)
        return (
            self.power_of(node) is Power.ON and has_quorum and self.has_pmxcfs(node) and not self.is_busy(node, clock)
        )

    def _reaches(self, node: str, other: str) -> bool:
        return any(self.connected(node, other, link) for link in self.member_conf(node).member(node).links)
