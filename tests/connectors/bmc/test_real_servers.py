"""The client against servers that others wrote."""

import socket
import time

import pytest

from bot.connectors.bmc.client import ClusterBmcs
from bot.connectors.bmc.redfish import read_fingerprint
from bot.core.bmc import BmcError, BmcState, BmcUnconfirmedError, Power
from tests.connectors.bmc.servers import UUIDS, binding, free_port, ipmi_server, sushy_emulator

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module")
def emulator(tmp_path_factory):
    with sushy_emulator(tmp_path_factory.mktemp("sushy")) as address:
        yield address


def test_redfish_switches_only_the_system_with_the_identity(emulator):
    nodes = ("pve01", "pve02", "pve03")
    bindings = [binding(*emulator, node=node, identity=f"uuid:{uuid}") for node, uuid in zip(nodes, UUIDS, strict=True)]
    client = ClusterBmcs(bindings)

    assert not client.switch("pve03", client.configured["pve03"], Power.OFF, pytest.fail)
    assert client.switch("pve02", client.configured["pve02"], Power.OFF, lambda: None)
    until = time.monotonic() + 15
    while client.power("pve02", client.configured["pve02"]) is not Power.OFF and time.monotonic() < until:
        time.sleep(0.3)

    states = client.start_reads(dict.fromkeys(nodes, BmcState.DETAILS), is_fresh=True)().by_node
    assert [states[node].power for node in nodes] == [Power.ON, Power.OFF, Power.OFF]
    assert states["pve01"].faults == ()
    assert read_fingerprint(bindings[0].endpoint) == emulator[1]


@pytest.mark.parametrize(
    ("changes", "code"),
    [
        ({"password": lambda: "wrong"}, "bmc.login-refused"),
        ({"system": f"/redfish/v1/Systems/{UUIDS[1]}"}, "bmc.identity-changed"),
        ({"identity": "serial:CZ2D1T0A"}, "bmc.identity-missing"),
    ],
)
def test_redfish_errors(emulator, changes, code):
    one = binding(*emulator, **changes)
    with pytest.raises(BmcError) as caught:
        ClusterBmcs([one]).switch("pve01", one.bmc, Power.OFF, pytest.fail)
    assert caught.value.text.code == code


def test_ipmi_sends_each_request_once_and_a_dead_bmc_delays_no_other():
    with ipmi_server() as (port, stop):
        good = binding(port)
        others = [
            binding(port, node="pve02", identity=f"uuid:{UUIDS[1]}"),
            binding(port, node="pve03", identity=f"uuid:{UUIDS[2]}", password=lambda: "wrong"),
            binding(free_port(socket.SOCK_DGRAM), node="pve04", identity="serial:CZ2D1T0A"),
        ]
        client = ClusterBmcs([good, *others])
        collect = client.start_reads({one.endpoint.node: BmcState.POWER for one in others}, is_fresh=True)

        assert client.switch("pve01", good.bmc, Power.OFF, lambda: None)
        state = client.start_reads({"pve01": BmcState.DETAILS}, is_fresh=True)().by_node["pve01"]
        assert (state.power, state.faults, state.events) == (Power.OFF, None, None)
        with pytest.raises(BmcUnconfirmedError):
            client.switch("pve01", good.bmc, Power.ON, lambda: None)

        codes = [error.code for error in collect().errors.values()]
        assert codes == ["bmc.identity-changed", "bmc.login-refused", "bmc.timeout"]
        assert stop() == ["control 0", "control 1"]


def test_busy_ipmi_bmc_is_read_again_and_its_rejection_is_definite():
    get_guid, chassis_status, chassis_control = 0x37, 1, 2
    with ipmi_server(get_guid, chassis_status, chassis_control) as (port, stop):
        client = ClusterBmcs([binding(port)])
        assert client.start_reads({"pve01": BmcState.POWER}, is_fresh=True)().errors == {}
        with pytest.raises(BmcError) as caught:
            client.switch("pve01", client.configured["pve01"], Power.OFF, lambda: None)
        assert (caught.value.text.code, stop()) == ("bmc.rejected", [])
