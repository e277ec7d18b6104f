"""The reboot timer under real systemd, on a cluster member that really restarts."""

import time
from dataclasses import replace

import pytest

from bot.app.factories import base
from bot.cluster.operations.reboot import boot, gates
from bot.commands.reads.gather import FactCollector
from bot.core.action import NOT_YET, NodeUnreachableError
from tests.lab.network import connector
from tests.lab.one_step import PVE01, REFUSED, SUCCEEDED


def read_facts(lab_reader):
    with base.open_clusters(lab_reader.config, connector(lab_reader.lab)) as clusters:
        [cluster] = clusters.values()
        return FactCollector(cluster.nodes).gather(gates.Facts, lambda found: gates.followup_facts(PVE01, found))


@pytest.fixture
def facts(lab_reader):
    facts = read_facts(lab_reader)
    assert [finding.text.render("en") for finding in gates.check(PVE01, facts) if finding.blocks] == []
    return facts


def run(node, step):
    return node.ran(node.ticket(*step.argv, guard=step.guard))


def wait_for(node, step):
    """Probe until the wait ends, and return its exit code and output."""
    deadline, output = time.monotonic() + 90, None
    while time.monotonic() < deadline:
        try:
            output = node.nodes.probe(PVE01, step.argv, node.nodes.host(PVE01).fingerprint)
            if output.exit != NOT_YET:
                return output.exit, output.stdout.strip()
        except NodeUnreachableError as error:
            output = error
        time.sleep(0.2)
    raise AssertionError(output)


def test_the_timer_checks_again_and_the_wait_reports_its_refusal(node, facts):
    passes_once = 'mkdir /run/checked || { echo "a guest came back" >&2; exit 1; }'
    arm, wait = boot.reboot_steps(PVE01, facts, [passes_once])
    result, status = run(node, arm)
    assert result == SUCCEEDED, status
    assert wait_for(node, wait) == (1, "pve01 did not reboot: a check failed: a guest came back")
    assert node.nodes.boot_id(PVE01) == node.boot_id
    node.lab.wait_for(PVE01, command='[ -z "$(systemctl list-units --all --no-legend "pve-cluster-bot-*")" ]')


def test_the_node_reboots_once_and_keeps_the_result_of_the_step(node, facts):
    arm, wait = boot.reboot_steps(PVE01, facts, kernel=node.sh("uname -r").strip())
    boots = len(node.lab.boots(PVE01))
    assert wait_for(node, gates.wait_step(PVE01, facts)) == (0, "")
    ticket = node.ticket(*arm.argv, guard=arm.guard)
    assert node.ran(ticket)[0] == SUCCEEDED
    node.sh("systemctl daemon-reload")  # rereads the transient units
    assert wait_for(node, wait) == (0, f"pve01 booted kernel {wait.argv[-1]}")
    assert wait_for(node, boot.recovery_step(PVE01, facts)) == (0, "")
    assert node.found(ticket) == SUCCEEDED
    result, status = run(node, arm)
    assert result.fate is REFUSED
    assert "the node has rebooted" in status.err
    in_this_boot = replace(
        node.ticket(*arm.argv, guard=arm.guard), boot_id=node.sh("cat /proc/sys/kernel/random/boot_id").strip()
    )
    result, status = node.ran(in_this_boot)
    assert (result.fate, status.err.partition(":")[0]) == (REFUSED, "boot ID")
    assert len(node.lab.boots(PVE01)) == boots + 1


def test_the_gates_let_an_offline_member_return_and_no_other_leave(node, lab_reader):
    lab = node.lab
    lab.kill("pve03")
    lab.wait_members(2)
    facts = read_facts(lab_reader)
    assert [finding.code for finding in gates.check(PVE01, facts) if finding.blocks] == ["reboot.nodes-offline"]
    wait = gates.wait_step(PVE01, facts)
    assert wait_for(node, wait) == (0, "")
    lab.start("pve03")
    lab.wait_members(3)
    assert wait_for(node, wait) == (0, "")
    lab.kill("pve02")
    lab.wait_members(2)
    output = node.nodes.probe(PVE01, wait.argv, node.nodes.host(PVE01).fingerprint)
    assert (output.exit, output.stdout.partition(":")[0]) == (NOT_YET, "ring")
    lab.start("pve02")
    lab.wait_members(3)
