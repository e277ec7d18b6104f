"""A guest's CPU use, addresses, last backup and snapshots, and `guests --sort`."""

import re
import time
from concurrent.futures import Future
from dataclasses import replace
from pathlib import Path

import pytest

from bot.app.factories.base import node_reader
from bot.cluster.backups.listing import NAME as LISTING
from bot.cluster.pve.node_metrics import FullMetrics
from bot.connectors.ssh import messages
from bot.connectors.ssh.cache import ReadCache
from bot.connectors.ssh.login import Login
from bot.core.action import READ_TIMEOUT_S, Severity
from bot.demo.cluster.model.backup_task import VzdumpTask
from bot.demo.cluster.model.guests import NFS
from bot.demo.cluster.model.pve import GuestSnapshot
from bot.demo.cluster.model.state import Power
from bot.slack.views.small_type import render_pairs
from tests.actions.guest.commands_helpers import STANDALONE, ask
from tests.actions.listings import recorded
from tests.actions.listings.guest_details_helpers import (
    ADDRESSES,
    HISTORY,
    SAMPLE,
    SNAPSHOTS,
    ScriptedNodes,
    changed,
    guest,
    printing,
    shown,
)
from tests.support.in_process import run

HOUR_S = 3600


def test_slack_shows_each_value_once_with_figures_and_settings_in_small_type():
    report = ask("guests wiki", SAMPLE).report
    blocks = render_pairs(report, "en")
    assert [part.block["type"] for part in blocks] == ["rich_text", "context", "context"]
    for part, label in zip(blocks, ("IP addresses", "Memory", "Disks"), strict=True):
        assert f"{label}: " in part.text
    labels = [label for part in blocks for label in re.findall(r"(?:^|\n| · )([\w ]+): ", part.text)]
    assert sorted(labels) == sorted(label.render("en") for label, _ in report.pairs)


@pytest.mark.parametrize(("name", "address"), [("wiki", "10.20.1.41"), ("dns1", "10.20.1.21")])
def test_details_answer_the_usual_questions(name, address):
    result = ask(f"guests {name}", SAMPLE)
    details = guest(result)
    assert (result.report.level, result.codes) == (Severity.GOOD, [])
    assert details["ip_addresses"] == [address]
    assert shown(result, "CPU") == f"{details['id'] % 7 + 1}% of 2 CPUs"
    assert details["last_backup"]["time"] == guest(ask(f"backups {name}", SAMPLE))["last_good"]["time"]
    assert (details["last_backup_unknown"], details["snapshots"]) == (False, [])


def test_standalone_host_has_the_same_details():
    details = guest(ask("guests 100", STANDALONE))
    assert (details["ip_addresses"], details["last_backup_unknown"]) == (["10.20.1.10"], False)


def backing_up(vmid):
    task = VzdumpTask(SAMPLE.layout.nodes[2], NFS, (vmid,), int(time.time()), 0, percent=40)
    return replace(changed(locks=((vmid, "backup"),)), backup_tasks=(task,), slow_guests=frozenset({vmid}))


@pytest.mark.parametrize(
    ("vmid", "state", "edits", "reason"),
    [
        (121, SAMPLE, (), "stopped"),
        (131, backing_up(131), (), "locked"),
        (131, SAMPLE, ((".rrd", "wiki:running", "wiki:paused"),), "halted"),
        (131, SAMPLE.with_power(SAMPLE.layout.nodes[2], Power.OFF), (), "node-unreachable"),
    ],
)
def test_agent_is_left_alone(vmid, state, edits, reason):
    nodes = ScriptedNodes(state)
    nodes.edits = edits
    details = guest(run(nodes, f"guests {vmid}"))
    assert (details["ip_addresses"], details["ip_addresses_unknown"]) == (None, reason)
    assert nodes.count(ADDRESSES) == 0
    assert details["last_backup"]
    assert details["snapshots"] == []


@pytest.mark.parametrize(("word", "reason"), [("no-agent", "without the QEMU"), ("no-answer", "does not respond")])
def test_missing_addresses_have_their_reason(word, reason):
    result = run(ScriptedNodes(**{ADDRESSES: printing(word)}), "guests wiki")
    assert guest(result)["ip_addresses_unknown"] == word
    assert reason in shown(result, "IP addresses")


def test_list_makes_no_read_for_single_guests():
    nodes = ScriptedNodes()
    run(nodes, "guests --sort cpu")
    assert [nodes.count(name) for name in (ADDRESSES, SNAPSHOTS, LISTING, HISTORY)] == [0, 0, 0, 0]


def test_unlisted_storage_is_not_the_same_as_no_backup():
    empty = run(ScriptedNodes(**{LISTING: printing("")}), "guests wiki")
    dead = run(ScriptedNodes(**{LISTING: printing("", 3, "storage 'nfs' is not online")}), "guests wiki")
    assert (shown(empty, "Last good backup"), guest(empty)["last_backup_unknown"]) == ("none", False)
    assert (shown(dead, "Last good backup"), guest(dead)["last_backup_unknown"]) == ("unknown", True)
    assert dead.finding("backup.not-listed").command == "backups 131"


def test_backup_that_failed_verification_is_not_the_last_good_one():
    result = run(ScriptedNodes(**{LISTING: printing("131 qemu 1000 2000\n")}), "guests wiki")
    assert guest(result)["last_backup"]["time"] == 1000
    assert result.alarms == ["guest.backup-corrupt"]


def test_hung_storage_is_not_awaited():
    cache = ReadCache(lambda calls: [Future() for _ in calls])
    started = time.monotonic()
    result = run(ScriptedNodes(), "guests wiki", cache=cache)
    assert time.monotonic() - started < READ_TIMEOUT_S
    assert guest(result)["last_backup_unknown"]
    assert guest(result)["ip_addresses"]


def test_details_share_the_cache_of_backups():
    nodes = ScriptedNodes()

    def submit(calls):
        futures = [Future() for _ in calls]
        for future, answer in zip(futures, nodes.ask(calls), strict=True):
            future.set_result(answer)
        return futures

    cache = ReadCache(submit)
    run(nodes, "backups", cache=cache)
    listings = nodes.count(LISTING)
    assert guest(run(nodes, "guests wiki", cache=cache))["last_backup"]
    assert nodes.count(LISTING) == listings


def test_snapshots_are_listed_newest_first_with_their_age():
    now_s = int(time.time())
    taken = tuple(GuestSnapshot(133, f"s{n}", now_s - n * 5 * HOUR_S - 600, has_ram=n == 1) for n in (4, 3, 2, 1))
    result = ask("guests db", changed(snapshots=taken))
    assert shown(result, "Snapshots") == "s1 (5 h ago, with RAM), s2 (10 h ago), s3 (15 h ago), 1 older (add --all)"
    assert [each["name"] for each in guest(result)["snapshots"]] == ["s1", "s2", "s3", "s4"]
    assert "s4 (20 h ago)" in ask("guests db --all", changed(snapshots=taken)).text


@pytest.mark.parametrize("line", ["guests wiki", "guests dns1 --graph", f"nodes {SAMPLE.layout.nodes[0]} --graph"])
def test_reader_runs_all_reads(line):
    nodes = ScriptedNodes()
    assert run(nodes, line).report
    assert [call.argv for call in nodes.asked if not node_reader().command(call.argv, call.timeout_s)] == []


def test_older_reader_leaves_the_rest_of_the_details():
    def refuse(call):
        login = Login(call.node, 22, "pvebot", Path(), reader=node_reader())
        return messages.reader_error(messages.READER_OUTDATED, login)

    nodes = ScriptedNodes(**dict.fromkeys((ADDRESSES, SNAPSHOTS, HISTORY), refuse))
    result = run(nodes, "guests wiki")
    assert result.codes == ["node.reader-outdated"]
    assert shown(result, "IP addresses") == shown(result, "Snapshots") == "not checked"
    assert (guest(result)["snapshots"], guest(result)["state"]) == (None, "running")
    graph = run(nodes, "guests wiki --graph")
    assert (graph.codes, graph.report.attachment) == (["node.reader-outdated"], None)


def with_figures(*figures):
    """Return the recorded status, with other CPUs, CPU use and used memory for some guests."""
    rows = {line.partition(":")[0]: line.split(":") for line in recorded.RECORDED[".rrd"].splitlines()}
    for vmid, cpus, cpu, memory in figures:
        row = rows[f"pve-vm-9.0/{vmid}"]
        row[3], row[6], row[7], row[8], row[9] = "running", cpus, cpu, str(16 << 30), str(memory << 30)
    return {FullMetrics: recorded.head(rrd="".join(":".join(row) + "\n" for row in rows.values()))}


@pytest.mark.parametrize(
    ("key", "vmids", "cells"),
    [
        ("cpu", [101, 100, 202], ["8.00 of 16 (50%)", "1.00 of 1 (100%)", "0.40 of 0.5 (80%)"]),
        ("MEMORY", [202, 100, 101], ["9 GiB of 16 GiB", "2 GiB of 16 GiB", "1 GiB of 16 GiB"]),
    ],
)
def test_sort_shows_its_figure(key, vmids, cells):
    figures = with_figures((100, "1", "1", 2), (101, "16", "0.5", 1), (202, "0.5", "0.8", 9))
    report = recorded.ask(f"guests --sort {key}", figures).report
    assert [each["id"] for each in report.data["guests"]][:3] == vmids
    assert [row[2].render("en") for row in report.tables[0].rows[:3]] == cells
    assert report.tables[0].rows[-1][2] == "–"


def test_guest_without_a_figure_is_not_sorted_as_idle():
    state = SAMPLE.with_power(SAMPLE.layout.nodes[2], Power.OFF)
    cells = [row[2] for row in ask("guests --sort cpu", state).report.tables[0].rows]
    assert cells[3:] == ["?", "?", "?", "?", "–"]


def test_bad_sort_key_names_the_choices():
    assert "Use cpu or memory" in ask("guests --sort disk").text
