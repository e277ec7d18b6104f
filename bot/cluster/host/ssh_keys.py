"""A node's public SSH keys, and commands that edit root's known_hosts."""

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import KEY_OPTIONS
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks
from bot.core.output.redact import MASK

AUTHORIZED_KEYS = "/root/.ssh/authorized_keys"
_MAX_LINE_LENGTH = 40_000
# Options, which may hold quoted spaces, then the type, the key itself, and a comment (sshd(8), AUTHORIZED_KEYS).
_LINE = re.compile(
    r"""(?:(?P<options>(?:"(?:\\"|[^"])*"|[^\s"])+)[ \t]+)?
    (?P<type>(?:sk-)?(?:ssh|ecdsa)-[\w@.-]+)[ \t]+(?P<blob>[A-Za-z0-9+/]+=*)(?:[ \t]+(?P<comment>.*))?""",
    re.VERBOSE,
)


@dataclass(frozen=True)
class LoginKey:
    """An SSH public key. `blob` is its base64 data and `options` its authorized_keys restrictions, if any."""

    type: str
    blob: str
    comment: str = ""
    options: str = ""

    @property
    def name(self) -> str:
        """A display name: the comment, or else the end of the key."""
        return self.comment or f"{self.type} …{self.blob[-12:]}"


def filter_authorized_key(line: str, hide: filters.Hide) -> str:
    """Keep a public key and its comment, by which reports name it. `command=` and `environment=` may hold secrets."""
    if line.startswith("#") or not (key := parse_key(line)):
        return "#" if line.startswith("#") else MASK
    options = re.findall(r'(?:"(?:\\"|[^"])*"|[^,"])+', key.options)
    kept = (
        option if re.fullmatch(r'[a-zA-Z1-]+|(from|expiry-time)=".*"', option) else hide(option) for option in options
    )
    return line.replace(key.options, ",".join(kept), 1)


@dataclass(frozen=True)
class LoginKeys:
    """Root's authorized_keys. On a cluster member it links into /etc/pve and disappears with that mount.

    Attributes:
        keys: Empty if the file or its link target is missing.
        has_bot: Whether the bot's key is listed.
        bot: The key that the bot logged in with; "" if it used none.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("cat", AUTHORIZED_KEYS)
    MASKS: ClassVar[Masks] = KEY_OPTIONS
    RECORDED: ClassVar[filters.Filter] = filters.each_line(filter_authorized_key)

    keys: tuple[LoginKey, ...] = ()
    has_bot: bool = False
    bot: str = ""

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 and "No such file or directory" in output.stderr:
            return cls(bot=output.key)
        stdout = output.complete_stdout()
        keys = tuple(_parse_authorized_key(number, line) for number, line in _key_lines(stdout))
        bot_key = output.key.split()[:2]
        return cls(keys, any([key.type, key.blob] == bot_key for key in keys), output.key)

    @property
    def count(self) -> int:
        """The number of distinct lines. Proxmox VE deduplicates only RSA keys (PVE::Cluster::Setup, ssh_merge_keys)."""
        return len({*self.keys})

    def lacks(self, key: LoginKey) -> bool:
        """Return whether `key` is missing, ignoring comments and options."""
        return all((key.type, key.blob) != (listed.type, listed.blob) for listed in self.keys)


def parse_key(line: str) -> LoginKey | None:
    """Parse a line of authorized_keys(5) or of a `.pub` file. Return None if it is not a key."""
    match = _LINE.fullmatch(line.strip()[:_MAX_LINE_LENGTH])
    return LoginKey(match["type"], match["blob"], match["comment"] or "", match["options"] or "") if match else None


def _key_lines(text: str) -> list[tuple[int, str]]:
    return [(n, line) for n, line in enumerate(text.splitlines(), 1) if line.strip() and not line.startswith("#")]


def _parse_authorized_key(number: int, line: str) -> LoginKey:
    """Parse a line strictly. sshd skips invalid lines, but the bot must know everyone who has access."""
    key = parse_key(line)
    if key is None:
        raise ParseError(f"line {number}: {line[:80]!r}")
    return key


HOST_KEY_FILES = tuple(f"/etc/ssh/ssh_host_{kind}_key.pub" for kind in ("ed25519", "ecdsa", "rsa"))
_HEADER = re.compile(r"^==> (\S+) <==\n", re.MULTILINE)


@dataclass(frozen=True)
class HostKeys:
    """The public host keys on a node's disk, preferred algorithm first."""

    # Unlike cat, `head -v` labels each file, so a missing one does not affect the others.
    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", "16384", *HOST_KEY_FILES)
    MASKS: ClassVar[Masks] = NO_SECRETS

    keys: tuple[LoginKey, ...]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        before, *parts = _HEADER.split(output.stdout)
        if before.strip() or (output.exit != 0 and "No such file" not in output.stderr):
            raise ParseError(f"exit {output.exit}, line 1: {(before or output.stderr).strip()[:200]!r}")
        return cls(tuple(_parse_host_key(path, line) for path, line in zip(parts[::2], parts[1::2], strict=True)))


def _parse_host_key(path: str, line: str) -> LoginKey:
    key = parse_key(line)
    if key is None:
        raise ParseError(f"{path}: {line[:80]!r}")
    return key


# $@: known_hosts lines. A missing final newline is added first. The file is replaced atomically, keeping its mode and
# owner, so that a full disk, power cut or kill cannot leave a partial line that the removal would miss.
_ADD_HOSTS_SCRIPT = """set -eu
umask 077
mkdir -p /root/.ssh
list=$(readlink -f /root/.ssh/known_hosts)
new="$list.pve-cluster-bot"
trap 'rm -f "$new"' EXIT
trap 'exit 143' TERM
rm -f "$new"
[ ! -e "$list" ] || cp -pT "$list" "$new"
[ -z "$(tail -c 1 "$new" 2>/dev/null)" ] || echo >>"$new"
printf '%s\\n' "$@" >>"$new"
sync "$new"
mv -f "$new" "$list"
"""
_REMOVE_HOSTS_SCRIPT = """set -eu
umask 077
[ -e /root/.ssh/known_hosts ] || exit 0
list=$(readlink -f /root/.ssh/known_hosts)
new="$list.pve-cluster-bot"
trap 'rm -f "$new"' EXIT
trap 'exit 143' TERM
cp -pT "$list" "$new"
printf '%s\\n' "$@" | grep -vxF -f - "$list" >"$new" || [ "$?" -eq 1 ]
sync "$new"
mv -f "$new" "$list"
"""


def add_known_hosts_argv(lines: tuple[str, ...]) -> tuple[str, ...]:
    return ("sh", "-c", _ADD_HOSTS_SCRIPT, "know", *lines)


def remove_known_hosts_argv(lines: tuple[str, ...]) -> tuple[str, ...]:
    return ("sh", "-c", _REMOVE_HOSTS_SCRIPT, "forget", *lines)


ROOT_PUBLIC_KEY = "/root/.ssh/id_rsa.pub"


@dataclass(frozen=True)
class OwnKey:
    """The public key with which root logs in to other nodes.

    `key` is None if there is none. `pvecm add` would generate one, but too late to authorize it in advance.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("cat", ROOT_PUBLIC_KEY)
    MASKS: ClassVar[Masks] = NO_SECRETS

    key: LoginKey | None

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 and "No such file or directory" in output.stderr:
            return cls(None)
        key = parse_key(output.stdout)
        if output.exit != 0 or key is None:
            raise ParseError(f"exit {output.exit}, line 1: {(output.stdout or output.stderr).strip()[:80]!r}")
        return cls(key)
