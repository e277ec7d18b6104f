"""What a run that has released its cluster still does: its Proxmox tasks."""

from dataclasses import asdict, replace

from bot.approvals.request import Progress, Request
from bot.cluster.backups.running import STOPPED_NODES_KEY, TASKS_KEY, BackupTask, find_upid, follows_task
from bot.core.action import NOT_YET, Json
from bot.core.plan import Plan

UNFINISHED = frozenset({Progress.TODO, Progress.STARTED})
_UNFAILED = frozenset({Progress.TODO, Progress.DONE})


def find_tasks(request: Request) -> dict[int, str]:
    """Return the UPID of each task that the run has started, by the number of the wait that follows it."""
    steps = request.plan.steps
    started = (run for run in request.steps if run.progress is Progress.DONE and not steps[run.number].wait)
    upids = {steps[run.number].on: find_upid(run.output) for run in started}
    return {number: upids[step.on] for number, step in enumerate(steps) if follows_task(step) and step.on in upids}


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
