"""Find the Proxmox tasks that a run follows after it has released its cluster."""

from bot.approvals.request import Progress, Request
from bot.core.action import Step
from bot.core.probe_arguments import find_upid
from bot.core.step_intents import FollowBackup


def follows_task(step: Step) -> bool:
    return step.wait and isinstance(step.intent, FollowBackup)


def find_tasks(request: Request) -> dict[int, str]:
    """Return the UPID of each task that the run has started, by the number of the wait that follows it."""
    upid_by_node = {}
    for run in request.steps:
        step = request.plan.steps[run.number]
        if run.progress is Progress.DONE and not step.wait:
            upid_by_node[step.on] = find_upid(run.output)

    tasks = {}
    for number, step in enumerate(request.plan.steps):
        if follows_task(step) and step.on in upid_by_node:
            tasks[number] = upid_by_node[step.on]
    return tasks
