"""On a phone, the repair of a guest's fault is fully visible, and its commands stand out as code."""

from dataclasses import replace

import pytest
from playwright.sync_api import expect

from bot.cluster.pve.guests.freeze import check_freeze
from bot.cluster.pve.guests.index import GuestEntry
from bot.core.action import Report
from tests.actions.guest.rollback_cases import ROLLBACK
from tests.actions.guest.rollback_settings_helpers import EJECT, ISO
from tests.actions.guest.snapshots_helpers import cluster
from tests.actions.guest.storage_node import FULL, Setup, StorageNode
from tests.browser import guest_faults_helpers

show = guest_faults_helpers.show

pytestmark = pytest.mark.smoke

VM = GuestEntry(100, "qemu", "pve01", "web")


@pytest.mark.parametrize(
    ("name", "setup", "repair"),
    [("full-pool", Setup(programs=FULL), "lvextend"), ("deleted-iso", Setup(saved=ISO), EJECT)],
)
def test_a_refused_rollback(show, tmp_path, monkeypatch, name, setup, repair):
    message = show(StorageNode(tmp_path, monkeypatch, setup).ask(ROLLBACK).report, f"rollback-{name}")
    expect(message.locator("code", has_text=repair)).to_be_visible()


def test_a_lost_disk(show):
    day = cluster("guest snapshot web first")
    plan = day.plan(ROLLBACK)
    day.change(full_pools=frozenset({"pve01"}))
    assert not day.run_step(replace(plan.steps[0], guard=":"))
    message = show(day.processor.reporter.failure_report(plan, None, 0), "rollback-lost-disk")
    expect(message.locator("code", has_text="lvcreate")).to_be_visible()


@pytest.mark.parametrize(
    ("guest", "line", "command"),
    [
        (VM, "guest-fsfreeze-thaw problems - got timeout", "/pve-cluster guest thaw 100"),
        (replace(VM, kind="lxc"), "command failed: Connection timed out", "lxc-unfreeze -n 100"),
    ],
)
def test_a_command_in_the_headline(show, guest, line, command):
    (finding,) = check_freeze(line, guest, has_copy=False)
    message = show(Report(finding.level, finding.text, findings=(finding,)), f"not-thawed-{guest.kind}")
    expect(message.locator("code").first).to_have_text(command)
    expect(message).not_to_contain_text("`")
