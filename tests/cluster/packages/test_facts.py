"""The package parsers against recordings of apt 2 and 3 and of Proxmox VE."""

import os
import subprocess
from dataclasses import replace

import pytest

from bot.cluster.host.repositories import Repositories, Subscription
from bot.cluster.packages.dpkg import DpkgState
from bot.cluster.packages.kernels import Kernels
from bot.cluster.packages.space import PackageSpace
from bot.cluster.packages.transaction import PackageChange, PendingRepair, PendingUpgrade
from bot.core.action import CommandResult, ParseError
from tests.real_pve.evidence import AptRecording, PveRecording

NEW_KERNEL = "6.17.99-1-pve"


@pytest.fixture(params=["2.6.1", "3.0.4"])
def recorded(request):
    return lambda state, fact: fact.parse(AptRecording(state, request.param).output(fact))


def test_pending_transaction(recorded):
    assert recorded("current", PendingUpgrade) == PendingUpgrade()
    upgrade = recorded("pending", PendingUpgrade)
    assert upgrade.arguments == (
        "lab-conffile=1:2~rc1",
        "lab-failing-",
        "proxmox-kernel-6.17=6.17.99-1",
        f"proxmox-kernel-{NEW_KERNEL}-signed=6.17.99-1",
        "pve-cluster=9.1.1",
    )
    assert upgrade.kept_back == recorded("pending", DpkgState).held == ("lab-slow",)
    assert [change.kernel for change in upgrade.changes if change.kernel] == [NEW_KERNEL]
    assert tuple(PackageChange.from_line(change.line) for change in upgrade.changes) == upgrade.changes


def test_interrupted_installation(recorded):
    assert not recorded("pending", DpkgState).needs_repair
    dpkg = recorded("interrupted", DpkgState)
    assert [package.name for package in dpkg.unfinished] == ["proxmox-kernel-6.17"]
    assert replace(dpkg, unfinished=()).needs_repair
    assert "Unmet dependencies" in recorded("interrupted", PendingUpgrade).error
    assert recorded("interrupted", PendingRepair).arguments == (f"proxmox-kernel-{NEW_KERNEL}-signed=6.17.99-1",)


def test_reboot_is_due_without_the_flag_file(recorded):
    """gyptazy/ProxPatch, patch.rs: trusts /var/run/reboot-required alone."""
    assert not recorded("current", Kernels).is_reboot_due
    kernels = recorded("new-kernel", Kernels)
    assert (kernels.is_flagged, kernels.is_reboot_due, kernels.next_boot) == (False, True, NEW_KERNEL)


def test_next_boot_pin_wins(recorded):
    kernels = recorded("pinned", Kernels)
    assert kernels.next_boot == kernels.running


@pytest.mark.parametrize(("value", "expected"), [('"0"', NEW_KERNEL), ("saved", ""), ("'1>2'", "")])
def test_grub_default(value, expected):
    output = AptRecording("new-kernel").output(Kernels)
    edited = output.stdout.replace("@grub\n", f"@grub\nGRUB_DEFAULT=0\nGRUB_DEFAULT={value}\n")
    assert Kernels.parse(replace(output, stdout=edited)).next_boot == expected


def test_repositories(recorded):
    state = recorded("current", Repositories)
    assert [(source.suite, source.component) for source in state.sources] == [(state.codename, "pve-no-subscription")]
    assert (state.missed, state.refresh_error) == ([], "")
    assert "401 Unauthorized" in recorded("unauthorized", Repositories).refresh_error


def test_space_counts_each_file_system_once(recorded):
    space = recorded("current", PackageSpace)
    assert ([*space.system_mib], space.boot_mib) == (["/"], {})


@pytest.mark.parametrize("fact", [PendingUpgrade, DpkgState])
def test_truncated_output_is_rejected(fact):
    with pytest.raises(ParseError):
        fact.parse(replace(AptRecording("pending").output(fact), truncated=True))


@pytest.mark.parametrize("status", ["notfound", "active"])
def test_subscription_key_stays_on_the_node(status, tmp_path):
    asked = ("pvesh", "get", "/nodes/pve01/subscription", "--output-format", "json")
    answer = PveRecording("operations", asked).output(Subscription).stdout
    answer = answer.replace('"notfound"', f'"{status}","key":"pve2c-0123456789"')
    pvesh = tmp_path / "pvesh"
    pvesh.write_text(f"#!/bin/sh\necho '{answer}'\n")
    pvesh.chmod(0o755)
    argv = [word.replace("/etc/subscription", str(pvesh)) for word in Subscription.ARGV]
    stdout = subprocess.check_output(argv, env={"PATH": f"{tmp_path}:{os.defpath}"}, text=True)
    assert "pve2c" not in stdout
    assert Subscription.parse(CommandResult("pve01", 0, stdout)).status == status
