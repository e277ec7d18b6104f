"""What `init` promises of a routine change: it harms no guest, disk or snapshot, even through HA."""

from tests.drills.history import moves_by_ha, snapshots_of

_AFTERMATH_S = 300
_TICK_S = 20


class RoutinePromise:
    """Compares what follows a request with what would have followed without it, such as a failback that was due."""

    def __init__(self, site):
        self._site = site
        self._without_request = site.fork()
        self._before = site.state
        self._hosts = {vmid: site.hosts_of(vmid) for vmid in site.state.layout.all_guests}
        self._serving = set(filter(site.is_serving, self._hosts))

    def find_breaches(self):
        """Return the kind and VMID of each harm that the request has caused or will cause, the worst first."""
        until_us = self._site.clock() + _AFTERMATH_S * 1_000_000
        anyway = self._harms_until(self._without_request, until_us)
        harms = self._harms_until(self._site.fork(), until_us) - anyway
        return sorted(harms, key=lambda harm: (harm[0] != "overwrites", harm))

    def _harms_until(self, site, until_us):
        harms = set(self._harms(site))
        while site.clock() < until_us:
            site.clock.advance(_TICK_S)
            harms.update(self._harms(site))
        return harms

    def _harms(self, site):
        state = site.state
        for vmid, _, _ in state.disks.overwritten[len(self._before.disks.overwritten) :]:
            yield "overwrites", vmid
        for vmid, _, _ in snapshots_of(self._before) - snapshots_of(state):
            yield "deletes a snapshot of", vmid
        moved_by_ha = {vmid for _, vmid, _ in moves_by_ha(state) - moves_by_ha(self._before)}
        for vmid, earlier_hosts in self._hosts.items():
            hosts = site.hosts_of(vmid)
            if len(hosts) > 1:
                yield "duplicates", vmid
            is_restarted = self._count_reboots(state, vmid) != self._count_reboots(self._before, vmid)
            if vmid not in self._serving:
                if is_restarted:
                    yield "overwrites", vmid  # the simulator counts that for a stopped guest only in a rollback
                continue
            if not site.is_serving(vmid):
                yield "stops", vmid
            elif state.layout.guest(vmid).kind == "lxc" and (hosts != earlier_hosts or vmid in moved_by_ha):
                yield "restarts", vmid  # a container cannot migrate live
            elif is_restarted:
                yield "restarts", vmid

    def _count_reboots(self, state, vmid):
        return max(dict(state.pve_of(node).reboots).get(vmid, 0) for node in self._site.nodes)
