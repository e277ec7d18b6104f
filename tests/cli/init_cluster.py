"""A cluster for `init`: one real sshd with a private /etc/pve, listening on a loopback address for each node."""

import json
import re
import shutil
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from bot.cluster.pve.members import Members
from bot.connectors.ssh.host_keys import read_known_hosts
from tests.cli.node import NEEDED, _path, _programs
from tests.connectors.ssh.sshd import Sshd, running_sshd

ADDRESSES = {"pve01": "127.0.0.1", "pve02": "127.0.0.12", "pve03": "127.0.0.13"}


@dataclass(frozen=True)
class Cluster:
    sshd: Sshd
    folder: Path

    @property
    def authorized_keys(self):
        return self.folder / "pve/priv/authorized_keys"

    @property
    def roots_keys(self):
        return self.folder / "root/.ssh/authorized_keys"

    @property
    def key_copy(self):
        return self.folder / "root/.ssh/authorized_keys2"

    def fingerprint(self, kind="ed25519"):
        return read_known_hosts(f"host {self.sshd.public(kind)}", "host", 22).fingerprints[0]

    def reset(self):
        """Proxmox writes ssh_known_hosts without a final newline, and some editors do that to authorized_keys."""
        self.authorized_keys.write_text((self.folder / "admin.pub").read_text().strip())
        self.key_copy.unlink(missing_ok=True)
        self.roots_keys.unlink(missing_ok=True)
        self.roots_keys.symlink_to("/etc/pve/priv/authorized_keys")
        for name in ("pve01", "pve02"):
            (self.folder / f"pve/nodes/{name}/ssh_known_hosts").write_text(f"{name} {self.sshd.public('rsa')}")
        (self.folder / "pve/priv/known_hosts").write_text(f"pve03 {self.sshd.public('rsa')}\n")
        self.set_members()

    def set_members(self, *, quorate=1, standalone=False, me="pve01", **other_nodes):
        nodes = {name: {"id": int(name[-1]), "online": 1, "ip": ip} for name, ip in ADDRESSES.items()} | other_nodes
        cluster = {"cluster": {"name": "pve-prod", "version": 14, "quorate": quorate}, "nodelist": nodes}
        number = [read.argv for read in NEEDED].index(Members.ARGV)
        (self.folder / f"{number}.out").write_text(json.dumps({"nodename": me} | ({} if standalone else cluster)))

    def ssh_config(self, known_hosts):
        return (
            f"Host node\n HostName 127.0.0.1\nHost *\n Port {self.sshd.port}\n User root\n"
            f" IdentityFile {self.folder}/user\n IdentitiesOnly yes\n IdentityAgent none\n HashKnownHosts yes\n"
            f" UserKnownHostsFile {known_hosts}\n GlobalKnownHostsFile /dev/null\n"
            " KexAlgorithms curve25519-sha256\n"  # the default, sntrup761, is slow
        )


@contextmanager
def running_cluster(folder, *settings):
    _programs(folder)
    for output in folder.glob("*.out"):  # init connects to the addresses that it discovers
        output.write_text(re.sub(r"\b10\.0\.(?=\d+\.\d)", "127.0.", output.read_text()))
    for name in ("pve/priv", "pve/nodes/pve01", "pve/nodes/pve02", "root/.ssh", "etc/pve"):
        (folder / name).mkdir(parents=True)
    (folder / "etc/nsswitch.conf").write_text("passwd: files\ngroup: files\nshadow: files\nhosts: files\n")
    (folder / "etc/hosts").write_text("127.0.0.15 pve05\n")
    mounts = (
        f"mount -t tmpfs none /mnt && cp -r {folder}/etc /mnt && mount -t overlay -o lowerdir=/mnt/etc:/etc none /etc && "
        f'mount --bind {folder}/pve /etc/pve && mount --bind {folder}/root /root && exec "$@"'
    )
    listen = [f"ListenAddress {address}" for address in (ADDRESSES["pve02"], ADDRESSES["pve03"], "::1")]
    inside = ["unshare", "-m", "sh", "-c", mounts, "sh"]
    with running_sshd(folder, *listen, *settings, inside=inside, path=_path(folder)) as sshd:
        shutil.move(folder / "user.pub", folder / "admin.pub")
        (folder / "user.pub").symlink_to(folder / "root/.ssh/authorized_keys")  # sshd's AuthorizedKeysFile
        yield Cluster(sshd, folder)
