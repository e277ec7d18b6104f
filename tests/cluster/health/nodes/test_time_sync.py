import pytest

from bot.cluster.health.nodes.time_sync import TimeSync
from tests.field.player import play
from tests.support.recorded_host import answering

MEASURED_AT = "1798312570"


@pytest.mark.parametrize(
    ("pve02", "codes"),
    [
        (answering(TimeSync, "healthy", (MEASURED_AT, "@NOW-600@")), []),
        (answering(TimeSync, "healthy", (MEASURED_AT, "@NOW-90000@")), ["node.clock-not-synchronized"]),
        (answering(TimeSync, "no-source"), ["node.clock-not-synchronized"]),
        (answering(TimeSync, "stopped"), ["node.clock-not-synchronized"]),
        (answering(TimeSync, "not-installed"), []),
        (answering(TimeSync, "healthy", ("Normal", "nonsense")), ["node.check-failed"]),
    ],
)
@pytest.mark.parametrize("line", ["status", "diagnose"])
def test_clock_without_a_time_source_is_reported(line, pve02, codes):
    result = play("0-control", line, {"pve02": pve02})
    assert [one.code for one in result.findings if one.subject.nodes == ("pve02",)] == codes
