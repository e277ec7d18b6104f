"""Record the package reads in a lab node. Run as root: `python -m tests.real_pve.record_apt [ROOT]`.

ROOT holds another Debian release's apt and its dependencies, unpacked with `dpkg-deb -x`, to use instead of the host's.
"""

import json
import subprocess
import sys
from pathlib import Path

from bot.cluster.packages.dpkg import DpkgState
from bot.cluster.packages.kernels import Kernels
from bot.cluster.packages.repositories import Repositories
from bot.cluster.packages.scripts import REFRESH_ARGV
from bot.cluster.packages.space import PackageSpace
from bot.cluster.packages.transaction import PendingRepair, PendingUpgrade
from tests.lab.disk import KERNEL
from tests.lab.dummy_packages import Package, kernel
from tests.lab.lab import Lab
from tests.lab.mirror import UNAUTHORIZED_URL, serve_mirror

DATA = Path(__file__).parents[1] / "data" / "apt"
NODE = "pve01"
UNPACK = r"""mkdir -p /root/apt/methods; cd /root/apt; tar x; lib=$PWD/usr/lib/x86_64-linux-gnu
wrap() { printf '#!/bin/sh\nexec %s "$@"\n' "$lib/ld-linux-x86-64.so.2 --library-path $lib $PWD/$2" >$1; chmod +x $1; }
for method in usr/lib/apt/methods/*; do wrap methods/${method##*/} $method; done
wrap /usr/bin/apt-get "usr/bin/apt-get -o Dir::Bin::methods=$PWD/methods"
"""


def use_unpacked_apt(lab, root):
    with subprocess.Popen(["tar", "-C", root, "-c", "usr"], stdout=subprocess.PIPE) as tar:
        lab.exec(NODE, "sh", "-ec", UNPACK, stdin=tar.stdout, check=True)


def record(lab, mirror):
    def read(*facts):
        runs = {fact: lab.exec(NODE, *fact.ARGV) for fact in facts}
        return {
            fact.__name__: {"argv": fact.ARGV, "exit": run.returncode, "stdout": run.stdout, "stderr": run.stderr}
            for fact, run in runs.items()
        }

    def sh(script):
        lab.exec(NODE, "sh", "-ec", script, check=True)

    yield "current", read(PendingUpgrade, Kernels, Repositories, PackageSpace)
    conflicting = Package("pve-cluster", "9.1.1", depends="apt\nConflicts: lab-failing")
    mirror.publish(*kernel("6.17.99-1-pve"), Package("lab-slow", "2"), Package("lab-conffile", "1:2~rc1"), conflicting)
    sh("apt-get update; apt-mark hold lab-slow; apt-mark auto lab-failing")
    yield "pending", read(PendingUpgrade, DpkgState)
    sh("cd /root; apt-get download proxmox-kernel-6.17; dpkg --unpack *.deb")
    yield "interrupted", read(PendingUpgrade, PendingRepair, DpkgState)
    sh("apt-get -y --fix-broken install")
    yield "new-kernel", read(Kernels)
    sh(f"mkdir -p /etc/kernel; cd /etc/kernel; printf {KERNEL} >next-boot-pin; echo 6.17.99-1-pve >proxmox-boot-pin")
    yield "pinned", read(Kernels)
    mirror.add_source(NODE, "enterprise", UNAUTHORIZED_URL)
    lab.exec(NODE, *REFRESH_ARGV, check=True)
    yield "unauthorized", read(Repositories)


if __name__ == "__main__":
    with Lab("record-apt") as booted:
        booted.up(count=1, links=1)
        if sys.argv[1:]:
            use_unpacked_apt(booted, sys.argv[1])
        version = booted.exec(NODE, "apt-get", "--version", check=True).stdout.split()[1]
        with serve_mirror(booted) as served:
            (DATA / f"{version}.json").write_text(json.dumps(dict(record(booted, served)), indent=1) + "\n")
