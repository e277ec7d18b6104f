"""Answer `snooze` and `ack`, and mark the problems concerned in health reports."""

import shlex
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace

from bot.approvals.messages import OutboundMessage
from bot.cluster.health.declaration import OFF
from bot.cluster.health.evidence import symptom_codes
from bot.commands import policy
from bot.commands.cluster import Cluster
from bot.commands.processor import CommandProcessor
from bot.commands.syntax.parser import Command, parse
from bot.core.action import Finding, Json, Report, Severity
from bot.core.attachments import NavButton
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError, join_texts, verbatim
from bot.core.identity import User
from bot.core.names import ClusterName, abbreviate, truncate
from bot.core.traits import Trait
from bot.core.units import HOUR_US, SECOND_US
from bot.services.monitoring import snapshot
from bot.services.monitoring.repository import SnapshotRepository
from bot.services.monitoring.snapshot import SILENT_KINDS, WATCHED, HealthIssue
from bot.services.monitoring.snooze_actions import Duration
from bot.services.monitoring.snoozes import (
    ACK,
    DEFAULT_DURATIONS,
    NODE_OFFLINE,
    SNOOZE,
    WHOLE_CLUSTER,
    Snooze,
    SnoozeRepository,
    code_of,
    command_for,
    group_by_command,
    note_for,
)

MAX_SHOWN = 20
MAX_BUTTONS = 5
FRESH_US = 120 * SECOND_US
_REPEAT_US = 120 * SECOND_US  # covers a double submission, and a command that another replica takes over
_FORM_AGE_US = HOUR_US  # the watch's longest interval


@dataclass(frozen=True)
class SnoozeHandler:
    """The `snooze` and `ack` subcommands.

    Attributes:
        open_issues: Returns the unresolved issues of a cluster's incidents.
        announce: Renders the announcement of one command's wide snoozes, given its reply.
    """

    processor: CommandProcessor
    snoozes: SnoozeRepository
    snapshots: SnapshotRepository
    open_issues: Callable[[str], Iterable[HealthIssue]]
    now_us: Callable[[], int]
    announce: Callable[[Sequence[Snooze], Report], Sequence[OutboundMessage]] | None = None

    def answer(self, command: Command, who: User, channel: str | None) -> Report:
        """Run a subcommand. Raise `UserError` if it is forbidden or names nothing that it applies to."""
        cluster = self._authorized_cluster(command, who, channel)
        if command.subcommand.name == "set":
            return self._set(command, who, cluster)
        if command.subcommand.name == "end":
            return self._end(command, who, cluster)
        issues = self._current_issues(who, cluster)
        return _list_report(
            command.action.name, cluster.name, issues, self.snoozes.active(cluster.name), command.args.duration
        )

    def describe_problems(self, begun: Command, who: User, channel: str | None) -> tuple[dict[str, Text], list[str]]:
        """Return the problems that an incomplete `snooze` selects, by name, and the names that match none.

        Raises:
            UserError: The user may not snooze them, or the cluster is unclear.
        """
        cluster = self._authorized_cluster(begun, who, channel)
        words = begun.args["problem"]
        # An alert's problems are stored, so its form need not wait for nodes that are down.
        chosen, unknown = _select_to_snooze(words, self._current_issues(who, cluster, _FORM_AGE_US), cluster)
        if unknown:
            chosen, unknown = _select_to_snooze(words, self._current_issues(who, cluster), cluster)
        return {" ".join([code_of(issue), *issue.subjects]): issue.text for issue in chosen}, unknown

    def mark(self, command: Command, cluster: ClusterName, report: Report) -> Report:
        """Add who, why and until when to a health report. Its findings and severities stay."""
        if not command.has(Trait.SHOWS_SNOOZES):
            return report
        try:
            active = self.snoozes.active(cluster)
            followed = [issue for issue in self.open_issues(cluster) if issue.follows_guests] if active else []
        except UserError:
            return report  # the cluster's health matters more than the marks
        if not active:
            return report
        marks = [[snooze for snooze in active if _applies(snooze, finding, followed)] for finding in report.findings]
        applied = [snooze for snooze in active if any(snooze in each for each in marks)]
        in_advance = [snooze for snooze in active if snooze.is_wide and snooze not in applied]
        shown: list[Json] = [snooze.to_json() for snooze in (*applied, *in_advance)]
        report = _with_snoozes_in_advance(report, in_advance)
        findings = tuple(map(_with_marks, report.findings, marks, strict=False))
        return replace(report, findings=findings, data={**report.data, "snoozes": shown} if shown else report.data)

    def _authorized_cluster(self, command: Command, who: User, channel: str | None) -> Cluster:
        cluster = self.processor.chooser.choose(command.cluster, channel, who)
        policy.authorize(who, command, cluster.name, self.processor.rules)
        return cluster

    def _set(self, command: Command, who: User, cluster: Cluster) -> Report:
        kind, args = command.action.name, command.args
        issues = self._current_issues(who, cluster)
        if _select(args.problem, issues)[1] and args.problem != (WHOLE_CLUSTER,):  # it may be newer than the last poll
            issues = self._current_issues(who, cluster, max_age_us=0)
        if kind == SNOOZE:
            chosen, unknown = _select_to_snooze(args.problem, issues, cluster)
        else:
            chosen, unknown = _select(args.problem, issues)
        if not chosen:  # some of an alert's problems may have cleared since it was posted
            text = NO_SUCH_PROBLEM if issues else NO_PROBLEMS
            text = text.format(cluster=cluster.name, words=truncate(unknown[0]), known=_names(issues))
            hint = _NAME_A_NODE.format(nodes=abbreviate(cluster.nodes.names, MAX_SHOWN))
            raise UserError(join_texts((text, hint), "\n") if kind == SNOOZE else text)
        now_us = self.now_us()
        until_us = now_us + (args.duration or Duration(DEFAULT_DURATIONS[kind])).us
        reason = str(args.reason or "")
        made = [
            Snooze(cluster.name, kind, issue.about, _code(issue), issue.level, who.name, reason, now_us, until_us)
            for issue in chosen
        ]
        seen = "; ".join(issue.text.render("en") for issue in chosen)
        event_type = EventType.INCIDENT_SNOOZED if kind == SNOOZE else EventType.INCIDENT_ACKNOWLEDGED
        reply = Report(
            Severity.NOTE,
            made[0].note,
            findings=(
                *(Finding(Severity.NOTE, SKIPPED.format(words=truncate(name))) for name in unknown[:MAX_SHOWN]),
                *(_as_note(issue.text) for issue in chosen[:MAX_SHOWN]),
            ),
            next=_describe_limits(made) if kind == SNOOZE else (),
            data={"snoozes": [snooze.to_json() for snooze in made], "skipped": [*unknown]},
            buttons=(NavButton(END, f"{command_for(f'{kind} end', chosen)} --cluster {cluster.name}"),),
        )
        subjects = _describe_subjects(made, chosen, cluster)
        event = _event(event_type, who, made, seen=seen, reason=reason, until_us=until_us, **subjects)
        self.snoozes.put(made, event, self._announcement(made, reply))
        return reply

    def _announcement(self, made: Sequence[Snooze], reply: Report) -> Sequence[OutboundMessage]:
        wide = [snooze for snooze in made if snooze.is_wide]
        if not wide or self.announce is None:
            return ()
        active = self.snoozes.active(wide[0].cluster)
        if all(_is_repeat(snooze, active) for snooze in wide):
            return ()
        return self.announce(wide, reply)

    def _end(self, command: Command, who: User, cluster: Cluster) -> Report:
        kind = command.action.name
        active = [snooze for snooze in self.snoozes.active(cluster.name) if snooze.kind == kind]
        chosen, unknown = _select_to_end(command.args.problem, active, cluster.nodes.names)
        if unknown:
            text = NOT_SNOOZED if kind == SNOOZE else NOT_ACKNOWLEDGED
            raise UserError(text.format(cluster=cluster.name, words=truncate(unknown[0]), known=_names(active) or "—"))
        event_type = EventType.INCIDENT_UNSNOOZED if kind == SNOOZE else EventType.INCIDENT_UNACKNOWLEDGED
        last = self.snapshots.last().get(cluster.name)
        issues = (*self.open_issues(cluster.name), *(last.troubles if last else ()))
        subjects = _describe_subjects(chosen, issues, cluster)
        self.snoozes.end(chosen, _event(event_type, who, chosen, seen=_names(chosen), **subjects))
        headline = (SNOOZE_ENDED if kind == SNOOZE else ACK_ENDED).format(problems=_names(chosen))
        return Report(Severity.NOTE, headline, data={"ended": [snooze.to_json() for snooze in chosen]})

    def _current_issues(self, who: User, cluster: Cluster, max_age_us: int = FRESH_US) -> list[HealthIssue]:
        """Return the problems that the user may see, worst first. Poll unless the last snapshot is recent."""
        current, now_us = self.snapshots.last().get(cluster.name), self.now_us()
        if current is None or now_us - current.at_us >= max_age_us:
            facts = cluster.background_collector().gather(snapshot.Facts, snapshot.followup_reads)
            current = snapshot.build_snapshot(facts, now_us)
        issues = {issue.about: issue for issue in (*self.open_issues(cluster.name), *current.troubles)}.values()
        actions, rules = self.processor.actions, self.processor.rules
        visible = [
            issue for issue in issues if policy.is_authorized(who, parse(issue.by, actions), cluster.name, rules)
        ]
        return sorted(visible, key=lambda issue: issue.level is not Severity.BAD)


def _select_to_snooze(
    words: Sequence[str], issues: Sequence[HealthIssue], cluster: Cluster
) -> tuple[list[HealthIssue], list[str]]:
    """Select as `_select` does, and add the problems to come of the nodes or the cluster that the words name."""
    if [*words] == [WHOLE_CLUSTER]:
        text = _ANY_PROBLEM.format(cluster=cluster.name).with_code(WHOLE_CLUSTER)
        return [HealthIssue(WHOLE_CLUSTER, Severity.BAD, text)], []
    nodes = cluster.nodes.names
    chosen, unmatched = _select(words, issues)
    names_one_problem = len(words) > 1 and bool(chosen)  # such as the link between two nodes
    absent = [] if names_one_problem else _as_nodes(words, nodes)
    if absent:
        chosen = [issue for node in absent for issue in _matching([node.lower()], issues)]
        unmatched = []
    unknown = []
    for name in unmatched:
        code, _, subjects = name.lower().partition(" ")
        is_absence = code in WATCHED and WATCHED[code][0] in SILENT_KINDS
        if is_absence and (named := _as_nodes(subjects.split(), nodes)):
            absent += named
        else:
            unknown.append(name)
    by_key = {issue.about: issue for issue in chosen}
    for node in absent:
        key = f"{OFF} {node}"
        by_key[key] = HealthIssue(key, Severity.BAD, _ABSENCE.format(node=node).with_code(NODE_OFFLINE))
    return [*by_key.values()], unknown


def _select_to_end(
    words: Sequence[str], active: Sequence[Snooze], nodes: Sequence[str]
) -> tuple[list[Snooze], list[str]]:
    if [*words] == [WHOLE_CLUSTER]:
        chosen = [snooze for snooze in active if snooze.is_for_cluster]
        return chosen, [] if chosen else [WHOLE_CLUSTER]
    chosen, unknown = _select(words, active)
    named = set(_as_nodes(words, nodes))
    of_nodes = [snooze for snooze in active if not named.isdisjoint(snooze.subjects)]
    return (of_nodes, []) if unknown and of_nodes else (chosen, unknown)


def _as_nodes(words: Sequence[str], nodes: Sequence[str]) -> list[str]:
    """Return the nodes that the words list, or none if any word is something else."""
    by_name = {node.lower(): str(node) for node in nodes}
    names = " ".join(words).lower().replace(",", " ").split()
    return [by_name[name] for name in names] if by_name.keys() >= set(names) else []


def _is_repeat(snooze: Snooze, active: Sequence[Snooze]) -> bool:
    """Return whether the same person has just set the same snooze."""
    for earlier in active:
        is_same = replace(earlier, since_us=snooze.since_us, until_us=snooze.until_us) == snooze
        is_recent = snooze.since_us - earlier.since_us < _REPEAT_US
        if is_same and is_recent and earlier.until_us - earlier.since_us == snooze.until_us - snooze.since_us:
            return True
    return False


def _describe_limits(snoozes: Sequence[Snooze]) -> tuple[Text, ...]:
    if node_count := sum(bool(snooze.node) for snooze in snoozes):
        return _COVERS_OUTAGE.format(n=node_count), _STILL_ALERTS
    return (_STILL_ALERTS, _DEAD_NODE_ALERTS) if snoozes[0].is_for_cluster else (STILL_REPORTED,)


def _with_snoozes_in_advance(report: Report, snoozes: Sequence[Snooze]) -> Report:
    """Add a line for each command that set some. The tersest form of a report leaves out its pairs."""
    lines = []
    for group in group_by_command(snoozes):
        names = abbreviate([snooze.node or snooze.cluster for snooze in group], MAX_SHOWN)
        lines.append(FOR_SUBJECT.format(subject=names, note=group[0].note))
    brief = report.brief
    if brief and brief.findings_max is not None:
        brief = replace(brief, lines=(*brief.lines, *lines))
    return replace(report, brief=brief, pairs=(*report.pairs, *((_ALERTS, line) for line in lines)))


def _describe_idle(snooze: Snooze) -> Text:
    if not snooze.is_wide:
        return IDLE.format(name=_name(snooze), note=snooze.note)
    what = _ABSENCE.format(node=snooze.node) if snooze.node else _ANY_PROBLEM.format(cluster=snooze.cluster)
    return join_texts((NAMED.format(name=_name(snooze), what=what), snooze.note), "\n").with_code(IDLE.code)


def _select[Problem: HealthIssue | Snooze](
    words: Sequence[str], problems: Sequence[Problem]
) -> tuple[list[Problem], list[str]]:
    """Return the problems that the words name, and the names that match none.

    A name may omit subjects, and then selects every problem with the rest, unless one matches it exactly.
    """
    names: list[list[str]] = []
    for word in words:
        if not names or word.lower() in WATCHED:
            names.append([])
        names[-1].append(word)
    chosen: dict[str, Problem] = {}
    unknown: list[str] = []
    for name in names:
        matches = _matching([word.lower() for word in name], problems)
        chosen |= {problem.about: problem for problem in matches}
        if not matches:
            unknown.append(" ".join(name))
    return list(chosen.values()), unknown


def _matching[Problem: HealthIssue | Snooze](name: list[str], problems: Sequence[Problem]) -> list[Problem]:
    """Match a code by its kind: several codes describe the same problem, such as a node that is off."""
    kind = WATCHED[name[0]][0] if name[0] in WATCHED else ""
    subjects: list[str] = name[1:] if kind else name
    matches = [
        problem
        for problem in problems
        if kind in {"", problem.about.split()[0]} and {*subjects} <= {*_lower_subjects(problem)}
    ]
    return [problem for problem in matches if kind and _lower_subjects(problem) == subjects] or matches


def _lower_subjects(problem: HealthIssue | Snooze) -> list[str]:
    return [subject.lower() for subject in problem.subjects]


def _code(problem: HealthIssue | Snooze) -> str:
    return problem.code if isinstance(problem, Snooze) else code_of(problem)


def _name(problem: HealthIssue | Snooze) -> str:
    return shlex.join([_code(problem), *problem.subjects])


def _names(problems: Sequence[HealthIssue | Snooze]) -> str:
    return abbreviate([*map(_name, problems)], MAX_SHOWN)


def _event(kind: EventType, who: User, snoozes: Sequence[Snooze], **detail: Json) -> Event:
    problems: dict[str, Json] = {
        "about": [snooze.about for snooze in snoozes],
        "codes": [snooze.code for snooze in snoozes],
        "levels": [snooze.level.value for snooze in snoozes],
        "name": who.name,
    }
    first, outcome = snoozes[0], kind.partition(".")[2]
    return Event(kind, str(who.account), first.cluster, first.kind, outcome=outcome, detail=problems | detail)


def _describe_subjects(snoozes: Sequence[Snooze], issues: Iterable[HealthIssue], cluster: Cluster) -> dict[str, Json]:
    """Return what the history files an event under, besides the subjects in the problems' keys."""
    keys = {snooze.about for snooze in snoozes}
    guests = {vmid for issue in issues if issue.about in keys and issue.subject for vmid in issue.subject.guests}
    subjects: dict[str, Json] = {"guests": [*sorted(guests)]}
    if WHOLE_CLUSTER in keys:
        subjects["nodes"] = [*cluster.nodes.names]
    return subjects


def _applies(snooze: Snooze, finding: Finding, followed: Sequence[HealthIssue]) -> bool:
    """Ignore the severity of a finding into which symptoms were folded: it may be theirs.

    `followed` are the open issues whose keys may name a node that their guests have left.
    """
    level = snooze.level if symptom_codes(finding) else finding.level
    kind, guests = WATCHED.get(finding.code, ("",))[0], {*map(str, finding.subject.guests)}
    earlier = (
        issue.about for issue in followed if issue.kind == kind and guests & {each.owner for each in issue.all_faults}
    )
    return any(snooze.covers(about, level) for about in (*snapshot.issue_keys(finding), *earlier))


def _with_marks(finding: Finding, marks: Sequence[Snooze]) -> Finding:
    """Name the subjects of a mark if the finding also concerns others."""
    if not marks:
        return finding
    is_partial = {mark.about for mark in marks} != {*snapshot.issue_keys(finding)}
    every = [
        FOR_SUBJECT.format(subject=" ".join(mark.subjects), note=mark.note) if is_partial else mark.note
        for mark in marks
    ]
    notes = {note.render("en"): note for note in every}.values()
    text = join_texts((finding.text, *notes), "\n").with_code(finding.code)
    return replace(finding, text=text.format(**{**finding.text.values, **text.values}))  # keeps evidence and symptoms


def _finding(issue: HealthIssue, note: Text | None) -> Finding:
    """Problems are notes here, so that the reply's icons and exit code describe the command and not the cluster."""
    lines = (NAMED.format(name=_name(issue), what=issue.text), *filter(None, [note]))
    return _as_note(join_texts(lines, "\n"))


def _as_note(text: Text) -> Finding:
    return Finding(Severity.NOTE, text.with_code("snooze.problem"))


def _list_report(
    kind: str, cluster: str, issues: Sequence[HealthIssue], active: Sequence[Snooze], duration: Duration | None
) -> Report:
    """List the current problems, then the snoozes whose problem is absent or has worsened."""
    idle = [snooze for snooze in active if not any(snooze.covers(issue.about, issue.level) for issue in issues)]
    findings = [
        *(_finding(issue, note_for(issue, active)) for issue in issues),
        *(Finding(Severity.NOTE, _describe_idle(snooze)) for snooze in idle),
    ]
    same_kind = [snooze for snooze in active if snooze.kind == kind]
    unmarked = [issue for issue in issues if note_for(issue, same_kind) is None]
    label, has_form = (SNOOZE_ONE, True) if kind == SNOOZE else (ACK_ONE, False)  # a snooze needs a reason
    buttons = tuple(
        NavButton(
            label.format(name=_name(issue)),
            f"{command_for(kind, [issue], duration)} --cluster {cluster}",
            has_form=has_form,
        )
        for issue in unmarked[:MAX_BUTTONS]
    )
    counts = {name: sum(snooze.kind == name for snooze in active) for name in (SNOOZE, ACK)}
    problems: list[Json] = [
        {
            "code": _code(issue),
            "subject": [*issue.subjects],
            "level": issue.level.value,
            "text": issue.text.render("en"),
        }
        for issue in issues
    ]
    return Report(
        Severity.NOTE,
        LISTED.format(cluster=cluster, n=len(issues), snoozed=counts[SNOOZE], acknowledged=counts[ACK]),
        findings=tuple(findings),
        next=(TO_END.format(command=verbatim(kind)),) if same_kind else (),
        data={"problems": problems, "snoozes": [snooze.to_json() for snooze in active]},
        buttons=buttons,
    )


NO_SUCH_PROBLEM = Text("No current problem of {cluster} matches “{words}”. Current problems: {known}")
NO_PROBLEMS = Text("No current problem of {cluster} matches “{words}”. The health watch sees none.")
SKIPPED = Text("Skipped “{words}”: no current problem matches it", code="snooze.skipped")
NOT_SNOOZED = Text("No snooze on {cluster} matches “{words}”. Snoozed: {known}")
NOT_ACKNOWLEDGED = Text("No acknowledgement on {cluster} matches “{words}”. Acknowledged: {known}")
SNOOZE_ENDED = Text("No longer snoozed: {problems}")
ACK_ENDED = Text("No longer acknowledged: {problems}")
STILL_REPORTED = Text("A snoozed problem stays in reports, alerts again if it worsens, and still blocks changes")
_STILL_ALERTS = Text("A loss of quorum or a new risk to data still alerts, and so does whatever is left at the end")
_DEAD_NODE_ALERTS = Text(
    "Once the cluster has been snoozed for a day, renewals included, a dead node with guests alerts too. "
    "For a longer outage, snooze that node"
)
_COVERS_OUTAGE = Text(
    "The snooze covers the {n:node's|nodes'} outage and the guests that go down with {n:it|them}, "
    "but not a Problem that begins after the {n:node is|nodes are} back"
)
_ABSENCE = Text("Any outage of {node}, and its effects on links, votes, HA, replication and Ceph")
_ANY_PROBLEM = Text("Current and new problems anywhere in {cluster}")
_NAME_A_NODE = Text("To snooze in advance, name the cluster or some of its nodes: {nodes}")
_ALERTS = Text("Alerts")
END = Text("End now")
NAMED = Text("{name} · {what}")
FOR_SUBJECT = Text("{subject} · {note}")
IDLE = Text("{name} · not seen now, or worse than before\n{note}", code="snooze.idle")
LISTED = Text("{cluster}: {n} {n:problem|problems}, {snoozed} snoozed, {acknowledged} acknowledged")
SNOOZE_ONE = Text("Snooze {name}")
ACK_ONE = Text("Acknowledge {name}")
TO_END = Text("To end one early: /pve-cluster {command} end CODE SUBJECT")
