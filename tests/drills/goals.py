"""What must be true of the cluster when the result of a change says OK."""

from bot.actions.return_node.failback import GIVEN_UP_KEY, JOBS_KEY, MOVING_KEY
from bot.demo.cluster.handlers import ha
from bot.demo.cluster.handlers.processes import running_guests
from bot.demo.cluster.handlers.replication import replication_jobs
from tests.drills.history import homes_seen_from, moves_by_ha

_STALE_REPLICA = "guest.rollback-replica-stale"


def find_taken_over(site, plan):
    """Return the guests for which an earlier change no longer answers once this one has begun."""
    words = plan.line.split()
    if words[:2] == ["guest", "shutdown"] and "--force" in words and "--timeout" not in words:
        return {guest["vmid"] for guest in plan.preconditions.get("guest_list", [plan.preconditions])}
    if plan.action == "recover" or words[:2] in (["power", "off"], ["power", "cycle"]):
        node = words[1] if plan.action == "recover" else words[2]
        homes = homes_seen_from(site.state, plan.steps[0].guard_on or plan.steps[0].on)
        return {vmid for vmid, home in homes.items() if home == node}
    return set()


class Goals:
    """One method for each action. `before` has the hosts of each guest that ran when the request began."""

    def __init__(self, site, command, plan, before, up_at_last_step, began_s, taken_over):
        self.site = site
        self.state = site.state
        self.args = command.args
        self.plan = plan
        self.before = before
        self.up_at_last_step = up_at_last_step
        self.began_s = began_s
        self.taken_over = taken_over
        self.node = getattr(command.args, "node", None)
        self.members = next(iter(site.quorate_partitions()), ())

    def is_met(self):
        return getattr(self, f"_{self.plan.action}")()

    def _guests_still_run(self):
        return all(self.site.is_serving(vmid) for vmid, hosts in self.before.items() if self.node in hosts)

    def _expected(self):
        return bool(self.members)

    def _power(self):
        return not self.state.has_power(self.node) if self.plan.subcommand == "off" else self.site.is_up(self.node)

    def _recover(self):
        started = [int(step.argv[5]) for step in self.plan.steps if "start-recovered-guest" in step.argv]
        return all(map(self.site.is_serving, started))

    def _remove(self):
        return bool(self.members) and self.node not in self.state.member_conf(self.members[0]).names

    def _reset(self):
        return self.state.conf_of(self.node) is None

    def _join(self):
        return self.node in self.members

    def _evacuate(self):
        kept = self.args.keep.ids if self.args.keep else ()
        return running_guests(self.state, self.node) <= set(kept) and self._guests_still_run()

    def _maintenance(self):
        is_in = self.node in self.state.pve_of(self.plan.steps[-1].on).ha.asked
        return is_in == (self.plan.subcommand == "enter") and self._guests_still_run()

    def _reboot(self):
        is_standalone = self.site.is_up(self.node) and self.state.conf_of(self.node) is None
        return (is_standalone or self.node in self.members) and self._guests_still_run()

    _update = _reboot

    def _poweroff(self):
        nodes = {step.on for step in self.plan.steps if step.until_silent}
        return not any(map(self.state.has_power, nodes))

    def _return(self):
        if self.node is None:
            return bool(self.members)
        is_back = self.node in self.members and all(map(self.site.is_serving, self.before))
        return is_back and (JOBS_KEY not in self.plan.preconditions or self._has_failed_back())

    def _has_failed_back(self):
        homes = homes_seen_from(self.state, self.node)
        synced = {(sync.job, sync.source, sync.target) for sync in self.state.disks.syncs}
        for job in replication_jobs(self.state, self.node):
            is_away = homes.get(job.guest, self.node) != self.node
            is_given_up = job.guest in self.plan.preconditions.get(GIVEN_UP_KEY, ())
            if is_away and not is_given_up and self.state.disks.has_unique_writes(job.guest, self.node):
                return False
            has_synced = job.is_enabled and (job.id, homes.get(job.guest), job.target) in synced
            if job.id in self.plan.preconditions[JOBS_KEY] and not has_synced:
                return False
        if self.args.no_migrate:
            moved = {vmid for vmid, hosts in self.before.items() if self.site.hosts_of(vmid) != hosts}
            return moved <= {vmid for _, vmid, _ in moves_by_ha(self.state)}  # the oracle judges those
        return all(homes[vmid] == self.node for vmid in self.plan.preconditions[MOVING_KEY])

    def _guest(self):
        guests = self.plan.preconditions.get("guest_list", [self.plan.preconditions])
        is_done = getattr(self, f"_guest_{self.plan.subcommand}")
        return all(is_done(guest["vmid"], guest) for guest in guests if guest["vmid"] not in self.taken_over)

    def _guest_start(self, vmid, _planned):
        return self.site.is_serving(vmid)

    def _guest_resume(self, vmid, _planned):
        return self.site.is_serving(vmid) and vmid not in dict(self.state.paused_guests)

    def _guest_thaw(self, vmid, _planned):
        return vmid not in self.state.unthawed_guests

    def _guest_reboot(self, vmid, _planned):
        return self.site.is_serving(vmid) and vmid not in self.state.hung_guests

    def _guest_shutdown(self, vmid, planned):
        """HA must not be about to start it again."""
        node = planned["guest_node"]
        states = {state for sid, (_, state) in ha.services(self.state, node).items() if sid.endswith(f":{vmid}")}
        ha_agrees = states <= {"stopped", "disabled"} or self.state.pve_of(node).ha.disarm == "ignore"
        return not self.site.hosts_of(vmid) and ha_agrees

    def _guest_migrate(self, vmid, planned):
        """A guest whose config was taken from under it does not run on its own node, and migrates offline."""
        target = self.node or planned.get("target")
        return self.site.hosts_of(vmid) == [target] or planned["guest_node"] not in self.before.get(vmid, ())

    def _guest_unlock(self, vmid, planned):
        """A button offers this after a backup has lost its node."""
        return vmid not in dict(self.state.pve_of(planned["guest_node"]).locks)

    def _find_snapshot(self, vmid, planned):
        snapshots = self.state.pve_of(planned["guest_node"]).snapshots
        return next((each for each in snapshots if (each.vmid, each.name) == (vmid, planned["snapshot"])), None)

    def _guest_snapshot(self, vmid, planned):
        snapshot = self._find_snapshot(vmid, planned)
        return snapshot is not None and snapshot.taken_s >= self.began_s

    def _guest_delsnapshot(self, vmid, planned):
        """A plan lists a guest once for each snapshot, and must not drop one that was typed and still exists."""
        typed = {choice.name for choice in self.args.snapshot.choices if choice.guest in {None, str(vmid)}}
        left = {each.name for each in self.state.pve_of(planned["guest_node"]).snapshots if each.vmid == vmid}
        return left.isdisjoint({planned["snapshot"], *typed})

    def _guest_rollback(self, vmid, planned):
        """A guest that ran runs again, and each replica is rolled back too unless the card said otherwise."""
        snapshot = self._find_snapshot(vmid, planned)
        if snapshot is None or not snapshot.is_parent or snapshot.taken_s != planned["snapshot_time"]:
            return False
        if vmid in self.before and not self.site.is_serving(vmid):
            return False
        stale = " ".join(finding.text.render("en") for finding in self.plan.findings if finding.code == _STALE_REPLICA)
        synced = {sync.job for sync in self.state.disks.syncs if sync.at_s >= self.began_s}
        jobs = [job.id for job in replication_jobs(self.state, planned["guest_node"]) if job.guest == vmid]
        return all(job in synced or job in stale for job in jobs)

    def _guest_backup(self, vmid, _planned):
        return any(vmid in task.finished and task.started_s >= self.began_s for task in self.state.backup_tasks)

    def _guest_restore(self, vmid, planned):
        """The guest is complete, stopped and from an intact backup. Under its own VMID, it has its network."""
        node = planned["guest_node"]
        homes = homes_seen_from(self.state, node)
        guest = self.state.layout.guest(vmid)
        if homes.get(vmid) != node or guest.is_empty or vmid in dict(self.state.pve_of(node).locks):
            return False
        is_intact = guest.archive not in self.state.disks.damaged_archives
        is_wanted = guest.archive == planned["restore_backup"] and str(guest.source_id) == self.plan.line.split()[2]
        lacks_network = guest.source_id == vmid and any("link_down=1" in line for line in guest.config)
        return is_intact and is_wanted and not lacks_network and not self.site.hosts_of(vmid)

    def _ha(self):
        node = self.plan.steps[-1].on
        if self.plan.subcommand in {"arm", "disarm"}:
            return bool(self.state.pve_of(node).ha.disarm) == (self.plan.subcommand == "disarm")
        vmid = self.args.sid.rpartition(":")[2]
        is_managed = any(sid.endswith(vmid) for sid in ha.services(self.state, node))
        if self.plan.subcommand == "remove" or self.args.state == "ignored":
            return not is_managed
        if self.args.state is None:
            return is_managed
        return is_managed and self.site.is_serving(int(vmid)) == (self.args.state == "started")

    def _replication(self):
        jobs = [job for job in replication_jobs(self.state, self.plan.steps[-1].on) if job.id in self.args.jobs.ids]
        return all(job.is_enabled == (self.plan.subcommand == "enable") for job in jobs)

    def _corosync(self):
        if self.node is None:
            return bool(self.members)
        if self.plan.subcommand == "restore":
            return self.node in self.members and self.node not in self.state.lost_certificates
        return self.state.has_corosync(self.node) == (self.plan.subcommand != "stop")

    def _links(self):
        return bool(self.members)

    def _daemon(self):
        words = {word for step in self.plan.steps for command in step.key_commands for word in command.split()}
        is_stopped = any((self.node, unit) in self.state.stopped for unit in words)
        hangs = "pve-cluster" in words and self.node in self.state.hung_pmxcfs
        return self.site.is_up(self.node) and not is_stopped and not hangs

    def _run(self):
        """The result claims only that the command's check succeeded, which a later failure does not disprove."""
        return self.node in self.up_at_last_step and (self.node, "chrony") not in self.state.stopped

    def _qdevice(self):
        node = self.plan.steps[-1].on
        if self.plan.subcommand == "remove":
            return not self.state.member_conf(node).has_qdevice
        return self.state.has_daemon(node) and self.state.qdevice_worth(node) > 0
