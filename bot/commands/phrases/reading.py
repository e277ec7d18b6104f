"""Find the concepts and the names in a phrase."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from difflib import get_close_matches

from bot.commands.aliases import fold
from bot.commands.phrases.vocabulary import FILLER, MOODS, TOPICS, VERBS
from bot.commands.resolver import KnownNames
from bot.commands.spelling import closest
from bot.core.names import ClusterName

GuestNames = Callable[[ClusterName | None], Collection[str] | None]
"""Return the names of a cluster's guests, or None if they cannot be read."""

_WORD = re.compile(r"[^\W_]+(?:[-_.:][^\W_]+)*")
_CONTRACTION = re.compile(r"(?<=\w\w)'(?=[st]\b)|(?<=\bi)'(?=m\b)|'(?:re|ve|ll|d)\b", re.IGNORECASE)
_CLAUSE_END = re.compile(r"(?:[,.!:]| -) +(?=\S)")
_PRONOUNS = frozenset({"it", "its", "them", "ses"})
_VMID = re.compile(r"(?:(vm|ct|lxc|vmid)[-:]?)?([1-9][0-9]{2,8})")
_REQUEST_ID = re.compile(r"(?=.*[0-9].*[a-z])(?=.*[a-z].*[0-9]|[0-9])[0-9a-z]{10}")
_IP = re.compile(r"[0-9]{1,3}(\.[0-9]{1,3}){3}")
_NAME = re.compile(r"[a-z][a-z0-9._-]*")
_DAEMONS = ("pvestatd", "pveproxy", "pvedaemon", "pvescheduler", "spiceproxy")
_TO = frozenset({"to", "onto", "vers", "into", "sur", "on"})
_FROM = frozenset({"from", "off", "of", "de", "depuis"})
# A number next to one of these is a quantity, not a VMID.
_UNITS = frozenset({"lines", "lignes", "minutes", "min", "days", "jours", "gb", "go", "mb", "ms", "seconds", "percent"})
_QUANTITIES = frozenset({"n", "lines", "port", "last", "token", "mtu", "error", "erreur", "tail"})
_PERIODS = (
    (r"\b(yesterday|hier|last night|overnight|cette nuit)\b", "yesterday"),
    (r"\b(today|aujourd|this morning|ce matin)\b", "today"),
    (r"\blast week\b|\bsemaine derniere\b", "14d"),
    (r"\b(week|weekend|semaine)\b", "7d"),
)
_MAX_EXPRESSION = 5
_MIN_TYPO_LENGTH = 4
_MIN_SIMILARITY = 0.84


def _index(tables: Iterable[Mapping[str, str]]) -> dict[str, frozenset[str]]:
    index: dict[str, frozenset[str]] = dict.fromkeys(FILLER.split(), frozenset())
    for concept, words in (entry for table in tables for entry in table.items()):
        for word in words.split():
            index[word] = index.get(word, frozenset()) | {concept}
    return index


_INDEX = _index((VERBS, TOPICS, MOODS))
_PREFIXES = {word[:-1]: concepts for word, concepts in _INDEX.items() if word.endswith("*")}
_SPELLINGS = [word.rstrip("*") for word, concepts in _INDEX.items() if concepts and "_" not in word]
_LOOSE_SPELLINGS = [word for word in _SPELLINGS if VERBS.keys().isdisjoint(_INDEX.get(word) or _PREFIXES[word])]


@dataclass
class Reading:
    """What a phrase contains.

    Attributes:
        words: Its words, in lowercase and without accents.
        values: The names and numbers, by the placeholder that they fill.
        unknown: The words that mean nothing here.
    """

    words: list[str]
    concepts: set[str] = field(default_factory=set)
    values: dict[str, list[str]] = field(default_factory=dict)
    unknown: list[str] = field(default_factory=list)

    def has(self, concept: str) -> bool:
        return concept in self.concepts or concept in self.values

    def add(self, placeholder: str, value: str) -> None:
        if value not in self.values.setdefault(placeholder, []):
            self.values[placeholder].append(value)


def split_words(text: str) -> list[str]:
    return _WORD.findall(_CONTRACTION.sub("", fold(text).replace("’", "'")))


def concepts_of(word: str) -> frozenset[str] | None:
    """Return what a word or expression stands for: nothing for filler, and None if it is unknown."""
    singular = "_".join(part.removesuffix("s") if len(part) > 2 else part for part in word.split("_"))
    exact = _INDEX.get(word, _INDEX.get(singular))
    if exact is not None and not exact:
        return exact
    by_prefix = [
        concepts
        for end in range(3, len(word) + 1)
        if "_" not in word[end:] and (concepts := _PREFIXES.get(word[:end])) is not None
    ]
    return frozenset(exact or ()).union(*by_prefix) if exact or by_prefix else None


def read_phrase(text: str, known: KnownNames, guest_names: GuestNames) -> Reading:
    """Read a phrase. `guest_names` is called only if a word may be a guest's name.

    In `pve04 is dead, remove it` the order counts, and the rest only says what "it" is.
    """
    whole, clauses = _read(text, known, guest_names), _CLAUSE_END.split(text)
    orders = [clause for clause in clauses if _starts_with_verb(clause)]
    if len(clauses) < 2 or not orders or whole.has("whatif"):
        return whole
    order = _read(orders[-1], known, guest_names)
    has_target = order.has("NODE") or order.has("GUEST")
    if has_target and _PRONOUNS.isdisjoint(order.words) and not whole.has("CLUSTER") and not whole.has("QUESTION"):
        return order
    whole.concepts -= {"ask", "past", "not", "why", "need", "object"} - order.concepts
    return whole


def _starts_with_verb(clause: str) -> bool:
    meanings = (concepts for word in split_words(clause) if (concepts := concepts_of(word)) != frozenset())
    first = next((concepts for concepts in meanings if concepts != frozenset({"polite"})), None)
    return not VERBS.keys().isdisjoint(first or ())


def _read(text: str, known: KnownNames, guest_names: GuestNames) -> Reading:
    reading = Reading(split_words(text))
    cluster = _find_cluster(reading, known)
    words = _mark_values(reading, known, cluster)
    if any(_may_be_guest(words, at) for at in range(len(words))):
        words = _mark_guests(words, reading, guest_names(cluster))
    _add_concepts([part for word in words for part in _parts(word)], reading)
    # Without its accent, "redémarré" would be an order.
    if any(VERBS.keys() & (concepts_of(fold(word)) or ()) for word in re.findall(r"\w+ée?s?\b", text.lower())):
        reading.concepts.add("past")
    if "?" in text:
        reading.concepts.add("QUESTION")
    if reading.unknown:
        reading.concepts.add("UNKNOWN")
    for pattern, since in _PERIODS:
        if re.search(pattern, " ".join(reading.words)):
            reading.values.setdefault("SINCE", [since])
    return reading


def _find_cluster(reading: Reading, known: KnownNames) -> ClusterName | None:
    """Return the cluster that the phrase names, or else the only one that has the node that it names."""
    named = [name for word in reading.words if not word.isdecimal() and (name := known.cluster(word))]
    if not named and not any(known.node(word, None) for word in reading.words):
        owners = [name for name in known.hosts if any(known.node(word, name) for word in reading.words)]
        named = [*owners] if len(owners) == 1 else []
    for name in named:
        reading.add("CLUSTER", name)
    return ClusterName(named[0]) if named else None


def _mark_values(reading: Reading, known: KnownNames, cluster: ClusterName | None) -> list[str]:
    """Record the names and numbers, and return the words with each of them replaced by its placeholder."""
    marked: list[str] = []
    padded = ["", *reading.words, ""]
    for before, word, after in zip(padded, reading.words, padded[2:], strict=False):
        vmid = _VMID.fullmatch(word)
        if node := _find_node(word, before, known, cluster):
            found = ("NODE", node)
            if before in _TO:
                reading.add("TARGET", node)
        elif not word.isdecimal() and (name := known.cluster(word)):
            found = ("CLUSTER", name)
        elif vmid and word not in _INDEX and before not in _QUANTITIES and after not in _UNITS:
            found = ("GUEST", vmid[2])
            is_container = {vmid[1], before} & {"ct", "lxc", "container", "conteneur"}
            reading.add("SID", f"ct:{vmid[2]}" if is_container else f"vm:{vmid[2]}" if vmid[1] else vmid[2])
        elif daemon := closest(word.removesuffix(".service"), _DAEMONS, _DAEMONS) or (word in _DAEMONS and word):
            found = ("DAEMON", daemon)
        elif word.isdecimal() or _IP.fullmatch(word) or _REQUEST_ID.fullmatch(word):
            found = ("NUMBER" if word.isdecimal() else "IP" if "." in word else "ID", word)
        else:
            marked.append(word)
            continue
        reading.add(*found)
        marked.append(found[0])
    _assign_directions(reading)
    return marked


def _find_node(word: str, before: str, known: KnownNames, cluster: ClusterName | None) -> str | None:
    """Also accept `pve2` and `node 2` for pve02, if only one node fits."""
    if name := known.node(word, cluster):
        return name
    here = cluster or known.default
    number = re.fullmatch(r"(\D*)([0-9]{1,3})", word)
    if not number or not here or not (number[1] or before in {"node", "noeud", "host", "pve"}):
        return None
    stem = r"\D*" if number[1] in {"", "node", "noeud"} else re.escape(number[1])
    fitting = [node for node in known.hosts[here] if re.fullmatch(rf"{stem}0*{int(number[2])}", node.lower())]
    return fitting[0] if len(fitting) == 1 else None


def _assign_directions(reading: Reading) -> None:
    """Tell where guests come from (SOURCE), where one goes (TARGET), and where all go (OTHER)."""
    nodes, words = reading.values.get("NODE", []), reading.words
    targets = reading.values.pop("TARGET", [])[-1:]
    if len(nodes) == 1 and not _FROM.isdisjoint(words) and not targets:
        reading.values["SOURCE"] = nodes
    elif len(nodes) == 1:
        reading.values["TARGET"] = nodes
        if {"to", "onto", "vers"}.isdisjoint(words) or not targets:
            reading.values["SOURCE"] = nodes
    elif nodes:
        reading.values["SOURCE"] = [node for node in nodes if node not in targets]
        if targets:
            reading.values |= {"TARGET": targets, "OTHER": targets}


def _may_be_guest(words: Sequence[str], at: int) -> bool:
    word = words[at]
    if not _NAME.fullmatch(word):
        return False
    concepts, before = concepts_of(word), concepts_of(words[at - 1]) or () if at else ()
    is_object = at == len(words) - 1 and not {"guest", "restart", "start", "stop"}.isdisjoint(before)
    return concepts is None or (is_object and bool(concepts))


def _mark_guests(words: list[str], reading: Reading, names: Collection[str] | None) -> list[str]:
    by_word = {name.lower(): name for name in names or ()}
    marked = list(words)
    for at, word in enumerate(words):
        looks_like_name = names is None and concepts_of(word) is None and word[-1].isdecimal()
        if _may_be_guest(words, at) and (word in by_word or looks_like_name):
            reading.add("GUEST", by_word.get(word, word))
            marked[at] = "GUEST"
    return marked


def _parts(word: str) -> list[str]:
    """Split `dist-upgrade` and `corosync.conf`, but not an unknown name such as `web-07`."""
    return [word] if word[-1].isdecimal() and word[0].isalpha() and "." not in word else re.split(r"[-_.:]", word)


def _add_concepts(words: list[str], reading: Reading) -> None:
    at, awaits_object = 0, False
    while at < len(words):
        length, concepts = _longest_expression(words[at : at + _MAX_EXPRESSION])
        if words[at].isupper():
            awaits_object = False
        elif concepts is None:
            reading.unknown.append(words[at])
            reading.concepts |= {"object"} if awaits_object else set()
        else:
            reading.concepts |= concepts
            awaits_object |= not VERBS.keys().isdisjoint(concepts)
        at += length
    _add_split_verbs(words, reading)


def _add_split_verbs(words: list[str], reading: Reading) -> None:
    """Find verbs whose object comes between their parts: `turn 101 off`, `mets pve02 à jour`."""
    text = " ".join(words)
    for pattern, concept in (
        (r"\b(turn|switch|power) .+ off\b|\b(take|bring) .+ (down|offline)\b", "stop"),
        (r"\b(turn|switch|power) .+ on$|\b(bring|spin|fire) .+ up\b", "start"),
        (r"\b(bring|put) .+ back\b", "return"),
        (r"\b(mettre|mets|met|mettez) .+ a jour\b", "update"),
        (r"\b(get|take) .+ off NODE", "drain"),
        (r"\bdid .+ (do|change)\b|\ba fait\b", "history"),
        (r"^(can|could|should) .+ be\b", "whatif"),
        (r"\bkick .+ out\b", "remove"),
        (r"^comment (?!va|vont|se|ca|est|sont)", "howto"),
    ):
        if re.search(pattern, text):
            reading.concepts.add(concept)
            reading.concepts -= {"remove": {"restart"}, "drain": {"ask"}}.get(concept, set())


def _longest_expression(words: list[str]) -> tuple[int, frozenset[str] | None]:
    for length in range(len(words), 0, -1):
        if (concepts := concepts_of("_".join(words[:length]))) is not None:
            return length, concepts
    return 1, _concepts_of_typo(words[0])


def _concepts_of_typo(word: str) -> frozenset[str] | None:
    if len(word) < _MIN_TYPO_LENGTH or not word.isalpha() or word.isupper():
        return None
    for form in dict.fromkeys((word, word.removesuffix("s"))):
        alike = [name for name in _SPELLINGS if abs(len(name) - len(form)) < 2 and name[0] == form[0]]
        if near := closest(form, alike, alike):
            return concepts_of(near)
    similar = get_close_matches(word, _LOOSE_SPELLINGS, n=1, cutoff=_MIN_SIMILARITY)
    return concepts_of(similar[0]) if similar and similar[0][0] == word[0] else None
