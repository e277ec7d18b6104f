"""The cluster state combined from all nodes, and checks for disagreements between them."""

from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from bot.cluster.conf.files import LocalConf
from bot.cluster.conf.model import CorosyncConf, newest_conf
from bot.cluster.fitness import Fitness
from bot.cluster.host.repair_advice import FIND_PMXCFS_REPAIR, RESTART_IF_READ_ONLY
from bot.cluster.measures import ForcedQuorum, OpenMeasures
from bot.cluster.node_verdict import OVER_API, NodeVerdict
from bot.cluster.pve.api_status import ApiStatus
from bot.cluster.pve.members import Members
from bot.cluster.quorum.forced import could_be_quorate, holds_majority, is_lowered
from bot.cluster.quorum.quorumtool import QdeviceVotes, Quorum, QuorumView
from bot.cluster.quorum.reinstalled import describe_new_host_key, describe_standalone
from bot.cluster.work import Work
from bot.core.action import Finding, ParseError, PerNode, Severity, Subject
from bot.core.bmc import BmcState
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.silence import is_reader_error
from bot.core.wording.enrollment import ENROLL_MEMBER, init_command


@dataclass(frozen=True)
class ClusterViews:
    """Each node's quorum status, pmxcfs member list and corosync.conf, as `Membership.build_views` combines them.

    Attributes:
        bmc: What the BMCs report, as far as `bmc_reads` were made.
        other_reads: Further SSH reads. They show that a node runs even if corosync and /etc/pve hang there.
        local: The copies of corosync.conf outside /etc/pve.
    """

    quorum: PerNode[Quorum]
    members: PerNode[Members]
    conf: PerNode[CorosyncConf]
    measures: OpenMeasures
    fitness: Fitness
    work: Work
    bmc: PerNode[BmcState]
    api: PerNode[ApiStatus]
    other_reads: tuple[PerNode[Any], ...]
    local: PerNode[LocalConf]

    def verdict(self, node: NodeName) -> NodeVerdict:
        """Return the node's state, with its evidence."""
        verdict = self._collect_evidence(node)
        is_unobserved = self.best is None and not verdict.has_output and not verdict.is_off
        return replace(verdict, may_be_quorate=is_unobserved or node in self.possible_majority)

    def _collect_evidence(self, node: NodeName) -> NodeVerdict:
        reads: tuple[PerNode[Any], ...] = (self.quorum, self.members, self.conf, *self.other_reads)
        return NodeVerdict(
            node=node,
            is_member=self.best is not None and self.ids.get(node) in self.best.member_ids,
            has_output=any(node in read.by_node for read in reads),
            ssh_error=self.quorum.errors.get(node),
            other_signs=(OVER_API,) if node in self.api.by_node else (),
            bmc=self.bmc.by_node.get(node),
            bmc_error=self.bmc.errors.get(node),
            fault=self.fitness.step_fault(node),
            is_listed_standalone=self._is_listed_standalone(node),
            lacks_quorum=self._lacks_quorum(node),
        )

    def _lacks_quorum(self, node: NodeName) -> bool:
        """Its own corosync.conf shows that /etc/pve works there, and that it has not become a standalone host."""
        quorum = self.quorum.by_node.get(node)
        if quorum is None or (quorum.view and quorum.view.quorate):
            return False
        conf = self.conf.by_node.get(node)
        return conf is not None and conf.name == self.name and node in self.ids

    def _is_listed_standalone(self, node: NodeName) -> bool:
        members = self.members.by_node.get(node)
        if members is None or members.cluster or members.me != node or node not in self.ids:
            return False
        # If a member has its ID, config.toml points to another machine.
        if self.best is None or node in self.by_node or self.ids[node] in self.best.member_ids:
            return False
        # pmxcfs in local mode reports no cluster either, but keeps corosync.conf.
        local = self.local.by_node.get(node)
        if local is None or local.text is not None:
            return False
        error = self.conf.errors.get(node)
        ssh_errors = (FindingTrait.SSH_SILENCE, FindingTrait.SSH_ANSWERED, FindingTrait.SSH_INCONCLUSIVE)
        return error is not None and not has_trait(error.code, *ssh_errors)

    def explain_reinstalled(self, node: NodeName, guests: Collection[int] | None = None) -> Finding | None:
        """Report a missing node that is standalone or has a new host key. `guests` are those listed on it, if known."""
        verdict = self.verdict(node)
        if self.best is None or verdict.is_member or node not in self.ids:
            return None
        if verdict.is_listed_standalone:
            return describe_standalone(node, self.lowest_node, guests, quorate=self.best.quorate)
        if not (verdict.has_new_host_key and verdict.ssh_error):
            return None
        code = "node.unreachable" if node in self.unknown_nodes else "node.offline"
        return describe_new_host_key(node, verdict.ssh_error, code)

    def bmc_reads(self, what: tuple[str, ...] = BmcState.POWER) -> dict[NodeName, tuple[str, ...]]:
        """Return the follow-up reads for `bmc`: one for each node that is not seen to run."""
        return {node: what for node in sorted(self.quorum.errors) if not self.verdict(node).is_running}

    @cached_property
    def possible_majority(self) -> tuple[NodeName, ...]:
        """The nodes that the bot cannot see, if together they could have quorum, by their votes or because it was forced."""
        if self.best is None or self.file is None:
            return self.unknown_nodes
        unseen = tuple(filter(self._is_unobserved, self.missing())) if self.best in self.forced else self.unknown_nodes
        # These options of votequorum(5) grant quorum without a majority.
        needs_majority = {"2Node", "LastManStanding", "AutoTieBreaker"}.isdisjoint(self.best.flags)
        if unseen and (not needs_majority or could_be_quorate(unseen, self.best, self.file)):
            return unseen
        return tuple(self.unseen_forced)

    @cached_property
    def unseen_forced(self) -> dict[NodeName, ForcedQuorum]:
        """The members of a forced quorum that the bot has lost sight of, if they may still have the votes for it."""
        if self.file is None or not self.measures.forced:
            return {}
        seen_ids = {id_ for view in self.by_node.values() for id_ in view.member_ids}
        unseen = [node for node, id_ in self.ids.items() if id_ not in seen_ids and self._is_unobserved(node)]
        votes = sum(self.file.nodes[node].votes for node in unseen)
        votes += self.file.device.votes if self.file.device else 0
        members = {}
        for forced in self.measures.forced:
            if votes >= forced.needed:
                members.update({node: forced for node in unseen if self.ids[node] in forced.member_ids})
        return members

    @cached_property
    def forced(self) -> list[QuorumView]:
        """The views that are quorate without a real majority, so that a second quorum is possible."""
        return [view for view in self.lowered if self.file and not holds_majority(view, self.file)]

    @cached_property
    def lowered(self) -> list[QuorumView]:
        """The views that are quorate with lowered expected votes."""
        return [view for view in self.by_node.values() if self.file and view.quorate and is_lowered(view, self.file)]

    @cached_property
    def by_node(self) -> dict[NodeName, QuorumView]:
        """The view of each node whose corosync runs."""
        views = {node: quorum.view for node, quorum in self.quorum.by_node.items() if quorum.view}
        if node_id := self._find_qnetd_node_id():
            return {node: replace(view, qnetd_node_id=node_id) for node, view in views.items()}
        return views

    def _find_qnetd_node_id(self) -> int | None:
        if self.file is None or self.file.device is None:
            return None
        host = self.file.device.host
        for name, node in self.file.nodes.items():
            listed = [members.nodes[name].address for members in self.members.by_node.values() if name in members.nodes]
            if host and (host in (*node.addresses.values(), *listed) or host.partition(".")[0] == name):
                return node.id
        return None

    @cached_property
    def best(self) -> QuorumView | None:
        """The view of the main partition: the quorate one, or else the one with the most votes."""
        return max(self.by_node.values(), key=lambda v: (v.quorate, v.total, len(v.members)), default=None)

    @cached_property
    def ring(self) -> dict[NodeName, QuorumView]:
        """The views of the responding nodes in the main partition; empty if no node has a view."""
        best = self.best
        if best is None:
            return {}
        removed = self.removed_nodes  # a replacement node may have been given the ID of one
        return {n: view for n, view in self.by_node.items() if view.node_id in best.member_ids and n not in removed}

    @cached_property
    def removed_nodes(self) -> tuple[NodeName, ...]:
        """The responding nodes that the newest corosync.conf no longer lists, but that still have one of this cluster."""
        file, lists = self.file, self.members.by_node
        unlisted = tuple(
            node
            for node, conf in self.conf.by_node.items()
            if file and node not in file.nodes and conf.name == file.name and conf.nodes.keys() & file.nodes.keys()
            if node in lists and lists[node].me == node  # else config.toml has a member under a wrong name
        )
        if not (file and unlisted and (best := self.best)):
            return ()
        # A node that was cut off may have removed the others from its own copy. Only the main partition's file counts.
        main = {node for node, view in self.by_node.items() if view.member_ids == best.member_ids}
        is_current = any(conf.version == file.version for node, conf in self.conf.by_node.items() if node in main)
        return tuple(node for node in unlisted if node not in main) if is_current else ()

    @property
    def lowest_node(self) -> NodeName:
        """The node in `ring` with the lowest ID, preferably one that can run a step. An empty ring raises `ValueError`."""
        ring = self.ring
        return min(ring, key=lambda node: (self.fitness.step_fault(node) is not None, ring[node].node_id))

    @cached_property
    def file(self) -> CorosyncConf | None:
        """The newest corosync.conf that was seen. If no quorate node can read /etc/pve, their local copies decide."""
        quorate = [node for node, quorum in self.quorum.by_node.items() if quorum.view and quorum.view.quorate]
        if self.conf.by_node.keys().isdisjoint(quorate):
            return self._newest_local_conf(quorate) or newest_conf(self.conf)
        return newest_conf(self.conf)

    def _newest_local_conf(self, nodes: Collection[NodeName]) -> CorosyncConf | None:
        confs = {}
        for node, file in self.local.by_node.items():
            if node in nodes and file.text:
                with suppress(ParseError):
                    confs[node] = CorosyncConf.from_text(file.text)
        return newest_conf(PerNode(confs, {}))

    def with_configured_qdevice(self, view: QuorumView) -> QuorumView:
        """Add the configured QDevice to `view`.

        Corosync expects its votes even if no daemon runs and quorumtool shows no row for it.
        """
        device = self.file.device if self.file else None
        return replace(view, qdevice=QdeviceVotes(0, device.votes)) if device and not view.qdevice else view

    @property
    def name(self) -> str:
        named = [m.cluster for m in self.members.by_node.values() if m.cluster]
        return self.file.name if self.file else next(iter(named), "")

    @property
    def standalone(self) -> bool:
        """Whether the nodes that answered belong to no cluster at all."""
        lists = self.members.by_node.values()
        return bool(lists) and not self.by_node and not self.file and all(m.mounted and not m.cluster for m in lists)

    def is_unjoined(self, node: NodeName) -> bool:
        """Whether `node` is a standalone host that the cluster does not list."""
        members = self.members.by_node.get(node)
        is_clustered = node in self.ids or node in self.by_node or node in self.conf.by_node
        return members is not None and members.mounted and not members.cluster and not is_clustered

    @property
    def is_unreachable(self) -> bool:
        return not (self.quorum.by_node or self.members.by_node or self.conf.by_node)

    @cached_property
    def ids(self) -> dict[NodeName, int]:
        """The ID of every cluster node, including offline ones."""
        if self.file:
            return {name: node.id for name, node in self.file.nodes.items()}
        listed = (m.nodes for m in self.members.by_node.values())
        return {name: node.id for nodes in listed for name, node in nodes.items()}

    def names_of(self, node_ids: Collection[int]) -> list[NodeName]:
        return [node for node, id_ in self.ids.items() if id_ in node_ids]

    def online(self, node: NodeName) -> bool | None:
        """Return whether `node` is in the main partition; None if neither it nor a quorate node responded."""
        if self.best is None or node in self.unknown_nodes:
            return None
        return self.ids.get(node) in self.best.member_ids

    def enrollment_fix(self, node: NodeName) -> Text:
        """Advise on a member that is missing from the config. If it is offline, `init` finds it through another."""
        entries = (each for members in self.members.by_node.values() for each in members.nodes.items())
        online = {name: entry.address for name, entry in entries if entry.online and entry.address}
        address = online.get(node) or next(iter(online.values()), "")
        return ENROLL_MEMBER.format(node=node, command=init_command(address))

    @cached_property
    def unknown_nodes(self) -> tuple[NodeName, ...]:
        """The unreachable nodes that may have quorum, given that no responding node has it."""
        best = self.best
        if best is None or best.quorate:
            return ()
        nodes = {name: id_ for name, id_ in self.ids.items() if id_ not in best.member_ids}
        return tuple(name for name in nodes or ({} if self.ids else self.quorum.errors) if self._is_unobserved(name))

    @property
    def is_quorum_unknown(self) -> bool:
        """Whether a report must leave open that the silent nodes have quorum. Without a BMC's reading, it always must."""
        return bool(self.unknown_nodes) and (bool(self.possible_majority) or not self.bmc.by_node)

    @property
    def known_nodes(self) -> tuple[NodeName, ...]:
        """The nodes that reported a quorum status, and the other members of the main partition."""
        return tuple(dict.fromkeys([*self.by_node, *(node for node in self.ids if self.online(node))]))

    def qdevice_flags(self, node: NodeName) -> str | None:
        """Return the QDevice flags of `node`, preferably from its own view; None if it is in no ring."""
        view = self.by_node.get(node) or self.best
        return next((m.cell for m in view.members if m.id == self.ids.get(node)), None) if view else None

    def _is_unobserved(self, node: NodeName) -> bool:
        return node not in self.quorum.by_node and not self._collect_evidence(node).is_off

    def offline_nodes(self) -> tuple[NodeName, ...]:
        return tuple(node for node in self.ids if self.online(node) is False)

    def missing(self) -> tuple[NodeName, ...]:
        """Return the nodes that are offline or in an unknown state."""
        return tuple(node for node in self.ids if not self.online(node))


def check_views(views: ClusterViews) -> tuple[Finding, ...]:
    """Return the reachability, membership and consistency findings, worst first."""
    findings = [
        *_check_unreachable(views),
        *_check_stopped(views),
        *_check_partitions(views),
        *_check_pmxcfs(views),
        *_check_agreement(views),
    ]
    findings += _check_inventory(views)
    return tuple(sorted(findings, key=lambda finding: _ORDER.index(finding.level)))


def errors_by_node(*asked: PerNode[Any]) -> dict[NodeName, tuple[Text, ...]]:
    """Return the distinct read errors of each node."""
    errors: dict[NodeName, dict[str, Text]] = {}
    for each in asked:
        for node, reason in each.errors.items():
            errors.setdefault(node, {})[reason.render("en")] = reason
    return {node: tuple(reasons.values()) for node, reasons in errors.items()}


def _check_unreachable(views: ClusterViews) -> list[Finding]:
    # A missing corosync.conf is expected on a standalone host or without pmxcfs.
    explained = {n for n, m in views.members.by_node.items() if not m.mounted or not m.cluster}
    # A reader that refuses this read has responded, and is reported on its own.
    explained |= {node for node, reason in views.conf.errors.items() if is_reader_error(reason)}
    conf = PerNode(views.conf.by_node, {n: reason for n, reason in views.conf.errors.items() if n not in explained})
    outages = pmxcfs_outages(views)
    return [
        _unreachable_finding(views, node, reason)
        for node, reasons in errors_by_node(views.quorum, views.members, conf).items()
        for reason in reasons
        if node not in outages
    ]


def pmxcfs_outages(views: ClusterViews) -> dict[NodeName, Finding]:
    """Find the nodes where pmxcfs is stopped or hangs, including those that reject the bot's login as a result."""
    lists = views.members.by_node
    outages = {
        node: Finding(
            Severity.BAD, NO_PMXCFS.format(node=node), START_PMXCFS.format(node=node), subject=Subject((node,))
        )
        for node, members in lists.items()
        if not members.mounted
    }
    peers = [lists[peer] for peer in views.ring if peer in lists and _is_connected(peer, lists[peer])]
    for node, why in views.members.errors.items():
        # `online` follows the process group of pmxcfs, not corosync's membership (pve-cluster 9.1.6, status.c).
        online = [peer.nodes[node].online for peer in peers if node in peer.nodes]
        if why.code == "ssh.command-timeout" and node in views.quorum.by_node:
            outages[node] = Finding(
                Severity.BAD, PMXCFS_HANGS.format(node=node), RESTART_PMXCFS.format(node=node), subject=Subject((node,))
            )
        elif views.online(node) and online and not any(online):
            reason = KEYS_GONE if why.code == "ssh.login-refused" and why.values.get("user") == "root" else why
            outages[node] = Finding(
                Severity.BAD,
                PMXCFS_OFFLINE.format(node=node, why=reason),
                (_CONSOLE_THEN_COPY if reason is KEYS_GONE else USE_CONSOLE).format(node=node),
                subject=Subject((node,)),
            )
    return outages


def _is_connected(node: NodeName, members: Members) -> bool:
    return members.quorate and node in members.nodes and members.nodes[node].online


def _unreachable_finding(views: ClusterViews, node: NodeName, reason: Text) -> Finding:
    """Report a failed read, noting if the node's state is known only from its peers."""
    is_member = views.online(node)
    if is_member is None and views.verdict(node).has_new_host_key and (cause := views.explain_reinstalled(node)):
        return cause  # no finding calls this node offline
    known_from_peers = is_member is not None and node not in views.quorum.by_node
    text = MEMBER_UNREACHABLE if is_member and known_from_peers else UNREACHABLE
    return Finding(
        Severity.NOTE if _is_idle_spare(views, node) else Severity.WARNING,
        text.format(node=node, why=reason),
        REPORTED_BY_PEERS if known_from_peers and not _is_idle_spare(views, node) else None,
        subject=Subject((node,)),
    )


def _check_stopped(views: ClusterViews) -> list[Finding]:
    if views.standalone:
        return []
    off = [node for node, quorum in views.quorum.by_node.items() if quorum.view is None and not views.is_unjoined(node)]
    return [
        views.explain_reinstalled(node)
        or Finding(
            Severity.BAD, COROSYNC_STOPPED.format(node=node), READ_LOG.format(node=node), subject=Subject((node,))
        )
        for node in off
    ]


def _check_partitions(views: ClusterViews) -> list[Finding]:
    best = views.best
    if best is None:
        return []
    apart = {node: view for node, view in views.by_node.items() if view.node_id not in best.member_ids}
    sides = [
        Finding(Severity.BAD, OTHER_PARTITION.format(node=node), CHECK_LINKS, subject=Subject((node,)))
        for node in apart
    ]
    if best.quorate and any(view.quorate for view in apart.values()):
        sides.insert(0, Finding(Severity.BAD, SPLIT_BRAIN, STOP_GUESTS))
    return sides


def _check_pmxcfs(views: ClusterViews) -> list[Finding]:
    lists = views.members.by_node
    read_only = [
        n for n, v in views.by_node.items() if v.quorate and n in lists and lists[n].mounted and not lists[n].quorate
    ]
    return [
        *pmxcfs_outages(views).values(),
        *(
            Finding(
                Severity.WARNING,
                READ_ONLY.format(node=node),
                WAIT_FOR_PMXCFS.format(node=node),
                subject=Subject((node,)),
            )
            for node in read_only
        ),
    ]


def _check_agreement(views: ClusterViews) -> list[Finding]:
    best = views.best
    ring = {n: v for n, v in views.by_node.items() if best and v.node_id in best.member_ids}
    # The totals then differ for a reason that `check_qdevice_vote` names.
    lacks_qdevice_vote = best is not None and any(member.lacks_qdevice_vote for member in best.members)
    compared: list[tuple[Text, Mapping[NodeName, object], Text]] = [
        (EXPECTED, {n: v.expected for n, v in ring.items()}, ASK_AGAIN),
        (VOTES, {} if lacks_qdevice_vote else {n: v.total for n, v in ring.items()}, ASK_AGAIN),
        (MEMBERS, {n: ",".join(map(str, sorted(v.member_ids))) for n, v in ring.items()}, ASK_AGAIN),
        (VERSION, {n: conf.version for n, conf in views.conf.by_node.items()}, OLD_VERSION),
    ]
    findings = [
        Finding(Severity.WARNING, DISAGREE.format(what=what, views=format_by_value(values)), fix)
        for what, values, fix in compared
        if len(set(values.values())) > 1
    ]
    without_quorum = [node for node, view in ring.items() if not view.quorate]
    if 0 < len(without_quorum) < len(ring):
        text = _SOME_LACK_QUORUM.format(nodes=", ".join(without_quorum), n=len(without_quorum))
        findings.insert(0, Finding(Severity.WARNING, text, None if lacks_qdevice_vote else ASK_AGAIN))
    return findings


def format_by_value(said: Mapping[NodeName, object]) -> str:
    """Format values as `pve01, pve02: 3 · pve03: 2`, most common first."""
    by_value: dict[str, list[str]] = {}
    for node, value in said.items():
        by_value.setdefault(str(value), []).append(node)
    groups = sorted(by_value.items(), key=lambda group: -len(group[1]))
    return " · ".join(f"{', '.join(nodes)}: {value}" for value, nodes in groups)


def _is_idle_spare(views: ClusterViews, node: NodeName) -> bool:
    """Return whether a host outside the cluster shows no sign of running, as is expected after `remove`."""
    if not views.ids or node in views.ids:
        return False
    verdict = views.verdict(node)
    return verdict.is_silent and not verdict.is_on_but_silent


def _check_inventory(views: ClusterViews) -> list[Finding]:
    if not views.ids:
        return []
    asked = {*views.quorum.by_node, *views.quorum.errors}
    unknown = [node for node in views.ids if node not in asked]
    foreign = [node for node in sorted(asked) if node not in views.ids and not views.is_unjoined(node)]
    unjoined = filter(views.is_unjoined, sorted(asked))
    return [
        *(
            Finding(
                Severity.NOTE,
                UNJOINED.format(node=node, cluster=views.name),
                JOIN.format(node=node),
                subject=Subject((node,)),
            )
            for node in unjoined
        ),
        *(
            Finding(
                Severity.NOTE, NOT_CONFIGURED.format(node=node), views.enrollment_fix(node), subject=Subject((node,))
            )
            for node in unknown
        ),
        *(
            Finding(
                Severity.NOTE if _is_idle_spare(views, node) else Severity.WARNING,
                NOT_IN_CLUSTER.format(node=node, cluster=views.name),
                UNCONFIGURE,
                subject=Subject((node,)),
            )
            for node in foreign
        ),
    ]


_ORDER = (Severity.BAD, Severity.WARNING, Severity.UNKNOWN, Severity.NOTE, Severity.GOOD)
UNREACHABLE = Text(
    "{node} does not respond: {why}",
    code="node.unreachable",
    traits=FindingTrait.NODE_ABSENT
    | FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.NODE_SILENT
    | FindingTrait.RESTATES_ABSENCE
    | FindingTrait.NOT_CHECKED,
)
MEMBER_UNREACHABLE = Text(
    "{node} is online but does not respond to the bot: {why}",
    code="node.member-unreachable",
    traits=FindingTrait.NODE_ABSENT
    | FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.NOT_CHECKED
    | FindingTrait.IMPACT_REDUNDANCY,
)
REPORTED_BY_PEERS = Text("Its state is shown as reported by the other nodes")
COROSYNC_STOPPED = Text(
    "{node} responds, but corosync is not running",
    code="corosync.stopped",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.CAUSED_BY_SHUTDOWN
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_PART_OF_NODE,
)
READ_LOG = Text("See why: {suggestion}").suggest("corosync log {node}")
OTHER_PARTITION = Text(
    "{node} runs corosync in another partition: the two sides do not see each other",
    code="quorum.other-partition",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_PART_OF_NODE,
)
CHECK_LINKS = Text("See the links: {suggestion}").suggest("links status")
SPLIT_BRAIN = Text(
    "Two partitions are quorate at once: guests may run twice on the same disks",
    code="quorum.split-brain",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.DATA_RISK
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_WHOLE_CLUSTER,
)
STOP_GUESTS = Text("Choose one side, stop the guests on the other, then power it off")
NO_PMXCFS = Text(
    "The cluster file system (pmxcfs) is not running on {node}: /etc/pve is not mounted",
    code="pmxcfs.not-mounted",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.CAUSED_BY_SHUTDOWN
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_PART_OF_NODE,
)
NODES_UNKNOWN = Text(
    "The cluster's nodes are unknown: no responding member can read /etc/pve",
    code="node.list-unknown",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.NOT_CHECKED,
)
START_PMXCFS = FIND_PMXCFS_REPAIR
READ_ONLY = Text(
    "/etc/pve is read-only on {node}, although corosync is quorate",
    code="pmxcfs.read-only",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.CAUSED_BY_SHUTDOWN
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_PART_OF_NODE,
)
WAIT_FOR_PMXCFS = RESTART_IF_READ_ONLY
DISAGREE = Text(
    "The nodes do not agree on {what}: {views}",
    code="quorum.nodes-disagree",
    traits=FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.DATA_RISK
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_REDUNDANCY,
)
_SOME_LACK_QUORUM = Text("{nodes} {n:has|have} no quorum, unlike the other members").with_code(DISAGREE.code)
QUORATE = Text("whether there is quorum")
EXPECTED = Text("the expected votes")
VOTES = Text("the votes present")
MEMBERS = Text("the membership (node IDs)")
VERSION = Text("the version of corosync.conf")
ASK_AGAIN = Text("Try again in a few seconds. If it persists: {suggestion}").suggest("links status")
OLD_VERSION = Text("Do not restart corosync on a node until its corosync.conf is up to date")
NOT_CONFIGURED = Text(
    "{node} belongs to the cluster, but is missing from the bot's config",
    code="node.not-configured",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
NOT_IN_CLUSTER = Text(
    "{node} is configured here, but is not a node of {cluster}",
    code="node.not-a-member",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
UNCONFIGURE = Text("This is expected for a spare host that is off. Otherwise, check the name in config.toml")
UNJOINED = Text(
    "{node} is a standalone host and has not joined {cluster}",
    code="node.standalone",
    traits=FindingTrait.ABOUT_MEMBERSHIP,
)
JOIN = Text("Add it with `join`. To check the prerequisites: {suggestion}").suggest("diagnose join {node}")
PMXCFS_HANGS = Text(
    "The cluster file system (pmxcfs) hangs on {node}: reads of /etc/pve time out while other commands work",
    code="pmxcfs.unresponsive",
    traits=FindingTrait.ABOUT_MEMBERSHIP | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_PART_OF_NODE,
)
RESTART_PMXCFS = FIND_PMXCFS_REPAIR
PMXCFS_OFFLINE = Text(
    "The cluster file system (pmxcfs) is down on {node}: the node is a corosync member, but offline in the other "
    "nodes' /etc/pve/.members. {why}",
    code="pmxcfs.offline",
    traits=FindingTrait.NODE_ABSENT
    | FindingTrait.ABOUT_MEMBERSHIP
    | FindingTrait.CAUSED_BY_SHUTDOWN
    | FindingTrait.OUTAGE_IF_PROBLEM
    | FindingTrait.IMPACT_PART_OF_NODE,
)
KEYS_GONE = Text("SSH logins fail because root's keys are stored in /etc/pve")
_CONSOLE_THEN_COPY = Text(
    "At the console of {node}: systemctl status pve-cluster, then systemctl restart pve-cluster. So that the bot can "
    "repair this next time, then run on its host: `sudo pve-cluster-bot init --key-copy`"
).format(is_out_of_reach=True)
USE_CONSOLE = Text("At the console of {node}: systemctl status pve-cluster, then systemctl restart pve-cluster").format(
    is_out_of_reach=True
)
