"""`check` fails only on a node that cannot tell its version and its cluster."""

from bot.actions import load_actions
from bot.commands.reads.node_reads import list_node_reads


def test_required_reads():
    assert {" ".join(read.argv) for read in list_node_reads(load_actions()) if read.is_required} == {
        "cat /etc/pve/.members",
        "cat /etc/pve/corosync.conf",
        "corosync-quorumtool -siH",
        "dpkg-query --status pve-manager",
    }
