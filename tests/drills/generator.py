"""Choose the events of a drill. The weights favour what makes sense in the current state, so that drills get far."""

from bot.approvals.request import State
from bot.demo.cluster.model.state import QNETD
from tests.drills.changes import READS, TYPED
from tests.drills.drill import is_change

_FEATURE_ODDS = {"qdevice": 0.3, "ha": 0.5, "replication": 0.5, "bmcs": 0.75}
_UNLIKELY = 0.06
_ATTEMPTS = 3
_MOVES = ("reboot", "poweroff {", "evacuate", "maintenance enter")


def choose_cluster(random):
    features = [feature for feature, odds in _FEATURE_ODDS.items() if random.random() < odds]
    return " ".join([random.choice("22333345"), *features])


class Turn:
    """A fault, or the operator's attempts until they have made one request."""

    def __init__(self, drill, random):
        self.drill = drill
        self.site = drill.site
        self.random = random

    def play(self):
        fault_odds = 0.9 if len(self.drill.script) == 1 else 0.25
        if self.random.random() < fault_odds:
            self.drill.play(self._fault())
            self.drill.play(self._choose({"wait 5": 3, "wait 180": 5, "watch": 2}))
        earlier = self.drill.request_id
        for _ in range(_ATTEMPTS):
            self.drill.play(self._command())
            if self.drill.request_id != earlier:
                self._approve_and_run()
                return

    def _approve_and_run(self):
        timing = self._choose({"none": 14, "pending": 1, "approved": 2, "running": 4})
        if timing == "pending":
            self.drill.play(self._fault())
        self.drill.play("approve")
        request = self.drill.request
        if request.state not in {State.APPROVED, State.ACTIVE}:
            return
        if timing == "approved":
            self.drill.play(self._fault())
        steps = self.random.randrange(len(request.plan.steps) or 20)
        self.drill.play(f"run {steps} {self._fault()}" if timing == "running" else "run")
        if self.random.random() < 0.4:
            self.drill.play("wait 180")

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
            f"hide {nodes}": 1.5,
            f"hide {' '.join(site.nodes)}": 0.3,
            f"unstartable {vmid} {' '.join(elsewhere)}": 3,
            f"unstartable {vmid} {' '.join(site.nodes)}": 1,
        }
        if site.bmcs:
            weights["bmc-fails" if site.failed_bmcs else f"bmc-fails {nodes}"] = 2
        if state.layout.has_qdevice:
            weights[f"unplug {QNETD}"] = 3
            weights[f"unplug {nodes} {QNETD}"] = 3
            weights[f"split {nodes} {QNETD}"] = 2
        if down := [host for host in site.cluster.hosts if not site.is_up(host)]:
            weights[f"boot {self.random.choice(down)}"] = 12
            weights[f"boot {' '.join(down)}"] = 16
        if state.split or site.hidden:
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
        return "type " + line.format(lost=target, node=self._node(), vmid=self._vmid(), votes=votes)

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
            "return": any("poweroff" in event or "reboot" in event for event in self.drill.script),
            "ha arm": pve.ha.disarm,
            "ha add": is_quorate,
            "ha ": is_quorate and "ha/resources.cfg" in files,
            "maintenance leave": pve.ha.asked,
            "replication": is_quorate and "replication.cfg" in files,
            "corosync start": state.stopped,
            "qdevice restore": state.suspended or state.failed_daemons,
            "": is_quorate,
        }
        weights = {}
        for line, weight in TYPED.items():
            applies = next(value for prefix, value in has_target.items() if line.startswith(prefix))
            lacks_bmc = not self.site.bmcs and (line.startswith("power ") or "--fence" in line)
            weights[line] = weight if applies and not lacks_bmc else weight * _UNLIKELY
            if state.unstartable and line.startswith(_MOVES):  # that fault shows only when the guest moves
                weights[line] *= 4
        return self._choose(weights)
