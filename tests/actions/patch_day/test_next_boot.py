"""Whole runs of `update` and `reboot` on a node with a DKMS module, ESPs or an outdated boot loader."""

import time
from dataclasses import replace

import pytest

from bot.cluster.packages.efi_boot import EfiBoot
from bot.core.action import Severity
from bot.demo.cluster.model.packages import KERNEL_PACKAGE, NEW_KERNEL, OLD_KERNEL
from tests.actions.patch_day.harness import PatchDay, codes
from tests.support.recorded_host import recorded

pytestmark = pytest.mark.integration

NODE = "pve01"


def day_with(**packages):
    day = PatchDay()
    day.change_packages(NODE, **packages)
    return day


def test_a_kernel_without_the_module_boots_only_once_that_is_accepted():
    day = day_with(dkms_kernels=(OLD_KERNEL,))
    assert day.blockers(f"update {NODE}") == ["packages.dkms"]

    installed = day.run(f"update {NODE} --no-reboot")
    assert (installed.level, "packages.dkms" in codes(installed)) == (Severity.WARNING, True)
    assert day.blockers(f"reboot {NODE}") == ["packages.dkms"]

    assert "packages.dkms" in codes(day.plan(f"reboot {NODE} --accept dkms"))
    assert day.run(f"reboot {NODE} --accept dkms").data["rebooted"]


def test_a_module_that_was_not_built_stops_the_run_before_the_reboot():
    day = day_with(dkms_kernels=(OLD_KERNEL, NEW_KERNEL))
    assert day.plan(f"update {NODE}").findings == PatchDay().plan(f"update {NODE}").findings
    failure = day.run(f"update {NODE}", lambda _step: day.change_packages(NODE, dkms_kernels=(OLD_KERNEL,)))
    assert f"realtek-r8125 is not installed for kernel {NEW_KERNEL}" in day.output
    assert (failure.data["rebooted"], "packages.dkms" in codes(failure)) == (False, True)

    day.change_packages(NODE, dkms_kernels=(OLD_KERNEL, NEW_KERNEL))
    assert day.run(f"update {NODE}").level is Severity.GOOD


def test_a_full_esp_stops_the_run_before_the_drain():
    day = day_with(esps=("AB12-CD34",), is_esp_full=True)
    before = day.service_state()
    assert "packages.esps-checked-later" in codes(day.plan(f"update {NODE}"))
    day.run(f"update {NODE}")
    assert day.output.startswith("ERROR: ESP AB12-CD34")
    assert day.service_state() == before
    assert KERNEL_PACKAGE not in day.cluster.situation.packages_of(NODE).updated

    day.change_packages(NODE, is_esp_full=False)
    assert day.run(f"update {NODE}").level is Severity.GOOD


@pytest.mark.parametrize(
    "line", [f"reboot {NODE}", f"update {NODE}", f"poweroff {NODE}", "update --all", "reboot --all"]
)
def test_cards_warn_of_an_outdated_boot_loader(line):
    day = day_with(efi_boot=recorded(EfiBoot, "other-disk").stdout, needs_reboot=True)
    day.processor = replace(day.processor, now_us=lambda: time.time_ns() // 1000)
    assert "packages.loader-outdated" in codes(day.plan(line))


def test_updates_warns_of_an_outdated_boot_loader():
    report = day_with(efi_boot=recorded(EfiBoot, "other-disk").stdout).ask("updates").report
    assert (report.level, "packages.loader-outdated" in codes(report)) == (Severity.WARNING, True)
