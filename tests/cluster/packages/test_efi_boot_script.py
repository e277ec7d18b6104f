"""Run efi_boot.pl on the kinds of boot entry that its recordings lack. Their layout follows UEFI 2.10, 10.3."""

import re
import struct
import subprocess
from uuid import UUID

import pytest

from bot.cluster.packages.efi_boot import EfiBoot
from bot.core.action import CommandResult
from tests.support.script_sandbox import Sandbox

PARTUUID = "01234567-89ab-4cde-8f01-23456789abcd"


def path_node(kind, subtype, data=b""):
    return struct.pack("<BBH", kind, subtype, 4 + len(data)) + data


def file_node(name):
    return path_node(4, 4, f"{name}\0".encode("utf-16-le"))


GPT = path_node(4, 1, struct.pack("<I16x16sBB", 2, UUID(PARTUUID).bytes_le, 2, 2))
MBR = path_node(4, 1, struct.pack("<I16xI12xBB", 2, 0x0A1B2C3D, 1, 1))
USB = path_node(3, 5, bytes(2))
PXE = path_node(3, 11, bytes(33))
SHIM = file_node(r"\EFI\other\shimx64.efi")


@pytest.mark.parametrize(
    ("first_entry", "started"),
    [
        (GPT + SHIM, "/efi/other/grubx64.efi"),
        (MBR + SHIM, "/efi/other/grubx64.efi"),
        (GPT + file_node(r"\EFI") + file_node("split.efi"), "/efi/split.efi"),
        (GPT, "/efi/debian/grubx64.efi"),  # through the removable shim and fbx64.efi
        (GPT + file_node("`<a>\n"), "/??a??"),
        (USB + GPT + SHIM, "/current.efi"),
        (PXE, "/current.efi"),
        (bytes(8), "/current.efi"),
    ],
    ids=["gpt", "mbr", "split-path", "no-file", "odd-name", "usb", "pxe", "damaged"],
)
def test_next_loader(tmp_path, first_entry, started):
    fstest = "case $3 in *shimx64.efi|*bootx64.efi) echo MZ UEFI SHIM;; *) echo MZ;; esac"
    files = {f"/dev/disk/by-partuuid/{name}": "" for name in (PARTUUID, "0a1b2c3d-02")}
    sandbox = Sandbox(tmp_path, files, {"grub-fstest": fstest})
    variables = {"BootCurrent": b"\1\0", "BootOrder": b"\x0a\0\1\0"}
    for name, nodes in {"Boot000A": first_entry, "Boot0001": GPT + file_node("current.efi")}.items():
        path = nodes + path_node(0x7F, 0xFF)
        variables[name] = struct.pack("<IH", 1, len(path)) + "label\0".encode("utf-16-le") + path
    folder = sandbox.path("/sys/firmware/efi/efivars")
    folder.mkdir(parents=True)
    for name, value in variables.items():
        (folder / f"{name}-8be4df61-93ca-11d2-aa0d-00e098032b8c").write_bytes(bytes(4) + value)

    script = re.sub(r'(?<=")(?=/(?:boot|dev|etc|proc|sys|var)/)', str(tmp_path), EfiBoot.ARGV[2])
    stdout = subprocess.check_output(["/usr/bin/perl", "-le", script], env={"PATH": f"{tmp_path}/bin"}, text=True)

    boot = EfiBoot.parse(CommandResult("pve01", 0, stdout.replace(str(tmp_path), "")))
    assert boot.next_loader.path == started
