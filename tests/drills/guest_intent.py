"""Which guests should run, according to the simulator and to what the operator asked for."""

from bot.demo.cluster.handlers import ha

_STOPPED_BY_HA = {"stopped", "disabled"}


class GuestIntent:
    """A guest should run if it has `onboot`, HA is to start it or a change has stopped it, unless it is meant to be off."""

    def __init__(self, site):
        self._site = site
        self._serving = self._find_serving()
        self._meant_off = set()
        self._left_down = {}  # by VMID, the plan that has stopped the guest or failed to start it
        self._seen_starts = 0

    def _find_serving(self):
        return set(filter(self._site.is_serving, self._site.state.layout.all_guests)) - self._find_paused()

    def _find_paused(self):
        """Without a fault, a paused VM counts like a stopped one."""
        paused = (vmid for vmid, run_state in self._site.state.paused_guests if run_state == "paused")
        return set(filter(self._site.is_serving, paused))

    def follow(self, plan):
        """Note what has started or stopped. `plan` is that of the run that has caused it, if any."""
        serving = self._find_serving()
        started = serving - self._serving
        stopped = self._serving - serving
        self._serving = serving
        self._meant_off -= started
        self._left_down = {vmid: cause for vmid, cause in self._left_down.items() if vmid not in started}
        failed = self._find_failed_starts() - serving
        self._meant_off -= failed
        if plan and _asks_for_stops(plan):
            self._meant_off |= stopped
        elif plan and plan.action != "power":
            self._left_down |= dict.fromkeys(stopped | failed, plan)
        self._meant_off |= {vmid for vmid, wanted in self._ha_states().items() if wanted in _STOPPED_BY_HA} - serving

    def _find_failed_starts(self):
        """Return the guests whose start has failed since the last call."""
        tasks = self._site.state.start_tasks[self._seen_starts :]
        self._seen_starts += len(tasks)
        return {vmid for vmid, _, _, status in tasks if status != "OK"}

    def note_success(self, plan):
        """The approver of a change that succeeded has read which guests it leaves off."""
        self.excuse(vmid for vmid, cause in self._left_down.items() if cause == plan)
        if plan.action == "recover":
            self.excuse(map(int, plan.preconditions["targets"]))

    def excuse(self, vmids):
        self._meant_off |= set(vmids) - self._serving

    def _ha_states(self):
        state = self._site.state
        newest = max(self._site.nodes, key=lambda node: state.pve_of(node).revision)
        return {int(sid.partition(":")[2]): wanted for sid, (_, wanted) in ha.services(state, newest).items()}

    def find_down(self, homes):
        """Return the guests among `homes` that should run, but are stopped, paused or frozen."""
        state = self._site.state
        ha_states = self._ha_states()
        down = []
        for vmid in homes:
            if vmid in self._serving:
                is_down = vmid in state.unthawed_guests or vmid in dict(state.paused_guests)
            elif vmid in ha_states:
                is_dismissed = vmid in self._meant_off & self._find_paused()
                is_down = ha_states[vmid] not in _STOPPED_BY_HA and not is_dismissed
            else:
                is_wanted = state.layout.guest(vmid).onboot or vmid in self._left_down
                is_down = is_wanted and vmid not in self._meant_off
            if is_down:
                down.append(vmid)
        return down


def _asks_for_stops(plan):
    return plan.action in {"ha", "poweroff"} or (plan.action, plan.subcommand) == ("guest", "shutdown")
