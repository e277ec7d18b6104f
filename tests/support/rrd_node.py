"""A node's RRD files, written by the real RRDtool and rrdcached. The definitions follow pve-cluster's pmxcfs/status.c."""

import shutil
import subprocess
import time
from contextlib import contextmanager

from bot.cluster.pve.rrd_history import RrdHistory
from bot.core.action import CommandResult

MIDNIGHT = 1_767_225_600  # 2026-01-01 UTC
MEMORY, TRAFFIC = 8 << 30, 100 << 20  # at full load, in bytes and in bytes a second
_COUNTERS = ("netin", "netout", "diskread", "diskwrite")
# pve-cluster 8.1.3, and the columns that 9.1.6 appends.
_COLUMNS = {
    "vm": "maxcpu cpu maxmem mem maxdisk disk netin netout diskread diskwrite",
    "node": "loadavg maxcpu cpu iowait memtotal memused swaptotal swapused roottotal rootused netin netout",
}
_PRESSURES = "pressureiosome pressureiofull pressurememorysome pressurememoryfull"
_COLUMNS_OF_9 = {
    "vm": f"memhost pressurecpusome pressurecpufull {_PRESSURES}",
    "node": f"memavailable arcsize pressurecpusome {_PRESSURES}",
}
_ARCHIVES = {8: "1:70 30:70 180:70 720:70 10080:70", 9: "1:1440 30:1440 360:1440 10080:570"}


def is_installed():
    has_programs = all(map(shutil.which, ("rrdtool", "rrdcached", "perl")))
    return has_programs and subprocess.run(["perl", "-MRRDs", "-e1"], capture_output=True, check=False).returncode == 0


class RrdNode:
    """The files of VM 100 or of the node pve01. A load is a function of a minute's age, which gives a share or None."""

    def __init__(self, root, kind="vm", now_s=MIDNIGHT + 28 * 60):
        self.root, self.kind, self.now_s = root, kind, now_s
        self.name = "100" if kind == "vm" else "pve01"
        self._socket = root / "sock"

    def path(self, version):
        return self.root / (f"pve2-{self.kind}" if version == 8 else f"pve-{self.kind}-9.0") / self.name

    def _columns(self, version):
        return _COLUMNS[self.kind].split() + (_COLUMNS_OF_9[self.kind].split() if version == 9 else [])

    def create(self, version, *options):
        columns = [f"DS:{name}:{'DERIVE' if name in _COUNTERS else 'GAUGE'}:120:0:U" for name in self._columns(version)]
        archives = [
            f"RRA:{function}:0.5:{rows}" for function in ("AVERAGE", "MAX") for rows in _ARCHIVES[version].split()
        ]
        self.path(version).parent.mkdir(exist_ok=True)
        options = options or ("--start", str(MIDNIGHT - 5 * 86_400))
        argv = ["rrdtool", "create", self.path(version), "--step", "60", *options, *columns, *archives]
        subprocess.run(argv, check=True, timeout=60)

    def record(self, version, load, oldest=1500, newest=0):
        """Write the minutes from `oldest` to `newest`. The one of age 0 has just ended."""
        if not self.path(version).exists():
            self.create(version)
        updates, counter = [], 0
        for age in range(oldest, newest - 1, -1):
            values = {"maxmem": MEMORY, "memtotal": MEMORY}  # pvestatd also publishes a stopped guest's limits
            if (share := load(age)) is not None:
                counter += round(60 * share * TRAFFIC)
                values |= {"cpu": share, "iowait": share, "mem": share * MEMORY, "memused": share * MEMORY}
                values |= dict.fromkeys(_COUNTERS, counter)
            fields = [values.get(name, "U") for name in self._columns(version)]
            updates.append(":".join(map(str, [self.now_s - 60 * age, *fields])))
        daemon = ("--daemon", f"unix:{self._socket}") if self._socket.exists() else ()
        # A message to rrdcached has at most 4 KiB.
        batches = [updates[start : start + 10] for start in range(0, len(updates), 10)]
        script = "".join(" ".join(["update", *daemon, str(self.path(version)), *batch]) + "\n" for batch in batches)
        replies = subprocess.run(["rrdtool", "-"], input=script, capture_output=True, text=True, check=True, timeout=60)
        assert replies.stdout.count("OK") == len(batches), replies.stdout

    def migrate(self):
        """Do what proxmox-rrd-migration-tool did in the first releases of version 9."""
        self.create(9, "--source", self.path(8))
        self.path(8).rename(f"{self.path(8)}.old")

    @contextmanager
    def caching(self):
        """Run rrdcached. It writes an update only when it is asked for that file."""
        options = ["-g", "-B", "-b", self.root, "-l", f"unix:{self._socket}", "-p", self.root / "pid", "-w", "3600"]
        with subprocess.Popen(["rrdcached", *options, "-f", "7200"], stderr=subprocess.DEVNULL) as daemon:
            try:
                deadline = time.monotonic() + 20
                while not self._socket.exists():
                    assert daemon.poll() is None
                    assert time.monotonic() < deadline
                    time.sleep(0.01)
                yield self
            finally:
                daemon.terminate()

    def read(self):
        command = RrdHistory.COMMAND
        """Run the bot's read, 20 seconds into the current minute."""
        perl, flags, script, name = command
        local = {
            "/var/lib/rrdcached/db": self.root,
            "/var/run/rrdcached.sock": self._socket,
            "int(time / 60)": f"int({self.now_s + 20} / 60)",
        }
        for original, value in local.items():
            assert original in script
            script = script.replace(original, str(value))
        argv = [perl, flags, script, name, self.kind, self.name]
        done = subprocess.run(argv, capture_output=True, text=True, check=False, timeout=60)
        return CommandResult("pve01", done.returncode, done.stdout, done.stderr)
