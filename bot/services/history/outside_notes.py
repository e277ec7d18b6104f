"""Word what the record of outside changes lacks. No I/O."""

from collections import Counter
from collections.abc import Sequence

from bot.core.action import Finding, Severity
from bot.core.i18n import Text
from bot.core.names import abbreviate, truncate
from bot.ledger.outside import GapCause
from bot.services.audit.listing import DisplayContext
from bot.services.history.outside_coverage import Coverage, Lapse, LapseCause

_MAX_NOTES = 8


def describe_coverage(coverage: Coverage, reader: DisplayContext) -> list[Finding]:
    """Give a note to each cause in each cluster. The start of the recording is no fault, and comes last."""
    groups: dict[tuple[str, str], list[Lapse]] = {}
    for lapse in sorted(coverage.lapses, key=lambda lapse: lapse.cause is GapCause.FIRST_START):
        groups.setdefault((lapse.cause, lapse.cluster), []).append(lapse)
    findings = []
    for lapses in list(groups.values())[:_MAX_NOTES]:
        level = Severity.NOTE if lapses[0].cause is GapCause.FIRST_START else Severity.UNKNOWN
        findings.append(Finding(level, _describe(lapses, reader)))
    if others := sorted({cluster for _, cluster in list(groups)[_MAX_NOTES:]}):
        findings.append(Finding(Severity.UNKNOWN, _MORE.format(clusters=abbreviate(others))))
    if coverage.read_until_us is not None:
        findings.append(Finding(Severity.NOTE, _READ_UNTIL.format(time=_minute(coverage.read_until_us, reader))))
    return findings


def _describe(lapses: Sequence[Lapse], reader: DisplayContext) -> Text:
    """State the period that spans all of them."""
    cause, cluster = lapses[0].cause, lapses[0].cluster
    nodes = sorted({lapse.node for lapse in lapses})
    place = f"{abbreviate(nodes)} ({cluster})"
    since_us = min(lapse.since_us or 0 for lapse in lapses)
    since = _minute(since_us, reader)
    until = _minute(max(lapse.until_us or 0 for lapse in lapses), reader)
    match cause:
        case LapseCause.WATCH_OFF:
            return (_WATCH_OFF_SINCE if since_us else _WATCH_OFF).format(cluster=cluster, since=since)
        case LapseCause.NOT_READ:
            return (_NOT_READ_SINCE if since_us else _NOT_READ).format(nodes=place, since=since)
        case LapseCause.CORRUPT:
            return _CORRUPT.format(events=abbreviate([str(lapse.seq) for lapse in lapses]))
        case LapseCause.PRUNED:
            return _PRUNED.format(until=until)
        case LapseCause.FLOOD:
            count = sum(lapse.count or 0 for lapse in lapses)
            return _FLOOD.format(n=count, nodes=place, since=since, until=until, accounts=_name_accounts(lapses))
        case _:
            return _describe_gap(cause, place, since if since_us else "", until)


def _describe_gap(cause: GapCause, place: str, since: str, until: str) -> Text:
    if cause is GapCause.FIRST_START:
        return _BEGAN.format(nodes=place, until=until)
    return (_GAP if since else _OPEN_GAP).format(nodes=place, since=since, until=until, why=_WHY[cause])


def _name_accounts(floods: Sequence[Lapse]) -> str:
    counts: Counter[str] = Counter()
    for flood in floods:
        counts.update(flood.accounts)
    return abbreviate([f"{truncate(account)} ({count})" for account, count in counts.most_common()])


def _minute(at_us: int, reader: DisplayContext) -> str:
    return reader.time(at_us)[:16]


_WATCH_OFF = Text(
    "Changes on {cluster} are not recorded, because its health watch is off", code="history.outside-watch-off"
)
_WATCH_OFF_SINCE = Text(
    "Changes on {cluster} since {since} are not recorded, because its health watch is off",
    code="history.outside-watch-ended",
)
_NOT_READ = Text("The watch has not yet read the changes on {nodes}", code="history.outside-not-read")
_NOT_READ_SINCE = Text("The watch has not read the changes on {nodes} since {since}", code="history.outside-behind")
_CORRUPT = Text(
    "These events are corrupt, and not listed: {events}. Check the log: {suggestion}", code="history.outside-corrupt"
).suggest("audit verify")
_PRUNED = Text("Changes recorded up to {until} were pruned and are only in the archive", code="history.outside-pruned")
_FLOOD = Text(
    "Too many to record each: {n} more {n:change|changes} on {nodes} from {since} to {until}, by {accounts}. "
    "Filters do not apply to this count",
    code="history.outside-flood",
)
_BEGAN = Text("The record of {nodes} begins at {until}. Earlier changes are missing", code="history.outside-began")
_GAP = Text("Changes on {nodes} may be missing from {since} to {until}: {why}", code="history.outside-gap")
_OPEN_GAP = Text("Changes on {nodes} may be missing before {until}: {why}", code="history.outside-open-gap")
_WHY = {
    GapCause.ROTATED: Text("Proxmox had already dropped its records"),
    GapCause.UNREADABLE: Text("the bot could not read Proxmox's records"),
}
_MORE = Text("The record has more gaps on {clusters}. To see them, name one cluster", code="history.outside-more-gaps")
_READ_UNTIL = Text("Changes after {time} may not be recorded yet", code="history.outside-read-until")
