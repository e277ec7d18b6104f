"""Choose the read to run for a phrase, or the commands to offer."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from bot.cluster.pve.guest_selector import GuestSelector
from bot.commands import parser
from bot.commands.aliases import expand_alias, fold, translate_action
from bot.commands.phrases import rules
from bot.commands.phrases.reading import GuestNames, Reading, concepts_of, read_phrase, split_words
from bot.commands.phrases.rules import PhraseRule
from bot.commands.resolver import KnownNames
from bot.commands.spelling import action_hint
from bot.commands.tokenizer import tokenize
from bot.commands.usage import options, positionals
from bot.core.action import Action, AnySubcommand
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate

MAX_PHRASE_LENGTH = 300
MAX_OFFERS = 4
_PLACEHOLDER = re.compile(r"\b[A-Z]{2,}\b")
_OPTIONAL = re.compile(r" \[([^]]*)]")
_PAGER = re.compile(r"\s*\|\s*(?:grep|head|tail|less|more)\b[^|;&]*")
_SHELL_SYNTAX = re.compile(r"[;|$\\{}<>]|&amp;&amp;|&&|&[gl]t;")
_COMMON_OPTION = re.compile(r"\s(?:--|[–—])(?=(?:reason|ticket|cluster|dry-run)\b)")
_SYNTAX = re.compile(r"(?<!\S)(?:--|[–—])\w|\w=|\b[a-z]+ ?:|\"")
_NOT_CLUSTERS = frozenset({"guest", "snapshot", "user", "backup", "storage", "ceph", "firewall", "replication"})
_ONE_OR_MORE = ("GUEST", "SID", "SOURCE", "NODE", "DAEMON")
_NAME_KINDS = {NodeName: "NODE", GuestSelector: "GUEST"}


@dataclass(frozen=True)
class Interpretation:
    """What a phrase means. Lines are without /pve-cluster.

    Attributes:
        reads: Reads and dry runs that answer it, best first.
        offers: Commands that only the user may start.
        note: Why the bot cannot do exactly what was asked.
    """

    reads: tuple[str, ...] = ()
    offers: tuple[str, ...] = ()
    note: Text | None = None


def interpret(
    line: str, actions: Mapping[str, Action], known: KnownNames, guest_names: GuestNames = lambda _cluster: None
) -> Interpretation | None:
    """Interpret a line that was refused as a command. Return None if that refusal is the better answer."""
    text, *common = _COMMON_OPTION.split(_PAGER.sub("", line).strip().removeprefix(parser.SLASH), maxsplit=1)
    if len(line) > MAX_PHRASE_LENGTH or _SHELL_SYNTAX.search(text) or not "".join(text.split()).isprintable():
        return None
    text = "help" if text.strip() == "?" else text
    first, *others = split_words(text) or [""]
    has_action = expand_alias(translate_action([first, *others]))[0] in actions
    is_plain = fold(text).replace("’", "'").isascii()
    if has_action and (not is_plain or (first != "ceph" and _SYNTAX.search(text))):
        return None  # an attempt at the exact syntax, which the parser's message helps with
    try:
        tail, cluster = parser.split_line(f"--{common[0]}") if common else ([], None)
    except UserError:
        return None
    reading = read_phrase(f"{text} {cluster or ''}", known, guest_names)
    if len(reading.values.get("CLUSTER", ())) > 1 or (cluster and not known.cluster(cluster)):
        return None
    if _has_only_bad_arguments(actions.get(translate_action([first])[0]), others, reading):
        return None  # the parser has named them
    is_prose = is_plain and (bool(others) or "?" in text)
    is_hopeless = is_prose and not has_action and action_hint(first, actions) is None
    return _Matcher(reading, actions, tuple(tail)).match(has_fallback=is_hopeless)


def _has_only_bad_arguments(action: Action | None, words: list[str], reading: Reading) -> bool:
    if action is None:
        return False
    arguments = words[len(parser.longest_match(words, (verb.name for verb in action.subcommands)).split()) :]
    noise = {*reading.unknown, *reading.values.get("NUMBER", ()), *reading.values.get("IP", ())}
    return bool(arguments) and all(word in noise or noise.issuperset(re.split(r"[-_.]", word)) for word in arguments)


def has_word_as_name(line: str, actions: Mapping[str, Action], known: KnownNames) -> bool:
    """Return whether a command only parses because a word was taken for a name: `nodes down`, `create vm`."""
    try:
        tokens = parser.split_line(line)[0]
        if parser.is_help(tokens):
            return len(tokens) > 2 or all(concepts_of(word.lower()) is not None for word in tokens if word[:1] != "-")
        action, verb, rest = parser.find_subcommand(expand_alias(translate_action(tokens)), actions)
    except UserError:
        return False
    parameters = positionals(verb)
    if not rest or not parameters or known.is_node(rest[0]) or any(word.startswith("-") for word in rest):
        return False
    concepts = concepts_of(rest[0].lower()) if rest[0].isalpha() else None
    if parameters[0].kind is NodeName:
        return concepts is not None or rest[0].isdecimal() or verb.name == action.name
    if verb.change is None:
        return concepts is not None
    return action.name in {"create", "build"} and not _NOT_CLUSTERS.isdisjoint(concepts or ())


@dataclass(frozen=True)
class _Matcher:
    """The rules, applied to one phrase. `tail` holds its `--reason`, `--ticket` and `--dry-run`."""

    reading: Reading
    actions: Mapping[str, Action]
    tail: tuple[str, ...]

    def match(self, *, has_fallback: bool) -> Interpretation | None:
        has = self.reading.has
        is_order = not any(map(has, ("ask", "past", "not", "why"))) or (has("polite") and not has("ask"))
        may_change = is_order or has("howto") or (has("whatif") and not has("why"))
        for rule in (*self._keyword_rules(), *rules.ALWAYS, *(rules.CHANGES if may_change else ()), *rules.READS):
            if self._fits(rule.when) and (found := self._apply(rule)):
                return self._unknown_name() or found if rule.note is None else found
        fallback = Interpretation(offers=self._lines(("status", "diagnose", "help")), note=rules.NO_MATCH)
        return self._unknown_name() or (fallback if has_fallback else None)

    def _fits(self, condition: str) -> bool:
        return all(
            any(map(self.reading.has, term.lstrip("!").split("|"))) != term.startswith("!")
            for term in condition.split()
        )

    def _unknown_name(self) -> Interpretation | None:
        """Do not answer about the whole cluster when asked about a name that it does not have."""
        names = [word for word in self.reading.unknown if re.fullmatch(r"[a-z][a-z-]{1,30}[0-9]{1,3}", word)]
        if not names or self._fits("NODE|GUEST|storage|ceph|link|version|join|add|create|backup|updates"):
            return None
        return Interpretation(
            offers=self._lines(("nodes", "guests")), note=NO_SUCH_NAME.format(word=truncate(names[0]))
        )

    def _apply(self, rule: PhraseRule) -> Interpretation | None:
        has = self.reading.has
        reads, offers = self._lines((rule.read,)), self._lines(rule.offers)
        if rule.note:
            return Interpretation(offers=offers, note=rule.note)
        if not rule.offers:
            return self._read(reads) if reads else None
        if not offers:
            return None
        complete = [line for line in offers if not self._is_incomplete(line)]
        if has("howto") and not complete:
            return Interpretation(self._lines((f"help {offers[0].split()[0]}",)))
        if not has("howto") and (has("whatif") or (has("QUESTION") and not has("polite"))):
            dry_runs = [self._with_tail(line, "--dry-run") for line in complete if self._takes_dry_run(line)]
            if answers := (*dry_runs[:1], *reads[:1]):
                return Interpretation(answers, tuple(dry_runs[1:]))
        return Interpretation(offers=tuple(map(self._with_tail, offers)))

    def _read(self, lines: tuple[str, ...]) -> Interpretation:
        """Run the read for the first name, and offer it for the others."""
        return Interpretation(lines[:1], lines[1:])

    def _with_tail(self, line: str, *more: str) -> str:
        if not self._takes_dry_run(line):
            return line
        return " ".join((line, *map(shlex.quote, (*self.tail, *(word for word in more if word not in self.tail)))))

    def _takes_dry_run(self, line: str) -> bool:
        return parser.find_subcommand(tokenize(line), self.actions)[1].change is not None

    def _is_incomplete(self, line: str) -> bool:
        try:
            parser.parse(line, self.actions)
        except parser.IncompleteCommandError:
            return True
        return False

    def _lines(self, templates: Iterable[str]) -> tuple[str, ...]:
        """Fill in the templates, and keep the lines that are commands of this bot, complete or not."""
        lines = []
        for line in (line for template in templates if template for line in self._fill(template)):
            try:
                self._is_incomplete(line)
            except UserError:
                continue
            cluster = self.reading.values.get("CLUSTER")
            lines.append(f"{line} --cluster {cluster[0]}" if cluster else line)
        return tuple(dict.fromkeys(lines))[:MAX_OFFERS]

    def _fill(self, template: str) -> Iterator[str]:
        """Yield the line once for each node or guest that the phrase names."""
        values = self.reading.values
        template = _OPTIONAL.sub(
            lambda part: f" {part[1]}" if values.keys() >= set(_PLACEHOLDER.findall(part[1])) else "", template
        )
        used = _PLACEHOLDER.findall(template)
        if not all(values.get(name) for name in used):
            return
        repeated = next((name for name in _ONE_OR_MORE if name in used and len(values[name]) > 1), "")
        for value in values.get(repeated, [""]):
            chosen = {name: values[name][0] for name in used} | {repeated: value}
            yield _PLACEHOLDER.sub("{\\g<0>}", template).format_map(chosen)

    def _keyword_rules(self) -> Iterator[PhraseRule]:
        """Yield a rule for each subcommand whose declared keywords the phrase has, the best match first."""
        text = f" {_singular(self.reading.words)} "
        scored = []
        for action in self.actions.values():
            for verb in action.subcommands:
                own, shared = (
                    sum(f" {_singular(split_words(keyword))} " in text for keyword in keywords)
                    for keywords in (verb.keywords, action.keywords)
                )
                if own and (shared or not action.keywords):
                    scored.append((own + shared, action, verb))
                elif shared and verb is action.subcommands[0]:
                    scored.append((shared, action, verb))
        for _, action, verb in sorted(scored, key=lambda entry: -entry[0]):
            template = _template(action, verb)
            yield PhraseRule("", offers=(template,)) if verb.change else PhraseRule("", template)


def _singular(words: Iterable[str]) -> str:
    return " ".join(word.removesuffix("s") for word in words)


def _template(action: Action, verb: AnySubcommand) -> str:
    words = [action.name, *([] if verb.name == action.name or verb.is_bare else [verb.name])]
    words += [f"[{_NAME_KINDS[one.kind]}]" for one in positionals(verb)[:1] if one.kind in _NAME_KINDS]
    if "[NODE]" not in words:
        words += ["[--node NODE]" for one in options(verb) if one.option == "--node"]
    return " ".join(words)


NO_SUCH_NAME = Text("No node or guest is named “{word}”.")
