"""Decide which health issues a running change is expected to cause. No I/O."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import zip_longest

from bot.actions import links
from bot.approvals.request import NEVER_RAN, Request
from bot.cluster.ha import checks as ha_checks
from bot.cluster.health.ceph.status import CEPH
from bot.cluster.health.corosync.membership import MARGIN, QUORUM, WAITING_GUESTS
from bot.cluster.health.declaration import OFF
from bot.cluster.health.node_health import PMXCFS_ERROR
from bot.cluster.operations.reboot import phases
from bot.commands.syntax.parser import parse
from bot.core.action import Step
from bot.core.bmc import powered_on
from bot.core.legacy.sentences import REBOOT_PHASE, RECOVERY_PHASE
from bot.core.plan import Plan
from bot.core.step_intents import AwaitCephDaemons
from bot.core.units import SECOND_US
from bot.services.monitoring.snapshot import HealthIssue, HealthSnapshot

SETTLE_S = 60  # pmxcfs, pvestatd and HA catch up after the step that disturbed them
MEMBERSHIP_KINDS = frozenset({OFF, "files", "metrics", "ha-lrm", "link", "cut", WAITING_GUESTS})
RESTART_KINDS = frozenset({"unheard", "shutdown", "daemons", "hung", "storage", "packages"})


def active_steps(request: Request, snapshot: HealthSnapshot) -> Iterator[StepEffects]:
    """Yield the steps whose effects a snapshot may show: each from its start until shortly after the next starts."""
    since_us = snapshot.at_us - SETTLE_S * SECOND_US
    for run, following in zip_longest(request.steps, request.steps[1:]):
        until_us = following.started_us if following else None
        if run.progress not in NEVER_RAN and (until_us is None or until_us >= since_us):
            yield StepEffects(request.plan, run.number, snapshot)


def _awaits_qdevice(node: str, issue: HealthIssue) -> bool:
    """Match the time between a node's joining and the connection of its corosync-qdevice."""
    return issue.kind == "qdevice" and issue.subject is not None and issue.subject.nodes == (node,)


def _count_osds_only_on(nodes: tuple[str, ...], issue: HealthIssue) -> int:
    """Count the down OSDs that Ceph names, unless any is on another node."""
    hosts = {part.owner for part in issue.faults if part.part_kind == "host"}
    if not hosts or hosts != {f"host {node}" for node in nodes}:
        return 0
    return sum(part.part_kind == "name" for part in issue.faults)


def predicts_no_margin(plan: Plan) -> bool:
    if plan.claims is not None and plan.claims.is_shared:  # it changes no votes, and must not hide a neighbor's failure
        return False
    return plan.after is not None and plan.after.quorate and plan.after.survives == 0


@dataclass(frozen=True)
class StepEffects:
    """The expected effects of one step. A change that is not listed here and has no `Step.disrupts` has none."""

    plan: Plan
    number: int
    snapshot: HealthSnapshot

    @property
    def _step(self) -> Step:
        return self.plan.steps[self.number]

    def explains(self, issue: HealthIssue) -> bool:
        if self.plan.action == "power":  # the node is out of the cluster at every step, or still starting
            nodes = {*powered_on(self.plan.steps), *(node for step in self.plan.steps for node in step.disrupts)}
            return any(self._by_outage(node, issue) for node in nodes)
        if any(step.disrupts for step in self.plan.steps):
            return self._by_ceph_restart(issue) if issue.kind == CEPH else self._by_disruption(issue)
        return (issue.kind == MARGIN and predicts_no_margin(self.plan)) or self._by_command(issue)

    def _by_command(self, issue: HealthIssue) -> bool:
        node = self._step.on
        match self.plan.action, self.plan.subcommand:
            case "corosync", "restart" | "start" | "stop":
                has_resources = issue.text.code == ha_checks.NODE_OFFLINE.code and node in issue.subjects
                expected = has_resources or self._by_leaving(node, issue)
            case "corosync", _:
                expected = issue.kind == "mtu"
            case "create" | "join" | "build", _:
                expected = self._by_joining(issue)
            case "remove", _:
                expected = self._by_outage(str(self.plan.preconditions.get("node")), issue)
            case ("reset", _) | ("updates", "repair"):
                expected = self._by_outage(node, issue)
            case "links", "add" | "remove" | "test":
                expected = self._by_link_change(issue)
            case "qdevice", _:
                expected = issue.kind == "qdevice" or (issue.kind == MARGIN and self._has_lost_only("qdevice"))
            case "certs", _:
                is_reloading = issue.about in {f"daemons {node} pveproxy", f"daemons {node} pvedaemon"}
                expected = is_reloading or self._by_ca_renewal(issue)
            case "ha", "add" | "arm":  # an idle CRM needs a few rounds to become master
                expected = issue.text.code in {ha_checks.MASTER_MISSING.code, ha_checks.MASTER_STALE.code}
            case _:
                expected = False
        return expected

    def _by_disruption(self, issue: HealthIssue) -> bool:
        """Once its Ceph daemons are back, the node must stay up, however long Ceph and its storages take."""
        wait = self._ceph_daemons_wait()
        if wait is not None and self.number > wait and issue.kind != "storage":
            return False
        return any(self._by_outage(node, issue) for node in self._step.disrupts)

    def _by_outage(self, node: str, issue: HealthIssue) -> bool:
        """Match a restart of the node or its services. SSH logins also fail while /etc/pve is unmounted."""
        return (issue.kind in RESTART_KINDS and issue.subjects[0] == node) or self._by_leaving(node, issue)

    def _by_leaving(self, node: str, issue: HealthIssue) -> bool:
        """Match the effects of the node leaving or entering the corosync membership."""
        if issue.kind == MARGIN or issue.text.code == ha_checks.MASTER_OFFLINE.code:
            return all(loss.about == f"{OFF} {node}" or _awaits_qdevice(node, loss) for loss in self._lost_voters())
        if _awaits_qdevice(node, issue):
            return True
        if issue.kind == "mtu":  # discovery restarts with each connection, and the issue names no node
            return True
        return node in issue.subjects and (issue.kind in MEMBERSHIP_KINDS or issue.text.code == PMXCFS_ERROR.code)

    def _has_lost_only(self, voter: str) -> bool:
        return all(issue.about == voter for issue in self._lost_voters())

    def _lost_voters(self) -> list[HealthIssue]:
        return [issue for issue in self.snapshot.troubles if issue.kind in {OFF, "qdevice"}]

    def _by_joining(self, issue: HealthIssue) -> bool:
        listed = self.plan.preconditions.get("members")
        members = [str(node) for node in listed] if isinstance(listed, list) else []
        *others, newest = dict.fromkeys([*members, *(step.on for step in self.plan.steps[: self.number + 1])])
        if newest in members:
            return False
        # A single node loses quorum from the moment a second one is listed until that one starts corosync.
        if len(others) == 1 and (issue.kind == QUORUM or self._by_leaving(others[0], issue)):
            return True
        return issue.about == f"host-keys {newest}" or self._by_outage(newest, issue)

    def _by_ca_renewal(self, issue: HealthIssue) -> bool:
        """Match the missing CA between its removal and the renewal on the same node, which creates the new one."""
        is_first_node = self._step.on == self.plan.steps[0].on
        return self.plan.subcommand == "renew-ca" and is_first_node and issue.kind == "cluster-ca"

    def _by_link_change(self, issue: HealthIssue) -> bool:
        """Match the changed link being down while another one carries the traffic."""
        if issue.kind not in {"link", "parted", "mtu"}:
            return False
        link, *nodes = issue.subjects
        if link != str(parse(self.plan.line, {"links": links.ACTION}).args.link):
            return False
        return self.plan.subcommand != "test" or issue.kind == "mtu" or self._step.on in nodes

    def _by_ceph_restart(self, issue: HealthIssue) -> bool:
        """`ceph status` does not name the daemons that are down, so their number must fit the node."""
        check, wait, phase = issue.subjects[0], self._ceph_daemons_wait(), self._step.phase
        count = self.snapshot.ceph_restart_effects.get(check)
        if count is None or wait is None or phase is None:
            return False
        if not (REBOOT_PHASE.matches(phase, phases.REBOOT) or RECOVERY_PHASE.matches(phase, phases.RECOVER)):
            return False
        intent = self.plan.steps[wait].intent
        names = intent.daemons if isinstance(intent, AwaitCephDaemons) else ()
        daemons = Counter(name.partition(".")[0] for name in names)
        if check == "OSD_DOWN":  # the run does not wait for an OSD that was down before
            daemons["osd"] = max(daemons["osd"], _count_osds_only_on(self.plan.steps[wait].disrupts, issue))
        if check == "PG_DEGRADED":
            return daemons["osd"] > 0
        limits = {
            "OSD_FLAGS": daemons["osd"],
            "OSD_DOWN": daemons["osd"],
            "OSD_HOST_DOWN": min(daemons["osd"], 1),
            "MON_DOWN": daemons["mon"],
            "FS_DEGRADED": daemons["mds"],
            "MDS_INSUFFICIENT_STANDBY": daemons["mds"],
        }
        last = wait + 1 if check == "OSD_FLAGS" else wait  # the next step unsets noout
        return self.number <= last and count <= limits.get(check, 0)

    def _ceph_daemons_wait(self) -> int | None:
        """Return the number of the step that waits for the node's Ceph daemons."""
        return next((n for n, step in enumerate(self.plan.steps) if isinstance(step.intent, AwaitCephDaemons)), None)
