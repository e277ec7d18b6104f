"""Which tags a guest's administrator can set (pve-guest-common 6.0.16, GuestHelpers.pm: assert_tag_permissions)."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.parsing.property_string import parse_boolean, parse_properties
from bot.cluster.pve.guests.needs import require_grep_output
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

_KEYS = ("user-tag-access", "registered-tags", "tag-style")
_NONE, _LIST, _EXISTING, _FREE = "none", "list", "existing", "free"


@dataclass(frozen=True)
class TagAccess:
    """The tag settings of datacenter.cfg. They restrict users who lack `Sys.Modify` on `/`.

    Attributes:
        mode: User Tag Access: `none`, `list`, `existing` or `free`.
        listed: The tags that `list` and `existing` allow.
        registered: Registered Tags, which no mode allows in exactly that spelling.
        keeps_case: Whether tags are stored as typed. Otherwise they are stored in lower case.
    """

    # Only these keys: the file may hold a proxy password.
    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-E", rf"^\s*({'|'.join(_KEYS)}):", "/etc/pve/datacenter.cfg")
    MASKS: ClassVar[Masks] = NO_SECRETS

    mode: str = _FREE
    listed: frozenset[str] = frozenset()
    registered: frozenset[str] = frozenset()
    keeps_case: bool = False

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        """Read the last line of each key (pve-common, JSONSchema.pm: parse_config). An unknown mode protects nothing."""
        require_grep_output(output)
        settings = dict.fromkeys(_KEYS, "")
        for number, line in enumerate(output.stdout.splitlines(), 1):
            key, _, value = line.strip().partition(":")
            if key not in settings:
                raise ParseError(f"line {number}: {line[:80]!r}")
            settings[key] = value.strip()
        access = parse_properties(settings["user-tag-access"])
        mode = access.get("user-allow")
        return cls(
            mode=mode if mode in {_NONE, _LIST, _EXISTING} else _FREE,
            listed=_split(access.get("user-allow-list", "")),
            registered=_split(settings["registered-tags"]),
            keeps_case=parse_boolean(parse_properties(settings["tag-style"]).get("case-sensitive")) is True,
        )

    def is_settable(self, tag: str, in_use: Iterable[str]) -> bool:
        """Return whether such a user can set the tag in any upper or lower case. `in_use` are the guests' tags.

        Proxmox VE checks a tag as it was typed, and only then lowercases it.
        """
        registered = _spellings(tag, self.registered)
        if self.mode == _NONE:
            return False
        if self.mode == _FREE:
            spelling_count: int = 2 ** sum(map(str.isalpha, tag))
            return len(registered) < spelling_count

        allowed = _spellings(tag, self.listed)
        if self.mode == _EXISTING:
            allowed |= _spellings(tag, in_use)
            if not (self.keeps_case and registered):
                allowed.add(tag.lower())  # it exists as soon as the first guest is delegated
        return bool(allowed - registered)


def _split(tags: str) -> frozenset[str]:
    return frozenset(filter(None, tags.split(";")))


def _spellings(tag: str, tags: Iterable[str]) -> set[str]:
    return {other for other in tags if other.lower() == tag.lower()}
