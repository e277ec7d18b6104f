"""Choose the read to run for a phrase, or the commands to offer."""

import re
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from difflib import get_close_matches
from itertools import pairwise, takewhile
from typing import Literal

from bot.cluster.pve.args import NodeNames
from bot.commands.phrases import rules
from bot.commands.phrases.directions import find_contradiction, find_directions, pair_targets
from bot.commands.phrases.grammar import Sentence, is_disruptive, is_prohibition
from bot.commands.phrases.leftovers import find_limits, find_unused, rule_concepts
from bot.commands.phrases.lexicon import concepts_of, is_verb, split_words
from bot.commands.phrases.qualifiers import split_qualifiers
from bot.commands.phrases.reading import GuestNames, Reading, read_phrase
from bot.commands.phrases.rules import PhraseRule
from bot.commands.phrases.vocabulary import VERBS
from bot.commands.result import describe_unused
from bot.commands.syntax import parser
from bot.commands.syntax.aliases import expand_alias, translate_action
from bot.commands.syntax.known_names import KnownNames
from bot.commands.syntax.resolver import resolve
from bot.commands.syntax.spelling import action_hint
from bot.commands.syntax.tokenizer import MAX_LINE_LENGTH, tokenize
from bot.commands.syntax.usage import common_options, options, positionals
from bot.core.action import Action, AnySubcommand
from bot.core.declared_command import LIST_SUBCOMMAND, RUN_ACTION
from bot.core.folding import fold
from bot.core.guest_selector import GuestList, GuestSelector
from bot.core.i18n import Text, UserError, join_texts
from bot.core.names import ClusterName, NodeName, truncate
from bot.core.wording.slash_command import strip_command_name

MAX_PHRASE_LENGTH = 300
MAX_OFFERS = 4
_PLACEHOLDER = re.compile(r"\b[A-Z]{2,}\b")
_OPTIONAL = re.compile(r" \[([^]]*)]")
_PAGER = re.compile(r"\s*\|\s*(?:grep|head|tail|less|more)\b[^|;&]*")
_SHELL_SYNTAX = re.compile(r"[;|$\\{}<>]|&amp;&amp;|&&|&[gl]t;")
_COMMON_OPTIONS = frozenset({"--reason", "--ticket", "--cluster", "--dry-run"})
_TAIL = re.compile(r"\s(?:--|[–—])(?=(?:reason|ticket|cluster|dry-run|at|until|soak|zone|duration)\b)")
_OPTION = re.compile(r"(?<!\S)[-–—]{1,2}([a-z][\w-]*)", re.IGNORECASE)
_TIMES = {"AT": " --at ", "DURATION": " --duration ", "SINCE": " since:", "UNTIL": " until:"}
_SEVERAL_WORDS = frozenset({*_TIMES, "REQUESTER", "APPROVER"})
_SCHEDULING = frozenset({"schedule", "planifie", "planifier", "planifiez", "programme", "programmer", "programmez"})
_SYNTAX = re.compile(r"(?<!\S)(?:--|[–—])\w|\w=|\b[a-z]+ ?:|\"")
_REMARK_START = re.compile(r"[,.!:] +| [-–—] | (?=\(|(?:because|since|so|to|for|car|parce|pour|afin) )", re.IGNORECASE)
_ACCENTED = re.compile("[À-ÿ]")  # no argument but free text may have these
_UNKNOWN_NAME = re.compile(r"[a-z][a-z-]{1,30}[0-9]{1,3}")
_CONDITIONS = frozenset({"if", "unless", "only", "first", "abord", "but", "si", "seulement", "mais"})
_NOT_CLUSTERS = frozenset({"guest", "snapshot", "user", "backup", "storage", "ceph", "firewall", "replication"})
_ONE_OR_MORE = ("GUEST", "VMID", "SID", "SOURCE", "NODE", "DAEMON")
_GUEST_LIST = re.compile(r"GUEST(?: (?:and |et )?(?:vm |ct )?GUEST)+")
_NAME_KINDS = {NodeName: "NODE", GuestSelector: "GUEST", GuestList: "GUEST"}
# An exact order for one of these gives its card, which runs nothing until it is confirmed or approved.
_DIRECT = ("guest start ", "guest snapshot ", "guest backup ", "guest shutdown ", "guest reboot ", "guest migrate ")
_COPY_WORDS = frozenset({"snapshot", "back up", "backup", "sauvegarde", "instantane", "with", "avec"})


@dataclass(frozen=True)
class Interpretation:
    """What a phrase means. Lines are without /pve-cluster.

    Attributes:
        reads: Reads and dry runs that answer it, best first.
        offers: Commands that only the user may start.
        note: Why the bot cannot do exactly what was asked.
        unused: The words, as typed, that these commands do not take into account.
        is_later: Whether an unused word may put a change off or limit it, so that the report must not offer one.
        is_description: Whether the phrase tells of a symptom or an event, so that the report offers nothing disruptive.
        claim: What the phrase says or asks about nodes, which the report must answer first.
        is_complaint: Whether the phrase states a fault, which a report without findings does not disprove.
        order: The command for the phrase without its `unused` remark. It is named, but gets no button.
        answers_order: Whether a rule chose the read for this very order, as `diagnose quorum` for `restore quorum`.
        limits: What the phrase asks about and the bot does not read. The report must say so first.
        asks_whether: Whether the phrase asks if a change could be made, which only a dry run or `impact` answers.
        is_for_all_clusters: Whether the phrase is about every cluster, whatever its commands cover.
        is_exact: Whether the one offer is so plainly what was ordered that Slack runs it without asking.
        guest_details: The read that shows the phrase's only guest. It answers a delegate who may not run `reads`.
    """

    reads: tuple[str, ...] = ()
    offers: tuple[str, ...] = ()
    note: Text | None = None
    unused: tuple[str, ...] = ()
    is_later: bool = False
    is_description: bool = False
    claim: Literal["", "state", "restart", "memory"] = ""
    is_complaint: bool = False
    order: str = ""
    answers_order: bool = False
    limits: tuple[Text, ...] = ()
    asks_whether: bool = False
    is_for_all_clusters: bool = False
    is_exact: bool = False
    guest_details: str = ""


def interpret(
    line: str, actions: Mapping[str, Action], known: KnownNames, guest_names: GuestNames = lambda _cluster: None
) -> Interpretation | None:
    """Interpret a line that was refused as a command. Return None if that refusal is the better answer."""
    text, *common = _TAIL.split(strip_command_name(_PAGER.sub("", line).strip()), maxsplit=1)
    text = "help" if text.strip() == "?" else text
    first, *others = split_words(text) or [""]
    named = others if known.cluster(first) and others else [first, *others]
    has_action = expand_alias(translate_action(named))[0] in actions
    if len(line) > MAX_PHRASE_LENGTH:
        is_named = has_action or len(line) > MAX_LINE_LENGTH  # by the parser
        return None if is_named else Interpretation(note=_TOO_LONG.format(n=len(line), limit=MAX_PHRASE_LENGTH))

    try:
        tail, cluster = parser.split_line(f"--{common[0]}") if common else ([], None)
    except UserError:
        return None
    if _is_no_prose(text) or (has_action and _attempts_exact_syntax(text, tail, named, actions, known)):
        return None  # the parser's message helps with that

    reading = _read(f"{text} {cluster or ''}", known, guest_names)
    if len(reading.values.get("CLUSTER", ())) > 1 or (cluster and not known.cluster(cluster)):
        return None
    if reading.sequence and reading.sequence[0].words == ("GUEST",):
        named = ["guests"]  # `build is down` is not the command of that name
    elif _has_only_bad_arguments(actions.get(translate_action([first])[0]), others, reading):
        return None  # the parser has named them

    is_prose = _is_plain(text) and (bool(others) or "?" in text)
    is_hopeless = is_prose and not has_action and action_hint(first, actions) is None
    matcher = _Matcher(reading, actions, tuple(tail), known)
    return _choose_meaning(matcher, text, named, guest_names, has_fallback=is_hopeless)


def _choose_meaning(
    matcher: _Matcher, text: str, named: list[str], guest_names: GuestNames, *, has_fallback: bool
) -> Interpretation | None:
    reading = matcher.reading
    actions = matcher.actions
    is_about_one_guest = len(reading.values.get("GUEST", ())) == 1
    if is_about_one_guest and (invalid := _find_invalid_argument(f"guest {text}", actions)):
        return Interpretation(note=invalid)

    meaning = matcher.match(has_fallback=has_fallback)
    if meaning is None or meaning.note or not meaning.offers:
        meaning = matcher.match_without_remark(text, guest_names) or meaning
    meaning = meaning and _without_unrelated_read(meaning, reading, names_change=_names_change(named, actions))
    if named[0] != RUN_ACTION and _may_mean_declared_command(text, meaning, actions):
        meaning = matcher.point_to_run_list(meaning or Interpretation())
    guest_details = matcher.find_guest_details() if is_about_one_guest else ""
    return meaning and replace(meaning, is_for_all_clusters=reading.has("fleet"), guest_details=guest_details)


def _is_no_prose(text: str) -> bool:
    return bool(_SHELL_SYNTAX.search(text)) or not "".join(text.split()).isprintable()


def _is_plain(text: str) -> bool:
    return fold(text).replace("’", "'").replace("–", "-").isascii()


def _attempts_exact_syntax(
    text: str, tail: Sequence[str], named: list[str], actions: Mapping[str, Action], known: KnownNames
) -> bool:
    """Return whether a line that begins with an action is a command with a mistake, rather than a phrase."""
    if not _is_plain(text) or (split_words(text)[0] != "ceph" and _SYNTAX.search(text)):
        return True
    if named[0] == RUN_ACTION and _names_declared_command(text, actions, known):
        return True  # `run restart-unit pve01 corosync` must not become a restart of corosync
    if _has_own_option([*text.split(), *tail], named, actions):
        return True
    return _find_invalid_argument(_ACCENTED.sub(".", text), actions) is not None


def _find_invalid_argument(text: str, actions: Mapping[str, Action]) -> Text | None:
    """Return the error of a line that names a subcommand, and has the right number of arguments but a wrong value."""
    line = text.rstrip(" .?!")
    try:
        action, subcommand, arguments = parser.find_subcommand(expand_alias(translate_action(tokenize(line))), actions)
        is_named = not (subcommand.is_bare or subcommand.name == action.name)
        if is_named and arguments and concepts_of(arguments[0].lower()) is None:  # not `guest snapshot vm 200`
            parser.parse(line, actions)
    except parser.InvalidArgumentError as error:
        return error.text
    except UserError:
        return None
    return None


def _read(text: str, known: KnownNames, guest_names: GuestNames) -> Reading:
    reading = read_phrase(text.strip(), known, guest_names)
    reading.concepts |= find_directions(reading)
    is_limited = any(map(reading.has, ("NODE", "GUEST", "CLUSTER", "cluster")))
    if reading.has("everything") and len(known.hosts) > 1 and not is_limited:
        reading.concepts.add("fleet")
    return reading


def _without_unrelated_read(meaning: Interpretation, reading: Reading, *, names_change: bool) -> Interpretation | None:
    """Refuse an order for a change that only the rules for reads have matched. Its report would pass for the result."""
    sentence = Sentence(reading)
    if not meaning.reads or meaning.note or meaning.answers_order or sentence.asks_or_tells:
        return meaning
    if names_change:
        return None  # the parser's message has the syntax
    if sentence.orders_change:
        return Interpretation(offers=("help",), note=_refuse_change(reading, meaning.unused))
    return meaning


def _refuse_change(reading: Reading, unused: tuple[str, ...]) -> Text:
    refusal = _UNKNOWN_CHANGE.format(words=truncate(reading.text.strip(), 60))
    return join_texts((refusal, describe_unused(unused)), " ") if unused else refusal


def _names_change(words: list[str], actions: Mapping[str, Action]) -> bool:
    """Return whether the words begin with an action and one of its changes, such as `replication disable`."""
    name, *rest = expand_alias(translate_action(words))
    subcommands = actions[name].subcommands if name in actions else ()
    changes = [subcommand for subcommand in subcommands if subcommand.change]
    if rest and rest[0].isdecimal() and any(change.is_bare for change in changes):
        return True
    return bool(parser.longest_match(rest, (change.name for change in changes)))


def _may_mean_declared_command(text: str, meaning: Interpretation | None, actions: Mapping[str, Action]) -> bool:
    """Return whether a phrase asks for something that the bot lacks, and the team may have declared."""
    subcommands = actions[RUN_ACTION].subcommands if RUN_ACTION in actions else ()
    names = [subcommand.name for subcommand in subcommands if subcommand.change]
    if meaning and meaning.note in (rules.NO_SERVICE, rules.NO_GUEST_EDIT):
        return bool(names)
    if meaning and not meaning.note and not meaning.unused:
        return False
    words = set(re.findall(r"[a-z0-9]+", text.lower()))
    return any(words.issuperset(re.split(r"[-_]", name)) for name in names if name not in actions)


def _names_declared_command(text: str, actions: Mapping[str, Action], known: KnownNames) -> bool:
    """Return whether the word after `run` is, or looks like, the name of a declared command."""
    words = [word for word in text.lower().split() if not known.cluster(word)]
    if len(words) < 2 or RUN_ACTION not in actions:
        return False
    name = words[1]
    declared = [subcommand.name for subcommand in actions[RUN_ACTION].subcommands if subcommand.change]
    if len(words) == 2:
        has_command_form = "-" in name or "_" in name
    else:
        is_built_in = expand_alias(translate_action([name]))[0] in actions
        has_command_form = known.is_node(words[2]) and not is_built_in
    return has_command_form or bool(get_close_matches(name, declared, cutoff=0.8))


def _split_remark(text: str) -> Iterator[tuple[str, str]]:
    """Yield each way to read the text as an order and a remark, the longest order first."""
    for boundary in reversed([*_REMARK_START.finditer(text)]):
        before = text[: boundary.start()]
        after = text[boundary.end() :]
        yield before, after
        if boundary[0].strip():  # only punctuation can end a leading remark
            yield after, before


def _may_be_reason(remark: str) -> bool:
    """Rule out an unknown name, and news about the change itself: `reboot pve02, did not help`."""
    words = split_words(remark)
    if len(words) < 2 or any(map(_UNKNOWN_NAME.fullmatch, words)):
        return False
    concepts = {concept for word in words for concept in concepts_of(word) or ()}
    if words[0] in {"because", "car", "parce"}:
        return True
    return concepts.isdisjoint({"past", "not", "progress", "leave", "problem"})


def _has_own_option(tokens: Sequence[str], words: list[str], actions: Mapping[str, Action]) -> bool:
    """Return whether a command was given an option that only the exact syntax has, with one dash or two."""
    action = actions[expand_alias(translate_action(words))[0]]
    forms = [form for subcommand in action.subcommands for form in subcommand.forms]
    own_options = {
        parameter.option for subcommand in forms for parameter in (*options(subcommand), *common_options(subcommand))
    }
    given = {parser.normalize_option(match[1]) for token in tokens if (match := _OPTION.match(token))}
    return not own_options.isdisjoint(given - _COMMON_OPTIONS)


def _has_only_bad_arguments(action: Action | None, words: list[str], reading: Reading) -> bool:
    if action is None:
        return False
    arguments = words[
        len(parser.longest_match(words, (subcommand.name for subcommand in action.subcommands)).split()) :
    ]
    noise = {*reading.unknown, *reading.values.get("NUMBER", ()), *reading.values.get("IP", ())}
    return bool(arguments) and all(word in noise or noise.issuperset(re.split(r"[-_.]", word)) for word in arguments)


def has_word_as_name(line: str, actions: Mapping[str, Action], known: KnownNames) -> bool:
    """Return whether a command only parses because a word was taken for a name: `nodes down`, `create vm`."""
    try:
        tokens = parser.split_line(line)[0]
        if parser.is_help(tokens):
            return len(tokens) > 2 or all(concepts_of(word.lower()) is not None for word in tokens if word[:1] != "-")
        action, subcommand, rest = parser.find_subcommand(expand_alias(translate_action(tokens)), actions)
    except UserError:
        return False
    return bool(rest and positionals(subcommand)) and (
        _has_time(action, subcommand, rest, known) or _starts_with_word(action, subcommand, rest, known)
    )


def _has_time(action: Action, subcommand: AnySubcommand, arguments: list[str], known: KnownNames) -> bool:
    if subcommand.change is None and not (action.name in {"snooze", "ack"} and subcommand.is_bare):
        return False
    words = list(takewhile(lambda word: not word.startswith("-"), arguments))
    if subcommand.change:  # a guest may be called monday, and a snapshot before
        names = takewhile(lambda parameter: parameter.kind not in {NodeName, NodeNames}, positionals(subcommand))
        words = words[len(list(names)) :]
    return bool(split_qualifiers(" ".join(words), known.is_node).time)


def _starts_with_word(action: Action, subcommand: AnySubcommand, rest: list[str], known: KnownNames) -> bool:
    if known.is_node(rest[0]) or any(word.startswith("-") for word in rest):
        return False
    if (action.name, subcommand.name) == ("tasks", "dismiss"):  # its words include `all` and types such as `download`
        return False
    concepts = concepts_of(rest[0].lower()) if rest[0].isalpha() else None
    if positionals(subcommand)[0].kind is NodeName:
        return concepts is not None or rest[0].isdecimal() or subcommand.name == action.name
    if subcommand.change is None:
        return concepts is not None
    return action.name in {"create", "build"} and not _NOT_CLUSTERS.isdisjoint(concepts or ())


@dataclass(frozen=True)
class _Matcher:
    """The rules, applied to one phrase. `tail` holds the options at its end, such as `--reason`."""

    reading: Reading
    actions: Mapping[str, Action]
    tail: tuple[str, ...]
    known: KnownNames

    def match(self, *, has_fallback: bool) -> Interpretation | None:
        has = self.reading.has
        is_order = not any(map(has, ("ask", "not"))) and (has("polite") or not any(map(has, ("past", "why"))))
        may_change = is_order or has("howto") or (has("whatif") and not has("why"))
        if is_prohibition(self.reading):
            return Interpretation(offers=self._lines(("requests",)), note=_PROHIBITED)
        for rule in (*self._keyword_rules(), *rules.ALWAYS, *(rules.CHANGES if may_change else ()), *rules.READS):
            if self._fits(rule.when) and (meaning := self._apply(rule)):
                meaning = replace(meaning, answers_order=rule not in rules.READS)
                return (self._unknown_name() if rule.note is None else None) or self._guard(rule, meaning)
        return self._unknown_name() or (self._fallback() if has_fallback else None)

    def match_without_remark(self, text: str, guest_names: GuestNames) -> Interpretation | None:
        """Find the order in `drain pve03, I need to swap a DIMM`, whose other words would mislead the rules."""
        whole = self.reading
        is_limited = self._time or whole.exception or not _CONDITIONS.isdisjoint(whole.words)
        if is_limited or is_prohibition(whole) or not self._fits("NODE|GUEST !whatif !howto"):
            return None
        cluster = whole.values.get("CLUSTER", [""])[0]
        for order, remark in _split_remark(text):
            reading = _read(f"{order} {cluster}", self.known, guest_names)
            has_all_names = all(reading.values.get(kind) == whole.values.get(kind) for kind in ("NODE", "GUEST"))
            if not has_all_names or not _may_be_reason(remark) or not Sentence(reading).opens_with_order:
                continue
            meaning = replace(self, reading=reading).match(has_fallback=False)
            if meaning is None or meaning.note or meaning.reads or meaning.unused or len(meaning.offers) != 1:
                continue
            words = truncate(remark.strip(), 60)
            reads = self._lines(("guests GUEST", "impact NODE"))[:1]
            note = _NOT_UNDERSTOOD.format(words=words)
            return Interpretation(reads, note=note, unused=(words,), is_description=True, order=meaning.offers[0])
        return None

    def point_to_run_list(self, meaning: Interpretation) -> Interpretation:
        """Offer the list, never a command from it: the bot does not know what those do."""
        offers = (*self._lines((f"{RUN_ACTION} {LIST_SUBCOMMAND}",)), *meaning.offers)[:MAX_OFFERS]
        note = join_texts((meaning.note, _SEE_RUN_LIST), " ") if meaning.note else None
        return replace(meaning, offers=offers, note=note)

    def find_guest_details(self) -> str:
        return "".join(self._lines(("guests GUEST",))[:1])

    def _fallback(self) -> Interpretation:
        return Interpretation(offers=self._lines(("status", "diagnose", "help")), note=rules.NO_MATCH)

    def _guard(self, rule: PhraseRule, meaning: Interpretation) -> Interpretation:
        """Withhold a change that the phrase may not have asked for. Every match passes here."""
        lines = [line for template in rule.offers for line in self._fill(template) if line.split()[0] in self.actions]
        if rule.note in (rules.NO_SERVICE, rules.NO_POWER) and not (
            Sentence(self.reading).opens_with_order or self._fits("whatif|howto")
        ):
            return self._describe()
        opposite = find_contradiction(self.reading, lines[0], rule_concepts(rule, lines[0])) if lines else ""
        if opposite and not meaning.note:
            return self._refuse_opposite(rule, ", ".join(meaning.unused) or opposite)
        if any(is_disruptive(line, self.actions) for line in lines):
            meaning = self._guard_disruption(rule, meaning, lines)
        else:
            meaning = self._as_read(meaning)
        return replace(meaning, is_exact=self._is_exact(rule, meaning))

    def _is_exact(self, rule: PhraseRule, meaning: Interpretation) -> bool:
        """Recognize a plain order for one guest of the channel's cluster. Force keeps its button."""
        values = self.reading.values
        if meaning.reads or meaning.note or meaning.unused or len(meaning.offers) != 1:
            return False
        line = meaning.offers[0]
        if not line.startswith(_DIRECT) or "--force" in line:
            return False
        if not self._fits("start|take_snapshot|take_backup|stop|restart|migrate"):
            return False
        is_here = all(cluster == self.known.default for cluster in values.get("CLUSTER", ()))
        sentence = Sentence(self.reading, meaning.offers, rule_concepts(rule, line), _COPY_WORDS)
        return is_here and len(values.get("GUEST", ())) == 1 and sentence.is_exact

    def _guard_disruption(self, rule: PhraseRule, meaning: Interpretation, lines: Sequence[str]) -> Interpretation:
        """Let a disruptive change through only for a request that is fully understood."""
        action = self.actions[lines[0].split()[0]]
        declared = (*action.keywords, *(word for subcommand in action.subcommands for word in subcommand.keywords))
        keywords = {word + plural for keyword in declared for word in split_words(keyword) for plural in ("", "s")}
        concepts = rule_concepts(rule, lines[0]) | ({"all"} if "--node" in rule.offers[0] else set())
        sentence = Sentence(self.reading, lines, concepts, keywords)
        if sentence.is_request or (meaning.reads and self._asks_whether):
            return meaning
        if not sentence.has_order:
            return self._describe()
        if meaning.note:
            return Interpretation(note=meaning.note)
        read = self._lines(("" if "--all" in lines[0] else rule.read,))[:1]
        unused = meaning.unused or (truncate(self.reading.text, 60),)
        note = _NOT_UNDERSTOOD.format(words=", ".join(unused))
        return Interpretation(read, note=note, unused=meaning.unused, is_description=True)

    def _refuse_opposite(self, rule: PhraseRule, opposite: str) -> Interpretation:
        if not Sentence(self.reading).has_order:
            return self._describe()
        note = _NOT_UNDERSTOOD.format(words=opposite)
        return Interpretation(self._lines((rule.read,))[:1], note=note, is_description=True)

    @property
    def _asks_whether(self) -> bool:
        """Whether the phrase asks if or how a change could be made, which a dry run answers."""
        reading = self.reading
        first = reading.sequence[0]
        opens = not first.concepts.isdisjoint({"ask", "whatif", "howto"}) or first.words[0] in {
            "can",
            "could",
            "should",
        }
        is_question = reading.has("QUESTION") or (opens and first.words[0] not in {"if", "si"})
        is_modal = self._fits("whatif|howto") or "peut" in reading.words
        return is_question and is_modal and not reading.unknown

    def _describe(self) -> Interpretation:
        """Answer with the read that fits, as if the phrase had no order."""
        reads = (self._apply(rule) for rule in rules.READS if rule.read and self._fits(rule.when))
        return replace(self._as_read(next(filter(None, reads), self._fallback())), is_description=True)

    def _as_read(self, meaning: Interpretation) -> Interpretation:
        """Note what the phrase claims, for the report."""
        is_question = self._fits("QUESTION|whatif|howto !past !why")
        is_description = not is_question and self._fits(
            "|".join((*VERBS, "down", "problem", "slow", "back", "mains", "not", "progress"))
        )
        opens_as_question = any("ask" in term.concepts for term in self.reading.sequence[:1])
        is_complaint = not opens_as_question and self._fits("down|problem|slow|not|lock !QUESTION")
        meaning = replace(meaning, is_description=is_description, is_complaint=is_complaint or self._fits("why"))
        if self._fits("memory spare !NODE !least") and "".join(meaning.reads).startswith("nodes"):
            return replace(meaning, claim="memory")
        if not (self.reading.has("NODE") and "".join(meaning.reads).startswith("nodes ")):
            return meaning
        if self._fits("restart|stop|start"):
            return replace(meaning, claim="restart")
        return replace(meaning, claim="state") if self._fits("down|back|not|status|ask !slow !compute") else meaning

    def _fits(self, condition: str) -> bool:
        return all(
            any(map(self.reading.has, term.lstrip("!").split("|"))) != term.startswith("!")
            for term in condition.split()
        )

    def _unknown_name(self) -> Interpretation | None:
        """Do not answer about the whole cluster when asked about a name that it does not have."""
        names = [word for word in self.reading.unknown if _UNKNOWN_NAME.fullmatch(word)]
        if not names or self._fits("NODE|GUEST|storage|ceph|link|version|join|add|create|backup|updates"):
            return None
        return Interpretation(
            offers=self._lines(("nodes", "guests")), note=NO_SUCH_NAME.format(word=truncate(names[0]))
        )

    def _apply(self, rule: PhraseRule) -> Interpretation | None:
        reads, offers = self._lines((rule.read,)), self._lines(rule.offers)
        if rule.note and reads:
            return Interpretation(reads[:1], note=rule.note)
        if rule.note:
            is_limited = self._time or self.reading.exception or self.tail
            safe = tuple(line for line in offers if not (is_limited and self._takes_dry_run(line)))
            return Interpretation(offers=safe if rule.offers else self._lines(("help",)), note=rule.note)
        if not rule.offers:  # run the read for the first name, and offer it for the others
            attempts = reads[:1] + self._lines((rule.fallback,))[:1]
            return self._with_unused(Interpretation(attempts, reads[1:]), rule, reads) if reads else None
        try:
            return self._change(rule, reads)
        except UserError as refused:
            return Interpretation(note=refused.text)

    def _change(self, rule: PhraseRule, reads: tuple[str, ...]) -> Interpretation | None:
        """Offer a change, or answer a question about it. Raise `UserError` if it is not the change that was asked."""
        has = self.reading.has
        offers = self._lines(rule.offers)
        if not offers:
            for line in (line for template in rule.offers if self._time for line in self._fill(template)):
                self._is_incomplete(line)  # raises the error that names the time
            return None
        if has("howto") and all(map(self._is_incomplete, offers)):
            return Interpretation(self._lines((f"help {offers[0].split()[0]}",)))
        loses_time = bool(self._time) and not self._keeps_time(offers[0])
        offers = tuple(self._with_tail(self._with_exception(line)) for line in offers)
        complete = [line for line in offers if not self._is_incomplete(line)]
        if not has("howto") and (has("whatif") or (has("QUESTION") and not has("polite"))):
            dry_runs = [self._as_dry_run(line) for line in complete if self._takes_dry_run(line)]
            if dry_runs or reads:
                return self._answer(rule, dry_runs, reads[:1])
        if loses_time:
            refusal = _TIME_OF_EVENT if self.reading.dates_event else _time_refusal(rule)
            raise UserError(refusal.format(words=truncate(self._time)))
        return self._with_unused(Interpretation(offers=offers), rule, offers)

    def _answer(self, rule: PhraseRule, dry_runs: Sequence[str], reads: tuple[str, ...]) -> Interpretation:
        """Answer with a dry run. The read may stand in for a refused one only if it keeps the time and the nodes."""
        is_exact = " --at " not in "".join(dry_runs) and "," not in "".join(dry_runs) and not self.reading.exception
        answers = (*dry_runs[:1], *(reads if is_exact or not dry_runs else ()))
        meaning = self._with_unused(Interpretation(answers, tuple(dry_runs[1:])), rule, dry_runs or reads)
        return replace(meaning, asks_whether=self.reading.has("whatif") or bool(dry_runs))

    @property
    def _time(self) -> str:
        """The words about time. A leading `when` is usually a question, but not in an order."""
        is_waiting = self.reading.has("polite") and self.reading.has("when") and not self.reading.has("whatif")
        scheduling = next((word for word in self.reading.words if word in _SCHEDULING), "")
        return self.reading.time or (self.reading.text if is_waiting and not self.reading.has("ask") else scheduling)

    def _keeps_time(self, line: str) -> bool:
        return any(self.reading.has(name) and option in line for name, option in _TIMES.items())

    def _is_about_last_backups(self, line: str) -> bool:
        """`backups` reports each guest's latest backup, which is what `last night's backups` asks for."""
        return line.startswith("backups") and self.reading.values.get("SINCE") in (["yesterday"], ["today"])

    def _keeps_reason(self, line: str) -> bool:
        return f"{line} ".startswith(_DIRECT) and not any(word.startswith("--reason") for word in self.tail)

    def _with_unused(self, meaning: Interpretation, rule: PhraseRule, lines: Sequence[str]) -> Interpretation:
        reading, is_change = self.reading, self._takes_dry_run(lines[0]) or (bool(rule.offers) and not meaning.reads)
        time = "" if self._keeps_time(lines[0]) or self._is_about_last_backups(lines[0]) else reading.time
        reason = "" if self._keeps_reason(lines[0]) else reading.reason
        options = "" if is_change else " ".join(self.tail)
        exception = "" if is_change else reading.exception
        words = [word for word in find_unused(reading, rule, lines) if word not in reading.exception]
        unused = tuple(filter(None, (*words, exception, time, reason, options)))
        is_later = bool(time or (unused and any(map(is_verb, reading.words))))
        return replace(meaning, unused=unused, is_later=is_later, limits=find_limits(reading, rule, lines))

    def _with_exception(self, line: str) -> str:
        """Apply `except pve03` or `without rebooting`. Raise `UserError` rather than include what was left out."""
        here = self.reading.values.get("CLUSTER", [self.known.default or ""])[0]
        nodes = tuple(self.known.hosts.get(ClusterName(here), ()))
        named = ["-".join(term.words) for term in self.reading.terms if term.value in nodes]
        if "--all" in line.split() and named:
            raise UserError(_ALL_OR_SOME.format(node=named[0]))
        if line.startswith(("update ", "reboot ")) and (span := _find_range(self.reading.words, named)):
            raise UserError(_RANGE.format(first=span[0], last=span[1]))
        excluded = self.reading.excluded
        limited = _exclude(line, excluded, nodes) if excluded else line
        if limited is None:
            raise UserError(
                _NO_EXCEPTION.format(words=truncate(self.reading.exception), action=line.split(maxsplit=1)[0])
            )
        return limited

    def _with_tail(self, line: str) -> str:
        reason = ("--reason", self.reading.reason) if self.reading.reason and self._keeps_reason(line) else ()
        tail = (*self.tail, *reason)
        return resolve(f"{line} {shlex.join(tail)}", self.actions, self.known) if tail else line

    def _as_dry_run(self, line: str) -> str:
        return line if "--dry-run" in self.tail else f"{line} --dry-run"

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
        pairs = pair_targets(self.reading) if "TARGET" in template else []
        if len(pairs) < 2:
            yield from self._fill_with(template, self.reading.values)
            return
        others = {name: values for name, values in self.reading.values.items() if name != "TARGET"}
        for guests, target in pairs:
            targets = {"TARGET": [target]} if target else {}
            yield from self._fill_with(template, {**others, "GUEST": [",".join(guests)], **targets})

    def _fill_with(self, template: str, values: Mapping[str, list[str]]) -> Iterator[str]:
        template = _OPTIONAL.sub(
            lambda part: f" {part[1]}" if values.keys() >= set(_PLACEHOLDER.findall(part[1])) else "", template
        )
        if _has_guest_list(self.reading) and self._takes_guest_list(template):
            values = {**values, "GUEST": [",".join(values["GUEST"])]}
        used = _PLACEHOLDER.findall(template)
        if not all(values.get(name) for name in used):
            return
        repeated = next((name for name in _ONE_OR_MORE if name in used and len(values[name]) > 1), "")
        for value in values.get(repeated, [""]):
            chosen = {name: _quote(values[name][0]) if name in _SEVERAL_WORDS else values[name][0] for name in used}
            chosen[repeated] = value
            yield _PLACEHOLDER.sub("{\\g<0>}", template).format_map(chosen)

    def _takes_guest_list(self, template: str) -> bool:
        try:
            subcommand = parser.find_subcommand(template.split(), self.actions)[1]
        except UserError:
            return False
        return any(parameter.kind is GuestList for parameter in positionals(subcommand)[:1])

    def _keyword_rules(self) -> Iterator[PhraseRule]:
        """Yield a rule for each subcommand whose declared keywords the phrase has, the best match first."""
        text = f" {_singular(self.reading.words)} "
        scored = []
        for action in self.actions.values():
            for subcommand in action.subcommands:
                own, shared = (
                    sum(f" {_singular(split_words(keyword))} " in text for keyword in keywords)
                    for keywords in (subcommand.keywords, action.keywords)
                )
                if own and (shared or not action.keywords):
                    scored.append((own + shared, action, subcommand))
                elif shared and subcommand is action.subcommands[0]:
                    scored.append((shared, action, subcommand))
        for _, action, subcommand in sorted(scored, key=lambda entry: -entry[0]):
            template = _template(action, subcommand)
            yield PhraseRule("", offers=(template,)) if subcommand.change else PhraseRule("", template)


def _has_guest_list(reading: Reading) -> bool:
    """Return whether the phrase names all its guests in a row, so that it asks the same for each."""
    words = [word for term in reading.sequence for word in term.words]
    listed = _GUEST_LIST.search(" ".join(words))
    return reading.has("GUEST") and listed is not None and listed[0].count("GUEST") == words.count("GUEST")


def _find_range(words: Sequence[str], nodes: Sequence[str]) -> tuple[str, str] | None:
    """Return the ends of `pve01 through pve04` or `de pve01 à pve04`."""
    text = " ".join(words)
    for first, last in pairwise(nodes):
        start, end = re.escape(first), re.escape(last)
        if re.search(rf"\b(?:{start} (?:through|thru|a|jusqu a)|from {start} to) {end}\b", text):
            return first, last
    return None


def _exclude(line: str, excluded: Reading, nodes: Sequence[str]) -> str | None:
    """Return the line without what `excluded` names, or None if the command has no way to leave that out."""
    action, target, *_ = *line.split(), ""
    values = [term.value for term in excluded.terms if term.value]
    if any(word[-1].isdecimal() for word in excluded.unknown):
        return None
    if not values and target == "snapshot" and excluded.has("memory"):
        return line.replace(" --ram", "")
    if not values:
        return f"{line} --no-reboot" if action == "update" and excluded.has("restart") else None
    if action == "evacuate" and values == excluded.values.get("VMID"):
        return f"{line} --keep {','.join(values)}"
    if action in {"update", "reboot"} and target and set(values) <= set(nodes):
        others = [node for node in (nodes if target == "--all" else target.split(",")) if node not in values]
        return line.replace(target, ",".join(others), 1) if others else None
    return None


def _quote(value: str) -> str:
    return value if shlex.quote(value) == value else f'"{value}"'


def _time_refusal(rule: PhraseRule) -> Text:
    if "--at" in rule.offers[0]:
        return _UNCLEAR_TIME
    if "--duration" in rule.offers[0]:
        return _UNCLEAR_DURATION
    if "since:" in rule.offers[0]:
        return _UNCLEAR_PERIOD
    return _NO_SCHEDULE


def _singular(words: Iterable[str]) -> str:
    return " ".join(word.removesuffix("s") for word in words)


def _template(action: Action, subcommand: AnySubcommand) -> str:
    words = [action.name, *([] if subcommand.name == action.name or subcommand.is_bare else [subcommand.name])]
    words += [
        f"[{_NAME_KINDS[parameter.kind]}]" for parameter in positionals(subcommand)[:1] if parameter.kind in _NAME_KINDS
    ]
    if "[NODE]" not in words:
        words += ["[--node NODE]" for parameter in options(subcommand) if parameter.option == "--node"]
    return " ".join(words)


NO_SUCH_NAME = Text("No node or guest is named “{word}”.")
_TOO_LONG = Text("Nothing was run: a phrase can have at most {limit} characters, and this one has {n}.")
_SEE_RUN_LIST = Text("`run list` shows your team's own commands.")
_PROHIBITED = Text("Nothing was run, as you asked. To cancel or stop an earlier request, list the open ones:")
_NOT_UNDERSTOOD = Text("No change is offered, because “{words}” was not understood. Write only what to do.")
_UNKNOWN_CHANGE = Text("Nothing was run: “{words}” was not understood as a change that the bot can make.")
_UNCLEAR_TIME = Text(
    "Nothing was run: “{words}” is not a start time. Give one day and time, such as “tonight at 2am” or "
    "“saturday 22:00”."
)
_TIME_OF_EVENT = Text(
    "Nothing was run: “{words}” seems to say when something happened, not when to start. Write only what to do."
)
_UNCLEAR_DURATION = Text("Nothing was run: “{words}” is not a duration. Give one such as “for 2 hours”.")
_UNCLEAR_PERIOD = Text("Nothing was run: “{words}” was not understood as a period. Give one such as “last week”.")
_NO_SCHEDULE = Text(
    "Nothing was run: this command cannot take “{words}”. Only the update or reboot of named nodes, or of all nodes, "
    "can be scheduled."
)
_NO_EXCEPTION = Text("Nothing was run: “{words}” could not be applied. For the options, see {suggestion}").suggest(
    "help {action}"
)
_RANGE = Text("Nothing was run: name every node from {first} to {last}, separated by commas.")
_ALL_OR_SOME = Text(
    "Nothing was run: the phrase names both all nodes and {node}. List the nodes, or write “all except {node}”."
)
