"""Reduce the `status`, `links` and `certs` reports to verdicts and issues with stable keys. No I/O."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from itertools import product
from typing import Any

from bot.actions import status
from bot.actions.certs import status as certs
from bot.actions.links import status as links
from bot.approvals.request import Request
from bot.cluster.backups import findings as backup_findings
from bot.cluster.certs import checks
from bot.cluster.ha import checks as ha_checks
from bot.cluster.ha import commands as ha_commands
from bot.cluster.ha.status import Lrms
from bot.cluster.health import (
    backups,
    congestion,
    drained,
    guest_copies,
    guests,
    ha_recovery,
    locks,
    nodes,
    outsiders,
    pinned_host_keys,
    registry,
    replication,
    storage,
)
from bot.cluster.health.coverage import NO_ANSWERS
from bot.cluster.health.evidence import impact_rank, without_evidence
from bot.cluster.health.facts import quick_followups
from bot.cluster.health.overview import OverviewFacts
from bot.cluster.links import checks as links_checks
from bot.cluster.links import state
from bot.cluster.packages import dpkg
from bot.cluster.pveceph import health as ceph_health
from bot.cluster.quorum import checks as quorum_checks
from bot.cluster.quorum import qdevice_votes, views
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, NoArgs, PerNode, Severity, Subject
from bot.core.i18n import Text, join_texts, literal
from bot.services.monitoring import open_runs

STATUS, LINKS, CERTS = "status", "links status", "certs status"


@dataclass(frozen=True)
class _ArgumentOrder:
    """The order of the positional arguments of `Facts`."""

    quorum: Any
    members: Any
    conf: Any
    stats: Any
    certificates: Any
    ha: Any
    lrm: Any
    resources: Any
    daemons: Any
    metrics: Any
    disks: Any
    inodes: Any
    pmxcfs: Any
    clocks: Any
    addresses: Any
    host_keys: Any
    pinned_keys: Any
    ceph: Any


@dataclass(frozen=True)
class Facts(OverviewFacts, backups.FactsWithBackups, _ArgumentOrder):
    """The facts of `status`, the SSH host keys and the backups."""

    lrm: PerNode[Lrms] = NO_ANSWERS


def followup_reads(facts: Facts) -> FollowupReads:
    return {**quick_followups(facts), **backups.followup_facts(facts)}


@dataclass(frozen=True)
class Verdict:
    level: Severity
    text: Text


@dataclass(frozen=True)
class HealthIssue:
    """A monitored problem.

    Attributes:
        about: A key that is stable across polls: the kind, then the subjects, as in `link 0 pve01 pve02`.
        by: The command that reports it.
        command: A command that fixes it, without the leading /pve-cluster.
        subject: That of its finding. None if an earlier release stored the issue.
    """

    about: str
    level: Severity
    text: Text
    fix: Text | None = None
    by: str = STATUS
    command: str = field(default="", kw_only=True)
    subject: Subject | None = field(default=None, kw_only=True)

    @property
    def code(self) -> str:
        return self.text.code

    @property
    def impact(self) -> tuple[int, int, int]:
        """A sort key that puts the worst first, as in `diagnose` and `status`."""
        return impact_rank(self.level, self.code)

    @property
    def is_severe(self) -> bool:
        """Whether it cannot wait until morning: a Problem that is present, or a warning of an outage or data at risk."""
        if self.level is Severity.BAD:
            return self.kind != ENDS
        return not _SEVERE_WARNINGS.isdisjoint((self.kind, self.about, self.code))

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
    """

    at_us: int
    verdicts: Mapping[str, Verdict]
    troubles: tuple[HealthIssue, ...] = ()
    mute: tuple[str, ...] = ()
    unchecked: tuple[str, ...] = ()
    ceph_restart_effects: Mapping[str, int] = field(default_factory=dict)

    def may_still_have(self, about: str) -> bool:
        """Return whether an issue persists, got worse or could not be checked. Missing data never resolves it."""
        kind, *names = about.split()
        is_blind = self.verdicts[STATUS].level is Severity.UNKNOWN
        is_seen = any(_covers(issue.about, kind, names) for issue in self.troubles)
        is_explained = not {issue.about for issue in self.troubles}.isdisjoint(_explanations(about))
        if kind in _KNOWN_TO_HA_MASTER:
            names = []  # the dead node's silence says nothing about them
        is_unchecked = any(_covers(one, CHECK_OF.get(kind, kind), names) for one in self.unchecked)
        return is_blind or is_seen or is_explained or is_unchecked or self._is_unverified(kind, names)

    def _is_unverified(self, kind: str, names: list[str]) -> bool:
        """Return whether a node involved did not answer. An issue with a whole link involves every node."""
        is_whole_link = kind in {"link", "cut", "mtu"} and len(names) == 1
        return bool(self.mute) if is_whole_link else not {*names}.isdisjoint(self.mute)

    @property
    def text(self) -> str:
        """The JSON form that `decode_snapshot` reads."""
        return json.dumps(asdict(self))


def decode_snapshot(text: str) -> HealthSnapshot:
    document = json.loads(text)
    verdicts = {
        line: Verdict(Severity(one["level"]), Text(**one["text"])) for line, one in document["verdicts"].items()
    }
    issues = tuple(decode_issue(one) for one in document["troubles"])
    return HealthSnapshot(
        document["at_us"],
        verdicts,
        issues,
        tuple(document["mute"]),
        tuple(document.get("unchecked", ())),
        document.get("ceph_restart_effects", {}),
    )


def decode_issue(document: dict[str, Any]) -> HealthIssue:
    fix = Text(**document["fix"]) if document["fix"] else None
    stored = document.get("subject")
    subject = stored and Subject(**{**stored, "nodes": tuple(stored["nodes"]), "guests": tuple(stored["guests"])})
    level, text = Severity(document["level"]), Text(**document["text"])
    return HealthIssue(**{**document, "level": level, "text": text, "fix": fix, "subject": subject})


def build_snapshot(facts: Facts, at_us: int, runs: Sequence[Request] = ()) -> HealthSnapshot:
    """Build a snapshot from the same reports that the three commands show. `runs` are the cluster's open runs."""
    links_of = state.LinkFacts(facts.conf, facts.stats, NOT_QUERIED, facts.addresses)
    certs_of = certs.Facts(facts.certificates, members=facts.members)
    reports = {
        STATUS: open_runs.status_with_runs(status.ungrouped_report(status.StatusArgs(), facts), runs),
        LINKS: links.report(NoArgs(), links_of, links_of),
        CERTS: certs.report(NoArgs(), certs_of, certs_of),
    }
    cluster = facts.views
    verdicts = {line: Verdict(report.level, freeze_text(report.headline)) for line, report in reports.items()}
    findings = {line: report.findings for line, report in reports.items()}
    findings[STATUS] += tuple(registry.run(registry.select("host-keys", "backups"), facts))
    unchecked = tuple(dict.fromkeys(_unchecked(facts, findings[STATUS])))
    return HealthSnapshot(
        at_us,
        verdicts,
        _distinct_issues(findings, cluster),
        _unresponsive_nodes(facts, cluster),
        unchecked,
        dict(_ceph_restart_effects(findings[STATUS])),
    )


def _ceph_restart_effects(findings: tuple[Finding, ...]) -> Iterator[tuple[str, int]]:
    """Take the count from Ceph's summary, as in "2 osds down". The OSD map also counts OSDs that are long out."""
    for finding in filter(ceph_health.is_restart_effect, findings):
        count = re.match(r"\d+", str(finding.text.values["message"]))
        yield str(finding.text.values["check"]), int(count[0]) if count else 1


def _unchecked(facts: Facts, findings: tuple[Finding, ...]) -> Iterator[str]:
    health, cluster = facts.health, facts.views
    ours = {*(cluster.ids or facts.nodes)}
    failed = {topic: {node for fact in reads for node in fact.errors} for topic, reads in facts.reads.items()}
    no_status = ours - {node for node, usage in facts.usage_by_node.items() if usage.is_current(node)}
    no_config = {node for node in ours if facts.from_member(facts.storages, node) is None}
    starting = {node for node in ours if facts.started_within(node, nodes.STARTUP_S)}
    catching_up = {node for node in ours if facts.started_within(node, replication.CATCH_UP_S)}
    no_jobs = ours if facts.from_member(facts.replication) is None else set()
    blind = {topic: failed[topic] for topic in (*health.reads, "host-keys", "packages")} | {
        "pools": failed["pools"] | no_config,
        "storage": (ours - facts.active_storages.keys()) | no_config | starting,
        "guests": no_status,
        "replication": failed["replication"] | no_jobs | no_status | catching_up,
        "drained": {node for node in ours if not drained.is_conclusive(facts, node)}
        | {node for one in findings if one.code == open_runs.IN_PROGRESS.code for node in one.subject.nodes},
    }
    for topic, unread in blind.items():
        yield from (
            f"{topic} {node}" for node in sorted(unread | health.unavailable) if node in cluster.ids or not cluster.ids
        )
    for kind, nodes_unread in (("congested", failed["links"] | facts.log.errors.keys()), ("twice", failed["guests"])):
        if nodes_unread & ours:
            yield kind
    if not guest_copies.is_conclusive(facts):
        yield "twice"
    if any(finding.code == ha_checks.MASTER_STARTING.code for finding in findings):
        yield "ha"
    readers = (cluster.ring.keys() & facts.ha.by_node.keys() & facts.lrm.by_node.keys()) - health.unavailable
    if not (readers and cluster.best and cluster.best.quorate):
        yield from ("ha", "host-keys", "forced", "twice")
    yield from backups.unchecked(facts)
    ceph = ceph_health.cluster_status(facts.ceph)
    may_have_ceph = ceph or any(node in cluster.ids or not cluster.ids for node in facts.ceph.errors)
    if may_have_ceph and not (ceph and ceph.health):
        yield CEPH


def _unresponsive_nodes(facts: Facts, cluster: ClusterViews) -> tuple[str, ...]:
    """Return the members that did not answer. Removed nodes are excluded, as they may never answer again."""
    silent = {*facts.quorum.errors, *facts.stats.errors, *facts.certificates.errors}
    return tuple(sorted(silent & cluster.ids.keys() if cluster.ids else silent))


def freeze_text(text: Text) -> Text:
    """Substitute a text's values in both languages, so that it can be stored."""
    return literal(text.render("en"), text.render("fr")).with_code(text.code)


def _distinct_issues(findings: Mapping[str, tuple[Finding, ...]], cluster: ClusterViews) -> tuple[HealthIssue, ...]:
    """Return each issue once, without those that another issue explains or that concern a non-member."""
    by_key: dict[str, HealthIssue] = {}
    for line, reported in findings.items():
        for issue in _issues_from(reported, cluster):
            known = by_key.get(issue.about)
            # `status` repeats the Problems of the other commands, and `by` decides who may see an issue.
            if known is None or (known.by == STATUS and known.code == issue.code):
                by_key[issue.about] = replace(issue, by=line)
            elif issue.kind == backups.AGE:
                by_key[issue.about] = _combine(known, issue)
    distinct = (one for one in by_key.values() if by_key.keys().isdisjoint(_explanations(one.about)))
    return tuple(sorted(distinct, key=lambda issue: issue.impact))


def _combine(first: HealthIssue, second: HealthIssue) -> HealthIssue:
    """Join two findings on a node's backups, so that a failed one does not hide an overdue one."""
    guests = {vmid for one in (first, second) if one.subject for vmid in one.subject.guests}
    text = freeze_text(join_texts((first.text, second.text), ". ").with_code(first.code))
    return replace(first, text=text, subject=replace(first.subject or Subject(), guests=tuple(sorted(guests))))


def _explanations(about: str) -> Iterator[str]:
    """Yield the keys of the issues that make this one redundant."""
    kind, names = _split(about)
    yield _worse(kind, names)
    if kind == "daemons" and names[1] == "pve-ha-crm":
        yield "ha-master"
    if kind in {"metrics", "ha-lrm"}:
        yield from (f"{cause} {names[0]}" for cause in (OFF, "files", "disk-full", "inodes-full"))
    if kind in {"space", "space-full"}:
        yield " ".join(["storage", *names])
    if kind == "drained":  # reported once the node is back, when `return` works
        yield from (f"{cause} {names[0]}" for cause in (OFF, "unheard"))
    if kind == "replication":
        yield from (f"{OFF} {names[1]}", f"daemons {names[0]} pvescheduler")
    if kind == "ha-lrm":
        yield f"daemons {names[0]} pve-ha-lrm"


def _issues_from(findings: tuple[Finding, ...], cluster: ClusterViews) -> Iterator[HealthIssue]:
    for finding in findings:
        kind, names = WATCHED.get(finding.code, ("", ()))
        is_early = kind == ENDS and finding.level is not Severity.BAD
        text = without_evidence(finding.text)
        # A job fails once whenever its target reboots, and is retried five minutes later.
        is_first_failure = finding.code == replication.FAILING.code and text.values["failures"] == 1
        is_minor = finding.level is Severity.NOTE or (is_first_failure and finding.level is not Severity.BAD)
        if not kind or is_minor or is_early:
            continue
        fix = freeze_text(finding.fix) if finding.fix else None
        for words in _key_words(finding, names, cluster):
            about, subject = " ".join([kind, *words]), finding.subject
            if "node" in names:
                subject = replace(subject, nodes=tuple(node for node in subject.nodes if node in words))
            yield HealthIssue(about, finding.level, freeze_text(text), fix, command=finding.command, subject=subject)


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


OFF, MARGIN, QUORUM, ENDS, CEPH = "off", "margin", "quorum", "ends", "ceph"
WORSE = {
    "unheard": OFF,
    MARGIN: QUORUM,
    "parted": "link",
    "link": "cut",
    ENDS: "expired",
    "disk": "disk-full",
    "inodes": "inodes-full",
    "ha-fence": "ha-recovery",
    CEPH: "ceph-error",
    "space": "space-full",
    "metadata": "metadata-full",
    "zfs": "zfs-failed",
}
CHECK_OF = {
    "disk-full": "disk",
    "inodes-full": "inodes",
    **dict.fromkeys(("ha-master", "ha-fence", "ha-recovery", "ha-error", "ha-lrm", "ha-stuck", "ha-commands"), "ha"),
    **dict.fromkeys(("ceph-error", "ceph-unresponsive"), CEPH),
    **dict.fromkeys(("space", "space-full"), "storage"),
    "io-error": "guests",
    "misplaced": "twice",
    **dict.fromkeys(("metadata", "metadata-full", "thin-pool", "zfs", "zfs-failed"), "pools"),
}
# Kinds, keys and finding codes.
_SEVERE_WARNINGS = frozenset(
    {
        *(OFF, QUORUM, MARGIN, "forced", "files", views.UNREACHABLE.code),
        *("ha-master", "ha-fence", "ha-recovery", "ha-error", "ha-stuck", "guests", "io-error"),
        *("storage", "zfs", "ceph-unresponsive"),
        *(f"{CEPH} {check}" for check in ("MON_DOWN", "OSD_DOWN", "OSD_HOST_DOWN", "PG_AVAILABILITY", "PG_DEGRADED")),
    }
)
_KNOWN_TO_HA_MASTER = frozenset({"ha-fence", "ha-recovery"})
_NODE, _FILE, _STORAGE, _POOL = ("node",), ("node", "file"), ("node", "storage"), ("node", "pool")
_LINK, _END, _PAIR, _SIDE = ("link",), ("link", "node"), ("link", "a", "b"), ("link", "nodes")
_ISSUE_FINDINGS: tuple[tuple[str, tuple[str, ...], tuple[Text, ...]], ...] = (
    (QUORUM, (), (quorum_checks.BLOCKED, quorum_checks.BLOCKED_ON_REACHABLE)),
    ("split", (), (views.SPLIT_BRAIN,)),
    (MARGIN, (), (quorum_checks.NO_MARGIN,)),
    (OFF, _NODE, (quorum_checks.OFFLINE, views.COROSYNC_STOPPED, views.OTHER_PARTITION)),
    (OFF, _NODE, (links_checks.NODE_UNREACHABLE, links_checks.ISOLATED, links_checks.STOPPED)),
    ("unheard", _NODE, (views.UNREACHABLE, views.MEMBER_UNREACHABLE)),
    ("files", _NODE, (views.NO_PMXCFS, views.READ_ONLY, views.PMXCFS_OFFLINE, views.PMXCFS_HANGS)),
    ("pmxcfs", _NODE, (nodes.WRITE_FAILED, nodes.PMXCFS_ERROR)),
    ("daemons", ("node", "unit"), (nodes.DAEMON_DOWN,)),
    ("metrics", _NODE, (nodes.METRICS_STALE, nodes.METRICS_MISSING)),
    ("disk", _NODE, (nodes.DISK_LOW,)),
    ("disk-full", _NODE, (nodes.DISK_FULL,)),
    ("inodes", _NODE, (nodes.INODES_LOW,)),
    ("inodes-full", _NODE, (nodes.INODES_FULL,)),
    ("host-keys", _NODE, (pinned_host_keys.STALE,)),
    ("ha-master", (), (ha_checks.MASTER_STALE, ha_checks.MASTER_MISSING, ha_checks.MASTER_OFFLINE)),
    ("ha-fence", _NODE, (ha_checks.NODE_OFFLINE, ha_checks.IN_FENCE)),
    ("ha-recovery", _NODE, (ha_checks.IN_RECOVERY, ha_checks.RECOVERY_BLOCKED)),
    ("ha-error", ("sid",), (ha_checks.IN_ERROR,)),
    ("ha-lrm", _NODE, (ha_checks.LRM_STALE, ha_checks.STANDBY_STALE)),
    (CEPH, ("check",), (ceph_health.WARNING,)),
    ("ceph-error", ("check",), (ceph_health.ERROR,)),
    ("ceph-unresponsive", (), (ceph_health.UNRESPONSIVE, ceph_health.CONF_UNREADABLE)),
    ("qdevice", (), (quorum_checks.QDEVICE_NOT_VOTING, qdevice_votes.SUSPENDED, qdevice_votes.NOT_COUNTED)),
    ("link", _PAIR, (links_checks.DOWN, links_checks.ONE_SIDED)),
    ("link", _LINK, (links_checks.DOWN_EVERYWHERE,)),
    ("link", _END, (links_checks.DOWN_ON_NODE,)),
    ("parted", _SIDE, (links_checks.PARTITIONED, links_checks.PARTITIONED_CUT)),
    ("mtu", _LINK, (links_checks.MTU_STALLED, links_checks.BELOW_INTERFACE, links_checks.SMALL_MTU)),
    ("cut", _PAIR, (links_checks.CUT_OFF,)),
    ("cut", _LINK, (links_checks.CUT_EVERYWHERE,)),
    ("cut", _END, (links_checks.CUT_ON_NODE,)),
    (ENDS, _FILE, (checks.EXPIRING,)),
    ("expired", _FILE, (checks.EXPIRED,)),
    (ENDS, ("file",), (checks.CA_EXPIRING,)),
    ("expired", ("file",), (checks.CA_EXPIRED,)),
    ("storage", _STORAGE, (storage.INACTIVE,)),
    ("space", _STORAGE, (storage.NEARLY_FULL,)),
    ("space-full", _STORAGE, (storage.FULL,)),
    ("metadata", _POOL, (storage.METADATA_LOW,)),
    ("metadata-full", _POOL, (storage.METADATA_FULL,)),
    ("thin-pool", _POOL, (storage.THIN_FAILED,)),
    ("zfs", _POOL, (storage.ZFS_DEGRADED,)),
    ("zfs-failed", _POOL, (storage.ZFS_FAILED,)),
    ("io-error", _NODE, (guests.IO_ERROR,)),
    ("guests", _NODE, (guests.FAILED,)),
    ("replication", ("source", "target"), (replication.FAILING, replication.OVERDUE)),
    (backups.AGE, _NODE, (backup_findings.FAILED, backup_findings.TASK_FAILED)),
    (backups.AGE, _NODE, (backup_findings.CORRUPT, backup_findings.OVERDUE)),
    (backups.COVERAGE, _NODE, (backup_findings.UNCOVERED,)),
    (backups.LOCK, _NODE, (locks.STALE_LOCK,)),
    ("congested", _LINK, (congestion.CONGESTED,)),
    ("forced", (), (quorum_checks.FORCED,)),
    ("removed", (), (outsiders.RETURNED,)),
    ("twice", (), (guest_copies.RUNS_TWICE,)),
    ("misplaced", (), (guest_copies.MISPLACED,)),
    ("ha-stuck", (), (ha_recovery.STUCK,)),
    ("ha-commands", (), (ha_commands.UNPROCESSED,)),
    ("packages", _NODE, (dpkg.UNFINISHED,)),
    ("drained", _NODE, (drained.DRAINED,)),
)
# The monitored findings by code, each with its issue kind and the parts of its subject or text that identify it.
# Other findings fluctuate with measurements or do not appear suddenly.
WATCHED = {text.code: (kind, names) for kind, names, texts in _ISSUE_FINDINGS for text in texts}
