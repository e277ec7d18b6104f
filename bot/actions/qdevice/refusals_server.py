"""Everything that forbids `qdevice remove --server` besides, whoever approves."""

from __future__ import annotations

from bot.text import Text

OTHERS_CONNECTED = Text(
    code="qdevice.qnetd-other-clients",
    en="qnetd on {host} serves others than the cluster that leaves it: {clusters}",
    fr="qnetd sur {host} sert d'autres que le cluster qui le quitte : {clusters}",
)
OTHERS_SIGNED = Text(
    code="qdevice.qnetd-other-certs",
    en="qnetd on {host} has signed certificates of other clusters, connected now or not: {clusters}",
    fr="qnetd sur {host} a signé des certificats d'autres clusters, connectés maintenant ou non : {clusters}",
)
ALSO_REMOVES = Text(
    code="qdevice.apt-removes-others",
    en="With {package}, apt on {host} would take away more: {others}",
    fr="Avec {package}, apt sur {host} enlèverait aussi : {others}",
)
