"""`/pve-cluster impact [NODE]`: report what the loss of a node would cost, or has cost."""

from dataclasses import dataclass, field, replace

from bot.actions.impact.data import STOPPED_ELSEWHERE, outage_to_json, stopped_elsewhere_to_json
from bot.actions.impact.report import report_all, report_node
from bot.cluster.backups import facts as backups
from bot.cluster.backups.facts import BackupFacts
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.impact import facts as impact
from bot.cluster.impact.absent_nodes import AbsentNodeFacts
from bot.cluster.impact.outage import assess_outages
from bot.cluster.impact.summary import rank
from bot.cluster.pve.power_failures import explain_failures, failed_tasks
from bot.cluster.pve.tasks.history import TaskHistory, TaskLogs
from bot.cluster.quorum.views import check_views
from bot.core.action import NOT_QUERIED, Action, FollowupReads, Json, PerNode, Report, Severity, Subcommand
from bot.core.bmc import BmcState
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName
from bot.core.traits import Trait

_MAX_CAUSES = 3


@dataclass(frozen=True)
class Args:
    """Arguments of `impact`. `all` lists every guest of the node instead of the worst."""

    node: NodeName | None = None
    all: bool = field(default=False, kw_only=True)


@dataclass(frozen=True)
class Facts(AbsentNodeFacts):
    backups: BackupFacts = field(kw_only=True)
    history: PerNode[TaskHistory] = field(default=NO_ANSWERS, kw_only=True)
    task_logs: PerNode[TaskLogs] = field(default=NOT_QUERIED, kw_only=True)
    bmc: PerNode[BmcState] = field(default=NOT_QUERIED, kw_only=True)

    @property
    def bmc_states(self) -> PerNode[BmcState]:
        return self.bmc


def followup_reads(args: Args, facts: Facts) -> FollowupReads:
    if not facts.views.ring or (args.node and args.node not in facts.nodes):
        return {}
    vmids = {int(sid[3:]) for sid in facts.scheduler.config.by_sid if sid[3:].isdecimal()}
    tasks = [task for history in facts.history.by_node.values() for task in history.tasks]
    return {
        "bmc": facts.views.bmc_reads(),
        **impact.followup_facts(facts, args.node),
        **impact.retry_ceph(facts),
        **backups.followup_facts(facts.backups, tasks),
        **facts.absent_node_reads(),
        "task_logs": {node: TaskLogs.argv(tasks) for node, tasks in failed_tasks(facts.history, vmids).items()},
    }


def build_report(args: Args, facts: Facts, _after: Facts) -> Report:
    views = facts.views
    if not views.ring:
        headline = STANDALONE if views.standalone else NO_MEMBER
        return Report(Severity.UNKNOWN, headline, findings=check_views(views), data={"nodes": None})
    if not facts.nodes:
        return Report(Severity.UNKNOWN, _NO_NODES, findings=check_views(views), data={"nodes": None})
    if args.node and args.node not in facts.nodes:
        raise UserError(NOT_A_MEMBER.format(node=args.node, cluster=views.name, nodes=", ".join(facts.nodes)))
    outages = sorted(assess_outages(facts, (args.node,) if args.node else facts.nodes, facts.backups), key=rank)
    now_s = max(facts.now_s, facts.backups.now_s)
    data: dict[str, Json] = {"nodes": [outage_to_json(outage, now_s) for outage in outages]}
    if lost := [outage for outage in outages if not outage.is_member]:
        data[STOPPED_ELSEWHERE] = {outage.node: stopped_elsewhere_to_json(outage, facts) for outage in lost}
    if inquorate := facts.inquorate_guests:
        data["without_quorum"] = {node: guests.to_json() for node, guests in inquorate.items()}
    unstarted = {guest.id for outage in outages for guest in outage.unstarted}
    causes = [*explain_failures(facts.history, facts.task_logs, unstarted)][: None if args.all else _MAX_CAUSES]
    if args.node:
        report = report_node(outages[0], facts, facts.backups, data, show_all=args.all, bmc=facts.bmc)
    else:
        report = report_all(outages, facts, facts.backups, data, bmc=facts.bmc)
    at = max((at + 1 for at, finding in enumerate(report.findings) if unstarted & {*finding.subject.guests}), default=0)
    return replace(report, findings=(*report.findings[:at], *causes, *report.findings[at:]))


STANDALONE = Text("Not in a cluster: no other node can take over guests")
NO_MEMBER = Text("No node with a running corosync responded: the impact is unknown")
_NO_NODES = Text("Cannot read the cluster's node list: the impact is unknown")
NOT_A_MEMBER = Text(
    "{node} is not a node of {cluster}. Nodes: {nodes}", code="impact.not-a-member", traits=FindingTrait.UNKNOWN_NODE
)
SUMMARY = Text("Show what losing a node would cost")
ACTION = Action(
    name="impact",
    group="health",
    summary=SUMMARY,
    traits=Trait.HANDLES_SILENT_NODE | Trait.EXPLAINS_REINSTALLED_NODES,
    subcommands=(
        Subcommand(
            name="impact",
            summary=SUMMARY,
            examples=("impact", "impact pve02"),
            args=Args,
            facts=Facts,
            followup_reads=followup_reads,
            report=build_report,
        ),
    ),
    help=Text(
        "Checks quorum, Ceph and HA without the node, then gives each of its guests a verdict: restarts by itself, "
        "may fail to restart, manual recovery, backup only, no known copy or unknown, with the age of the surviving "
        "data. Without a node, shows one line per node, worst first. It also works for a node that is already down.\n"
        "HA checks neither storage, devices nor memory before it chooses a node, so a guest counts as restarting "
        "only if every node that HA may choose can start it. --all lists every guest."
    ),
)
