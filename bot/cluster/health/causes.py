"""Fold symptoms into the finding that explains them, so that one cause gives one finding."""

from collections.abc import Iterable
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field, replace

from bot.cluster.health.evidence import ORDER, evidence_of, is_recurring, rank_findings, with_evidence, without_evidence
from bot.cluster.host.repair_advice import START_PREFIX
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts


@dataclass(frozen=True)
class CauseRule:
    """Each of `causes` explains the `symptoms` that concern the same node, or no node in particular."""

    causes: AbstractSet[str]
    symptoms: AbstractSet[str]
    on_any_node: bool = False
    level: Severity | None = None  # that the cause must have
    marker: str = ""  # a value that the cause's text must have


_PMXCFS_DOWN = {"pmxcfs.not-mounted", "pmxcfs.offline", "pmxcfs.unresponsive"}
_DISK_FULL = {"disk.root-full", "disk.inodes-full"}
_NAME = {"join.hostname-unresolved", "join.hostname-loopback"}
_STALE_LRM = {"ha.lrm-stale", "ha.standby-lrm-stale"}
_STALE = {*_STALE_LRM, "service.pvestatd-stale", "service.pvestatd-no-status", "pmxcfs.critical-error"}
_NO_MASTER = {"ha.master-stale", "ha.master-missing"}
_HA_WAITING = {"ha.service-node-offline", "ha.service-fence", "ha.master-offline"}
_LINK_LOG = {"corosync.log-link-down", "corosync.log-no-active-links"}
_LOSS_LOG = {*_LINK_LOG, "corosync.log-token-timeout", "corosync.log-member-lost", "corosync.log-retransmits"}
_EXIT_LOG = {
    "corosync.log-error-exit",
    "corosync.log-parse-error",
    "corosync.log-killed",
    "corosync.log-version-mismatch",
}
_LINK_DOWN = {"link.down", "link.down-everywhere", "link.down-on-node", "link.partitioned"}
_LINK_CUT = {"link.node-isolated", *(f"{code}-no-fallback" for code in _LINK_DOWN)}
_NETWORK = {
    "network.udp-blocked",
    "network.address-missing",
    "network.bridge-without-port",
    "network.nic-down",
    "network.crypto-mismatch",
    "network.source-rejected",
    "network.reload-refused",
}
_STANDALONE = "node.listed-standalone"
_NODE_OUT = {"node.offline", _STANDALONE, "corosync.not-running", "corosync.stopped", "quorum.other-partition"}
_QDEVICE = {"qdevice.disconnected", "qdevice.connection-dropped", "qdevice.daemon-stopped", "qdevice.package-missing"}
_STORAGE_FAILED = {
    "storage.full",
    "storage.thin-metadata-full",
    "storage.thin-pool-failed",
    "storage.zfs-failed",
    "storage.inactive",
}
_DELAY_LOG = {"corosync.log-token-timeout", "corosync.log-retransmits"}
_HA_DAEMONS = {"service.not-running:pve-ha-crm", "service.not-running:pve-ha-lrm"}
_CLOCK_OFF = {"node.clock-ahead", "node.clock-behind"}
_OSD_DOWN = "ceph.warning:OSD_DOWN"
_MON_DOWN = "ceph.warning:MON_DOWN"
_PGS_INACTIVE = "ceph.warning:PG_AVAILABILITY"
_COPIES_MISSING = {"ceph.warning:OSD_HOST_DOWN", "ceph.warning:PG_DEGRADED"}

# Applied in order. A finding that is folded takes its own symptoms along. `CODE:UNIT` matches one systemd unit or Ceph check.
RULES = (
    CauseRule(
        {"node.removed-returned"},
        {
            "guest.runs-twice",
            "node.not-a-member",
            "quorum.other-partition",
            "quorum.split-brain",
            "quorum.nodes-disagree",
            "conf.nodes-differ",
            "corosync.not-running",
            "corosync.stopped",
            "corosync.log-packet-rejected",
            *_EXIT_LOG,
        },
    ),
    CauseRule(
        {"packages.proxmox-removed", "packages.unfinished:proxmox"},
        {"service.not-running", "cert.not-served", "replication.overdue", "pmxcfs.not-mounted", *_STALE},
    ),
    CauseRule({"guest.died:oom", "guest.died-earlier:oom"}, {"node.out-of-memory"}),
    CauseRule({"ha.config-moved"}, {"ha.master-stale", "ha.commands-unprocessed", *_HA_WAITING, "ha.service-recovery"}),
    CauseRule({"corosync.not-running"}, {"corosync.stopped", *_EXIT_LOG, *_QDEVICE}),
    CauseRule(
        {_STANDALONE}, {"network.address-missing", "ssh.pinned-host-key-stale", "replication.failing", *_QDEVICE}
    ),
    CauseRule({"node.offline"}, {"node.unreachable", "qdevice.daemon-unknown", "link.node-isolated"}),
    CauseRule({"node.unreachable", "node.member-unreachable", "pmxcfs.offline"}, {"qdevice.daemon-unknown"}),
    CauseRule(_NODE_OUT, {"quorum.no-margin", *_HA_WAITING, *_STALE, "ha.node-fenced"}),
    CauseRule({"node.offline"}, {"replication.failing"}),
    CauseRule({*_NODE_OUT, "node.powered-off"}, _LOSS_LOG, on_any_node=True),
    CauseRule({"network.bridge-without-port", "network.nic-down"}, {"network.bond-down-with-link"}),
    CauseRule({*_LINK_DOWN, *_LINK_CUT}, {"network.bond-down-with-link"}),
    CauseRule(_NETWORK, {"quorum.other-partition", *_LINK_CUT}, level=Severity.BAD),
    CauseRule(_LINK_CUT, {"quorum.other-partition"}),
    CauseRule({"network.bond-down-with-link"}, {"quorum.other-partition"}),
    CauseRule(
        {"quorum.lost", "quorum.blocked", "quorum.blocked-on-reachable-nodes"},
        {"quorum.waiting-for-all", "qdevice.blocks-quorum", "ha.armed-without-quorum", "node.unreachable", *_LOSS_LOG},
        on_any_node=True,
    ),
    CauseRule({*_NETWORK, *_LINK_DOWN, *_LINK_CUT, "link.one-way", "link.flapping"}, _LINK_LOG, on_any_node=True),
    CauseRule({"link.congested"}, {"link.high-latency"}),
    CauseRule({"link.congested", "link.token-timeouts", "link.retransmitting"}, _DELAY_LOG),
    CauseRule({"link.flapping"}, {"link.flapping", *_LOSS_LOG}),
    CauseRule({"ha.node-fenced"}, {"link.flapping"}),
    CauseRule({"node.unclean-restart"}, {"ha.node-fenced"}),
    CauseRule({"hardware.disk-errors"}, {"hardware.file-system-errors"}, level=Severity.BAD),
    CauseRule({"corosync.log-member-lost"}, _LOSS_LOG),
    CauseRule({"qdevice.odd-node-count"}, {"conf.qdevice-odd-nodes"}, on_any_node=True),
    CauseRule({"quorum.qdevice-vote-missing"}, {"quorum.no-margin"}),
    CauseRule(
        {"qdevice.votes-suspended", "qdevice.votes-not-counted"},
        {"qdevice.daemon-stopped", "quorum.no-margin", "quorum.nodes-disagree"},
    ),
    CauseRule(_QDEVICE, {"quorum.qdevice-vote-missing"}),
    CauseRule({"pmxcfs.not-mounted"}, _NAME),
    CauseRule(_PMXCFS_DOWN, {"conf.shared-copy-missing", "cert.not-served", *_STALE}),
    CauseRule({*_DISK_FULL, "pmxcfs.write-failed"}, {"pmxcfs.read-only", *_STALE}),
    CauseRule(_DISK_FULL, {"pmxcfs.not-mounted", "pmxcfs.write-failed", "pmxcfs.unresponsive"}),
    CauseRule({"pmxcfs.sync-stuck"}, {"pmxcfs.unresponsive", "pmxcfs.read-only", *_STALE, *_NO_MASTER}),
    CauseRule({"node.renamed"}, {*_STALE, "cert.name-missing", "cert.missing", "cert.served-differs"}),
    CauseRule({"service.not-running:watchdog-mux"}, {*_HA_DAEMONS, *_STALE_LRM}),
    CauseRule({"service.not-running:watchdog-mux"}, {f"{code}:watchdog-mux" for code in _NO_MASTER}),
    CauseRule(_NO_MASTER, {"service.not-running:pve-ha-crm", "service.not-running:watchdog-mux"}, on_any_node=True),
    CauseRule({*_NO_MASTER, "ha.idle-master-stopped", "ha.idle-master-offline"}, {"ha.commands-unprocessed"}),
    CauseRule({"service.not-running:pve-ha-lrm"}, _STALE_LRM),
    CauseRule(
        {"service.not-running:pveproxy", "service.hung:pveproxy", "service.suspended:pveproxy"}, {"cert.not-served"}
    ),
    CauseRule(
        {"cert.unusable", "cert.missing"}, {"service.hung:pveproxy", "service.starting:pveproxy", "cert.not-served"}
    ),
    CauseRule(
        {"service.not-running:pvescheduler", "service.suspended:pvescheduler"},
        {"replication.overdue", "replication.stalled"},
    ),
    CauseRule({"storage.zfs-failed"}, {"storage.inactive"}),
    CauseRule({*_STORAGE_FAILED, *_DISK_FULL}, {"guest.io-error"}, level=Severity.BAD),
    CauseRule(_CLOCK_OFF, {"ceph.warning:MON_CLOCK_SKEW"}),
    CauseRule({_OSD_DOWN}, {*_COPIES_MISSING, _MON_DOWN}),
    CauseRule({_OSD_DOWN, _MON_DOWN}, {*_CLOCK_OFF, "node.clock-not-synchronized"}, marker="has_wrong_clock"),
    CauseRule({_MON_DOWN}, {"disk.root-low"}, marker="has_low_root_disk"),
    CauseRule({_MON_DOWN}, {"disk.file-system-low:ceph-mon"}, marker="has_low_file_system"),
    CauseRule({_PGS_INACTIVE}, {_OSD_DOWN, *_COPIES_MISSING}, on_any_node=True, level=Severity.BAD),
    CauseRule({_OSD_DOWN}, {_PGS_INACTIVE}),
    CauseRule({"ceph.warning:OSD_NEARFULL"}, {"ceph.warning:POOL_NEARFULL"}),
    CauseRule({"ceph.warning:OSD_BACKFILLFULL"}, {"ceph.warning:POOL_BACKFILLFULL"}),
)
_REPAIRS = (START_PREFIX, "corosync restore ")
_WRONG_CONF = {*_NODE_OUT, "conf.nodes-differ", "quorum.nodes-disagree"} - {"node.offline", _STANDALONE}
_RESTATEMENTS = {"node.not-a-member", "corosync.stopped", "conf.shared-copy-missing", "corosync.log-error-exit"}
# Too important for the evidence: these extend the first line of the finding, and its fix.
CONSEQUENCES = {
    "quorum.no-margin",
    "quorum.waiting-for-all",
    "ha.armed-without-quorum",
    *_HA_WAITING,
    "ha.master-missing",
    "ha.commands-unprocessed",
    "guest.runs-twice",
    "guest.io-error",
}
_EXTENDS_FIX = {*CONSEQUENCES, "qdevice.blocks-quorum"} - {"ha.commands-unprocessed", "ha.armed-without-quorum"}
# Reported per node, with a message and a fix that also read well for a list of nodes. Their value `only` is the
# optional node argument of a suggested command, and `first` is a required one, which stays a single node.
_SHAREABLE = {
    "service.not-running",
    "pmxcfs.not-mounted",
    "pmxcfs.write-failed",
    "pmxcfs.critical-error",
    "corosync.not-running",
    "ha.standby-lrm-stale",
}


@dataclass(eq=False)
class _Group:
    cause: Finding
    symptoms: list[Finding] = field(default_factory=list)


def group_by_cause(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """Return one finding per cause, ranked by impact."""
    return rank_findings(fold(rank_findings(findings)))


def fold(findings: Iterable[Finding]) -> list[Finding]:
    """Return the findings that no other explains, in their order, each with its symptoms as evidence."""
    groups = [_Group(finding) for finding in findings]
    for rule in RULES:
        causes = [group for group in groups if _is_cause(group.cause, rule)]
        for symptom in [group for group in groups if _matches(group.cause, rule.symptoms)]:
            nodes = set() if rule.on_any_node else _subjects(symptom.cause)
            if _must_lead(symptom.cause):
                continue
            if symptom.cause.code in _QDEVICE and nodes.difference(*(_subjects(group.cause) for group in causes)):
                continue  # it also names a node that none of the causes explains
            owner = next((group for group in causes if not nodes or nodes & _subjects(group.cause)), symptom)
            if owner is not symptom:
                owner.symptoms += [symptom.cause, *symptom.symptoms]
                groups.remove(symptom)
                causes = [group for group in causes if group is not symptom]
    groups = _join_nodes(_join_repairs(groups))
    return [_merge(group.cause, group.symptoms) if group.symptoms else group.cause for group in groups]


def _is_cause(finding: Finding, rule: CauseRule) -> bool:
    if rule.marker and rule.marker not in without_evidence(finding.text).values:
        return False
    return _matches(finding, rule.causes) and rule.level in {None, finding.level}


def _join_repairs(groups: list[_Group]) -> list[_Group]:
    """Fold the findings that the same repair ends into the first of them."""
    owners: dict[object, _Group] = {}
    for group in groups:
        owner = owners.setdefault(_repair_key(group.cause) or group, group)
        if owner is not group:
            owner.symptoms += [group.cause, *group.symptoms]
    return [*owners.values()]


def _repair_key(finding: Finding) -> str:
    """Return what identifies the finding's repair, or "" if other findings cannot share it."""
    if finding.code not in _WRONG_CONF:
        return finding.command if finding.command.startswith(_REPAIRS) else ""
    if finding.fix and finding.fix.values.get("is_manual_repair"):
        return finding.fix.render("en")
    return finding.command


def _join_nodes(groups: list[_Group]) -> list[_Group]:
    """Combine the findings that differ only in their node, such as the same error in the log of each."""
    alike: dict[object, list[_Group]] = {}
    for group in groups:
        alike.setdefault(_fault(group.cause) or group, []).append(group)
    return [_join(same) for same in alike.values()]


def _fault(finding: Finding) -> tuple[object, ...] | None:
    """Return what identifies a fault apart from its node and time, or None if the finding must stay by itself."""
    keeps_command = finding.command and (finding.code != "service.not-running" or finding.command.startswith(_REPAIRS))
    if finding.code not in _SHAREABLE or keeps_command or len(finding.subject.nodes) != 1:
        return None
    texts = (without_evidence(finding.text), *evidence_of(finding.text), *filter(None, [finding.fix]))
    return (
        finding.code,
        finding.level,
        *(_rebind(text, node="", only="", first="", target="", at="", age="").render("en") for text in texts),
    )


def _join(groups: list[_Group]) -> _Group:
    cause, symptoms = groups[0].cause, [symptom for group in groups for symptom in group.symptoms]
    if len(groups) > 1:
        nodes = tuple(sorted({node for group in groups for node in group.cause.subject.nodes}))
        text, fix = (
            _rebind(each, node=", ".join(nodes), only="", target="NODE") if each else None
            for each in (cause.text, cause.fix)
        )
        cause = replace(
            cause, text=text or cause.text, fix=fix, command="", subject=replace(cause.subject, nodes=nodes)
        )
    return _Group(cause, [group.cause for group in _join_nodes([_Group(symptom) for symptom in symptoms])])


def _rebind(text: Text, **values: str) -> Text:
    """Replace these values wherever `text` or a text within it has them."""
    nested = {key: _rebind(value, **values) for key, value in text.values.items() if isinstance(value, Text)}
    return text.format(**nested | {key: value for key, value in values.items() if key in text.values})


def _matches(finding: Finding, codes: AbstractSet[str]) -> bool:
    values = without_evidence(finding.text).values
    return finding.code in codes or f"{finding.code}:{values.get('unit') or values.get('check')}" in codes


def _must_lead(finding: Finding) -> bool:
    """Return whether it states what a BMC reports, or a new host key. Neither may be left to the evidence."""
    return not {"bmc", "has_new_host_key"}.isdisjoint(without_evidence(finding.text).values)


def _subjects(finding: Finding) -> set[str]:
    """Return the nodes at fault. The nodes that logged a corosync message may only be its witnesses."""
    hosts = without_evidence(finding.text).values.get("hosts")
    if finding.has(FindingTrait.ABOUT_CEPH) and isinstance(hosts, tuple):
        return set(hosts)
    return set() if finding.has(FindingTrait.FROM_COROSYNC_LOG) else set(finding.subject.nodes)


def _merged_subject(cause: Finding, symptoms: list[Finding]) -> Subject:
    """Widen the cause's subject by the same fault elsewhere, and by the guests that suffer from it."""
    alike = [finding.subject for finding in (cause, *symptoms) if finding.code == cause.code]
    return replace(
        cause.subject,
        nodes=tuple(dict.fromkeys(node for subject in alike for node in subject.nodes)),
        guests=tuple(sorted({vmid for finding in (cause, *symptoms) for vmid in finding.subject.guests})),
        link=cause.subject.link if len({subject.link for subject in alike}) == 1 else None,
    )


def _merge(cause: Finding, symptoms: list[Finding]) -> Finding:
    codes = tuple(dict.fromkeys(symptom.code for symptom in symptoms))
    # The advice to wait for fencing or for a master does not apply while the manager is stuck.
    prominent = CONSEQUENCES - _HA_WAITING if cause.code == "ha.config-moved" else CONSEQUENCES
    # A restart explains only the last of several fences. Beside a present outage, they remain evidence.
    series = [*filter(is_recurring, symptoms)] if cause.code == "node.unclean-restart" else []
    consequences = [symptom for symptom in symptoms if symptom.code in prominent or symptom in series]
    is_restated = cause.code == "node.offline" and "ha.service-node-offline" in codes and not _must_lead(cause)
    summary = join_texts(
        (without_evidence(finding.text) for finding in (consequences if is_restated else [cause, *consequences])), ". "
    )
    if units := _other_units(cause, symptoms):
        summary = join_texts((summary, _ALSO_DOWN.format(units=", ".join(units))), ". ")
    summary = summary.format(**{**without_evidence(cause.text).values, **summary.values}, symptoms=codes).with_code(
        cause.code
    )
    # "Stop no node" would contradict the network fixes that restart corosync.
    advising = _EXTENDS_FIX - (CONSEQUENCES - prominent) - ({"quorum.no-margin"} if cause.code in _NETWORK else set())
    advice = [finding for finding in symptoms if finding.code in advising]
    fixes = _unique(finding.fix for finding in (cause, *advice) if finding.fix)
    if series and not (cause.fix and any(cause.fix.suggestions())):
        fixes.append(_FIND_COMMON_CAUSE)  # the node's own journal often lacks the watchdog's last line
    evidence = [*evidence_of(cause.text)]
    restated = prominent | _RESTATEMENTS
    if "has_new_host_key" in summary.values:  # its fix quotes the SSH error
        restated.add("node.unreachable")
    for symptom in symptoms:
        if symptom.code not in restated and symptom not in series:
            evidence.append(_as_symptom(symptom))
        if symptom.code not in _LOSS_LOG | _EXIT_LOG:
            evidence += evidence_of(symptom.text)
    level = min((finding.level for finding in (cause, *symptoms)), key=ORDER.index)
    merged = replace(
        cause,
        level=level,
        text=summary,
        fix=join_texts(fixes, ". ") if fixes else None,
        subject=_merged_subject(cause, symptoms),
    )
    return with_evidence(merged, *_unique(evidence))


def _as_symptom(finding: Finding) -> Text:
    """Return its line of evidence. A text that states its cause has the part without it as the value `as_symptom`."""
    text = without_evidence(finding.text)
    short = text.values.get("as_symptom")
    return short if isinstance(short, Text) else text


def _other_units(cause: Finding, symptoms: list[Finding]) -> list[str]:
    """Return the further units that the cause's button starts. A brief report leaves out the evidence."""
    if not cause.command.startswith(START_PREFIX) or "unit" not in without_evidence(cause.text).values:
        return []
    alike = [without_evidence(finding.text) for finding in (cause, *symptoms) if finding.command == cause.command]
    return list(dict.fromkeys(str(text.values["unit"]) for text in alike if "unit" in text.values))[1:]


def _unique(texts: Iterable[Text]) -> list[Text]:
    return [*{text.render("en"): text for text in texts}.values()]


_FIND_COMMON_CAUSE = Text("Find the cause: {suggestion}").suggest("corosync log")
_ALSO_DOWN = Text("Also not running: {units}")
