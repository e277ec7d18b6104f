"""Say which cluster has a node or guest that this one lacks. No node is asked, and no command runs in that cluster."""

import shlex
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from bot.cluster.pve.args import NodeNames
from bot.commands.cluster_choice import WHICH_CLUSTER
from bot.commands.phrases.claims import lead_with
from bot.commands.phrases.lexicon import concepts_of, split_words
from bot.commands.phrases.matcher import MAX_OFFERS
from bot.commands.phrases.reading import GuestNames
from bot.commands.processor import CommandProcessor
from bot.commands.reads.gather import NO_SUCH_NODE
from bot.commands.result import Response
from bot.commands.syntax import parser
from bot.commands.syntax.known_names import KnownNames
from bot.commands.syntax.resolver import UNRESOLVED_NODE, resolve
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.guest_selector import GuestList, GuestSelector
from bot.core.i18n import Text, UserError, join_texts
from bot.core.names import ClusterName, NodeName
from bot.core.traits import Trait


@dataclass(frozen=True)
class _Location:
    """A cluster that has a node or guest, and the read that shows it there."""

    name: str
    cluster: ClusterName
    read: str


@dataclass(frozen=True)
class Locator:
    """Finds nodes in the config and guests in the watch's last observations, where the user `may_run` their read."""

    processor: CommandProcessor
    known: KnownNames
    may_run: Callable[[str], bool]

    def complete_command(self, response: Response, typed: str) -> Response:
        """Add the location and its button to a reply that says that a name is unknown, or asks for the cluster."""
        if len(self.known.hosts) < 2:
            return response
        messages = list(_messages(response))
        if hosts := [str(text.values["word"]) for text in messages if text.is_from(UNRESOLVED_NODE)]:
            return _with_locations(response, self._locate(hosts, (), None))
        has_no_cluster = any(text.is_from(WHICH_CLUSTER) for text in messages)
        if not has_no_cluster and not any(map(_names_unknown, messages)):
            return response
        try:
            # A rollout's `response.line` has the window of this cluster.
            resolved = resolve(typed, self.processor.actions, self.known)
            command = parser.parse(resolved, self.processor.actions)
        except UserError:
            return response
        nodes, guests = _named_by(command)
        foreign_nodes = [node for node in nodes if not self.known.node(node, response.cluster)]
        foreign_guests = guests if has_no_cluster else _unknown_guests(messages)
        locations = self._locate(foreign_nodes, foreign_guests, response.cluster)
        # VMIDs and node names repeat. With a name from this cluster, the same line would hit its namesake.
        is_all_in_one = len({place.cluster for place in locations}) == 1 and len(locations) >= len(nodes) + len(guests)
        # A command that brings a host into this cluster would mean something else in the host's own.
        if is_all_in_one and not command.has(Trait.TAKES_NEW_HOSTS):
            line = shlex.join([*parser.split_line(resolved)[0], "--cluster", locations[0].cluster])
            if self._is_same_command(line, command) and self.may_run(line):
                return _with_locations(response, locations, line)
        return _with_locations(response, locations)

    def complete_phrase(self, response: Response, phrase: str, guest_names: GuestNames) -> Response:
        """Do the same for the names in a phrase. If its node has selected the cluster, say so."""
        completed = self.complete_command(response, response.line)
        if completed != response or len(self.known.hosts) < 2:
            return completed
        words = [word for word in split_words(phrase) if concepts_of(word) is None and not word.isdecimal()]
        named = next((ClusterName(name) for name in map(self.known.cluster, split_words(phrase)) if name), None)
        if response.report and not named and response.cluster not in {None, self.known.default}:
            selected = [place for place in self._locate(words, (), None) if place.cluster == response.cluster]
            notes = [Finding(Severity.NOTE, _IS_IN.format(name=node.name, clusters=node.cluster)) for node in selected]
            return replace(response, report=replace(response.report, findings=(*response.report.findings, *notes)))
        if not (response.refusal or response.unused):
            return response
        here = response.cluster or named or self.known.default
        words = [word for word in words if not self.known.node(word, here) and not self.known.cluster(word)]
        locations = self._locate(words, (), here)
        if guests := self._locate((), words, here):
            local_names = {name.lower() for name in guest_names(here) or ()}
            locations += [guest for guest in guests if guest.name not in local_names]
        return _with_locations(response, locations)

    def _locate(self, nodes: Sequence[str], guests: Sequence[str], here: ClusterName | None) -> list[_Location]:
        locations = []
        for name in self.processor.clusters:
            if name == here:
                continue
            members = filter(None, (self.known.node(word, name) for word in nodes))
            locations += [_Location(node, name, f"nodes {node} --cluster {name}") for node in members]
            observed = self.processor.known_guests(name) if guests else {}
            labels = {*map(str, observed), *map(str.lower, observed.values())}
            residents = [word for word in guests if word.lower() in labels]
            locations += [_Location(guest, name, f"guests {guest} --cluster {name}") for guest in residents]
        return [place for place in dict.fromkeys(locations) if self.may_run(place.read)]

    def _is_same_command(self, line: str, command: parser.Command) -> bool:
        """Check that quoting the line again has not altered its free text."""
        try:
            return replace(parser.parse(line, self.processor.actions), cluster=command.cluster) == command
        except UserError:
            return False


def points_elsewhere(response: Response) -> bool:
    """Return whether a report opens with what another cluster has, which only the user who asked may be told."""
    return response.report is not None and response.report.headline.includes(_IS_IN)


def _messages(response: Response) -> Iterator[Text]:
    if response.refusal:
        yield from response.refusal.parts()
    if response.report:
        yield response.report.headline
        yield from (finding.text for finding in response.report.findings)


def _names_unknown(text: Text) -> bool:
    return text.is_from(NO_SUCH_NODE) or has_trait(text.code, FindingTrait.UNKNOWN_NODE, FindingTrait.UNKNOWN_GUEST)


def _unknown_guests(messages: Iterable[Text]) -> list[str]:
    values = [text.values for text in messages if has_trait(text.code, FindingTrait.UNKNOWN_GUEST)]
    return [str(named[key]) for named in values for key in ("id", "vmid", "word") if key in named]


def _named_by(command: parser.Command) -> tuple[list[str], list[str]]:
    """Return the command's nodes, and its guests by VMID or name."""
    nodes: list[str] = []
    guests: list[GuestSelector] = []
    for value in vars(command.args).values():
        if isinstance(value, NodeName | NodeNames):
            nodes += value.split(",")
        elif isinstance(value, GuestSelector):
            guests += value.selectors if isinstance(value, GuestList) else [value]
    return nodes, [str(guest.id or guest) for guest in guests]


def _with_locations(response: Response, locations: Sequence[_Location], line: str = "") -> Response:
    """Offer `line`, else what the reply already offers in those clusters, else the reads."""
    if not locations:
        return response
    clusters: dict[str, list[str]] = {}
    for place in locations:
        clusters.setdefault(place.name, []).append(place.cluster)
    notice = join_texts((_IS_IN.format(name=name, clusters=", ".join(names)) for name, names in clusters.items()), "\n")
    endings = tuple(f" --cluster {place.cluster}" for place in locations)
    offers = [line] if line else [offer for offer in response.offers if any(end in offer for end in endings)]
    response = replace(response, offers=tuple(offers or (place.read for place in locations))[:MAX_OFFERS])
    if response.refusal:
        return replace(response, refusal=join_texts((response.refusal, notice), "\n"))
    report = response.report
    if report and response.blocked:
        findings = (
            replace(finding, fix=notice, command="") if _names_unknown(finding.text) else finding
            for finding in report.findings
        )
        return replace(response, report=replace(report, findings=tuple(findings)))
    return replace(response, report=report and lead_with(report, notice))


_IS_IN = Text("{name} is in {clusters}", code="phrase.other-cluster")
