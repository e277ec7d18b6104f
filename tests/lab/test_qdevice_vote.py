"""Where a real qnetd puts its vote when a node leaves or joins during a split, and that the bot predicts it."""

import os
from contextlib import contextmanager

from bot.approvals.request import State
from bot.config.loader import load
from tests.lab import qdevice_cases
from tests.lab.change_driver import assert_state, open_driver
from tests.lab.conftest import TOKEN_MS, config_file
from tests.lab.lab import Lab
from tests.lab.matrix import blocking_codes
from tests.lab.network import connector
from tests.lab.topology import QNETD

STOP = "corosync stop --node pve03"


@contextmanager
def cluster_with_qdevice(count, folder):
    with Lab(f"bot-{os.getpid()}-qdevice-vote") as lab:
        lab.up(count, qnetd=True, token=TOKEN_MS)
        qdevice_cases.install_known_hosts(lab)
        lab.ssh("pve01", f"pvecm qdevice setup {lab.address(QNETD)} --force").check_returncode()
        wait_for_vote(lab, *lab.members)
        with open_driver(load(config_file(lab, folder)), connector(lab)) as bot:
            yield lab, bot


def wait_for_vote(lab, *partition, is_granted=True):
    """Ask qnetd too: until it has decided on the new membership, corosync shows the old vote."""
    lab.wait_members(len(partition), partition, quorate=is_granted)
    ids = [str(lab.members.index(node) + 1) for node in partition]
    vote = "ACK" if is_granted else "NACK"
    for node_id in ids:
        client = f"corosync-qnetd-tool -l | sed -n '/Node ID {node_id}:/,/Vote:/p' | xargs"
        decision = rf"Membership node list: {', '.join(ids)} Vote: .*\({vote}\)"
        lab.wait_for(QNETD, command=f"{client} | grep -E '{decision}'")


def systemctl(lab, node, *words):
    lab.exec(node, "systemctl", *words, check=True)


def split_off(lab, node):
    lab.link(node, 0, "down")
    wait_for_vote(lab, *(member for member in lab.members if member != node))
    wait_for_vote(lab, node, is_granted=False)


def assert_predicted_quorum(lab, request, *partition):
    assert_state(request, State.SUCCEEDED)
    wait_for_vote(lab, *partition)
    votes = request.plan.after
    status = lab.exec(partition[0], "corosync-quorumtool", "-s").stdout
    assert votes.quorate
    assert f"Total votes:      {votes.present}\n" in status
    assert f"Expected votes:   {votes.expected}\n" in status


def test_lms_withdraws_its_vote_in_a_tie_with_a_lower_id(tmp_path):
    with cluster_with_qdevice(3, tmp_path) as (lab, bot):
        split_off(lab, "pve01")
        assert blocking_codes(bot.ask(STOP)) == {"qdevice.vote-contested"}

        systemctl(lab, "pve03", "stop", "corosync")
        wait_for_vote(lab, "pve02", is_granted=False)
        wait_for_vote(lab, "pve01", is_granted=False)  # qnetd decides only for the partition that changed
        assert_predicted_quorum(lab, bot.change("corosync start --node pve03"), "pve02", "pve03")

        systemctl(lab, "pve01", "stop", "corosync-qdevice")  # as the refusal advises
        assert_predicted_quorum(lab, bot.change(STOP), "pve02")


def test_lms_keeps_its_vote_in_a_tie_with_a_higher_id(tmp_path):
    with cluster_with_qdevice(3, tmp_path) as (lab, bot):
        split_off(lab, "pve02")
        assert_predicted_quorum(lab, bot.change(STOP), "pve01")


def test_ffsplit_votes_for_the_first_node_to_start_and_stays_with_it(tmp_path):
    with cluster_with_qdevice(2, tmp_path) as (lab, bot):
        for node in lab.members:
            systemctl(lab, node, "stop", "corosync")
        assert_predicted_quorum(lab, bot.change("corosync start --node pve02"), "pve02")

        lab.link("pve01", 0, "down")
        systemctl(lab, "pve01", "start", "corosync", "corosync-qdevice")
        wait_for_vote(lab, "pve01", is_granted=False)
        wait_for_vote(lab, "pve02")
