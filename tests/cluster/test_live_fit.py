"""The scripts that compare a booted node with a VM's host agree with the placement model."""

import pytest

from bot.cluster.host.hardware import Processor
from bot.cluster.placement.facts import PlacementFacts
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.live_fit import comparison_steps
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.risks import find_risks
from bot.cluster.pve.guests.needs import GuestNeeds
from bot.cluster.pve.machines import Machine, QemuPackages, RunningMachines
from bot.cluster.pve.migration import GuestConditions
from bot.core.action import CommandResult, PerNode
from tests.support.script_sandbox import Sandbox


def cpuinfo(vendor="GenuineIntel", model=85, name="Intel(R) Xeon(R)  Gold 6130 CPU @ 2.10GHz ", flags="fpu avx2 aes"):
    return f"vendor_id\t: {vendor}\ncpu family\t: 6\nmodel\t\t: {model}\nmodel name\t: {name}\nflags\t\t: {flags}\n"


def parse(fact, **outputs):
    return PerNode({node: fact.parse(CommandResult(node, 0, text, "")) for node, text in outputs.items()}, {})


def judge(sandbox, facts, cpu=""):
    """Return whether the scripts, and whether the model, let the VM migrate."""
    guest = Guest(GuestConditions(200, "qemu", runs=True), None, node="pve01", needs=GuestNeeds(cpu=cpu))
    model = ClusterModel(facts=facts)
    exits = [sandbox.run(step.argv).exit for step in comparison_steps(model, [guest], "pve02")]
    return not any(exits), not any(find_risks(model, guest, "pve01", "pve02"))


@pytest.mark.parametrize(
    ("cpu", "target", "fits"),
    [
        ("host", cpuinfo(), True),
        ("host", cpuinfo(flags="fpu avx2 aes ibpb"), True),
        ("host", cpuinfo(name="Xeon Gold 6140", flags="aes fpu avx2"), True),
        ("host", cpuinfo(name="Xeon Bronze 3104", flags="fpu aes"), False),
        ("max", cpuinfo(model=63), False),
        ("Haswell", cpuinfo(model=63), True),
        ("Haswell", cpuinfo(vendor="AuthenticAMD"), False),
        ("x86-64-v2-AES", cpuinfo(vendor="AuthenticAMD"), True),
    ],
)
def test_processor(tmp_path, cpu, target, fits):
    sandbox = Sandbox(tmp_path, {"/proc/cpuinfo": f"{target}vmx flags\t: ept\n\n" * 2}, {})
    facts = PlacementFacts(processors=parse(Processor, pve01=cpuinfo(), pve02=target))
    assert judge(sandbox, facts, cpu) == (fits, fits)


def test_unread_processor_matches_none(tmp_path):
    passes, _ = judge(Sandbox(tmp_path, {"/proc/cpuinfo": cpuinfo()}, {}), PlacementFacts(), "host")
    assert not passes


@pytest.mark.parametrize(
    ("machine", "qemu", "server", "fits"),
    [
        (Machine(10, 1), "10.1.0-1", "9.1.3", True),
        (Machine(9, 2), "10.0.2-4", "9.0.16", True),
        (Machine(10, 0), "1:9.2.0-7", "8.4.1", False),
        (Machine(10, 0, 1), "10.0.2-4", "9.0.20", True),
        (Machine(10, 0, 1), "10.0.2-4", "9.0.9", False),
    ],
)
def test_machine_version(tmp_path, machine, qemu, server, fits):
    packages = f"pve-qemu-kvm\t{qemu}\nqemu-server\t{server}\n"
    sandbox = Sandbox(tmp_path, {"/packages": packages}, {"dpkg-query": "cat packages"})
    running = PerNode({"pve01": RunningMachines({200: machine})}, {})
    assert judge(sandbox, PlacementFacts(qemu=parse(QemuPackages, pve02=packages), machines=running)) == (fits, fits)
