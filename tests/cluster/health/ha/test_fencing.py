"""When a fencing stops being a warning."""

import pytest

from bot.cluster.host.logs.previous_boot import PreviousBoot
from bot.commands.replies.log_advice import logs_for_finding
from bot.core.action import Severity
from tests.field.journal import logging
from tests.field.states import State, advice

FENCED = [7000, "fencing: acknowledged - got agent lock for node 'pve02'"]
RECOVERED = [7000, "recover service 'vm:112' from fenced node 'pve02' to node 'pve03'"]


def fencing(owner, *earlier, pve02=None):
    state = State("0-control", {"pve02": pve02 or {}}).with_guests({112: (owner, "qemu", "running")})
    state.set("journal", {"pve-ha-crm": [*earlier, FENCED, RECOVERED]}, ["pve03"])
    return state.run("status").finding("ha.node-fenced")


def test_single_fencing_is_a_note_once_the_guests_are_back():
    assert fencing("pve03").level is Severity.WARNING
    assert fencing("pve02").level is Severity.NOTE
    assert fencing("pve02", [50_000, FENCED[1]]).level is Severity.WARNING


@pytest.mark.parametrize(("shutdown_age_s", "level"), [(4000, Severity.NOTE), (7200, Severity.WARNING)])
def test_only_a_later_reboot_makes_it_a_note(tmp_path, shutdown_age_s, level):
    shutdown = [(shutdown_age_s, 6, "systemd-journald[300]: Journal stopped")]
    finding = fencing("pve03", pve02=logging(PreviousBoot, tmp_path, previous=shutdown, uptime_s=3900))
    assert finding.level is level
    assert ("-b -1" in advice(finding)) is (level is Severity.WARNING)
    assert logs_for_finding(finding) == ""
