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
    code="acme.account-exists", en="ACME account {name} already exists", fr="Le compte ACME {name} existe déjà"
)
PLUGIN_EXISTS = Text(
    code="acme.plugin-exists", en="ACME plugin {name} already exists", fr="Le plugin ACME {name} existe déjà"
)
NO_ACCOUNT = Text(
    code="acme.unknown-account",
    en="The cluster has no ACME account {name}. Accounts: {known}",
    fr="Le cluster n'a pas de compte ACME {name}. Comptes : {known}",
)
NO_PLUGIN = Text(
    code="acme.unknown-plugin",
    en="The cluster has no ACME plugin {name}. Plugins: {known}",
    fr="Le cluster n'a pas de plugin ACME {name}. Plugins : {known}",
)
NO_DOMAINS = Text(
    code="acme.no-domains",
    en="{node} has no ACME domains. The order would fail with “ACME domain list in node configuration is missing!”",
    fr="{node} n'a aucun domaine ACME. La commande échouerait avec « ACME domain list in node configuration is "
    "missing! »",
)
TOO_MANY_DOMAINS = Text(
    code="acme.too-many-domains",
    en="A node can have at most 6 domains; you gave {count}",
    fr="Un nœud accepte 6 domaines au maximum ; vous en avez indiqué {count}",
)
DUPLICATE_DOMAIN = Text(code="acme.duplicate-domain", en="{domain} is listed twice", fr="{domain} figure en double")
NOTHING_CHANGES = Text(
    code="acme.no-change", en="{node} already has these ACME settings", fr="{node} a déjà ces paramètres ACME"
)
CERTIFICATE_EXISTS = Text(
    code="acme.certificate-exists",
    en="{node} already has a pveproxy-ssl.pem. Replacing it requires --force",
    fr="{node} a déjà un pveproxy-ssl.pem. Son remplacement exige --force",
)
