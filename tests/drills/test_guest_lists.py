"""Lists of guests through the real runner, judged by the oracle."""

import pytest

from bot.approvals.request import State
from tests.drills.drill import play

RUN = "approve; run"


def test_ha_guests_and_others_change_together():
    drill = play("3 ha")
    for line in ("migrate 100,200,201 pve03", "reboot 201,100", "shutdown 100,200,201", "start 201,200,100"):
        for event in (f"type guest {line}", "approve", "run", "wait 180"):
            drill.play(event)
        assert (drill.request.plan.line, drill.request.state) == (f"guest {line}", State.SUCCEEDED)


@pytest.mark.parametrize("step", ["1", "1+"])
def test_a_list_survives_a_crash_of_the_bot(step):
    drill = play(f"3; type guest migrate 100,200 pve03; {RUN} {step} crash")
    assert drill.site.hosts_of(100) == ["pve03"]
    assert len(drill.site.hosts_of(200)) == 1


def test_a_failure_stops_the_run_and_a_button_continues_it():
    drill = play(f"3 ha; unstartable 100 pve03; type guest migrate 202,100,200 pve03; {RUN}")
    assert drill.site.hosts_of(200) == ["pve02"]
    assert "guest migrate 200 pve03" in drill.fresh
    for event in ("press guest migrate 200 pve03", "approve", "run"):
        drill.play(event)
    assert drill.site.hosts_of(200) == ["pve03"]
