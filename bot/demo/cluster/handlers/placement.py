"""Simulate the reads that placement adds: guest configurations, processors and bridges."""

from __future__ import annotations

from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.host.hardware import Interfaces, Processor
from bot.cluster.pve.guest_needs import GuestConfigs
from bot.cluster.pve.resources import LXC, QEMU
from bot.demo.cluster.handlers.disk import FOLDERS, NODES
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import ProcessOutput

_CPUINFO = (
    "vendor_id\t: AuthenticAMD\ncpu family\t: 25\nmodel\t\t: 1\nmodel name\t: AMD EPYC 7313P 16-Core Processor\n"
    "flags\t\t: fpu sse4_2 aes avx avx2 svm\n"
)
_LINES = {
    QEMU: ("cores: 2", "cpu: x86-64-v2-AES", "memory: 4096", "net0: virtio,bridge=vmbr0"),
    LXC: ("cores: 2", "memory: 1024", "net0: name=eth0,bridge=vmbr0,ip=dhcp,type=veth"),
}
_CONFIGS = GuestConfigs.argv()


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv[: len(_CONFIGS)] == _CONFIGS:
        folders = argv[len(_CONFIGS) :]
        own = ((id_, node, kind) for id_, node, kind, _ in guests(host.now, host.node) if f"{NODES}/{node}" in folders)
        text = "".join(
            f"{NODES}/{node}/{FOLDERS[kind]}/{id_}.conf:{line}\n" for id_, node, kind in own for line in _LINES[kind]
        )
        return ProcessOutput(text, "", int(not text))
    match argv:
        case Processor.ARGV:
            return ProcessOutput(_CPUINFO)
        case Interfaces.ARGV:
            return ProcessOutput("eno1\nlo\nvmbr0\n")
        case LoadBalancer.ARGV:
            return ProcessOutput("", f"grep: {argv[-1]}: No such file or directory\n", 2)
    return None


HANDLER = ReadHandler(_answer)
