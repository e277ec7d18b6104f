"""The buttons in a guest's details lead to a request."""

from dataclasses import replace

import pytest

from bot.commands.phrases.answer import answer_line
from bot.demo.cluster.model.state import Power
from tests.actions.guest.test_commands import HA, ONE_OFF, STANDALONE, ask, ha_state, locked
from tests.actions.patch_day.harness import PLAIN, PatchDay
from tests.support.builders import ALICE

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(
    ("vmid", "state", "subcommands"),
    [
        (100, HA, ["migrate", "reboot", "shutdown"]),
        (101, PLAIN, ["start", "migrate"]),
        (102, STANDALONE, ["reboot", "shutdown"]),
        (101, locked(101, "suspended"), ["start"]),
        (100, locked(100, "snapshot"), []),
        (300, ONE_OFF, []),
        (100, ONE_OFF.with_power("pve02", Power.OFF), []),
    ],
)
def test_the_buttons_fit_the_state(vmid, state, subcommands):
    lines = [button.line for button in ask(f"guests {vmid}", state).report.buttons]
    assert lines == [f"guest {name} {vmid} --cluster lab" for name in subcommands]
    assert all(ask(line, state).plan for line in lines)


def test_no_button_while_ha_moves_the_guest():
    assert ask("guests 100", HA, ha_state("migrate")).report.buttons == ()


def test_no_button_stops_a_protected_guest():
    assert ask("guests 102", protected_guests=frozenset({102})).report.buttons == ()


def test_no_button_unless_a_policy_enables_the_command():
    assert replace(PatchDay().processor, rules=()).process("guests 100", ALICE).report.buttons == ()


def test_a_symptom_gets_no_disruptive_button():
    assert answer_line(PatchDay().processor, "vm 100 is frozen", ALICE).report.buttons == ()
