"""The checks and plan of `audit export`, which is approved like a change. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from bot.core.action import Change, Finding, Json, Severity, Step, blocker
from bot.core.i18n import Text, pluralize
from bot.core.names import ClusterName
from bot.services.audit.args import ExportArgs, Format
from bot.services.audit.listing import NOT_SHOWN, NOTHING

MAX_EVENTS = 10_000  # about 25 MB with proofs


@dataclass(frozen=True)
class ExportFacts:
    """The facts on which an export is planned.

    Attributes:
        events: The number of matches, or None if counting would take too long.
        asked: The encoded ledger query.
        account: The requester, whose permissions apply.
        channel: The channel to post the file in, or "" for a direct message.
        filters: The filters in command-line form.
        closed: The clusters hidden from the requester, with the reasons.
    """

    events: int | None
    asked: Mapping[str, Json]
    account: str
    channel: str = ""
    filters: str = ""
    is_signed: bool = True
    closed: Mapping[ClusterName, Text] = field(default_factory=dict)


def check(args: ExportArgs, facts: ExportFacts) -> list[Finding]:
    return [*_blockers(args, facts), *_hints(args, facts)]


def _blockers(args: ExportArgs, facts: ExportFacts) -> Iterator[Finding]:
    at_shell = AT_SHELL.format(format=args.format.value, filters=facts.filters)
    if facts.events is None:
        yield blocker(TAKES_LONG, at_shell)
    elif facts.events > MAX_EVENTS:
        yield blocker(TOO_MANY.format(most=MAX_EVENTS), at_shell)
    elif facts.events == 0:
        yield blocker(NOTHING)
    if args.format is Format.JSONL and not facts.is_signed:
        yield blocker(NOT_SIGNED, IN_ANOTHER_FORM)


def _hints(args: ExportArgs, facts: ExportFacts) -> Iterator[Finding]:
    yield Finding(Severity.WARNING, FOR_ALL) if facts.channel else Finding(Severity.NOTE, FOR_YOU)
    yield Finding(Severity.NOTE, VERIFIABLE if args.format is Format.JSONL else PLAIN)
    yield from (Finding(Severity.NOTE, NOT_SHOWN.format(cluster=name, why=why)) for name, why in facts.closed.items())


def summarize(_args: ExportArgs, facts: ExportFacts) -> Text:
    return SUMMARY.format(events=format_event_count(facts.events or 0))


def format_event_count(count: int) -> Text:
    return pluralize(count, en=("event", "events"), fr=("événement", "événements"))


def preconditions(args: ExportArgs, facts: ExportFacts) -> dict[str, Json]:
    """Return everything needed to produce the file later."""
    return {
        "account": facts.account,
        "asked": dict(facts.asked),
        "channel": facts.channel,
        "format": args.format.value,
    }


def no_steps(_args: ExportArgs, _facts: ExportFacts) -> tuple[Step, ...]:
    """Return no steps, since nothing runs on a node."""
    return ()


def describe_undo(_args: ExportArgs, _facts: ExportFacts) -> Text:
    return UNDO


CHANGE = Change(words=summarize, check=check, plan=no_steps, rests_on=preconditions, undo=describe_undo)
SUMMARY = Text(en="Take {events} out of the ledger, into a file", fr="Sortir {events} du registre, dans un fichier")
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
