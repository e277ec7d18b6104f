"""The scripts as they ran on a real node. Other recordings of these facts come from earlier commands."""

import json

import pytest

from bot.app.factories.base import node_reader
from bot.cluster.certs.facts import CA, CUSTOM, NODE
from bot.core.action import CommandResult
from tests.real_pve.evidence import SCRIPTS, all_facts
from tests.real_pve.replay import DATA

RECORDED = json.loads((DATA.parent / SCRIPTS.file).read_text(encoding="utf-8"))


def parse(name):
    entry = RECORDED[name]
    return all_facts()[name].parse(CommandResult("pve01", entry["exit"], entry["stdout"], entry["stderr"]))


@pytest.mark.parametrize("name", RECORDED)
def test_recorded_command_is_the_current_one_and_parses(name):
    assert node_reader().command(tuple(RECORDED[name]["argv"]), 20), "the read has changed since it was recorded"
    assert isinstance(parse(name), all_facts()[name])


def test_scripts_agree_on_the_running_guests():
    running = {guest.id: guest.kind for guest in parse("Resources").on("pve01") if guest.is_running}
    assert parse("GuestProcesses").kinds == running == {99901: "lxc", 99902: "lxc", 99907: "qemu"}
    assert parse("MoveConditions").by_id.keys() == running.keys()
    assert (parse("GuestState").status, parse("GuestProcess").is_running) == ("running", True)


def test_healthy_node_has_no_fault():
    assert parse("Certificates").key_states == {CA: "matching", NODE: "matching", CUSTOM: "missing"}
    assert [daemon.is_hung for daemon in parse("DaemonProbe").by_name.values()] == [False] * 3
    assert not parse("RootInodes").is_read_only
    assert parse("KernelLog").hardware_faults == ()
