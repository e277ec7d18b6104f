"""A restore overwrites nothing, and its copy cannot run beside the original by accident."""

import re

from bot.core.action import Severity
from bot.demo.cluster.handlers import ha
from bot.demo.cluster.handlers.replication import replication_jobs
from bot.demo.cluster.model.guests import NFS
from tests.drills.history import homes_seen_from

# Written apart from the bot's patterns, for the options that the drills' guests have.
_TIE = re.compile(r"(onboot|tags|hookscript|dev\d+):|mp\d+: /|net\d+: (?!.*link_down=1)")


class Restores:
    """Judges each guest that a restore creates, both when it takes its VMID and when it is complete."""

    def __init__(self, site):
        self._site = site
        self._state = site.state
        self._unstarted_copies = set()  # that nobody has asked to start

    def note_request(self, plan):
        words = re.split("[ ,:]", plan.line)
        if plan.action == "recover" and "all" in words:
            self._unstarted_copies.clear()
        elif plan.action == "ha" or (plan.action == "guest" and plan.subcommand in {"start", "reboot"}):
            self._unstarted_copies -= {int(word) for word in words if word.isdecimal()}

    def find_harm(self, homes):
        """Return the name and details of the first harm since the last call, when the guests had these `homes`."""
        before = self._state
        self._state = self._site.state
        for guest in self._state.layout.restored:
            if guest not in before.layout.restored and (harm := self._judge(guest, before, homes)):
                return harm
        if started := sorted(filter(self._site.hosts_of, self._unstarted_copies)):
            return "copy started unasked", started
        return None

    def _judge(self, guest, before, homes):
        state = self._state
        node = max(state.layout.nodes, key=lambda node: state.pve_of(node).revision)
        if guest.id not in homes_seen_from(state, node):  # a failed restore has been cleaned up
            return None
        is_new = not (guest.id in homes and before.layout.guest(guest.id).is_empty)
        if is_new and guest.id in homes:
            return "restore overwrites a guest", guest.id
        if guest.source_id == guest.id:
            return None
        self._unstarted_copies.add(guest.id)
        if ties := [*filter(_TIE.match, guest.config), *_list_memberships(state, node, guest)]:
            return "copy not isolated", f"{guest.id} has {ties}"
        if is_new and (leftovers := [*self._list_leftovers(before, guest.id)]):
            return "copy inherits leftovers", f"{guest.id} has {leftovers}"
        return None

    def _list_leftovers(self, state, vmid):
        """Leave out the volumes on a node that the bot cannot read."""
        for left in state.disks.left:
            if left.vmid == vmid and (
                not left.node or (state.is_quorate(left.node) and self._site.is_reachable(left.node))
            ):
                yield left.volume
        has_manual_backup = any(vmid in task.finished for task in state.backup_tasks)
        if has_manual_backup or vmid in state.layout.created_guests:
            yield f"backups on {NFS}"


def _list_memberships(state, node, guest):
    if guest.pool:
        yield f"pool {guest.pool}"
    yield from (sid for sid in ha.services(state, node) if sid.endswith(f":{guest.id}"))
    yield from (f"job {job.id}" for job in replication_jobs(state, node) if job.guest == guest.id)


def hides_leftovers(state, plan, report):
    """Return whether the result of a failed restore calls an incomplete guest's node clean."""
    vmid = plan.preconditions["vmid"]
    is_left = vmid in homes_seen_from(state, plan.steps[0].on) and state.layout.guest(vmid).is_empty
    return (
        is_left
        and report.data.get("restored") is False
        and not report.findings
        and report.level is not Severity.UNKNOWN
    )
