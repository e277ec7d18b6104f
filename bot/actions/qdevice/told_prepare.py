"""What is told of `qdevice setup --prepare` when a step did not succeed: what came, what did not, why, and how it goes away again."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level
from bot.actions.qdevice import preparing, words
from bot.actions.qdevice.facts import SetupArgs
from bot.actions.qdevice.standing import Standing
from bot.actions.qdevice.told_apt import why_not
from bot.cluster.brief_login import HOURS
from bot.names import NodeName
from bot.text import Text


def of_packages(before: Standing, now: Standing) -> Iterator[Finding]:
    """Of each host that lacked one."""
    still = dict(preparing.lacking(now))
    for host, package in preparing.lacking(before):
        values = {"host": host, "package": package}
        if not _says(now, host):
            yield Finding(Level.UNKNOWN, UNSAID.fill(**values))
        elif host in still:
            yield Finding(Level.BAD, LACKS.fill(**values))
            yield from why_not(host, package, now.facts.apt.by_node.get(host))
        else:
            yield Finding(Level.NOTE, HAS.fill(**values), TAKE_AWAY.fill(**values))
            yield from _half(host, package, now)


def of_qnetd(before: Standing, now: Standing) -> Iterator[Finding]:
    host = now.beside
    qnetd = now.facts.qnetd.by_node.get(host) if host else None
    if preparing.starts(before) and qnetd is not None and qnetd.installed:
        text, level = (RUNS, Level.NOTE) if qnetd.running else (OFF, Level.BAD)
        yield Finding(level, text.fill(host=host), None if qnetd.running else SEE_UNIT.fill(host=host))


def of_login(args: SetupArgs, before: Standing, now: Standing) -> Iterator[Finding]:
    """Of a login that was let in for a while: whether it was taken back."""
    host, executor = now.beside, before.executor
    if host is None or not preparing.needs_login(before, args.address):
        return
    values = {"node": executor, "host": host, "tag": preparing.tag(executor), "hours": HOURS}
    if not now.ring or now.executor != executor or executor not in now.facts.trust.by_node:
        yield Finding(Level.UNKNOWN, MAYBE_LET_IN.fill(**values))
    elif not preparing.is_let_in(now, args.address):
        yield Finding(Level.NOTE, NOT_LET_IN.fill(**values))
    elif preparing.has_brief_login(now) is False:
        yield Finding(Level.NOTE, KEEPS.fill(address=args.address))
    else:
        yield Finding(Level.WARNING, STILL_LET_IN.fill(**values), TAKE_BACK.fill(**values))


def _says(now: Standing, host: NodeName) -> bool:
    return host in (now.facts.qnetd.by_node if host == now.beside else now.facts.daemon.by_node)


def _half(host: NodeName, package: str, now: Standing) -> Iterator[Finding]:
    trial = now.facts.apt.by_node.get(host)
    if trial is not None and package in trial.said:
        yield Finding(Level.BAD, HALF.fill(host=host, package=package), words.CONFIGURE_ALL.fill(host=host))


UNSAID = Text(
    code="qdevice.install-unknown",
    en="{host} does not say whether it has {package} now",
    fr="{host} ne dit pas s'il a {package} maintenant",
)
LACKS = Text(
    code="qdevice.install-failed", en="{host} still lacks {package}", fr="Il manque toujours {package} à {host}"
)
HAS = Text(
    code="qdevice.package-installed",
    en="{host} has {package} now: it stays, and does nothing by itself",
    fr="{host} a {package} maintenant : il reste, et ne fait rien de lui-même",
)
TAKE_AWAY = Text(
    en="To take it away again, on {host}: apt-get remove {package}",
    fr="Pour l'enlever, sur {host} : apt-get remove {package}",
)
HALF = Text(
    code="qdevice.package-half-installed",
    en="{package} on {host} is only half installed: its own setup did not succeed",
    fr="{package} sur {host} n'est installé qu'à moitié : sa propre configuration n'a pas réussi",
)
RUNS = Text(
    code="qdevice.qnetd-started",
    en="qnetd runs on {host} now, and serves nobody yet",
    fr="qnetd tourne maintenant sur {host}, et ne sert encore personne",
)
OFF = Text(code="qdevice.qnetd-not-started", en="qnetd does not run on {host}", fr="qnetd ne tourne pas sur {host}")
SEE_UNIT = Text(
    en="On {host}: journalctl -u corosync-qnetd; systemctl enable --now corosync-qnetd",
    fr="Sur {host} : journalctl -u corosync-qnetd ; systemctl enable --now corosync-qnetd",
)
KEEPS = Text(
    code="qdevice.root-login-kept",
    en="Root of a node can go on logging in to {address} as root: pvecm needed it, and corosync does not. To take its key out of "
    "/root/.ssh/authorized_keys there is yours to decide",
    fr="Le root d'un nœud peut continuer à se connecter en root sur {address} : pvecm en avait besoin, corosync non. À vous de "
    "décider s'il faut y enlever sa clé de /root/.ssh/authorized_keys",
)
STILL_LET_IN = Text(
    code="qdevice.temporary-login-active",
    en="root of {node} can still log in to {host}; if by the line “{tag}” of its authorized_keys, {hours} h at most. Lines of "
    "known_hosts on {node} with the same words are true and do no harm",
    fr="root de {node} peut encore se connecter à {host} ; si c'est par la ligne « {tag} » de son authorized_keys, {hours} h au plus. "
    "Les lignes de known_hosts sur {node} avec les mêmes mots sont vraies et sans danger",
)
TAKE_BACK = Text(
    en="To end it now, on {host}: sed -i '/{tag}$/d' /root/.ssh/authorized_keys",
    fr="Pour y mettre fin maintenant, sur {host} : sed -i '/{tag}$/d' /root/.ssh/authorized_keys",
)
MAYBE_LET_IN = Text(
    code="qdevice.temporary-login-unknown",
    en="Nobody can tell whether root of {node} can still log in to {host}; if so, by the line “{tag}” of its authorized_keys, and "
    "{hours} h at most",
    fr="Personne ne peut dire si root de {node} peut encore se connecter à {host} ; si oui, par la ligne « {tag} » de son "
    "authorized_keys, et {hours} h au plus",
)
NOT_LET_IN = Text(
    code="qdevice.temporary-login-removed",
    en="root of {node} cannot log in to {host} any more; lines “{tag}” of its known_hosts may be there, are true and do no harm",
    fr="root de {node} ne peut plus se connecter à {host} ; des lignes « {tag} » peuvent rester dans son known_hosts, vraies et "
    "sans danger",
)
