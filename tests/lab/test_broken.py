"""Every read action answers on a broken cluster and reports what it could not read."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

import pytest

from tests.lab import transitions
from tests.lab.conftest import READS, LabReader
from tests.lab.transitions import Change


@dataclass(frozen=True)
class Broken:
    """A fault. `everywhere` is expected in every answer, and `says` per command."""

    enter: Change
    leave: Change
    everywhere: tuple[str, ...] = ()
    says: Mapping[str, str] = field(default_factory=dict)


STOPPED = "pve03 responds, but corosync is not running"
LOST = {
    "status": "pve03 does not respond",
    "nodes": "2 of 3 nodes responded",
    "expected": "pve03 does not respond",
    "qdevice": "pve03 does not respond",
    "links": "No link reaches pve03, and it does not respond",
    "certs": "pve03: no response",
    "corosync show": "pve03: no response",
    "corosync lint": "pve03: no response",
    "corosync log": "pve03: no response",
}
CASES = {
    "a node off": Broken(transitions.power_off("pve03"), transitions.power_on("pve03"), ("pve03",), LOST),
    "no quorum": Broken(
        transitions.power_off("pve02", "pve03"),
        transitions.power_on("pve02", "pve03"),
        ("pve02", "pve03"),
        {
            **LOST,
            "status": "no quorum",
            "expected": "no quorum",
            "nodes": "1 of 3 nodes responded",
        },
    ),
    "a link cut": Broken(
        transitions.cut_a_link,
        transitions.heal,
        (),
        {
            "links": "Link 1 between pve01 and pve03 is down; another link carries the traffic",
            "corosync log": "a link to another node went down",
            "status": "3 of 3 votes",
            "nodes": "3 of 3 nodes responded",
        },
    ),
    "corosync stopped": Broken(
        transitions.stop("corosync", "pve03"),
        transitions.start("corosync", "pve03"),
        (),
        {
            "status": STOPPED,
            "expected": STOPPED,
            "qdevice": STOPPED,
            "links": "corosync is not running on pve03",
            "corosync show": "corosync is not running on pve03",
            "nodes": "3 of 3 nodes responded",
            "certs": "pve03",
        },
    ),
    "a host key changed": Broken(
        transitions.new_host_key("pve03"),
        transitions.old_host_key("pve03"),
        ("pve03", "SHA256:"),
        {"status": "pve03 is online but does not respond to the bot", "nodes": "2 of 3 nodes responded"},
    ),
    "a node that hangs": Broken(transitions.freeze("pve03"), transitions.thaw("pve03"), ("pve03",), LOST),
}


@pytest.fixture(scope="module", params=CASES)
def broken(request: pytest.FixtureRequest, lab_reader: LabReader) -> Iterator[tuple[Broken, LabReader]]:
    """Apply the fault once for all commands, with connections already open."""
    case = CASES[request.param]
    lab_reader.ask("status")
    case.enter(lab_reader.lab)
    try:
        _wait_until_noticed(request.param, lab_reader)
        yield case, lab_reader
    finally:
        case.leave(lab_reader.lab)


def _wait_until_noticed(name: str, lab_reader: LabReader) -> None:
    lab = lab_reader.lab
    if name in {"a node off", "corosync stopped", "a node that hangs"}:
        lab.wait_members(2, ["pve01", "pve02"])
    if name == "no quorum":
        lab.wait_members(1, ["pve01"], quorate=False)
    if name == "a link cut":
        lab.wait_for("pve01", "pve02", command="corosync-cfgtool -s | grep -q '3:.*disconnected'")
        lab.wait_for("pve03", command="test $(corosync-cfgtool -s | grep -c disconnected) = 2")


@pytest.mark.parametrize("line", READS)
def test_reachable_nodes_answer_every_command(broken: tuple[Broken, LabReader], line: str) -> None:
    case, lab_reader = broken
    reply = lab_reader.ask(line).lower()
    assert "cannot parse the output" not in reply
    assert [words for words in (*case.everywhere, case.says.get(line, "")) if words.lower() not in reply] == [], reply


@pytest.mark.parametrize("line", ["nodes pve03", "corosync log pve03"])
def test_command_for_broken_node_reports_the_cause(broken: tuple[Broken, LabReader], line: str) -> None:
    case, lab_reader = broken
    reply = lab_reader.ask(line)
    assert [words for words in case.everywhere if words.startswith("SHA256") and reply.count(words) < 2] == []
    assert ("No node responded" in reply) is bool(case.everywhere)
