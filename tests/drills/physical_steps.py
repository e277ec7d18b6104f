"""What a person does in the machine room, and only when the bot has said so."""

import re

from bot.demo.cluster.model.state import QNETD

_POWER_OFF = re.compile(r"power(ed)? (it |them |pve0\d )?off", re.IGNORECASE)
_POWER_ON = r"[Pp]ower (on {node}|{node} on) by hand|for {node}\\n→ Power it on by hand"
_AWAITED = r"Do not stop any node until [\w, ]*{node}[\w, ]* rejoined"
_DISABLE_AT_CONSOLE = re.compile(r"recovered guests on (pve0\d).*?at the console there\. Jobs: ([\d, -]*\d)")
_RECONNECT = re.compile(r"reconnect|check [^.]*(cable|switch|network|firewall)", re.IGNORECASE)
_REPAIR = re.compile(r"is repaired|cluster network of pve0\d works")
_COPY_FILE = re.compile(r"Copy /etc/corosync/\S+ from (pve0\d) to (pve0\d)")
_UNLOCK = re.compile(r"(?:qm|pct) unlock (\d+)")
_CHECK_QNETD = re.compile(r"(check|start|bring)[^.]*(qnetd|QDevice)", re.IGNORECASE)


def find_repairs(site, plan, advice):
    """Return the repairs that the card or the earlier messages ask for before a guest starts or a node boots."""
    if site.state.unstartable and "hookscript error" in advice:
        return [f"unstartable {min(site.state.unstartable)[0]}"]
    node = plan.preconditions.get("node")
    advice += " ".join(finding.fix.render("en") for finding in plan.findings if finding.fix)
    if plan.action not in {"power", "return"} or site.state.has_power(node) or not _REPAIR.search(advice):
        return []
    if node in site.broken:
        return [f"repair {node}"]
    return ["reconnect"] if site.state.split else []


def find_unlocks(site, advice):
    """Return the locked guests that the bot's messages ask to unlock at the console."""
    locked = {vmid for members in site.quorate_partitions() for vmid, _ in site.state.pve_of(members[0]).locks}
    return sorted(locked & set(map(int, _UNLOCK.findall(advice))))


def find_physical_step(site, advice):
    """Return the events of one step that the bot's messages ask for."""
    state = site.state
    if (state.split or site.hidden) and _RECONNECT.search(advice):
        console = _DISABLE_AT_CONSOLE.search(advice)
        jobs = console[2].split(", ") if console else []
        return [*(f"console {console[1]} pvesr disable {job}" for job in jobs), "reconnect"]
    if copy := _COPY_FILE.search(advice):
        return [f"copy-files {copy[1]} {copy[2]}"]
    return _find_power_step(site, advice)


def _find_power_step(site, advice):
    state = site.state
    silent = [node for node in site.nodes if state.has_power(node) and not site.is_reachable(node)]
    if silent and not site.bmcs and _POWER_OFF.search(advice):
        return [f"unplug {' '.join(silent)}"]
    if not site.is_up(QNETD) and _CHECK_QNETD.search(advice):
        return [f"boot {QNETD}"]
    for node in site.nodes:
        if not state.has_power(node) and re.search(_POWER_ON.format(node=node), advice):
            return [f"boot {node}"]
    off = [node for node in site.nodes if not state.has_power(node)]
    if len(off) == 1 and not site.bmcs and re.search(_AWAITED.format(node=off[0]), advice):
        return [f"boot {off[0]}"]
    return []
