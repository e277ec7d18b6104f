"""A node's hardware identity, by which a BMC is bound to it."""

from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.core.action import CommandResult, ParseError
from bot.core.hardware_id import HardwareId
from bot.core.masks import NO_SECRETS, Masks

# Only root may read these files. A machine without SMBIOS has neither.
_SCRIPT = """for name in uuid serial; do
  file=/sys/class/dmi/id/product_$name
  value=
  if [ -e "$file" ]; then value=$(cat "$file") || exit 1; fi
  printf '%s=%s\\n' "$name" "$value"
done"""


def _filter_line(line: str, hide: filters.Hide) -> str:
    """Hide the UUID and serial number, with which anyone could look up the machine at its vendor."""
    key, _, value = line.partition("=")
    return f"{key}={value and hide(value)}" if key in {"uuid", "serial"} else hide(line)


@dataclass(frozen=True)
class Dmi:
    """The UUID and serial number in the machine's SMBIOS tables."""

    ARGV: ClassVar[tuple[str, ...]] = ("sh", "-c", _SCRIPT, "hardware-identity")
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = filters.each_line(_filter_line)

    id: HardwareId

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        values = {key: value for key, _, value in (line.partition("=") for line in output.stdout.splitlines())}
        if output.exit != 0 or not {"uuid", "serial"} <= values.keys():
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        return cls(HardwareId(values["uuid"], values["serial"]))
