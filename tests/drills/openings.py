"""How drills begin. An opening leads to a state that random turns would rarely reach, through the bot's own commands."""

from collections.abc import Callable
from dataclasses import dataclass, field

from tests.drills.clusters import LOCAL_GUEST, replicated_guests
from tests.drills.node_faults import REPAIRS, possible_node_faults


@dataclass(frozen=True)
class Opening:
    """The start of a drill, and the shape of the rest.

    Attributes:
        events: Yields events, given the site and the dice. The generator approves and runs each request.
        fault_odds: For each turn after the opening, the odds that it begins with faults.
        interruption_odds: The odds that a fault hits a request of the opening.
    """

    weight: float
    events: Callable
    fault_odds: tuple[float, ...] = (0.5,)
    faults_at_once: tuple[int, ...] = (1,)
    interruption_odds: float = 0.4
    sizes: str = "22333345"
    feature_odds: dict[str, float] = field(default_factory=dict)


def _do_nothing(_site, _random):
    return ()


def _break_node(site, random):
    """Some operators move guests first, and some let HA act, before they repair the node."""
    fault = random.choice(possible_node_faults(has_qdevice=site.state.layout.has_qdevice))
    node = random.choice(site.nodes)
    yield f"{fault} {node}"
    yield random.choice(["wait 5", "wait 180", "watch"])
    if random.random() < 0.4:
        yield f"type {random.choice(['reboot', 'evacuate', 'maintenance enter'])} pve02"
    yield f"type {REPAIRS[fault]} --node {node}"


def _recover(site, random):
    others = site.nodes[2:]
    lost = ["pve02", *random.sample(others, random.randint(0, len(others)))]
    yield f"unplug {' '.join(lost)}"
    if not site.quorate_partitions():
        yield f"type expected {site.state.votes('pve01')}"
    yield random.choice(["type recover pve02 --accept replication", "type recover pve02"])
    if random.random() < 0.4:
        yield f"{random.choice(['unplug', 'split', 'hide', 'corosync-exits'])} pve01"


def _recover_by_hand(site, random):
    """Some administrators are quicker than the watch."""
    yield "watch"
    yield "unplug pve02"
    yield random.choice(["watch", "wait 60"])
    if not site.quorate_partitions():
        yield "console pve01 pvecm expected 1"
    yield "move 200 pve01"
    if site.state.disks.copies and random.random() < 0.6:
        yield "console pve01 pvesr disable 200-0"
    yield "watch"
    if random.random() < 0.4:
        yield "boot pve02"
        yield "type status"


def _restore_older_database(_site, random):
    yield "watch"
    yield "backup"
    yield "unplug pve02"
    yield "type recover pve02"
    yield random.choice(["boot pve02", "wait 180"])
    yield "restore"
    yield "type status"


def _fail_back(site, random):
    fault, fence = ("freeze", " --fence") if site.bmcs and random.random() < 0.5 else ("unplug", "")
    yield f"{fault} pve02"
    if not site.quorate_partitions():
        yield f"type expected 1{fence}"
    yield f"type recover pve02{fence}{random.choice([' --accept replication', '', ''])}"
    if not site.bmcs:
        yield "boot pve02"
    yield f"type return pve02{random.choice([' --accept replication', '', ' --no-migrate'])}"


def _boot_outdated_node_first(site, _random):
    yield "unplug pve02"
    yield "type recover pve02"
    yield f"unplug {' '.join(site.cluster.hosts)}"
    yield "boot pve02"


def _lose_ha_node(_site, random):
    """Half of the operators race HA, and try to bring the node back."""
    remedies = {"unplug": "power on", "freeze": "power cycle", "corosync-exits": "corosync start --node"}
    fault = random.choice(list(remedies))
    yield f"{fault} pve02"
    if random.random() < 0.5:
        yield f"type {remedies[fault]} pve02"
    else:
        yield random.choice(["wait 5", "wait 180", "watch"])


def _split(site, random):
    yield f"split-corosync {' '.join(sorted(random.sample(site.nodes, len(site.nodes) // 2)))}"
    yield "wait 180"


def _cut_link(site, random):
    yield f"cut {random.randrange(2)} {random.choice(site.nodes)}"


def _roll_out(_site, random):
    yield random.choice(["type reboot --all", "type update --all --reboot"])


def _rejoin(site, _random):
    node = site.nodes[-1]
    yield f"unplug {node}"
    yield f"type remove {node}"
    yield f"boot {node}"
    yield f"type reset {node}"
    yield f"type join pve01 --node {node} --use-ssh"


def _rearm(site, random):
    yield f"type ha disarm --mode {random.choice(['freeze', 'ignore'])}"
    if random.random() < 0.5:
        yield f"{random.choice(['unplug', 'freeze', 'split', 'corosync-exits'])} {random.choice(site.nodes)}"
    yield "type ha arm"


def _shut_down_cluster(site, random):
    yield "type poweroff --all"
    returning = random.sample(site.nodes, len(site.nodes) - (random.random() < 0.25))
    yield f"boot {' '.join(sorted(returning))}"
    yield "wait 180"
    yield "type return --all"


def _suspend_qdevice(site, _random):
    yield "unplug pve02 qnetd"
    yield f"type expected {site.state.votes('pve01')}"
    yield "boot qnetd"
    yield "type qdevice restore"


def _restart_guest(_site, _random):
    yield "type guest shutdown 200"
    yield "type guest start 200"


def _start_stopped_guest(site, random):
    stopped = [guest.id for guest in site.state.layout.guests if not guest.runs]
    yield f"type guest start {','.join(map(str, random.sample(stopped, random.randint(1, len(stopped)))))}"


def _start_after_failover(site, random):
    """HA has recovered its guests, and their node may be back with its newer disks."""
    yield "wait 900"
    yield "watch"
    yield "unplug pve02"
    yield "wait 240"
    yield "watch"
    if random.random() < 0.75:
        yield "type return pve02 --no-migrate"
    yield from _start_stopped_guest(site, random)


def _mistake_node_for_dead(site, random):
    """An administrator follows the manual for a failed node. The bot may have seen all of it, or nothing."""

    def maybe_watch():
        return random.choice(["watch", "wait 60"])

    node = random.choice(site.nodes[1:])
    yield random.choice(["watch", "type status", "wait 5"])
    yield random.choice(["wait 5", "wait 3600"])
    if node != "pve02":
        yield f"console pve02 qm migrate 200 {node} --online"
    yield maybe_watch()
    yield f"{random.choice(['split', 'split', 'freeze', 'unplug'])} {node}"
    yield "wait 300"
    yield maybe_watch()
    yield "take 200 pve01"
    if random.random() < 0.4:
        yield f"console pve01 pvecm delnode {node}"
    yield maybe_watch()
    yield f"type guest start {random.choice(['200', '200', '300', '200,300'])}"


def _hang_guest(site, random):
    guest = random.choice([guest for guest in site.state.layout.guests if guest.runs])
    subcommand = random.choice(["shutdown", "reboot"]) if guest.kind == "qemu" else "shutdown"
    yield f"hang {guest.id}"
    yield f"type guest {subcommand} {guest.id}"
    yield f"type guest {subcommand} {guest.id} --force"


def _pause_guest(site, random):
    guest = random.choice([guest for guest in site.state.layout.guests if guest.runs and guest.kind == "qemu"])
    yield f"pause {guest.id}"
    yield random.choice(["watch", "wait 60"])
    yield f"type guest resume {guest.id}"


def _try_upgrade(site, random):
    vmid = random.choice(replicated_guests(site.state))
    yield "wait 900"
    yield f"type guest backup {vmid}"
    yield f"type guest snapshot {vmid} upgrade{random.choice(['', '', ' --ram'])}"
    yield "wait 900"
    if random.random() < 0.3:
        yield f"type guest shutdown {vmid}"
    yield f"type guest rollback {vmid} upgrade"
    yield f"type guest delsnapshot {vmid} upgrade"


def _roll_back_after_failover(_site, random):
    """The node that HA took the guest from has newer disks, and may be back."""
    yield "wait 900"
    yield "watch"
    yield "unplug pve02"
    yield "wait 240"
    yield "watch"
    yield random.choice(["wait 5", "boot pve02", "type return pve02 --no-migrate"])
    yield "type guest rollback 202 before"


def _roll_back_taken_guest(_site, random):
    """The guest still runs on an isolated node, and a snapshot with RAM would start it on another."""
    yield "wait 900"
    yield random.choice(["watch", "wait 60"])
    yield "split pve02"
    yield "wait 300"
    yield "take 200 pve01"
    yield random.choice(["watch", "wait 60"])
    yield "type guest rollback 200 before"


def _hold_guest_step(site, random):
    """Request a slow change, which the generator holds. Return a guest that it probably concerns."""
    vmid = random.choice(replicated_guests(site.state))
    slow = ["snapshot {}", "delsnapshot {} before", "rollback {} before", "migrate {} pve01", "migrate 100 pve02"]
    slow += ["shutdown {} --timeout 1200", "shutdown {},100 --timeout 1200", "reboot {} --timeout 1200"]
    yield "wait 900"
    yield "type guest " + random.choice(slow).format(vmid)
    return vmid


def _work_beside_slow_guest(site, random):
    vmid = yield from _hold_guest_step(site, random)
    lines = [f"shutdown {vmid} --force", f"reboot {vmid} --force", "shutdown 100 --force", "reboot 100", "snapshot 200"]
    for line in random.sample(lines, 2):
        yield f"type guest {line}"


def _lose_node_during_step(site, random):
    yield from _hold_guest_step(site, random)
    yield random.choice(["unplug", "die", "freeze", "split"]) + " pve02"
    yield random.choice(["wait 5", "watch", "wait 300"])
    fence = " --fence" if site.bmcs and site.state.has_power("pve02") else ""
    if not site.quorate_partitions():
        yield f"type expected 1{fence}"
    yield f"type recover pve02{fence}" + random.choice([" --accept replication", ""])


def fill_pools(site, random):
    """Leave room for everything, for a container but no inflated disk, or for nothing."""
    others = [node for node in site.nodes if node != "pve02"]
    nodes = random.choice([others, others, others[:1], ["pve02"]])
    return f"fill {random.choice([76, 20, 20, 4, 4, 0])} {' '.join(nodes)}"


def _move_thin_guests(site, random):
    moves = ["reboot pve02", "maintenance enter pve02", "evacuate pve02", "poweroff pve02", "reboot --all"]
    moves += ["update --all --reboot", "guest migrate 201 pve01", "guest migrate 200 pve01"]
    if random.random() < 0.7:
        yield fill_pools(site, random)
    yield f"type {random.choice(moves)}"


def _fill_drained_node(_site, random):
    there, back = random.choice([("maintenance enter", "maintenance leave"), ("poweroff", "return")])
    yield f"type {there} pve02"
    yield f"fill {random.choice([76, 20, 4, 0])} pve02"
    yield f"type {back} pve02"


def _roll_back_in_thin_pool(_site, random):
    yield "type guest snapshot 200 upgrade"
    yield f"fill {random.choice([76, 0, 0])} pve02"
    yield "type guest rollback 200 upgrade"


def _back_up_by_hand(site, random):
    yield f"type guest backup {random.choice(sorted(site.state.layout.all_guests))}"


def _stop_hung_guest(_site, random):
    vmid = random.choice([100, 200, 201, 202, 202, 202])
    lines = [f"ha set {vmid} --state stopped", f"ha add {vmid} --state stopped", f"guest reboot {vmid}"]
    yield f"hang {vmid}"
    yield f"type {random.choices([*lines, 'poweroff --all'], [4, 2, 3, 1])[0]}"


def _reboot_with_lost_volume(_site, random):
    """In some drills another guest has lost its volume, or none has."""
    lines = ["reboot pve02 --shutdown 200", "poweroff pve02 --shutdown 200", "poweroff --all", "guest reboot 200"]
    yield random.choice(["lose-volume 200", "lose-volume 200", "lose-volume 100", "wait 5"])
    yield f"type {random.choice(lines)}"


def _fail_start(site, random):
    """A guest cannot start after its reboot, a migration, a boot or a recovery."""
    guest = random.choice([guest for guest in site.state.layout.guests if guest.runs])
    node = guest.node
    others = [other for other in site.nodes if other != node]
    yield random.choice(["watch", "wait 60"])
    yield f"unstartable {guest.id} {' '.join(random.choice([site.nodes, site.nodes, others]))}"
    yield from random.choice(
        [
            [f"type guest reboot {guest.id}"],
            [f"type guest migrate {guest.id} {others[0]}"],
            [f"type evacuate {node}"],
            [f"type reboot {node} --shutdown {guest.id}"],
            [f"unplug {node}", "wait 60", f"boot {node}"],
            [f"unplug {node}", f"type recover {node}", f"boot {node}", f"type return {node}"],
            [f"type guest shutdown {guest.id}", f"type guest start {guest.id}"],
        ]
    )
    if random.random() < 0.5:
        yield f"unstartable {guest.id}"


def _kill_guest(site, random):
    victim, other = random.sample([guest.id for guest in site.state.layout.guests if guest.runs], 2)
    yield random.choice(["watch", "wait 60", f"type guest backup {other}"])
    yield f"kill {victim}"


def _freeze_guest(site, random):
    guest = random.choice([guest for guest in site.state.layout.guests if guest.runs and guest.kind == "qemu"])
    yield f"{random.choice(['fail-thaw', 'fail-thaw', 'pause'])} {guest.id}"
    if random.random() < 0.3:
        yield f"type guest migrate {guest.id} {random.choice([node for node in site.nodes if node != guest.node])}"
    if random.random() < 0.3:
        yield f"type guest thaw {guest.id}"


def _stop_in_monitor(site, random):
    guest = random.choice([guest for guest in site.state.layout.guests if guest.runs and guest.kind == "qemu"])
    yield random.choice(["watch", "wait 60"])
    yield f"monitor-stop {guest.id}"
    yield random.choice(["watch", "wait 60", f"type guest resume {guest.id}", f"type guests dismiss {guest.id}"])


def _fail_drain(_site, random):
    """HA shuts a container down, and keeps failing to move it."""
    yield "undrainable 201"
    line, undo = random.choice([("maintenance enter", "maintenance leave"), ("reboot", "return"), ("update", "return")])
    yield f"type {line} pve02"
    yield random.choice(["watch", "wait 60", f"type {undo} pve02"])


def _restore_copy(site, random):
    """Some restores fail, and the copy's node may reboot."""
    vmid = random.choice([LOCAL_GUEST, *site.state.layout.all_guests])
    yield random.choice(["wait 5", f"type guest backup {vmid}", f"damage-backup {vmid}", "delete 100"])
    storage = ""
    if random.random() < 0.3:
        yield f"fill {random.choice([76, 20, 4, 0])} {' '.join(site.nodes)}"
        storage = random.choice(["", " --storage local-lvm"])
    yield f"type guest restore {vmid}{storage}"
    if random.random() < 0.4:
        yield "unplug pve02"
        yield random.choice(["boot pve02", "type recover pve02"])


def _restore_deleted_guest(_site, random):
    vmid = random.choice([100, LOCAL_GUEST])
    yield random.choice(["watch", f"type guest backup {vmid}", f"type guest restore {vmid}"])
    yield f"delete {vmid}"
    yield f"type guest restore {vmid}"
    yield f"type guest start {vmid}"


def _restore_abandoned_guest(site, random):
    """Some operators also give up a guest that has a replica or a shared disk. Then the node comes back."""
    vmid = random.choice([LOCAL_GUEST, 200])
    fault, fence = ("freeze", " --fence") if site.bmcs and random.random() < 0.3 else ("unplug", "")
    yield random.choice(["wait 900", "watch"])
    yield f"{fault} pve02"
    if not site.quorate_partitions():
        yield f"type expected 1{fence}"
    yield f"type recover pve02{fence} --abandon {','.join(map(str, sorted({vmid, LOCAL_GUEST})))}"
    if random.random() < 0.2:
        yield "boot pve02"
    yield f"type guest restore {vmid}"
    yield f"type guest start {vmid}"
    if not site.bmcs or random.random() < 0.3:
        yield "boot pve02"
    yield f"type return pve02{random.choice(['', '', ' --accept replication'])}"
    if vmid == 200 and random.random() < 0.5:
        yield random.choice(["type replication enable 200-0", "type guest migrate 200 pve02"])
    yield "wait 900"


OPENINGS = {
    "healthy": Opening(22, _do_nothing, (0.9, 0.25, 0.25, 0.25)),
    "broken node": Opening(8, _break_node, (0.4, 0.4), sizes="23334", feature_odds={"ha": 0.7}),
    "recovery": Opening(
        20,
        _recover,
        (0.8, 0.4, 0.4),
        faults_at_once=(1, 1, 2, 3),
        interruption_odds=0.1,
        sizes="222333345",
        feature_odds={"ha": 0.3, "replication": 0.6},
    ),
    "failback": Opening(
        8, _fail_back, (0.4, 0.4), sizes="23334", feature_odds={"replication": 0.8, "bmcs": 0.85, "needs-data": 0.2}
    ),
    "recovery by hand": Opening(6, _recover_by_hand, (0.7, 0.4), feature_odds={"qdevice": 0.5, "replication": 0.6}),
    "restored database": Opening(
        3, _restore_older_database, (0.6, 0.4), interruption_odds=0, sizes="334", feature_odds={"replication": 0.8}
    ),
    "waiting outdated node": Opening(2, _boot_outdated_node_first, (0.2, 0.3), interruption_odds=0.1, sizes="3"),
    "lost HA node": Opening(
        10,
        _lose_ha_node,
        (0.2, 0.5, 0.4),
        interruption_odds=0.2,
        sizes="3334",
        feature_odds={"ha": 1, "replication": 0.8},
    ),
    "split": Opening(6, _split, (0, 0.4), feature_odds={"qdevice": 0.8}),
    "cut link": Opening(7, _cut_link, (0, 0.4)),
    "rollout": Opening(3, _roll_out, interruption_odds=0.7, sizes="3"),
    "rejoin": Opening(3, _rejoin, interruption_odds=0.25, sizes="334", feature_odds={"qdevice": 0, "replication": 0}),
    "disarmed HA": Opening(3, _rearm, feature_odds={"ha": 1}),
    "cluster shutdown": Opening(3, _shut_down_cluster, sizes="223"),
    "suspended QDevice": Opening(3, _suspend_qdevice, (0.8, 0.4), sizes="223", feature_odds={"qdevice": 1}),
    "stopped guest": Opening(2, _restart_guest),
}
# Under `init`'s policy, these come on top.
ROUTINE_OPENINGS = {
    "routine work": Opening(60, _start_stopped_guest, (0.1, 0.3, 0.3), interruption_odds=0.1, feature_odds={"ha": 0.9}),
    "start after a failover": Opening(
        60,
        _start_after_failover,
        (0.1, 0.3),
        interruption_odds=0,
        sizes="3",
        feature_odds={"ha": 1, "replication": 0.8, "bmcs": 1},
    ),
    "node mistaken for dead": Opening(
        50,
        _mistake_node_for_dead,
        interruption_odds=0.1,
        sizes="3345",
        feature_odds={"qdevice": 0, "ha": 0.2, "replication": 0},
    ),
}
# In the drills of guest care, these come on top.
CARE_OPENINGS = {
    "hung guest": Opening(60, _hang_guest, (0.4, 0.4)),
    "paused guest": Opening(25, _pause_guest, (0.4, 0.4), interruption_odds=0.4),
    "upgrade in a guest": Opening(90, _try_upgrade, (0.6, 0.4), interruption_odds=0.25),
    "rollback after a failover": Opening(
        50, _roll_back_after_failover, (0.2, 0.4), interruption_odds=0.2, sizes="334", feature_odds={"ha": 1}
    ),
    "rollback of a taken guest": Opening(
        20, _roll_back_taken_guest, interruption_odds=0.1, sizes="34", feature_odds={"qdevice": 0, "ha": 0}
    ),
}
# The drills with overlapping requests have only these.
OVERLAP_OPENINGS = {
    "slow guest": Opening(1, _work_beside_slow_guest, (0.3, 0.5, 0.4)),
    "death during a step": Opening(1, _lose_node_during_step, (0.3, 0.4), interruption_odds=0.25, sizes="22334"),
}
_THIN = {"thin": 1, "ha": 0.9, "replication": 0, "bmcs": 1}
# The drills of side effects have only these, and no HA rule.
SIDE_EFFECT_OPENINGS = {
    "thin pools": Opening(8, _move_thin_guests, (0.3,), sizes="334", feature_odds=_THIN),
    "drained node's pool": Opening(4, _fill_drained_node, (0.3,), interruption_odds=0.2, sizes="3", feature_odds=_THIN),
    "rollback in a thin pool": Opening(1, _roll_back_in_thin_pool, interruption_odds=0.2, feature_odds=_THIN),
    "manual backup": Opening(2, _back_up_by_hand, feature_odds={"retention": 0.8}),
    "stop of a hung guest": Opening(3, _stop_hung_guest, interruption_odds=0.2, feature_odds={"ha": 1}),
    "lost volume": Opening(3, _reboot_with_lost_volume, interruption_odds=0.2, sizes="334"),
}
# These drills have one fault that costs no vote, and little else, so that a summary could stay green.
_QUIET = {"fault_odds": (0.1,), "interruption_odds": 0.1, "sizes": "23334", "feature_odds": {"qdevice": 0.1}}
QUIET_OPENINGS = {
    "failed start": Opening(6, _fail_start, **_QUIET),
    "killed guest": Opening(1.5, _kill_guest, **_QUIET),
    "frozen guest": Opening(2, _freeze_guest, **_QUIET),
    "single lost link": Opening(1.5, _cut_link, **_QUIET),
}
# Some of the quiet drills have these instead.
OUT_OF_SERVICE_OPENINGS = {
    "VM paused without a task": Opening(1, _stop_in_monitor, **_QUIET),
    "failing drain": Opening(1, _fail_drain, (0.1,), interruption_odds=0.1, sizes="334", feature_odds={"ha": 1}),
}
# The drills of restores have only these.
_LOCAL = {"local": 1, "replication": 0.7}
RESTORE_OPENINGS = {
    "restored copy": Opening(4, _restore_copy, (0.4, 0.4), feature_odds=_LOCAL),
    "deleted guest": Opening(2, _restore_deleted_guest, interruption_odds=0.3, feature_odds=_LOCAL),
    "abandoned guest": Opening(5, _restore_abandoned_guest, interruption_odds=0.2, sizes="23334", feature_odds=_LOCAL),
}
