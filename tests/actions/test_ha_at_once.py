"""ha add, disarm and arm: of several things that forbid it none waits for the next round."""

from __future__ import annotations

import pytest

from bot.action import Finding, NoArgs
from bot.actions.ha import check, refusals
from bot.actions.ha.facts import Adding, Disarming
from bot.actions.ha.typed import Sid
from bot.cluster.guest_file import GuestFile
from bot.text import Text
from tests.actions.kept_cluster import OLD, UNUSED, facts

TEMPLATE = GuestFile(exists=True, is_template=True)


@pytest.mark.parametrize(
    ("found", "texts"),
    [
        (check.add(Adding(Sid("ct:102")), facts(file=TEMPLATE)), (refusals.WRONG_KIND, refusals.TEMPLATE)),
        (check.add(Adding(Sid("ct:100")), facts()), (refusals.WRONG_KIND, refusals.ALREADY)),
        (check.disarm(Disarming(), facts(ha_package=OLD, **UNUSED)), (refusals.TOO_OLD, refusals.NOT_USED)),
        (check.arm(NoArgs(), facts(ha_package=OLD)), (refusals.TOO_OLD, refusals.NOT_DISARMED)),
    ],
)
def test_all_that_forbids_it_is_said_at_once(found: list[Finding], texts: tuple[Text, ...]) -> None:
    assert {one.code for one in found} == {text.code for text in texts}
    assert not any(one.ask.startswith("ha add") for one in found), "which would be refused again"
