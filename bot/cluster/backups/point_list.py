"""Show a guest's restore points: a page of them for people, and all of them as JSON."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import ClassVar, Self

from bot.cluster.backups.listing import Verification
from bot.cluster.backups.points import Flaw, RestorePoint, RestorePoints
from bot.core.action import Finding, Json, Report, Severity
from bot.core.attachments import NavButton
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.names import abbreviate, truncate
from bot.core.times.ages import format_age
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US
from bot.core.wording.sizes import format_bytes

PAGE_SIZE = 5  # each point costs a read of its configuration
_MAX_NOTE_CHARS = 80


class PageNumber(int):
    SHOWN: ClassVar = "N"
    LABEL: ClassVar = Text("Page")

    def __new__(cls, word: str) -> Self:
        if not (word.isascii() and word.isdecimal() and len(word) < 7 and int(word) > 0):
            raise UserError(_BAD_PAGE.format(word=truncate(word)))
        return super().__new__(cls, word)


def _page_start(points: RestorePoints, page: int) -> int:
    """Take the last page for one beyond it: the retention may have removed backups since a button was shown."""
    last_page = max(0, len(points.points) - 1) // PAGE_SIZE
    return min(page - 1, last_page) * PAGE_SIZE


def select_page(points: RestorePoints, page: int) -> Sequence[RestorePoint]:
    start = _page_start(points, page)
    return points.points[start : start + PAGE_SIZE]


def with_points(report: Report, points: RestorePoints, page: int, now_s: int) -> Report:
    """Add a page of points below the report's pairs."""
    guest = points.selector
    start = _page_start(points, page)
    shown = select_page(points, page)
    pairs = list(report.pairs)
    if shown:
        count = _RANGE.format(first=start + 1, last=start + len(shown), n=len(points.points))
        count = count if len(shown) < len(points.points) else verbatim(str(len(shown)))
        pairs.append((_POINTS, join_texts((count, verbatim("")), "\n")))

    buttons = {}
    for point in shown:
        if point.is_restorable:
            buttons[len(pairs)] = NavButton(_RESTORE, f"guest restore {guest} {point.volume}", has_form=True)
        lines = [*_describe(point, points), verbatim("")]  # a blank line separates the points
        pairs.append((format_age(now_s - point.archive.at_s), join_texts(lines, "\n")))

    number = start // PAGE_SIZE + 1
    paging = [NavButton(_NEWER, f"backups {guest} --page {number - 1}")] if start else []
    if start + len(shown) < len(points.points):
        paging.append(NavButton(_OLDER, f"backups {guest} --page {number + 1}"))
    data = {**report.data, "restore_points": [_point_data(point, points, now_s) for point in points.points]}
    return replace(report, pairs=tuple(pairs), pair_buttons=buttons, buttons=tuple(paging), data=data)


def _describe(point: RestorePoint, points: RestorePoints) -> Iterator[Text]:
    archive = point.archive
    yield verbatim(format_timestamp(archive.at_s * SECOND_US))  # Slack shows it in the reader's time zone
    if point.flaws:
        yield _FLAWED.format(flaws=join_texts([flaw.text for flaw in point.flaws], ", "))
    parts = [_NEWEST_GOOD] if point is points.newest_good else []
    if archive.is_complete:
        parts.append(format_bytes(archive.size))
    if archive.is_complete and Flaw.CORRUPT not in point.flaws:
        parts.append(_VERIFIED if archive.verification is Verification.OK else _NOT_VERIFIED)
    if archive.is_protected:
        parts.append(_PROTECTED)
    if point.location.node:
        parts.append(_ON_NODE.format(node=point.location.node))
    if parts:
        yield join_texts(parts, " · ")
    if point.config_error:
        yield _NO_CONFIG.format(why=point.config_error)
    elif point.config and point.config.excluded_disks:
        yield _LEFT_OUT.format(disks=abbreviate(point.config.excluded_disks))
    if archive.note:
        yield _NOTE.format(note=truncate(archive.note, _MAX_NOTE_CHARS))
    yield verbatim(point.volume)


def check_unlisted(points: RestorePoints) -> Iterator[Finding]:
    """Name every place that could not be listed, with one finding for each reason."""
    by_reason: dict[str, tuple[Text, list[str]]] = {}
    for location, why in points.unlisted.items():
        by_reason.setdefault(why.render("en"), (why, []))[1].append(str(location))
    for why, places in by_reason.values():
        yield Finding(Severity.NOTE, _UNLISTED.format(storages=", ".join(places), why=why))


def _point_data(point: RestorePoint, points: RestorePoints, now_s: int) -> Json:
    archive = point.archive
    return {
        "volume": point.volume,
        "type": archive.kind,
        "time": archive.at_s,
        "age_s": max(0, now_s - archive.at_s),
        "storage": point.location.storage,
        "node": point.location.node or None,
        "size": archive.size if archive.is_complete else None,
        "verification": archive.verification.value,
        "protected": archive.is_protected,
        "note": archive.note,
        "excluded_disks": list(point.config.excluded_disks) if point.config else None,
        "flaws": [flaw.value for flaw in point.flaws],
        "newest_good": point is points.newest_good,
    }


_BAD_PAGE = Text("“{word}” is not a page number")
_POINTS = Text("Restore points")
_RANGE = Text("{first} to {last} of {n}")
_RESTORE = Text("Restore…")
_NEWER = Text("Newer backups")
_OLDER = Text("Older backups")
_FLAWED = Text("⚠️ Caution: {flaws}")
_NEWEST_GOOD = Text("Newest good backup")
_VERIFIED = Text("verified", context="backup")
_NOT_VERIFIED = Text("not verified", context="backup")
_PROTECTED = Text("protected", context="backup")
_ON_NODE = Text("only on {node}")
_NO_CONFIG = Text("⚠️ Cannot read its configuration: {why}")
_LEFT_OUT = Text("Disks left out: {disks}")
_NOTE = Text("Note: “{note}”")
_UNLISTED = Text(
    "The list may be incomplete. Cannot list {storages}: {why}",
    code="backup.points-not-listed",
    traits=FindingTrait.NOT_CHECKED,
)
