"""The check of the boot loader, from recordings of a UEFI machine with an ESP on each of two disks."""

from dataclasses import replace

import pytest

from bot.cluster.packages.efi_boot import EfiBoot
from bot.cluster.packages.loader_check import check_loader
from bot.cluster.packages.transaction import PackageChange
from bot.core.action import ParseError, PerNode, Severity
from bot.core.i18n import verbatim
from tests.field.player import play
from tests.support.recorded_host import answering, recorded

NODE = "pve01"
GRUB_UPDATE = (PackageChange("grub-efi-amd64", "2.12-9", "2.12-10"),)
WARNING = Severity.WARNING
NOTE = Severity.NOTE


def check(state, changes=(), **edits):
    boot = replace(EfiBoot.parse(recorded(EfiBoot, state)), **edits)
    return list(check_loader(PerNode({NODE: boot}, {}), NODE, changes))


def summarize(findings):
    return [(finding.code.removeprefix("packages.loader-"), finding.level) for finding in findings]


@pytest.mark.parametrize("changes", [(), GRUB_UPDATE])
@pytest.mark.parametrize("state", ["healthy", "rebooted", "mdraid", "boot-tool-grub", "boot-tool-systemd", "legacy"])
def test_healthy_layouts_are_quiet(state, changes):
    assert check(state, changes) == []


@pytest.mark.parametrize(
    ("state", "code", "advice"),
    [
        ("other-disk", "outdated", "Run `grub-install`"),
        ("other-disk-last-in-order", "outdated", "Run `grub-install`"),
        ("old-behind-shim", "outdated", "Run `grub-install`"),
        ("boot-next", "outdated", "--delete-bootnext"),
        ("removable", "outdated", "force_efi_extra_removable"),
        ("unmounted", "esp-unmounted", "mount /dev/vdb1 at /boot/efi"),
        ("no-package", "package-missing", "apt install grub-efi-amd64"),
        ("boot-tool-unsynced", "esp-unsynced", "init /dev/vdc1 grub"),
        ("boot-tool-replaced", "replaced", "init /dev/vdb1 grub"),
    ],
)
def test_each_fault_warns_with_its_fix(state, code, advice):
    (finding,) = check(state)
    assert summarize([finding]) == [(code, WARNING)]
    assert advice in finding.fix.render("en")
    assert not finding.blocks


@pytest.mark.parametrize(
    "state", ["repaired-with-shim", "old-entry-unused", "removable-repaired", "missing-file-first"]
)
def test_a_repair_ends_the_warning_before_the_reboot(state):
    assert check(state) == []


def test_an_identical_copy_warns_only_if_grub_is_about_to_change():
    assert check("identical") == []
    assert summarize(check("identical", GRUB_UPDATE)) == [("left-behind", WARNING)]


def test_an_update_that_renews_the_loader_needs_no_warning():
    assert check("old-behind-shim", GRUB_UPDATE) == []
    assert check("removable", GRUB_UPDATE, renews_removable=True) == []


@pytest.mark.parametrize("state", ["removable-unused", "removable-inactive"])
def test_an_unused_removable_loader_is_a_note(state):
    assert summarize(check(state)) == [("copy-outdated", NOTE)]


def test_the_last_boot_counts_because_firmware_can_ignore_its_order():
    order = EfiBoot.parse(recorded(EfiBoot, "removable-unused")).boot_order
    assert summarize(check("removable", boot_order=order, boot_current="0021")) == [("copy-outdated", WARNING)]
    assert summarize(check("boot-next", boot_next="", boot_current="0020")) == [("copy-outdated", NOTE)]


def test_an_entry_for_a_whole_disk_may_start_the_removable_loader():
    whole_disk = {"boot_order": ("0002",), "boot_current": "0002"}
    assert summarize(check("removable-unused", **whole_disk)) == [("copy-outdated", WARNING)]
    assert check("healthy", **whole_disk) == []


def test_an_automounted_esp_is_quiet():
    assert check("unmounted", GRUB_UPDATE, has_automount=True) == []


def test_what_cannot_be_read_is_not_checked():
    refused = PerNode({}, {NODE: verbatim("the reader refused the command")})
    assert summarize(check_loader(refused, NODE)) == [("not-checked", NOTE)]
    assert summarize(check("unreadable")) == [("not-checked", NOTE)]
    with pytest.raises(ParseError):
        check("no-variables")


def test_diagnose_names_the_node():
    result = play("0-control", "diagnose", {"pve02": answering(EfiBoot, "other-disk")})
    assert result.finding("packages.loader-outdated").subject.nodes == ("pve02",)
