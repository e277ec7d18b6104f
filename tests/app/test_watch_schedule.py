"""The watches of several clusters start one after another."""

from unittest.mock import Mock

import pytest

from bot.app.factories.monitoring import build_heartbeat_tasks, build_tasks
from bot.services.monitoring.health_monitor import WatchSettings


@pytest.mark.parametrize(
    ("intervals_s", "delays_s"),
    [([], []), ([60], [0]), ([60, 60, 60], [0, 5, 10]), ([60, 3600], [0, 7.5]), ([60, 8], [0, 1])],
)
def test_watches_are_staggered(intervals_s, delays_s):
    watched = {f"pve-{index}": WatchSettings("C0OPS", every_s) for index, every_s in enumerate(intervals_s)}

    tasks = build_tasks(Mock(watched=watched))

    assert [task.start_delay_s for task in tasks] == delays_s


def test_heartbeats_are_staggered():
    tasks = build_heartbeat_tasks(Mock(heartbeats=dict.fromkeys(("pve-0", "pve-1", "pve-2"))))

    assert [task.start_delay_s for task in tasks] == [0, 5, 10]
