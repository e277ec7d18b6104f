"""What forbids `qdevice remove --server`: a host that is not the one, another cluster that needs it, an apt that would do more."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, no
from bot.actions.qdevice import check_outside, server, words
from bot.actions.qdevice import refusals_server as refusals
from bot.actions.qdevice.standing import Standing
from bot.names import NodeName
from bot.text import Text


def of_server(standing: Standing) -> Iterator[Finding]:
    facts, host, device = standing.facts, standing.beside, standing.device
    asked = (facts.qnetd, words.ITS_QNETD), (facts.certificates, words.ITS_CERTIFICATES), (facts.apt, words.THE_APT)
    yield from check_outside.of_login(standing, device.host if device else "", *asked)
    if host is None:
        return
    yield from _others(standing, host)
    qnetd, trial = facts.qnetd.by_node.get(host), facts.apt.by_node.get(host)
    if qnetd is not None and not qnetd.installed:
        yield Finding(Level.NOTE, NOT_THERE.fill(host=host))
    elif qnetd is not None and trial is not None:
        yield from check_outside.of_apt(host, server.PACKAGE, trial)
        if others := [name for name in trial.removed if name != server.PACKAGE]:
            values = {"host": host, "package": server.PACKAGE, "others": ", ".join(others)}
            yield no(refusals.ALSO_REMOVES.fill(**values), words.BY_HAND.fill(host=host))


def _others(standing: Standing, host: NodeName) -> Iterator[Finding]:
    """By name. Where this cluster has no device any more, whoever is connected is another one."""
    own, facts = standing.views.name, standing.facts
    qnetd, known = facts.qnetd.by_node.get(host), facts.certificates.by_node.get(host)
    connected = [name for name in qnetd.clusters if name != own or not standing.device] if qnetd else []
    signed = [name for name in known.clusters if name != own] if known else []
    if connected:
        found = refusals.OTHERS_CONNECTED.fill(host=host, clusters=", ".join(connected))
        yield no(found, words.WITHOUT_SERVER)
    if signed:
        yield no(refusals.OTHERS_SIGNED.fill(host=host, clusters=", ".join(signed)), words.DROP_SIGNED.fill(host=host))


NOT_THERE = Text(
    code="qdevice.qnetd-not-installed",
    en="No qnetd is installed on {host}: nothing is removed there",
    fr="Aucun qnetd n'est installé sur {host} : rien n'y est enlevé",
)
