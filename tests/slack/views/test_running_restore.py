"""The card of a running restore shows its progress, and its Stop ends the restore."""

from pathlib import Path

import pytest

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import State
from tests.drills.drill import play
from tests.slack.views.results import site as site  # noqa: PLC0414 - a fixture

pytestmark = pytest.mark.integration

VM_OUTPUT = (Path(__file__).parents[2] / "data/restore/vm-progress.txt").read_text()  # from qemu-server 9.2.26


@pytest.mark.parametrize(
    ("output", "figure"),
    [
        (VM_OUTPUT, "40%"),
        ("progress 7% (read 2407530496 bytes, zeroes = 3% (92274688 bytes), duration 9 sec)", "7%"),
        ("extracting archive '/a'\nextracted 5 MiB\nextracted 2048 MiB", "2 GiB restored"),
    ],
    ids=["vma", "pbs-restore", "container"],
)
def test_the_headline_shows_the_progress_beside_a_stop_button(site, output, figure):
    id_ = site.hold("guest restore 200")
    site.bot.requests.change(id_, lambda *_: RequestUpdate(heard=(0, output)))
    assert site.text(id_).startswith(f"🔄 {figure} · Restore")
    assert "Stop now" in site.buttons(id_)


def test_stop_ends_the_restore_and_says_what_is_left():
    drill = play("3; hang 200; type guest restore 200; approve; hold")
    shown = ""
    for event in ("stop", "wait 5", "release"):
        drill.play(event)
        shown += drill.shown
    assert drill.request.state is State.ABORTED
    assert "before the restore was complete" in drill.request.why.render("en")
    for words in ("is stopping the restore", "Nothing of the restore is left"):
        assert words in shown
