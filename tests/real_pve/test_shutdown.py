"""A real node that hangs in its power-off under the shutdown policy `freeze`."""

import json

from bot.cluster.ha.shutdown import ShutdownPolicy, check_policy
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.host.shutdown_jobs import ShutdownJobs
from bot.core.action import CommandResult, PerNode
from tests.real_pve.evidence import NODE, SHUTDOWN
from tests.real_pve.replay import DATA


def read(fact):
    return fact.parse(SHUTDOWN.output(fact))


def test_the_state_is_refused():
    assert read(Ha).holding(NODE) == ("vm:100",)
    assert [found.code for found in check_policy(PerNode({NODE: read(ShutdownPolicy)}, {}))] == [
        "poweroff.policy-freeze"
    ]


def test_the_job_and_the_watchdog_are_found():
    assert read(ShutdownJobs) == ShutdownJobs(is_stopping=True, running=("pve-ha-lrm.service stop",), has_watchdog=True)


def test_the_waiting_lrm_counts_as_armed_although_ha_is_disarmed():
    status = json.loads((DATA.parent / SHUTDOWN.file).read_text())["lrm_status"]["stdout"]
    at_us = json.loads(status)["timestamp"] * 1_000_000
    lrms = Lrms.parse(CommandResult(NODE, 0, f"/etc/pve/nodes/{NODE}/lrm_status:{status}", sent_at_us=at_us))
    assert lrms.watchdog_nodes_under(read(Ha)) == {NODE}
