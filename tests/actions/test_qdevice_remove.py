"""qdevice remove: what forbids it, what it runs, what is told of it; and that it undoes a setup that broke off."""

from __future__ import annotations

import os
import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from bot.action import Change, EachNode, Level
from bot.actions import load_actions
from bot.actions.qdevice import told_remove, undo
from bot.actions.qdevice.standing import Standing
from bot.cluster.qdevice import QdeviceDaemon
from bot.cluster.qdevice_store import FOLDER, QdeviceStore
from bot.command_line import parse
from bot.demo.cluster.situation import Power, Situation
from bot.names import NodeName
from tests.actions.lone_pair import REMOVE, WITH, Says, blocking, findings, look, pair

ARGS: Any = parse(REMOVE, load_actions()).args


def change() -> Change[Any, Any]:
    found = parse(REMOVE, load_actions()).verb.change
    assert found is not None
    return found


def traces(now: Situation) -> Situation:
    return replace(now, traces=frozenset({"pve01", "pve02"}))


def test_it_is_pvecm_on_one_node_and_the_votes_go_back() -> None:
    facts = look(REMOVE, pair(WITH))
    assert blocking(REMOVE, pair(WITH)) == []
    (step,) = change().plan(ARGS, facts)
    assert (step.on, step.argv) == ("pve01", ("pvecm", "qdevice", "remove"))
    assert step.timeout_s > 2 * 90
    before, after = change().votes(ARGS, facts)
    assert before is not None
    assert after is not None
    assert (before.expected, after.expected, after.survives) == (3, 2, 0)
    assert any("survives no failure" in found.text.to("en") for found in findings(REMOVE, pair(WITH)))


def test_a_dead_node_forbids_it_and_the_way_out_is_said() -> None:
    nodes = pair(WITH, lambda now: now.with_power("pve02", Power.OFF))
    (found,) = [one for one in findings(REMOVE, nodes) if one.blocks]
    assert found.text.to("en").startswith("pve02 is offline")
    assert found.fix is not None
    assert "`remove pve02`" in found.fix.to("en")


def test_where_there_is_nothing_it_is_refused() -> None:
    assert blocking(REMOVE) == ["No QDevice is configured, and nothing is left of one on any node"]


def test_a_setup_that_broke_off_is_undone_on_each_node_without_pvecm() -> None:
    nodes = pair(change=traces)
    assert blocking(REMOVE, nodes) == []
    steps = change().plan(ARGS, look(REMOVE, nodes))
    assert [(step.on, step.argv[-1]) for step in steps] == [("pve01", "undo-qdevice"), ("pve02", "undo-qdevice")]
    now, then = change().votes(ARGS, look(REMOVE, nodes))
    assert now == then


def test_one_that_cannot_log_in_to_a_node_is_refused_for_a_device_and_not_for_traces() -> None:
    says: dict[tuple[str, str], Says] = {("pve01", "trust"): (0, "10.0.0.11 0|\n10.0.0.12 255|Permission denied\n", "")}
    (found,) = blocking(REMOVE, pair(WITH, instead=says))
    assert found.startswith("root of pve01 cannot log in to pve02")
    assert blocking(REMOVE, pair(change=traces, instead=says)) == []


@pytest.mark.parametrize("device", ["  device {", "\tdevice{"])
def test_the_undo_never_runs_where_a_device_is_configured(tmp_path: Path, device: str) -> None:
    facts = look(REMOVE, pair(change=traces))
    guard = change().plan(ARGS, facts)[0].guard
    for name, text in {
        "hostname": "echo pve01",
        "cat": f"printf 'cluster_name: pve-lab\\nconfig_version: 3\\n{device}\\n'",
    }.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    env = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    ran = subprocess.run(["sh", "-s"], input=guard, env=env, capture_output=True, text=True, check=False)
    assert (ran.returncode, ran.stderr) == (1, "a QDevice is configured\n")


def test_the_script_of_the_undo_takes_away_what_a_setup_makes_and_nothing_else() -> None:
    lines = [line.strip() for line in undo.SCRIPT.splitlines() if line.strip().startswith("rm ")]
    assert lines == [
        "rm -rf /etc/corosync/qdevice",
        "rm -f /etc/pve/qnetd-cacert.crt /etc/pve/qdevice-net-node.p12",
    ]


def test_it_is_good_when_no_node_knows_of_it_any_more() -> None:
    report = told_remove.report(ARGS, look(REMOVE, pair(WITH)), look(REMOVE))
    assert report.level is Level.GOOD
    assert report.data["clean"] is True
    (stays,) = report.findings
    assert stays.level is Level.NOTE
    assert stays.code == "qdevice.host-files-not-checked"


@pytest.mark.parametrize(
    ("nodes", "text"),
    [
        (lambda: pair(WITH), told_remove.STILL_THERE),
        (lambda: pair(change=traces), told_remove.PART),
        (pair, told_remove.GONE),
        (lambda: pair(silent=frozenset({"pve02"})), told_remove.PART),
        (lambda: pair(silent=frozenset({"pve01", "pve02"})), told_remove.UNSEEN),
    ],
)
def test_what_is_left_is_told(nodes: Any, text: Any) -> None:
    report = told_remove.left(ARGS, look(REMOVE, pair(WITH)), look(REMOVE, nodes()), 0)
    assert report.headline.en == text.en
    assert report.next
    assert report.level is not Level.GOOD


def test_what_a_host_outside_the_cluster_has_of_a_qdevice_is_left_alone() -> None:
    stranger, seen = NodeName("alone"), look(REMOVE)
    store = EachNode({**seen.store.by_node, stranger: QdeviceStore((FOLDER,))}, {})
    daemon = EachNode({**seen.daemon.by_node, stranger: QdeviceDaemon(running=True)}, {})
    standing = Standing(replace(seen, store=store, daemon=daemon))
    assert standing.traces == {}
    assert standing.daemons == ()
    assert undo.steps(standing) == ()
