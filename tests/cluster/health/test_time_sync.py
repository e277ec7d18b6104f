"""The outputs were recorded from chrony 4.3."""

import pytest

from tests.field.player import play

SYNCHRONIZED = (
    "7F000001,127.0.0.1,4,1798312570.402164827,-0.000001385,-0.000000070,0.000000226,-0.041,-0.001,0.127,"
    "0.000005856,0.000000818,1.0,Normal\n"
)
NO_SOURCE = (
    "00000000,,0,0.000000000,0.000000000,0.000000000,0.000000000,0.000,0.000,0.000,1.000000000,1.000000000,0.0,"
    "Not synchronised\n"
)


@pytest.mark.parametrize(
    ("answer", "codes"),
    [
        ([0, SYNCHRONIZED.replace("1798312570", "@NOW-600@"), ""], []),
        ([0, SYNCHRONIZED.replace("1798312570", "@NOW-90000@"), ""], ["node.clock-not-synchronized"]),
        ([0, NO_SOURCE, ""], ["node.clock-not-synchronized"]),
        ([1, "506 Cannot talk to daemon\n", ""], ["node.clock-not-synchronized"]),
        ([127, "", "env: 'chronyc': No such file or directory\n"], []),
        ([0, "nonsense\n", ""], ["node.check-failed"]),
    ],
)
@pytest.mark.parametrize("line", ["status", "diagnose"])
def test_clock_without_a_time_source_is_reported(line, answer, codes):
    result = play("0-control", line, {"pve02": {"commands": {"chronyc -n -c tracking": answer}}})
    assert [one.code for one in result.findings if one.subject.nodes == ("pve02",)] == codes
