"""The messages of corosync's log that mean something, in words."""

from __future__ import annotations

import re
from dataclasses import dataclass

from bot.action import Level
from bot.text import Text


@dataclass(frozen=True)
class Known:
    """A message that means something: how to tell it, how bad it is, what it says in words, what to do."""

    pattern: re.Pattern[str]
    level: Level
    meaning: Text
    fix: Text


def known(line: str) -> Known | None:
    """What *line* means, if it is one of the messages worth knowing."""
    return next((each for each in KNOWN if each.pattern.search(line)), None)


def means(pattern: str, level: Level, meaning: Text, fix: Text) -> Known:
    """*pattern*: a regular expression, searched in the line."""
    return Known(re.compile(pattern), level, meaning, fix)


NETWORK = Text(
    en="Look at the link with /pve-cluster links; keep storage and migration traffic off corosync's network",
    fr="Regardez le lien avec /pve-cluster links ; tenez stockage et migrations hors du réseau de corosync",
)
FILE = Text(
    en="Compare the copies with /pve-cluster corosync show", fr="Comparez les copies avec /pve-cluster corosync show"
)
LINT = Text(
    en="Check the file with /pve-cluster corosync lint", fr="Vérifiez le fichier avec /pve-cluster corosync lint"
)
STATUS = Text(en="See who is a member with /pve-cluster status", fr="Voyez qui est membre avec /pve-cluster status")
DIAGNOSE = Text(
    en="If a link is still down, find the cause with /pve-cluster diagnose",
    fr="Si un lien est encore coupé, cherchez la cause avec /pve-cluster diagnose",
)

KNOWN: tuple[Known, ...] = (
    means(
        r"config version \(\d+\) is different than my config version",
        Level.BAD,
        Text(
            code="corosync.log-version-mismatch",
            en="this node has another config_version than the cluster, and corosync stopped itself",
            fr="ce nœud a un autre config_version que le cluster, et corosync s'est arrêté",
        ),
        FILE,
    ),
    means(
        r"parse error in config|parser error",
        Level.BAD,
        Text(code="corosync.log-parse-error", en="corosync refused its file", fr="corosync a refusé son fichier"),
        LINT,
    ),
    means(
        r"Killed by node \d+",
        Level.BAD,
        Text(
            code="corosync.log-killed",
            en="another node killed this corosync: it was removed from the cluster while running",
            fr="un autre nœud a tué ce corosync : il a été retiré du cluster en marche",
        ),
        STATUS,
    ),
    means(
        r"exiting with status",
        Level.BAD,
        Text(code="corosync.log-error-exit", en="corosync ended with an error", fr="corosync s'est terminé en erreur"),
        LINT,
    ),
    means(
        r"Retransmit List",
        Level.WARNING,
        Text(
            code="corosync.log-retransmits",
            en="messages were lost and sent again: the network loses packets or a node is overloaded",
            fr="des messages perdus ont été renvoyés : le réseau perd des paquets ou un nœud est surchargé",
        ),
        NETWORK,
    ),
    means(
        r"Token has not been received|token was lost|processor failed, forming new configuration",
        Level.WARNING,
        Text(
            code="corosync.log-token-timeout",
            en="the token did not come round in time: the network is slow or a node stopped",
            fr="le token n'est pas revenu à temps : le réseau est lent ou un nœud s'est arrêté",
        ),
        NETWORK,
    ),
    means(
        r"not scheduled for",
        Level.WARNING,
        Text(
            code="corosync.log-scheduling-pause",
            en="corosync did not get the processor in time: the node is overloaded or was paused",
            fr="corosync n'a pas eu le processeur à temps : le nœud est surchargé ou a été suspendu",
        ),
        Text(en="Look at the load of that node", fr="Regardez la charge de ce nœud"),
    ),
    means(
        r"has no active links",
        Level.WARNING,
        Text(
            code="corosync.log-no-active-links",
            en="a node could not be reached on any link",
            fr="un nœud était injoignable sur tous les liens",
        ),
        NETWORK,
    ),
    means(
        r"link: \d+ (?:\(.*\) )?is down",
        Level.WARNING,
        Text(
            code="corosync.log-link-down",
            en="a link to another node went down",
            fr="un lien vers un autre nœud est tombé",
        ),
        NETWORK,
    ),
    means(
        r"Failed to receive the leave message",
        Level.WARNING,
        Text(
            code="corosync.log-member-lost",
            en="a node vanished without saying goodbye",
            fr="un nœud a disparu sans prévenir",
        ),
        STATUS,
    ),
    means(
        r"Unable to decrypt packet|Digest does not match",
        Level.WARNING,
        Text(
            code="corosync.log-decrypt-failed",
            en="packets could not be decrypted: the sender has a different authkey or crypto settings",
            fr="des paquets étaient indéchiffrables : l'émetteur a une autre authkey ou d'autres réglages de chiffrement",
        ),
        DIAGNOSE,
    ),
    means(
        r"Packet rejected from",
        Level.WARNING,
        Text(
            code="corosync.log-packet-rejected",
            en="packets from an unlisted address were rejected: a removed node still runs, or an address changed",
            fr="des paquets d'une adresse non listée ont été rejetés : un nœud retiré tourne encore, ou une adresse a changé",
        ),
        DIAGNOSE,
    ),
    means(
        r"Internal value was NOT changed",
        Level.WARNING,
        Text(
            code="corosync.log-reload-refused",
            en="a reload was refused: changing a link's address or transport needs a restart",
            fr="un rechargement a été refusé : changer l'adresse ou le transport d'un lien exige un redémarrage",
        ),
        FILE,
    ),
    means(
        r"cannot be changed at run-time",
        Level.WARNING,
        Text(
            code="corosync.log-restart-required",
            en="a setting was changed that takes effect only after a restart of corosync",
            fr="un réglage modifié ne prendra effet qu'après un redémarrage de corosync",
        ),
        FILE,
    ),
    means(
        r"link: \d+ (?:\(.*\) )?is up",
        Level.NOTE,
        Text(
            code="corosync.log-link-up", en="a link to another node came up", fr="un lien vers un autre nœud est revenu"
        ),
        NETWORK,
    ),
    means(
        r"A new membership",
        Level.NOTE,
        Text(
            code="corosync.log-membership-changed",
            en="the set of members changed",
            fr="l'ensemble des membres a changé",
        ),
        STATUS,
    ),
    means(
        r"Config reload requested",
        Level.NOTE,
        Text(
            code="corosync.log-reloaded",
            en="the file was reloaded on the whole cluster",
            fr="le fichier a été rechargé sur tout le cluster",
        ),
        FILE,
    ),
)
