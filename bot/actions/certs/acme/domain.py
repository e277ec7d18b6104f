"""certs acme domain DOMAIN… --node NODE: for which names the certificate of a node is ordered."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from shlex import join

from bot.action import Finding, Json, Level, Report, Step, Votes, no
from bot.actions.certs import steps
from bot.actions.certs.acme import check as forbids
from bot.actions.certs.acme import refusals
from bot.actions.certs.acme import words as said
from bot.actions.certs.acme.facts import Facts
from bot.actions.certs.acme.facts import rests_on as resting
from bot.actions.certs.acme.typed import AcmeId, Domain
from bot.actions.certs.facts import votes_of
from bot.cluster import guard
from bot.cluster.acme_plugins import STANDALONE
from bot.cluster.node_acme import ASK, DEFAULT, SLOTS, NodeAcme
from bot.names import NodeName
from bot.text import Text, same


@dataclass(frozen=True)
class Args:
    domain: tuple[Domain, ...]
    node: NodeName = field(kw_only=True)
    plugin: AcmeId = field(default=AcmeId(STANDALONE), kw_only=True)
    account: AcmeId = field(default=AcmeId(DEFAULT), kw_only=True)


def on(args: Args) -> tuple[NodeName, ...]:
    return (args.node,)


def check(args: Args, facts: Facts) -> list[Finding]:
    return [
        *forbids.on(args.node, facts),
        *forbids.account(args.account, facts),
        *forbids.plugin(args.plugin, facts),
        *_words(args, facts),
        *_notes(args, facts),
    ]


def _words(args: Args, facts: Facts) -> Iterator[Finding]:
    if len(args.domain) > SLOTS:
        yield no(refusals.TOO_MANY.fill(count=len(args.domain)))
    for domain in sorted({one for one in args.domain if args.domain.count(one) > 1}):
        yield no(refusals.TWICE.fill(domain=domain))
    if _is_so(args, facts):
        yield no(refusals.NOTHING_CHANGES.fill(node=args.node), ORDER.fill(node=args.node))


def _is_so(args: Args, facts: Facts) -> bool:
    found = facts.acme.by_node.get(args.node)
    wanted = dict.fromkeys(map(str, args.domain), str(args.plugin))
    return found is not None and (found.account, dict(found.plugin_of)) == (args.account, wanted)


def _notes(args: Args, facts: Facts) -> Iterator[Finding]:
    found = facts.acme.by_node.get(args.node)
    if found and found.plugin_of:
        yield Finding(Level.NOTE, REPLACES.fill(node=args.node, domains=shown(found)))
    lost = (
        {domain: alias for domain, alias in found.alias_of.items() if not _alias(domain, args, found)} if found else {}
    )
    if lost:
        shown_ = ", ".join(f"{domain} (alias {alias})" for domain, alias in lost.items())
        yield Finding(Level.WARNING, LOSES_ALIAS.fill(aliases=shown_))
    if args.plugin == STANDALONE:
        yield Finding(Level.WARNING, PORT_80.fill(node=args.node))
    yield Finding(Level.NOTE, ORDERS_NOTHING, ORDER.fill(node=args.node))


def words(args: Args, _facts: Facts) -> Text:
    return WORDS.fill(node=args.node, domains=", ".join(args.domain), plugin=args.plugin)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    acme = facts.acme.by_node[args.node]
    held = guard.same("settings of the node", ASK, acme.digest)
    guarded = guard.guard(*steps.standing(args.node, facts), held)
    return (Step(args.node, TITLE.fill(node=args.node), _argv(args, acme), guarded),)


def _argv(args: Args, acme: NodeAcme) -> tuple[str, ...]:
    slots = {f"acmedomain{number}": domain for number, domain in enumerate(args.domain)}
    pairs = [(f"--{slot}", _entry(domain, args, acme)) for slot, domain in slots.items()]
    gone = ",".join(slot for slot in acme.slots if slot not in slots)
    named = [word for pair in pairs for word in pair]
    return (
        "pvenode",
        "config",
        "set",
        "--acme",
        f"account={args.account}",
        *named,
        *(("--delete", gone) if gone else ()),
    )


def _entry(domain: str, args: Args, acme: NodeAcme) -> str:
    alias = _alias(domain, args, acme)
    return f"domain={domain},plugin={args.plugin}" + (f",alias={alias}" if alias else "")


def _alias(domain: str, args: Args, acme: NodeAcme) -> str:
    """What proves *domain* by DNS is kept; the proof at port 80 knows none (CertHelpers.pm)."""
    kept = domain in args.domain and args.plugin != STANDALONE
    return acme.alias_of.get(domain, "") if kept else ""


def rests_on(args: Args, facts: Facts) -> dict[str, Json]:
    return resting(args.node, facts, settings=facts.acme.by_node[args.node].digest)


def votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = votes_of(facts, args.node)
    return now, now


def undo(args: Args, facts: Facts) -> Text:
    """Each setting as it stood there, word for word, and away with those that were not there."""
    before = facts.acme.by_node[args.node].written
    made = ("acme", *(f"acmedomain{number}" for number in range(len(args.domain))))
    gone = ",".join(key for key in made if key not in before)
    named = [word for key, value in before.items() for word in (f"--{key}", value)]
    command = ("pvenode", "config", "set", *named, *(("--delete", gone) if gone else ()))
    return UNDO.fill(node=args.node, command=join(command))


def shown(acme: NodeAcme) -> str:
    return ", ".join(f"{domain} ({plugin})" for domain, plugin in acme.plugin_of.items())


def report(args: Args, _before: Facts, after: Facts) -> Report:
    found = after.acme.by_node.get(args.node)
    data: dict[str, Json] = {"node": args.node, "domains": dict(found.plugin_of) if found else {}}
    if found is None:
        return Report(Level.UNKNOWN, said.NO_ANSWER.fill(node=args.node), next=(said.LOOK,), data=data)
    if not _is_so(args, after):
        return Report(Level.BAD, said.NOT_DONE, next=(said.LOOK,), data=data)
    following = (same(f"/pve-cluster certs acme order --node {args.node}"),)
    return Report(Level.GOOD, DONE.fill(node=args.node, domains=shown(found)), next=following, data=data)


def left(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    return report(args, before, after)


WORDS = Text(
    en="Let the ACME certificate of {node} be for {domains}, proved by the plugin {plugin}",
    fr="Destiner le certificat ACME de {node} à {domains}, prouvés par le plugin {plugin}",
)
TITLE = Text(en="Write the domains into the settings of {node}", fr="Écrire les domaines dans les réglages de {node}")
REPLACES = Text(
    code="acme.domains-replaced",
    en="They take the place of those that {node} has: {domains}",
    fr="Ils remplacent ceux de {node} : {domains}",
)
PORT_80 = Text(
    code="acme.http-challenge",
    en="Without --plugin the authority proves the domains at port 80 of {node}, from the internet: it must lead there",
    fr="Sans --plugin l'autorité prouve les domaines sur le port 80 de {node}, depuis internet : il doit y mener",
)
ORDERS_NOTHING = Text(code="acme.order-required", en="This orders nothing yet", fr="Ceci ne commande encore rien")
ORDER = Text(
    en="/pve-cluster certs acme order --node {node}", fr="À faire : /pve-cluster certs acme order --node {node}"
)
UNDO = Text(en="On {node}: {command}", fr="Sur {node} : {command}")
LOSES_ALIAS = Text(
    code="acme.alias-removed",
    en="No longer proved by DNS at another domain: {aliases}",
    fr="Ne sont plus prouvés par DNS sous un autre domaine : {aliases}",
)
DONE = Text(en="The certificate of {node} will be for {domains}", fr="Le certificat de {node} sera pour {domains}")
