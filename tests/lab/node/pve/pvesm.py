"""pvesm: the storages."""

from .command import CommandError, echo
from .files import NODE, PVE
from .options import split
from .sections import change


def run(args: list[str]) -> None:
    if args == ["status"]:
        _show_status()
        return
    words, options = split(args)
    if len(words) != 2 or words[0] != "set":
        raise CommandError(f"ERROR: unknown command 'pvesm {' '.join(args[:1])}'")
    name = words[1]
    change(f"{PVE}/storage.cfg", name, options, f"update storage failed: storage '{name}' does not exist")


def _show_status() -> None:
    from .api_resources import storages

    row = "{:<12} {:>10} {:>10} {:>15} {:>15} {:>15} {:>8}"
    echo(row.format("Name", "Type", "Status", "Total", "Used", "Available", "%"))
    for name, (type_, only) in sorted(storages().items()):
        is_active = not only or NODE in only
        usage = ("active", 16 << 20, 1 << 20, 15 << 20, "6.25%") if is_active else ("disabled", 0, 0, 0, "N/A")
        echo(row.format(name, type_, *usage))
