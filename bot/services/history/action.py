"""The arguments, subcommands and help of `history`. `HistoryService` produces the answers."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Self

from bot.core.action import Action, Change, Finding, Json, NoFacts, Report, Severity, Subcommand, blocker
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate
from bot.ledger.history import Position
from bot.services.audit import export_plan
from bot.services.audit.args import Filter
from bot.services.audit.export_plan import MAX_EVENTS, ExportFacts
from bot.services.audit.listing import describe_hidden_clusters

NAME = "history"
OUTSIDE_OPTION = "--outside"
_GUEST = re.compile(r"(?:(?:vm|ct|guest|vmid):)?([0-9]{1,9})", re.IGNORECASE)
_GUEST_PREFIX = re.compile(r"(?:vm|ct|guest|vmid):(.*)", re.IGNORECASE)
_TIME_WORD = re.compile(r"(?:[0-9][\w:/.,+-]*|[^\W\d][\w'’.-]*)")  # possibly; the grammar decides later
_CURSOR = re.compile(r"[0-9]{1,18}-[a-z0-9-]{1,60}")


class Selector(str):
    """A node name, a VMID, a word of a time, or an `audit` filter."""

    SHOWN = "NODE|VMID|FILTER"

    def __new__(cls, word: str) -> Self:
        if guest := _GUEST.fullmatch(word):
            return super().__new__(cls, int(guest[1]))
        if named := _GUEST_PREFIX.fullmatch(word):
            raise UserError(_NEEDS_VMID.format(word=truncate(named[0])))
        if _TIME_WORD.fullmatch(word) and not word.isdecimal():
            return super().__new__(cls, word)
        return super().__new__(cls, Filter(word) if ":" in word else NodeName(word))

    @property
    def is_filter(self) -> bool:
        return ":" in self and not self[0].isdecimal()


class Cursor(str):
    """The position at which a page ended."""

    def __new__(cls, word: str) -> Self:
        if not _CURSOR.fullmatch(word):
            raise UserError(NOT_A_CURSOR.format(word=truncate(word)))
        return super().__new__(cls, word)

    @property
    def position(self) -> Position:
        at_us, _, key = self.partition("-")
        return Position(int(at_us), key)


@dataclass(frozen=True)
class SearchArgs:
    """The arguments of `history export`.

    Attributes:
        outside: List the changes made outside the bot, instead of its own.
        mine: Select what the caller requested or approved.
    """

    filters: tuple[Selector, ...] = ()
    outside: bool = field(default=False, kw_only=True)
    mine: bool = field(default=False, kw_only=True)
    public: bool = field(default=False, kw_only=True)


@dataclass(frozen=True)
class PageArgs(SearchArgs):
    before: Cursor | None = field(default=None, kw_only=True)


def _handled_by_service(_args: object, _facts: object, _after: object) -> Report:
    raise TypeError("history does not run on nodes")


def _check(_args: SearchArgs, facts: ExportFacts) -> list[Finding]:
    to = (
        Finding(Severity.WARNING, export_plan.FOR_ALL) if facts.channel else Finding(Severity.NOTE, export_plan.FOR_YOU)
    )
    return [*_blockers(facts), to, *describe_hidden_clusters(facts.closed, withholds=facts.withholds)]


def _blockers(facts: ExportFacts) -> Iterator[Finding]:
    at_shell = AT_SHELL.format(filters=facts.filters)
    if facts.events is None:
        yield blocker(export_plan.TAKES_LONG, at_shell)
    elif facts.events > MAX_EVENTS:
        yield blocker(TOO_MANY.format(most=MAX_EVENTS), at_shell)
    elif facts.events == 0:
        yield blocker(NOTHING)


def _summarize(_args: SearchArgs, facts: ExportFacts) -> Text:
    return EXPORT_SUMMARY.format(count=facts.events or 0)


def _preconditions(_args: SearchArgs, facts: ExportFacts) -> dict[str, Json]:
    return {"account": facts.account, "history": dict(facts.asked), "channel": facts.channel, "format": "csv"}


NOTHING = Text("No matching changes or incidents", code="history.no-rows")
_NEEDS_VMID = Text("“{word}” has no VMID. Write it as in vm:130. To find a VMID, run: {suggestion}").suggest("guests")
NOT_A_CURSOR = Text("“{word}” is not a position in the history. To go back to a time, use until:")
TOO_MANY = Text(
    "Cannot export more than {most} rows to Slack. Narrow the range with since: and until:",
    code="history.export-too-large",
)
EXPORT_SUMMARY = Text("Export {count} {count:row|rows} of the history")
AT_SHELL = Text("For a full export, run on the bot's server: `pve-cluster-bot history --to FILE{filters}`")
HELP = Text(
    "One row per change, with its requester, approvers, reason, ticket and outcome. Incidents and snoozes appear in "
    "between.\n\n"
    "Name a node, a VMID or a period such as `today` or `7d`, and add any filter of `audit`. `requester:` finds what "
    "a person requested, `approver:` what they approved for somebody else, and `who:` both. `what:` takes an action, "
    "`change`, `incident`, `snooze` or `breakglass`; `what:reboot` includes the reboots made by `update`.\n\n"
    "For a guest or a node, Proxmox's own tasks follow with their users, if you may run `tasks`.\n\n"
    "`--outside` lists instead the changes that bypassed the bot, as the health watch recorded them. `who:` then takes "
    "a Proxmox account, and `what:` an operation such as `stop` or `edit`.\n\n"
    "The read permissions and policies of `audit` apply."
)
ACTION = Action(
    name=NAME,
    group="health",
    summary=Text("Show who changed what, with incidents"),
    help=HELP,
    subcommands=(
        Subcommand(
            name="list",
            summary=Text("List changes and incidents, newest first"),
            form_title=Text("Filter the history"),
            examples=(
                "history",
                "history pve02 7d",
                "history approver:me today",
                "history what:reboot since:last month",
                "history --outside 7d",
            ),
            args=PageArgs,
            facts=NoFacts,
            report=_handled_by_service,
        ),
        Subcommand(
            name="export",
            summary=Text("Export the history as CSV"),
            examples=("history export since:30d",),
            args=SearchArgs,
            facts=ExportFacts,
            report=_handled_by_service,
            change=Change(
                summary=_summarize,
                check=_check,
                plan=export_plan.no_steps,
                preconditions=_preconditions,
                undo=export_plan.describe_undo,
            ),
        ),
    ),
)
