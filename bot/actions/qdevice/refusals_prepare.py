"""Everything that forbids `qdevice setup --prepare` besides, whoever approves."""

from __future__ import annotations

from bot.text import Text

NO_SUCH_PACKAGE = Text(
    code="qdevice.package-unavailable",
    en="apt on {host} knows no package {package}",
    fr="apt sur {host} ne connaît pas de paquet {package}",
)
RENEWS = Text(
    code="qdevice.install-would-upgrade",
    en="To install {package} on {host}, apt would also bring newer versions of what runs there: {others}",
    fr="Pour installer {package} sur {host}, apt mettrait aussi à jour ce qui y tourne : {others}",
)
NO_HOST_KEY = Text(
    code="qdevice.host-key-missing", en="{host} has no SSH host key", fr="{host} n'a pas de clé d'hôte SSH"
)
