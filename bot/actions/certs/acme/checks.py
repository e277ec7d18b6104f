"""Checks and refusals for ACME changes, in addition to those for any certificate change."""

from __future__ import annotations

from collections.abc import Iterator

from bot.actions.certs import checks
from bot.actions.certs import messages as cert_messages
from bot.actions.certs.acme import messages
from bot.actions.certs.acme.facts import Facts
from bot.core.action import Finding, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName


def check_node(node: NodeName, facts: Facts) -> Iterator[Finding]:
    """Check that the node can be changed and that its ACME configuration was read."""
    yield from checks.check_nodes((node,), facts)
    for fact, what in (
        (facts.accounts, messages.FACT_ACCOUNTS),
        (facts.plugins, messages.FACT_PLUGINS),
        (facts.acme, messages.FACT_NAMES),
    ):
        yield from checks.require_fact(node, fact, what)


def check_account(name: str, facts: Facts) -> Iterator[Finding]:
    if name not in facts.account_names:
        text = NO_ACCOUNT.format(name=name, known=", ".join(sorted(facts.account_names)) or cert_messages.NONE)
        yield blocker(text, messages.REGISTER.format(name=name))


def check_plugin(name: str, facts: Facts) -> Iterator[Finding]:
    if name not in facts.api_of:
        text = NO_PLUGIN.format(name=name, known=", ".join(sorted(facts.api_of)) or cert_messages.NONE)
        yield blocker(text, messages.ADD_PLUGIN.format(name=name))


ACCOUNT_EXISTS = Text(
    code="acme.account-exists", en="The account {name} is there already", fr="Le compte {name} existe déjà"
)
PLUGIN_EXISTS = Text(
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
TOO_MANY_DOMAINS = Text(
    code="acme.too-many-domains",
    en="{count} domains are more than the six that a node can have",
    fr="{count} domaines, c'est plus que les six d'un nœud",
)
DUPLICATE_DOMAIN = Text(
    code="acme.duplicate-domain", en="{domain} stands there twice", fr="{domain} y figure deux fois"
)
NOTHING_CHANGES = Text(code="acme.no-change", en="That is how {node} has it already", fr="{node} l'a déjà ainsi")
CERTIFICATE_EXISTS = Text(
    code="acme.certificate-exists",
    en="{node} has a pveproxy-ssl.pem: without --force none is ordered over it",
    fr="{node} a un pveproxy-ssl.pem : sans --force aucun n'est commandé par-dessus",
)
