"""Run a node script's real text against a copy of a simulated node, to see which Perl tools it starts.

The simulator itself answers reads and steps by their name, without running them.
"""

import os
import re
import shlex
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread

from bot.cluster.operations.evacuate.scripts import request_migration
from bot.demo.cluster import reads
from bot.demo.cluster.changes import resolve_program
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.model.guest_starts import unpause
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import ProcessOutput
from bot.demo.cluster.simulated import SimulatedCluster
from tests.support.perl_tools import TOOL_NAMES

_TEXT_TOOLS = "awk cat cut date env grep head mktemp mv rm sed seq sh sort tail tee timeout tr wc xargs"
_NODE_PATH = re.compile(r"(?<![\w/@])(?=/(?:etc|proc|run|sys|var)/)")
_WRITTEN = re.compile(r"/etc/pve/(?!local/|.*[.](pem|key)$)")
# Each stand-in reports its command line, then runs the reply, which arrives as a shell script.
_STAND_IN = """#!/bin/sh
case ${{0##*/}}:$* in
  perl:*-MPVE::* | perl:*"use PVE::"* | perl:*"require PVE::"*) set -- -MPVE:: ;;
  perl:*query-status*) for socket; do :; done; exec cat "$socket" 2>/dev/null ;;
  perl:*) exec {perl} "$@" ;;
esac
{mkfifo} {root}/$$ && echo "$$ ${{0##*/}} $*" >{root}/calls && exec sh {root}/$$
"""
_TIMEOUT_S = 60


class ScriptNode:
    """The files of /etc/pve and of the running guests, in a directory. Stand-ins for the tools keep them current."""

    def __init__(self, state, node):
        self._cluster = SimulatedCluster(state, defects=NONE, pace=0)
        self._node = node
        self._boots = 0
        self._tasks = ""

    def run(self, argv):
        """Return the result of a command, and the command lines of the stand-ins that it started."""
        calls = []
        with TemporaryDirectory(prefix="script-node-") as name:
            root = Path(name)
            _install_programs(root)
            self._write_files(root)
            (root / "etc/pve/local").symlink_to(f"nodes/{self._node}")
            command = [_NODE_PATH.sub(name, word) for word in argv]
            options = {"env": {"PATH": f"{root}/bin", "TMPDIR": name, "LC_ALL": "C"}, "cwd": root, "input": ""}
            with self._serving(root, calls):
                process = subprocess.run(
                    command, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False, **options
                )
        assert ": not found" not in process.stderr, f"a stand-in is missing: {process.stderr}"
        return ProcessOutput(process.stdout, process.stderr, process.returncode), calls

    @contextmanager
    def _serving(self, root, calls):
        def serve(requests):
            while line := requests.readline().strip():
                pid, *argv = line.decode().split()
                calls.append(tuple(argv))
                output = self._answer(tuple(argv))
                self._write_files(root)
                stdout, stderr = shlex.quote(output.stdout), shlex.quote(output.stderr)
                (root / pid).write_text(f"printf %s {stdout}; printf %s {stderr} >&2; exit {output.exit}\n")

        os.mkfifo(root / "calls")
        with (root / "calls").open("r+b", buffering=0) as requests:
            thread = Thread(target=serve, args=(requests,), daemon=True)
            thread.start()
            try:
                yield
            finally:
                requests.write(b"\n")
                thread.join(_TIMEOUT_S)

    def _answer(self, argv):
        if argv[:2] == ("qm", "resume"):
            self._cluster.change(lambda state: unpause(state, {int(argv[2])}))
        match argv:
            case ("qm" | "pct", "status", vmid, *options):
                return self._status(int(vmid), is_verbose=bool(options))
            case ("lvs", *options) if "--nosuffix" in options:
                return self._list_volumes()
            case ("lxc-info", "-n", vmid, "-p"):
                return ProcessOutput(f"PID: {self._pid(int(vmid))}\n" if int(vmid) in self._running() else "")
            case (
                ("perl" | "journalctl", *_)
                | ("pvesm", "extractconfig", _)
                | ("qm" | "pct", "resume" | "snapshot" | "delsnapshot", *_)
            ):
                return ProcessOutput()
            case ("pvesh", "get", path, *_) if path.endswith(("/migrate", "/replication", "/content")):
                return ProcessOutput("[]\n" if path.endswith("/content") else "{}\n")
        return self._change(argv) or self._cluster.run(self._node, argv)

    def _change(self, argv):
        match argv:
            case ("qm" | "pct", "start" | "reboot" | "reset" | "shutdown" | "stop" as subcommand, vmid, *_):
                self._boots += subcommand in {"reboot", "reset"}
                pve = self._cluster.situation.pve_of(self._node)
                return self._write(power=pve.power_with({int(vmid): subcommand not in {"shutdown", "stop"}}))
            case ("qm" | "pct", "unlock", _):
                return self._write(locks=())
            case ("qm" | "pct", "rollback", vmid, _):
                self._tasks += f"UPID:{self._node}:1:1:1:qmrollback:{vmid}:root@pam: 1 1 OK\n"
                return self._change(("qm", "stop", vmid))
            case ("ha-manager", "migrate", sid, target):
                return self._simulate(request_migration(target, [sid]))
            case ("qm" | "pct", "migrate", *_) | ("ha-manager", "set" | "crm-command", *_):
                return self._simulate(argv)
        return None

    def _list_volumes(self):
        state = self._cluster.situation
        disks = {guest.id: guest.volume.partition(":")[2] for guest in state.layout.guests}
        copies = [f"snap_{disks[each.vmid]}_{each.name}" for each in state.pve_of(self._node).snapshots]
        rows = [f"  {name}:Vwi---tz--:8388608:0:::::\n" for name in (*disks.values(), *copies)]
        return ProcessOutput("".join(("  data:twi-aotz--:536870912:0:0.00:10.94:4194304::\n", *rows)))

    def _status(self, vmid, *, is_verbose):
        if vmid not in self._running():
            return ProcessOutput("status: stopped\n")
        return ProcessOutput(f"pid: {self._pid(vmid)}\n" * is_verbose + "status: running\n")

    def _write(self, **fields):
        self._cluster.change(lambda state: pmxcfs.write(state, self._node, **fields))
        return ProcessOutput()

    def _simulate(self, argv):
        if argv[:3] == ("ha-manager", "crm-command", "stop"):
            argv = ("ha-manager", "set", argv[3], "--state", "stopped")
        for stage in resolve_program(argv).stages:
            output = self._cluster._run_stage(self._node, stage).said
        return output

    def _running(self):
        listed = guests(self._cluster.situation, self._node)
        return {vmid: kind for vmid, node, kind, runs in listed if runs and node == self._node}

    def _pid(self, vmid):
        return 100 * vmid + self._boots

    def _write_files(self, root):
        """Replace only what has changed, because a background job of the script may be reading."""
        files = {root / path.lstrip("/"): text for path, text in self._files().items()}
        for folder in ("etc", "proc", "run", "sys"):
            for path in (root / folder).rglob("*"):
                if path.is_file() and path not in files:
                    path.unlink()
        for path, text in files.items():
            if not path.exists() or path.read_text() != text:
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text)

    def _files(self):
        simulated = reads._files(self._cluster._host(self._node))
        files = {path: read() for path, read in simulated.items() if _WRITTEN.match(path)}
        sockets = "Num RefCount Protocol Flags Type St Inode Path\n"
        for vmid, kind in self._running().items():
            pid = self._pid(vmid)
            if kind == "qemu":
                pid_file = f"/run/qemu-server/{vmid}.pid"
                files[pid_file] = f"{pid}\n"
                files[f"/run/qemu-server/{vmid}.qmp"] = dict(self._cluster.situation.paused_guests).get(vmid, "running")
                files[f"/proc/{pid}/cmdline"] = "\0".join(("/usr/bin/kvm", "-id", str(vmid), "-pidfile", pid_file, ""))
            else:
                files[f"/sys/fs/cgroup/lxc/{vmid}/cgroup.events"] = "populated 1\nfrozen 0\n"
                sockets += f"0: 00000002 00000000 00010000 0001 01 {pid} @/var/lib/lxc/{vmid}/command\n"
        return files | {"/proc/net/unix": sockets, "/var/log/pve/tasks/active": self._tasks}


def _install_programs(root):
    """PATH holds nothing else, so a script cannot change this machine."""
    (root / "bin").mkdir()
    for tool in _TEXT_TOOLS.split():
        (root / "bin" / tool).symlink_to(shutil.which(tool))
    (root / "bin/sleep").symlink_to(shutil.which("true"))
    (root / "bin/pgrep").symlink_to(shutil.which("false"))
    stand_in = root / "stand-in"
    stand_in.write_text(_STAND_IN.format(root=root, mkfifo=shutil.which("mkfifo"), perl=shutil.which("perl")))
    stand_in.chmod(0o755)
    for tool in (*TOOL_NAMES, "perl", "lvs", "lxc-info", "journalctl"):
        (root / "bin" / tool).symlink_to(stand_in)
