"""The check for HA guests whose configuration was moved off a failed node, which stops the HA manager."""

from __future__ import annotations

import shlex
from collections.abc import Iterator

from bot.cluster.ha import checks
from bot.cluster.ha.status import ERROR, FENCE, RECOVERY, Ha
from bot.cluster.health.facts import Facts
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.core.action import Finding, Severity
from bot.core.i18n import Text, join_texts


def check_moved_configs(facts: Facts, ha: Ha) -> Iterator[Finding]:
    """Compare manager_status with .vmlist, and yield one finding per failed node.

    Recovery moves the file from the node in manager_status. If it is not there, every round of the master fails before
    it writes its status (pve-ha-manager 5.2.0, Manager.pm, next_state_recovery; Config.pm, steal_service).
    """
    views = facts.views
    if ha.disarm or not (views.best and views.best.quorate):
        return
    online = {node for node in views.ids if views.online(node)}
    is_stale = (checks.master_age_s(ha, None, facts.clocks) or 0) > checks.STALE_S
    moved: dict[str, dict[str, tuple[str, bool]]] = {}
    for sid, (node, state) in sorted(ha.services.items()):
        vmid = sid.rpartition(":")[2]
        guest = facts.cluster_usage.guests.get(int(vmid)) if vmid.isdecimal() else None
        # A working master also moves the file, just before it writes its status.
        is_stuck = state in {FENCE, RECOVERY} and is_stale
        will_stick = node not in online and state not in {FENCE, RECOVERY, ERROR, "freeze", *Ha.AT_REST}
        if guest and guest.node != node and (is_stuck or will_stick):
            moved.setdefault(node, {})[sid] = guest.node, guest.state == "running"
    for node, guests in moved.items():
        places = ", ".join(f"{sid} ({owner})" for sid, (owner, _) in guests.items())
        text = STUCK if is_stale and any(ha.services[sid][1] in {FENCE, RECOVERY} for sid in guests) else WILL_STICK
        fix = _way_back(node, guests, is_member=node in views.ids)
        yield Finding(Severity.BAD, text.format(node=node, guests=places), fix, subject=checks.ha_subject(node, guests))


def _way_back(node: str, guests: dict[str, tuple[str, bool]], *, is_member: bool) -> Text:
    """Advise moving the files back, unless HA would then start a running guest twice, or the node was removed."""
    kept = [sid for sid, (_, is_running) in guests.items() if is_running or not is_member]
    moves = [_move_command(sid, owner, node) for sid, (owner, _) in guests.items() if sid not in kept]
    fixes = [MOVE_BACK.format(commands="; ".join(moves))] if moves else []
    if kept:
        fixes.append(TAKE_OUT.format(commands="; ".join(f"ha-manager remove {sid}" for sid in kept)))
    return join_texts(fixes, ". ")


def _move_command(sid: str, owner: str, node: str) -> str:
    kind, _, vmid = sid.partition(":")
    folder = "lxc" if kind == "ct" else "qemu-server"
    return shlex.join(("mv", f"{NODES_DIR}/{owner}/{folder}/{vmid}.conf", f"{NODES_DIR}/{node}/{folder}/"))


STUCK = Text(
    "HA has stopped for the whole cluster: it must recover guests from {node}, but their configuration was moved to "
    "another node: {guests}",
    code="ha.config-moved",
)
WILL_STICK = Text(
    "HA will stop for the whole cluster when it fences {node}: the configuration of these HA guests was moved to "
    "another node: {guests}"
).with_code(STUCK.code)
MOVE_BACK = Text("On a quorate node, move the configuration back, and HA recovers the guests by itself: {commands}")
TAKE_OUT = Text(
    "Leave the configuration where it is and take the guests out of HA: {commands}. Add them again once HA is active"
)
