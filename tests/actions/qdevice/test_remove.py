"""`qdevice remove`: checks, plan, reports and undoing an interrupted setup."""

import os
import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from bot.actions import load_actions
from bot.actions.qdevice import common, remove
from bot.actions.qdevice.facts import QdeviceState
from bot.cluster.quorum.qdevice import NSS_DB, QdeviceDaemon, QdeviceStore, QdeviceUnit
from bot.commands.syntax.parser import parse
from bot.core.action import Change, PerNode, Severity
from bot.core.names import NodeName
from bot.demo.cluster.model.state import ClusterState, Power
from tests.actions.qdevice.helpers import REMOVE, WITH_QDEVICE, RawAnswer, blocker_texts, findings, gather_facts, pair
from tests.support.recorded_host import recorded

ARGS: Any = parse(REMOVE, load_actions()).args


def change() -> Change[Any, Any]:
    found = parse(REMOVE, load_actions()).subcommand.change
    assert found is not None
    return found


def traces(now: ClusterState) -> ClusterState:
    return replace(now, traces=frozenset({"pve01", "pve02"}))


def test_plan_runs_pvecm_on_one_node_and_restores_votes() -> None:
    facts = gather_facts(REMOVE, pair(WITH_QDEVICE))
    assert blocker_texts(REMOVE, pair(WITH_QDEVICE)) == []
    step, *cleanups = change().plan(ARGS, facts)
    assert [(each.on, each.argv[-1]) for each in cleanups] == [("pve01", "undo-qdevice"), ("pve02", "undo-qdevice")]
    assert (step.on, step.argv) == ("pve01", ("pvecm", "qdevice", "remove"))
    assert step.timeout_s > 2 * 90
    before, after = change().votes(ARGS, facts)
    assert before is not None
    assert after is not None
    assert (before.expected, after.expected, after.survives) == (3, 2, 0)
    assert any("tolerates no failure" in found.text.render("en") for found in findings(REMOVE, pair(WITH_QDEVICE)))


def test_dead_node_blocks_removal_with_workaround() -> None:
    nodes = pair(WITH_QDEVICE, lambda now: now.with_power("pve02", Power.OFF))
    (found,) = [one for one in findings(REMOVE, nodes) if one.blocks]
    assert found.text.render("en").startswith("pve02 is offline")
    assert found.fix is not None
    assert "`remove pve02`" in found.fix.render("en")


def test_removal_without_qdevice_is_refused() -> None:
    assert blocker_texts(REMOVE) == ["No QDevice is configured, and no node has leftovers"]


def test_a_setup_that_broke_off_is_undone_on_each_node_without_pvecm() -> None:
    nodes = pair(change=traces)
    assert blocker_texts(REMOVE, nodes) == []
    steps = change().plan(ARGS, gather_facts(REMOVE, nodes))
    assert [(step.on, step.argv[-1]) for step in steps] == [("pve01", "undo-qdevice"), ("pve02", "undo-qdevice")]
    now, then = change().votes(ARGS, gather_facts(REMOVE, nodes))
    assert now == then


def test_failed_node_login_blocks_device_removal_but_not_cleanup() -> None:
    says: dict[tuple[str, str], RawAnswer] = {
        ("pve01", "trust"): (0, "10.0.0.11 0|\n10.0.0.12 255|Permission denied\n", "")
    }
    (found,) = blocker_texts(REMOVE, pair(WITH_QDEVICE, instead=says))
    assert found.startswith("pvecm needs passwordless root SSH from pve01 to pve02")
    assert blocker_texts(REMOVE, pair(change=traces, instead=says)) == []


@pytest.mark.parametrize("device", ["  device {", "\tdevice{"])
def test_the_undo_never_runs_where_a_device_is_configured(tmp_path: Path, device: str) -> None:
    facts = gather_facts(REMOVE, pair(change=traces))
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


def test_undo_script_removes_only_setup_files() -> None:
    lines = [line.strip() for line in common.CLEANUP_SCRIPT.splitlines() if line.strip().startswith("rm ")]
    assert lines == [
        "rm -rf /etc/corosync/qdevice",
        "rm -f /etc/pve/qnetd-cacert.crt /etc/pve/qdevice-net-node.p12",
    ]


def test_removal_is_ok_when_no_node_has_qdevice_state() -> None:
    report = remove.report(ARGS, gather_facts(REMOVE, pair(WITH_QDEVICE)), gather_facts(REMOVE))
    assert report.level is Severity.GOOD
    assert report.data["clean"] is True
    (stays,) = report.findings
    assert stays.level is Severity.NOTE
    assert stays.code == "qdevice.host-files-not-checked"


@pytest.mark.parametrize(
    ("nodes", "text"),
    [
        (lambda: pair(WITH_QDEVICE), remove.STILL_CONFIGURED),
        (lambda: pair(change=traces), remove.PARTLY_REMOVED),
        (pair, remove.REMOVED),
        (lambda: pair(silent=frozenset({"pve02"})), remove.PARTLY_REMOVED),
        (lambda: pair(silent=frozenset({"pve01", "pve02"})), remove.STATE_UNKNOWN),
    ],
)
def test_leftovers_are_reported(nodes: Any, text: Any) -> None:
    report = remove.failure_report(ARGS, gather_facts(REMOVE, pair(WITH_QDEVICE)), gather_facts(REMOVE, nodes()), 0)
    assert report.headline.en == text.en
    assert report.next
    assert report.level is not Severity.GOOD


def test_qdevice_files_on_non_member_are_untouched() -> None:
    stranger, seen = NodeName("alone"), gather_facts(REMOVE)
    store = PerNode({**seen.store.by_node, stranger: QdeviceStore((NSS_DB,))}, {})
    daemon = PerNode({**seen.daemon.by_node, stranger: QdeviceDaemon(running=True)}, {})
    standing = QdeviceState(replace(seen, store=store, daemon=daemon))
    assert standing.leftovers == {}
    assert standing.running_daemons == ()
    assert common.cleanup_steps(standing) == ()


def test_failed_unit_is_a_leftover_that_another_removal_clears() -> None:
    failed = recorded(QdeviceUnit, "failed")
    nodes = pair(instead={("pve02", "=is-active"): (failed.exit, failed.stdout, failed.stderr)})
    after = gather_facts(REMOVE, nodes)
    report = remove.report(ARGS, gather_facts(REMOVE, pair(WITH_QDEVICE)), after)
    assert (report.level, report.data["clean"]) == (Severity.WARNING, False)
    assert (report.findings[0].code, report.findings[0].command) == ("qdevice.daemon-left-failed", REMOVE)
    assert blocker_texts(REMOVE, nodes) == []
    assert [step.on for step in change().plan(ARGS, after)] == ["pve02"]


def test_unread_unit_is_not_reported_as_clean() -> None:
    nodes = pair(instead={("pve02", "=is-active"): (1, "", "Failed to connect to bus\n")})
    report = remove.report(ARGS, gather_facts(REMOVE, pair(WITH_QDEVICE)), gather_facts(REMOVE, nodes))
    assert (report.findings[0].code, report.data["clean"]) == ("qdevice.remove-state-unknown", False)
