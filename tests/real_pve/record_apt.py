"""Record the package reads in a lab node. Run as root: `python -m tests.real_pve.record_apt [ROOT]`.

ROOT holds another Debian release's apt and its dependencies, unpacked with `dpkg-deb -x`, to use instead of the host's.
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

from bot.cluster.host.repositories import Repositories, SourceOrigins
from bot.cluster.packages.boot_path import BootPath
from bot.cluster.packages.dpkg import DpkgState
from bot.cluster.packages.kernels import Kernels
from bot.cluster.packages.last_install import LastInstall
from bot.cluster.packages.scripts import INSTALL_ARGV, REFRESH_ARGV
from bot.cluster.packages.space import PackageSpace, UpgradeSize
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
# A module that builds wherever the headers are, unless /root/broken exists.
DKMS_CONF = """PACKAGE_NAME=lab-nic
PACKAGE_VERSION=1.0
BUILT_MODULE_NAME[0]=lab-nic
DEST_MODULE_LOCATION[0]=/updates
MAKE[0]='test ! -e /root/broken && touch lab-nic.ko && true'
CLEAN=true
STRIP[0]=no
AUTOINSTALL=yes
"""
RUN_HOOKS = "run-parts --exit-on-error --arg=6.17.99-1-pve /etc/kernel/postinst.d >&2"


def add_dkms_module(lab):
    """Unpack Debian's dkms in the node, and install a dummy module for the running kernel."""
    with tempfile.TemporaryDirectory() as folder:
        unpack = 'apt-get -qq download dkms kmod; for deb in *.deb; do dpkg-deb -x "$deb" root; done; tar -C root -c .'
        with subprocess.Popen(["sh", "-ec", unpack], cwd=folder, stdout=subprocess.PIPE) as tar:
            lab.exec(NODE, "tar", "-C", "/", "-x", "--keep-directory-symlink", stdin=tar.stdout, check=True)
    script = f"""mkdir -p /usr/src/lab-nic-1.0 /lib/modules/{KERNEL}/build/include
    cd /usr/src/lab-nic-1.0; cat >dkms.conf; touch lab-nic.c; dkms install lab-nic/1.0 -k {KERNEL}"""
    lab.exec(NODE, "sh", "-ec", script, input=DKMS_CONF, check=True)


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

    yield "current", read(PendingUpgrade, Kernels, Repositories, PackageSpace, SourceOrigins, UpgradeSize, LastInstall)
    conflicting = Package("pve-cluster", "9.1.1", depends="apt\nConflicts: lab-failing")
    mirror.publish(*kernel("6.17.99-1-pve"), Package("lab-slow", "2"), Package("lab-conffile", "1:2~rc1"), conflicting)
    sh("apt-get update; apt-mark hold lab-slow; apt-mark auto lab-failing")
    yield "pending", read(PendingUpgrade, DpkgState, UpgradeSize)
    sh("cd /root; apt-get download proxmox-kernel-6.17; dpkg --unpack *.deb")
    yield "interrupted", read(PendingUpgrade, PendingRepair, DpkgState)
    sh("apt-get -y --fix-broken install")
    yield "new-kernel", read(Kernels)
    sh(f"mkdir -p /etc/kernel; cd /etc/kernel; printf {KERNEL} >next-boot-pin; echo 6.17.99-1-pve >proxmox-boot-pin")
    yield "pinned", read(Kernels)
    mirror.add_source(NODE, "enterprise", UNAUTHORIZED_URL)
    lab.exec(NODE, *REFRESH_ARGV, check=True)
    yield "unauthorized", read(Repositories, SourceOrigins)
    mirror.remove_source(NODE, "enterprise")
    add_dkms_module(lab)
    sh(RUN_HOOKS)
    yield "no-headers", read(BootPath)
    mirror.publish(Package("lab-headers", "1"))
    sh("apt-get update; apt-get -y install lab-headers")
    mirror.publish(Package("lab-headers", "2", on_upgrade=RUN_HOOKS))
    sh("apt-get update; mkdir -p /lib/modules/6.17.99-1-pve/build/include; touch /root/broken")
    lab.exec(NODE, *INSTALL_ARGV, "lab-headers=2")
    yield "build-fails", read(BootPath, LastInstall, DpkgState)
    sh("! dpkg --configure -a; ! apt-get -y install")
    yield "build-fails-in-a-shell", read(LastInstall)
    sh("rm /root/broken; dkms install lab-nic/1.0 -k 6.17.99-1-pve; apt-get -y install")
    yield "built", read(BootPath, LastInstall)


if __name__ == "__main__":
    with Lab("record-apt") as booted:
        booted.up(count=1, links=1)
        if sys.argv[1:]:
            use_unpacked_apt(booted, sys.argv[1])
        version = booted.exec(NODE, "apt-get", "--version", check=True).stdout.split()[1]
        with serve_mirror(booted) as served:
            (DATA / f"{version}.json").write_text(json.dumps(dict(record(booted, served)), indent=1) + "\n")
