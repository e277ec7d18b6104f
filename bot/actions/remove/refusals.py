"""Blocking messages of `remove NODE`, used by `checks`, `quorum`, `offline` and `resources`."""

from __future__ import annotations

from bot.core.i18n import Text

QUORUM_UNKNOWN = Text(
    code="remove.quorum-unknown",
    en="Cannot remove {node}: no other node reported its quorum state",
    fr="Impossible de retirer {node} : aucun autre nœud n'a indiqué l'état du quorum",
)
NO_SUCH_NODE = Text(
    code="remove.unknown-node",
    en="Cluster {cluster} has no node “{node}”. Nodes: {known}",
    fr="Le cluster {cluster} n'a pas de nœud « {node} ». Nœuds : {known}",
)
NOT_CONFIGURED = Text(
    code="remove.node-not-configured",
    en="{node} is not in config.toml, so the bot cannot check that it is powered off",
    fr="{node} n'est pas dans config.toml : le bot ne peut pas vérifier qu'il est éteint",
)
NO_QUORUM = Text(
    code="remove.no-quorum",
    en="No quorum ({votes} of {needed} votes needed): /etc/pve is read-only",
    fr="Pas de quorum ({votes} voix sur {needed} requises) : /etc/pve est en lecture seule",
)
READ_ONLY = Text(
    code="remove.read-only",
    en="/etc/pve is still read-only on {executor}, although corosync has quorum there",
    fr="/etc/pve est encore en lecture seule sur {executor}, alors que corosync y a le quorum",
)
LOSES_QUORUM = Text(
    code="remove.would-lose-quorum",
    en="Without {node} there would be no quorum: {needed} of {expected} votes needed, {votes} present",
    fr="Sans {node}, il n'y aurait plus de quorum : {needed} voix nécessaires sur {expected}, {votes} présentes",
)
ONLINE = Text(
    code="remove.node-online",
    en="{node} is online according to {nodes}: removal would kill its corosync and, with HA, fence it",
    fr="{node} est en ligne selon {nodes} : le retirer tuerait son corosync et, avec la HA, déclencherait son fencing",
)
ANSWERS_SSH = Text(
    code="remove.node-answers-ssh",
    en="{node} still responds over SSH",
    fr="{node} répond encore par SSH",
)
ANSWERS_API = Text(
    code="remove.node-answers-api",
    en="{node} still responds on port 8006",
    fr="{node} répond encore sur le port 8006",
)
ANSWERS_MEMBER = Text(
    code="remove.node-answers-member",
    en="An address of {node} still responds: {address} ({ways}), probed from {member}",
    fr="Une adresse de {node} répond encore : {address} ({ways}), testée depuis {member}",
)
PROBE_FAILED = Text(
    code="remove.probe-failed",
    en="Cannot probe {node} from {member}: {why}",
    fr="Impossible de sonder {node} depuis {member} : {why}",
)
MEMBER_UNREACHABLE = Text(
    code="remove.member-unreachable",
    en="Cannot check whether online member {member} sees {node}: {why}",
    fr="Impossible de vérifier si le membre en ligne {member} voit {node} : {why}",
)
MEMBERS_DISAGREE = Text(
    code="remove.members-disagree",
    en="The members do not agree on {what}: {views}",
    fr="Les membres ne disent pas la même chose ; {what} : {views}",
)
OTHER_ALIVE = Text(
    code="remove.other-node-partitioned",
    en="{other} is up but outside the membership: it would keep a corosync.conf that lists {node}",
    fr="{other} est allumé mais hors de la partition : il garderait un corosync.conf contenant {node}",
)
CHANGING = Text(
    code="remove.conf-change-in-progress",
    en="Another change to corosync.conf is in progress: {path} exists",
    fr="Une autre modification de corosync.conf est en cours : {path} existe",
)
GUESTS = Text(code="remove.has-guests", en="{node} has guests: {guests}", fr="{node} a des machines : {guests}")
SERVICES = Text(
    code="remove.has-ha-services",
    en="{node} has HA resources: {services}",
    fr="{node} a des ressources HA : {services}",
)
ONLY_NODE_OF_RULE = Text(
    code="remove.only-node-of-rule",
    en="{node} is the only node of the HA rule {rule}: its guests would have nowhere to run",
    fr="{node} est le seul nœud de la règle HA {rule} : ses machines n'auraient nulle part où tourner",
)
REPLICATION = Text(
    code="remove.has-replication-jobs",
    en="Replication jobs still use {node}: {jobs}",
    fr="Des tâches de réplication utilisent encore {node} : {jobs}",
)
CEPH = Text(
    code="remove.has-ceph-daemons",
    en="Ceph has daemons on {node}: {daemons}",
    fr="Ceph a des démons sur {node} : {daemons}",
)
READ_FAILED = Text(
    code="remove.read-failed",
    en="Cannot read {what} on {executor}: {why}",
    fr="Impossible de lire {what} sur {executor} : {why}",
)
