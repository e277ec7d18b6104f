"""The recorded healthy cluster, with the guests and storages that another run of the same programs published."""

import json
import subprocess

from bot.cluster.host.logs.kernel_log import KernelLog
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.node_metrics import FullMetrics, NodeMetrics
from bot.cluster.pve.pools import StorageLog, ThinPools, ZfsErrors, ZfsPools
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.core.action import CommandResult
from tests.real_pve.replay import DATA, replay

RECORDED = json.loads((DATA / "listings" / "workloads.json").read_text(encoding="utf-8"))


def head(vmlist=RECORDED[".vmlist"], rrd=RECORDED[".rrd"]):
    return f"==> /etc/pve/.vmlist <==\n{vmlist}\n==> /etc/pve/.rrd <==\n{rrd}"


def index_lines(*guests):
    """Build the output of the index read from (path, line, line, ...) tuples."""
    return "".join(f"/etc/pve/nodes/{path}.conf:{line}\n" for path, *lines in guests for line in lines)


def grep_index(folder, files):
    """Run the real index read on `files`, which maps paths below /etc/pve/nodes to their text."""
    for path, text in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text)
    found = subprocess.run([*GuestIndex.ARGV[:-1], folder], capture_output=True, text=True, check=True)
    return found.stdout.replace(str(folder), GuestIndex.ARGV[-1])


def ask(line, changes=None):
    """Answer `line`. `changes` maps a fact to its output, or to None for a read that sudo refuses."""
    pools = "".join(f"{row}\n" for row in RECORDED["user.cfg"].splitlines() if row.startswith("pool:"))
    outputs = {
        FullMetrics: head(),
        NodeMetrics: head(),
        GuestExits: "end\n",
        KernelLog: "now 0 0\nend\n",
        Storages: RECORDED["storage.cfg"],
        PoolMembers: pools,
        **dict.fromkeys((GuestIndex, ZfsPools, ZfsErrors, ThinPools, StorageLog), ""),
        **(changes or {}),
    }
    by_argv = {fact.ARGV: stdout for fact, stdout in outputs.items() if stdout is not None}

    def override(call):
        if call.argv not in by_argv:
            return None
        stdout = by_argv[call.argv]
        cut = len(stdout) > call.max_bytes
        return CommandResult(call.node, 0, stdout[: call.max_bytes], "", cut, int(RECORDED["at"] * 1e6))

    return replay("healthy", line, override=override)
