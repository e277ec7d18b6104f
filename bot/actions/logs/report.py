"""The report of `logs`. Log text goes only into its code blocks and data: the audit log records the headline."""

import heapq
import re
import shlex
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from itertools import groupby

from bot.actions.logs.facts import Args, Facts, resolve_period
from bot.actions.logs.journal import Journal, Message
from bot.cluster.host.logs.journal_entries import guest_pattern, printable
from bot.core.action import CodeBlock, Finding, Json, Report, Severity
from bot.core.attachments import NavButton
from bot.core.guest_selector import resolve_guest
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.names import NodeName, truncate
from bot.core.times.parsing import format_iso_utc, format_timestamp, local_time
from bot.core.units import SECOND_US

_QUOTE = re.compile('[\u00ab\u2039] ?| ?[\u00bb\u203a]|["`\u2018-\u201f\u2032\u2033]')
_PATTERN_SYNTAX = re.compile(r"[|*?\\]|\.\+|\[\w-\w|^\^|\$$")
TEXT_MAX = 600
_COLUMNS = 40  # of a code block on a phone
_ROWS = 32


def build_report(args: Args, facts: Facts, _after: Facts) -> Report:
    findings = list(_check_nodes(facts))
    journals = facts.journals.by_node
    if not journals:
        return Report(Severity.UNKNOWN, _NOT_READ, findings=tuple(findings))
    shown = {args.cursor.at_us: args.cursor.shown} if args.cursor else {}
    page = _build_page(journals, _build_filter(args, facts), shown)
    if page.unread_us is not None:
        findings.append(Finding(Severity.NOTE, _NOT_SEARCHED.format(time=format_timestamp(page.unread_us))))
    if not page.lines and _PATTERN_SYNTAX.search(args.grep or ""):
        findings.append(Finding(Severity.NOTE, _LITERAL_SEARCH))
    is_incomplete = any(finding.level is Severity.UNKNOWN for finding in findings) or (page.cursor and not page.lines)
    return Report(
        Severity.UNKNOWN if is_incomplete else Severity.NOTE,
        _headline(args, page, args.node or _NODES.format(n=len(journals))),
        findings=tuple(findings),
        code=tuple(_render_days(args, page)),
        buttons=tuple(_buttons(args, facts, page)),
        data={
            "lines": [_line_data(line) for line in reversed(page.lines)],
            "cursor": page.cursor or None,
            "unsearched_before_us": page.unread_us,
        },
    )


def _check_nodes(facts: Facts) -> Iterator[Finding]:
    members: set[str] = set()
    for identity in facts.identities.by_node.values():
        members.update(identity.conf.nodes if identity.conf else ())
    for node, why in {**facts.clocks.errors, **facts.journals.errors}.items():
        if members and node not in members and node in facts.clocks.errors:
            yield Finding(Severity.NOTE, _NOT_A_MEMBER.format(node=node))
        else:
            yield Finding(Severity.UNKNOWN, _NODE_NOT_READ.format(node=node, why=why))
    for node, journal in facts.journals.by_node.items():
        if not journal.has_boot:
            yield Finding(Severity.NOTE, _NO_PREVIOUS_BOOT.format(node=node))
    clocks = facts.clocks.by_node.values()
    ahead_us = max((clock.offset_us - clock.error_us for clock in clocks), default=0)
    behind_us = min((clock.offset_us + clock.error_us for clock in clocks), default=0)
    if ahead_us - behind_us > SECOND_US:
        yield Finding(Severity.WARNING, _CLOCKS_DIFFER.format(seconds=round((ahead_us - behind_us) / SECOND_US)))


def _build_filter(args: Args, facts: Facts) -> Callable[[Message], bool]:
    search_text = _fold(re.sub(r"\s+", " ", args.grep or ""))
    vmid = _resolve_vmid(args, facts)
    guest = re.compile("") if vmid is None else guest_pattern(vmid)

    @cache
    def is_wanted(message: Message) -> bool:
        has_text = search_text in _fold(f"{message.program}: {message.text}")
        return has_text and guest.search(f"{message.text} {message.unit}") is not None

    return is_wanted


def _fold(text: str) -> str:
    """Ignore case, and the punctuation that a phone substitutes. Masking also changes a line's quotes."""
    return _QUOTE.sub("'", text).replace("\N{EM DASH}", "--").replace("…", "...").casefold()


def _resolve_vmid(args: Args, facts: Facts) -> int | None:
    """Accept any VMID, because the journal outlives a guest."""
    if args.guest is None:
        return None
    if args.guest.id is not None:
        return args.guest.id
    if facts.guests.any is None:
        raise UserError(_NAMES_UNKNOWN.format(name=truncate(args.guest)))
    return resolve_guest(args.guest, facts.guests.any.by_id.values()).id


def _headline(args: Args, page: Page, where: str | Text) -> Text:
    if not page.lines:
        return (_NO_LINES_YET if page.cursor else _NO_LINES).format(where=where)
    if args.kernel:
        return _KERNEL_LOG.format(where=where)
    source = args.unit or args.guest
    return _JOURNAL_OF.format(source=source, where=where) if source else _JOURNAL.format(where=where)


def _render_days(args: Args, page: Page) -> Iterator[CodeBlock]:
    zone = args.time_zone
    for day, lines in groupby(reversed(page.lines), key=lambda line: local_time(line.at_us, zone).date()):
        yield CodeBlock(verbatim(f"{day} ({zone.key})"), join_texts((_render_line(args, line) for line in lines), "\n"))


def _render_line(args: Args, line: Line) -> Text:
    last = local_time(line.at_us, args.time_zone)
    origin = line.message.program if args.node else f"{line.node} {line.message.program}"
    text = f"{last:%H:%M:%S} {origin}: {printable(truncate(line.message.text, TEXT_MAX))}"
    if line.count == 1:
        return verbatim(text)
    first = local_time(line.first_us, args.time_zone)
    since = f"{first:%H:%M:%S}" if first.date() == last.date() else f"{first:%Y-%m-%d %H:%M}"
    return _REPEATED.format(line=text, n=line.count, since=since)


def _line_data(line: Line) -> Json:
    return {
        "node": line.node,
        "at_us": line.at_us,
        "first_us": line.first_us,
        "count": line.count,
        "program": line.message.program,
        "text": printable(line.message.text),
    }


def _buttons(args: Args, facts: Facts, page: Page) -> Iterator[NavButton]:
    """Repeat the query with absolute times, so that a later press continues the same period."""
    since_us, until_us = resolve_period(args, facts)
    options = {
        "--unit": args.unit,
        "--guest": args.guest,
        "--kernel": args.kernel,
        "--since": args.since and format_iso_utc(since_us),
        "--until": args.until and format_iso_utc(until_us),
        "--previous-boot": args.previous_boot,
        "--grep": args.grep,
        "--zone": args.zone,
    }
    words = ["logs", args.node] if args.node else ["logs"]
    for option, value in options.items():
        if value:
            words += [option] if value is True else [option, str(value)]
    if page.cursor:
        yield NavButton(_OLDER, shlex.join([*words, "--cursor", page.cursor]))
    yield NavButton(_NEWEST, shlex.join(words))


@dataclass
class Line:
    """A message and its repeats on the page. `at_us` is the newest, and `first_us` the oldest."""

    node: NodeName
    message: Message
    at_us: int
    first_us: int
    count: int = 0


@dataclass(frozen=True)
class Page:
    """The lines of a reply, newest first.

    Attributes:
        cursor: Where the next page starts, if there is one.
        unread_us: Where the search ended, if a node's limit ended it before the page was full.
    """

    lines: tuple[Line, ...]
    cursor: str = ""
    unread_us: int | None = None


def _build_page(
    journals: Mapping[NodeName, Journal], is_wanted: Callable[[Message], bool], shown: Mapping[int, int]
) -> Page:
    """Fill a page. `shown` counts, by time, the lines to skip because earlier pages had them.

    The page ends where any node's read ended: older lines of the others would suggest that this node logged nothing.
    """
    streams = [_entries(node, journals[node], is_wanted) for node in sorted(journals)]
    lines: dict[tuple[NodeName, Message], Line] = {}
    passed: Counter[int] = Counter()
    rows = 0
    for at_us, node, message in heapq.merge(*streams, key=lambda entry: -entry[0]):
        cursor = f"{at_us}.{passed[at_us]}"
        if message is None:
            return Page(tuple(lines.values()), cursor, at_us)
        passed[at_us] += 1
        if passed[at_us] <= shown.get(at_us, 0):
            continue
        if (node, message) not in lines:
            if rows >= _ROWS:
                return Page(tuple(lines.values()), cursor)
            rows += 1 + len(f"00:00:00 {node} {message.program}: {message.text[:TEXT_MAX]}") // _COLUMNS
            lines[node, message] = Line(node, message, at_us, at_us)
        line = lines[node, message]
        line.first_us = at_us
        line.count += 1
    return Page(tuple(lines.values()))


def _entries(
    node: NodeName, journal: Journal, is_wanted: Callable[[Message], bool]
) -> Iterator[tuple[int, NodeName, Message | None]]:
    for at_us, message in journal.entries:
        if is_wanted(message):
            yield at_us, node, message
    if journal.unread_us is not None:
        yield journal.unread_us, node, None


_JOURNAL = Text("Journal of {where}")
_JOURNAL_OF = Text("Journal of {source} on {where}")
_KERNEL_LOG = Text("Kernel log of {where}")
_NODES = Text("{n} {n:node|nodes}")
_NO_LINES = Text("No matching lines on {where}")
_NO_LINES_YET = Text("No matching lines so far on {where}")
_NOT_READ = Text("The journal could not be read")
_REPEATED = Text("{line} [{n} times since {since}]")
_OLDER = Text("Older lines")
_NEWEST = Text("Newest lines")
_NAMES_UNKNOWN = Text("Cannot look up “{name}”, because /etc/pve could not be read. Use the VMID.")
_NODE_NOT_READ = Text("The journal of {node} was not read: {why}", code="logs.not-read")
_NOT_A_MEMBER = Text("Skipped {node}, which is not a cluster member and did not respond", code="logs.not-a-member")
_LITERAL_SEARCH = Text(
    "--grep searches for literal text, without wildcards or alternatives. Search for one word or phrase at a time.",
    code="logs.literal-search",
)
_NO_PREVIOUS_BOOT = Text("The journal of {node} has no previous boot", code="logs.no-previous-boot")
_NOT_SEARCHED = Text(
    "Lines before {time} were not searched. Continue with the older lines, or use --unit, --kernel or --until.",
    code="logs.not-searched",
)
_CLOCKS_DIFFER = Text(
    "The nodes' clocks differ by {seconds} s, so their lines may be out of order", code="logs.clocks-differ"
)
