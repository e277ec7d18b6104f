"""Unresolved failures in the task lists that Proxmox VE 9.2 wrote on three nodes."""

from pathlib import Path

from bot.cluster.placement.failed_targets import find_failed_targets
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.task_failures.tasks import FailureFacts
from bot.core.action import CommandResult, PerNode

DATA = Path(__file__).parents[1] / "data" / "tasks"


def recorded(name):
    lines = (DATA / name).read_text().splitlines()
    now_us = int(lines[-1].split()[1], 16) * 1_000_000
    histories = {}
    for node in ("pve01", "pve02", "pve03"):
        index = "\n".join(line for line in lines if line.startswith(f"UPID:{node}:"))
        histories[node] = TaskHistory.parse(CommandResult(node, 0, index, sent_at_us=now_us))
    return FailureFacts(PerNode(histories, {}))


def test_repeated_failures_are_counted_and_a_migration_includes_its_start():
    tasks = recorded("index-failed")
    counts = {failure.task.type: 1 + len(failure.earlier) for failure in tasks.unresolved}
    assert counts == {"qmclone": 3, "qmigrate": 2, "acmerenew": 2}
    assert [*find_failed_targets(tasks)] == [(101, "pve02")]


def test_successes_a_new_order_and_a_deletion_resolve_them():
    assert recorded("index-resolved").unresolved == []
