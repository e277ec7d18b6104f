"""The part of the boot check about HA: a migration runs a guest's replication job even if that is disabled."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace

from bot.cluster.changes.recorded_harm import refuse_loss
from bot.cluster.ha.arrivals import forecast_arrivals, is_deferred
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.ha.status import Ha
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import (
    NOT_QUERIED,
    FactGroup,
    Finding,
    FollowupReads,
    PerNode,
    Severity,
    Subject,
    blocker,
    followups_in,
)
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


@dataclass(frozen=True)
class FailbackFacts(FactGroup):
    """HA's configuration, for a command that reads it only for this check. Hold it in a field named `failback`."""

    status: PerNode[Ha] = NOT_QUERIED
    services: PerNode[HaResources] = NOT_QUERIED
    rules: PerNode[HaRules] = NOT_QUERIED
    balancer: PerNode[LoadBalancer] = NOT_QUERIED

    @staticmethod
    def followup_reads(readers: Collection[NodeName]) -> FollowupReads:
        argvs = {"status": Ha.ARGV, "services": HaResources.ARGV, "rules": HaRules.ARGV, "balancer": LoadBalancer.ARGV}
        return followups_in("failback", {name: dict.fromkeys(readers, argv) for name, argv in argvs.items()})

    @property
    def errors(self) -> list[Text]:
        return [*self.status.errors.values(), *self.services.errors.values(), *self.rules.errors.values()]

    def scheduler(self, views: ClusterViews) -> HaScheduler:
        config = self.services.any or HaResources()
        scheduler = HaScheduler(tuple(views.ids), config, self.rules.any or HaRules(), self.status.any or Ha())
        return scheduler.with_balancer(self.balancer)


@dataclass(frozen=True)
class _Move:
    """A migration by HA that runs `job`, and so overwrites the guest's disks on `holder`."""

    sid: str
    vmid: int
    holder: NodeName
    job: str
    is_certain: bool

    @property
    def subject(self) -> Subject:
        return Subject((self.holder,), (self.vmid,))


def check_failback(
    node: NodeName, views: ClusterViews, jobs: Sequence[ReplicationJob], ha: HaScheduler
) -> Iterator[Finding]:
    """Refuse to let the node rejoin if HA may then migrate a guest onto newer disks that a disabled job protects.

    `jobs` adds to the record. A job that will run has a refusal of its own.
    """
    online = [*filter(views.online, views.ids)]
    kept: dict[NodeName, dict[int, str]] = {node: {job.guest: job.id for job in jobs if not job.will_run}}
    for disk in views.measures.newer_disks:
        meets_holder = node == disk.home and disk.node in online
        if disk.jobs and not disk.due_jobs and (node == disk.node or meets_holder):
            kept.setdefault(disk.node, {})[disk.guest] = disk.jobs[0]
    is_quorate = views.best is not None and views.best.quorate
    for holder, job_ids in kept.items():
        for move in _find_moves(holder, job_ids, online if holder == node else [*online, node], ha):
            if is_deferred(ha, holder):
                yield _warn(move, online, ha)
                continue
            fix = _advise_ignoring(move, ha) if is_quorate else _QUORUM_FIRST.format(node=holder, sid=move.sid)
            refusal = replace(blocker(_describe(move, ha), fix), subject=move.subject)
            yield refuse_loss(refusal, holder, [move.vmid], views)


def _advise_ignoring(move: _Move, ha: HaScheduler) -> Text:
    """Let HA recover the guest first. If it is ignored before that, it stays down."""
    host, _ = ha.status.services.get(move.sid, ("", ""))
    return _AWAIT_RECOVERY.format(sid=move.sid) if host == move.holder else _advise_holding(move)


def _advise_holding(move: _Move) -> Text:
    return (_IGNORE_IN_HA if move.is_certain else _EXEMPT_OR_IGNORE).format(sid=move.sid)


def warn_of_failback(
    node: NodeName, views: ClusterViews, jobs: Sequence[ReplicationJob], ha: HaScheduler
) -> list[Finding]:
    """Warn of the newer disks on the node that disabling their jobs does not protect. `jobs` adds to the record."""
    job_ids = {job.guest: job.id for job in jobs}
    job_ids |= {disk.guest: disk.jobs[0] for disk in views.measures.disks_on(node) if disk.jobs}
    online = [*filter(views.online, views.ids)]
    return [_warn(move, online, ha) for move in _find_moves(node, job_ids, online, ha)]


def find_exposed_node(sid: str, host: NodeName, views: ClusterViews, ha: HaScheduler) -> NodeName | None:
    """Return the node whose newer disks HA could overwrite once it runs the resource on `host` again."""
    resource = ha.config.by_sid.get(sid)
    if resource is None:
        return None
    config = replace(ha.config, by_sid={**ha.config.by_sid, sid: replace(resource, state="started")})
    status = replace(ha.status, services={**ha.status.services, sid: (host, "started")})
    managing = replace(ha, config=config, status=status)
    online = [*filter(views.online, views.ids)]
    for disk in views.measures.newer_disks:
        is_of_guest = sid.partition(":")[2] == str(disk.guest)
        if is_of_guest and disk.node in online and sid in forecast_arrivals(managing, disk.node, online):
            return disk.node
    return None


def _find_moves(
    holder: NodeName, job_ids: dict[int, str], online: Collection[NodeName], ha: HaScheduler
) -> Iterator[_Move]:
    if not job_ids:
        return
    arrivals = forecast_arrivals(ha, holder, online)
    for vmid, job in sorted(job_ids.items()):
        for sid in (f"vm:{vmid}", f"ct:{vmid}"):
            if sid in arrivals:
                yield _Move(sid, vmid, holder, job, is_certain=sid in arrivals.drawn)


def _describe(move: _Move, ha: HaScheduler) -> Text:
    if ha.balancer_unread and not move.is_certain:
        return _BALANCER_UNREAD.format(sid=move.sid, node=move.holder, why=ha.balancer_unread)
    return (_FAILS_BACK if move.is_certain else _BALANCES).format(sid=move.sid, node=move.holder, job=move.job)


def _warn(move: _Move, online: Collection[NodeName], ha: HaScheduler) -> Finding:
    sid = move.sid
    if is_deferred(ha, move.holder):
        return Finding(
            Severity.WARNING, _DEFERRED.format(sid=sid, node=move.holder, job=move.job), subject=move.subject
        )
    warning = Finding(Severity.WARNING, _describe(move, ha), subject=move.subject)
    host, _ = ha.status.services.get(sid, ("", ""))
    if host not in online:  # HA does not recover an ignored guest
        return replace(warning, fix=_AWAIT_RECOVERY.format(sid=sid))
    return replace(warning, fix=_advise_holding(move), command=f"ha set {sid} --state ignored")


_FAILS_BACK = Text(
    "HA moves {sid} back once {node} has rejoined. That runs job {job} even if it is disabled, and overwrites the newer "
    "data there",
    code="power.failback-overwrites",
    traits=FindingTrait.LOSES_DATA,
)
_BALANCES = Text(
    "HA's load balancer may move {sid} to {node} whenever that node is online. That runs job {job} even if it is "
    "disabled, and overwrites the newer data there"
).with_code(_FAILS_BACK.code)
_BALANCER_UNREAD = Text(
    "Cannot rule out that HA's load balancer moves {sid} to {node}, which overwrites the newer data there: {why}"
).with_code(_FAILS_BACK.code)
_DEFERRED = Text(
    "Once HA is armed and {node} is out of maintenance, HA may move {sid} there. That runs job {job} even if it is "
    "disabled, and overwrites the newer data there",
    code="power.failback-deferred",
)
_IGNORE_IN_HA = Text("To keep that data, first run {suggestion}").suggest("ha set {sid} --state ignored")
_EXEMPT_OR_IGNORE = Text(
    "To keep that data and HA's protection, first turn off auto-rebalance for {sid} in Datacenter > HA (Proxmox VE "
    "9.2). Otherwise, run {suggestion}"
).suggest("ha set {sid} --state ignored")
_AWAIT_RECOVERY = Text("To keep that data, wait until HA has recovered {sid}, then run `ha set {sid} --state ignored`")
_QUORUM_FIRST = Text("To keep that data, restore quorum without {node}, then run `ha set {sid} --state ignored`")
