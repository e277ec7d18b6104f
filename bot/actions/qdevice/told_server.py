"""What is told of `qdevice remove --server`: whether qnetd is gone from its host, and what is there of it where it is not."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level
from bot.actions.qdevice import words
from bot.actions.qdevice.standing import Standing
from bot.actions.qdevice.told_apt import HELD, LET_END
from bot.cluster.apt import LOCK_S, Obstacle
from bot.text import Text


def of_server(now: Standing) -> Iterator[Finding]:
    """A note alone when all is well."""
    host = now.beside
    qnetd = now.facts.qnetd.by_node.get(host) if host else None
    if host is None or qnetd is None:
        yield Finding(Level.UNKNOWN, UNSEEN.fill(host=host or "?"))
    elif not qnetd.installed:
        yield Finding(Level.NOTE, GONE.fill(host=host))
    elif qnetd.running:
        yield Finding(Level.WARNING, RUNS.fill(host=host))
    else:
        yield Finding(Level.WARNING, STOPPED.fill(host=host), START.fill(host=host))
    if qnetd is not None and qnetd.installed:
        yield from _why(now)


def is_gone(now: Standing) -> bool:
    qnetd = now.facts.qnetd.by_node.get(now.beside) if now.beside else None
    return qnetd is not None and not qnetd.installed


def _why(now: Standing) -> Iterator[Finding]:
    """Of apt, and of who else is there now."""
    host, facts = now.beside, now.facts
    trial = facts.apt.by_node.get(host) if host else None
    if trial is not None and trial.obstacle is Obstacle.LOCKED:
        yield Finding(Level.WARNING, HELD.fill(host=host, said=trial.said, seconds=LOCK_S), LET_END)
    if trial is not None and trial.obstacle is Obstacle.UNFINISHED:
        yield Finding(Level.WARNING, UNFINISHED.fill(host=host, said=trial.said), words.CONFIGURE_ALL.fill(host=host))
    qnetd, known = (
        facts.qnetd.by_node.get(host) if host else None,
        facts.certificates.by_node.get(host) if host else None,
    )
    others = sorted({*(qnetd.clusters if qnetd else ()), *(known.clusters if known else ())} - {now.views.name})
    if others:
        yield Finding(Level.WARNING, OTHERS.fill(host=host, clusters=", ".join(others)), words.WITHOUT_SERVER)


UNSEEN = Text(
    code="qdevice.qnetd-unknown",
    en="Nobody can tell whether {host} still has qnetd",
    fr="Personne ne peut dire si {host} a encore qnetd",
)
GONE = Text(
    code="qdevice.qnetd-removed",
    en="{host} has no corosync-qnetd any more; /etc/corosync/qnetd with its own authority stays",
    fr="{host} n'a plus corosync-qnetd ; /etc/corosync/qnetd, avec sa propre autorité, reste",
)
RUNS = Text(code="qdevice.qnetd-still-running", en="qnetd still runs on {host}", fr="qnetd tourne encore sur {host}")
STOPPED = Text(
    code="qdevice.qnetd-still-installed",
    en="qnetd on {host} is stopped and its package is still there",
    fr="qnetd sur {host} est arrêté, son paquet y est encore",
)
START = Text(
    en="To have it again, on {host}: systemctl enable --now corosync-qnetd",
    fr="Pour le retrouver, sur {host} : systemctl enable --now corosync-qnetd",
)
OTHERS = Text(
    code="qdevice.qnetd-in-use",
    en="Others need it by now, or may: {clusters}",
    fr="D'autres en ont maintenant besoin, ou peut-être : {clusters}",
)
UNFINISHED = Text(
    code="qdevice.qnetd-dpkg-interrupted",
    en="dpkg on {host} has something to finish: {said}",
    fr="dpkg sur {host} a quelque chose à finir : {said}",
)
