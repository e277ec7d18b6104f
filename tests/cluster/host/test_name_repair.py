"""The suggested repairs of /etc/hosts, run with the real sed on a copy."""

import subprocess
from ipaddress import ip_interface

import pytest

from bot.cluster.host.identity import Identity
from bot.cluster.host.network.addresses import Addresses, Interface
from bot.cluster.host.network.name_repair import fix_hostname, fix_hosts, rename_command
from bot.cluster.host.network.resolver import OwnName

OTHERS = "10.0.1.11 pve01 old-pve02\n10.0.2.12 pve02.ring.lan\n# 127.0.1.1 pve02\n"


def addresses(**by_name):
    return Addresses(tuple(Interface(name, 1500, "UP", (ip_interface(ip),)) for name, ip in by_name.items()))


HERE = addresses(eno2="10.0.2.12/24", vmbr0="10.0.1.12/24")


def run(command, directory, hosts, typed=""):
    (directory / "hosts").write_text(hosts)
    local = command.replace("/etc/", "./").replace("reboot", "true")
    subprocess.run(["bash", "-c", local], cwd=directory, input=typed, text=True, check=True)
    assert [copy.read_text() for copy in directory.glob("hosts.*")] == [hosts]
    return (directory / "hosts").read_text()


@pytest.mark.parametrize(
    ("resolved", "before", "after"),
    [
        (("127.0.1.1",), "127.0.1.1\tPVE02.example.com pve02\n", "10.0.1.12 PVE02.example.com pve02\n"),
        (("127.0.0.1",), "127.0.0.1 pve02.lan pve02 localhost\n", "127.0.0.1 localhost\n"),
        (("::1",), "::1 localhost pve02 pve02-x\n", "::1 localhost pve02-x\n"),
        (("10.0.1.11",), "10.0.1.11 pve02\n", "10.0.1.12 pve02\n"),
        ((), "127.0.0.1 localhost", "127.0.0.1 localhost\n"),
    ],
)
def test_only_the_wrong_entries_change(tmp_path, resolved, before, after):
    command = fix_hosts("pve02", OwnName(resolved), HERE).values["command"]
    assert run(command, tmp_path, OTHERS + before) == f"{OTHERS}{after}10.0.1.12 pve02\n"


@pytest.mark.parametrize(
    ("here", "known", "address"),
    [
        (HERE, ["10.0.2.12"], "10.0.2.12"),
        (HERE, ["10.9.9.9"], "10.0.1.12"),
        (addresses(eth0="10.0.3.12/24"), [], "10.0.3.12"),
        (addresses(eth0="10.0.3.12/24", eth1="10.0.4.12/24"), [], "MANAGEMENT_IP"),
    ],
)
def test_the_address_is_not_guessed(here, known, address):
    assert fix_hosts("pve02", OwnName(()), here, known).values["address"] == address


@pytest.mark.parametrize(("new", "typed"), [("pve02", ""), (None, "pve02\n")])
def test_a_rename_keeps_the_domain_and_other_hosts(tmp_path, new, typed):
    command = rename_command("pve", new, OwnName(("10.0.1.12",)))
    hosts = run(command, tmp_path, "10.0.1.11 pve01\n10.0.1.12 pve.pve.lan pve\n", typed)
    assert hosts == "10.0.1.11 pve01\n10.0.1.12 pve02.pve.lan pve02\n10.0.1.12 pve02\n"
    assert (tmp_path / "hostname").read_text() == "pve02\n"


def test_no_rename_is_offered_unless_the_host_is_known_to_be_empty():
    assert fix_hostname("pve02", Identity("pve"), None, None) is None
