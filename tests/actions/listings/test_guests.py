"""`guests`, on recordings of Proxmox VE 9.2 and on the simulated cluster."""

import json
from dataclasses import replace

import pytest

from bot.cluster.health.listing import MAX_ROWS
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.node_metrics import FullMetrics, NodeMetrics
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.core.action import CommandResult, ParseError, Severity
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.simulated import SimulatedCluster
from bot.slack.outbound.replies import render_report
from bot.slack.views.block_kit import build_message
from tests.actions.listings.recorded import RECORDED, ask, grep_index, head, index_lines
from tests.field.player import play
from tests.real_pve.replay import replay
from tests.support.in_process import run
from tests.support.simulated_nodes import SimulatedNodes

INDEX = {
    GuestIndex: index_lines(
        ("pve03/qemu-server/100", "name: ha-web", "tags: prod;web"),
        ("pve02/qemu-server/101", "name: app", "tags: Prod"),
        ("pve03/qemu-server/111", "name: deaf", "lock: backup"),
        ("pve02/lxc/202", "hostname: App"),
    )
}


def guests_of(result):
    return {guest["id"]: guest for guest in result.report.data["guests"]}


def first_cells(result):
    return [row[0] for row in result.report.tables[0].rows]


def test_agrees_with_the_api():
    result = ask("guests")
    keys = {"type": "type", "name": "name", "node": "node", "status": "state", "template": "template"}
    keys |= {"maxcpu": "cpus", "maxmem": "memory_bytes", "uptime": "uptime_s", "pool": "pool"}
    expected = {row["vmid"]: [row.get(key, "") for key in keys] for row in RECORDED["pvesh get /cluster/resources"]}
    assert {vmid: [guest[key] for key in keys.values()] for vmid, guest in guests_of(result).items()} == expected
    assert (result.report.level, result.codes) == (Severity.GOOD, [])
    assert result.report.headline.render("en") == "11 guests: 4 running, 7 stopped · 1 template"


def test_index_reads_current_settings_and_no_secret(tmp_path):
    files = {
        "pve03/qemu-server/110.conf": RECORDED["110.conf"],
        "pve03/lxc/200.conf": RECORDED["200.conf"],
        "pve01/qemu-server/9.conf": "cipassword: hunter2\nmemory: 32\n\n[PENDING]\nname: next\ntags: x\n",
        "pve01/qemu-server/9.conf.tmp.1": "name: other\n",
    }
    stdout = grep_index(tmp_path, files)
    entries = GuestIndex.parse(CommandResult("pve01", 0, stdout)).by_id.values()
    assert [(one.id, one.kind, one.name, one.tags, one.lock) for one in entries] == [
        (9, "qemu", "", (), ""),
        (110, "qemu", "ops", ("test",), "snapshot"),
        (200, "lxc", "ct-a", ("test",), ""),
    ]
    assert "hunter2" not in stdout
    with pytest.raises(ParseError, match="line 1"):
        GuestIndex.parse(CommandResult("pve01", 0, "garbage\n"))


@pytest.mark.parametrize(
    ("words", "vmids"),
    [
        ("--tag PROD", [100, 101]),
        ("--pool team-a", [110, 111, 112]),
        ("--node pve02", [101, 202]),
        ("--tag prod --node pve03", [100]),
        ("--tag pro", []),
        ("--pool team-a/nested", []),
        ("HA-Web", [100]),
        ("ct:202", [202]),
        ("app --tag prod", [101]),
        ("100 --node pve01", []),
    ],
)
def test_selection(words, vmids):
    assert [*guests_of(ask(f"guests {words}", INDEX))] == vmids


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("app", "• 101 app (VM, pve02)\n• 202 App (CT, pve02)"),
        ("app --node pve01", "2 guests are named"),
        ("web", "Similar names:\n• 100 ha-web (VM, pve03)"),
        ("daef", "• 111 deaf"),
        ("zzz", "No guest is named “zzz”"),
        ("999", "no guest 999"),
        ("vm:202", "wrong prefix"),
        ("'a b'", "not a VMID"),
        ("--node pve09", "no node “pve09”"),
    ],
)
def test_bad_selection_names_the_cause(words, expected):
    result = ask(f"guests {words}", INDEX)
    assert result.refused
    assert expected in result.text


@pytest.mark.parametrize(
    ("config", "setting", "name", "label"),
    [("pve03/qemu-server/100", "name", "VM 100", "VM 100"), ("pve02/lxc/202", "hostname", "CT202", "CT 202")],
)
def test_guest_with_a_default_name_is_named_once(config, setting, name, label):
    answers = {GuestIndex: index_lines((config, f"{setting}: {name}"))}
    assert label in first_cells(ask("guests", answers))
    result = ask(f"guests {label.split()[1]}", answers)
    assert result.report.headline.render("en").startswith(f"{label} on ")
    assert [guest["name"] for guest in guests_of(result).values()] == [name]


def test_tags_stay_text_in_slack():
    tag = "<!channel>*{n}*"
    report = ask("guests 100", {GuestIndex: index_lines(("pve03/qemu-server/100", f"tags: {tag}"))}).report
    message = build_message("C1", render_report(report, "en", ""), 0).payload
    assert tag in json.dumps(message["blocks"])
    assert "mrkdwn" not in json.dumps(message["blocks"])
    assert "<!channel>" not in message["text"]


def test_failed_then_locked_guests_come_first():
    rrd = RECORDED[".rrd"].replace("ha-ops:running", "ha-ops:io-error")
    result = ask("guests", {**INDEX, FullMetrics: head(rrd=rrd)})
    assert result.alarms == ["guest.io-error"]
    assert first_cells(result)[:3] == ["VM 112 ha-ops", "VM 111 deaf", "VM 100 ha-web"]
    assert "/pve-cluster tasks" in result.text
    assert ask("guests --node pve01", {FullMetrics: head(rrd=rrd)}).alarms == []


def test_guest_of_a_dead_node_is_not_running_although_its_entry_lingers():
    result = replay("node-off-30s", "guests")
    lost = [guest for guest in guests_of(result).values() if guest["node_offline"]]
    assert lost
    assert {(guest["state"], guest["uptime_s"]) for guest in lost} == {("unknown", None)}
    assert result.finding("listing.node-offline").command == f"impact {lost[0]['node']}"
    assert "running" in {guest["state"] for guest in guests_of(result).values()}


def test_entry_from_the_previous_node_is_not_current():
    rrd = RECORDED[".rrd"].replace("app:running:0:1798208521", "app:running:0:1798208400")
    assert guests_of(ask("guests", {FullMetrics: head(rrd=rrd)}))[101]["state"] == "unknown"


def test_stopped_pvestatd_means_unknown():
    assert "listing.no-status" in replay("pvestatd-stopped", "guests").codes


def test_ha_state_and_dead_manager():
    assert {guest["ha_state"] for guest in guests_of(replay("healthy", "guests")).values()} == {"", "started"}
    assert "ha.master-stale" in play("a-ha-manager-dead", "guests").codes


def test_refused_tags_and_pools_still_leave_names_and_states():
    result = replay("healthy", "guests")
    assert all(guest["name"] and guest["state"] != "unknown" for guest in guests_of(result).values())
    assert {(guest["tags"], guest["lock"], guest["pool"]) for guest in guests_of(result).values()} == {(None,) * 3}
    assert {*result.codes} == {"guest.tags-not-read", "guest.pools-not-read", "node.not-checked"}


@pytest.mark.parametrize(("words", "fact"), [("--tag prod", GuestIndex), ("--pool team-a", PoolMembers)])
def test_unreadable_filter_is_not_an_empty_list(words, fact):
    report = ask(f"guests {words}", {fact: None}).report
    assert (report.level, report.data["guests"]) == (Severity.UNKNOWN, None)


def test_list_beyond_the_read_cap_is_cut_on_screen_and_complete_as_json():
    vmids = range(100, 2100)
    vmlist = json.dumps({"ids": {vmid: {"node": "pve01", "type": "qemu"} for vmid in vmids}})
    rrd = "".join(f"pve-vm-9.0/{vmid}:5:{'n' * 600}:running:0:1798208521:1:0:1024:0\n" for vmid in vmids)
    large = head(vmlist, RECORDED[".rrd"] + rrd)
    result = ask("guests", {FullMetrics: large, NodeMetrics: large})
    assert (len(first_cells(result)), len(guests_of(result)), result.codes) == (MAX_ROWS, 2000, [])
    assert "--tag" in result.report.next[0].render("en")


def test_reads_do_not_depend_on_the_guests_and_start_no_perl_tool():
    def reads(count):
        nodes = SimulatedNodes(SimulatedCluster(ClusterState(Layout(guests_per_node=count))))
        assert len(first_cells(run(nodes, "guests --all"))) == 4 * count
        return nodes.asked

    assert reads(1) == reads(10)
    assert {call.argv[0] for call in reads(1)}.isdisjoint({"pvesh", "qm", "pct", "ha-manager", "pvecm"})


def test_details_of_one_guest():
    nodes = SimulatedNodes(SimulatedCluster(ClusterState(Layout())))
    (guest,) = run(nodes, "guests lxc202").report.data["guests"]
    assert (guest["id"], guest["node"], guest["bridges"], guest["replication_jobs"]) == (202, "pve02", ["vmbr0"], [])


@pytest.mark.parametrize("line", ["guests", "storage", "replication", "ceph"])
def test_no_node_responds(line):
    state = ClusterState(Layout())
    off = replace(state, power=tuple((node, "off") for node in state.layout.nodes))
    assert run(SimulatedNodes(SimulatedCluster(off)), line).report.level is Severity.UNKNOWN


@pytest.mark.parametrize("line", ["guests", "storage", "replication", "ceph"])
def test_standalone_hosts(line):
    nodes = SimulatedNodes(SimulatedCluster(ClusterState(Layout(standalone=True))))
    assert run(nodes, line).codes == []
