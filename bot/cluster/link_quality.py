"""Links that are up, but slow, narrow or unsteady. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from bot.action import Finding, Level
from bot.cluster.link_ends import SLOW_US, TOO_SLOW_US, Pair, usual_mtu
from bot.text import Text, counted

_MTU_MARGIN = 100
FEW = 3  # so many connections of a link are told one by one


@dataclass(frozen=True)
class Flaw:
    """*size*: of the same kind the greater one is worse."""

    pair: Pair
    size: int
    finding: Finding


def flaws(found: tuple[Pair, ...]) -> tuple[Flaw, ...]:
    mtus = usual_mtu(found)
    return tuple(flaw for pair in found for flaw in _of(pair, mtus.get(pair.link, 0)))


def findings(found: tuple[Pair, ...]) -> Iterator[Finding]:
    """Of what many connections of one link have in common, the worst."""
    alike: dict[tuple[int, str], list[Flaw]] = {}
    for flaw in flaws(found):
        alike.setdefault((flaw.pair.link, flaw.finding.code), []).append(flaw)
    for some in alike.values():
        if len(some) <= FEW:
            yield from (flaw.finding for flaw in some)
            continue
        worst = max(some, key=lambda flaw: flaw.size).finding
        yield replace(worst, text=LIKE_MORE.fill(worst=worst.text, more=len(some) - 1).with_code(worst.code))


def _of(pair: Pair, usual_mtu: int) -> Iterator[Flaw]:
    if pair.connected and pair.latency_us is not None and pair.latency_us >= SLOW_US:
        level = Level.BAD if pair.latency_us >= TOO_SLOW_US else Level.WARNING
        yield Flaw(pair, pair.latency_us, Finding(level, _said(pair, SLOW).fill(ms=pair.latency_us / 1000), SLOW_FIX))
    if pair.mtu is not None and pair.mtu < usual_mtu - _MTU_MARGIN:
        text = _said(pair, SMALL_MTU).fill(mtu=pair.mtu, usual=usual_mtu)
        yield Flaw(pair, -pair.mtu, Finding(Level.WARNING, text, MTU_FIX))
    if pair.downs > (0 if pair.connected else 1):
        times = counted(pair.downs, en=("time", "times"), fr=("fois", "fois"))
        yield Flaw(pair, pair.downs, Finding(Level.WARNING, _said(pair, FLAPS).fill(times=times), FLAPS_FIX))


def _said(pair: Pair, text: Text) -> Text:
    return text.fill(link=pair.link, a=pair.a, b=pair.b)


LIKE_MORE = Text(
    en="{worst}. {more} more connections of this link are like that, none worse",
    fr="{worst}. {more} autres connexions de ce lien sont dans ce cas, aucune pire",
)
SLOW = Text(
    code="link.high-latency",
    en="Link {link} between {a} and {b} takes {ms} ms on average: 5 is the limit for a steady cluster",
    fr="Le lien {link} entre {a} et {b} met {ms} ms en moyenne : 5 est la limite d'un cluster stable",
)
SLOW_FIX = Text(
    en="Give corosync a network of its own, without storage or migration traffic",
    fr="Donnez à corosync un réseau à lui, sans trafic de stockage ni de migration",
)
SMALL_MTU = Text(
    code="link.mtu-low",
    en="Link {link} between {a} and {b} carries only {mtu} bytes where the others carry {usual}",
    fr="Le lien {link} entre {a} et {b} ne passe que {mtu} octets là où les autres passent {usual}",
)
MTU_FIX = Text(
    en="Look for a switch, bridge or tunnel with a smaller MTU on that path",
    fr="Cherchez un commutateur, un pont ou un tunnel de MTU plus petit sur ce chemin",
)
FLAPS = Text(
    code="link.flapping",
    en="Link {link} between {a} and {b} went down {times} since corosync started",
    fr="Le lien {link} entre {a} et {b} est tombé {times} depuis le démarrage de corosync",
)
FLAPS_FIX = Text(
    en="See when in /pve-cluster corosync log: a restart of the peer counts too; otherwise look for a bad cable or an overloaded network",
    fr="Voyez quand dans /pve-cluster corosync log : un redémarrage de l'autre nœud compte aussi ; sinon cherchez un mauvais câble ou un réseau surchargé",
)
