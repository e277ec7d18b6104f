"""Links that are up, but slow, narrow or unsteady. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from bot.action import Finding, Level
from bot.cluster.link_ends import MIN_MTU_V4, MIN_MTU_V6, SLOW_US, TOO_SLOW_US, Pair, usual_mtu
from bot.text import Text, counted

_MTU_MARGIN = 100
_MAX_OVERHEAD = 200  # IP, UDP, knet and crypto headers; 103 bytes with Proxmox VE's defaults
_DISCOVERY_PINGS = 60  # about 50 s with the default token; on a healthy path discovery takes under a second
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
    for (link, code), some in alike.items():
        if len(some) <= (1 if code in {MTU_STALLED.code, BELOW_INTERFACE.code} else FEW):
            yield from (flaw.finding for flaw in some)
            continue
        worst = max(some, key=lambda flaw: flaw.size).finding
        yield replace(worst, text=LIKE_MORE.fill(link=link, worst=worst.text, more=len(some) - 1).with_code(worst.code))


def _of(pair: Pair, usual_mtu: int) -> Iterator[Flaw]:
    if pair.connected and pair.latency_us is not None and pair.latency_us >= SLOW_US:
        level = Level.BAD if pair.latency_us >= TOO_SLOW_US else Level.WARNING
        yield Flaw(pair, pair.latency_us, Finding(level, _said(pair, SLOW).fill(ms=pair.latency_us / 1000), SLOW_FIX))
    yield from _of_mtu(pair, usual_mtu)
    failures = pair.downs - pair.orderly_downs
    if failures > (0 if pair.connected else 1):
        times = counted(failures, en=("time", "times"), fr=("fois", "fois"))
        yield Flaw(pair, failures, Finding(Level.WARNING, _said(pair, FLAPS).fill(times=times), FLAPS_FIX))


def _of_mtu(pair: Pair, usual_mtu: int) -> Iterator[Flaw]:
    initial = MIN_MTU_V6 if pair.is_ipv6 else MIN_MTU_V4
    settled = [end.mtu for end in pair.ends if end.connected and (end.mtu > initial or end.samples >= _DISCOVERY_PINGS)]
    if not settled:
        return
    mtu, interface = min(settled), pair.interface_mtu
    is_narrow = interface is not None and mtu < interface - _MAX_OVERHEAD
    if mtu <= MIN_MTU_V4 and (interface is None or is_narrow):
        text = MTU_STALLED
    elif mtu < usual_mtu - _MTU_MARGIN:
        text = SMALL_MTU.fill(usual=usual_mtu)
    elif is_narrow:
        text = BELOW_INTERFACE.fill(interface=interface)
    else:
        return
    fix = MTU_FIX
    if interface and is_narrow:
        fix = PROBE_FIX.fill(interface=interface, payload=interface - (48 if pair.is_ipv6 else 28))
    yield Flaw(pair, -mtu, Finding(Level.WARNING, _said(pair, text).fill(mtu=mtu), fix))


def _said(pair: Pair, text: Text) -> Text:
    return text.fill(link=pair.link, a=pair.a, b=pair.b)


LIKE_MORE = Text(
    en="{worst}. {more} more {more:connection|connections} of this link {more:is|are} like that, none worse",
    fr="{worst}. {more} {more:autre connexion|autres connexions} de ce lien {more:est|sont} dans ce cas, aucune pire",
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
MTU_STALLED = Text(
    code="link.mtu-discovery-stalled",
    en="MTU discovery does not finish on link {link} between {a} and {b}: the MTU is still the initial {mtu} bytes",
    fr="La découverte du MTU n'aboutit pas sur le lien {link} entre {a} et {b} : il reste à sa valeur initiale de {mtu} octets",
)
BELOW_INTERFACE = Text(
    code="link.mtu-below-interface",
    en="Link {link} between {a} and {b} carries only {mtu} bytes although the interface MTU is {interface}",
    fr="Le lien {link} entre {a} et {b} ne passe que {mtu} octets alors que le MTU de l'interface est de {interface}",
)
PROBE_FIX = Text(
    en="Run ping -M do -s {payload} between all nodes to find the path with a smaller MTU. Allow MTU {interface} on every "
    "interface and switch port of this network, or lower it on all nodes",
    fr="Lancez ping -M do -s {payload} entre tous les nœuds pour trouver le chemin au MTU plus petit. Autorisez un MTU de "
    "{interface} sur chaque interface et port de commutateur de ce réseau, ou abaissez-le sur tous les nœuds",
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
    en="See when in /pve-cluster corosync log; look for a bad cable or an overloaded network",
    fr="Voyez quand dans /pve-cluster corosync log ; cherchez un mauvais câble ou un réseau surchargé",
)
