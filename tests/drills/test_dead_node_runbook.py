"""The commands of docs/runbooks/dead-node.md lead from the alert back to a normal cluster."""

import re
from pathlib import Path

import pytest

from bot.core.action import Severity
from tests.drills.drill import play
from tests.drills.return_helpers import at_home, disabled_jobs, run

RUNBOOK = (Path(__file__).parents[2] / "docs/runbooks/dead-node.md").read_text(encoding="utf-8")


def commands(step):
    section = RUNBOOK.partition(f"\n## {step}. ")[2].partition("\n##")[0]
    return re.findall(r"`/pve-cluster ([^`]+)`", section)


@pytest.mark.parametrize("cluster", ["3", "3 bmcs", "3 replication", "3 ha replication bmcs"])
def test_runbook_restores_the_node_its_guests_and_replication(cluster):
    (impact,) = commands(1)
    fence_and_recover, recover = commands(3)
    check_boot, return_node, overwrite = commands(5)
    (status,) = commands(6)
    drill = play(cluster)
    guests = at_home(drill)
    assert guests

    for event in ("freeze pve02", "watch", f"type {impact}"):
        drill.play(event)
    if "bmcs" in cluster:
        run(drill, fence_and_recover)
    else:
        drill.play("unplug pve02")
        run(drill, recover)
    drill.play("watch")
    assert at_home(drill) == []
    assert all(drill.site.hosts_of(vmid) for vmid in guests)

    if "bmcs" not in cluster:
        drill.play(f"type {check_boot}")
        drill.play("boot pve02")
    if cluster != "3 replication":  # there, the node is on and its only guest has newer disks
        run(drill, return_node)
    assert bool(disabled_jobs(drill)) == ("replication" in cluster)
    if "replication" in cluster:
        assert drill.site.state.disks.has_unique_writes(200, "pve02")
        run(drill, overwrite)

    drill.play(f"type {status}")
    assert drill.answer.report.level is Severity.GOOD
    assert at_home(drill) == guests
    assert disabled_jobs(drill) == []


def test_runbook_restores_a_guest_that_has_only_a_backup():
    _leave_ha, abandon, restore = (line.replace("102", "203") for line in commands(4))
    drill = play("3 local; unplug pve02")
    for line in (abandon, restore, "guest start 203"):
        run(drill, line)
    assert drill.site.hosts_of(203)
