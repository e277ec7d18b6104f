"""Known corosync log messages and their explanations."""

from __future__ import annotations

import re
from dataclasses import dataclass

from bot.core.action import Severity
from bot.core.i18n import Text


@dataclass(frozen=True)
class KnownMessage:
    """A log pattern with its severity, explanation and suggested fix."""

    pattern: re.Pattern[str]
    level: Severity
    meaning: Text
    fix: Text


def match_corosync_message(line: str) -> KnownMessage | None:
    """Return the first known message that matches `line`, or None."""
    return next((each for each in COROSYNC_MESSAGES if each.pattern.search(line)), None)


def define_message(pattern: str, level: Severity, meaning: Text, fix: Text) -> KnownMessage:
    """Build a `KnownMessage` from a regular expression that may match anywhere in a line."""
    return KnownMessage(re.compile(pattern), level, meaning, fix)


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
STATUS = Text(en="Check membership with /pve-cluster status", fr="Vérifiez les membres avec /pve-cluster status")
DIAGNOSE = Text(
    en="If a link is still down, find the cause with /pve-cluster diagnose",
    fr="Si un lien est encore coupé, cherchez la cause avec /pve-cluster diagnose",
)

COROSYNC_MESSAGES: tuple[KnownMessage, ...] = (
    define_message(
        r"config version \(\d+\) is different than my config version",
        Severity.BAD,
        Text(
            code="corosync.log-version-mismatch",
            en="corosync exited because its config_version differs from the cluster's",
            fr="corosync s'est arrêté car son config_version diffère de celui du cluster",
        ),
        FILE,
    ),
    define_message(
        r"parse error in config|parser error",
        Severity.BAD,
        Text(
            code="corosync.log-parse-error", en="corosync rejected its config", fr="corosync a rejeté sa configuration"
        ),
        LINT,
    ),
    define_message(
        r"Killed by node \d+",
        Severity.BAD,
        Text(
            code="corosync.log-killed",
            en="another node killed this corosync: it was removed from the cluster while running",
            fr="un autre nœud a tué ce corosync : il a été retiré du cluster en marche",
        ),
        STATUS,
    ),
    define_message(
        r"exiting with status",
        Severity.BAD,
        Text(
            code="corosync.log-error-exit",
            en="corosync exited with an error",
            fr="corosync s'est arrêté sur une erreur",
        ),
        LINT,
    ),
    define_message(
        r"Retransmit List",
        Severity.WARNING,
        Text(
            code="corosync.log-retransmits",
            en="retransmits: packet loss or an overloaded node",
            fr="retransmissions : perte de paquets ou nœud surchargé",
        ),
        NETWORK,
    ),
    define_message(
        r"Token has not been received|token was lost|processor failed, forming new configuration",
        Severity.WARNING,
        Text(
            code="corosync.log-token-timeout",
            en="token timeout: the network is slow or a node stopped",
            fr="expiration du token : réseau lent ou nœud arrêté",
        ),
        NETWORK,
    ),
    define_message(
        r"not scheduled for",
        Severity.WARNING,
        Text(
            code="corosync.log-scheduling-pause",
            en="corosync was not scheduled in time: the node is overloaded or was paused",
            fr="corosync a manqué de temps processeur : nœud surchargé ou suspendu",
        ),
        Text(en="Check the node's load", fr="Vérifiez la charge du nœud"),
    ),
    define_message(
        r"has no active links",
        Severity.WARNING,
        Text(
            code="corosync.log-no-active-links",
            en="a node could not be reached on any link",
            fr="un nœud était injoignable sur tous les liens",
        ),
        NETWORK,
    ),
    define_message(
        r"link: \d+ (?:\(.*\) )?is down",
        Severity.WARNING,
        Text(
            code="corosync.log-link-down",
            en="a link to another node went down",
            fr="un lien vers un autre nœud est tombé",
        ),
        NETWORK,
    ),
    define_message(
        r"Failed to receive the leave message",
        Severity.WARNING,
        Text(
            code="corosync.log-member-lost",
            en="a node left unexpectedly",
            fr="un nœud a quitté le cluster inopinément",
        ),
        STATUS,
    ),
    define_message(
        r"Unable to decrypt packet|Digest does not match",
        Severity.WARNING,
        Text(
            code="corosync.log-decrypt-failed",
            en="packets could not be decrypted: the sender has a different authkey or crypto settings",
            fr="des paquets étaient indéchiffrables : l'émetteur a une autre authkey ou d'autres réglages de chiffrement",
        ),
        DIAGNOSE,
    ),
    define_message(
        r"Packet rejected from",
        Severity.WARNING,
        Text(
            code="corosync.log-packet-rejected",
            en="packets from an unlisted address were rejected: a removed node still runs, or an address changed",
            fr="des paquets d'une adresse non listée ont été rejetés : un nœud retiré tourne encore, ou une adresse a changé",
        ),
        DIAGNOSE,
    ),
    define_message(
        r"Internal value was NOT changed",
        Severity.WARNING,
        Text(
            code="corosync.log-reload-refused",
            en="a reload was refused: changing a link's address or transport needs a restart",
            fr="un rechargement a été refusé : changer l'adresse ou le transport d'un lien exige un redémarrage",
        ),
        FILE,
    ),
    define_message(
        r"cannot be changed at run-time",
        Severity.WARNING,
        Text(
            code="corosync.log-restart-required",
            en="a setting was changed that takes effect only after a restart of corosync",
            fr="un réglage modifié ne prendra effet qu'après un redémarrage de corosync",
        ),
        FILE,
    ),
    define_message(
        r"link: \d+ (?:\(.*\) )?is up",
        Severity.NOTE,
        Text(
            code="corosync.log-link-up", en="a link to another node came up", fr="un lien vers un autre nœud est revenu"
        ),
        NETWORK,
    ),
    define_message(
        r"A new membership",
        Severity.NOTE,
        Text(
            code="corosync.log-membership-changed",
            en="membership changed",
            fr="la liste des membres a changé",
        ),
        STATUS,
    ),
    define_message(
        r"Config reload requested",
        Severity.NOTE,
        Text(
            code="corosync.log-reloaded",
            en="the config was reloaded cluster-wide",
            fr="la configuration a été rechargée sur tout le cluster",
        ),
        FILE,
    ),
)
