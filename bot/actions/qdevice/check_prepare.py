"""What forbids `qdevice setup --prepare`, and what it would install: asked of apt itself, on each host that lacks something."""

from __future__ import annotations

from collections.abc import Iterator

from bot.action import Finding, Level, no
from bot.actions.qdevice import check as forbids
from bot.actions.qdevice import check_outside, preparing, words
from bot.actions.qdevice import refusals_prepare as refusals
from bot.actions.qdevice.standing import Standing
from bot.cluster.apt import AptTrial, Obstacle
from bot.cluster.joining.words import MAKE_HOST_KEYS
from bot.names import NodeName
from bot.text import Text


def of_preparing(standing: Standing, address: str) -> Iterator[Finding]:
    facts, host = standing.facts, standing.beside
    keys = (facts.host_keys, words.ITS_HOST_KEYS), (facts.brief, words.ITS_LOGINS)
    asked = (facts.qnetd, words.ITS_QNETD), *keys, (facts.apt, words.THE_APT)
    yield from check_outside.of_login(standing, address, *asked)
    yield from forbids.silences(standing, facts.apt, words.THE_APT)
    if host is not None and host in facts.host_keys.by_node and not facts.host_keys.by_node[host].keys:
        yield no(refusals.NO_HOST_KEY.fill(host=host), MAKE_HOST_KEYS.fill(host=host))
    for each, package in _concerned(standing):
        if trial := facts.apt.by_node.get(each):
            yield from check_outside.of_apt(each, package, trial)
            yield from _to_install(each, package, trial)


def _concerned(standing: Standing) -> Iterator[tuple[NodeName, str]]:
    """Those that lack a package, and those where it is but half there."""
    wanted = dict(preparing.lacking(standing))
    every = {**dict.fromkeys(standing.nodes, preparing.NEEDED_HERE)}
    if standing.beside is not None:
        every[standing.beside] = preparing.NEEDED_THERE
    for host, package in every.items():
        trial = standing.facts.apt.by_node.get(host)
        if host in wanted or (trial and trial.obstacle is Obstacle.UNFINISHED and package in trial.said):
            yield host, package


def _to_install(host: NodeName, package: str, trial: AptTrial) -> Iterator[Finding]:
    values = {"host": host, "package": package}
    if trial.obstacle is Obstacle.UNKNOWN:
        yield no(refusals.NO_SUCH_PACKAGE.fill(**values), words.ADD_REPOSITORY.fill(host=host))
    if trial.renewed:
        yield no(refusals.RENEWS.fill(others=", ".join(trial.renewed), **values), words.RENEW_FIRST.fill(host=host))
    if trial.is_free and trial.fresh and not trial.renewed:
        yield Finding(Level.NOTE, COMES.fill(host=host, packages=", ".join(trial.fresh)))


COMES = Text(
    code="qdevice.packages-to-install", en="On {host} apt installs {packages}", fr="Sur {host}, apt installe {packages}"
)
