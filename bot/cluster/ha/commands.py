"""The queue of commands for the HA manager, and the check that a manager will process it."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import ClassVar, Self

from bot.cluster.ha.checks import STALE_S, from_main_partition, master_age_s
from bot.cluster.ha.config import HaResources
from bot.cluster.ha.status import Ha
from bot.cluster.host.clock import Clock
from bot.cluster.host.services import CRM, Daemons
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import CommandResult, Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import truncate


@dataclass(frozen=True)
class CrmCommands:
    """The commands that no master has read yet. A working master empties the file every 10 s."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/ha/crm_commands")
    CLUSTER_WIDE: ClassVar[bool] = True
    MASKS: ClassVar[Masks] = NO_SECRETS

    pending: tuple[str, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == 1 and "No such file or directory" in output.stderr:
            return cls()
        stdout = output.complete_stdout()
        return cls(tuple(line.strip() for line in stdout.splitlines() if line.strip()))


def idle_master_problem(
    views: ClusterViews, ha: PerNode[Ha], resources: PerNode[HaResources], daemons: PerNode[Daemons]
) -> Finding | None:
    """Return a finding if HA has no resources and would leave a command unprocessed.

    Only the last master then reads commands, for as long as manager_status lists it as online
    (pve-ha-manager 4.0.7 and 5.2.0, CRM.pm, can_get_active).
    """
    state, configured = from_main_partition(views, ha), from_main_partition(views, resources)
    if state is None or configured is None or configured.by_sid or not (views.best and views.best.quorate):
        return None
    if state.nodes.get(state.master) != "online":
        return None
    master = next((node for node in views.ids if node == state.master), None)
    if master is None or not views.online(master):
        fix = (ADD_RESOURCE if master is None else BRING_BACK).format(node=state.master)
        return Finding(Severity.BAD, MASTER_GONE.format(node=state.master), fix)
    if _is_crm_running(daemons.by_node.get(master)) is False:
        values = {"node": master, "unit": CRM}
        return Finding(
            Severity.BAD, CRM_STOPPED.format(**values), START_CRM.format(**values), subject=Subject((master,))
        )
    return None


def check_commands(
    views: ClusterViews,
    ha: PerNode[Ha],
    commands: PerNode[CrmCommands],
    clocks: PerNode[Clock],
    *,
    resources: PerNode[HaResources],
    daemons: PerNode[Daemons],
) -> Iterator[Finding]:
    """Report commands that wait, and a last master that would make them wait."""
    state, queue = from_main_partition(views, ha), from_main_partition(views, commands)
    if state is None or not (views.best and views.best.quorate):
        return
    pending = queue.pending if queue else ()
    problem = idle_master_problem(views, ha, resources, daemons)
    # Clusters that do not use HA often disable its daemons on every node.
    is_exception = any(_is_crm_running(each) for each in daemons.by_node.values())
    if problem and (pending or (problem.code == CRM_STOPPED.code and is_exception)):
        yield replace(problem, level=Severity.WARNING)
    age_s = master_age_s(state, None, clocks)
    if pending and (problem or age_s is None or age_s > STALE_S):
        yield Finding(Severity.WARNING, UNPROCESSED.format(commands=truncate("; ".join(pending), 200)), CHECK_QUEUE)


def _is_crm_running(daemons: Daemons | None) -> bool | None:
    service = daemons.by_name.get(CRM) if daemons else None
    return None if service is None else service.is_running or service.is_changing


CRM_STOPPED = Text(
    "pve-ha-crm is not running on {node}, the last HA master. Without HA resources, no other node processes HA commands",
    code="ha.idle-master-stopped",
    traits=FindingTrait.OUTAGE_IF_PROBLEM,
)
START_CRM = Text("Run {suggestion} (in a shell: systemctl enable --now pve-ha-crm)").suggest(
    "daemon start pve-ha-crm --node {node}"
)
MASTER_GONE = Text(
    "The last HA master, {node}, is not in the cluster. Without HA resources, no other node processes HA commands",
    code="ha.idle-master-offline",
    traits=FindingTrait.NODE_ABSENT | FindingTrait.CAUSED_BY_ABSENCE | FindingTrait.OUTAGE_IF_PROBLEM,
)
BRING_BACK = Text("Bring {node} back, or add a guest to HA so that another node takes over")
ADD_RESOURCE = Text("Add a guest to HA so that another node takes over")
UNPROCESSED = Text(
    "HA has not processed these commands, and will run them once a master is active: {commands}",
    code="ha.commands-unprocessed",
    traits=FindingTrait.OUTAGE_IF_PROBLEM,
)
CHECK_QUEUE = (
    Text("If they are still waiting in a minute, check {log_command} on the nodes")
    .suggest_log("journalctl -u pve-ha-crm")
    .format(is_for_any_node=True)
)
