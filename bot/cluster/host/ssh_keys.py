"""MERGED

The keys that may log in as root on a node: on a cluster's nodes their list lies in /etc/pve, and goes with it.

The host keys of a node, as its own disk has them: what another node must know of it before it logs in there.

Which hosts root of a node knows: lines put into its own list, and taken out again.

The public key with which root of a node logs in to the other nodes.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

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
    """*blob*: the key itself, as base64. *options*: what restricts it, "" for nothing."""

    type: str
    blob: str
    comment: str = ""
    options: str = ""

    @property
    def name(self) -> str:
        """How people recognise it: its comment, else the end of the key."""
        return self.comment or f"{self.type} …{self.blob[-12:]}"


@dataclass(frozen=True)
class LoginKeys:
    """No keys: there is no such file, or what its link leads to is not there. *has_bot*: the bot's own is among them.

    *bot*: that key, with which it asked; "" if it used none.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("cat", AUTHORIZED_KEYS)

    keys: tuple[LoginKey, ...] = ()
    has_bot: bool = False
    bot: str = ""

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 and "No such file or directory" in output.stderr:
            return cls(bot=output.key)
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        keys = tuple(_parse_authorized_key(number, line) for number, line in _key_lines(output.stdout))
        own = output.key.split()[:2]
        return cls(keys, any([key.type, key.blob] == own for key in keys), output.key)

    @property
    def count(self) -> int:
        """A line that is there twice counts once: the nodes' own merging keeps those of other than RSA keys as often as
        they come (PVE::Cluster::Setup, ssh_merge_keys).
        """
        return len({*self.keys})

    def lacks(self, key: LoginKey) -> bool:
        """Whether *key* may not log in by this list, whatever its comment and its options."""
        return all((key.type, key.blob) != (own.type, own.blob) for own in self.keys)


def parse_key(line: str) -> LoginKey | None:
    """One line of authorized_keys(5) or of a `.pub` file; None: it is none."""
    found = _LINE.fullmatch(line.strip()[:_MAX_LINE_LENGTH])
    return LoginKey(found["type"], found["blob"], found["comment"] or "", found["options"] or "") if found else None


def _key_lines(text: str) -> list[tuple[int, str]]:
    return [(n, line) for n, line in enumerate(text.splitlines(), 1) if line.strip() and not line.startswith("#")]


def _parse_authorized_key(number: int, line: str) -> LoginKey:
    """A server leaves out what it does not understand; a list of which the bot cannot say who is in it is none."""
    key = parse_key(line)
    if key is None:
        raise ParseError(f"line {number}: {line[:80]!r}")
    return key


HOST_KEY_FILES = tuple(f"/etc/ssh/ssh_host_{kind}_key.pub" for kind in ("ed25519", "ecdsa", "rsa"))
_HEADER = re.compile(r"^==> (\S+) <==\n", re.MULTILINE)


@dataclass(frozen=True)
class HostKeys:
    """Those that there are, the best first."""

    # head and not cat: it names each file, and a missing one does not hide the others.
    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", "16384", *HOST_KEY_FILES)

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


# $@: lines of known_hosts. One that is not ended would take ours into it. A full disk, a power cut or the end of the step
# must not leave half a line, which _FORGET would not find: the list is replaced whole, with the mode and owner it had.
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
    """*key* None: it has none; `pvecm add` would make one, but nobody could let it in before."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", ROOT_PUBLIC_KEY)

    key: LoginKey | None

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 and "No such file or directory" in output.stderr:
            return cls(None)
        key = parse_key(output.stdout)
        if output.exit != 0 or key is None:
            raise ParseError(f"exit {output.exit}, line 1: {(output.stdout or output.stderr).strip()[:80]!r}")
        return cls(key)
