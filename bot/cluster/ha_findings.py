"""What is wrong in HA by its own word: services that it gave up, and nodes whose part of it no longer writes."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level
from bot.cluster.ha import ERROR, Ha
from bot.cluster.lrm import Lrms
from bot.cluster.views import Views
from bot.text import Text


def in_error(ha: Ha) -> Iterator[Finding]:
    for sid, (node, state) in sorted(ha.services.items()):
        if state == ERROR:
            yield Finding(Level.BAD, IN_ERROR.fill(sid=sid, node=node), CLEAR.fill(sid=sid, node=node))


def mute(views: Views, ha: Ha, lrms: Lrms) -> Iterator[Finding]:
    """Told of nodes that run services: the watchdog of such a node ends it. Without quorum nobody can write."""
    if views.best is None or not views.best.quorate:
        return
    for node in sorted(node for node in views.ids if node in ha.armed and views.online(node)):
        if lrms.is_mute(node) and not lrms.in_maintenance(node):
            yield Finding(Level.WARNING, MUTE.fill(node=node), LOOK.fill(node=node))


IN_ERROR = Text(
    code="ha.service-error",
    en="{sid} on {node} is in error: HA gave up, and does nothing with it any more",
    fr="{sid} sur {node} est en erreur : la HA a renoncé et n'y touche plus",
)
CLEAR = Text(
    en="Why: journalctl -u pve-ha-crm -u pve-ha-lrm on {node}. Once it is mended, there: ha-manager set {sid} --state disabled; "
    "then /pve-cluster ha set {sid} --state started",
    fr="Pourquoi : journalctl -u pve-ha-crm -u pve-ha-lrm sur {node}. Une fois réparé, là-bas : ha-manager set {sid} --state "
    "disabled ; puis /pve-cluster ha set {sid} --state started",
)
MUTE = Text(
    code="ha.lrm-stale",
    en="HA's part on {node} has written nothing for over a minute, and its watchdog is armed",
    fr="La HA sur {node} n'a rien écrit depuis plus d'une minute, et son watchdog est armé",
)
LOOK = Text(
    en="On {node}: systemctl status pve-ha-lrm pve-ha-crm watchdog-mux; compare the clocks: /pve-cluster nodes",
    fr="Sur {node} : systemctl status pve-ha-lrm pve-ha-crm watchdog-mux ; comparez les horloges : /pve-cluster nodes",
)
