"""What forbids `remove NODE --cleanup`, whoever approves."""

from __future__ import annotations

from bot.text import Text

NO_VIEW = Text(
    code="remove.cleanup-quorum-unknown",
    en="No node says how the votes stand: nobody can write /etc/pve",
    fr="Aucun nœud ne dit où en sont les voix : personne ne peut écrire dans /etc/pve",
)
NO_QUORUM = Text(
    code="remove.cleanup-no-quorum",
    en="There is no quorum ({votes} of {needed} votes): /etc/pve cannot be written",
    fr="Il n'y a pas de quorum ({votes} voix sur {needed}) : /etc/pve n'accepte aucune écriture",
)
READ_ONLY = Text(
    code="remove.cleanup-read-only",
    en="/etc/pve is still read-only on {executor}, although corosync has quorum there",
    fr="/etc/pve est encore en lecture seule sur {executor}, alors que corosync y a le quorum",
)
TWO_CLUSTERS = Text(
    code="remove.cleanup-multiple-clusters",
    en="The nodes that answer are not all in one cluster: {views}",
    fr="Les nœuds qui répondent ne sont pas tous dans le même cluster : {views}",
)
STILL_LISTED = Text(
    code="remove.cleanup-still-listed",
    en="{node} is still a node of the cluster, by corosync.conf on {nodes}",
    fr="{node} est encore un nœud du cluster, d'après corosync.conf sur {nodes}",
)
STILL_A_MEMBER = Text(
    code="remove.cleanup-still-member",
    en="{node} is still a member of the cluster, by /etc/pve/.members on {nodes}",
    fr="{node} est encore membre du cluster, d'après /etc/pve/.members sur {nodes}",
)
THINKS_IT_IS_A_MEMBER = Text(
    code="remove.cleanup-node-returned",
    en="{node} is up, and takes itself for a member of the cluster: it came back after its removal",
    fr="{node} est allumé et se croit membre du cluster : il est revenu après son retrait",
)
MEMBER_SILENT = Text(
    code="remove.cleanup-member-unreachable",
    en="{member} is in the ring and does not tell the bot whether it still knows {node}: {why}",
    fr="{member} est dans l'anneau et ne dit pas au bot s'il connaît encore {node} : {why}",
)
CHANGING = Text(
    code="remove.cleanup-conf-change-in-progress",
    en="Somebody else is changing corosync.conf: {path} is there",
    fr="Quelqu'un d'autre modifie corosync.conf : {path} existe",
)
GUESTS = Text(
    code="remove.cleanup-has-guests",
    en="/etc/pve/nodes/{node} holds guests, and may be all that is left of them: {guests}",
    fr="/etc/pve/nodes/{node} contient des machines, et peut-être tout ce qu'il en reste : {guests}",
)
SERVICES = Text(
    code="remove.cleanup-has-ha-services",
    en="HA has services on {node}: {services}",
    fr="La HA a des services sur {node} : {services}",
)
BOT_KEY = Text(
    code="remove.cleanup-bot-key-conflict",
    en="The key with which the bot itself logs in is named {name}, as that of {node} is",
    fr="La clé avec laquelle le bot lui-même se connecte s'appelle {name}, comme celle de {node}",
)
NOT_KNOWN = Text(
    code="remove.cleanup-read-failed",
    en="{executor} does not say {what}: {why}",
    fr="{executor} ne dit pas {what} : {why}",
)
NOTHING = Text(
    code="remove.cleanup-nothing-to-do",
    en="There is nothing of {node} to clean up",
    fr="Il n'y a rien de {node} à nettoyer",
)
