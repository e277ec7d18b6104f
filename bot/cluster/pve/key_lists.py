"""The shared authorized_keys and known_hosts in /etc/pve/priv, which keep the keys of removed nodes."""

import re
from collections.abc import Collection
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.conf.model import is_ip
from bot.cluster.host.ssh_keys import filter_authorized_key, parse_key
from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import KEY_OPTIONS
from bot.cluster.parsing.section_config import MAX_FILE_BYTES, split_head_output
from bot.core.action import CommandResult
from bot.core.masks import Masks

LOGINS, HOSTS = "/etc/pve/priv/authorized_keys", "/etc/pve/priv/known_hosts"
_BLANKS = re.compile(r"[ \t]+")
_HOST_NAME = re.compile(r"[A-Za-z0-9@.-]+")


@dataclass(frozen=True)
class KeyLists:
    """The lines of both files, without comments. `bot` is the line with the bot's key, or ""."""

    # Unlike cat, `head -v` labels each file.
    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", str(MAX_FILE_BYTES), LOGINS, HOSTS)
    MASKS: ClassVar[Masks] = KEY_OPTIONS
    RECORDED: ClassVar[filters.Filter] = filters.files(
        {LOGINS: filters.each_line(filter_authorized_key), HOSTS: filters.each_line(filters.known_host)}
    )

    logins: tuple[str, ...] = ()
    hosts: tuple[str, ...] = ()
    bot: str = ""

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        files = split_head_output(output, (LOGINS, HOSTS))
        logins, bot_key = _lines(files[LOGINS]), output.key.split()[:2]
        bot = next((line for line in logins if (key := parse_key(line)) and [key.type, key.blob] == bot_key), "")
        return cls(logins, _lines(files[HOSTS]), bot)

    def logins_of(self, node: str) -> tuple[str, ...]:
        """Return the lines with the key of `node`, identified by ssh-keygen's `root@HOST` comment."""
        name = f"root@{node}"
        return tuple(line for line in self.logins if (last := _words(line)[-1]) == name or last.startswith(f"{name}."))

    def names_of(self, node: str, taken: Collection[str] = ()) -> tuple[str, ...]:
        """Return the names of `node` and the addresses with its host key, except those `taken` by other nodes."""
        named = [line for line in self.hosts if any(_is_named(name, node) for name in _names(line))]
        keys = {key for line in named for key in _words(line)[2:3]}  # names, type, key
        same_key = [line for line in self.hosts if keys.intersection(_words(line)[2:3])]
        names = {name for line in (*named, *same_key) for name in _names(line)}
        return tuple(sorted(n for n in names if _is_named(n, node) or (is_ip(n) and n not in taken)))

    def hosts_of(self, names: Collection[str]) -> tuple[str, ...]:
        """Return the known_hosts lines for any of `names`."""
        return tuple(line for line in self.hosts if set(_names(line)) & set(names))


def _lines(text: str) -> tuple[str, ...]:
    """Split like awk, which later removes these lines. Python recognizes more line endings and whitespace."""
    return tuple(line for line in text.split("\n") if _words(line) and not line.startswith("#"))


def _words(line: str) -> list[str]:
    return [word for word in _BLANKS.split(line) if word]


def _names(line: str) -> list[str]:
    return _words(line)[0].split(",")


def _is_named(word: str, name: str) -> bool:
    """Return whether `word` is `name`, with or without a domain. Ignore case: Proxmox VE and ssh use lowercase."""
    rest = word.lower().removeprefix(name.lower())
    return rest != word.lower() and (not rest or (rest.startswith(".") and _HOST_NAME.fullmatch(word) is not None))
