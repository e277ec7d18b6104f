"""Simulate the reads that placement adds: guest configurations, processors, KVM, bridges and QEMU."""

import re

from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.host.guest_support import GuestSupport
from bot.cluster.host.hardware import Interfaces, Processor
from bot.cluster.pve.firewall import FirewalledGuests
from bot.cluster.pve.machines import QemuPackages
from bot.cluster.pve.raw_options import RawOptions
from bot.cluster.pve.resources import QEMU
from bot.cluster.pve.tag_access import TagAccess
from bot.demo.cluster.handlers.disk import FOLDERS, NODES
from bot.demo.cluster.handlers.packages import installed_versions
from bot.demo.cluster.host import Argv, Files, HostContext, ReadHandler
from bot.demo.cluster.output.files import guest_config, guests
from bot.demo.cluster.program import ProcessOutput

_CPUINFO = (
    "vendor_id\t: AuthenticAMD\ncpu family\t: 25\nmodel\t\t: 1\nmodel name\t: AMD EPYC 7313P 16-Core Processor\n"
    "flags\t\t: fpu sse4_2 aes avx avx2 svm\n"
)
_SCRIPT_OUTPUTS = {
    "bridge-vlans": "bridge vmbr0 0\nport eno1\n",
    "ovs-ports": "",
    "running-machines": "",
    "snippets": "",
}
_FIXED_OUTPUTS = {
    Interfaces.ARGV: ProcessOutput("eno1\nlo\nvmbr0\n"),
    RawOptions.ARGV: ProcessOutput("", "", 1),
}


def _grep_configs(host: HostContext, pattern: str, folders: list[str]) -> ProcessOutput:
    text = "".join(
        f"{NODES}/{node}/{FOLDERS[kind]}/{id_}.conf:{line}\n"
        for id_, node, kind, _ in guests(host.now, host.node)
        if NODES in folders or f"{NODES}/{node}" in folders
        for line in filter(re.compile(pattern).search, guest_config(host.now, host.node, id_).splitlines())
    )
    return ProcessOutput(text, "", int(not text))


def _grep_settings(files: dict[str, str], argv: Argv) -> ProcessOutput:
    if argv == FirewalledGuests.ARGV:
        lines = [f"/etc/pve/{name}\n" for name, text in files.items() if name.endswith(".fw") and "enable: 1" in text]
    elif options := files.get("datacenter.cfg"):
        lines = [line for line in options.splitlines(keepends=True) if re.match(argv[-2], line)]
    else:
        return ProcessOutput("", f"grep: {argv[-1]}: No such file or directory\n", 2)
    return ProcessOutput("".join(lines), "", int(not lines))


def _guest_support(host: HostContext) -> ProcessOutput:
    """Every host path exists. /dev/kvm does if the processor supports it."""
    cpuinfo = dict(host.now.layout.processors).get(host.node, _CPUINFO)
    lines = ["kvm no" if re.search(r"(?m)^flags(?!.*\b(vmx|svm)\b)", cpuinfo) else "kvm yes"]
    for id_, _, kind, _ in guests(host.now, host.node):
        options = guest_config(host.now, host.node, id_).partition("\n[")[0].splitlines()
        is_foreign = "arch: aarch64" in options and "kvm: 1" not in options
        if kind == QEMU and (is_foreign or "kvm: 0" in options or "template: 1" in options):
            lines += [f"emulated {id_} now", f"emulated {id_} next"]
    return ProcessOutput("\n".join([*lines, "end\n"]))


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case ("grep", "-rE", "--include=*.conf", pattern, *folders):
            return _grep_configs(host, pattern, folders)
        case Processor.ARGV:
            return ProcessOutput(dict(host.now.layout.processors).get(host.node, _CPUINFO))
        case LoadBalancer.ARGV | TagAccess.ARGV | FirewalledGuests.ARGV:
            return _grep_settings(dict(host.now.pve_of(host.node).files), argv)
        case QemuPackages.ARGV:
            versions = installed_versions(host)
            return ProcessOutput("".join(f"{name}\t{versions[name]}\n" for name in argv[2:] if name in versions))
        case ("sh", "-c", _, name) if name in _SCRIPT_OUTPUTS:
            return ProcessOutput(_SCRIPT_OUTPUTS[name])
    return _guest_support(host) if argv == GuestSupport.ARGV else _FIXED_OUTPUTS.get(argv)


def _files(host: HostContext) -> Files:
    return {Processor.ARGV[-1]: lambda: (_answer(host, Processor.ARGV) or ProcessOutput()).stdout}


HANDLER = ReadHandler(_answer, _files, guarded=lambda _host: (QemuPackages.ARGV,))
