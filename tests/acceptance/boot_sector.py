"""The whole system of the suite's VMs. It counts its boots, writes to its disk every second and obeys ACPI."""

import struct
from dataclasses import dataclass
from typing import Self

# 16-bit x86 code for SeaBIOS, beside its source, so that the suite needs no assembler.
_LISTING = """\
31 c0       |        xor ax, ax
8e d8       |        mov ds, ax
8e c0       |        mov es, ax
bb 00 80    |        mov bx, 0x8000        ; the sector buffer
fb          |        sti
ba 02 06    |        mov dx, 0x602         ; enable ACPI's power button
b8 00 01    |        mov ax, 0x100
ef          |        out dx, ax
b9 02 00    |        mov cx, 2             ; count this boot in the second sector
e8 37 00    |        call read
66 ff 07    |        inc dword ptr [bx]
e8 36 00    |        call write
41          |        inc cx                ; the third sector has the other counters
e8 2d 00    |        call read
66 ff 07    | beat:  inc dword ptr [bx]
66 8b 37    |        mov esi, [bx]
e8 29 00    |        call write
bf 12 00    |        mov di, 18            ; timer ticks in a second
f4          | sleep: hlt
4f          |        dec di
75 fc       |        jnz sleep
ba 00 06    |        mov dx, 0x600         ; was the power button pressed?
ed          |        in ax, dx
f6 c4 01    |        test ah, 1
74 06       |        jz check
b2 04       |        mov dl, 4             ; then power off
b8 00 20    |        mov ax, 0x2000
ef          |        out dx, ax
e8 0b 00    | check: call read
66 3b 37    |        cmp esi, [bx]         ; is the last write still there?
74 d9       |        je beat
66 ff 47 04 |        inc dword ptr [bx+4]
eb d3       |        jmp beat
b8 01 02    | read:  mov ax, 0x201
eb 03       |        jmp disk
b8 01 03    | write: mov ax, 0x301
ba 80 00    | disk:  mov dx, 0x80
cd 13       |        int 0x13
72 01       |        jc fail               ; an I/O error ends the writes
c3          |        ret
f4          | fail:  hlt
eb fd       |        jmp fail"""
_SECTOR_BYTES = 512
IMAGE_BYTES = 3 * _SECTOR_BYTES


def build_image(*, obeys_acpi: bool = True) -> bytes:
    listing = _LISTING if obeys_acpi else _LISTING.replace("74 06       |        jz ", "eb 06       |        jmp ")
    code = b"".join(bytes.fromhex(line.partition("|")[0]) for line in listing.splitlines())
    boot_sector = code.ljust(_SECTOR_BYTES - 2, b"\0") + b"\x55\xaa"
    return boot_sector.ljust(IMAGE_BYTES, b"\0")


@dataclass(frozen=True)
class Counters:
    """What a VM has recorded on its disk.

    Attributes:
        conflicts: How often it did not read back its last write, because that was lost or a second copy ran.
    """

    boots: int
    writes: int
    conflicts: int

    @classmethod
    def parse(cls, image: bytes) -> Self:
        (boots,) = struct.unpack_from("<I", image, _SECTOR_BYTES)
        writes, conflicts = struct.unpack_from("<II", image, 2 * _SECTOR_BYTES)
        return cls(boots, writes, conflicts)
