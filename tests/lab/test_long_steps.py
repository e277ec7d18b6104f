"""Steps that are never killed, and probes, on real systemd and sshd."""

import time
from dataclasses import replace

import pytest

from bot.core.action import NodeUnreachableError
from bot.services.execution.step_monitor import PollTiming
from tests.lab.one_step import PVE01, REFUSED, SUCCEEDED, Node

pytestmark = pytest.mark.parametrize("booted", [{"count": 1, "links": 1}], indirect=True)


def test_a_step_outlives_its_timeout_and_the_restarts_of_an_upgrade(node: Node) -> None:
    ticket = node.ticket("sh", "-ec", "systemctl daemon-reload; systemctl restart ssh; sleep 3; echo done", timeout_s=2)
    result, status = node.ran(replace(ticket, kill_on_timeout=False))
    assert (result, status.out) == (SUCCEEDED, "done\n")


def test_its_guard_still_times_out(node: Node) -> None:
    ticket = node.ticket("echo", "ran", guard="sleep 60\n", timeout_s=1)
    result, status = node.ran(replace(ticket, kill_on_timeout=False))
    assert (result.fate, status.out) == (REFUSED, "")


def test_a_returned_node_answers_the_next_probe(node: Node) -> None:
    fingerprint = node.nodes.host(PVE01).fingerprint
    node.lab.cut_ssh(PVE01)
    try:
        for _connection in ("half dead", "new"):
            started = time.monotonic()
            with pytest.raises(NodeUnreachableError):
                node.nodes.probe(PVE01, ("true",), fingerprint)
            assert time.monotonic() - started + PollTiming().probe_s < 10
    finally:
        node.lab.heal()
    assert node.nodes.probe(PVE01, ("true",), fingerprint).exit == 0
