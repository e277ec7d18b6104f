"""The first real error of a failed installation, and the advice that follows from it."""

import subprocess
from pathlib import Path

import pytest

from bot.cluster.packages.dpkg import DpkgState, check_dpkg
from bot.cluster.packages.last_install import INSTALL_LOG, Cause, LastInstall
from bot.core.action import CommandResult, PerNode
from tests.real_pve.evidence import AptRecording

NODE = "pve01"
HOOK_FAILS = (Path(__file__).parents[2] / "data/apt/kernel-hook-fails.txt").read_text()
CONSEQUENCES = HOOK_FAILS[HOOK_FAILS.index("dpkg: error") :]
ESP_FULL = "cp: error writing '/var/tmp/espmounts/AB12-CD34/initrd.img-6.17.9-1-pve': No space left on device"
GRUB = "/dev/disk/by-id/ata-OLD does not exist, so cannot grub-install to it!"
STALE = "Error! old/1.0 is broken! Missing the source directory or the symbolic link pointing to it."
UNPACKING = "dpkg: error processing archive /var/cache/apt/archives/a_2_all.deb (--unpack):"
DISK_FULL = "cannot copy extracted data for './usr/a' to '/usr/a.dpkg-new': failed to write (No space left on device)"


@pytest.fixture
def read(tmp_path):
    def run(log):
        (tmp_path / "log").write_text(log)
        script = LastInstall.ARGV[2].replace(INSTALL_LOG, f"{tmp_path}/log").replace("find /etc", f"find {tmp_path}")
        stdout = subprocess.check_output(["sh", "-c", script.replace("/var/log", str(tmp_path))], text=True)
        return LastInstall.parse(CommandResult(NODE, 0, stdout))

    return run


@pytest.mark.parametrize(
    ("log", "cause", "error"),
    [
        (HOOK_FAILS, Cause.DKMS, "Error! Bad return status for module build on kernel: 6.17.9-1-pve (x86_64)"),
        (f"{ESP_FULL}\n{CONSEQUENCES}", Cause.SPACE, ESP_FULL),
        (f"{UNPACKING}\n {DISK_FULL}\n", Cause.SPACE, DISK_FULL),
        (f"{GRUB}\nYou must correct your GRUB install devices before proceeding:\n{CONSEQUENCES}", Cause.GRUB, GRUB),
        (f"perl: warning: Setting locale failed.\nJob for a.service failed.\n{CONSEQUENCES}", Cause.OTHER, "Job for a"),
        (
            "Error! Harmless\n" + "ok\n" * 20 + CONSEQUENCES,
            Cause.OTHER,
            "dpkg: error processing package proxmox-kernel",
        ),
        (f"{STALE}\n{HOOK_FAILS}", Cause.DKMS, "Error! Bad return status"),
        (f"{STALE}\nE: mkinitramfs failure\n{CONSEQUENCES}", Cause.OTHER, "mkinitramfs failure"),
    ],
    ids=["dkms", "esp", "disk", "grub", "service", "earlier", "stale-then-dkms", "stale-then-other"],
)
def test_first_error(read, log, cause, error):
    last = read(log)
    assert (last.cause, last.error[: len(error)]) == (cause, error)


def test_a_successful_installation_has_only_its_warnings(read):
    skipped = "mount of /dev/disk/by-uuid/AB12-CD34 failed - skipping"
    no_list = "No /etc/kernel/proxmox-boot-uuids found, skipping ESP sync."
    assert read(f"{no_list}\nError! Harmless\n{skipped}\n{skipped}\n") == LastInstall(boot_warnings=(skipped,))


def test_a_kernel_that_is_only_unpacked_is_no_warning(read):
    assert read("No initrd-image /boot/initrd.img-6.17.9-1-pve found - skipping\n") == LastInstall()


@pytest.mark.parametrize("version", ["2.6.1", "3.0.4"])
@pytest.mark.parametrize("state", ["build-fails", "build-fails-in-a-shell"])
def test_a_repair_is_offered_only_after_the_fix_for_a_module(state, version):
    dpkg = PerNode({NODE: DpkgState.parse(AptRecording("build-fails", version).output(DpkgState))}, {})
    last = LastInstall.parse(AptRecording(state, version).output(LastInstall))
    (finding,) = check_dpkg(dpkg, NODE, PerNode({NODE: last}, {}))
    assert (finding.code, finding.command) == ("packages.unfinished", "")
    assert "Bad return status for module build" in finding.text.render("en")
    assert finding.fix.render("en").startswith("The DKMS module lab-nic does not build")
    assert "`dkms remove lab-nic/1.0 --all`" in finding.fix.render("en")
    assert check_dpkg(dpkg, NODE, PerNode({NODE: LastInstall()}, {}))[0].command == "updates repair pve01"


@pytest.mark.parametrize("state", ["current", "built"])
def test_an_earlier_failure_is_forgotten(state):
    assert LastInstall.parse(AptRecording(state).output(LastInstall)) == LastInstall()
