"""Where each guest has really been, and how much of that the bot had a chance to learn."""

import re

from bot.demo.cluster.output.files import guests


def homes_seen_from(state, node):
    return {vmid: home for vmid, home, _, _ in guests(state, node)}


def moves_by_ha(state):
    """Return the time, VMID and target of each migration that HA has started by itself."""
    moves = {move for node in state.layout.nodes for move in state.pve_of(node).ha.own_moves}
    return {(at_s, int(sid.partition(":")[2]), target) for at_s, sid, target in moves}


def snapshots_of(state):
    """Return the VMID, name and time of each snapshot in the newest copy of /etc/pve."""
    pve = max(map(state.pve_of, state.layout.nodes), key=lambda pve: pve.revision)
    return {(snapshot.vmid, snapshot.name, snapshot.taken_s) for snapshot in pve.snapshots}


class History:
    """Follows the simulator's state, never the bot's record.

    Attributes:
        homes: Each guest's node, according to the latest quorate partition.
        unseen_recoveries: The VMID and former node of each recovery by HA or by hand that no node has shown the bot.
        unseen_forced: The nodes whose quorum was forced at the console, and which the bot has not reached since.
    """

    def __init__(self, site):
        self.site = site
        self.homes = homes_seen_from(site.state, site.nodes[0])
        self.unseen_recoveries = set()
        self.unseen_forced = set()
        self._ha_log = set()
        self._writes = {}  # what each guest must find on its disk

    def note_read(self):
        """Credit the bot with all that the reachable nodes know, whatever it asks them or stores."""
        state = self.site.state
        for node in filter(self.site.is_reachable, self.site.nodes):
            current = {vmid for vmid, _ in homes_seen_from(state, node).items() & self.homes.items()}
            self.unseen_recoveries = {entry for entry in self.unseen_recoveries if entry[0] not in current}
            self.unseen_forced -= set(state.members(node))

    def note_move_by_hand(self, vmid):
        """The administrator accepts the replica's age, as HA does."""
        self.unseen_recoveries.add((vmid, self.homes[vmid]))
        self._writes.pop(vmid, None)

    def follow_moves(self, state, member, approved_losses):
        """Adopt a quorate member's view. HA may fall back on a replica, and so may the guests in `approved_losses`.

        A guest that is gone can only return with the data of a backup.
        """
        recovered = set()
        log = set(state.pve_of(member).ha.recoveries)
        for _, message in log - self._ha_log:
            vmid, source = re.search(r":(\d+)' from fenced node '(\w+)'", message).groups()
            recovered.add(int(vmid))
            self.unseen_recoveries.add((int(vmid), source))
        self._ha_log |= log
        homes = homes_seen_from(state, member)
        moved = {vmid for vmid, _ in homes.items() - self.homes.items()}
        for vmid in recovered | (moved & approved_losses) | (self.homes.keys() - homes.keys()):
            self._writes.pop(vmid, None)
        self.homes = homes

    def follow_writes(self, state):
        """Return the VMID and node of each guest that runs on a disk without its earlier writes.

        The writes of a guest whose config was moved away do not count: whoever moved it has accepted the replica.
        """
        outdated = []
        for copy in state.disks.copies:
            if copy.node not in self.site.hosts_of(copy.vmid):
                continue
            if not copy.writes.issuperset(self._writes.get(copy.vmid, ())):
                outdated.append((copy.vmid, copy.node))
            if copy.node == self.homes.get(copy.vmid):
                self._writes[copy.vmid] = copy.writes
        return outdated

    def stranded_disks(self):
        """Return the VMID and node of each disk with unique writes whose guest has left, or can be taken from it."""
        state = self.site.state
        left = {(volume.vmid, volume.node) for volume in state.disks.left if volume.writes and volume.is_unique}
        return left | {
            (copy.vmid, copy.node)
            for copy in state.disks.copies
            if state.disks.has_unique_writes(copy.vmid, copy.node)
            and (self.homes.get(copy.vmid) != copy.node or not state.is_quorate(copy.node))
        }
