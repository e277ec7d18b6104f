"""`corosync-quorumtool -siH`, as real corosync printed it."""

import contextlib

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.cluster.quorum.quorumtool import Member, QdeviceVotes, Quorum
from bot.core.action import CommandResult, ParseError
from bot.core.names import NodeName
from tests.support.recorded_nodes import SITUATIONS, answers

COMMAND = " ".join(Quorum.ARGV)
PVE01 = NodeName("pve01")
ALL = [(name, output) for name in SITUATIONS for output in answers(name, COMMAND)]


def view(situation: str, node: str = "pve01"):
    found = next(Quorum.parse(output).view for output in answers(situation, COMMAND) if output.node == node)
    assert found is not None
    return found


@pytest.mark.parametrize(("situation", "output"), ALL, ids=[f"{s}-{o.node}" for s, o in ALL])
def test_every_recorded_answer_is_understood_and_its_votes_add_up(situation: str, output: CommandResult) -> None:
    seen = Quorum.parse(output).view
    if seen is None:
        assert output.exit == 1
        return
    assert seen.quorate is (output.exit == 0)
    cast = seen.qdevice.cast if seen.qdevice else 0
    assert sum(member.votes for member in seen.members) + cast == seen.total
    assert seen.quorate is (seen.total >= seen.needed)


def test_five_healthy_nodes_are_five_members() -> None:
    seen = view("healthy-5")
    assert (seen.total, seen.expected, seen.highest, seen.needed, seen.flags) == (5, 5, 5, 3, ("Quorate",))
    assert seen.members[0] == Member(1, 1, "10.0.1.11", "", local=True)
    assert seen.member_ids == {1, 2, 3, 4, 5}


def test_exit_2_without_quorum_is_a_valid_result() -> None:
    seen = view("no-quorum")
    assert (seen.quorate, seen.total, seen.needed) == (False, 2, 3)


def test_stopped_corosync_is_a_valid_result_without_a_view() -> None:
    assert Quorum.parse(answers("corosync-stopped", COMMAND)[0]) == Quorum(None)


def test_qdevice_is_not_a_member_and_its_missing_vote_is_detected() -> None:
    assert view("two-node-qdevice-healthy").qdevice == QdeviceVotes(1, 1)
    mute = view("two-node-qdevice-qnetd-down")
    assert mute.qdevice == QdeviceVotes(0, 1)
    assert [member.cell for member in mute.members] == ["A,NV,NMW", "A,NV,NMW"]


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("Quorate: Yes\n<html>\n", "line 2: '<html>'"),
        ("Quorate:          Maybe\n", "Maybe"),
        ("", "no line 'Quorate'"),
    ],
)
def test_garbage_is_refused_and_named(text: str, named: str) -> None:
    with pytest.raises(ParseError, match=named):
        Quorum.parse(CommandResult(PVE01, 0, text))


def test_truncated_output_is_rejected() -> None:
    whole = answers("healthy-3", COMMAND)[0]
    with pytest.raises(ParseError, match="truncated"):
        Quorum.parse(CommandResult(PVE01, 0, whole.stdout, truncated=True))


@given(st.text(), st.integers(0, 255))
def test_any_text_parses_or_raises_parse_error(text: str, exit_: int) -> None:
    with contextlib.suppress(ParseError):
        Quorum.parse(CommandResult(PVE01, exit_, text, text))
