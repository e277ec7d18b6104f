"""`certs acme order --node NODE [--force]`: order a certificate and verify that port 8006 serves it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from bot.actions.certs import messages, renew, steps
from bot.actions.certs.acme import checks
from bot.actions.certs.acme import messages as acme_messages
from bot.actions.certs.acme.domain import format_domains
from bot.actions.certs.acme.facts import Facts, acme_preconditions
from bot.actions.certs.facts import current_votes
from bot.actions.certs.status import format_date
from bot.cluster.certs.acme import DIGEST_COMMAND
from bot.cluster.certs.facts import CUSTOM
from bot.cluster.changes import guards
from bot.core.action import Finding, Json, Report, Severity, Step, Votes, blocker
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName

TIMEOUT_S = 900  # DNS propagation is slow, and pvenode keeps polling the CA
SETTLE_S = 20


@dataclass(frozen=True)
class Args:
    node: NodeName = field(kw_only=True)
    force: bool = field(default=False, kw_only=True)


def nodes_to_query(args: Args) -> tuple[NodeName, ...]:
    return (args.node,)


def check(args: Args, facts: Facts) -> list[Finding]:
    return [
        *checks.check_node(args.node, facts),
        *_check_settings(args.node, facts),
        *_check_existing_certificate(args, facts),
        *_notes(args, facts),
    ]


def _check_settings(node: NodeName, facts: Facts) -> Iterator[Finding]:
    acme = facts.acme.by_node.get(node)
    if acme is None:
        return
    if not acme.plugin_of:
        yield blocker(checks.NO_DOMAINS.format(node=node), SET_FIRST.format(node=node))
        return
    yield from checks.check_account(acme.account, facts)
    for plugin in sorted({*acme.plugin_of.values()}):
        yield from checks.check_plugin(plugin, facts)


def _check_existing_certificate(args: Args, facts: Facts) -> Iterator[Finding]:
    found = facts.certificate(args.node, CUSTOM)
    if found and not args.force:
        yield blocker(checks.CERTIFICATE_EXISTS.format(node=args.node), FORCE.format(node=args.node))
    elif found:
        yield Finding(Severity.WARNING, REPLACED.format(issuer=found.issuer, until=format_date(found.not_after_us)))


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    acme = facts.acme.by_node.get(args.node)
    if acme and acme.plugin_of:
        yield Finding(Severity.NOTE, ORDER_DETAILS.format(domains=format_domains(acme), account=acme.account))
    yield Finding(Severity.WARNING, renew.FINGERPRINT_CHANGES.format(node=args.node), renew.SEE_FINGERPRINT)
    yield Finding(Severity.NOTE, renew.SESSIONS_INTERRUPTED.format(node=args.node))
    yield Finding(Severity.NOTE, AUTO_RENEWAL)


def summarize(args: Args, facts: Facts) -> Text:
    return SUMMARY.format(node=args.node, domains=", ".join(facts.acme.by_node[args.node].plugin_of))


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    held = guards.require_output("settings of the node", DIGEST_COMMAND, facts.acme.by_node[args.node].digest)
    guarded = guards.build_guard(*steps.node_guards(args.node, facts), held)
    argv = ("pvenode", "acme", "cert", "order", *(("--force", "1") if args.force else ()))
    return (
        Step(
            args.node,
            TITLE.format(node=args.node),
            argv,
            guarded,
            timeout_s=TIMEOUT_S,
            marker=acme_messages.DONE_MARKER,
        ),
    )


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    settings, custom = facts.acme.by_node[args.node].digest, facts.fingerprint(args.node, CUSTOM)
    return acme_preconditions(args.node, facts, settings=settings, custom=custom)


def predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = current_votes(facts, args.node)
    return now, now


def describe_undo(args: Args, _facts: Facts) -> Text:
    return UNDO.format(node=args.node)


def report(args: Args, before: Facts, after: Facts) -> Report:
    node = args.node
    level, text = _outcome(node, before, after)
    fix = messages.RESTART.format(node=node) if text is NOT_SERVED else acme_messages.SEE_LIST
    findings = () if level is Severity.GOOD else (Finding(Severity.NOTE, fix),)
    data: dict[str, Json] = {"fingerprint": after.fingerprint(node, CUSTOM), "served": after.served_fingerprint(node)}
    tables = (renew.certificate_table((node,), before, after),)
    return Report(
        level,
        text.format(node=node),
        findings=findings,
        tables=tables,
        next=(verbatim("/pve-cluster certs"),),
        data=data,
    )


def _outcome(node: NodeName, before: Facts, after: Facts) -> tuple[Severity, Text]:
    if node not in after.certificates.by_node or node not in after.served.by_node:
        return Severity.UNKNOWN, acme_messages.NO_ANSWER
    if after.fingerprint(node, CUSTOM) in {"", before.fingerprint(node, CUSTOM)}:
        return Severity.BAD, NOT_ORDERED
    return (Severity.GOOD, ORDERED) if after.serves_current_certificate(node) else (Severity.BAD, NOT_SERVED)


def failure_report(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    """Report from the certificate file: the CA may have issued it even though the step failed."""
    return report(args, before, after)


SUMMARY = Text(
    en="Order a certificate of the ACME authority for {node}: {domains}",
    fr="Commander un certificat de l'autorité ACME pour {node} : {domains}",
)
TITLE = Text(
    en="Order it on {node}; pvenode writes pveproxy-ssl.pem and reloads pveproxy",
    fr="Le commander sur {node} ; pvenode écrit pveproxy-ssl.pem et recharge pveproxy",
)
ORDER_DETAILS = Text(
    code="acme.order-summary",
    en="Domains and plugins: {domains}; account {account}",
    fr="Domaines et plugins : {domains} ; compte {account}",
)
SET_FIRST = Text(
    en="/pve-cluster certs acme domain DOMAIN --node {node}",
    fr="À faire : /pve-cluster certs acme domain DOMAINE --node {node}",
)
FORCE = Text(
    en="To replace it: /pve-cluster certs acme order --node {node} --force",
    fr="Pour le remplacer : /pve-cluster certs acme order --node {node} --force",
)
REPLACED = Text(
    code="acme.certificate-replaced",
    en="The pveproxy-ssl.pem that is there is written over: signed by {issuer}, until {until}; its key too, and no copy is kept",
    fr="Le pveproxy-ssl.pem présent est écrasé : signé par {issuer}, jusqu'au {until} ; sa clé aussi, et aucune copie n'est gardée",
)
AUTO_RENEWAL = Text(
    code="acme.automatic-renewal",
    en="pve-daily-update.timer renews it by itself 30 days before the end. Authorities limit how often one may order",
    fr="pve-daily-update.timer le renouvelle seul 30 jours avant la fin. Les autorités limitent la fréquence des commandes",
)
UNDO = Text(
    en="On {node}: pvenode acme cert revoke; port 8006 then shows pve-ssl.pem again",
    fr="Sur {node} : pvenode acme cert revoke ; le port 8006 montre alors de nouveau pve-ssl.pem",
)
ORDERED = Text(
    en="{node} has a certificate of the ACME authority, and port 8006 shows it",
    fr="{node} a un certificat de l'autorité ACME, et le port 8006 le montre",
)
NOT_ORDERED = Text(
    en="{node} has no new certificate: the output of the step says how far the order came",
    fr="{node} n'a pas de nouveau certificat : la sortie de l'étape dit jusqu'où est allée la commande",
)
NOT_SERVED = Text(
    en="{node} has a new certificate, but port 8006 does not show it",
    fr="{node} a un nouveau certificat, mais le port 8006 ne le montre pas",
)
