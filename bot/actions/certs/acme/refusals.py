"""All that forbids a change about ACME beside what forbids any change of certificates."""

from __future__ import annotations

from bot.text import Text

ACCOUNT_THERE = Text(
    code="acme.account-exists", en="The account {name} is there already", fr="Le compte {name} existe déjà"
)
PLUGIN_THERE = Text(
    code="acme.plugin-exists", en="The plugin {name} is there already", fr="Le plugin {name} existe déjà"
)
NO_ACCOUNT = Text(
    code="acme.unknown-account",
    en="The cluster has no ACME account {name}: it has {known}",
    fr="Le cluster n'a pas de compte ACME {name} : il a {known}",
)
NO_PLUGIN = Text(
    code="acme.unknown-plugin",
    en="The cluster has no ACME plugin {name}: it has {known}",
    fr="Le cluster n'a pas de plugin ACME {name} : il a {known}",
)
NO_DOMAINS = Text(
    code="acme.no-domains",
    en="{node} has no domains to order a certificate for: “ACME domain list in node configuration is missing!”",
    fr="{node} n'a aucun domaine pour lequel commander un certificat : « ACME domain list in node configuration is missing! »",
)
TOO_MANY = Text(
    code="acme.too-many-domains",
    en="{count} domains are more than the six that a node can have",
    fr="{count} domaines, c'est plus que les six d'un nœud",
)
TWICE = Text(code="acme.duplicate-domain", en="{domain} stands there twice", fr="{domain} y figure deux fois")
NOTHING_CHANGES = Text(code="acme.no-change", en="That is how {node} has it already", fr="{node} l'a déjà ainsi")
CERTIFICATE_THERE = Text(
    code="acme.certificate-exists",
    en="{node} has a pveproxy-ssl.pem: without --force none is ordered over it",
    fr="{node} a un pveproxy-ssl.pem : sans --force aucun n'est commandé par-dessus",
)
