"""HA relocates a container that does not start, which frees the pool that has damaged its copy."""

import time
from dataclasses import replace

import pytest

from bot.cluster.operations.failed_moves import may_be_damaged
from bot.cluster.pve.tasks.history import TaskHistory
from bot.core.action import CommandResult, PerNode
from tests.actions.evacuate.helpers import args, gather_facts
from tests.actions.evacuate.test_thin_copies import ARRIVED, FILES

FAILED = "startup for container '100' failed"


def history(node, *tasks):
    now = int(time.time())
    lines = (
        f"UPID:{node}:00000001:00000002:{now - age_s:08X}:{kind}:100:root@pam: {now - age_s + 1:08X} {status}\n"
        for age_s, kind, status in tasks
    )
    return TaskHistory.parse(CommandResult(node, 0, "".join(lines), sent_at_us=now * 10**6))


@pytest.mark.parametrize(
    ("guest", "first_start", "second_start", "is_suspect"),
    [
        (ARRIVED, FAILED, FAILED, True),
        (ARRIVED, "OK", FAILED, False),
        (replace(ARRIVED, runs=True), FAILED, "OK", False),
        (replace(ARRIVED, config="rootfs: local:100/vm-100-disk-0.raw,size=8G"), FAILED, FAILED, False),
    ],
)
def test_a_thin_copy_that_starts_on_neither_node_may_be_damaged(guest, first_start, second_start, is_suspect):
    histories = {
        "pve01": history("pve01", (300, "vzmigrate", "OK")),
        "pve03": history("pve03", (200, "vzstart", first_start), (100, "vzmigrate", "OK")),
        "pve02": history("pve02", (20, "vzstart", second_start)),
    }
    model = gather_facts(guest, files=FILES, free_gib=10, used_gib=10).of(args()).model
    assert may_be_damaged(model, PerNode(histories, {}), 100) is is_suspect
