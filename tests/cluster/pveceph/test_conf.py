"""Which entries of ceph.conf belong to a node, and the edit that removes them."""

import subprocess
from dataclasses import replace

import pytest

from bot.cluster.pve.ceph import Ceph
from bot.cluster.pveceph.conf import CephConf, hosts_of
from bot.cluster.pveceph.crush import CephCrushMap
from bot.cluster.pveceph.maps import CephMdsMap, CephMonMap, CephOsdMap
from bot.cluster.pveceph.remains import CephDaemonKeys, CephRemains
from bot.core.action import CommandResult, ParseError
from tests.support.recorded_ceph import NODE

MONITORS = CephMonMap(addresses={"pve01": hosts_of("10.0.0.1 fd00::1"), "pve02": hosts_of("10.0.0.11 fd00::11")})


def parse(text):
    return CephConf.parse(CommandResult(NODE, 0, text))


def without_node(text, **changes):
    remains = CephRemains(
        NODE, Ceph(), CephOsdMap(), CephCrushMap(), MONITORS, CephMdsMap(), parse(text), CephDaemonKeys()
    )
    remains = replace(remains, **changes)
    script = remains.conf.build_sed_script(remains.sections, remains.mon_host_entries)
    return subprocess.run(["sed", script], input=text, capture_output=True, text=True, check=True).stdout


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("10.0.0.1 10.0.0.11", "10.0.0.11"),
        ("10.0.0.11:6789,10.0.0.1:6789", "10.0.0.11:6789"),
        (r"10.0.0.1\;10.0.0.11 # old", "10.0.0.11"),
        ("fd00::11 fd00:0:0::1", "fd00::11"),
        ("[fd00::1]:6789, [fd00::11]:6789", "[fd00::11]:6789"),
        ("v2:10.0.0.1:3300/0 v2:10.0.0.11:3300/0", "v2:10.0.0.11:3300/0"),
        (
            "[v2:10.0.0.1:3300/0,v1:10.0.0.1:6789/0],[v2:10.0.0.11:3300/0,v1:10.0.0.11:6789/0]",
            "[v2:10.0.0.11:3300/0,v1:10.0.0.11:6789/0]",
        ),
        ("[v2:[fd00::1]:3300,v1:[fd00::1]:6789] [v2:[fd00::11]:3300]", "[v2:[fd00::11]:3300]"),
        ("pve01.example.com pve010 mons.example.com", "pve010 mons.example.com"),
        ('"10.0.0.1 10.0.0.11"', "10.0.0.11"),
        ("10.0.0.1 \\\n  10.0.0.11", "10.0.0.11"),
        ("192.0.2.1 192.0.2.2", "192.0.2.1 192.0.2.2"),
    ],
)
def test_mon_host(before, after):
    assert without_node(f"[global]\n\tmon_host = {before}\n\tx = 1\n") == f"[global]\n\tmon_host = {after}\n\tx = 1\n"


def test_addresses_of_other_nodes_and_clusters_are_kept():
    text = (
        "[global]\nmon host = 10.0.0.11 10.0.0.12 10.0.0.13\n[client.far]\nmon_host = 192.0.2.1\n"
        "[mon.pve03]\npublic addr = 10.0.0.13\n"
    )
    assert without_node(text, other_addresses=["10.0.0.12"]) == text


def test_sections_go_by_host_and_comments_of_the_next_one_stay():
    kept = "[global]\nx = 1\n", "# rack 2\n[mon.pve010]\n[mds.pve01]\nhost = pve02\n[client.pve01]\nhost = pve01\n"
    own = "[ mon.pve01 ] ; dead\n# note\npublic_addr = 10.0.0.1\n\n", "[mds.a]\nhost = pve01"
    assert without_node(kept[0] + own[0] + kept[1] + own[1]) == "".join(kept)


def test_daemon_that_runs_elsewhere_keeps_its_section():
    assert without_node("[mon.pve01]\n", daemons=Ceph({"pve02": ("mon.pve01",)})) == "[mon.pve01]\n"


@pytest.mark.parametrize("text", ["[global\n", "x = 1\n", "[global]\nwords\n", "[global]\nmon_host = a|e;b&\n"])
def test_malformed_file_is_rejected(text):
    with pytest.raises(ParseError, match="line"):
        parse(text)
