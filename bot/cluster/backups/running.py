"""The backups that the bot has started: how a run follows their tasks, and which guests they keep locked."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.quorum.quorumtool import Quorum
from bot.cluster.quorum.views import ClusterViews, QuorumWithMeasures
from bot.core.action import Finding, PerNode, Step, blocker
from bot.core.i18n import Text
from bot.core.step_ticket import BACKGROUND_WAIT_NAME

FOLLOW_NAME = BACKGROUND_WAIT_NAME
"""The name of a wait that runs in the background. Its probe also gets the UPID and, after a Stop, the word `STOP`."""
STOP = "stop"
TASKS_KEY = "backup_tasks"
STOPPED_NODES_KEY = "stopped_nodes"  # after a Stop, the nodes whose task it may have ended or prevented
"""What the final report finds among the approved preconditions: by node, the task's `upid` and its last `output`."""
_STARTED = re.compile(r"^started task (UPID:[\w.-]+(?::[0-9A-F]{8,9}){3}:vzdump:\d*:root@pam:)$", re.MULTILINE)


def follows_task(step: Step) -> bool:
    return step.wait and step.argv[3:4] == (FOLLOW_NAME,)


def find_upid(output: str) -> str:
    """Return the task that a step started, or "" if its output names none."""
    match = _STARTED.search(output)
    return match[1] if match else ""


def check_running_backup(views: ClusterViews, vmid: int, label: str, node: str = "") -> Iterator[Finding]:
    """Refuse a guest that a running backup lists. vzdump itself locks only the one whose turn it is."""
    for (home, listed), request in views.measures.backups.items():
        if listed == vmid and node in {"", home}:
            yield blocker(_LISTED.format(guest=label, id=request), _SEE_REQUEST.format(id=request))


def after_backups(quorum: PerNode[Quorum]) -> PerNode[Quorum]:
    """Return the fact as it will be when the bot's backups have ended."""
    if isinstance(quorum, QuorumWithMeasures):
        return replace(quorum, measures=replace(quorum.measures, backups={}))
    return quorum


_LISTED = Text("{guest} is locked until the backup of request {id} ends", code="guest.in-backup")
_SEE_REQUEST = Text("To see its progress or stop it: {suggestion}").suggest("requests {id}")
