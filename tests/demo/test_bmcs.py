"""The demo's BMCs, as pyghmi sees them."""

from contextlib import closing, contextmanager
from hashlib import sha256

import pytest
from pyghmi.exceptions import PyghmiException
from pyghmi.redfish.command import Command

from bot.cluster.host.dmi import Dmi
from bot.demo import bmcs as bmcs_module
from bot.demo.bmcs import SimulatedBmcs
from bot.demo.cluster.model.reboot import Reboot, RebootPhase
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.simulated import SimulatedCluster, pve_new, pve_prod
from bot.demo.cluster.workloads import sample_cluster
from bot.demo.nodes import SimulatedNodes
from tests.demo.request_cards import until


@contextmanager
def running(folder):
    cluster = SimulatedCluster(sample_cluster(pve_new()), file=folder / "nodes.json")
    with closing(SimulatedNodes.start(folder, cluster)) as nodes, closing(SimulatedBmcs(folder, nodes)) as bmcs:
        yield nodes, bmcs.table("new03")


@contextmanager
def connect(table, password):
    def is_pinned(der):
        return sha256(der).digest().hex(":").upper() == table["fingerprint"]

    client = Command(table["host"], table["user"], password, is_pinned, port=table["port"])
    with closing(client.wc):
        yield client


@pytest.mark.parametrize(
    ("change", "has_power"),
    [
        (lambda state: state.with_power("pve01", Power.OFF), False),
        (lambda state: state.with_power("pve01", Power.HANG), True),
        (lambda state: state.with_link("pve01", 0, up=False).with_link("pve01", 1, up=False), True),
        (lambda state: state.with_freeze("pve01", 0), True),
        (lambda state: state.with_freeze("pve01", 0).with_power("pve01", Power.OFF), False),
    ],
)
def test_power_of_each_fault(change, has_power):
    assert change(pve_prod()).has_power("pve01") is has_power


@pytest.mark.parametrize("is_poweroff", [False, True])
def test_reboot_keeps_the_power_and_poweroff_does_not(is_poweroff):
    down = Reboot(RebootPhase.DOWN, 0, is_poweroff=is_poweroff)
    assert pve_prod().with_power("pve01", Power.OFF).with_reboot("pve01", down).has_power("pve01") is not is_poweroff


def test_guests_without_onboot_stay_off_after_a_power_cut():
    cluster = SimulatedCluster()
    cluster.power("pve03", "off")
    cluster.kill_guests("pve03")
    cluster.power("pve03", "on")
    assert {node for _, node, _, runs in guests(cluster.situation, "pve01") if runs} == {"pve01", "pve02"}


def test_each_node_has_its_own_identity():
    cluster = SimulatedCluster()
    machines = [Dmi.parse(cluster.run(node, Dmi.ARGV)).id for node in cluster.situation.layout.nodes]
    assert len({identity for machine in machines for identity in machine.identities}) == 2 * len(machines)


@pytest.mark.integration
def test_frozen_node_outlasts_a_restart_and_is_power_cycled(tmp_path, monkeypatch):
    monkeypatch.setattr(bmcs_module, "_SWITCH_S", 0.5)
    with running(tmp_path) as (nodes, before):
        nodes.power("new03", "freeze")
    with running(tmp_path) as (nodes, table), connect(table, (tmp_path / "bmc_password").read_text()) as client:
        (cluster,) = nodes.clusters
        assert table == before
        assert cluster.situation.members("new01") == ("new01", "new02")
        assert client.get_power() == {"powerstate": "on"}
        assert [reading.name for reading in client.get_health()["badreadings"]] == ["DIMM A1"]
        with pytest.raises(PyghmiException, match="Conflict"):
            client._do_web_request(client.powerurl, {"ResetType": "On"})
        with pytest.raises(PyghmiException, match="Access Denied"), connect(table, "wrong"):
            pass

        for state in ("off", "on"):
            client.set_power(state)
            until(lambda state=state: client.get_power()["powerstate"] == state or None)

        assert cluster.situation.members("new01") == ("new01", "new02", "new03")
        assert {id_ for id_, _, _, runs in guests(cluster.situation, "new01") if runs} >= {130, 131, 132, 133}
        assert "DIMM A1" in [*client.get_event_log()][-1]["message"]
