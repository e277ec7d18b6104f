"""certs acme order --node NODE [--force]: a certificate of the ACME authority, seen to be shown on port 8006."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from bot.action import Finding, Json, Level, Report, Step, Votes, no
from bot.actions.certs import renew, steps
from bot.actions.certs import words as of_all
from bot.actions.certs.acme import check as forbids
from bot.actions.certs.acme import refusals
from bot.actions.certs.acme import words as said
from bot.actions.certs.acme.domain import shown
from bot.actions.certs.acme.facts import Facts
from bot.actions.certs.acme.facts import rests_on as resting
from bot.actions.certs.facts import votes_of
from bot.actions.certs.status import day
from bot.cluster import guard
from bot.cluster.certificates import CUSTOM
from bot.cluster.node_acme import ASK
from bot.names import NodeName
from bot.text import Text, same

LIMIT_S = 900  # DNS takes its time, and pvenode asks the authority again and again
SETTLE_S = 20


@dataclass(frozen=True)
class Args:
    node: NodeName = field(kw_only=True)
    force: bool = field(default=False, kw_only=True)


def on(args: Args) -> tuple[NodeName, ...]:
    return (args.node,)


def check(args: Args, facts: Facts) -> list[Finding]:
    return [*forbids.on(args.node, facts), *_settings(args.node, facts), *_there(args, facts), *_notes(args, facts)]


def _settings(node: NodeName, facts: Facts) -> Iterator[Finding]:
    acme = facts.acme.by_node.get(node)
    if acme is None:
        return
    if not acme.plugin_of:
        yield no(refusals.NO_DOMAINS.fill(node=node), SET_FIRST.fill(node=node))
        return
    yield from forbids.account(acme.account, facts)
    for plugin in sorted({*acme.plugin_of.values()}):
        yield from forbids.plugin(plugin, facts)


def _there(args: Args, facts: Facts) -> Iterator[Finding]:
    found = facts.certificate(args.node, CUSTOM)
    if found and not args.force:
        yield no(refusals.CERTIFICATE_THERE.fill(node=args.node), FORCE.fill(node=args.node))
    elif found:
        yield Finding(Level.WARNING, REPLACED.fill(issuer=found.issuer, until=day(found.not_after_us)))


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    acme = facts.acme.by_node.get(args.node)
    if acme and acme.plugin_of:
        yield Finding(Level.NOTE, FOR.fill(domains=shown(acme), account=acme.account))
    yield Finding(Level.WARNING, renew.PINNED.fill(node=args.node), renew.PIN)
    yield Finding(Level.NOTE, renew.DROPS.fill(node=args.node))
    yield Finding(Level.NOTE, LASTS)


def words(args: Args, facts: Facts) -> Text:
    return WORDS.fill(node=args.node, domains=", ".join(facts.acme.by_node[args.node].plugin_of))


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    held = guard.same("settings of the node", ASK, facts.acme.by_node[args.node].digest)
    guarded = guard.guard(*steps.standing(args.node, facts), held)
    argv = ("pvenode", "acme", "cert", "order", *(("--force", "1") if args.force else ()))
    return (Step(args.node, TITLE.fill(node=args.node), argv, guarded, timeout_s=LIMIT_S, marker=said.DONE_MARKER),)


def rests_on(args: Args, facts: Facts) -> dict[str, Json]:
    settings, custom = facts.acme.by_node[args.node].digest, facts.fingerprint(args.node, CUSTOM)
    return resting(args.node, facts, settings=settings, custom=custom)


def votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = votes_of(facts, args.node)
    return now, now


def undo(args: Args, _facts: Facts) -> Text:
    return UNDO.fill(node=args.node)


def report(args: Args, before: Facts, after: Facts) -> Report:
    node = args.node
    level, text = _seen(node, before, after)
    fix = of_all.RESTART.fill(node=node) if text is NOT_SHOWN else said.LOOK
    findings = () if level is Level.GOOD else (Finding(Level.NOTE, fix),)
    data: dict[str, Json] = {"fingerprint": after.fingerprint(node, CUSTOM), "served": after.shown(node)}
    tables = (renew.table((node,), before, after),)
    return Report(
        level, text.fill(node=node), findings=findings, tables=tables, next=(same("/pve-cluster certs"),), data=data
    )


def _seen(node: NodeName, before: Facts, after: Facts) -> tuple[Level, Text]:
    if node not in after.certificates.by_node or node not in after.served.by_node:
        return Level.UNKNOWN, said.NO_ANSWER
    if after.fingerprint(node, CUSTOM) in {"", before.fingerprint(node, CUSTOM)}:
        return Level.BAD, NOT_ORDERED
    return (Level.GOOD, ORDERED) if after.serves(node) else (Level.BAD, NOT_SHOWN)


def left(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    """What the authority has signed it has signed; only the file says whether it came."""
    return report(args, before, after)


WORDS = Text(
    en="Order a certificate of the ACME authority for {node}: {domains}",
    fr="Commander un certificat de l'autorité ACME pour {node} : {domains}",
)
TITLE = Text(
    en="Order it on {node}; pvenode writes pveproxy-ssl.pem and reloads pveproxy",
    fr="Le commander sur {node} ; pvenode écrit pveproxy-ssl.pem et recharge pveproxy",
)
FOR = Text(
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
LASTS = Text(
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
NOT_SHOWN = Text(
    en="{node} has a new certificate, but port 8006 does not show it",
    fr="{node} a un nouveau certificat, mais le port 8006 ne le montre pas",
)
