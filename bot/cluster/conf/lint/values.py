"""Lint rules for individual keys and values."""

from __future__ import annotations

from collections.abc import Iterator
from difflib import get_close_matches

from bot.cluster.conf.lint.issue import LintIssue, LintRule
from bot.cluster.conf.parser import Section, Setting
from bot.cluster.conf.schema import CHOICES, NUMBER_RANGES, OBSOLETE, QUORUM, SECTIONS, known_keys, sections_of
from bot.core.action import Severity
from bot.core.i18n import Text
from bot.core.names import truncate

_MAX_LINE_BYTES = 510  # corosync reads lines into 512 bytes and takes the rest for a line of its own (coroparse.c)


def number(root: Section) -> Iterator[LintIssue]:
    for path, setting in _settings(root):
        span = NUMBER_RANGES.get(path, {}).get(setting.key)
        if span and setting.value and not _in_range(setting.int_value, span):
            fix = NUMBER_FIX.format(low=span[0], high=span[1])
            yield _make_issue("number", setting, Severity.BAD, NOT_A_NUMBER, fix)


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


NOT_A_NUMBER = Text(
    code="conf.number-invalid",
    en="`{key}` is “{value}”, which is not a number in the allowed range",
    fr="`{key}` vaut « {value} », qui n'est pas un nombre de la plage autorisée",
)
NUMBER_FIX = Text(
    en="Set `{key}` to an integer from {low} to {high}", fr="Définissez `{key}` avec un entier de {low} à {high}"
)
NOT_A_WORD = Text(
    code="conf.value-invalid",
    en="`{key}` cannot be “{value}”: corosync rejects it or silently uses another value",
    fr="`{key}` ne peut pas valoir « {value} » : corosync rejette cette valeur ou la remplace sans avertir",
)
WORD_FIX = Text(en="Use one of: {allowed}", fr="Utilisez l'une de ces valeurs : {allowed}")
EMPTY = Text(code="conf.value-empty", en="`{key}` has no value", fr="`{key}` n'a pas de valeur")
EMPTY_FIX = Text(en="Give `{key}` a value or remove the line", fr="Donnez une valeur à `{key}` ou supprimez la ligne")
TAIL_COMMENT = Text(
    code="conf.comment-after-value",
    en="corosync reads the comment as part of the value of `{key}`",
    fr="corosync inclut le commentaire dans la valeur de `{key}`",
)
TAIL_COMMENT_FIX = Text(
    en="Put the comment on a line of its own, beginning with #",
    fr="Mettez le commentaire sur sa propre ligne, commençant par #",
)
UNKNOWN_KEY = Text(
    code="conf.unknown-key",
    en="unknown key `{key}`: corosync silently ignores it",
    fr="clé inconnue `{key}` : corosync l'ignore sans avertir",
)
OBSOLETE_KEY = Text(
    code="conf.obsolete-key",
    en="`{key}` is obsolete: corosync 3 ignores it",
    fr="`{key}` est obsolète : corosync 3 l'ignore",
)
MISPLACED = Text(
    code="conf.misplaced-key",
    en="`{key}` belongs in {section} and has no effect in {here}",
    fr="`{key}` relève de {section} et reste sans effet dans {here}",
)
MOVE = Text(en="Move `{key}` to {section}, or remove it", fr="Déplacez `{key}` dans {section}, ou supprimez-la")
TWO_NODE_RISK = Text(
    en="Remove it and use a QDevice. In quorum, it would let two separated nodes both stay quorate and run the same guests",
    fr="Supprimez-la et utilisez un QDevice. Dans quorum, elle laisserait deux nœuds séparés garder le quorum et exécuter les mêmes machines",
)
QUORUM_RISK = Text(
    en="Remove it. In quorum, it would change when the cluster is quorate, and Proxmox VE does not use it",
    fr="Supprimez-la. Dans quorum, elle changerait les conditions du quorum, et Proxmox VE ne l'utilise pas",
)
UNKNOWN_SECTION = Text(
    code="conf.unknown-section",
    en="unknown section “{name}”",
    fr="section inconnue « {name} »",
)
NEAREST = Text(en="Did you mean `{near}`?", fr="Vouliez-vous dire `{near}` ?")
REMOVE = Text(en="Remove it", fr="Supprimez-la")
OUTSIDE = Text(
    code="conf.key-outside-section",
    en="`{key}` is outside any section and has no effect",
    fr="`{key}` est hors de toute section et reste sans effet",
)
OUTSIDE_FIX = Text(en="Move `{key}` into its section", fr="Déplacez `{key}` dans sa section")
REPEATED = Text(
    code="conf.duplicate-key",
    en="`{key}` is overridden on line {last}",
    fr="`{key}` est redéfini ligne {last}",
)
REPEATED_FIX = Text(en="Keep one of the two lines", fr="Gardez une seule des deux lignes")
LONG = Text(
    code="conf.line-too-long",
    en="the line of `{key}` is too long for corosync",
    fr="la ligne de `{key}` est trop longue pour corosync",
)
LONG_FIX = Text(en="Shorten it to {most} bytes", fr="Raccourcissez-la à {most} octets")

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
