"""Shell access and power control for the hosts, without the bot."""

import shlex
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from tests.acceptance.inventory import HostEntry

_SSH_OPTIONS = ("BatchMode=yes", "ConnectTimeout=10", "ServerAliveInterval=10", "ControlPath=none", "LogLevel=ERROR")
_COMMAND_TIMEOUT_S = 600
_DROP_ALL = (
    "add table inet acceptance; "
    "add chain inet acceptance i { type filter hook input priority 0; policy drop; }; "
    "add rule inet acceptance i iifname lo accept"
)
_BOOT_TIMEOUT_S = 900


class HostError(Exception):
    """A host is unreachable, a command failed, or a condition did not come true."""


class Host:
    def __init__(self, name: str, address: str, ssh_config: Path | None) -> None:
        self.name = name
        self.address = address
        config = ("-F", str(ssh_config)) if ssh_config else ()
        self._ssh = ("ssh", *config, *(f"-o{option}" for option in _SSH_OPTIONS), f"root@{address}")

    def __repr__(self) -> str:
        return self.name

    def run(self, script: str) -> str:
        """Run a shell script as root, stop at its first error, and return its output."""
        return self._execute([*self._ssh, f"LC_ALL=C sh -ec {shlex.quote(script)}"], script)

    def responds(self) -> bool:
        try:
            self.run("true")
        except HostError:
            return False
        return True

    def wait_for(self, condition: str, timeout_s: float = 180) -> None:
        """Wait until a shell command succeeds, also while the host is unreachable."""
        deadline = time.monotonic() + timeout_s
        while True:
            try:
                self.run(f"for _ in $(seq 10); do if {condition}; then exit; fi; sleep 1; done; exit 1")
            except HostError as error:
                if time.monotonic() > deadline:
                    raise HostError(f"{self}: not true within {timeout_s} s: {condition}") from error
                time.sleep(1)
            else:
                return

    def _execute(self, argv: list[str], script: str) -> str:
        command = script.strip().partition("\n")[0]
        options = {"stdin": subprocess.DEVNULL, "capture_output": True, "errors": "replace"}
        try:
            process = subprocess.run(argv, timeout=_COMMAND_TIMEOUT_S, check=False, **options)
        except subprocess.TimeoutExpired:
            raise HostError(f"{self}: `{command}` timed out") from None
        if process.returncode:
            raise HostError(f"{self}: `{command}` exited with {process.returncode}: {process.stderr.strip()}")
        return process.stdout.strip()


class Node(Host):
    """A Proxmox VE host. A scenario counts the boots that it causes in `planned_boots`."""

    def __init__(self, entry: HostEntry, ssh_config: Path | None) -> None:
        super().__init__(entry.name, entry.address, ssh_config)
        self.links = entry.links
        self.power = entry.power
        self.bmc = entry.bmc
        self.ceph_disk = entry.ceph_disk
        self.planned_boots = 0
        self.was_frozen = False
        self.has_failed = False  # in the current scenario
        self._freeze_command = entry.freeze

    def freeze(self) -> None:
        self.was_frozen = True
        self.has_failed = True
        self._execute(["sh", "-c", self._freeze_command], "freeze")

    def power_off(self) -> None:
        self.has_failed = True
        self._execute(["sh", "-c", self.power.off], "power.off")

    def cut_power(self) -> None:
        self.run("sync")  # keep the journal, from which the boots are counted
        self.power_off()
        if self.responds():
            raise HostError(f"{self} still responds after its power.off command")

    @contextmanager
    def isolated_until_power_cut(self) -> Iterator[None]:
        """Drop all network traffic to the node. The rules are lost with the power."""
        self.run(f"sync; systemd-run --quiet --on-active=2 --timer-property=AccuracySec=1 nft '{_DROP_ALL}'")
        try:
            time.sleep(10)
            if self.responds():
                raise HostError(f"{self} still responds behind its nftables rules")
            yield
        finally:
            self.power_off()

    def power_on(self) -> None:
        self.planned_boots += 1
        self._execute(["sh", "-c", self.power.on], "power.on")

    def wait_for_login(self) -> None:
        self.wait_for("test -e /etc/pve/.members", _BOOT_TIMEOUT_S)

    def wait_for_members(self, count: int) -> None:
        self.wait_for(f"corosync-quorumtool -s | grep -qx 'Nodes: *{count}'")

    def wait_until_ready(self) -> None:
        """Wait for the end of the boot, with all three nodes in the cluster."""
        self.wait_for_login()
        self.wait_for_members(3)
        self.wait_for("grep -q '\"quorate\": 1' /etc/pve/.members")
        self.wait_for("systemctl is-system-running | grep -qxE 'running|degraded'")


def on_each(hosts: Iterable[Host], function: Callable) -> list:
    """Call a function for all hosts at once, and return the results in order."""
    with ThreadPoolExecutor() as pool:
        return list(pool.map(function, hosts))
