"""Answer what a person typed: as a command if it is one, and otherwise as a phrase."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial

from bot.commands.cluster_choice import WHICH_CLUSTER
from bot.commands.phrases.claims import lead_with, lead_with_free_memory, lead_with_node
from bot.commands.phrases.coverage import name_report
from bot.commands.phrases.grammar import is_disruptive
from bot.commands.phrases.lexicon import concepts_of, split_words
from bot.commands.phrases.matcher import MAX_OFFERS, Interpretation, has_word_as_name, interpret
from bot.commands.phrases.other_clusters import Locator
from bot.commands.phrases.reading import GuestNames
from bot.commands.plans.planner import DryRunReport
from bot.commands.processor import CommandProcessor
from bot.commands.reads.read_log import OutputDigest
from bot.commands.replies.suggestions import button_of, keep_buttons
from bot.commands.responder import CollectorHook
from bot.commands.result import Response, describe_unused
from bot.commands.syntax import parser
from bot.commands.syntax.known_names import KnownNames
from bot.core.action import Finding, Report, Severity
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.guest_selector import UNKNOWN_ID, UNKNOWN_NAME
from bot.core.i18n import Text, UserError, join_texts
from bot.core.identity import User
from bot.core.names import ClusterName

_IN_GUEST_DETAILS = frozenset({"tasks", "backups"})  # the details have a guest's failed tasks and its last backup


def answer_line(
    processor: CommandProcessor, line: str, who: User, channel: str | None = None, track: CollectorHook | None = None
) -> Response:
    """Process a line. If it is no command, run the read that it means, or return `Response.offers` with a refusal.

    Only a valid command creates a request, or an exact order for one guest.
    """
    processor = processor.for_user(who)
    response = processor.process(line, who, channel, track)
    asker = _Asker(processor, who, channel, split_words(line))
    if not _may_be_phrase(processor, response, channel):
        return asker.with_other_delegations(asker.locator.complete_command(asker.with_overview(response), line))
    guest_names = cache(asker.guest_names)
    meaning = asker.interpret(line, guest_names, is_command=response.action is not None)
    is_about_guest = response.refusal is not None and has_trait(response.refusal.code, FindingTrait.BAD_GUEST_ARGUMENT)
    if meaning and response.action and is_about_guest and not _is_understood(meaning):
        meaning = None  # `guests stopped` is a phrase, but `guests build` may name a guest
    answer = asker.answer(response, meaning, track) if meaning else response
    answer = asker.with_other_delegations(asker.locator.complete_phrase(answer, line, guest_names))
    return replace(answer, outputs=(*asker.outputs, *answer.outputs))


def answer_script_line(
    processor: CommandProcessor, line: str, who: User, channel: str | None = None, track: CollectorHook | None = None
) -> Response:
    """Process a line from the shell. A phrase stays refused, so that a script's typo fails, but gets a suggestion."""
    processor = processor.for_user(who)
    response = processor.process(line, who, channel, track)
    asker = _Asker(processor, who, channel)
    response = asker.locator.complete_command(response, line)
    if _is_status_without_cluster(response):
        response = replace(response, offers=asker.allowed(("overview",))[0])
    if response.refusal and response.offers:
        closest = (CLOSEST.format(line=offer) for offer in response.offers)
        return replace(response, refusal=join_texts((response.refusal, *closest), "\n"))
    if response.refusal is None or response.action is not None or response.is_incomplete:
        return response
    meaning = interpret(line, processor.actions, processor.chooser.known_names(channel))
    if meaning is None:
        return response
    lines = asker.allowed(meaning.reads[:1] or meaning.offers)[0]
    hints = [*filter(None, [meaning.note]), *meaning.limits, *(CLOSEST.format(line=command) for command in lines)]
    hints += [describe_unused(meaning.unused)] if lines and meaning.unused else []
    return replace(response, refusal=join_texts((response.refusal, *hints), "\n")) if hints else response


def _is_status_without_cluster(response: Response) -> bool:
    return response.action == "status" and response.refusal is not None and response.refusal.is_from(WHICH_CLUSTER)


def _may_be_phrase(processor: CommandProcessor, response: Response, channel: str | None) -> bool:
    if response.unknown or not (response.refusal or response.blocked):
        return False
    if response.action is None and not response.is_incomplete:
        return True
    return has_word_as_name(response.line, processor.actions, processor.chooser.known_names(channel))


def _is_understood(meaning: Interpretation) -> bool:
    return not (meaning.note or meaning.unused)


@dataclass(frozen=True)
class _Asker:
    """Runs and offers commands with one user's permissions. `outputs` collects what looking up names has read."""

    processor: CommandProcessor
    who: User
    channel: str | None
    words: Sequence[str] = ()  # of the typed line
    outputs: list[OutputDigest] = field(default_factory=list)
    vmids: dict[str, set[str]] = field(default_factory=dict)  # of the names that were looked up

    @property
    def locator(self) -> Locator:
        return Locator(self.processor, self.processor.chooser.known_names(self.channel), self._may_run)

    def visible_names(self) -> KnownNames:
        """Leave out the nodes of other clusters that the user may not read: a phrase's node selects its cluster."""
        known = self.processor.chooser.known_names(self.channel)
        hosts = dict(known.hosts)
        for name in known.hosts.keys() - {known.default}:
            if not any(self._may_run(f"{read} --cluster {name}") for read in ("nodes", "status", "guests")):
                hosts[name] = {}
        return replace(known, hosts=hosts)

    def interpret(self, line: str, guest_names: GuestNames, *, is_command: bool) -> Interpretation | None:
        """Read a phrase. If only a guest that this cluster lacks makes sense of it, let a command say so."""
        read = partial(interpret, line, self.processor.actions, self.visible_names())
        meaning = read(guest_names)
        if meaning and _is_understood(meaning):
            return meaning
        watched = self._watched_names()
        candidates = watched or (self.words[-1:] if meaning is None and not is_command else ())
        retried = read(lambda cluster: [*candidates, *(guest_names(cluster) or ())]) if candidates else None
        if retried is None or not _is_understood(retried):
            return meaning
        if retried.is_exact or (watched and retried.reads):
            return retried
        return Interpretation((f"guests {watched[0]}",)) if len(watched) == 1 else meaning

    def with_overview(self, response: Response) -> Response:
        """Read `status --all` as all clusters where none applies. Elsewhere, it stays that cluster's full report."""
        if response.action != "status" or len(self.processor.clusters) < 2 or not self._may_run("overview"):
            return response
        command = parser.parse(response.line, self.processor.actions)
        lacks_cluster = _is_status_without_cluster(response)
        may_mean_all = command.args.all and command.cluster is None
        if lacks_cluster and may_mean_all and not command.args.picture:
            return replace(self.processor.process("overview", self.who, self.channel), is_resolved=True)
        return replace(response, offers=("overview",)) if lacks_cluster or may_mean_all else response

    def with_other_delegations(self, response: Response) -> Response:
        """Name a delegate's other clusters if this one lacks the guest. No stored list tells which guests are theirs."""
        refusal = response.refusal
        report = response.report
        is_unknown = refusal is not None and refusal.code in {UNKNOWN_ID.code, UNKNOWN_NAME.code}
        is_empty = response.action == "guests" and report is not None and report.data.get("guests") == []
        if not (is_unknown or is_empty):
            return response
        delegated = [name for name in self.processor.clusters if self.processor.delegates.find_limit(self.who, name)]
        others = [name for name in delegated if name != response.cluster]
        if not others or response.cluster not in delegated:
            return response
        advice = _ALSO_DELEGATED.format(clusters=", ".join(others))
        offers = tuple(f"guests --cluster {name}" for name in others[:MAX_OFFERS])
        refusal = refusal and join_texts((refusal, advice), "\n").with_code(refusal.code)
        report = report and replace(report, next=(*report.next, advice))
        return replace(response, refusal=refusal, report=report, offers=offers)

    def guest_names(self, cluster: ClusterName | None) -> Collection[str] | None:
        """Return the names that the phrase may use. Words of the vocabulary cost a read only if they may be names."""
        default = self.processor.chooser.known_names(self.channel).default
        here = cluster or default
        watched = {name.lower() for name in self._known_guests(here).values()} if here else set()
        concepts = {concept for word in self.words for concept in concepts_of(word) or ()}
        is_history = "who" in concepts and not concepts.isdisjoint({"switched", "start", "stop", "restart", "migrate"})
        foreign = self._watched_names() if cluster is None and (default is None or is_history) else []
        is_unnamed = bool(watched) and not any({word, word.removesuffix("s")} & watched for word in self.words)
        if is_unnamed and all(concepts_of(word) is not None for word in self.words):
            return foreign
        names = self._read_names(cluster)
        return [*foreign, *(names or ())] if foreign else names

    def _known_guests(self, cluster: ClusterName) -> Mapping[int, str]:
        """Return the watch's list, or nothing for a delegate: it has every team's guests, and no pools or tags."""
        return {} if self.processor.delegates.find_limit(self.who, cluster) else self.processor.known_guests(cluster)

    def _watched_guests(self) -> dict[ClusterName, Mapping[int, str]]:
        readable = (name for name in self.processor.clusters if self._may_run(f"guests --cluster {name}"))
        return {name: self.processor.known_guests(name) for name in readable}

    def _watched_names(self) -> list[str]:
        """Return the typed words that name a guest in any cluster."""
        return [
            name for guests in self._watched_guests().values() for name in guests.values() if name.lower() in self.words
        ]

    def _read_names(self, cluster: ClusterName | None) -> Collection[str] | None:
        line = f"guests --all --cluster {cluster}" if cluster else "guests --all"
        response = self.processor.process(line, self.who, self.channel)
        self.outputs.extend(response.outputs)
        guests = response.report.data.get("guests") if response.report else None
        if not isinstance(guests, list):
            return None
        named = [guest for guest in guests if isinstance(guest, dict) and guest.get("name")]
        for guest in named:
            self.vmids.setdefault(str(guest["name"]).lower(), set()).add(str(guest["id"]))
        return [str(guest["name"]) for guest in named]

    def _with_vmid(self, line: str) -> str:
        """Give `history` a guest's VMID. It asks no node for names, so it knows none without the health watch."""
        action, *words = line.split(" ")
        if action != "history" or not words:
            return line
        if words[0].isdecimal():
            home = self._find_home(words[0]) if "--cluster" not in words else None
            return f"{line} --cluster {home}" if home else line
        vmids = self.vmids.get(words[0].lower(), set())
        if len(vmids) != 1:
            return line
        if len(self.processor.clusters) > 1 and "--cluster" not in words:
            words += ["--cluster", self.processor.chooser.choose(None, self.channel, self.who).name]
        return " ".join([action, *vmids, *words[1:]])

    def _find_home(self, vmid: str) -> ClusterName | None:
        """Return the cluster that has a VMID now, this channel's first. A deleted guest may have been in any."""
        is_deleted = any(word == "destroyed" or "remove" in (concepts_of(word) or ()) for word in self.words)
        if len(self.processor.clusters) < 2 or is_deleted:
            return None
        here = self.processor.chooser.known_names(self.channel).default
        homes = [name for name, guests in self._watched_guests().items() if int(vmid) in guests]
        if here and not self._known_guests(here):
            self._read_names(None)
        if here in homes or any(vmid in vmids for vmids in self.vmids.values()):
            return here
        return homes[0] if len(homes) == 1 else None

    def answer(self, refused: Response, meaning: Interpretation, track: CollectorHook | None) -> Response:
        offers, denial = self.allowed(tuple(map(self._with_vmid, meaning.offers)))
        if meaning.reads:
            return self._run(refused, self._for_delegate(meaning), offers, track)
        if not offers:
            return Response(refused.line, refusal=meaning.note or denial)
        if meaning.is_exact:
            return replace(self.processor.process(offers[0], self.who, self.channel, track), is_resolved=True)
        if blocked := self._find_better_recovery(offers):
            return replace(blocked, is_resolved=True, unused=meaning.unused)
        question = _choose(len(offers), meaning.unused)
        if meaning.is_for_all_clusters and (here := self.processor.chooser.known_names(self.channel).default):
            question = join_texts((question, _ONE_CLUSTER.format(cluster=here)), " ")
        return Response(refused.line, refusal=meaning.note or question, offers=offers)

    def _for_delegate(self, meaning: Interpretation) -> Interpretation:
        """Answer from a guest's details, if the user is a delegate and may run none of the phrase's reads."""
        if not meaning.guest_details or self.allowed(meaning.reads)[0]:
            return meaning
        command = self._parse(meaning.guest_details)
        if not self.processor.delegates.opens(self.who, command, self.processor.cluster_name(command, self.channel)):
            return meaning
        is_covered = not meaning.limits and self._parse(meaning.reads[0]).action.name in _IN_GUEST_DETAILS
        limits = () if is_covered else (_MAY_NOT_ANSWER,)
        return replace(meaning, reads=(meaning.guest_details,), limits=limits)

    def _find_better_recovery(self, offers: tuple[str, ...]) -> Response | None:
        """Return the refusal of the offered `recover`, if that leads on with a fence or a forced quorum."""
        if not offers[0].startswith("recover "):
            return None
        response = self.processor.process(f"{offers[0]} --dry-run", self.who, self.channel)
        findings = response.report.findings if response.blocked and response.report else ()
        if any("--fence" in finding.command or finding.command.startswith("expected") for finding in findings):
            return response
        self.outputs.extend(response.outputs)
        return None

    def _run(
        self, refused: Response, meaning: Interpretation, offers: tuple[str, ...], track: CollectorHook | None
    ) -> Response:
        for line in map(self._with_vmid, meaning.reads):
            response = self.processor.process(line, self.who, self.channel, track)
            if response.refusal is None or response.unknown:
                break
        if line == "status" and _is_status_without_cluster(response) and self._may_run("overview"):
            response = self.processor.process("overview", self.who, self.channel)
        if self._denial(line):  # the line names nodes, which unauthorized users must not learn
            return replace(response, line=refused.line, is_resolved=False)
        if response.is_incomplete:
            return Response(refused.line, refusal=_choose(1, meaning.unused), offers=(line,))
        if meaning.is_for_all_clusters and response.cluster and response.action != "overview" and self._is_read(line):
            others = (f"{line} --cluster {name}" for name in self.processor.clusters if name != response.cluster)
            offers = self.allowed(tuple(others))[0][:MAX_OFFERS] if "--cluster" not in line else offers
            meaning = replace(meaning, limits=(*meaning.limits, _ONE_CLUSTER.format(cluster=response.cluster)))
        if meaning.asks_whether and "--dry-run" not in line and response.action != "impact":
            meaning = replace(meaning, limits=(_NOT_WHETHER,))
        elif meaning.reads[0].startswith("logs") and response.action == "diagnose":
            meaning = replace(meaning, limits=(_NO_LOGS,))
        report = response.report
        if report and name_report(line) != "guest":  # a guest's details keep their buttons, however they were reached
            report = self._without_unasked_changes(report, response.action or "", meaning)
        report = report and self._adapt(report, meaning)
        return replace(response, report=report, is_resolved=True, offers=offers, unused=meaning.unused)

    def _without_unasked_changes(self, report: Report, action: str, meaning: Interpretation) -> Report:
        if meaning.is_description:
            report = self._without_disruption(report, action)
        if meaning.is_later:
            report = _keep_section_buttons(keep_buttons(report, lambda _line: False), self._is_read)
        return report

    def _adapt(self, report: Report, meaning: Interpretation) -> Report:
        if meaning.claim == "memory":
            report = lead_with_free_memory(report)
        elif meaning.claim:
            report = lead_with_node(report, is_about_restart=meaning.claim == "restart")
        was_ok = report.level is Severity.GOOD
        if meaning.unused or meaning.note or meaning.is_complaint or meaning.limits:
            report = _without_ok(report, meaning.unused)
        if meaning.order and not self._denial(meaning.order):
            return lead_with(report, _ORDER_ALONE.format(words=meaning.unused[0], line=meaning.order))
        if meaning.note:
            return lead_with(report, _point_to_button(report, meaning.note))
        if meaning.limits:
            return lead_with(report, join_texts(meaning.limits, "\n"))
        if was_ok and report.level is Severity.NOTE and self._may_be_question(meaning.unused):
            return lead_with(report, _MAY_NOT_ANSWER)
        return report

    def _may_be_question(self, unused: tuple[str, ...]) -> bool:
        """Rule out options, and the name of a node, which a report on its cluster includes."""
        known = self.processor.chooser.known_names(self.channel)
        return any(not run.startswith("-") and not known.is_node(run) for run in unused)

    def _without_disruption(self, report: Report, action: str) -> Report:
        """Drop the buttons and next steps that disrupt. A finding's advice stays, since it rests on facts."""
        actions = self.processor.actions

        def is_safe(line: str) -> bool:
            return not line or not is_disruptive(line, actions)

        steps = tuple(step for step in report.next if is_safe(button_of(step, actions, action)))
        return replace(_keep_section_buttons(keep_buttons(report, is_safe), is_safe), next=steps)

    def allowed(self, lines: tuple[str, ...]) -> tuple[tuple[str, ...], Text | None]:
        """Return the lines that the user may run, and why not the first of the others."""
        denials = {line: self._denial(line) for line in lines}
        return tuple(line for line in lines if not denials[line]), next(filter(None, denials.values()), None)

    def _is_read(self, line: str) -> bool:
        return parser.parse(line, self.processor.actions).subcommand.change is None

    def _may_run(self, line: str) -> bool:
        """Leave delegations out: this decides whether the stored lists of all guests may be consulted."""
        try:
            command = self._parse(line)
        except UserError:  # the line is no command
            return False
        cluster = self.processor.cluster_name(command, self.channel)
        return self._denial(line) is None and not self.processor.delegates.opens(self.who, command, cluster)

    def _parse(self, line: str) -> parser.Command:
        try:
            return parser.parse(line, self.processor.actions)
        except parser.IncompleteCommandError as incomplete:
            return incomplete.begun

    def _denial(self, line: str) -> Text | None:
        command = self._parse(line)
        try:
            cluster = self.processor.cluster_name(command, self.channel)
            self.processor.delegates.authorize(self.who, command, cluster)
            self.processor.check_window(command, self.who, self.channel)
        except UserError as refused:
            return self.processor.chooser.adapt_refusal(refused.text, self.who)
        return None


def _keep_section_buttons(report: Report, is_wanted: Callable[[str], bool]) -> Report:
    sections = []
    for section in report.sections:
        buttons = tuple(button for button in section.buttons if is_wanted(button.line))
        sections.append(replace(section, buttons=buttons))
    return replace(report, sections=tuple(sections))


def _point_to_button(report: Report, note: Text) -> Text:
    """Replace the advice to type a snapshot's name if the report has a button that asks for it."""
    subcommand = note.values.get("incomplete_subcommand")
    for button in report.buttons if subcommand else ():
        if button.line.startswith(f"guest {subcommand} "):
            return _CHOOSE_SNAPSHOT.format(button=button.label)
    return note


def _choose(count: int, unused: tuple[str, ...]) -> Text:
    question = CHOOSE.format(n=count)
    return join_texts((question, describe_unused(unused)), " ") if unused else question


def _without_ok(report: Report, unused: tuple[str, ...]) -> Report:
    """Withhold the OK of a report that answers only part of what was typed."""
    if isinstance(report, DryRunReport) and unused:  # its answer is a green Yes unless it has a warning
        warning = Finding(Severity.WARNING, describe_unused(unused).with_code("phrase.unused-words"))
        return replace(report, findings=(*report.findings, warning))
    return replace(report, level=Severity.NOTE) if report.level is Severity.GOOD else report


CHOOSE = Text("Nothing was run. Did you mean {n:this command|one of these commands}?")
_CHOOSE_SNAPSHOT = Text("To choose the snapshot, press “{button}”")
_ONE_CLUSTER = Text("This covers only {cluster}, not every cluster.")
_ALSO_DELEGATED = Text("Your team may also have guests on {clusters}. To use one, add --cluster with its name.")
_NOT_WHETHER = Text("This report does not say whether the change is possible or safe.")
_NO_LOGS = Text("The log was not read. This report shows the health checks instead.")
_MAY_NOT_ANSWER = Text("This report may not answer your question.")
CLOSEST = Text("Closest command: pve-cluster-bot do {line}")
_ORDER_ALONE = Text("“{words}” was not understood. If that changes nothing, run: {suggestion}").suggest("{line:words}")
