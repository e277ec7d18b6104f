"""The HA local resource manager, which writes its status while a manager exists."""

import time

from .files import NODE, load, save
from .ha import lrm_file, manager_status
from .settings import setting

IDLE = ("stopped", "freeze", "error")
FRESH_S = 5


class Lrm:
    last = 0.0

    def turn(self) -> None:
        if time.monotonic() - self.last < setting("crm_interval", 1.0):
            return
        status = manager_status()
        if not status["master_node"]:
            return
        self.last = time.monotonic()
        old = load(lrm_file(NODE), {})
        mode = _mode(status)
        state = _state(status["service_status"].values(), mode, old)
        if (old.get("mode"), old.get("state")) != (mode, state) or time.time() - old.get("timestamp", 0) > FRESH_S:
            save(lrm_file(NODE), {"mode": mode, "state": state, "results": {}, "timestamp": int(time.time())})


def _mode(status) -> str:
    if status.get("node_request", {}).get(NODE):
        return "maintenance"
    return "disarm" if status.get("disarm") else "active"


def _state(services, mode: str, old) -> str:
    """Stay active while any service is placed here (LRM.pm), but without the real ten-minute idle delay."""
    if mode != "active":
        return "maintenance" if mode == "maintenance" else "wait_for_agent_lock"
    works = any(NODE in (each["node"], each.get("target")) and each["state"] not in IDLE for each in services)
    stays = mode == old.get("state") == "active" and any(each["node"] == NODE for each in services)
    return "active" if works or stays else "wait_for_agent_lock"
