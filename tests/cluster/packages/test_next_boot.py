"""The checks of the next boot, from recordings of real dkms. The guard and the ESP check run in a real shell."""

import os
import subprocess
from dataclasses import replace

import pytest

from bot.cluster.changes.guards import build_guard
from bot.cluster.packages.boot_path import GRUB_CFG, LIST_BOOT, LIST_DKMS, BootPath
from bot.cluster.packages.facts import BootFacts
from bot.cluster.packages.kernels import Kernels
from bot.cluster.packages.next_boot import NextBoot
from bot.cluster.packages.transaction import PackageChange
from bot.cluster.parsing.sections import split_sections
from bot.core.action import CommandResult, PerNode, Severity
from bot.core.i18n import verbatim
from bot.core.overrides import AcceptedRisks
from bot.demo.cluster.guard import run_guard
from bot.demo.cluster.program import ProcessOutput
from tests.real_pve.evidence import AptRecording

NODE, RUNNING, NEXT, FUTURE = "pve01", "6.17.2-1-pve", "6.17.99-1-pve", "7.0.2-1-pve"
KERNEL, HEADERS = f"proxmox-kernel-{FUTURE}-signed", f"proxmox-headers-{FUTURE}"
UUID = "AB12-CD34"


def next_boot(state="built", installs=(), *, kernels=(), accept=None, reboots=True, **edits):
    """The node runs RUNNING with a DKMS module, and has NEXT installed."""
    path = replace(BootPath.parse(AptRecording(state).output(BootPath)), **edits)
    own = replace(Kernels(RUNNING, frozenset({RUNNING, NEXT})), **dict(kernels))
    facts = BootFacts(kernels=PerNode({NODE: own}, {}), dpkg=PerNode({}, {}), boot_path=PerNode({NODE: path}, {}))
    changes = [PackageChange(name, "", "1") for name in installs]
    return NextBoot(facts, NODE, changes, AcceptedRisks(accept) if accept else None, reboots)


def summary(boot):
    return [(one.code.removeprefix("packages."), one.blocks and one.override) for one in boot.findings()]


@pytest.mark.parametrize(
    ("boot", "command"),
    [
        (next_boot("no-headers"), f"apt install proxmox-headers-{NEXT}"),
        (next_boot("no-headers", kernels={"has_custom_default": True}), f"apt install proxmox-headers-{NEXT}"),
        (next_boot("build-fails"), f"dkms install lab-nic/1.0 -k {NEXT}"),
        (next_boot(installs=[KERNEL]), f"apt install {HEADERS}"),
        (next_boot(installs=[KERNEL, f"proxmox-headers-{NEXT}", "lab-nic-dkms"]), f"apt install {HEADERS}"),
        (next_boot(installs=["linux-image-7.1.0-3-amd64"]), "apt install linux-headers-7.1.0-3-amd64"),
    ],
)
def test_a_missing_module_blocks_a_reboot(boot, command):
    (finding,) = boot.findings()
    assert (finding.code, finding.blocks, finding.override) == ("packages.dkms", True, "dkms")
    assert (finding.text.values["modules"], finding.text.values["kernel"]) == ("lab-nic", boot.kernel)
    assert f"`{command}`" in finding.fix.render("en")
    assert summary(replace(boot, reboots=False)) == [("dkms", False)]


@pytest.mark.parametrize(
    "boot",
    [
        next_boot(),
        next_boot(installs=[KERNEL, HEADERS]),
        next_boot(installs=[KERNEL], headers={FUTURE}),
        next_boot("build-fails", ["lab-nic-dkms"]),
        next_boot("no-headers", kernels={"pinned": RUNNING}),
        next_boot("no-headers", kernels={"running": NEXT}),
        next_boot(grub_kernels={RUNNING, NEXT}),
        next_boot(grub_kernels={"5.4.0-1-pve"}),
        next_boot(grub_pc_fails=True),
    ],
)
def test_a_ready_node_has_no_findings_or_steps(boot):
    assert (boot.findings(), boot.prepare_steps(), boot.verify_steps()) == ([], (), ())


@pytest.mark.parametrize(
    ("boot", "expected"),
    [
        (next_boot(files={f"vmlinuz-{NEXT}"}), [("no-initrd", "boot")]),
        (next_boot(grub_kernels={RUNNING}), [("kernel-not-in-menu", "boot")]),
        (next_boot(esps=(UUID,), grub_kernels={RUNNING}), [("esps-checked-later", False)]),
        (next_boot(esps=(UUID,), missing_esps=("0000-0001",)), [("esp-missing", False), ("esps-checked-later", False)]),
        (next_boot(missing_esps=(UUID,)), [("no-esp", "boot")]),
        (next_boot(missing_esps=(UUID,), kernels={"pinned": RUNNING}), [("esp-missing", False)]),
        (next_boot(installs=["grub-pc"], grub_pc_fails=True, reboots=False), [("grub-device-unset", "boot")]),
        (next_boot(accept="dkms,boot", esps=(UUID,)), [("dkms-unguarded", False), ("boot-unguarded", False)]),
    ],
)
def test_boot_loader_findings(boot, expected):
    assert summary(boot) == expected


def test_an_unread_boot_path_is_reported_and_checked_on_the_node():
    boot = next_boot()
    boot = replace(boot, facts=replace(boot.facts, boot_path=PerNode({}, {NODE: verbatim("sudo refused")})))
    assert [finding.level for finding in boot.findings()] == [Severity.UNKNOWN]
    assert boot.prepare_steps()
    assert "lab-nic" in guard(boot, "no-headers")


@pytest.mark.parametrize(
    ("devices", "empty", "core", "fails"),
    [
        ("/dev/null", "false", True, False),
        ("/dev/null, /dev/disk/by-id/ata-OLD", "false", True, True),
        ("/dev/disk/by-id/ata-OLD", "false", False, False),
        ("", "false", True, True),
        ("", "true", True, False),
    ],
)
def test_grub_install_devices(tmp_path, devices, empty, core, fails):
    (tmp_path / "boot/grub").mkdir(parents=True)
    (tmp_path / ("boot/grub/core.img" if core else "other")).touch()
    answers = {"install_devices": devices, "install_devices_disks_changed": "/dev/gone", "install_devices_empty": empty}
    database = "".join(f"Name: grub-pc/{name}\nValue: {value}\nOwners: grub-pc\n\n" for name, value in answers.items())
    (tmp_path / "config.dat").write_text(database)
    script = BootPath.ARGV[2].replace(" /boot", f" {tmp_path}/boot").replace("/var/cache/debconf", str(tmp_path))
    path = BootPath.parse(CommandResult(NODE, 0, subprocess.check_output(["sh", "-c", script], text=True)))
    assert path.grub_pc_fails is fails
    assert path.missing_grub_devices == (("/dev/disk/by-id/ata-OLD",) if "OLD" in devices else ())


@pytest.mark.parametrize(
    ("folder", "command"),
    [
        (f"original_module/{RUNNING}", f"dkms install lab-nic/1.0 -k {NEXT}"),
        ("2.0", f"dkms install lab-nic/1.0 -k {NEXT}"),
        (f"0.9/{RUNNING}", f"dkms autoinstall -k {NEXT}"),
    ],
    ids=["replaced-driver", "only-added", "two-versions"],
)
def test_the_build_command_names_only_a_certain_version(folder, command):
    output = AptRecording("build-fails").output(BootPath)
    stdout = output.stdout.replace("@dkms\n", f"@dkms\n/var/lib/dkms/lab-nic/{folder}\n")
    modules = BootPath.parse(replace(output, stdout=stdout)).modules
    (finding,) = next_boot("build-fails", modules=modules).findings()
    assert finding.fix.values["command"] == command


def guard(boot, state, without="\0", menu=""):
    """Run the guard on a node in `state`, whose listings lack the lines that contain `without`. Return its error."""
    listings = split_sections(AptRecording(state).output(BootPath), "dkms", "files")
    tree, files = ("".join(f"{line}\n" for line in text.splitlines() if without not in line) for text in listings)
    answers = {LIST_DKMS: tree, LIST_BOOT: files, ("cat", GRUB_CFG): menu}
    output = run_guard(
        build_guard(*boot.guard_lines()), {argv: ProcessOutput(out) for argv, out in answers.items()}, 30
    )
    assert bool(output.exit) == bool(output.stderr)
    return output.stderr.strip()


def test_the_guard_checks_the_modules_again():
    missing = f"DKMS module lab-nic is not installed for kernel {NEXT}"
    assert guard(next_boot(), "built") == ""
    assert guard(next_boot(), "no-headers") == missing
    assert guard(next_boot(), "built", without="/kernel-") == missing
    assert guard(next_boot(accept="boot"), "no-headers") == missing
    assert guard(next_boot(accept="dkms"), "no-headers") == ""
    assert guard(next_boot(), "built", without="lab-nic") == ""


def test_the_guard_checks_the_images_again():
    assert guard(next_boot(), "built", without=f"initrd.img-{NEXT}") == f"/boot/initrd.img-{NEXT} is missing or empty"
    assert guard(next_boot(accept="boot"), "built", without="initrd") == ""
    with_grub = next_boot(grub_kernels={RUNNING, NEXT})
    assert guard(with_grub, "built", menu=f"linux /boot/vmlinuz-{RUNNING}") == f"{GRUB_CFG} lacks kernel {NEXT}"
    assert guard(with_grub, "built", menu=f"linux /boot/vmlinuz-{NEXT} ro") == ""


@pytest.mark.parametrize(
    ("script", "error"),
    [
        ("mkdir esp/grub; cp boot/* esp", ""),
        (f"mkdir -p efi esp/loader/loader.conf esp/EFI/proxmox/{NEXT}; cp boot/* esp/EFI/proxmox/{NEXT}", ""),
        ("mkdir -p efi esp/grub esp/EFI/proxmox/grubx64.efi; cp boot/* esp", ""),
        ("mkdir efi esp/grub; cp boot/* esp", "has no loader/loader.conf"),
        ("cp boot/* esp", "has no grub"),
        (f"mkdir esp/grub; cp boot/* esp; truncate -s 1 esp/initrd.img-{NEXT}", "has no current copy of initrd"),
        ("rmdir esp", "cannot be mounted"),
        (f"rm {UUID}", "does not exist"),
    ],
)
def test_the_esp_check_follows_the_layouts_of_the_kernel_hook(tmp_path, script, error):
    setup = f"""mkdir bin boot esp; echo 0000-0001 >uuids; echo {UUID} >>uuids; touch {UUID}
    echo kernel >boot/vmlinuz-{NEXT}; echo initrd >boot/initrd.img-{NEXT}; {script}"""
    subprocess.run(["sh", "-ec", setup], cwd=tmp_path, check=True)
    for tool, body in {"unshare": 'shift 3; "$@"', "mount": '[ "$2" = ro ] && [ -d "$4" ]', "umount": ""}.items():
        (tmp_path / "bin" / tool).write_text(f"#!/bin/sh\n{body}\n")
        (tmp_path / "bin" / tool).chmod(0o755)
    (step,) = next_boot(esps=(UUID,)).prepare_steps()
    text = step.argv[2].replace("/etc/kernel/proxmox-boot-uuids", "uuids").replace("/dev/disk/by-uuid/", "")
    text = text.replace("/sys/firmware/", "").replace("/boot/", "boot/").replace("/mnt", "esp")
    env = {"PATH": f"{tmp_path}/bin:{os.defpath}"}
    argv = ["sh", "-c", text, *step.argv[3:]]
    done = subprocess.run(argv, cwd=tmp_path, env=env, capture_output=True, text=True, check=False)
    assert done.returncode == bool(error)
    assert (done.stderr or done.stdout).startswith(f"ERROR: ESP {UUID} {error}" if error else f"ESP {UUID} is usable")


def test_an_absurd_kernel_release_can_be_sorted():
    huge = f"6.{'9' * 5000}.1-1-pve"
    assert Kernels(RUNNING, frozenset({RUNNING, huge, "6.017.10-1-pve"})).newest == huge
