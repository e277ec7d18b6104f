"""`--accept` through a whole run."""

from bot.cluster.operations.reboot import phases
from bot.demo.cluster.model.packages import OLD_KERNEL
from tests.actions.patch_day.harness import PatchDay, stop_at


def test_an_accepted_risk_lasts_through_an_interrupted_run():
    day, line = PatchDay(), "update pve01 --accept dkms"
    day.change_packages("pve01", dkms_kernels=(OLD_KERNEL,))
    initial, plan = day.service_state(), day.plan(line)
    assert day.run(line, stop_at(phases.RECHECK)).commands == (line, "return pve01")
    assert day.processor.reporter.reminder_report(plan).commands == (line, "return pve01")
    assert day.blockers("update pve01") == ["packages.dkms"]
    assert day.run(line).data["rebooted"]
    assert day.service_state() == initial
