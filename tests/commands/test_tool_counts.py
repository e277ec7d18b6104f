"""Changes start no more of Proxmox VE's slow Perl tools than `benchmarks/tools.py` allows."""

import pytest

from benchmarks.tools import GUEST_CASES, cases
from bot.actions import guest
from tests.actions.patch_day.harness import PLAIN
from tests.support.script_node import ScriptNode

pytestmark = pytest.mark.integration


def test_every_guest_subcommand_has_limits():
    assert {subcommand.name for subcommand in guest.ACTION.subcommands} == set(GUEST_CASES)


@pytest.mark.parametrize("case", [*cases()], ids=lambda case: case.name)
def test_counts_stay_within_their_limits(case):
    assert [figure for figure in case.figures() if figure.fails] == []


def test_only_the_tools_that_a_script_reaches_are_listed():
    script = """tool=qm
is_running() { [ -e /run/qemu-server/$1.pid ]; }
for id in 100 101 101; do is_running $id || "$tool" start $id; done
perl -e 'print "core"'
perl -MPVE::Cluster -e 1 || :"""
    output, calls = ScriptNode(PLAIN, "pve01").run(("sh", "-c", script))
    assert output.stdout == "core"
    assert calls == [("qm", "start", "101"), ("perl", "-MPVE::")]
