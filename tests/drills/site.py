"""The machine room of a drill: the cluster, its BMCs, the bot's connections, and the faults that hit them."""

from copy import copy
from dataclasses import replace
from functools import partial

from bot.connectors.ssh import messages
from bot.core import bmc
from bot.core.action import CommandResult
from bot.core.step_ticket import interpret_status
from bot.core.units import SECOND_US
from bot.demo.cluster.handlers.dmi import hardware_id
from bot.demo.cluster.handlers.membership.keys import root_public_key
from bot.demo.cluster.handlers.processes import running_guests
from bot.demo.cluster.model import pmxcfs, thin_pools
from bot.demo.cluster.model.backups import list_archives
from bot.demo.cluster.model.guests import NFS
from bot.demo.cluster.model.restores import delete_guest
from bot.demo.cluster.model.state import Power, Service
from bot.demo.cluster.units import TIMED_OUT
from bot.demo.guest_faults import fail_thaw, kill_guest, pause_guest
from tests.drills.cached_cluster import CachedCluster
from tests.drills.clusters import build_cluster
from tests.drills.history import homes_seen_from
from tests.drills.node_faults import NODE_FAULTS, copy_corosync_files
from tests.support.fake_bmcs import TIMEOUT, FakeBmcs, bmc_of
from tests.support.in_process import ssh_failure
from tests.support.rollout_harness import FakeClock, Nodes

_BOT_KEY = root_public_key("bot").rpartition(" ")[0]
_STRIKES = {"kill": kill_guest, "fail-thaw": fail_thaw, "monitor-stop": pause_guest}
_GUEST_EVENTS = {
    "unstartable",
    "undrainable",
    "hang",
    "pause",
    "unlock",
    "lose-volume",
    "delete",
    "damage-backup",
    *_STRIKES,
}


class Site:
    def __init__(self, description):
        self.clock = FakeClock()
        self.cluster = CachedCluster(build_cluster(description), lambda: self.clock() / SECOND_US)
        self.cluster.bot_key = _BOT_KEY
        self.nodes = self.state.layout.nodes
        self.hidden = set()  # from the bot only
        self.broken = set()  # cannot be powered on
        self.failed_bmcs = set()
        self.features = frozenset(description.split())
        self.needs_data = "needs-data" in self.features  # whether the approver declines to give up newer disks
        self.has_init_policy = "routine" in self.features
        self.ssh = _Ssh(self)
        self.bmcs = _Bmcs(self) if "bmcs" in self.features else None

    @property
    def state(self):
        return self.cluster.situation

    def fork(self):
        """Return a copy with its own clock, in which time can pass without the bot."""
        site = copy(self)
        site.clock = copy(self.clock)
        site.cluster = CachedCluster(self.state, lambda: site.clock() / SECOND_US)
        site.cluster.adopt_ha_memory(self.cluster)
        return site

    def is_up(self, node):
        return self.state.power_of(node) is Power.ON

    def is_reachable(self, node):
        return self.is_up(node) and node not in self.hidden and not self.state.is_split_between("bot", node)

    def is_undetectable(self, node):
        """Return whether neither a BMC nor a ping from a reachable node can show that the node is on."""
        has_bmc = self.bmcs and node not in self.failed_bmcs
        return not has_bmc and self.state.is_split_between("bot", node)

    def is_cabled_to_quorum(self, node):
        state = self.state.with_power(node, Power.ON)
        state = replace(state, stopped=state.stopped - {(node, Service.COROSYNC)})
        return all(partition[0] in state.members(node) for partition in self.quorate_partitions())

    def hosts_of(self, vmid):
        """Return the nodes on which the guest has a process."""
        state = self.state
        return [node for node in self.nodes if vmid in running_guests(state, node)]

    def is_serving(self, vmid):
        return any(map(self.is_up, self.hosts_of(vmid)))

    def quorate_partitions(self):
        state = self.state
        return sorted({state.members(node) for node in self.nodes if state.is_quorate(node)})

    def power_off(self, node):
        self.cluster.power(node, Power.OFF)
        if node in self.nodes:
            self.cluster.kill_guests(node)
            self.cluster.change(lambda state: replace(state, stopped=state.stopped - {(node, Service.COROSYNC)}))

    def power_on(self, node):
        if node not in self.broken:
            self.cluster.power(node, Power.ON)

    def move_config(self, vmid, target):
        """Recover a guest by hand and start it. Return False if its node has power, or the target no quorum."""
        state = self.state
        home = homes_seen_from(state, target).get(vmid)
        if home is None or state.has_power(home) or not state.is_quorate(target):
            return False
        pve = state.pve_of(target)
        homes = tuple(sorted({**dict(pve.homes), vmid: target}.items()))
        self.cluster.change(lambda state: pmxcfs.write(state, target, homes=homes, power=pve.power_with({vmid: True})))
        return True

    def take_config(self, vmid, target):
        """Move a guest's config off a node outside the quorum, which may still run it. Return whether that applied."""
        state = self.state
        home = homes_seen_from(state, target).get(vmid)
        if home is None or not state.is_quorate(target) or home in state.members(target):
            return False
        pve = state.pve_of(target)
        homes = tuple(sorted({**dict(pve.homes), vmid: target}.items()))
        self.cluster.change(lambda state: pmxcfs.write(state, target, homes=homes, power=pve.power_with({vmid: False})))
        return True

    def inject(self, fault):
        """Apply a fault or a repair, given as its name and its hosts."""
        match fault.split():
            case ["split" | "split-corosync" as kind, *hosts]:
                self.cluster.change(lambda state: state.with_split(frozenset(hosts), is_total=kind == "split"))
            case ["cut", link, *nodes]:
                self._cut(int(link), nodes)
            case ["console", node, *argv]:
                self.cluster.run_at_console(node, tuple(argv))
            case ["copy-files", source, target]:
                self.cluster.change(lambda state: copy_corosync_files(state, source, target))
            case ["reconnect"]:
                self.hidden.clear()
                self.cluster.change(lambda state: replace(state.with_split(frozenset()), cut=frozenset()))
            case [kind, vmid, *nodes] if kind in _GUEST_EVENTS:
                self._change_guest(kind, int(vmid), nodes)
            case ["fill", free_gib, *nodes]:
                self._fill(int(free_gib) << 30, nodes)
            case ["hide" | "bmc-fails" as kind, *nodes]:
                self._cut_off_bot(kind, set(nodes))
            case [kind, *hosts]:
                self._inject_on_each(hosts, kind)

    def _inject_on_each(self, hosts, kind):
        inject = self._break if kind in NODE_FAULTS else self._inject_on
        if kind != "boot":  # a QDevice that fails together with a node has no time to move its vote
            hosts = sorted(hosts, key=lambda host: host in self.nodes)
        for host in hosts:
            inject(host, kind)

    def _break(self, node, kind):
        if self.is_up(node) and self.state.conf_of(node):
            self.cluster.change(lambda state: NODE_FAULTS[kind](state, node))

    def _change_guest(self, kind, vmid, nodes):
        if kind == "hang":
            self.cluster.change(lambda state: replace(state, hung_guests=frozenset({vmid})))
        elif kind in _STRIKES:
            self._strike_guest(_STRIKES[kind], vmid)
        elif kind == "undrainable":
            for node, *_ in self.quorate_partitions():
                manager = replace(self.state.pve_of(node).ha, undrainable=(f"ct:{vmid}",))
                self.cluster.change(partial(pmxcfs.write, node=node, ha=manager))
        elif kind == "lose-volume":
            volume = self.state.layout.guest(vmid).volume
            self.cluster.change(lambda state: replace(state, missing_volumes=frozenset({volume})))
        elif kind == "delete":
            self._delete_guest(vmid)
        elif kind == "damage-backup":
            self._damage_newest_backup(vmid)
        elif kind == "pause":
            self.cluster.change(lambda state: replace(state, paused_guests=((vmid, "io-error"),)))
        elif kind == "unlock":  # and start it
            node = self.quorate_partitions()[0][0]
            pve = self.state.pve_of(node)
            locks = tuple(lock for lock in pve.locks if lock[0] != vmid)
            self.cluster.change(
                lambda state: pmxcfs.write(state, node, locks=locks, power=pve.power_with({vmid: True}))
            )
        else:
            pairs = frozenset((vmid, node) for node in nodes)
            self.cluster.change(lambda state: replace(state, unstartable=pairs))

    def _delete_guest(self, vmid):
        """Stop and destroy a guest that neither HA nor replication protects from that."""
        for node, *_ in self.quorate_partitions():
            home = homes_seen_from(self.state, node).get(vmid)
            if home in self.state.members(node):
                self.cluster.change(partial(delete_guest, vmid=vmid, node=home))

    def _damage_newest_backup(self, vmid):
        archives = list_archives(self.state, "pve01", NFS, self.clock() / SECOND_US)
        newest = [archive.volume for archive in archives if archive.image.guest.id == vmid][-1]
        disks = replace(self.state.disks, damaged_archives=frozenset({newest}))
        self.cluster.change(lambda state: replace(state, disks=disks))

    def _strike_guest(self, fault, vmid):
        if self.is_serving(vmid):
            self.cluster.change(lambda state: fault(state, vmid, self.clock() / SECOND_US))

    def _cut_off_bot(self, kind, nodes):
        if kind == "hide":
            self.hidden = nodes
        else:
            self.failed_bmcs = nodes

    def _fill(self, free, nodes):
        """Leave that much free in each node's thin pool."""
        for node in nodes:
            self.cluster.change(partial(thin_pools.with_free, node=node, free=free))

    def _cut(self, link, nodes):
        for node in nodes:
            self.cluster.link(node, link, up=False)

    def _inject_on(self, host, kind):
        assert kind in {"unplug", "die", "freeze", "boot", "repair", "corosync-exits"}, kind
        if kind == "unplug":
            self.power_off(host)
        elif kind == "die":
            self.broken.add(host)
            self.power_off(host)
        elif kind == "repair":
            self.broken.discard(host)
        elif kind == "boot" and not self.is_up(host):
            self.broken.discard(host)
            self.power_off(host)
            self.power_on(host)
        elif kind == "freeze" and self.is_up(host):
            self.cluster.freeze(host)
        elif kind == "corosync-exits" and self.is_up(host):
            self.cluster.service(host, Service.COROSYNC, runs=False)


class _Ssh(Nodes):
    """With `repeats_answers`, each read is simulated only once, until the cluster changes or time passes."""

    def __init__(self, site):
        super().__init__(site.cluster, site.clock)
        self._site = site
        self._errors = {node: ssh_failure(messages.TIMED_OUT, node, limit=10) for node in site.nodes}
        self.next_loss = None
        self.next_hold = None
        self.has_last_step_run = False
        self.repeats_answers = False
        self._moment = None
        self._answered_state = None
        self._answers = {}

    def ask(self, calls):
        if not self.repeats_answers:
            return super().ask(calls)
        site = self._site
        state = site.state
        moment = id(state), site.clock(), frozenset(site.hidden), *site.cluster.boot_ids.values()
        if moment != self._moment:
            self._moment = moment
            self._answered_state = state  # keeps its ID in use
            self._answers = {}
        answers = self._answers
        new_calls = [call for call in calls if call not in answers]
        answers.update(zip(new_calls, super().ask(new_calls), strict=True))
        return [answers[call] for call in calls]

    def start(self, ticket):
        """Cut the bot off from the node before the step arrives (`lose-step`), or once it has run (`lose-result`)."""
        if held := self.next_hold:
            self.next_hold = None
            return held.start(ticket, self._executor(ticket.node))
        loss = self.next_loss
        self.next_loss = None
        self.has_last_step_run = False
        if loss == "half-step":
            self._set_temporary_ha_state(ticket)
        if loss in {"lose-step", "half-step"}:
            self._site.hidden.add(ticket.node)
        error = super().start(ticket)
        self.has_last_step_run = interpret_status(self.trace(ticket), self.boot_id(ticket.node)).exit == 0
        if loss == "lose-result":
            self._site.hidden.add(ticket.node)
        return error

    def _set_temporary_ha_state(self, ticket):
        """The simulator's scripts are atomic, so this does what the real ones do first."""
        match ticket.argv[3:]:
            case ("force-guest-off" | "shut-down-ha-guest" | "restart-ha-container", *_, sid) if sid != "none":
                state = "ignored"
            case ("shut-down-or-force", *_, sid) if sid != "none":
                state = "ignored"
            case ("roll-back-guest", _, _, _, _, _, _, sid, *options):
                state = "ignored" if "ram" in options else "stopped"
            case _:
                return
        self._site.inject(f"console {ticket.node} ha-manager set {sid} --state {state}")

    def send(self, call, stdin=b"", _key=""):
        result = super().send(call, stdin) if self._site.is_reachable(call.node) else self._errors[call.node]
        if not isinstance(result, CommandResult):
            return result
        if result.exit == TIMED_OUT and call.node in self._site.state.hung_pmxcfs:
            return ssh_failure(messages.COMMAND_TIMEOUT, call.node, command=call.argv[0], limit=call.timeout_s)
        return replace(result, key=_BOT_KEY)


class _Bmcs(FakeBmcs):
    """BMCs on a network of their own, which no split affects."""

    def __init__(self, site):
        super().__init__({})
        self._site = site
        self.faults = {}  # by node; reported only while it has power
        self._bound = {node: replace(bmc_of(node), identity=f"uuid:{hardware_id(node).uuid}") for node in site.nodes}

    @property
    def configured(self):
        return self._bound

    def power(self, node, _bmc):
        return super().power(node, bmc_of(node))

    def _state(self, node, what):
        if node in self._site.failed_bmcs:
            return TIMEOUT
        if what == bmc.BmcState.DETAILS and node in self.faults and self._site.state.has_power(node):
            return bmc.BmcState(bmc.Power.ON, self.faults[node], ())
        return bmc.BmcState(bmc.Power.ON if self._site.state.has_power(node) else bmc.Power.OFF)
