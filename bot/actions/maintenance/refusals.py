"""What forbids to put a node into maintenance, or to take it out."""

from bot.text import Text

NO_VIEW = Text(
    code="maintenance.no-corosync",
    en="On no node that answers does corosync run: nobody can say how the cluster stands",
    fr="Corosync ne tourne sur aucun nœud qui répond : personne ne peut dire où en est le cluster",
)
NO_SUCH_NODE = Text(
    code="maintenance.unknown-node",
    en="This cluster has no node “{node}”: it has {known}",
    fr="Ce cluster n'a pas de nœud « {node} » : il a {known}",
)
NO_QUORUM = Text(
    code="maintenance.quorum-required",
    en="There is no quorum ({present} of {needed} votes needed): HA takes no commands and moves nothing",
    fr="Il n'y a pas de quorum ({present} voix sur {needed} nécessaires) : la HA ne prend pas d'ordre et ne déplace rien",
)
NO_TELLER = Text(
    code="maintenance.no-writable-node",
    en="No node of the ring can be told: on none that answers does /etc/pve take writes",
    fr="Aucun nœud de l'anneau ne peut recevoir l'ordre : /etc/pve n'accepte d'écriture sur aucun de ceux qui répondent",
)
NOT_KNOWN = Text(
    code="maintenance.facts-missing",
    en="No node says {what}, so nothing is done on a guess",
    fr="Aucun nœud ne dit {what} ; rien n'est fait au jugé",
)
DISARMED = Text(
    code="maintenance.armed-ha-required",
    en="HA is {state}: its manager ignores this command until HA is armed again",
    fr="La HA est {state} : son gestionnaire ignore cet ordre tant qu'elle n'est pas réarmée",
)
TOO_OLD = Text(
    code="maintenance.unsupported",
    en="{nodes}: this pve-ha-manager has no maintenance mode, which came with 3.6.0 (Proxmox VE 7.4)",
    fr="{nodes} : ce pve-ha-manager n'a pas de mode maintenance, venu avec 3.6.0 (Proxmox VE 7.4)",
)
ASLEEP = Text(
    code="maintenance.manager-idle",
    en="HA has no services, and on {nodes} its manager then sleeps and takes no command: pve-ha-manager before 4.0.6",
    fr="La HA n'a aucun service, et sur {nodes} son gestionnaire dort alors et ne prend pas d'ordre : pve-ha-manager avant 4.0.6",
)
