"""Find the concepts and the names in a phrase."""

import re
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field, replace

from bot.cluster.host.cluster_units import STARTABLE
from bot.commands.phrases.free_names import FreeName, find_people, find_reason, find_snapshot, find_storage
from bot.commands.phrases.lexicon import concepts_of, concepts_of_typo, correct_typo, is_verb, split_parts, split_words
from bot.commands.phrases.qualifiers import split_qualifiers, time_values
from bot.commands.phrases.vocabulary import TOPICS, VERBS
from bot.commands.phrases.word_names import may_name_guest
from bot.commands.syntax.known_names import KnownNames
from bot.commands.syntax.spelling import closest
from bot.core.folding import fold
from bot.core.names import ClusterName
from bot.core.times.durations import NUMBER_WORDS

GuestNames = Callable[[ClusterName | None], Collection[str] | None]
"""Return the names of a cluster's guests, or None if they cannot be read."""

_CLAUSE_END = re.compile(r"(?:[,.!:]| -) +(?=\S)| (?=(?:because|due to|car|parce|[aà] cause) )")
_CONJUNCTION = re.compile(r"(\S+) (?:and then|and|then|et puis|et|puis) (?=(\S+))", re.IGNORECASE)
_DROPS_NODE = re.compile(r"(?:please )?(?:skip|exclude|exclu\w*|saute\w*) ")
_PRONOUNS = frozenset({"it", "its", "them", "ses"})
_VMID = re.compile(r"(?:(vm|ct|lxc|vmid)[-:]?)?([1-9][0-9]{2,8})")
_REQUEST_ID = re.compile(r"(?=.*[0-9].*[a-z])(?=.*[a-z].*[0-9]|[0-9])[0-9a-z]{10}")
_IP = re.compile(r"[0-9]{1,3}(\.[0-9]{1,3}){3}")
_NAME = re.compile(r"[a-z][a-z0-9._-]*")
_DAEMONS = ("pvestatd", "pveproxy", "pvedaemon", "pvescheduler", "spiceproxy")
_CLUSTER_SERVICES = {
    **{unit: unit for unit in STARTABLE if unit not in _DAEMONS},
    "pmxcfs": "pve-cluster",
    "lrm": "pve-ha-lrm",
    "crm": "pve-ha-crm",
}
_TO = frozenset({"to", "onto", "vers", "into", "sur", "on"})
_TOWARDS = frozenset({"to", "onto", "vers"})
_FROM = frozenset({"from", "off", "of", "de", "depuis"})
# A number next to one of these is a quantity, not a VMID.
_UNITS = frozenset({"lines", "lignes", "minutes", "min", "days", "jours", "gb", "go", "mb", "ms", "seconds", "percent"})
_QUANTITIES = frozenset({"n", "lines", "port", "last", "token", "mtu", "error", "erreur", "tail"})
# Periods that are too loose for `timeparse`, and a `since:` that covers them.
_PERIODS = {
    **dict.fromkeys(("last night", "overnight", "cette nuit", "la nuit derniere", "hier soir"), "yesterday"),
    **dict.fromkeys(("this morning", "ce matin"), "today"),
}
_MAX_EXPRESSION = 5
# After one of these, `back up` is not about backups.
_BEFORE_BACK_UP = frozenset(
    ["NODE", "GUEST", "is", "are", "came", "its", "it", "them", "all", "everything", "cluster", "nodes", "vms"]
)
# What the parts of a split expression no longer mean.
_OVERRIDDEN = {
    "remove": {"restart"},
    "drain": {"ask"},
    "via_bmc": {"object"},
    "off_and_on": {"stop", "start", "restart"},
}
_BMC = "|".join(TOPICS["bmc"].split())
_A_GUEST = r"(the |la |le |vm |vms |ct |guest |container |conteneur )*GUEST"
_TAKE_A = (
    r"\b(take|make|create|do|run|start|trigger|need|want|fais|faire|faites|prends|prendre|prenez|cree|creer|creez|lance"
    r"|lancer|lancez) (a |an |the |un |une |la |new |nouvel |nouvelle |manual |quick )*"
)
_STORAGE = re.compile(r"local(?:-[a-z0-9]+)?|[a-z0-9]+-(?:lvm|zfs|nfs|thin|pool)")


@dataclass(frozen=True)
class Term:
    """A word or expression that is not filler, with its concepts or the value that it gives. Unknown words have none.

    Attributes:
        is_guess: Whether the concepts are those of a word that only looks alike, as `fire` does to `fibre`, or
            the value is a name that may be an ordinary word.
    """

    words: tuple[str, ...]
    concepts: frozenset[str] = frozenset()
    value: str = ""
    is_guess: bool = False


@dataclass
class Reading:
    """What a phrase contains.

    Attributes:
        words: Its words, in lowercase and without accents.
        values: The names and numbers, by the placeholder that they fill.
        unknown: The words that mean nothing here.
        text: The phrase as typed, without `time` and most kinds of `exception`.
        terms: Everything in `text` that a command must account for.
        time: The words about time. `values` has AT, DURATION or SINCE if they can be read as that.
        dates_event: Whether `time` says when something happened, so that it is no start time.
        exception: The words that leave something out.
        excluded: The reading of `exception`.
        sequence: All of `text` in order, with its filler, and with placeholders for the names and numbers.
        reason: The remark that says why a guest is to be changed. `text` lacks it.
    """

    words: list[str]
    concepts: set[str] = field(default_factory=set)
    values: dict[str, list[str]] = field(default_factory=dict)
    unknown: list[str] = field(default_factory=list)
    text: str = ""
    terms: list[Term] = field(default_factory=list)
    time: str = ""
    exception: str = ""
    excluded: Reading | None = None
    dates_event: bool = False
    sequence: list[Term] = field(default_factory=list)
    reason: str = ""
    is_reason_guessed: bool = False

    def has(self, concept: str) -> bool:
        return concept in self.concepts or concept in self.values

    def add(self, placeholder: str, value: str) -> None:
        if value not in self.values.setdefault(placeholder, []):
            self.values[placeholder].append(value)


def read_phrase(text: str, known: KnownNames, guest_names: GuestNames) -> Reading:
    """Read a phrase. `guest_names` is called only if a word may be a guest's name."""
    cluster = _find_cluster(Reading(split_words(text)), known)

    def is_subject(word: str) -> bool:
        if known.is_node(word) or known.cluster(word) or _VMID.fullmatch(word):
            return True
        return concepts_of(word) != frozenset() and word in map(str.lower, guest_names(cluster) or ())

    if reason := find_reason(text, lambda word: known.cluster(word) is not None):
        order = read_phrase(reason.rest.strip(" ,"), known, guest_names)
        if _takes_reason(order, reason.name):
            return replace(order, reason=reason.name, is_reason_guessed=reason.is_guess)
    people, rest = find_people(text, is_subject)
    # In `qu'a approuvé carol` and `did carol approve the reboot`, only one of the two looks like an order.
    if people and not (_has_order(text) and _has_order(rest)):
        reading = _read_qualified(rest, cluster, known, guest_names)
        if not (reading.has("ID") or reading.has("mine")):  # `requests` shows the votes on those
            reading.values |= {role: [name] for role, name in people.items()}
            return reading
    if snapshot := find_snapshot(text, is_subject):
        reading = _read_qualified(snapshot.rest, cluster, known, guest_names)
        _add_name(reading, "SNAPSHOT", snapshot, text)
        return reading
    reading = _read_qualified(text, cluster, known, guest_names)
    if reading.has("take_backup") and (storage := find_storage(text, is_subject)):
        reading = _read_qualified(storage.rest, cluster, known, guest_names)
        _add_name(reading, "STORAGE", storage, text)
    return reading


def _has_order(text: str) -> bool:
    """Tell `reboot pve02, approved by carol` from `reboots approved by carol` and from an export."""
    for clause in filter(_starts_with_verb, _CLAUSE_END.split(text)):
        first = split_words(clause)[0]
        is_plural = first.endswith("s") and is_verb(first[:-1])
        if not is_plural and not any("export" in (concepts_of(word) or ()) for word in split_words(clause)):
            return True
    return False


def _add_name(reading: Reading, placeholder: str, free_name: FreeName, text: str) -> None:
    words = (part for word in split_words(free_name.name) for part in split_parts(word))
    reading.terms.append(Term(tuple(words), value=free_name.name, is_guess=free_name.is_guess))
    reading.values[placeholder] = [free_name.name]
    reading.text = text
    if _is_for_some_guests(reading, free_name.name):
        reading.concepts.add("MIXED")


def _is_for_some_guests(reading: Reading, name: str) -> bool:
    """Recognize `back up wiki to pbs and db to nas`, where the name does not apply to every guest."""
    guests = {guest.lower() for guest in reading.values.get("GUEST", ())}
    words = [vmid[2] if (vmid := _VMID.fullmatch(word)) else word for word in split_words(reading.text)]
    places = [at for at, word in enumerate(words) if word in guests]
    between = words[min(places) : max(places)] if len(guests) > 1 and places else []
    return name.lower() in between or any(word not in guests and concepts_of(word) is None for word in between)


def _takes_reason(order: Reading, reason: str) -> bool:
    """`snapshot 101 before the upgrade` means now. For other changes, `before` may give an order of events."""
    if order.reason or any(map(order.has, ("ask", "past", "not", "why", "problem"))):
        return False
    if order.has("take_snapshot") or order.has("take_backup"):
        return True
    if not (order.has("GUEST") and _starts_with_verb(order.text)) or split_words(reason)[0] in {"before", "avant"}:
        return False
    if order.has("start"):
        return True
    qualifiers = split_qualifiers(reason, lambda _word: False)
    return any(map(order.has, ("restart", "stop", "migrate"))) and not (qualifiers.time or qualifiers.exception)


def _read_qualified(text: str, cluster: ClusterName | None, known: KnownNames, guest_names: GuestNames) -> Reading:
    def is_name(word: str) -> bool:
        if known.is_node(word) or known.cluster(word):
            return True
        return (
            bool(_NAME.fullmatch(word))
            and concepts_of(word) is None
            and word in map(str.lower, guest_names(cluster) or ())
        )

    qualifiers = split_qualifiers(text, is_name)
    reading = _read_order(qualifiers.rest, known, guest_names)
    reading.time, reading.exception, reading.dates_event = qualifiers.time, qualifiers.exception, qualifiers.dates_event
    if _DROPS_NODE.match(fold(text)) and "," not in text:
        reading.concepts.add("postpone")
    if qualifiers.exception:
        reading.excluded = _read(f"{qualifiers.exception} {cluster or ''}", known, guest_names)
    if qualifiers.time:
        words = split_words(re.sub(r"['’]s$", "", qualifiers.time))
        period = next((since for name, since in _PERIODS.items() if " ".join(words).endswith(name)), None)
        values = time_values(qualifiers.time)
        if period:
            values["SINCE"] = period
            values.pop("UNTIL", None)
        if qualifiers.dates_event:
            values.pop("AT", None)
        reading.values |= {placeholder: [value] for placeholder, value in values.items()}
        if "SINCE" in values and any("past" in (concepts_of(word) or ()) for word in words):
            reading.concepts.add("past")
    return reading


def _read_order(text: str, known: KnownNames, guest_names: GuestNames) -> Reading:
    """Read the clause that gives the order. In `pve04 is dead, remove it`, the rest only says what "it" is."""
    whole = _read(text, known, guest_names)
    clauses = _split_clauses(text, {name.lower() for kind in ("GUEST", "NODE") for name in whole.values.get(kind, ())})
    orders = [_read(clause, known, guest_names) for clause in clauses if _starts_with_verb(clause)]
    if len(clauses) < 2 or not orders:
        return whole
    order = next((clause for clause in orders if clause.has("NODE") or clause.has("GUEST") or clause.has("all")), None)
    if whole.has("off_and_on") and len(whole.values["GUEST"]) == 1:
        order = None  # `stop wiki and start it again` is one order
    if order and _PRONOUNS.isdisjoint(order.words) and (len(orders) > 1 or not whole.has("whatif")):
        order.concepts |= whole.concepts & {"QUESTION", "whatif", "mains", "force_if_hung"}
        order.values |= {name: whole.values[name] for name in whole.values.keys() & {"CLUSTER"}}
        order.text, order.terms, order.sequence = whole.text, whole.terms, whole.sequence
        return order
    if not whole.has("whatif"):
        whole.concepts -= {"ask", "past", "not", "why", "need", "object"} - orders[-1].concepts
    return whole


def _split_clauses(text: str, names: Collection[str]) -> list[str]:
    """Split at punctuation and before a second order, but not within a list such as `pve01, pve02 and pve03`."""

    def end_order(conjunction: re.Match[str]) -> str:
        has_target = any(word[-1].isdecimal() or word in names for word in split_words(text[: conjunction.end(1)]))
        following = fold(conjunction[2])
        is_order = is_verb(following) or following in {"turn", "switch", "power", "bring"}
        is_new_order = has_target and is_order and following not in names
        return f"{conjunction[1]}, " if is_new_order else conjunction[0]

    clauses: list[str] = []
    for clause in _CLAUSE_END.split(_CONJUNCTION.sub(end_order, text)):
        if clauses and not any(concepts_of(word) for word in split_words(clause) if word not in names):
            clauses[-1] += f" {clause}"
        else:
            clauses.append(clause)
    return clauses


def _starts_with_verb(clause: str) -> bool:
    meanings = (concepts for word in split_words(clause) if (concepts := concepts_of(word)) != frozenset())
    first = next((concepts for concepts in meanings if concepts != frozenset({"polite"})), None)
    opening = concepts_of("_".join(split_words(clause)[:2]))  # `power on`
    return not VERBS.keys().isdisjoint({*(first or ()), *(opening or ())})


def _read(text: str, known: KnownNames, guest_names: GuestNames) -> Reading:
    reading = Reading(split_words(text), text=text)
    cluster = _find_cluster(reading, known)
    words = _mark_values(reading, known, cluster)
    if any(_may_be_guest(words, at) for at in range(len(words))):
        words = _mark_guests(words, reading, guest_names(cluster))
    value_of = {term.words: term.value for term in reading.terms}
    values = [
        value_of.get(tuple(split_parts(word)), "")
        for word, mark in zip(reading.words, words, strict=True)
        if mark.isupper()
    ]
    _add_concepts([part for word in words for part in split_parts(word)], values, reading)
    for word in filter(_STORAGE.fullmatch, reading.words):
        reading.add("STORAGE", word)
    if any(daemon in _CLUSTER_SERVICES for daemon in reading.values.get("DAEMON", ())):
        reading.concepts.add("UNIT")
    # Without its accent, "redémarré" would be an order.
    participles = set(re.findall(r"\w+ée?s?\b", text.lower())) - {"crée"}
    if any(VERBS.keys() & (concepts_of(fold(word)) or ()) for word in participles):
        reading.concepts.add("past")
    if "?" in text:
        reading.concepts.add("QUESTION")
    if reading.unknown:
        reading.concepts.add("UNKNOWN")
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


def _find_daemon(word: str, earlier_words: list[str]) -> str | None:
    """Recognize a cluster service only as the object of a start or restart. Elsewhere, its name stands for a topic."""
    unit = _CLUSTER_SERVICES.get(word.removesuffix(".service"))
    if unit and any({"start", "restart"}.intersection(concepts_of(earlier) or ()) for earlier in earlier_words[-3:]):
        return unit
    return word if word in _DAEMONS else closest(word.removesuffix(".service"), _DAEMONS, _DAEMONS)


def _mark_values(reading: Reading, known: KnownNames, cluster: ClusterName | None) -> list[str]:
    """Record the names and numbers, and return the words with each of them replaced by its placeholder."""
    marked: list[str] = []
    padded = ["", *reading.words, ""]
    for before, word, after in zip(padded, reading.words, padded[2:], strict=False):
        vmid = _VMID.fullmatch(word)
        if node := _find_node(word, before, known, cluster):
            mark = ("NODE", node)
            if before in _TO:
                reading.values["TARGET"] = [node]
            elif reading.has("TARGET") and (
                marked[-1:] == ["NODE"] or marked[-2:] in (["NODE", "and"], ["NODE", "et"])
            ):
                reading.add("TARGET", node)
        elif not word.isdecimal() and (name := known.cluster(word)):
            mark = ("CLUSTER", name)
        elif vmid and concepts_of(word) is None and before not in _QUANTITIES and after not in _UNITS:
            mark = ("GUEST", vmid[2])
            reading.add("VMID", vmid[2])
            is_container = {vmid[1], before} & {"ct", "lxc", "container", "conteneur"}
            reading.add("SID", f"ct:{vmid[2]}" if is_container else f"vm:{vmid[2]}" if vmid[1] else vmid[2])
        elif daemon := _find_daemon(word, marked):
            mark = ("DAEMON", daemon)
        elif word.isdecimal() or _IP.fullmatch(word) or _REQUEST_ID.fullmatch(word):
            mark = ("NUMBER" if word.isdecimal() else "IP" if "." in word else "ID", word)
        else:
            marked.append(word)
            continue
        reading.add(*mark)
        if mark[0] != "CLUSTER":
            reading.terms.append(Term(tuple(split_parts(word)), value=mark[1]))
        marked.append(mark[0])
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
    """Tell where guests come from (SOURCE), where one goes (TARGET), and where all go (OTHER). NODES is a list."""
    nodes, words = reading.values.get("NODE", []), reading.words
    targets = reading.values.pop("TARGET", [])
    if len(nodes) == 1 and not _FROM.isdisjoint(words) and not targets:
        reading.values["SOURCE"] = nodes
    elif len(nodes) == 1:
        reading.values["TARGET"] = nodes
        if _TOWARDS.isdisjoint(words) or not targets:
            reading.values["SOURCE"] = nodes
    elif nodes:
        reading.values["SOURCE"] = [node for node in nodes if node not in targets]
        if targets:
            reading.values |= {"TARGET": targets, "OTHER": [",".join(targets)]}
    subjects = nodes if _TOWARDS.isdisjoint(words) else reading.values.get("SOURCE") or nodes
    if subjects:
        reading.values["NODES"] = [",".join(subjects)]


def _may_be_guest(words: Sequence[str], at: int) -> bool:
    word = words[at]
    if not _NAME.fullmatch(word):
        return False
    return concepts_of(word) is None or may_name_guest(words, at)


def _mark_guests(words: list[str], reading: Reading, names: Collection[str] | None) -> list[str]:
    by_word = {name.lower(): name for name in names or ()}
    for owner in re.findall(r"([\w.-]+)['’]s\b", reading.text.lower()):  # `split_words` drops the apostrophe
        by_word |= {f"{owner}s": by_word[owner]} if owner in by_word else {}
    marked = list(words)
    # Unknown words first, then from the end: in `backup proxy`, the first word is the verb.
    for at in sorted(range(len(words)), key=lambda at: (concepts_of(words[at]) is not None, -at)):
        word = words[at]
        looks_like_name = names is None and concepts_of(word) is None and word[-1].isdecimal()
        looks_like_name &= _TOWARDS.isdisjoint(words[at - 1 : at])
        if (word in by_word or looks_like_name) and _may_be_guest(marked, at):
            marked[at] = "GUEST"
    for word, mark in zip(words, marked, strict=True):
        if mark != word:
            reading.add("GUEST", by_word.get(word, word))
            reading.terms.append(Term(tuple(split_parts(word)), value=by_word.get(word, word)))
    return marked


def _add_concepts(words: list[str], values: list[str], reading: Reading) -> None:
    """Look up the words. `values` holds what their placeholders stand for, in order."""
    at, awaits_object = 0, False
    while at < len(words):
        length, concepts = _longest_expression(words[at : at + _MAX_EXPRESSION])
        if words[at : at + length] == ["back", "up"] and not _BEFORE_BACK_UP.isdisjoint(words[at - 1 : at]):
            concepts = frozenset({"back"})
        value = values.pop(0) if words[at].isupper() else ""
        reading.sequence.append(Term(tuple(words[at : at + length]), concepts or frozenset(), value))
        if words[at].isupper():
            awaits_object = False
        elif concepts is None:
            reading.unknown.append(words[at])
            reading.concepts |= {"object"} if awaits_object and words[at] not in NUMBER_WORDS else set()
        else:
            reading.concepts |= concepts
            awaits_object |= not VERBS.keys().isdisjoint(concepts)
        if not words[at].isupper() and concepts != frozenset():
            is_guess = length == 1 and bool(concepts) and not concepts_of(words[at]) and not correct_typo(words[at])
            reading.terms.append(Term(tuple(words[at : at + length]), concepts or frozenset(), is_guess=is_guess))
        at += length
    _add_split_verbs(words, reading)


def _add_split_verbs(words: list[str], reading: Reading) -> None:
    """Find verbs whose object comes between their parts: `turn 101 off`, `mets pve02 à jour`."""
    text = " ".join(words)
    for pattern, concept in (
        (r"\boff (and|then) (then |back )*on\b", "restart"),
        (
            r"\b(turn|switch|power) .+ off\b(?! (and|then) (then |back )*on\b)|\b(take|bring) .+ (down|offline)\b",
            "stop",
        ),
        (r"\b(turn|switch|power) .+ on( again| please| pls)?$|\b(bring|spin|fire|power) .+ up\b", "start"),
        (r"\b(turn|switch|power) (.+ )?back on\b|\b(mettre|mets|mettez|remettre|remets) (.+ )?sous tension\b", "start"),
        (r"\b(mettre|mets|mettez) (.+ )?hors tension\b", "stop"),
        (
            r"\b(is NODE|NODE is) (still |really |actually |turned |switched |back )*(on|off)( or \w+| yet)?$",
            "power_state",
        ),
        (
            r"\b(has|have|got) power\b|\bNODE est (il |bien |encore |toujours |vraiment )*(allume|eteint)\b",
            "power_state",
        ),
        (r"^(are|is|est ce que|les) ", "yes_or_no"),
        (
            r"\bNODE (is |has |est |a )?(dead|died|down|offline|crashed|frozen|froze|mort|hs|plante|fige|tombe)\b",
            "dead_node",
        ),
        # Without these words, the BMC itself is meant: `reset the idrac of pve02`.
        (rf"\b(via|through|with|using|over|from|par|avec|depuis) (the |its |l |le |la |son )?({_BMC})\b", "via_bmc"),
        (rf"^({_BMC}) (chassis )?(power|reset|reboot|restart)\b", "via_bmc"),
        (r"\b(bring|put) .+ back\b", "return"),
        (r"\b(mettre|mets|met|mettez) .+ a jour\b", "update"),
        (r"\b(get|take) .+ off NODE", "drain"),
        (r"\bdid .+ (do|change)\b|\ba fait\b", "history"),
        (r"^(can|could|should) (.+ be\b|GUEST migrate\b)", "whatif"),
        # Filler elsewhere: `schedule` and `planifie` also open an order.
        (r"\b(the|s|show|update|reboot|maintenance) schedule\b|^schedule$|\bau programme\b", "scheduled"),
        (r"\b(est|il|de|rien|redemarrage|reboot|deploiement) (planifie|programme)\b", "scheduled"),
        (
            r"\b(next|prochaine?s?) (reboot|update|rollout|maintenance|redemarrage|mises? a jour|deploiement)",
            "scheduled",
        ),
        (r"\b(ram|memory) (\w+ ){0,3}left\b|\breste\b.* (ram|memoire)\b|\b(ram|memoire) rest", "spare"),
        (r"\bkick .+ out\b", "remove"),
        (rf"\broll {_A_GUEST} back\b", "rollback"),
        (rf"\brolled {_A_GUEST} back\b", "rolled_back"),
        (rf"\bforce {_A_GUEST} off\b", "power_cut"),
        (
            (
                rf"^(?=.*GUEST).*\b(kill|stop|shutdown|shut down|power off|tue|arrete|eteins) (it|la|le|{_A_GUEST}) "
                r"(and |then |et |puis )*(start|restart|boot|demarre|redemarre|relance) (it|la|le)( again)?( please)?$"
            ),
            "off_and_on",
        ),
        (
            r"\b(what|whats|who|whos|qui) (is )?(eat\w*|consum\w+|hog\w*|using|consomme|bouffe|mange|utilise)\b",
            "culprit",
        ),
        (r"^(sudo )?(qm|pct) stop\b", "force"),
        (rf"{_TAKE_A}(snapshot|snap|instantane|cliche)\b|\b(snapshot|snap) {_A_GUEST}", "take_snapshot"),
        (rf"{_TAKE_A}(backup|vzdump|sauvegarde)\b|\bback {_A_GUEST} up\b", "take_backup"),
        (rf"(?<!last )\b(back up|backup|vzdump|sauvegarde|sauvegarder|sauvegardez) {_A_GUEST}", "take_backup"),
        (
            (
                r"\b(this|that|the|my|cette|ce|cet|la|le|ma|mon) (vm|ct|guest|container|conteneur|machine)\b"
                r"(?! (list|with|that|which|qui|avec|la plus|le plus))"
            ),
            "ONE_GUEST",
        ),
        (r"\b(it|this|that)( down| off)?$|^qui l a ", "PRONOUN"),
        (r"^comment (?!va|vont|se|ca|est|sont)", "howto"),
    ):
        if re.search(pattern, text):
            reading.concepts.add(concept)
            pattern_words = set(re.findall(r"[a-z]{2,}", pattern.replace(r"\b", "")))
            reading.terms = [
                replace(term, concepts=term.concepts | {concept}) if pattern_words.intersection(term.words) else term
                for term in reading.terms
            ]
            reading.concepts -= _OVERRIDDEN.get(concept, set())


def _longest_expression(words: list[str]) -> tuple[int, frozenset[str] | None]:
    for length in range(len(words), 0, -1):
        if (concepts := concepts_of("_".join(words[:length]))) is not None:
            return length, concepts
    return 1, concepts_of_typo(words[0])
