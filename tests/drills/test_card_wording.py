"""Cards say what is true of the cluster, in whole sentences and with complete commands."""

from tests.drills.drill import play


def test_qdevice_cannot_vote_for_nodes_that_are_off():
    drill = play("4 qdevice bmcs; unplug qnetd; unplug pve03; unplug pve04; type expected 2 --dry-run")
    assert "gives this cluster no vote" in drill.shown
    assert "voting for the missing nodes" not in drill.shown


def test_remove_gives_complete_commands():
    drill = play("4 qdevice bmcs; unplug pve04; type remove pve04 --dry-run")
    assert "remove pve04 --cleanup" in drill.shown
    assert "An odd number of nodes needs no QDevice" in drill.shown
