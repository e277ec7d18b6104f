"""pvesm: the storages."""

from .command import CommandError
from .files import PVE
from .options import split
from .sections import change


def run(args: list[str]) -> None:
    words, options = split(args)
    if len(words) != 2 or words[0] != "set":
        raise CommandError(f"ERROR: unknown command 'pvesm {' '.join(args[:1])}'")
    name = words[1]
    change(f"{PVE}/storage.cfg", name, options, f"update storage failed: storage '{name}' does not exist")
