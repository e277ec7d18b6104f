"""certs acme account register NAME MAIL: an account with an ACME authority, for the whole cluster."""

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
from bot.actions.certs.acme.typed import AcmeId, Directory, Mail
from bot.actions.certs.facts import votes_of
from bot.cluster import guard
from bot.text import Text, same

LETS_ENCRYPT = Directory("https://acme-v02.api.letsencrypt.org/directory")
LETS_ENCRYPT_STAGING = Directory("https://acme-staging-v02.api.letsencrypt.org/directory")
LIMIT_S = 120
# pvenode asks on its standard input whether the authority's terms are agreed to; a unit has none to type on.
_SCRIPT = """printf 'y\\n' | pvenode acme account register "$1" "$2" --directory "$3\""""


@dataclass(frozen=True)
class Args:
    name: AcmeId
    mail: Mail
    directory: Directory = field(default=LETS_ENCRYPT, kw_only=True)


def check(args: Args, facts: Facts) -> list[Finding]:
    return [
        *forbids.on(facts.one, facts),
        *_there(args, facts),
        Finding(Level.WARNING, TERMS),
        Finding(Level.NOTE, CONTACT),
        *_binding_limit(args, facts),
    ]


def _binding_limit(args: Args, facts: Facts) -> tuple[Finding, ...]:
    """Pvenode prompts for a key ID and a key when the CA requires them (pve-manager, acme_register in CLI/pvenode.pm)."""
    if args.directory in {LETS_ENCRYPT, LETS_ENCRYPT_STAGING}:
        return ()
    command = join(("pvenode", "acme", "account", "register", args.name, args.mail, "--directory", args.directory))
    return (Finding(Level.NOTE, NO_EAB, REGISTER_MANUALLY.fill(node=facts.one, command=command)),)


def _there(args: Args, facts: Facts) -> Iterator[Finding]:
    if args.name in facts.account_names:
        yield no(refusals.ACCOUNT_THERE.fill(name=args.name), said.LOOK)


def words(args: Args, _facts: Facts) -> Text:
    return WORDS.fill(name=args.name, directory=args.directory, mail=args.mail)


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    argv = ("sh", "-c", _SCRIPT, "register-acme", args.name, args.mail, args.directory)
    guarded = guard.guard(*steps.standing(facts.one, facts))
    return (Step(facts.one, TITLE.fill(name=args.name), argv, guarded, timeout_s=LIMIT_S, marker=said.DONE_MARKER),)


def rests_on(_args: Args, facts: Facts) -> dict[str, Json]:
    return resting(facts.one, facts)


def votes(_args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    now = votes_of(facts, facts.one)
    return now, now


def undo(args: Args, facts: Facts) -> Text:
    return UNDO.fill(node=facts.one, name=args.name)


def report(args: Args, before: Facts, after: Facts) -> Report:
    data: dict[str, Json] = {"account": args.name, "accounts": [*sorted(after.account_names)]}
    if not after.accounts.by_node:
        return Report(Level.UNKNOWN, said.NO_ANSWER.fill(node=before.one), next=(said.LOOK,), data=data)
    if args.name not in after.account_names:
        return Report(Level.BAD, said.NOT_DONE, findings=_binding_limit(args, before), next=(said.LOOK,), data=data)
    return Report(Level.GOOD, DONE.fill(name=args.name), next=(same("/pve-cluster certs acme list"),), data=data)


def left(args: Args, before: Facts, after: Facts, _number: int) -> Report:
    return report(args, before, after)


WORDS = Text(
    en="Register the ACME account {name} with {directory}, for {mail}",
    fr="Enregistrer le compte ACME {name} auprès de {directory}, pour {mail}",
)
TITLE = Text(
    en="Register the account {name}, agreeing to the terms",
    fr="Enregistrer le compte {name}, en acceptant les conditions",
)
TERMS = Text(
    code="acme.terms-of-service",
    en="With it the authority's terms of service are agreed to: whoever confirms does that",
    fr="Cela accepte les conditions d'utilisation de l'autorité : qui confirme les accepte",
)
CONTACT = Text(
    code="acme.contact-stored",
    en="The authority keeps the address, and the account's key lies in /etc/pve/priv/acme, where only root reads it",
    fr="L'autorité garde l'adresse, et la clé du compte est dans /etc/pve/priv/acme, où seul root la lit",
)
NO_EAB = Text(
    code="acme.eab-unsupported",
    en="The bot does not support external account binding (EAB). Registration fails if this CA requires it",
    fr="Le bot ne prend pas en charge la liaison de compte externe (EAB). L'enregistrement échoue si cette CA l'exige",
)
REGISTER_MANUALLY = Text(
    en="In that case, run this in a terminal on {node}: {command}",
    fr="Dans ce cas, lancez ceci dans un terminal sur {node} : {command}",
)
UNDO = Text(
    en="On {node}: pvenode acme account deactivate {name}", fr="Sur {node} : pvenode acme account deactivate {name}"
)
DONE = Text(en="The account {name} is there", fr="Le compte {name} existe")
