"""A report carries the verdict of each node that ran no read."""

import pytest

from bot.core.bmc import BmcState, Power
from tests.actions.recover.helpers import DEAD, sample_site
from tests.support.fake_bmcs import FakeBmcs
from tests.support.in_process import run


@pytest.mark.parametrize(
    "line", ["status", f"nodes {DEAD}", f"reboot {DEAD}", f"reboot {DEAD} --dry-run", "guest start 131"]
)
def test_report_carries_the_verdict(line):
    verdicts = run(sample_site(), line, bmcs=FakeBmcs({DEAD: BmcState(Power.ON)})).report.verdicts
    assert [*verdicts] == [DEAD]
    assert verdicts[DEAD].is_on_but_silent


def test_refusal_carries_the_verdict_without_a_bmc():
    result = run(sample_site(), f"reboot {DEAD}")
    verdict = result.report.verdicts[DEAD]
    assert result.refused
    assert (verdict.is_silent, verdict.is_off, verdict.next_command) == (True, False, f"impact {DEAD}")
