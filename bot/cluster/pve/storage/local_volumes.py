"""The guest volumes on a node's unshared storages, whether or not a configuration refers to them."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

# Prints "ID KIND PLACE" for each enabled, unshared storage of a built-in type. `local` exists even if the file omits it
# (pve-storage 9.1.7, Plugin.pm: parse_config, get_subdir).
_STORAGES = (
    'function flush() { if (place != "" && !skip) print id, kind, place (kind == "dir" ? "/" folder : "") } '
    '/^[a-z]/ { flush(); id = $2; place = ""; skip = 0; folder = "images"; '
    'kind = $1 ~ /^(dir|btrfs):/ ? "dir" : $1 ~ /^lvm(thin)?:/ ? "lvm" : $1 == "zfspool:" ? "zfs" : ""; '
    'if (id == "local") { seen = 1; place = "/var/lib/vz" } } '
    '(kind == "dir" && $1 == "path") || (kind == "lvm" && $1 == "vgname") || (kind == "zfs" && $1 == "pool") '
    "{ place = $2 } "
    '$1 ~ /^(shared|disable)$/ && $2 != "0" { skip = 1 } '
    '$1 == "content-dirs" && match($2, /images=[^,]+/) { folder = substr($2, RSTART + 7, RLENGTH - 7) } '
    'END { flush(); if (!seen) print "local dir /var/lib/vz/images" }'
)
# A storage is printed only if its whole listing succeeded. Nothing is activated. The options of lvs are Proxmox VE's
# (LVMPlugin.pm: lvm_list_volumes).
_SCRIPT = (
    f"cat /etc/pve/storage.cfg 2>/dev/null | awk '{_STORAGES}' | while read -r id kind place; do case $kind in "
    "dir) set -- find -L \"$place\" -mindepth 2 -maxdepth 2 -exec stat -L -c '%W %n' '{}' + ;; "
    'lvm) set -- lvs --noheadings --config \'report/time_format="%s"\' -o lv_time,lv_name -- "$place" ;; '
    'zfs) set -- zfs list -Hp -d 1 -o creation,name -- "$place" ;; '
    'esac; if found=$(timeout -k 1 3 "$@"); then printf \'storage %s %s\\n%s\\n\' "$id" "$kind" "$found"; fi; done'
)
_STORAGE = re.compile(r"storage (\S+) (dir|lvm|zfs)")
_VOLUME = re.compile(r"(\d{1,12})\s+(.+)")
_OWNER = re.compile(r"(\d{1,9})/.+|(?:vm|subvol|base|basevol)-(\d{1,9})-.+")  # each plugin's parse_volname


@dataclass(frozen=True)
class LocalVolumes:
    """`by_storage` has the storages that could be listed, with the Unix time at which each volume was created.

    That time is 0 if the file system does not record it.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("sh", "-c", _SCRIPT, "local-volumes")
    MAX_BYTES: ClassVar[int] = 8 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS

    by_storage: Mapping[str, Mapping[str, int]] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        stdout = output.complete_stdout()
        sizes_by_storage: dict[str, dict[str, int]] = {}
        id_, depth = "", 0
        for number, line in enumerate(map(str.strip, stdout.splitlines()), 1):
            if storage := _STORAGE.fullmatch(line):
                id_, depth = storage[1], 2 if storage[2] == "dir" else 1
                sizes_by_storage[id_] = {}
            elif id_ and (volume := _VOLUME.fullmatch(line)):
                sizes_by_storage[id_][_tail(volume[2], depth)] = int(volume[1])
            elif line:
                raise ParseError(f"line {number}: {line[:200]!r}")
        return cls(sizes_by_storage)

    def list_owners(self) -> Iterator[tuple[int, str]]:
        """Yield the VMID and the volume ID of each guest volume."""
        for storage, names in self.by_storage.items():
            for name in names:
                if owner := _OWNER.fullmatch(name):
                    yield int(owner[1] or owner[2]), f"{storage}:{name}"

    def created_s(self, volume: str) -> int | None:
        """Return when the volume with this ID was created, or None if it was not found."""
        storage, _, name = volume.partition(":")
        listed, path = self.by_storage.get(storage, {}), _tail(name, 2)
        # A linked clone's name starts with its base. On Btrfs, NAME.raw is the subvolume NAME.
        return next((listed[key] for key in (path, _tail(name, 1), path.removesuffix(".raw")) if key in listed), None)


def _tail(path: str, depth: int) -> str:
    return "/".join(path.split("/")[-depth:])
