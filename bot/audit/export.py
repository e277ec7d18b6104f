"""`audit export` as a change: what is to be taken out of the ledger, what forbids it, what people are told. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from bot.action import Change, Finding, Json, Level, Step, no
from bot.audit.listing import NOT_SHOWN, NOTHING
from bot.audit.typed import Format, Taken
from bot.names import ClusterName
from bot.text import Text, counted

MOST = 10_000  # events: some 25 MB with their proofs


@dataclass(frozen=True)
class Extent:
    """*events*: how many there are, None where it would take long to find out. *asked*: in the ledger's terms.

    *account*: whose rights count. *channel*: where all may have the file, "" for who asks alone. *filters*: as they are typed at the
    server's shell. *closed*: the clusters of which they may read nothing, each with the reason.
    """

    events: int | None
    asked: Mapping[str, Json]
    account: str
    channel: str = ""
    filters: str = ""
    is_signed: bool = True
    closed: Mapping[ClusterName, Text] = field(default_factory=dict)


def check(args: Taken, facts: Extent) -> list[Finding]:
    return [*_obstacles(args, facts), *_hints(args, facts)]


def _obstacles(args: Taken, facts: Extent) -> Iterator[Finding]:
    at_shell = AT_SHELL.fill(format=args.format.value, filters=facts.filters)
    if facts.events is None:
        yield no(TAKES_LONG, at_shell)
    elif facts.events > MOST:
        yield no(TOO_MANY.fill(most=MOST), at_shell)
    elif facts.events == 0:
        yield no(NOTHING)
    if args.format is Format.JSONL and not facts.is_signed:
        yield no(NOT_SIGNED, IN_ANOTHER_FORM)


def _hints(args: Taken, facts: Extent) -> Iterator[Finding]:
    yield Finding(Level.WARNING, FOR_ALL) if facts.channel else Finding(Level.NOTE, FOR_YOU)
    yield Finding(Level.NOTE, VERIFIABLE if args.format is Format.JSONL else PLAIN)
    yield from (Finding(Level.NOTE, NOT_SHOWN.fill(cluster=name, why=why)) for name, why in facts.closed.items())


def words(_args: Taken, facts: Extent) -> Text:
    return WORDS.fill(events=events(facts.events or 0))


def events(count: int) -> Text:
    return counted(count, en=("event", "events"), fr=("événement", "événements"))


def rests_on(args: Taken, facts: Extent) -> dict[str, Json]:
    """All that it takes to make the file."""
    return {
        "account": facts.account,
        "asked": dict(facts.asked),
        "channel": facts.channel,
        "format": args.format.value,
    }


def no_steps(_args: Taken, _facts: Extent) -> tuple[Step, ...]:
    """The bot does it by itself."""
    return ()


def undo(_args: Taken, _facts: Extent) -> Text:
    return UNDO


CHANGE = Change(words=words, check=check, plan=no_steps, rests_on=rests_on, undo=undo)
WORDS = Text(en="Take {events} out of the ledger, into a file", fr="Sortir {events} du registre, dans un fichier")
UNDO = Text(
    en="The file can be deleted in Slack; what somebody has saved of it is out",
    fr="Le fichier peut être supprimé dans Slack ; ce que quelqu'un en a enregistré est dehors",
)
FOR_ALL = Text(
    code="audit.export-to-channel",
    en="Everybody in the channel where it was asked for, and whoever joins it later, can have the file",
    fr="Tous ceux du canal où il fut demandé, et quiconque le rejoint plus tard, peuvent avoir le fichier",
)
FOR_YOU = Text(
    code="audit.export-to-requester",
    en="The file goes to who asked for it, in a direct message",
    fr="Le fichier va à qui l'a demandé, en message direct",
)
VERIFIABLE = Text(
    code="audit.export-signed",
    en="It is signed, and verify_audit.py comes with it: anybody can verify it with Python alone",
    fr="Il est signé, et verify_audit.py l'accompagne : chacun peut le vérifier avec Python seul",
)
PLAIN = Text(
    code="audit.export-not-verifiable",
    en="Only --format jsonl can be verified by others",
    fr="Seul --format jsonl est vérifiable par d'autres",
)
TOO_MANY = Text(
    code="audit.export-too-large",
    en="These are more than {most} events: too many for a chat. Narrow it with since: and until:",
    fr="Cela fait plus de {most} événements : trop pour une discussion. Réduisez avec since: et until:",
)
TAKES_LONG = Text(
    code="audit.export-scan-limit",
    en="To find these, too much of the ledger must be looked through. Narrow it with since: and until:",
    fr="Pour les trouver, il faut parcourir trop du registre. Réduisez avec since: et until:",
)
AT_SHELL = Text(
    en="All of it, on the bot's server: `pve-cluster-bot audit export --config F --to FILE --format {format}{filters}`",
    fr="Le tout, sur le serveur du bot : `pve-cluster-bot audit export --config F --to FICHIER --format {format}{filters}`",
)
NOT_SIGNED = Text(
    code="audit.export-no-signing-key",
    en="Nobody signs this ledger, so nobody could verify the file: [audit] of the configuration has no key",
    fr="Personne ne signe ce registre, donc personne ne pourrait vérifier le fichier : [audit] de la configuration n'a pas de clé",
)
IN_ANOTHER_FORM = Text(en="Add --format csv, which needs none", fr="Ajoutez --format csv, qui n'en demande pas")
