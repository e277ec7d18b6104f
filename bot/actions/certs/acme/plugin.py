"""certs acme plugin add ID --api PROVIDER: what proves by DNS that a domain is ours, with secrets that the bot never shows."""

from __future__ import annotations

from dataclasses import dataclass, field

from bot.action import Finding, Json, Level, Report, Step, Votes, no
from bot.actions.certs import steps
from bot.actions.certs.acme import check as forbids
from bot.actions.certs.acme import refusals
from bot.actions.certs.acme import words as said
from bot.actions.certs.acme.facts import Facts
from bot.actions.certs.acme.facts import rests_on as resting
from bot.actions.certs.acme.typed import AcmeId, Provider
from bot.actions.certs.facts import votes_of
from bot.cluster import guard
from bot.text import Text, same


@dataclass(frozen=True)
class Args:
    name: AcmeId
    api: Provider = field(kw_only=True)


def check(args: Args, facts: Facts) -> list[Finding]:
    there = [no(refusals.PLUGIN_THERE.fill(name=args.name), said.LOOK)] if args.name in facts.api_of else []
    return [*forbids.on(facts.one, facts), *there, Finding(Level.NOTE, READS.fill(name=args.name))]


def words(args: Args, _facts: Facts) -> Text:
    return WORDS.fill(name=args.name, api=args.api)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    """The data is a file for pvenode: its standard input, where the secret comes from, so that no argument holds it."""
    argv = ("pvenode", "acme", "plugin", "add", "dns", args.name, "--api", args.api, "--data", "/dev/stdin")
    guarded = guard.guard(*steps.standing(facts.one, facts))
    return (Step(facts.one, TITLE.fill(name=args.name), argv, guarded, secret=f"acme.{args.name}"),)


def rests_on(_args: Args, facts: Facts) -> dict[str, Json]:
    return resting(facts.one, facts)


def votes(_args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = votes_of(facts, facts.one)
    return now, now


def undo(args: Args, facts: Facts) -> Text:
    return UNDO.fill(node=facts.one, name=args.name)


def report(args: Args, before: Facts, after: Facts) -> Report:
    data: dict[str, Json] = {"plugin": args.name, "api": after.api_of.get(args.name, "")}
    if not after.plugins.by_node:
        return Report(Level.UNKNOWN, said.NO_ANSWER.fill(node=before.one), next=(said.LOOK,), data=data)
    if after.api_of.get(args.name) != args.api:
        return Report(Level.BAD, said.NOT_DONE, next=(said.LOOK,), data=data)
    return Report(
        Level.GOOD, DONE.fill(name=args.name, api=args.api), next=(same("/pve-cluster certs acme list"),), data=data
    )


def left(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    return report(args, before, after)


WORDS = Text(
    en="Add the ACME plugin {name}, which proves domains by the DNS of the provider {api}",
    fr="Ajouter le plugin ACME {name}, qui prouve des domaines par le DNS du fournisseur {api}",
)
TITLE = Text(en="Add the plugin {name} with its secrets", fr="Ajouter le plugin {name} avec ses secrets")
READS = Text(
    code="acme.plugin-credentials",
    en="It gets what [clusters.NAME.acme.{name}] of config.toml points to, on its standard input; Proxmox VE keeps it in /etc/pve/priv, which "
    "root of every node reads",
    fr="Il reçoit ce que désigne [clusters.NOM.acme.{name}] de config.toml, sur son entrée standard ; Proxmox VE le garde dans /etc/pve/priv, "
    "que root de chaque nœud lit",
)
UNDO = Text(en="On {node}: pvenode acme plugin remove {name}", fr="Sur {node} : pvenode acme plugin remove {name}")
DONE = Text(
    en="The plugin {name} is there, for the provider {api}", fr="Le plugin {name} existe, pour le fournisseur {api}"
)
