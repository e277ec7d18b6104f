"""Reduce the `status`, `links` and `certs` reports to verdicts and issues with stable keys. No I/O."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from functools import cached_property
from itertools import product
from typing import Any

import msgspec

from bot.actions import status
from bot.actions.certs import status as certs
from bot.actions.links import status as links
from bot.approvals.request import BUSY, Request
from bot.cluster.changes.return_offers import explain_unkept
from bot.cluster.ha.status import Lrms
from bot.cluster.health import declaration, registry
from bot.cluster.health import verdict as health_verdict
from bot.cluster.health.causes import group_by_cause
from bot.cluster.health.ceph import status as ceph
from bot.cluster.health.corosync import membership
from bot.cluster.health.corosync.power_loss import NO_POWER
from bot.cluster.health.declaration import EVERYWHERE, Alert, Observed, with_reads
from bot.cluster.health.evidence import impact_rank, without_evidence
from bot.cluster.health.facts import quick_followups
from bot.cluster.health.guests import backups, frozen
from bot.cluster.health.guests.sightings import sight_guests
from bot.cluster.health.nodes import absence, shutdown
from bot.cluster.health.nodes.power import (
    PowerReading,
    can_power_on_all,
    dated_headline,
    points_to_impact,
    power_followups,
    power_readings,
    reading_of,
)
from bot.cluster.health.open_measures import find_overwrites, find_protection
from bot.cluster.health.overview import OverviewFacts, check_overview
from bot.cluster.health.reads import NO_ANSWERS, NO_READER, reader_finding
from bot.cluster.host.logs.previous_boot import PreviousBoot
from bot.cluster.links import state
from bot.cluster.pveceph import health as ceph_health
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import failure_tolerance
from bot.commands.replies.log_advice import logs_for_finding
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, NoArgs, PerNode, Severity, Subject
from bot.core.i18n import Text, join_texts
from bot.core.legacy.monitoring import upgrade_verdict
from bot.core.names import NodeName
from bot.core.times.clock_times import date_finding, with_clock_times
from bot.core.units import SECOND_US
from bot.services.monitoring import open_runs
from bot.services.monitoring.backup_record import encode_record
from bot.services.monitoring.figures import Figures, build_figures
from bot.services.monitoring.guest_faults import Fault, Faults, faults_of
from bot.services.monitoring.guest_profiles import encode_profiles
from bot.services.monitoring.planned_outage import is_planned_state
from bot.services.monitoring.stored_findings import StoredFinding, decode_subject, freeze_text

STATUS, LINKS, CERTS = "status", "links status", "certs status"
USUAL_ADVICE = "advice.silent-node"  # the code of a fix whose commands are the buttons of the alert


@dataclass(frozen=True)
@with_reads(check for check in registry.CHECKS if check.alerts)
class Facts(OverviewFacts, backups.FactsWithBackups):
    """The facts of `status` and of the other checks that alert."""

    lrm: PerNode[Lrms] = NO_ANSWERS


def followup_reads(facts: Facts) -> FollowupReads:
    return {**quick_followups(facts), **backups.followup_facts(facts), **power_followups(facts)}


@dataclass(frozen=True)
class Verdict:
    """The severity, headline and summary of a report."""

    level: Severity
    text: Text
    summary: Text | None = field(default=None, kw_only=True)

    @property
    def state(self) -> Text:
        """The overall state. For `status`, that is the quorum."""
        return self.summary or self.text


@dataclass(frozen=True)
class HealthIssue:
    """A monitored problem.

    Attributes:
        about: A key that is stable across polls: the kind, then the subjects, as in `link 0 pve01 pve02`.
        by: The command that reports it.
        command: A command that fixes it, without the leading /pve-cluster.
        subject: That of its finding. None if an earlier release stored the issue.
        faults: Its guests if its kind follows them, or else its finding's `affected` parts.
            Empty if an earlier release stored it.
    """

    about: str
    level: Severity
    text: Text
    fix: Text | None = None
    by: str = STATUS
    command: str = field(default="", kw_only=True)
    subject: Subject | None = field(default=None, kw_only=True)
    faults: tuple[Fault, ...] = field(default=(), kw_only=True)

    @property
    def follows_guests(self) -> bool:
        """Whether its incident belongs to its guests. Its key then names the node that they were on at first."""
        return self.kind in backups.FOLLOW_GUESTS

    @property
    def all_faults(self) -> tuple[Fault, ...]:
        """`faults`, or else all that the issue may have stood for."""
        subject = self.subject or Subject()
        return self.faults or (Fault(self.about), *faults_of(self.about, self.code, subject, (*self.subjects,)))

    @property
    def code(self) -> str:
        return self.text.code

    @property
    def impact(self) -> tuple[int, int, int]:
        """A sort key that puts the worst first, as in `diagnose` and `status`."""
        ceph_check = "".join(self.subjects) if self.kind in {ceph.CEPH, "ceph-error"} else ""
        return impact_rank(self.level, self.code, ceph_check=ceph_check)

    @property
    def is_severe(self) -> bool:
        """Whether it cannot wait until morning: a Problem that is present, or a warning of an outage or data at risk."""
        alert = _ALERTS.get(self.kind, _UNDECLARED)
        if self.level is Severity.BAD:
            return not alert.can_wait
        return alert.is_severe or not {self.about, self.code}.isdisjoint(alert.severe_for)

    @property
    def updates_advice(self) -> bool:
        return _ALERTS.get(self.kind, _UNDECLARED).updates_advice

    @property
    def delay_us(self) -> int:
        """How long it must last before it alerts."""
        return _ALERTS.get(self.kind, _UNDECLARED).delay_s * SECOND_US

    @property
    def kind(self) -> str:
        return _split(self.about)[0]

    @property
    def subjects(self) -> list[str]:
        return _split(self.about)[1]


@dataclass(frozen=True)
class HealthSnapshot:
    """The result of one poll of a cluster.

    Attributes:
        verdicts: The headline of each command.
        mute: The nodes that failed to answer a read.
        unchecked: The checks that could not run, such as `disk pve03`, or `ha` for the whole cluster.
        ceph_restart_effects: The Ceph warnings that a reboot can cause, each with the number of daemons concerned.
        unchecked_guests: The same as `unchecked`, for faults that follow a guest.
        figures: The counts and usage for `overview`.
        quiet_faults: The faults that raise no alert, for `overview`.
        slow_faults: The faults of the checks that `status` does not run, for `status`.
        guest_profiles: The result of `encode_profiles`, for the cards of new requests.
        backup_record: The result of `encode_record`, for the next poll and for commands.
        observed: The state that resolutions describe. Not stored.
        affected_guests: By key, the guests of all its findings. Not stored.
        planned: The issues that a planned power-off explains. They neither alert nor count as gone. Not stored.
        power: What the BMCs of the silent nodes report. Not stored.
        can_power_on: Whether nodes are silent, all with a BMC that responds. Not stored.
        newer_disks: The nodes that hold newer disks which a plain `return` can keep. Not stored.
        refused_overwrites: Those of `newer_disks` whose `return --accept replication` would be refused. Not stored.
        protections: By node, the command that keeps replication from overwriting its newer disks. Not stored.
        near_limit: The keys whose value is too close to its limit for an alert to end. Not stored.
    """

    at_us: int
    verdicts: Mapping[str, Verdict]
    troubles: tuple[HealthIssue, ...] = ()
    mute: tuple[str, ...] = ()
    unchecked: tuple[str, ...] = ()
    ceph_restart_effects: Mapping[str, int] = field(default_factory=dict)
    unchecked_guests: tuple[str, ...] = field(default=(), kw_only=True)
    figures: Figures = field(default_factory=Figures, kw_only=True, compare=False)
    quiet_faults: tuple[StoredFinding, ...] = field(default=(), kw_only=True, compare=False)
    slow_faults: tuple[StoredFinding, ...] = field(default=(), kw_only=True, compare=False)
    guest_profiles: str = field(default="", kw_only=True, compare=False)
    backup_record: str = field(default="", kw_only=True, compare=False)
    observed: Observed | None = field(default=None, kw_only=True, compare=False)
    affected_guests: Mapping[str, set[int]] = field(default_factory=dict, kw_only=True, compare=False)
    planned: tuple[HealthIssue, ...] = field(default=(), kw_only=True, compare=False)
    power: Mapping[str, PowerReading] = field(default_factory=dict, kw_only=True, compare=False)
    can_power_on: bool = field(default=False, kw_only=True, compare=False)
    newer_disks: tuple[str, ...] = field(default=(), kw_only=True, compare=False)
    refused_overwrites: tuple[str, ...] = field(default=(), kw_only=True, compare=False)
    protections: Mapping[str, str] = field(default_factory=dict, kw_only=True, compare=False)
    near_limit: tuple[str, ...] = field(default=(), kw_only=True, compare=False)

    @property
    def frozen_guests(self) -> set[int]:
        subjects = [issue.subject for issue in self.troubles if issue.kind == frozen.ALERT_KIND and issue.subject]
        return {vmid for subject in subjects for vmid in subject.guests}

    @property
    def _is_blind(self) -> bool:
        verdict = self.verdicts[STATUS]
        # A verdict that leads with one unchecked part has a summary: the state of the quorum.
        is_unknown = verdict.level is Severity.UNKNOWN and verdict.summary is None
        return is_unknown or verdict.state.code == NO_POWER.code

    def may_still_have(self, about: str, nodes: Sequence[str] = ()) -> bool:
        """Return whether an issue persists, got worse or could not be checked. Missing data never resolves it.

        `nodes` are those of the issue's subject, for a key that names none.
        """
        if self._is_blind or about in self.near_limit:
            return True
        kind, *names = about.split()
        present = {issue.about for issue in (*self.troubles, *self.planned)}
        if any(_covers(key, kind, names) for key in present):
            return True
        if present.intersection(_explanations(about)):
            return True
        return self._missed_a_read(kind, names, nodes)

    def _missed_a_read(self, kind: str, names: list[str], nodes: Sequence[str]) -> bool:
        alert = _ALERTS.get(kind, _UNDECLARED)
        if not alert.outlasts_node and self._is_unverified(kind, names):
            return True

        gaps = [_split(gap) for gap in self.unchecked]
        concerned = set() if alert.outlasts_node else set(names)
        key_names_node = any(_NODE_PARTS.intersection(parts) for parts in alert.findings if len(parts) == len(names))
        if alert.findings and not key_names_node and not alert.is_cluster_wide:
            concerned.update(nodes or [node for _, gap_nodes in gaps for node in gap_nodes])

        topics = _TOPICS_OF.get(kind, (kind,))
        return any(topic in topics and concerned.issuperset(gap_nodes) for topic, gap_nodes in gaps)

    def has_not_checked(self, about: str) -> bool:
        """Return whether this poll says nothing about an issue. What a node showed as it went down is void."""
        kind, names = _split(about)
        leaving = {declaration.OFF, shutdown.SHUTDOWN}
        away = {issue.subjects[0] for issue in (*self.troubles, *self.planned) if issue.kind in leaving}
        if kind in SILENT_KINDS | leaving or (_is_outage_kind(kind) and not away.isdisjoint(names)):
            return False
        return replace(self, troubles=(), planned=(), near_limit=()).may_still_have(about)

    def may_still_have_fault(self, issue: HealthIssue, fault: Fault) -> bool:
        """Return whether a part of an issue persists or could not be checked, wherever its guest is now."""
        if not fault.is_of_guest:
            return self.may_still_have(issue.about)
        is_blind = self._is_blind or issue.kind in self.unchecked
        witnesses = (Fault(node) for node in fault.task_nodes)
        return is_blind or any(map(self._possible_faults[issue.kind].like, (fault, *witnesses)))

    @cached_property
    def _possible_faults(self) -> dict[str, Faults]:
        """By kind, the faults that were seen or not checked."""
        possible = [
            (issue.kind, fault) for issue in self.troubles if issue.follows_guests for fault in issue.all_faults
        ]
        possible += [(kind, Fault(names[0], "".join(names[1:]))) for kind, names in map(_split, self.unchecked_guests)]
        return {
            kind: Faults(fault for fault_kind, fault in possible if fault_kind == kind)
            for kind in backups.FOLLOW_GUESTS
        }

    def _is_unverified(self, kind: str, names: list[str]) -> bool:
        """Return whether a node involved did not answer. An issue with a whole link involves every node."""
        if kind in SILENT_KINDS and self.observed and self.observed.online.get(names[0]):
            return False  # a member whose /etc/pve hangs fails some reads
        is_whole_link = kind in {"link", "cut", "mtu"} and len(names) == 1
        return bool(self.mute) if is_whole_link else not {*names}.isdisjoint(self.mute)

    @property
    def text(self) -> str:
        """The JSON form that `decode_snapshot` reads."""
        document = asdict(replace(self, observed=None, affected_guests={}, planned=(), power={}))
        del (
            document["observed"],
            document["affected_guests"],
            document["planned"],
            document["power"],
            document["can_power_on"],
            document["newer_disks"],
            document["refused_overwrites"],
            document["protections"],
            document["near_limit"],
        )
        return json.dumps(document)


def decode_snapshot(text: str) -> HealthSnapshot:
    document = json.loads(text)
    verdicts = {line: _decode_verdict(verdict) for line, verdict in document["verdicts"].items()}
    issues = tuple(decode_issue(issue) for issue in document["troubles"])
    return HealthSnapshot(
        document["at_us"],
        verdicts,
        issues,
        tuple(document["mute"]),
        tuple(document.get("unchecked", ())),
        document.get("ceph_restart_effects", {}),
        unchecked_guests=tuple(document.get("unchecked_guests", ())),
        figures=msgspec.convert(document.get("figures", {}), Figures),
        quiet_faults=tuple(map(StoredFinding.decode, document.get("quiet_faults", ()))),
        slow_faults=tuple(map(StoredFinding.decode, document.get("slow_faults", ()))),
        guest_profiles=document.get("guest_profiles", ""),
        backup_record=document.get("backup_record", ""),
    )


def _decode_verdict(stored: dict[str, Any]) -> Verdict:
    document = upgrade_verdict(stored)
    summary = Text(**document["summary"]) if document.get("summary") else None
    return Verdict(Severity(document["level"]), Text(**document["text"]), summary=summary)


def decode_issue(document: dict[str, Any]) -> HealthIssue:
    fix = Text(**document["fix"]) if document["fix"] else None
    stored = document.get("subject")
    subject = stored and decode_subject(stored)
    level, text = Severity(document["level"]), Text(**document["text"])
    faults = msgspec.convert(document.get("faults", ()), tuple[Fault, ...])
    return HealthIssue(**{**document, "level": level, "text": text, "fix": fix, "subject": subject, "faults": faults})


def build_snapshot(facts: Facts, at_us: int, runs: Sequence[Request] = ()) -> HealthSnapshot:
    """Build a snapshot from the same reports that the three commands show. `runs` are as in `status_with_runs`."""
    links_of = state.LinkFacts(facts.conf, facts.stats, NOT_QUERIED, facts.addresses)
    certs_of = certs.Facts(facts.certificates, members=facts.members)
    reports = {
        STATUS: open_runs.status_with_runs(status.ungrouped_report(status.StatusArgs(), facts), runs),
        LINKS: links.report(NoArgs(), links_of, links_of),
        CERTS: certs.report(NoArgs(), certs_of, certs_of),
    }
    cluster = facts.views
    verdicts = {
        line: Verdict(
            report.level,
            freeze_text(with_clock_times(dated_headline(report), at_us)),
            summary=report.summary and freeze_text(report.summary),
        )
        for line, report in reports.items()
    }
    findings = {line: report.findings for line, report in reports.items()}
    quick_faults = list(filter(health_verdict.is_fault, findings[STATUS]))
    slow_faults = health_verdict.find_faults(health_verdict.POLLED, facts)
    findings[STATUS] += tuple(slow_faults)
    planned: set[str] = set()
    if absence.absent_nodes(facts):
        absences = [finding for finding in findings[STATUS] if finding.code == absence.POWERED_OFF.code]
        symptoms = check_overview(facts)
        findings[STATUS] += tuple(absence.expected_effects(facts, symptoms, absence.absent_nodes(facts)))
        nodes = [finding.subject.nodes[0] for finding in absences]  # without those that `runs` show to have failed
        planned = {key for finding in absence.expected_effects(facts, symptoms, nodes) for key in issue_keys(finding)}
        planned |= {f"{declaration.OFF} {node}" for node in nodes}
        problems = [finding for finding in findings[LINKS] if finding.level is Severity.BAD]
        if absences and problems and all(planned.intersection(issue_keys(finding)) for finding in problems):
            verdicts[LINKS] = Verdict(Severity.WARNING, freeze_text(without_evidence(absences[0].text)))
    findings = {
        line: tuple(date_finding(finding, at_us) for finding in reported) for line, reported in findings.items()
    }
    issues = [_with_power(issue, findings[STATUS]) for issue in _distinct_issues(findings, cluster)]
    unchecked = tuple(dict.fromkeys(_unchecked(facts, findings[STATUS])))
    return HealthSnapshot(
        at_us,
        verdicts,
        tuple(issue for issue in issues if issue.about not in planned),
        _unresponsive_nodes(facts, cluster),
        unchecked,
        dict(map(absence.count_ceph_effect, filter(ceph_health.is_restart_effect, findings[STATUS]))),
        unchecked_guests=tuple(backups.unchecked_guests(facts)),
        figures=build_figures(facts),
        guest_profiles=encode_profiles(facts),
        backup_record=encode_record(facts.backups),
        quiet_faults=_store(_without_alerts((*quick_faults, *slow_faults), cluster), at_us),
        slow_faults=_store(health_verdict.select_new(quick_faults, slow_faults), at_us),
        observed=_observe(facts),
        affected_guests=_affected_guests(findings[STATUS]),
        planned=tuple(issue for issue in issues if issue.about in planned),
        power={str(node): reading for node, reading in power_readings(facts).items()},
        can_power_on=can_power_on_all(reports[STATUS].data),
        newer_disks=_keepable_disks(facts),
        protections=_protections(facts, runs),
        near_limit=tuple(_keys_near_limit(facts)),
    )


def _without_alerts(faults: Sequence[Finding], cluster: ClusterViews) -> list[Finding]:
    """Return one finding for each cause that raises no alert."""
    causes = group_by_cause(faults)
    return [cause for cause in causes if not _has_issue(cause, faults, cluster)]


def _has_issue(cause: Finding, faults: Sequence[Finding], cluster: ClusterViews) -> bool:
    """Judge by the findings from before folding, which changes a cause's level and subject."""
    alike = [fault for fault in faults if fault.code == cause.code]
    originals = [fault for fault in alike if fault.subject == cause.subject] or alike
    return all(any(_issues_from((fault,), cluster)) for fault in originals)


def _store(faults: Sequence[Finding], at_us: int) -> tuple[StoredFinding, ...]:
    return tuple(StoredFinding.of(date_finding(fault, at_us), health_verdict.find_source(fault)) for fault in faults)


def _keys_near_limit(facts: Facts) -> Iterator[str]:
    for kind, alert in _ALERTS.items():
        yield from (" ".join([kind, *parts]) for parts in alert.near_limit(facts))


def _protections(facts: Facts, runs: Sequence[Request]) -> dict[str, str]:
    """Leave out a node whose `return` is running: its approvers have decided about the disks."""
    returning = [
        run.plan.preconditions.get("node") for run in runs if run.state in BUSY and run.plan.action == "return"
    ]
    holders = sorted({disk.node for disk in facts.views.measures.newer_disks if disk.node not in returning})
    return {node: offer.command for node in holders if (offer := find_protection(facts, node))}


def _keepable_disks(facts: Facts) -> tuple[str, ...]:
    holders = sorted({disk.node for disk in facts.views.measures.newer_disks})
    return tuple(
        node for node in holders if not explain_unkept(node, facts.views, facts.scheduler, facts.replication.any)
    )


def _with_power(issue: HealthIssue, findings: Sequence[Finding]) -> HealthIssue:
    """Word the issue of a silent node as `status` does. Without quorum, the issue comes from the links' report."""
    if issue.kind not in SILENT_KINDS:
        return issue
    finding = next(
        (finding for finding in findings if finding.subject.nodes == (*issue.subjects,) and reading_of(finding)), None
    )
    if finding is None:
        return issue
    text = freeze_text(without_evidence(finding.text)).with_code(issue.code)
    fix = issue.fix
    if finding.fix:
        fix = freeze_text(finding.fix.with_code(USUAL_ADVICE) if points_to_impact(finding.fix) else finding.fix)
    return replace(issue, text=text, fix=fix, command=finding.command)


def with_reader_errors(snapshot: HealthSnapshot, errors: Mapping[NodeName, Text]) -> HealthSnapshot:
    """Alert on a missing or outdated reader. It is a warning, because an unknown status would resolve no other alert."""
    if not errors:
        return snapshot
    issues = [issue for issue in snapshot.troubles if issue.code != NO_READER.code]
    finding = replace(reader_finding(errors), level=Severity.WARNING)
    text, (key,) = freeze_text(finding.text), issue_keys(finding)
    issues.append(
        HealthIssue(key, finding.level, text, finding.fix and freeze_text(finding.fix), subject=finding.subject)
    )
    verdict = snapshot.verdicts[STATUS]
    if verdict.level in {Severity.GOOD, Severity.NOTE}:
        verdict = Verdict(finding.level, text, summary=verdict.state)
    return replace(snapshot, verdicts={**snapshot.verdicts, STATUS: verdict}, troubles=tuple(issues))


def with_outage(snapshot: HealthSnapshot, outage: Finding, *, is_in_effect: bool) -> HealthSnapshot:
    """Headline a planned outage of the cluster. While it is in effect, the issues that it causes are planned.

    They raise no alert. But once a node responds, the reports show its Problems, so the verdict has to count them.
    """
    planned = tuple(issue for issue in snapshot.troubles if is_in_effect and follows_from_outage(issue))
    issues = tuple(
        replace(issue, fix=freeze_text(outage.fix), command="")
        if outage.fix and (is_planned_state(issue.code) or issue.command.startswith(("power on ", "power status ")))
        else issue
        for issue in snapshot.troubles
        if issue not in planned
    )
    is_all_off = is_in_effect and not snapshot.figures.responding
    verdict = snapshot.verdicts[STATUS]
    is_milder = verdict.level in {Severity.GOOD, Severity.NOTE} or (is_all_off and verdict.level is Severity.BAD)
    text = freeze_text(join_texts(filter(None, (outage.text, outage.fix)), ". "))
    led = Verdict(Severity.WARNING if is_milder else verdict.level, text, summary=verdict.state)
    verdicts = {**snapshot.verdicts, STATUS: led}
    if is_all_off and LINKS in verdicts and verdicts[LINKS].level is Severity.BAD:
        verdicts[LINKS] = Verdict(Severity.WARNING, text)  # the Home tab omits a verdict that repeats its headline
    quiet = tuple(fault for fault in snapshot.quiet_faults if not (is_in_effect and is_planned_state(fault.code)))
    if not is_all_off:
        quiet += tuple(_without_remedy(issue) for issue in planned if issue.level is Severity.BAD)
    planned = (*snapshot.planned, *planned)
    return replace(snapshot, verdicts=verdicts, troubles=issues, planned=planned, quiet_faults=quiet)


def _without_remedy(issue: HealthIssue) -> StoredFinding:
    """Leave out the usual remedy, which would undo the planned state out of order."""
    return StoredFinding(issue.level, issue.text, subject=issue.subject or Subject(), source=issue.by)


def follows_from_outage(issue: HealthIssue) -> bool:
    """Return whether powering the whole cluster off and on can cause the issue."""
    return _is_outage_kind(issue.kind)


def _is_outage_kind(kind: str) -> bool:
    return kind in _OUTAGE_KINDS or kind.startswith("ha-")


def _observe(facts: Facts) -> Observed:
    views = facts.views
    tolerance = failure_tolerance(views.best) if views.best and views.best.quorate else None
    online: dict[str, bool | None] = {node: views.online(node) for node in views.ids}
    uptime_s = {str(node): boot.uptime_s for node, boot in facts.read(PreviousBoot).by_node.items()}
    overwritten = {node: finding.text for node, finding in find_overwrites(facts).items()}
    return Observed(
        online,
        tolerance,
        facts.from_member(facts.ha),
        uptime_s=uptime_s,
        overwritten=overwritten,
        stopping=tuple(shutdown.find_stopping(facts)),
        clean_exits=shutdown.find_clean_exits(facts),
        guests=sight_guests(facts, {*registry.TOPICS["down-guests"].unknown_on(facts), *shutdown.find_stopping(facts)}),
    )


def _affected_guests(findings: tuple[Finding, ...]) -> dict[str, set[int]]:
    by_key: dict[str, set[int]] = {}
    for finding in findings:
        for key in issue_keys(finding) if finding.subject.guests else ():
            by_key.setdefault(key, set()).update(finding.subject.guests)
    return by_key


def _unchecked(facts: Facts, findings: tuple[Finding, ...]) -> Iterator[str]:
    codes, ids = {finding.code for finding in findings}, facts.views.ids
    gaps = {
        kind: {*alert.unknown(facts), *registry.TOPICS[alert.topic or check.topics[0]].unread_everywhere(facts)}
        for kind, (check, alert) in registry.ALERTS.items()
        if alert.unknown
    }
    for key in dict.fromkeys(key for keys in _TOPICS_OF.values() for key in keys if key not in gaps):
        topic = registry.TOPICS[key]
        gaps[key] = {*topic.unknown_on(facts), *(EVERYWHERE for text in topic.unknown_during if text.code in codes)}
    gaps["drained"] |= {
        node for finding in findings if finding.code == open_runs.IN_PROGRESS.code for node in finding.subject.nodes
    }
    for key, nodes in gaps.items():
        nodes.update(shutdown.find_stopping(facts))  # their faults are not reported, but not over either
        yield from (f"{key} {node}".rstrip() for node in sorted(nodes) if node in {*ids, EVERYWHERE} or not ids)


def _unresponsive_nodes(facts: Facts, cluster: ClusterViews) -> tuple[str, ...]:
    """Return the members that did not answer. Removed nodes are excluded, as they may never answer again."""
    silent = {*facts.quorum.errors, *facts.stats.errors, *facts.certificates.errors}
    return tuple(sorted(silent & cluster.ids.keys() if cluster.ids else silent))


def is_standalone_verdict(state: Text) -> bool:
    return state.code == status.STANDALONE.code


def _distinct_issues(findings: Mapping[str, tuple[Finding, ...]], cluster: ClusterViews) -> tuple[HealthIssue, ...]:
    """Return each issue once, without those that another issue explains or that concern a non-member."""
    by_key: dict[str, HealthIssue] = {}
    for line, reported in findings.items():
        for issue in _issues_from(reported, cluster):
            known = by_key.get(issue.about)
            if known and issue.kind == backups.AGE:
                by_key[issue.about] = _combine(known, issue)
            elif known is None or _replaces(issue, known):
                by_key[issue.about] = replace(issue, by=line)
    distinct = (issue for issue in by_key.values() if by_key.keys().isdisjoint(_explanations(issue.about)))
    return tuple(sorted(distinct, key=lambda issue: issue.impact))


def _replaces(issue: HealthIssue, known: HealthIssue) -> bool:
    """Return whether an issue takes the place of another with its key."""
    if issue.level is not known.level and Severity.BAD in {issue.level, known.level} and issue.kind not in SILENT_KINDS:
        return issue.level is Severity.BAD
    # `status` repeats the Problems of the other commands, and `by` decides who may see an issue.
    return known.by == STATUS and known.code == issue.code


def _combine(first: HealthIssue, second: HealthIssue) -> HealthIssue:
    """Join two findings on a node's backups, so that a failed one does not hide an overdue one."""
    guests = {vmid for issue in (first, second) if issue.subject for vmid in issue.subject.guests}
    text = freeze_text(join_texts((first.text, second.text), "\n").with_code(first.code))
    subject = replace(first.subject or Subject(), guests=tuple(sorted(guests)))
    return replace(first, text=text, subject=subject, faults=(*first.faults, *second.faults))


def _explanations(about: str) -> Iterator[str]:
    """Yield the keys of the issues that make this one redundant."""
    kind, names = _split(about)
    yield _worse(kind, names)
    yield from _ALERTS.get(kind, _UNDECLARED).explained_by(names)


def _issues_from(findings: tuple[Finding, ...], cluster: ClusterViews) -> Iterator[HealthIssue]:
    for finding in findings:
        kind, names = WATCHED.get(finding.code, ("", ()))
        if not kind or finding.level is Severity.NOTE or not _ALERTS[kind].only_if(finding):
            continue
        text = without_evidence(finding.text)
        fix = freeze_text(finding.fix) if finding.fix else None
        command = finding.command or logs_for_finding(finding)
        for words in _key_words(finding, names, cluster):
            about, subject = " ".join([kind, *words]), finding.subject
            if "node" in names:
                subject = replace(subject, nodes=tuple(node for node in subject.nodes if node in words))
            issue = HealthIssue(about, finding.level, freeze_text(text), fix, command=command, subject=subject)
            if issue.follows_guests:
                task_nodes = tuple(str(text.values.get("task_nodes", "")).split())
                issue = replace(issue, faults=tuple(faults_of(about, finding.code, subject, task_nodes)))
            elif isinstance(affected := text.values.get("affected"), tuple):
                issue = replace(issue, faults=tuple(map(Fault, affected)))
            yield issue


def _key_words(finding: Finding, names: tuple[str, ...], cluster: ClusterViews | None) -> Iterator[tuple[str, ...]]:
    """Return the subjects of each key. A finding about several members gives one key for each."""
    subject = finding.subject
    nodes = [node for node in subject.nodes if cluster is None or node in cluster.ids or not cluster.ids]
    known: dict[str, Sequence[str]] = {
        "node": nodes,
        "a": subject.nodes[:1],
        "b": subject.nodes[1:2],
        "link": [str(subject.link)],
        "storage": [subject.storage],
    }
    details = without_evidence(finding.text).values
    return product(*(known[name] if name in known else [str(details[name]).replace(",", "")] for name in names))


def issue_keys(finding: Finding) -> list[str]:
    """Return the keys of the issues that a finding stands for, or none if it is not monitored."""
    kind, names = WATCHED.get(finding.code, ("", ()))
    return [" ".join([kind, *words]) for words in _key_words(finding, names, None)] if kind else []


def _split(about: str) -> tuple[str, list[str]]:
    kind, *names = about.split()
    return kind, names


def _covers(about: str, kind: str, names: list[str]) -> bool:
    """Return whether `about` is as severe and as broad as the given issue: `link 0` covers `link 0 pve01`."""
    seen, subjects = _split(about)
    return seen in {kind, WORSE.get(kind)} and {*subjects} <= {*names}


def _worse(kind: str, names: list[str]) -> str:
    return " ".join([WORSE.get(kind, ""), *names])


SILENT_KINDS = frozenset({declaration.OFF, "unheard"})
_ALERTS = {kind: alert for kind, (_, alert) in registry.ALERTS.items()}
_UNDECLARED = Alert("", {})  # a kind that only another release knows
# The names in `HealthSnapshot.unchecked` that keep each kind open.
_TOPICS_OF = {
    kind: (kind,) if alert.unknown else (alert.topic,) if alert.topic else check.topics
    for kind, (check, alert) in registry.ALERTS.items()
}
_OUTAGE_KINDS = frozenset(
    {
        *(declaration.OFF, "unheard", shutdown.SHUTDOWN, "files", "pmxcfs", "daemons", "hung", "metrics", "time-sync"),
        *(membership.QUORUM, membership.MARGIN, "qdevice", "link", "parted", "cut", "mtu", membership.WAITING_GUESTS),
        *(ceph.CEPH, "ceph-error", "ceph-unresponsive", "storage", "replication"),
    }
)
_NODE_PARTS = frozenset({"node", "nodes", "a", "b", "source", "target"})
WORSE = {kind: alert.worse for kind, alert in _ALERTS.items() if alert.worse}
# The monitored findings by code, each with its issue kind and the parts of its subject or text that identify it.
WATCHED = {
    text.code: (kind, names)
    for kind, alert in _ALERTS.items()
    for names, texts in alert.findings.items()
    for text in texts
}
