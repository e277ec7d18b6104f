"""The commands in the findings about a hostname repair it on a real node."""

from subprocess import CalledProcessError

import pytest

from tests.lab import faults
from tests.lab.kernel import LabError
from tests.lab.waiting import wait_until_clear

pytestmark = pytest.mark.parametrize("booted", [{"count": 1, "links": 1, "standalone": True}], indirect=True)
NODE, CREATE = "pve01", "create lab --node pve01"


def has_booted_again(lab, node, boots):
    try:
        return len(lab.boots(node)) > boots
    except (LabError, CalledProcessError):
        return False


def run_fix(bench, code):
    [finding] = [found for found in bench.answer(CREATE).report.findings if found.code == code]
    command = finding.fix.values["command"].replace("MANAGEMENT_IP", bench.lab.address(NODE))
    return bench.lab.exec(NODE, "bash", "-c", command)


@pytest.mark.parametrize("address", ["127.0.1.1", "127.0.0.1", "10.77.0.99"])
def test_a_wrong_address_is_repaired(bench, address):
    with faults.name_resolves_to(bench.lab, NODE, address):
        assert run_fix(bench, "create.hostname-not-local").returncode == 0
        assert not bench.answer(CREATE).blocked
        assert bench.lab.exec(NODE, "getent", "ahostsv4", "localhost").stdout.startswith("127.0.0.1 ")


def test_a_wrong_hostname_is_repaired(bench):
    lab, boots = bench.lab, len(bench.lab.boots(NODE))
    lab.exec(NODE, "sh", "-c", f"sed -i s/{NODE}/pve/g /etc/hosts /etc/hostname && hostname pve", check=True)
    run_fix(bench, "create.hostname-mismatch")
    wait_until_clear(lambda node: "" if has_booted_again(lab, node, boots) else "no reboot", [NODE], 60)
    lab.wait_reached(NODE)
    lab.wait_for(NODE, command="test -e /etc/pve/.members")
    assert not bench.answer(CREATE).blocked
    assert lab.exec(NODE, "hostname", "-f").stdout.startswith(f"{NODE}.")
