"""The `pveversion` command; `-v` lists package versions."""

from .command import echo
from .files import read
from .settings import setting

BUILD, KERNEL = "42db4a6cf33dac83", read("/proc/sys/kernel/osrelease").strip()


def version() -> str:
    return str(setting("version", "9.1.1"))


def run(args: list[str]) -> None:
    if not args:
        echo(f"pve-manager/{version()}/{BUILD} (running kernel: {KERNEL})")
        return
    packages = {
        "proxmox-ve": f"{version()[:3]}.0 (running kernel: {KERNEL})",
        "pve-manager": f"{version()} (running version: {version()}/{BUILD})",
        "corosync": _corosync(),
        "libknet1": "1.31",
        "libpve-cluster-perl": "9.1.6",
        "pve-cluster": "9.1.6",
        "pve-ha-manager": "5.2.0",
        "qemu-server": "9.2.6",
    }
    echo("\n".join(f"{name}: {version}" for name, version in packages.items()))


def _corosync():
    from .programs import run as run_program

    return run_program("corosync", "-v").stdout.partition("version '")[2].partition("'")[0]
