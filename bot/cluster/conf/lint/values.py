"""Lint rules for individual keys and values."""

from collections.abc import Iterator
from difflib import get_close_matches

from bot.cluster.conf.lint.issue import LintIssue, LintRule
from bot.cluster.conf.lint.totem import HIGHEST_TOKEN_MS, LOWEST_TOKEN_MS
from bot.cluster.conf.parser import Section, Setting
from bot.cluster.conf.schema import CHOICES, NUMBER_RANGES, OBSOLETE, QUORUM, SECTIONS, U32, known_keys, sections_of
from bot.core.action import Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import truncate

_MAX_LINE_BYTES = 510  # corosync reads lines into 512 bytes and takes the rest for a line of its own (coroparse.c)


def number(root: Section) -> Iterator[LintIssue]:
    for path, setting in _settings(root):
        span = NUMBER_RANGES.get(path, {}).get(setting.key)
        if span and setting.value and not _in_range(setting.int_value, span):
            yield _make_issue("number", setting, Severity.BAD, NOT_A_NUMBER, _advise_number(setting.key, span))


def _advise_number(key: str, span: tuple[int, int]) -> Text:
    """Name only a range that is fit for use. Other rules refuse most of what merely fits the integer type."""
    if key == "token":
        return _MILLISECONDS_FIX.format(low=LOWEST_TOKEN_MS, high=HIGHEST_TOKEN_MS)
    return _INTEGER_FIX if span == U32 else NUMBER_FIX.format(low=span[0], high=span[1])


def word(root: Section) -> Iterator[LintIssue]:
    for path, setting in _settings(root):
        allowed = CHOICES.get(path, {}).get(setting.key)
        if allowed and setting.value and setting.value not in allowed:
            yield _make_issue(
                "word", setting, Severity.BAD, NOT_A_WORD, WORD_FIX.format(allowed=", ".join(sorted(allowed)))
            )


def empty_value(root: Section) -> Iterator[LintIssue]:
    for _, setting in _settings(root):
        if not setting.value:
            yield _make_issue("empty-value", setting, Severity.BAD, EMPTY, EMPTY_FIX)


def comment_after_value(root: Section) -> Iterator[LintIssue]:
    for _, setting in _settings(root):
        if "#" in setting.value:
            yield _make_issue("comment-after-value", setting, Severity.BAD, TAIL_COMMENT, TAIL_COMMENT_FIX)


def unknown_key(root: Section) -> Iterator[LintIssue]:
    for path, setting in _settings(root):
        known = known_keys(path)
        if (
            known is not None
            and setting.key not in known
            and setting.key not in OBSOLETE
            and not sections_of(setting.key)
        ):
            yield _make_issue("unknown-key", setting, Severity.WARNING, UNKNOWN_KEY, _suggest_name(setting.key, known))


def obsolete_key(root: Section) -> Iterator[LintIssue]:
    for _, setting in _settings(root):
        if setting.key in OBSOLETE:
            yield _make_issue("obsolete-key", setting, Severity.NOTE, OBSOLETE_KEY, REMOVE)


def misplaced_key(root: Section) -> Iterator[LintIssue]:
    for path, setting in _settings(root):
        known = known_keys(path)
        if known is None or setting.key in known:
            continue
        if (homes := sections_of(setting.key)) and path not in homes:
            section = " / ".join(".".join(home) for home in homes)
            changes_quorum = homes == [QUORUM] and setting.key != "provider"
            fix = TWO_NODE_RISK if setting.key == "two_node" else QUORUM_RISK if changes_quorum else MOVE
            what = MISPLACED.format(section=section, here=".".join(path))
            yield _make_issue("misplaced-key", setting, Severity.WARNING, what, fix.format(section=section))


def unknown_section(root: Section) -> Iterator[LintIssue]:
    for path, section in root.walk():
        if path and path not in SECTIONS and path[:-1] in {(), *SECTIONS}:
            near = [known[-1] for known in SECTIONS if known[:-1] == path[:-1]]
            what = UNKNOWN_SECTION.format(name=truncate(section.name))
            level = Severity.BAD if section.name.startswith("\ufeff") else Severity.WARNING
            yield LintIssue("unknown-section", section.line, level, what, _suggest_name(section.name, near))


def key_outside_section(root: Section) -> Iterator[LintIssue]:
    for setting in root.settings:
        yield _make_issue("key-outside-section", setting, Severity.WARNING, OUTSIDE, OUTSIDE_FIX)


def repeated_key(root: Section) -> Iterator[LintIssue]:
    for _, section in root.walk():
        for setting in section.settings:
            last = section.setting(setting.key)
            if last is not None and last is not setting:
                what = REPEATED.format(last=last.line)
                yield _make_issue("repeated-key", setting, Severity.WARNING, what, REPEATED_FIX)


def long_line(root: Section) -> Iterator[LintIssue]:
    for _, setting in _settings(root):
        if len(setting.raw.encode(errors="surrogateescape")) > _MAX_LINE_BYTES:
            yield _make_issue("long-line", setting, Severity.BAD, LONG, LONG_FIX.format(most=_MAX_LINE_BYTES))


def _settings(root: Section) -> Iterator[tuple[tuple[str, ...], Setting]]:
    for path, section in root.walk():
        for setting in section.settings:
            yield path, setting


def _in_range(value: int | None, span: tuple[int, int]) -> bool:
    return value is not None and span[0] <= value <= span[1]


def _make_issue(rule: str, setting: Setting, level: Severity, what: Text, fix: Text) -> LintIssue:
    names = {"key": truncate(setting.key), "value": truncate(setting.value)}
    return LintIssue(rule, setting.line, level, what.format(**names), fix.format(**names))


def _suggest_name(name: str, known: frozenset[str] | list[str]) -> Text:
    near = get_close_matches(name.lstrip("\ufeff"), known, n=1, cutoff=0.7)
    return NEAREST.format(near=near[0]) if near else REMOVE


NOT_A_NUMBER = Text("`{key}` is “{value}”, which is not a number in the allowed range", code="conf.number-invalid")
_INTEGER_FIX = Text("Set `{key}` to an integer without a sign or a unit")
_MILLISECONDS_FIX = Text("Set `{key}` to {low} to {high} milliseconds, without a unit")
NUMBER_FIX = Text("Set `{key}` to an integer from {low} to {high}")
NOT_A_WORD = Text(
    "`{key}` cannot be “{value}”: corosync rejects it or silently uses another value", code="conf.value-invalid"
)
WORD_FIX = Text("Use one of: {allowed}")
EMPTY = Text("`{key}` has no value", code="conf.value-empty")
EMPTY_FIX = Text("Give `{key}` a value or remove the line")
TAIL_COMMENT = Text("corosync reads the comment as part of the value of `{key}`", code="conf.comment-after-value")
TAIL_COMMENT_FIX = Text("Put the comment on a line of its own, beginning with #")
UNKNOWN_KEY = Text("unknown key `{key}`: corosync silently ignores it", code="conf.unknown-key")
OBSOLETE_KEY = Text("`{key}` is obsolete: corosync 3 ignores it", code="conf.obsolete-key", traits=FindingTrait.MINOR)
MISPLACED = Text("`{key}` belongs in {section} and has no effect in {here}", code="conf.misplaced-key")
MOVE = Text("Move `{key}` to {section}, or remove it")
TWO_NODE_RISK = Text(
    "Remove it and use a QDevice. In quorum, it would let two separated nodes both stay quorate and run the same guests"
)
QUORUM_RISK = Text("Remove it. In quorum, it would change when the cluster is quorate, and Proxmox VE does not use it")
UNKNOWN_SECTION = Text("unknown section “{name}”", code="conf.unknown-section")
NEAREST = Text("Did you mean `{near}`?")
REMOVE = Text("Remove it")
OUTSIDE = Text("`{key}` is outside any section and has no effect", code="conf.key-outside-section")
OUTSIDE_FIX = Text("Move `{key}` into its section")
REPEATED = Text("`{key}` is overridden on line {last}", code="conf.duplicate-key")
REPEATED_FIX = Text("Keep one of the two lines")
LONG = Text("the line of `{key}` is too long for corosync", code="conf.line-too-long")
LONG_FIX = Text("Shorten it to {most} bytes")

RULES: tuple[LintRule, ...] = (
    number,
    word,
    empty_value,
    comment_after_value,
    unknown_key,
    obsolete_key,
    misplaced_key,
    unknown_section,
    key_outside_section,
    repeated_key,
    long_line,
)
