"""The waits for HA end by the clock, however slow ha-manager is."""

import pytest

from bot.cluster.ha.disarm_script import DISARM_FUNCTIONS, WAIT_ARMED_FUNCTIONS
from tests.cluster.changes.fake_host import make_host

CALL_S = 9


@pytest.mark.parametrize(
    ("function", "answer", "limit_s"),
    [("disarm", "echo fencing armed", 60), ("armed", "echo fencing disarmed", 60), ("arm", "exit 1", 20)],
)
def test_a_slow_ha_manager_does_not_stretch_the_wait(tmp_path, function, answer, limit_s):
    host = make_host(tmp_path)
    host.put("bin/ha-manager", f"#!/bin/sh\nlater {CALL_S}\n{answer}\n")
    start_s = host.up_s
    code, _ = host.ended(
        host.sent(("sh", "-c", f"set -eu\nsay() {{ :; }}\n{DISARM_FUNCTIONS}{WAIT_ARMED_FUNCTIONS}{function}"))
    )
    assert code == 1
    assert limit_s <= host.up_s - start_s <= limit_s + 2 * CALL_S
