"""What one look at a cluster says: the verdicts of `status`, `links` and `certs`, and, by name, what is wrong. Pure."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, replace
from typing import Any

from bot.action import NOT_ASKED, EachNode, Finding, Level, NoArgs
from bot.actions import status
from bot.actions.certs import status as certs
from bot.actions.links import status as links
from bot.cluster import (
    certificate_findings,
    ha_findings,
    link_ends,
    link_findings,
    link_outages,
    link_quality,
    node_health,
    pinned_host_keys,
    qdevice_votes,
    quorum_findings,
    views,
)
from bot.cluster.addresses import Addresses
from bot.cluster.certificates import Certificates
from bot.cluster.clock import Clock
from bot.cluster.corosync_conf import CorosyncConf
from bot.cluster.coverage import NO_ANSWERS
from bot.cluster.ha import Ha
from bot.cluster.ha_resources import HaResources
from bot.cluster.host_keys import HostKeys
from bot.cluster.link_stats import LinkStats
from bot.cluster.lrm import Lrms
from bot.cluster.members import Members
from bot.cluster.node_health import NodeHealth
from bot.cluster.node_metrics import NodeMetrics
from bot.cluster.pinned_host_keys import PinnedHostKeys, stale_keys
from bot.cluster.pmxcfs_log import PmxcfsLog
from bot.cluster.quorum import Quorum
from bot.cluster.root_disk import RootDisk, RootInodes
from bot.cluster.services import Daemons
from bot.cluster.views import Views
from bot.text import Text, literal

STATUS, LINKS, CERTS = "status", "links status", "certs status"


@dataclass(frozen=True)
class Facts:
    """As little as the three verdicts rest on: it is asked every minute."""

    quorum: EachNode[Quorum]
    members: EachNode[Members]
    conf: EachNode[CorosyncConf]
    stats: EachNode[LinkStats]
    certificates: EachNode[Certificates]
    ha: EachNode[Ha] = NO_ANSWERS
    lrm: EachNode[Lrms] = NO_ANSWERS
    resources: EachNode[HaResources] = NO_ANSWERS
    daemons: EachNode[Daemons] = NO_ANSWERS
    metrics: EachNode[NodeMetrics] = NO_ANSWERS
    disks: EachNode[RootDisk] = NO_ANSWERS
    inodes: EachNode[RootInodes] = NO_ANSWERS
    pmxcfs: EachNode[PmxcfsLog] = NO_ANSWERS
    clocks: EachNode[Clock] = NO_ANSWERS
    addresses: EachNode[Addresses] = NO_ANSWERS
    host_keys: EachNode[HostKeys] = NO_ANSWERS
    pinned_keys: EachNode[PinnedHostKeys] = NO_ANSWERS


@dataclass(frozen=True)
class Verdict:
    level: Level
    text: Text


@dataclass(frozen=True)
class Trouble:
    """*about*: what it is and of whom, the same words in each look: `link 0 pve01 pve02`. *by*: the command that tells it."""

    about: str
    level: Level
    text: Text
    fix: Text | None = None
    by: str = STATUS


@dataclass(frozen=True)
class Sight:
    """*verdicts*: by the command that says more. *mute*: the nodes that left something unanswered.

    *unchecked*: the health checks that could not run, as `disk pve03`, or `ha` for the whole cluster.
    """

    at_us: int
    verdicts: Mapping[str, Verdict]
    troubles: tuple[Trouble, ...] = ()
    mute: tuple[str, ...] = ()
    unchecked: tuple[str, ...] = ()

    def holds(self, about: str) -> bool:
        """Whether that is still so, or worse, or cannot be told: what nobody says is not well again."""
        kind, *names = about.split()
        is_blind = self.verdicts[STATUS].level is Level.UNKNOWN
        is_seen = any(_covers(trouble.about, kind, names) for trouble in self.troubles)
        is_explained = not {trouble.about for trouble in self.troubles}.isdisjoint(_explanations(about))
        is_unchecked = any(_covers(one, CHECK_OF.get(kind, kind), names) for one in self.unchecked)
        return is_blind or is_seen or is_explained or is_unchecked or self._is_unsaid(kind, names)

    def _is_unsaid(self, kind: str, names: list[str]) -> bool:
        """Whether somebody was silent who could say it: of a whole link that is anybody."""
        is_whole_link = kind in {"link", "cut", "mtu"} and len(names) == 1
        return bool(self.mute) if is_whole_link else not {*names}.isdisjoint(self.mute)

    @property
    def text(self) -> str:
        """`read(sight.text) == sight`."""
        return json.dumps(asdict(self))


def read(text: str) -> Sight:
    document = json.loads(text)
    verdicts = {line: Verdict(Level(one["level"]), Text(**one["text"])) for line, one in document["verdicts"].items()}
    troubles = tuple(trouble_of(one) for one in document["troubles"])
    return Sight(document["at_us"], verdicts, troubles, tuple(document["mute"]), tuple(document.get("unchecked", ())))


def trouble_of(document: dict[str, Any]) -> Trouble:
    fix = Text(**document["fix"]) if document["fix"] else None
    return Trouble(**{**document, "level": Level(document["level"]), "text": Text(**document["text"]), "fix": fix})


def seen(facts: Facts, at_us: int) -> Sight:
    """As the three commands would say it now."""
    views_of = status.Facts(
        facts.quorum,
        facts.members,
        facts.conf,
        facts.ha,
        facts.lrm,
        daemons=facts.daemons,
        metrics=facts.metrics,
        disks=facts.disks,
        inodes=facts.inodes,
        pmxcfs=facts.pmxcfs,
        clocks=facts.clocks,
        resources=facts.resources,
    )
    links_of = link_ends.Facts(facts.conf, facts.stats, NOT_ASKED, facts.addresses)
    certs_of = certs.Facts(facts.certificates, members=facts.members)
    reports = {
        STATUS: status.ungrouped_report(status.Shown(), views_of),
        LINKS: links.report(NoArgs(), links_of, links_of),
        CERTS: certs.report(NoArgs(), certs_of, certs_of),
    }
    found = Views(facts.quorum, facts.members, facts.conf)
    verdicts = {line: Verdict(report.level, plain(report.headline)) for line, report in reports.items()}
    findings = {line: report.findings for line, report in reports.items()}
    findings[STATUS] += tuple(stale_keys(found, facts.pinned_keys, facts.host_keys))
    unchecked = tuple(_unchecked(facts, views_of.health, found))
    return Sight(at_us, verdicts, _troubles(findings, found), _mute(facts, found), unchecked)


def _unchecked(facts: Facts, health: NodeHealth, found: Views) -> Iterator[str]:
    for check, reads in {**health.reads, "host-keys": (facts.host_keys, facts.pinned_keys)}.items():
        nodes = health.unavailable.union(*(fact.silent for fact in reads))
        yield from (f"{check} {node}" for node in sorted(nodes) if node in found.ids or not found.ids)
    readers = (found.ring.keys() & facts.ha.by_node.keys() & facts.lrm.by_node.keys()) - health.unavailable
    if not (readers and found.best and found.best.quorate):
        yield from ("ha", "host-keys")


def _mute(facts: Facts, found: Views) -> tuple[str, ...]:
    """Of the cluster's own: one that was taken out of it may be silent for ever."""
    silent = {*facts.quorum.silent, *facts.stats.silent, *facts.certificates.silent}
    return tuple(sorted(silent & found.ids.keys() if found.ids else silent))


def plain(text: Text) -> Text:
    """As it will be read: its values are in it."""
    return literal(text.to("en"), text.to("fr")).with_code(text.code)


def _troubles(findings: Mapping[str, tuple[Finding, ...]], found: Views) -> tuple[Trouble, ...]:
    """Each once, the first that tells of it; nothing that only leads up to something worse, or is of no node of the cluster."""
    once: dict[str, Trouble] = {}
    for line, reported in findings.items():
        for trouble in _named(reported, found):
            once.setdefault(trouble.about, replace(trouble, by=line))
    return tuple(one for one in once.values() if once.keys().isdisjoint(_explanations(one.about)))


def _explanations(about: str) -> Iterator[str]:
    """Name the troubles that make this one redundant."""
    kind, names = _split(about)
    yield _worse(kind, names)
    if kind == "daemons" and names[1] == "pve-ha-crm":
        yield "ha-master"
    if kind in {"metrics", "ha-lrm"}:
        yield from (f"{cause} {names[0]}" for cause in (OFF, "files", "disk-full", "inodes-full"))
    if kind == "ha-lrm":
        yield f"daemons {names[0]} pve-ha-lrm"


def _named(findings: tuple[Finding, ...], found: Views) -> Iterator[Trouble]:
    for finding in findings:
        kind, names = WATCHED.get(finding.code, ("", ()))
        values = [str(finding.text.values[name]).replace(",", "") for name in names]
        is_ours = "node" not in names or not found.ids or finding.text.values["node"] in found.ids
        if (
            kind
            and is_ours
            and finding.level is not Level.NOTE
            and not (kind == ENDS and finding.level is not Level.BAD)
        ):
            fix = plain(finding.fix) if finding.fix else None
            yield Trouble(" ".join([kind, *values]), finding.level, plain(finding.text), fix)


def _split(about: str) -> tuple[str, list[str]]:
    kind, *names = about.split()
    return kind, names


def _covers(about: str, kind: str, names: list[str]) -> bool:
    """Whether that is the same or worse, of the same or of more: `link 0` is of each node, `link 0 pve01` of each of its peers."""
    seen, of = _split(about)
    return seen in {kind, WORSE.get(kind)} and {*of} <= {*names}


def _worse(kind: str, names: list[str]) -> str:
    return " ".join([WORSE.get(kind, ""), *names])


OFF, MARGIN, QUORUM, ENDS = "off", "margin", "quorum", "ends"
WORSE = {
    "unheard": OFF,
    MARGIN: QUORUM,
    "parted": "link",
    "link": "cut",
    ENDS: "expired",
    "disk": "disk-full",
    "inodes": "inodes-full",
    "ha-fence": "ha-recovery",
}
CHECK_OF = {
    "disk-full": "disk",
    "inodes-full": "inodes",
    **dict.fromkeys(("ha-master", "ha-fence", "ha-recovery", "ha-error", "ha-lrm"), "ha"),
}
_NODE, _FILE = ("node",), ("node", "file")
_LINK, _END, _PAIR, _SIDE = ("link",), ("link", "node"), ("link", "a", "b"), ("link", "nodes")
_OF: tuple[tuple[str, tuple[str, ...], tuple[Text, ...]], ...] = (
    (QUORUM, (), (quorum_findings.BLOCKED, quorum_findings.BLOCKED_THERE)),
    ("split", (), (views.SPLIT_BRAIN,)),
    (MARGIN, (), (quorum_findings.NO_MARGIN,)),
    (OFF, _NODE, (quorum_findings.OFFLINE, views.COROSYNC_STOPPED, views.OTHER_PARTITION)),
    (OFF, _NODE, (link_findings.OFF, link_findings.ISOLATED, link_findings.STOPPED)),
    ("unheard", _NODE, (views.SILENT, views.MEMBER_SILENT)),
    ("files", _NODE, (views.NO_PMXCFS, views.READ_ONLY, views.PMXCFS_OFFLINE, views.PMXCFS_HANGS)),
    ("pmxcfs", _NODE, (node_health.WRITE_FAILED, node_health.PMXCFS_ERROR)),
    ("daemons", ("node", "unit"), (node_health.DAEMON_DOWN,)),
    ("metrics", _NODE, (node_health.METRICS_STALE, node_health.METRICS_MISSING)),
    ("disk", _NODE, (node_health.DISK_LOW,)),
    ("disk-full", _NODE, (node_health.DISK_FULL,)),
    ("inodes", _NODE, (node_health.INODES_LOW,)),
    ("inodes-full", _NODE, (node_health.INODES_FULL,)),
    ("host-keys", _NODE, (pinned_host_keys.STALE,)),
    ("ha-master", (), (ha_findings.MASTER_STALE, ha_findings.MASTER_MISSING, ha_findings.MASTER_OFFLINE)),
    ("ha-fence", _NODE, (ha_findings.NODE_OFFLINE, ha_findings.IN_FENCE)),
    ("ha-recovery", _NODE, (ha_findings.IN_RECOVERY, ha_findings.RECOVERY_BLOCKED)),
    ("ha-error", ("sid",), (ha_findings.IN_ERROR,)),
    ("ha-lrm", _NODE, (ha_findings.MUTE, ha_findings.STANDBY_STALE)),
    ("qdevice", (), (quorum_findings.QDEVICE_MUTE, qdevice_votes.SUSPENDED, qdevice_votes.NOT_COUNTED)),
    ("link", _PAIR, (link_findings.DOWN, link_findings.ONE_SIDED)),
    ("link", _LINK, (link_outages.EVERYWHERE,)),
    ("link", _END, (link_outages.OF_NODE,)),
    ("parted", _SIDE, (link_outages.PARTED, link_outages.PARTED_CUT)),
    ("mtu", _LINK, (link_quality.MTU_STALLED, link_quality.BELOW_INTERFACE, link_quality.SMALL_MTU)),
    ("cut", _PAIR, (link_findings.CUT_OFF,)),
    ("cut", _LINK, (link_outages.EVERYWHERE_CUT,)),
    ("cut", _END, (link_outages.OF_NODE_CUT,)),
    (ENDS, _FILE, (certificate_findings.ENDING,)),
    ("expired", _FILE, (certificate_findings.EXPIRED,)),
    (ENDS, ("file",), (certificate_findings.CA_ENDING,)),
    ("expired", ("file",), (certificate_findings.CA_EXPIRED,)),
)
# Which of all findings are watched, by their codes, and which of their values say of whom they are. The others come and go
# with a measurement, or are no sudden thing.
WATCHED = {text.code: (kind, names) for kind, names, texts in _OF for text in texts}
