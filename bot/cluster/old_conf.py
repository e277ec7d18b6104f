"""What a node that is off while corosync.conf changes does to the others when it comes back, in words."""

from __future__ import annotations

from bot.text import Text

# It joins the ring with the old file and exits at once, which their pmxcfs may not survive (corosync-pve, changelog of 3.1.10-pve3).
ALSO_OFF = Text(
    code="conf.offline-node-outdated",
    en="While {other} is off it keeps version {version} of corosync.conf. Before corosync 3.1.10-pve3 its return can then stop "
    "/etc/pve on all nodes: bring it back first, or copy the new file to it before its corosync reaches the others",
    fr="Tant que {other} est éteint, il garde la version {version} de corosync.conf. Avant corosync 3.1.10-pve3, son retour peut "
    "alors figer /etc/pve partout : ramenez-le d'abord, ou copiez-y le nouveau fichier avant que son corosync joigne les autres",
)
