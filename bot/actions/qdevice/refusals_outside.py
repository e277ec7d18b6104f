"""Everything that forbids a change on the QDevice's own host, be it `setup --prepare` or `remove --server`, whoever approves."""

from __future__ import annotations

from bot.text import Text

NO_LOGIN = Text(
    code="qdevice.host-login-missing",
    en="The bot has no login on the QDevice's host, which this needs",
    fr="Le bot n'a pas d'accès à l'hôte du QDevice, ce que ceci demande",
)
HOST_SILENT = Text(
    code="qdevice.host-read-failed",
    en="{host}, outside of the cluster, does not say {what}: {why}",
    fr="{host}, hors du cluster, ne dit pas {what} : {why}",
)
OTHER_PLACE = Text(
    code="qdevice.host-address-mismatch",
    en="The host of the bot's login, {host}, does not have the address {address}",
    fr="L'hôte de l'accès du bot, {host}, n'a pas l'adresse {address}",
)
UNFINISHED = Text(
    code="qdevice.dpkg-interrupted",
    en="dpkg on {host} has something to finish first, whoever began it: {said}",
    fr="dpkg sur {host} doit d'abord finir quelque chose, qui que ce soit qui l'ait commencé : {said}",
)
APT_FAILS = Text(
    code="qdevice.apt-failed",
    en="apt on {host} would not do it for {package}: {said}",
    fr="apt sur {host} ne le ferait pas pour {package} : {said}",
)
