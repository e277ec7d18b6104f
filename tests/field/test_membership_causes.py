"""Removed nodes that return, guests that run twice, and forced quorum."""

import pytest

from tests.field.states import advice, finding_text, healthy, pve03_cut_off, pve03_off

REST = ["pve01", "pve02"]
QUORUM = "corosync-quorumtool -siH"


def expecting_two(state):
    return state.substitute("commands", QUORUM, r"(Expected votes:   |Highest expected: )3", r"\g<1>2", REST)


def removed_and_back():
    state = expecting_two(pve03_cut_off())
    for path in ("/etc/pve/corosync.conf", "/etc/corosync/corosync.conf"):
        state.substitute("files", path, r"  node \{\n    name: pve03[^}]*\}\n", "", REST)
        state.substitute("files", path, "config_version: 3", "config_version: 4", REST)
    state.substitute("commands", "corosync-cmapctl", r"(config_version \S+ = )3", r"\g<1>4", REST)
    state.substitute("commands", "find /etc/pve/nodes -mindepth 1 -maxdepth 2", r".*/pve03.*\n", "", REST)
    return state.substitute("files", "/etc/pve/.members", r',\n  "pve03".*', "", REST)


def with_copies(state, *, here="running", there="running"):
    state.with_guests({105: ("pve02", "qemu", here), 200: ("pve01", "lxc", "stopped")}, REST)
    return state.with_guests({105: ("pve03", "qemu", there), 200: ("pve03", "lxc", there)}, ["pve03"])


@pytest.mark.parametrize("line", ["diagnose", "status"])
def test_a_removed_node_and_the_guest_that_runs_twice_come_first(line):
    result = with_copies(removed_and_back()).run(line)
    assert result.alarms == ["node.removed-returned", "quorum.no-margin"]
    cause = result.findings[0]
    assert (cause.command, cause.subject.nodes, cause.subject.guests) == ("", ("pve03",), (105, 200))
    assert "105 (pve02)" in finding_text(cause).splitlines()[0]
    assert "qm stop 105; pct stop 200. Then make it standalone: /pve-cluster reset pve03" in advice(cause)
    assert "config.toml" not in result.text


@pytest.mark.parametrize("state_there", ["running", "stopped"])
@pytest.mark.parametrize("in_cluster", [{200: ("pve03", "lxc", "stopped")}, {}], ids=["listed", "abandoned"])
def test_only_copy_on_a_removed_node_is_not_killed(in_cluster, state_there):
    state = removed_and_back()
    state.with_guests({105: ("pve02", "qemu", "running"), **in_cluster}, REST)
    state.with_guests({105: ("pve03", "qemu", "running"), 200: ("pve03", "lxc", state_there)}, ["pve03"])
    cause = state.run().findings[0]
    assert "qm stop 105. These guests are on no other node: 200." in advice(cause)
    assert "reset" not in advice(cause)
    assert not cause.command


def test_reset_is_offered_and_planned_once_the_removed_node_runs_no_guest():
    state = with_copies(removed_and_back(), there="stopped")
    cause = state.run().findings[0]
    assert "twice" not in finding_text(cause)
    assert "stop" not in advice(cause)
    assert state.run(cause.command).plan.steps


def test_a_node_that_dropped_the_others_from_its_own_file_has_not_removed_them():
    state = pve03_cut_off()
    state.substitute("files", "/etc/pve/corosync.conf", r"  node \{\n    name: pve0[12][^}]*\}\n", "", ["pve03"])
    state.substitute("files", "/etc/pve/corosync.conf", "config_version: 3", "config_version: 5", ["pve03"])
    assert "node.removed-returned" not in state.run().codes


def test_a_node_of_another_cluster_was_not_removed():
    state = removed_and_back().substitute("files", "/etc/pve/corosync.conf", "name: lab", "name: other", ["pve03"])
    assert "node.removed-returned" not in state.run().codes


@pytest.mark.parametrize(("here", "is_twice"), [("running", True), ("stopped", False)])
def test_a_guest_can_also_run_twice_on_a_member_that_is_cut_off(here, is_twice):
    result = with_copies(pve03_cut_off(), here=here).run()
    assert "node.removed-returned" not in result.codes
    assert (result.codes[0] == "guest.runs-twice") is is_twice


def test_a_guest_of_a_node_that_is_cut_off_runs_once():
    assert "guest.runs-twice" not in pve03_cut_off().with_guests({105: ("pve03", "qemu", "running")}).run().codes


@pytest.mark.parametrize("line", ["diagnose", "status", "expected"])
def test_two_of_three_votes_are_a_real_majority(line):
    assert "quorum.forced" not in expecting_two(pve03_off()).run(line).codes


@pytest.mark.parametrize("line", ["diagnose", "status", "expected"])
@pytest.mark.parametrize("state", [healthy, pve03_off, removed_and_back])
def test_the_configured_votes_are_not_forced(line, state):
    assert "quorum.forced" not in state().run(line).codes
