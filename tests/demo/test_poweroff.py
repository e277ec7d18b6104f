"""The power-off of a simulated node, followed by the real monitor through the demo's SSH server."""

import time
from contextlib import closing
from dataclasses import replace

import pytest

from bot.approvals.request import Progress, State, StepRun
from bot.cluster.host.boot_state import BOOT_ID
from bot.cluster.operations.reboot import boot
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.nodes import SshNodes
from bot.core.action import NOT_YET
from bot.core.names import Secret
from bot.demo.cluster.model.state import Power
from bot.demo.nodes import KEY, KNOWN_HOSTS, SimulatedNodes
from bot.demo.sshd import LOOPBACK
from bot.services.clock import now_us
from bot.services.execution.step_monitor import PollTiming, StepMonitor
from tests.actions.reboot.node_harness import NODE, Cluster
from tests.support.builders import make_plan, make_request


def arm_poweroff(cluster):
    arm, wait = boot.poweroff_steps(NODE, cluster.run(NODE, ("cat", BOOT_ID)).stdout.strip(), "true\n", minutes=None)
    assert arm.marker in cluster.execute(arm.argv, arm.guard).out
    return wait


def test_the_node_stays_off_and_a_new_boot_fails_the_wait():
    cluster = Cluster()
    wait = arm_poweroff(cluster)
    assert cluster.probe(wait) == (NOT_YET, boot.POWEROFF_ARMED)
    cluster.now_s += 3600
    assert cluster.situation.power_of(NODE) is Power.OFF
    cluster.power(NODE, "on")
    assert cluster.probe(wait) == (1, "pve01 has booted again")


@pytest.mark.integration
def test_the_wait_ends_when_the_ssh_server_is_gone(tmp_path):
    cluster = Cluster()

    def heard(_output):
        cluster.now_s += boot.DELAY_S

    with closing(SimulatedNodes.start(tmp_path, cluster)) as nodes:
        login = Login(LOOPBACK, nodes.endpoints[NODE].port, "root", tmp_path / KEY, tmp_path / KNOWN_HOSTS)
        with closing(SshNodes({NODE: login}, now_us=now_us)) as ssh:
            plan = replace(make_plan(), steps=(arm_poweroff(cluster),), hosts={NODE: ssh.host(NODE)})
            request = make_request(made=plan, state=State.RUNNING, steps=(StepRun(0, Progress.STARTED),))
            monitor = StepMonitor({request.cluster: ssh}, now_us, time.sleep, Secret, PollTiming(probe_s=0.05))
            ended = monitor.wait(request, 0, heard, lambda: None, 30)
    assert ended.progress is Progress.DONE
    assert ended.output == f"pve01 no longer responds. Its last response: {boot.POWEROFF_ARMED}"
