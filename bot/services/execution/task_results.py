"""Hand the results of a run's Proxmox tasks to its report."""

from dataclasses import asdict, replace

from bot.approvals.request import Progress, Request
from bot.cluster.backups.running import STOPPED_NODES_KEY, TASKS_KEY, BackupTask
from bot.core.action import NOT_YET, Json
from bot.core.plan import Plan
from bot.services.execution.background import find_tasks

_UNFAILED = frozenset({Progress.TODO, Progress.DONE})


def with_task_results(request: Request) -> Plan:
    """Return the plan for the final report, which needs to know which tasks ran."""
    plan = request.plan
    tasks: dict[str, Json] = {}
    for number, upid in find_tasks(request).items():
        run = request.steps[number]
        task = BackupTask(
            upid, run.output, has_ended=run.exit not in {None, NOT_YET}, has_lost_power=run.exit == NOT_YET
        )
        tasks[plan.steps[number].on] = asdict(task)
    results: dict[str, Json] = {TASKS_KEY: tasks}
    if request.stop_by:
        starts = (run for run in request.steps if not plan.steps[run.number].wait)
        results[STOPPED_NODES_KEY] = [plan.steps[run.number].on for run in starts if run.progress in _UNFAILED]
    return replace(plan, preconditions={**plan.preconditions, **results})
