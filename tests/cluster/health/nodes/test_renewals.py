"""A failed renewal stands for as long as the node has the certificate that it was to replace."""

import pytest

from bot.cluster.certs.facts import CUSTOM, Certificate, Certificates
from bot.cluster.health.nodes.renewals import failed_orders
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory
from bot.cluster.task_failures.tasks import FailureFacts
from bot.core.action import PerNode
from bot.core.units import DAY_S, SECOND_US

NOW_S = 1_800_000_000
ORDERED_S = NOW_S - 20 * DAY_S


def task(type_, started_s, status):
    return TaskEntry(f"UPID:pve01:{started_s}", "pve01", type_, "", "root@pam", started_s, started_s + 9, status)


@pytest.mark.parametrize(
    ("issued_s", "is_reported"),
    [
        pytest.param(ORDERED_S + 6, True, id="ordered and not due"),
        pytest.param(ORDERED_S - 3600, True, id="backdated"),
        pytest.param(NOW_S - 80 * DAY_S, True, id="due"),
        pytest.param(NOW_S - 10 * DAY_S, False, id="an older one was uploaded"),
        pytest.param(NOW_S - 60, False, id="issued since"),
    ],
)
def test_failed_renewal(issued_s, is_reported):
    entries = task("acmerenew", NOW_S - DAY_S, "invalid"), task("acmenewcert", ORDERED_S, "OK")
    tasks = FailureFacts(PerNode({"pve01": TaskHistory(entries, asked_at_s=NOW_S)}, {}))
    custom = Certificate(CUSTOM, "", "", issued_s * SECOND_US, (issued_s + 90 * DAY_S) * SECOND_US, "", ())
    assert bool(failed_orders(tasks, {"pve01": Certificates({CUSTOM: custom}, NOW_S * SECOND_US)})) == is_reported
