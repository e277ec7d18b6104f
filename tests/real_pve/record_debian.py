"""Records the reads that only involve Debian's programs. Run as root: `python -m tests.real_pve.record_debian`."""

import json
from pathlib import Path

from bot.cluster import link_cut
from bot.cluster.apt import AptTrial
from bot.cluster.candidate import Candidate
from bot.cluster.conf_test import ConfTest
from bot.cluster.corosync_unit import CorosyncUnit
from bot.cluster.host_keys import HostKeys
from bot.cluster.known_names import KnownNames
from bot.cluster.mounts import Mounts
from bot.cluster.nft_tables import NftTables
from bot.cluster.paths import Paths, Ping, Port
from bot.cluster.qdevice import QdeviceDaemon
from bot.cluster.qnetd import Qnetd, QnetdCertificates
from bot.cluster.revert_timer import RevertTimer
from bot.cluster.root_disk import RootInodes
from bot.cluster.ssh_trust import SshTrust
from bot.cluster.udp_sockets import UdpSockets
from tests.contract import worlds
from tests.contract.situations import PAIR
from tests.lab.lab import Lab

FILE = Path(__file__).parents[1] / "data" / "debian-12" / "reads.json"


def record(lab):
    lab.exec("pve01", "nft", "add", "table", "inet", link_cut.TABLE, check=True)
    lab.exec("pve01", "systemd-run", f"--unit={link_cut.UNIT}", "--on-active=1h", "true", check=True)
    peer = lab.address("pve02")
    fixed = (ConfTest, CorosyncUnit, HostKeys, Mounts, NftTables, QdeviceDaemon, RevertTimer, RootInodes, UdpSockets)
    reads = {fact: fact.ARGV for fact in fixed} | {
        AptTrial: AptTrial.argv("remove", "corosync-qdevice"),
        Candidate: Candidate.argv(lab.exec("pve01", "cat", "/etc/corosync/corosync.conf", check=True).stdout),
        KnownNames: KnownNames.argv(["pve01"]),
        Paths: Paths.argv([Ping(peer, 56)], [Port(peer, 22), Port(peer, 9)]),
        Qnetd: Qnetd.argv(),
        QnetdCertificates: QnetdCertificates.argv(),
        SshTrust: SshTrust.argv({peer: "pve02"}),
    }
    for fact, argv in reads.items():
        done = lab.exec("qnetd" if fact in {Qnetd, QnetdCertificates} else "pve01", *argv)
        yield fact.__name__, {"argv": argv, "exit": done.returncode, "stdout": done.stdout, "stderr": done.stderr}


if __name__ == "__main__":
    with Lab("record-debian") as booted:
        worlds.boot(booted, PAIR)
        FILE.write_text(json.dumps(dict(record(booted)), indent=1) + "\n")
