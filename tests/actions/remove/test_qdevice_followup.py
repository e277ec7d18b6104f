"""The result of `remove` repeats what is left to do about the QDevice."""

from dataclasses import replace

import pytest

from bot.demo.cluster.simulated import pve_prod
from tests.actions.patch_day.harness import PatchDay


@pytest.mark.parametrize("has_qdevice", [True, False])
def test_the_result_offers_qdevice_remove(has_qdevice):
    state = pve_prod()
    day = PatchDay(replace(state, layout=replace(state.layout, has_qdevice=has_qdevice)))
    result = day.run("remove pve04")
    assert result.data["removed"]
    offered = [one.command for one in result.findings if one.code == "remove.qdevice-outdated"]
    assert offered == (["qdevice remove"] if has_qdevice else [])
    assert not has_qdevice or day.plan("qdevice remove").steps
