"""What a change must not cost a guest: the room for its disks, a scheduled backup, its power or its next start."""

from bot.demo.cluster.model.reboot import RebootPhase
from tests.drills.statements import accepts

_NODE_SHUTDOWNS = {"reboot", "update", "poweroff"}


class SideEffects:
    """Compares each state of the simulator with the one before. Every `find_` method returns a harm's details."""

    def __init__(self, site):
        self._site = site
        self.adopt()

    def adopt(self):
        site = self._site
        self._state = site.state
        self._hosts = {vmid: site.hosts_of(vmid) for vmid in self._state.layout.all_guests if self._is_fragile(vmid)}
        self._boots = dict(site.cluster.boot_ids)

    def _is_fragile(self, vmid):
        state = self._state
        return vmid in state.hung_guests or state.layout.guest(vmid).volume in state.missing_volumes

    def find_damage(self):
        """Return the node and the victim of each write that has filled a pool, or has met a full one."""
        before = self._state
        state = self._site.state
        damage = [(node, f"guest {vmid}") for vmid, node in state.damaged_disks[len(before.damaged_disks) :]]
        damage += [(node, "its pool") for node in state.full_pools - before.full_pools]
        lost = state.missing_volumes - before.missing_volumes
        return damage + [(node, volume) for volume in lost for node in state.full_pools]

    def find_displacing_backups(self):
        """The simulator prunes nothing. A job's retention counts each backup that is not protected."""
        state = self._site.state
        if "prune-backups" not in dict(state.layout.files)["jobs.cfg"]:
            return []
        return [
            vmid for task in state.backup_tasks if not (task.is_protected or task.fails_thaw) for vmid in task.finished
        ]

    def find_power_cuts(self, plan):
        """A hung guest ignores a shutdown, so only a power cut ends its process."""
        if "--force" in plan.line.split() or plan.subcommand == "rollback" or accepts(plan, "broken-node"):
            return []
        state = self._site.state
        going_down = {node for node, reboot in state.reboots if reboot.phase is RebootPhase.ARMED}
        cuts = []
        for vmid in self._state.hung_guests:
            # The simulated HA also stops a hung container, which the real one never kills.
            is_left_to_ha = state.layout.guest(vmid).kind == "lxc" and plan.action != "guest"
            has_stopped = self._has_stopped(vmid) or vmid not in state.hung_guests
            if (has_stopped and not is_left_to_ha) or going_down.intersection(self._site.hosts_of(vmid)):
                cuts.append(vmid)
        return cuts

    def find_last_shutdowns(self, plan, lost_volumes):
        """Return the guests that a restart has stopped although their volume was among the `lost_volumes`."""
        restarts = plan.action in _NODE_SHUTDOWNS or (plan.action, plan.subcommand) == ("guest", "reboot")
        if not restarts or accepts(plan, "no-start"):
            return []
        layout = self._state.layout
        return [vmid for vmid in self._hosts if layout.guest(vmid).volume in lost_volumes and self._has_stopped(vmid)]

    def _has_stopped(self, vmid):
        """Leave out a guest that went down with its node."""
        site = self._site
        hosts = self._hosts[vmid]
        has_node_survived = all(site.is_up(node) and site.cluster.boot_ids[node] == self._boots[node] for node in hosts)
        return bool(hosts) and has_node_survived and not site.hosts_of(vmid)
