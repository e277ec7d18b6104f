"""A round of the health watch stays a light load. `benchmarks/watch.py` measures it on a node."""

import shlex
import shutil
import subprocess
from unittest.mock import patch

import pytest

from bot.app.factories.base import node_reader
from bot.connectors.ssh.batch_protocol import split_batches
from bot.demo.cluster.simulated import SimulatedCluster, pve_prod
from bot.services.monitoring import snapshot
from tests.support.fake_guests import START_GUESTS
from tests.support.simulated_nodes import SimulatedNodes

# Of the 100 in docs/watch.md, the rest is for sudo, Ceph, ZFS and the journal queries that follow a fault.
MAX_PROCESSES = 78
MAX_BATCHES = 2  # each logs a line, and some rounds also list the backups
ISOLATED = ("unshare", "--map-root-user", "--net", "--pid", "--fork", "--mount-proc")
# These would query the machine that runs the test.
STUBS = ("journalctl", "systemctl", "corosync-cmapctl", "corosync-quorumtool", "lvs", "dmsetup", "zpool", "hostname")


@pytest.fixture(scope="module")
def batches():
    """The reads of one round on the first node, which also reads the cluster-wide files."""
    nodes = SimulatedNodes(SimulatedCluster(pve_prod(ceph=True)))
    with patch.object(nodes, "ask", wraps=nodes.ask) as ask:
        nodes.as_cluster().background_collector().gather(snapshot.Facts, snapshot.followup_reads)
    sent = []
    for asked in ask.call_args_list:
        calls = [call for call in asked.args[0] if call.node == "pve01"]
        sent += [calls[part] for part in split_batches(calls, sudo=True, reader=node_reader())]
    return sent


def test_round_needs_few_calls_of_sudo(batches):
    assert len(batches) <= MAX_BATCHES
    assert all(map(node_reader().batch_command, batches))


def test_each_batch_fits_one_exec_of_the_root_login(batches):
    """Without the reader, the scripts themselves are on the command line."""
    for calls in batches:
        assert len([*split_batches(calls, sudo=False, reader=None)]) == 1


def test_round_starts_few_processes_with_many_guests(batches, tmp_path):
    if not shutil.which("unshare") or subprocess.run([*ISOLATED, "true"], check=False).returncode:
        pytest.skip("needs user namespaces")
    for program in STUBS:
        (tmp_path / program).symlink_to("/bin/true")
    (tmp_path / "reader").write_text(node_reader().program.replace('PATH => "', f'PATH => "{tmp_path}:'))
    reads = [f"perl -T reader {shlex.join(node_reader().batch_command(calls)[3:])} >>output" for calls in batches]
    next_pid = "sh -c 'echo $$'"
    lines = ["mount -t tmpfs run /run", 'perl -e "$0" 32 32', next_pid, *reads, next_pid, "exit"]
    pids = subprocess.check_output([*ISOLATED, "sh", "-ec", "\n".join(lines), START_GUESTS], cwd=tmp_path)
    before, after = map(int, pids.split())
    output = (tmp_path / "output").read_bytes()
    assert (output.count(b"\nqemu 10"), output.count(b"\nlxc 20")) == (32, 32)
    assert after - before - 1 <= MAX_PROCESSES
