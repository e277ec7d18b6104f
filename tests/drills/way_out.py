"""After one fault, start at the alert or the failed run, and do what the bot offers until the cluster is normal."""

import re
from itertools import pairwise

from bot.approvals.request import State
from tests.drills.clusters import LOCAL_GUEST
from tests.drills.deployment import find_request_buttons
from tests.drills.drill import is_change, play
from tests.drills.node_faults import possible_node_faults
from tests.drills.normal_state import find_leftovers, has_open_incident, stopped_guests
from tests.drills.oracle import DrillFailedError, LimitReachedError
from tests.drills.physical_steps import find_physical_step, find_repairs, find_unlocks

_APPROVALS_UNTIL_GUESTS_RUN = 2
_APPROVALS_FOR_A_BACKUP = 3  # to abandon, restore and start its guest
_MAX_TURNS = 12
_READS_IN_A_ROW = 2
_NODE_FAULTS = ("unplug", "die", "freeze", "split", "split-corosync", "corosync-exits", "hide")
# Of the buttons on offer, the operator presses the first that matches. Others, such as `remove`, do not lead back.
_WANTED = (
    "expected .*",
    "recover .*",
    "guest restore .*",
    "guest start .*",
    "ha set .*",
    "corosync (start|restore) .*",
    "daemon .*",
    r"return \w+",
    "replication disable .*",
    "power .*",
    "qdevice restore",
    "maintenance leave .*",
    r"return \w+ --accept replication",
)


def single_faults(cluster):
    if "local" in cluster:  # the other faults do not depend on that guest
        return ["die pve02"]
    faults = [f"{kind} {node}" for kind in _NODE_FAULTS for node in ("pve01", "pve02")]
    faults += [f"{kind} pve02" for kind in possible_node_faults(has_qdevice="qdevice" in cluster)]
    if "ha" not in cluster:
        faults.remove("lrm-exits pve02")  # nothing needs it, so the bot stays quiet
    if int(cluster[0]) > 3:
        faults += [f"{kind} pve02 pve03" for kind in ("split", "split-corosync")]
    if cluster[0] == "3":
        faults += ["split pve01 pve03", "freeze pve02 pve03"]
    if "qdevice" in cluster:
        faults.append("unplug qnetd")
    if "bmcs" in cluster:
        faults.append("bmc-fails pve02")
    for vmid, node in [(100, "pve01"), (201, "pve02")] if "ha" in cluster else [(100, "pve01")]:
        others = [f"pve0{number}" for number in range(1, int(cluster[0]) + 1) if f"pve0{number}" != node]
        faults.append(f"unstartable {vmid} {' '.join(others)}; type evacuate {node}; approve; run")
    return faults + _deaths_during_steps(cluster)


def _deaths_during_steps(cluster):
    lines = ["reboot 200", "migrate 200 pve01"]
    if "replication" in cluster:
        lines.append("snapshot 200")
    if "ha" in cluster:
        lines.append("shutdown 202 --timeout 1200")
    return [f"type guest {line}; approve; hold; {kind} pve02" for line in lines for kind in ("unplug", "freeze")]


def find_way_out(cluster, fault):
    """Return the events from the alert to the normal state. Raise `DrillFailedError` if there are none, or too many."""
    drill = play(f"{cluster}; {fault}")
    start = len(drill.script)
    has_quorum = bool(drill.site.quorate_partitions())
    try:
        _Operator(drill).work()
        events = drill.script[start:]
        _check_effort(events, fault, is_automated=has_quorum and bool(drill.site.bmcs))
    except (DrillFailedError, LimitReachedError) as error:
        raise DrillFailedError(str(error), f"--replay '{'; '.join(drill.script)}'") from error
    return events


def _check_effort(events, fault, *, is_automated):
    typed = [event for event in events if event.startswith("type")]
    is_one_frozen_node = fault.startswith("freeze") and len(fault.split()) == 2
    overwrites = sum(event.endswith("--accept replication") and after == "approve" for event, after in pairwise(events))
    approvals = events.count("approve") - min(overwrites, 1)  # giving up newer disks is a decision of its own
    if len(typed) > 1 or (is_automated and is_one_frozen_node and (typed or approvals > 2)):
        raise DrillFailedError("too much effort", f"{events.count('approve')} approvals, {typed}")


class _Operator:
    """Prefers a button to a physical step, and that to a typed command. Never takes a step back."""

    def __init__(self, drill):
        self.drill = drill
        self._done = set()  # since the last physical step
        self._requestable = []
        self._advice = ""  # since the last change to the cluster
        has_backup_only_guest = LOCAL_GUEST in drill.site.state.layout.all_guests
        self._approvals = 0
        self._approvals_until_guests_run = _APPROVALS_UNTIL_GUESTS_RUN + _APPROVALS_FOR_A_BACKUP * has_backup_only_guest

    def work(self):
        drill = self.drill
        for _ in range(_MAX_TURNS):
            self._requestable = []
            self._advice = ""
            self._try_buttons()
            drill.play("watch")
            self._settle_lost_steps()
            if not find_leftovers(drill):
                return
            self._try_buttons()
            if not (self._run_button() or self._do_physical_step() or self._type_command()):
                break
        drill.play("wait 900")  # for the next sync, and for the incident to close
        drill.play("watch")
        if leftovers := find_leftovers(drill):
            raise DrillFailedError("dead end", leftovers)

    def _settle_lost_steps(self):
        """Answer a card that asks for an outcome. That needs no approval of a plan, and withdraws no button."""
        drill = self.drill
        cards = [drill.deployment.render_card(request) for request in drill.unresolved]
        if any(action == "cannot_tell" for action, _ in find_request_buttons(cards)):
            drill.play("cannot-tell")

    def _try_buttons(self):
        """Press every button on offer, which fails if one is refused, and cancel the requests."""
        drill = self.drill
        pressed = []
        for depth in range(_READS_IN_A_ROW + 1):
            for line in [line for line in drill.fresh if line not in pressed]:
                if is_change(line) or depth < _READS_IN_A_ROW:
                    pressed.append(line)
                    drill.play(f"press {line}")
                if is_change(line) and drill.answer.proposal:
                    drill.play("cancel")
                    self._requestable.append(line)
        self._advice += drill.shown

    def _run_button(self):
        lines = [line for pattern in _WANTED for line in self._requestable if re.fullmatch(pattern, line)]
        if not stopped_guests(self.drill.site):  # the result of a failed evacuation keeps this button for later
            lines += [line for line in self.drill.buttons if re.fullmatch("return .* --guests .*", line)]
        return any(self._run(f"press {line}") for line in lines)

    def _run(self, event):
        """Return whether the request was approved."""
        drill = self.drill
        if event in self._done:
            return False
        drill.play(event)
        if not drill.answer.proposal:
            return False
        self._done.add(event)
        for repair in find_repairs(drill.site, drill.request.plan, self._advice):
            drill.play(repair)
        drill.play("approve")
        if drill.request.state is not State.APPROVED:
            return False
        if self._approvals >= self._approvals_until_guests_run and stopped_guests(drill.site):
            raise DrillFailedError("too much effort", f"guests are still down after {self._approvals} approvals")
        self._approvals += 1
        drill.play("run")
        for vmid in find_unlocks(drill.site, drill.shown):
            drill.play(f"unlock {vmid}")
        return True

    def _do_physical_step(self):
        events = find_physical_step(self.drill.site, self._advice)
        for event in events:
            self.drill.play(event)
            self._done.clear()
        return bool(events)

    def _type_command(self):
        """Type the `expected` that the bot has spelled out, or else ask for the status once the alert is gone."""
        drill = self.drill
        named = re.search(r"(?:/pve-cluster |`)(expected \d+)", self._advice)
        if named and not drill.site.quorate_partitions():
            if self._run(f"type {named[1]}"):
                return True
        elif has_open_incident(drill):
            return False
        else:
            drill.play("type status")
        self._try_buttons()
        return self._run_button() or self._do_physical_step()
