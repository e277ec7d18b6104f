"""Choose the events of a drill. The weights favour what makes sense in the current state, so that drills get far."""

from random import Random

from bot.approvals.request import State
from bot.demo.cluster.handlers import ha
from bot.demo.cluster.model.state import QNETD
from tests.drills.changes import CARE, READS, RESTORES, TYPED
from tests.drills.clusters import LOCAL_GUEST, choose_ha_variant, choose_routine_features, replicated_guests
from tests.drills.drill import Drill, is_change
from tests.drills.node_faults import has_broken_service, possible_node_faults
from tests.drills.openings import (
    CARE_OPENINGS,
    OPENINGS,
    OUT_OF_SERVICE_OPENINGS,
    OVERLAP_OPENINGS,
    QUIET_OPENINGS,
    RESTORE_OPENINGS,
    ROUTINE_OPENINGS,
    SIDE_EFFECT_OPENINGS,
    fill_pools,
)
from tests.drills.people import DELEGATION_FEATURES

_ALL_OPENINGS = OPENINGS | ROUTINE_OPENINGS | CARE_OPENINGS | OVERLAP_OPENINGS | SIDE_EFFECT_OPENINGS | QUIET_OPENINGS
_ALL_OPENINGS |= OUT_OF_SERVICE_OPENINGS | RESTORE_OPENINGS
_FEATURE_ODDS = {"qdevice": 0.3, "ha": 0.5, "replication": 0.5, "bmcs": 0.75}
_UNLIKELY = 0.06
_ATTEMPTS = 3
_LIST_ODDS = 0.4
_INIT_POLICY_ODDS = 0.25
_CARE_ODDS = 0.12
_OVERLAP_ODDS = 0.12
_SIDE_EFFECT_ODDS = 0.2
_QUIET_ODDS = 0.2
_OUT_OF_SERVICE_ODDS = 0.22
_RESTORE_ODDS = 0.1
_DELEGATION_ODDS = 0.6
_DELEGATE_ASKS_ODDS = 0.8
_REPAIR_ODDS = 0.6
_FILL_ODDS = 0.5
_HOLD_ODDS = 0.3
_ROUTINE = ("guest start", "guest migrate", "replication disable")
_MOVES = ("reboot", "poweroff {", "evacuate", "maintenance enter")
_DEPARTURES = ("reboot {", "poweroff {", "corosync stop", "corosync restart")


def _uses_init_policy(random):
    """Decide with dice of their own, which leave the events of the other seeds unchanged."""
    return Random(f"policy {random.getstate()}").random() < _INIT_POLICY_ODDS


def is_guest_care(random):
    """Decide whether the operator also types `CARE`. These dice spare the seeds that test_drills.py starts from."""
    return Random(f"care 157 {random.getstate()}").random() < _CARE_ODDS


def has_overlaps(random):
    """Decide whether guest steps are held. These dice also spare the seeds of test_drills.py."""
    return Random(f"overlap 12 {random.getstate()}").random() < _OVERLAP_ODDS


def has_side_effects(random):
    """Decide whether the drill is about room, retention, hung guests or lost volumes, sparing the same seeds."""
    is_taken = has_overlaps(random) or is_guest_care(random) or _uses_init_policy(random)
    return not is_taken and Random(f"side effects 32 {random.getstate()}").random() < _SIDE_EFFECT_ODDS


def is_quiet(random):
    """Decide whether the drill is about a fault that a summary could miss, sparing the same seeds."""
    return Random(f"quiet 139 {random.getstate()}").random() < _QUIET_ODDS


def _is_out_of_service(random):
    """Decide whether a quiet drill is about a pause or a failing drain, sparing the same seeds."""
    return Random(f"out of service 24 {random.getstate()}").random() < _OUT_OF_SERVICE_ODDS


def has_restores(random):
    """Decide whether the operator also types `RESTORES`, sparing the same seeds."""
    return Random(f"restores 18 {random.getstate()}").random() < _RESTORE_ODDS


def choose_opening(random):
    openings = OPENINGS | ROUTINE_OPENINGS if _uses_init_policy(random) else OPENINGS
    if has_restores(random):
        openings = RESTORE_OPENINGS
    elif has_overlaps(random):
        openings = OVERLAP_OPENINGS
    elif is_quiet(random):
        openings = OUT_OF_SERVICE_OPENINGS if _is_out_of_service(random) else QUIET_OPENINGS
    elif has_side_effects(random):
        openings = SIDE_EFFECT_OPENINGS
    elif is_guest_care(random):
        openings = openings | CARE_OPENINGS
    return random.choices(list(openings), [opening.weight for opening in openings.values()])[0]


class Generator:
    """Plays an opening, then turns. A turn has any faults, and the operator's attempts until one makes a request."""

    def __init__(self, random, *, has_readers=False):
        self.random = random
        self.has_readers = has_readers
        self.reader_random = Random(f"readers {random.getstate()}")
        self.list_random = Random(str(random.getstate()))  # its own stream, so that a seed keeps its other events
        has_init_policy = _uses_init_policy(random)
        self.has_overlaps = has_overlaps(random)
        self.is_care = self.has_overlaps or is_guest_care(random)
        self.typed = TYPED | (CARE if self.is_care else {}) | (RESTORES if has_restores(random) else {})
        self.name = choose_opening(random)
        self.opening = _ALL_OPENINGS[self.name]
        odds = _FEATURE_ODDS | self.opening.feature_odds
        if self.is_care:  # of the simulated storages, only ZFS has both snapshots and a way to other nodes
            odds |= {"replication": 1, "snapshots": 1, "ram-snapshots": 0.4}
        features = [feature for feature in odds if random.random() < odds[feature]]
        if self.name not in SIDE_EFFECT_OPENINGS:
            features += (choose_routine_features if has_init_policy else choose_ha_variant)(features, random)
        is_about_guests = (
            self.is_care
            or self.name in ROUTINE_OPENINGS | SIDE_EFFECT_OPENINGS | QUIET_OPENINGS | OUT_OF_SERVICE_OPENINGS
        )
        self.has_delegates = has_readers and is_about_guests and self.reader_random.random() < _DELEGATION_ODDS
        if self.has_delegates:
            features.append(self.reader_random.choice(DELEGATION_FEATURES))
        self.has_thin_pools = "thin" in features
        self.drill = Drill(" ".join([random.choice(self.opening.sizes), *features]))
        self.site = self.drill.site
        self.site.ssh.repeats_answers = True

    def play(self):
        self.drill.statistics["openings", self.name] += 1
        for event in self.opening.events(self.site, self.random):
            if not event.startswith("type"):
                self.drill.play(event)
            elif self._request(event):
                self._approve_and_run(self.opening.interruption_odds)
        for fault_odds in self.opening.fault_odds:
            self._take_turn(fault_odds)
        if self.has_overlaps:
            self.drill.play("release")
        self.drill.play("wait 300")  # HA and replication act late

    def review(self):
        if self.random.random() < _REPAIR_ODDS:
            self._repair_hardware()
        self.drill.play("review")
        self._look()

    def _look(self):
        if self.has_readers:
            self.drill.play("look")

    def _repair_hardware(self):
        """While a node is missing, no summary is green, whatever else it overlooks."""
        site = self.site
        repairs = []
        if site.state.split or site.hidden:
            repairs.append("reconnect")
        if down := [host for host in site.cluster.hosts if not site.is_up(host)]:
            repairs.append(f"boot {' '.join(down)}")
        if repairs:
            self._play_all("; ".join([*repairs, "wait 180"]))

    def _take_turn(self, fault_odds):
        if self.drill.held.runs:
            self._play_all(self._choose({"wait 5": 3.5, self._loss_of_held_steps(): 1.5, "stop": 2, "release": 2}))
        if self.random.random() < fault_odds:
            for _ in range(self.random.choice(self.opening.faults_at_once)):
                self.drill.play(self._fault())
            self.drill.play(self._choose({"wait 5": 4, "wait 180": 4, "watch": 2}))
        if self.random.random() < _UNLIKELY:
            self.drill.play("rename")
        for _ in range(_ATTEMPTS):
            if self._request(self._command()):
                self._approve_and_run(0.4)
                return

    def _loss_of_held_steps(self):
        nodes = sorted({run.step.ticket.node for run in self.drill.held.runs if run.step.ticket})
        return f"hide {' '.join(nodes)}; stop; wait 180; reconnect; guess; follow"

    def _play_all(self, events):
        for event in events.split("; "):
            self.drill.play(event)

    def _request(self, event):
        """A guest's change is often left to a delegate, and the operator steps in if they are refused."""
        earlier = self.drill.request_id
        line = event.partition(" ")[2]
        if self.has_delegates and line.startswith("guest ") and self.reader_random.random() < _DELEGATE_ASKS_ODDS:
            self.drill.play(f"delegate {line}")
        if self.drill.request_id == earlier:
            self.drill.play(event)
        self._look()
        return self.drill.request_id != earlier

    def _approve_and_run(self, interruption_odds):
        is_interrupted = self.random.random() < interruption_odds
        timing = self._choose({"pending": 1, "approved": 2, "running": 5}) if is_interrupted else None
        if timing == "pending":
            self.drill.play(self._fault())
        self.drill.play(self._choose({"wait 10": 3, "wait 180": 1}))
        self.drill.play("approve")
        request = self.drill.request
        if request.state not in {State.APPROVED, State.ACTIVE}:
            self._look()
            return
        if self.drill.held.runs or request.state is State.ACTIVE:  # otherwise it runs before anybody could look
            self._look()
        if self._should_hold(request):
            self.drill.play("hold")
            self._look()
            return
        if timing == "approved":
            self.drill.play(self._fault())
        if self.random.random() < (0.7 if self._is_ha_about_to_act() else 0.3):
            self.drill.play("wait 180")
        self.drill.play(f"run {self._interruption(request)}" if timing == "running" else "run")
        self._look()
        if self.drill.unresolved:
            followed = 1.5 if self.has_overlaps else 0
            self._play_all(
                self._choose({"reconnect; follow": followed, "reconnect": 3 - followed, "watch": 1, "wait 5": 1})
            )
            self.drill.play(self.random.choice(["resolve", "cannot-tell"]) if self.has_overlaps else "resolve")
        if self.random.random() < 0.4:
            self.drill.play("wait 180")

    def _should_hold(self, request):
        if not self.has_overlaps or request.plan.action != "guest" or request.plan.subcommand == "backup":
            return False
        return not self.drill.held.steps or self.random.random() < _HOLD_ODDS

    def _is_ha_about_to_act(self):
        state = self.site.state
        members = [partition[0] for partition in self.site.quorate_partitions()]
        return any(home not in state.members(node) for node in members for home, _ in ha.services(state, node).values())

    def _interruption(self, request):
        steps = self.random.randrange(len(request.plan.steps) or 20)
        within = self.random.choice(["", "+"])
        if self.drill.held.runs and self.random.random() < 0.4:
            return f"{steps}{within} release"
        fault = self._fault()
        if fault != "crash":
            fault = self._choose({fault: 6, "crash": 2, f"crash {fault}": 1, "lose-step": 1, "lose-result": 1})
        return f"{steps}{within} {fault}"

    def _choose(self, weights):
        return self.random.choices(list(weights), list(weights.values()))[0]

    def _node(self):
        return self._choose(dict.fromkeys(self.site.nodes, 1) | {"pve01": 2, "pve02": 5})

    def _some_nodes(self):
        count = self.random.choice([1, self.random.randrange(1, len(self.site.nodes))])
        nodes = set()
        while len(nodes) < count:
            nodes.add(self._node())
        return " ".join(sorted(nodes))

    def _vmid(self):
        """Favour the HA container, which has to start again after each move."""
        return self._choose({vmid: 3 if vmid == 201 else 1 for vmid in self.site.state.layout.all_guests})

    def _fault(self):
        site = self.site
        state = site.state
        if self.has_thin_pools and self.random.random() < _FILL_ODDS:
            return fill_pools(site, self.random)
        nodes = self._some_nodes()
        vmid = self._vmid()
        elsewhere = [node for node in site.nodes if node not in site.hosts_of(vmid)]
        weights = {
            f"unplug {nodes}": 6,
            f"die {nodes}": 1,
            f"freeze {nodes}": 5,
            f"corosync-exits {nodes}": 1.5,
            f"split {nodes}": 3,
            f"split-corosync {nodes}": 2,
            f"cut {self.random.randrange(2)} {nodes}": 4 if state.cut else 1.5,
            "crash": 1,
            f"hide {nodes}": 1.5,
            f"hide {' '.join(site.nodes)}": 0.3,
            f"unstartable {vmid} {' '.join(elsewhere)}": 3,
            f"unstartable {vmid} {' '.join(site.nodes)}": 1,
        }
        for kind in possible_node_faults(has_qdevice=state.layout.has_qdevice):
            weights[f"{kind} {nodes.split()[0]}"] = 0.4
        if site.bmcs:
            weights["bmc-fails" if site.failed_bmcs else f"bmc-fails {nodes}"] = 2
        if state.layout.has_qdevice:
            weights[f"unplug {QNETD}"] = 3
            weights[f"unplug {nodes} {QNETD}"] = 3
            weights[f"split {nodes} {QNETD}"] = 2
        if down := [host for host in site.cluster.hosts if not site.is_up(host)]:
            weights[f"boot {self.random.choice(down)}"] = 12
            weights[f"boot {' '.join(down)}"] = 16
        if state.split or state.cut or site.hidden:
            weights["reconnect"] = 10
        if state.unstartable:
            weights[f"unstartable {vmid}"] = 5
        return self._choose(weights)

    def _command(self):
        drill = self.drill
        fresh = {line: 6 if is_change(line) else 1 for line in drill.fresh if f"press {line}" not in drill.script[-3:]}
        old = [line for line in drill.buttons if line not in drill.fresh and is_change(line)]
        source = self._choose({"fresh": min(sum(fresh.values()), 12), "old": bool(old), "read": 1, "typed": 6})
        if source == "fresh":
            return f"press {self._choose(fresh)}"
        if source == "old":
            return f"press {self.random.choice(old)}"
        state = self.site.state
        visible = [node for node in self.site.nodes if self.site.is_reachable(node) and state.has_corosync(node)]
        witness = max(visible, key=state.votes, default=None)
        lost = [node for node in self.site.nodes if witness is None or node not in state.members(witness)]
        target = self._choose({node: 4 if node == "pve02" else 1 for node in lost}) if lost else self._node()
        line = self.random.choice(READS) if source == "read" else self._change(witness, lost, target)
        votes = state.votes(witness) if witness else 1
        failed = target if lost else next(iter(self._vacated_nodes()), target)
        nodes = {"lost": target, "failed": failed, "broken": next(iter(self._broken_nodes()), target)}
        replicated = self._replicated_for(line) if "{replicated}" in line else None
        values = {"node": self._node(), "vmid": self._guests_for(line), "replicated": replicated, "votes": votes}
        if "{original}" in line:
            values |= self._choose_restored()
        return "type " + line.format(**nodes, **values)

    def _choose_restored(self):
        """Favour a guest that is gone. The VMID to restore it under may be in use, or have leftovers."""
        layout = self.site.state.layout
        homes = self.drill.oracle.history.homes
        weights = {guest.id: 1 if guest.id in homes else 8 for guest in layout.guests}
        weights[LOCAL_GUEST] *= 3
        return {
            "original": self._choose(weights),
            "any_vmid": self.random.choice([*layout.all_guests, 101, 102, 900, 901]),
        }

    def _guests_for(self, line):
        vmids = [self._vmid()]
        if line.startswith("guest ") and self.list_random.random() < _LIST_ODDS:
            everyone = sorted(self.site.state.layout.all_guests)
            vmids += self.list_random.choices(everyone, k=self.list_random.randint(1, 2))
        return ",".join(map(str, vmids))

    def _replicated_for(self, line):
        everyone = replicated_guests(self.site.state)
        vmids = [self.list_random.choice(everyone)]
        if line.startswith("guest delsnapshot") and self.list_random.random() < _LIST_ODDS:
            vmids = self.list_random.sample(everyone, min(len(everyone), self.list_random.randint(2, 3)))
        return ",".join(map(str, vmids))

    def _broken_nodes(self):
        return [node for node in self.site.nodes if has_broken_service(self.site.state, node)]

    def _vacated_nodes(self):
        homes = self.drill.oracle.history.homes
        return [guest.node for guest in self.site.state.layout.guests if homes.get(guest.id) != guest.node]

    def _change(self, witness, lost, target):
        """Type anything, but rarely a change that has nothing to act on. Whether it is safe plays no part."""
        state = self.site.state
        is_quorate = witness is not None and state.is_quorate(witness)
        pve = state.pve_of(witness or target)
        files = dict(pve.files)
        has_target = {
            "expected": not is_quorate,
            "recover": is_quorate and lost,
            "power on": not state.has_power(target),
            "power ": (lost or self.site.hidden) and state.has_power(target),
            "remove": lost,
            "reset": lost and self.site.is_up(target),
            "join": state.conf_of(target) is None,
            "return {failed}": self._vacated_nodes() or state.forced,
            "return": any("poweroff" in event or "reboot" in event for event in self.drill.script),
            "ha arm": pve.ha.disarm,
            "ha add": is_quorate,
            "ha ": is_quorate and "ha/resources.cfg" in files,
            "maintenance leave": pve.ha.asked,
            "replication": is_quorate and "replication.cfg" in files,
            "corosync start": state.stopped,
            "corosync restore": lost and self.site.is_up(target),
            "daemon restart pve-cluster": state.hung_pmxcfs,
            "daemon start": self._broken_nodes(),
            "qdevice restore": state.suspended or state.failed_daemons,
            "": is_quorate,
        }
        weights = {}
        for line, weight in self.typed.items():
            applies = next(value for prefix, value in has_target.items() if line.startswith(prefix))
            lacks_bmc = not self.site.bmcs and (line.startswith("power ") or "--fence" in line)
            weights[line] = weight if applies and not lacks_bmc else weight * _UNLIKELY
            if state.unstartable and line.startswith(_MOVES):  # that fault shows only when the guest moves
                weights[line] *= 4
            if state.split and line.startswith(_DEPARTURES):
                weights[line] *= 4
            if self.site.has_init_policy and line.startswith(_ROUTINE):
                weights[line] *= 10
            if state.cut and line.startswith("links"):
                weights[line] *= 20
        return self._choose(weights)
