"""What was found of the hosts, line by line as people go through it before they build a cluster."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from bot.action import Finding, Level
from bot.actions.build import refusals as build
from bot.cluster import authority_findings
from bot.cluster import network_texts as network
from bot.cluster.creating import refusals as creating
from bot.cluster.creating import texts
from bot.cluster.joining import consequences
from bot.cluster.joining import refusals as joining
from bot.text import Text


@dataclass(frozen=True)
class Line:
    """*level*: GOOD where nothing was found, else that of the worst. *found*: with what mends it."""

    text: Text
    level: Level
    found: tuple[Finding, ...] = ()


@dataclass(frozen=True)
class Topic:
    """*of*: the sentences that belong to it, as they are before they are filled in."""

    text: Text
    of: tuple[Text, ...]


def checklist(found: Sequence[Finding]) -> tuple[Line, ...]:
    """Every line; what belongs to none tells of the result, or is in a line of its own where it forbids something."""
    heard, *more = (_line(topic.text, found, topic.of) for topic in TOPICS)
    if heard.level is Level.BAD:  # then the rest is not known of all hosts
        more = [each if each.found else Line(each.text, Level.UNKNOWN) for each in more]
    known = {text.code for topic in TOPICS for text in topic.of}
    rest = tuple(each for each in found if each.blocks and each.text.code not in known)
    return (heard, *more, *([Line(OTHER, Level.BAD, rest)] if rest else []), Line(UDP, Level.UNKNOWN))


def _line(text: Text, found: Iterable[Finding], of: tuple[Text, ...]) -> Line:
    wanted = {each.code for each in of}
    here = tuple(each for each in found if each.text.code in wanted and each.level in _WORST)
    return Line(text, min((each.level for each in here), key=_WORST.index, default=Level.GOOD), here)


_WORST = (Level.BAD, Level.UNKNOWN, Level.WARNING)  # a note is no objection
OTHER = Text(en="What else stands in the way", fr="Ce qui gêne encore")
UDP = Text(
    en="UDP 5405-5412 passes between them, which cannot be seen before corosync runs",
    fr="UDP 5405-5412 passe entre eux, ce qui ne se voit pas avant que corosync tourne",
)
TOPICS = (
    Topic(
        Text(en="Every host answers, and is the one meant", fr="Chaque hôte répond, et c'est bien lui"),
        (
            creating.NO_SUCH_NODE,
            creating.SILENT,
            creating.NOT_KNOWN,
            creating.OTHER_HOST,
            joining.NOT_LISTED,
            joining.NEW_SILENT,
            joining.MEMBER_SILENT,
            joining.OTHER_HOST,
            joining.NOT_KNOWN,
            build.TWICE,
        ),
    ),
    Topic(
        Text(
            en="None is in another cluster, nor has left of one",
            fr="Aucun n'est dans un autre cluster ni n'en garde de restes",
        ),
        (
            creating.MEMBER,
            creating.LEFTOVERS,
            creating.RUNNING,
            creating.NOT_MOUNTED,
            creating.READ_ONLY,
            creating.CLUSTER_THERE,
            creating.NAME_CONFIGURED,
            creating.NAME_TAKEN,
            joining.NO_CLUSTER,
            joining.NOT_A_MEMBER,
            joining.HAS_CONF,
            joining.HAS_AUTHKEY,
            joining.COROSYNC_RUNS,
            joining.NO_PMXCFS,
            joining.NAME_TAKEN,
            joining.ID_TAKEN,
            joining.NO_QUORUM,
            joining.LOSES_QUORUM,
            joining.DISAGREE,
            joining.READ_ONLY,
            joining.QDEVICE,
            build.ALL_THERE,
        ),
    ),
    Topic(
        Text(en="All have the same Proxmox VE", fr="Tous ont le même Proxmox VE"),
        (
            texts.PVE_DIFFERS,
            texts.COROSYNC_DIFFERS,
            joining.OTHER_MAJOR,
            consequences.OTHER_POINT,
            consequences.OTHER_COROSYNC,
        ),
    ),
    Topic(
        Text(
            en="Host names mean the hosts' own addresses, not 127.0.1.1",
            fr="Les noms d'hôtes désignent leurs propres adresses, pas 127.0.1.1",
        ),
        (
            creating.UNRESOLVED,
            creating.NAME_ELSEWHERE,
            joining.NAME_UNKNOWN,
            joining.NAME_LOOPBACK,
            joining.NAME_FOREIGN,
        ),
    ),
    Topic(
        Text(en="The clocks agree to a second", fr="Les horloges s'accordent à la seconde"),
        (creating.CLOCK, texts.CLOCK_OFF, joining.CLOCK),
    ),
    Topic(
        Text(en="Those that join have no guests", fr="Ceux qui rejoignent n'ont pas de machines"),
        (joining.HAS_GUESTS,),
    ),
    Topic(
        Text(en="They reach each other on every link", fr="Ils se joignent sur chaque lien"),
        (
            creating.NO_LINK0,
            joining.NO_ADDRESS,
            joining.LINK_MISSING,
            joining.LINK_AMBIGUOUS,
            joining.LINK_UNKNOWN,
            joining.NETWORK_UNKNOWN,
            joining.ADDRESS_TAKEN,
            joining.INTERFACES,
            build.OTHER_LINKS,
            build.OTHER_ADDRESSES,
            network.LOOPBACK,
            network.NOT_LOCAL,
            network.TWICE,
            network.ALIKE,
            network.DOWN,
            network.NOWHERE,
            network.MTU,
            network.NO_PING,
            network.UNKNOWN_WAY,
            network.NO_ANSWER,
            network.FRAGMENTS,
            network.SLOW,
            network.TOO_SLOW,
        ),
    ),
    Topic(
        Text(
            en="Root's way from one to the other is open: TCP 22 and 8006, keys, certificates",
            fr="L'accès de root de l'un à l'autre est ouvert : TCP 22 et 8006, clés, certificats",
        ),
        (
            network.PORT,
            joining.PORT_CLOSED,
            joining.BOT_KEY,
            joining.SAME_KEY,
            joining.SECOND_FACTOR,
            joining.NO_CERTIFICATE,
            authority_findings.CA_BROKEN,
            authority_findings.CA_ENDING,
            authority_findings.CA_EXPIRED,
            joining.COPIES_DIFFER,
            joining.WRONG_FINGERPRINT,
            joining.SERVES_OTHER,
            joining.NO_OWN_KEY,
            joining.NO_HOST_KEY,
            consequences.KEYS_GO,
        ),
    ),
)
