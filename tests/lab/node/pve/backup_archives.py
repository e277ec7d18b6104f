"""The backups on a storage: the vzdump archives in its `dump` directory."""

import glob
import os
import re
import time

from .command import CommandError
from .files import PVE, read

_ARCHIVE = re.compile(r"vzdump-(qemu|lxc)-(\d+)-(\d{4}_\d\d_\d\d-\d\d_\d\d_\d\d)\.((?:tar|vma)(?:\.(?:zst|gz|lzo))?)")


def archives(storage: str):
    section = re.search(rf"^\w+: {re.escape(storage)}\n((?:[ \t]+.*\n?)*)", read(f"{PVE}/storage.cfg"), re.MULTILINE)
    if section is None:
        raise CommandError(f"storage '{storage}' does not exist")
    path = re.search(r"^\s+path (\S+)", section[1], re.MULTILINE)
    files = glob.glob(f"{path[1]}/dump/*") if path else []
    return [
        {
            "content": "backup",
            "ctime": int(time.mktime(time.strptime(name[3], "%Y_%m_%d-%H_%M_%S"))),
            "format": name[4],
            "size": os.path.getsize(file),
            "subtype": name[1],
            "vmid": int(name[2]),
            "volid": f"{storage}:backup/{name[0]}",
        }
        for file in sorted(files)
        if (name := _ARCHIVE.fullmatch(os.path.basename(file)))
    ]
