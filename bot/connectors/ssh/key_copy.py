"""The copy of the bot's root key on a node's own disk, which lets the bot log in while /etc/pve is not mounted."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.host.ssh_keys import AUTHORIZED_KEYS, LoginKey, parse_key
from bot.connectors.ssh.key_restrictions import COMMENT
from bot.connectors.ssh.login import Login
from bot.core.action import CommandResult, ParseError
from bot.core.script_files import load_script

# Tells a copy from a line that is somebody's only login. It ends like the original, so one pattern deletes both.
COPY_COMMENT = f"local copy for {COMMENT}"
SURVEY = ("sh", "-c", f'echo "$SSH_CONNECTION"; grep -s . {AUTHORIZED_KEYS}')
"""Prints the addresses of the connection, and the lines of the shared authorized_keys."""
_LIST = load_script(__name__, "list_key_files.sh")
# Removes the lines $2 from the file $1 and adds the lines $3. The rename keeps other keys safe on a full disk.
_EDIT = r"""set -eu
umask 022
mkdir -p "${1%/*}"
staged=$(mktemp "$1.XXXXXX")
trap 'rm -f "$staged"' EXIT
if [ -e "$1" ]; then
  cp -p "$1" "$staged"
  printf '%s\n' "$2" "$3" | grep -a . | grep -avxF -f - "$1" >"$staged" || [ $? = 1 ]
fi
[ -z "$3" ] || printf '%s\n' "$3" >>"$staged"
sync "$staged"
mv -fT "$staged" "$1"
"""


def edit_argv(path: str, removed: Sequence[str], added: Sequence[str]) -> tuple[str, ...]:
    return ("sh", "-c", _EDIT, "key-copy", path, "\n".join(removed), "\n".join(added))


def is_for_bot(line: str) -> bool:
    """Return whether a line of the bot's key was written for a bot. Any other may be the administrator's login."""
    key = parse_key(line)
    return key is not None and (key.comment in {COMMENT, COPY_COMMENT} or "restrict" in key.options.split(","))


@dataclass(frozen=True)
class KeyLine:
    path: str
    text: str
    key: LoginKey

    @property
    def is_from_init(self) -> bool:
        return self.key.comment == COPY_COMMENT


@dataclass(frozen=True)
class RootKeys:
    """The keys with which root can log in to one node.

    Attributes:
        blob: The key that the bot logged in with.
        client: The bot's address, as the node sees it.
        has_certificate: Whether the bot has a certificate, and sshd an authority outside /etc/pve.
        kinds: Each file's kind, as in list_key_files.sh, in the order in which sshd reads them.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("sh", "-c", _LIST, "key-files")
    NO_FILES_EXIT: ClassVar[int] = 3

    blob: str
    client: str
    has_certificate: bool
    kinds: dict[str, str]
    shared: Sequence[KeyLine]
    local: Sequence[KeyLine]

    @classmethod
    def from_output(cls, output: CommandResult, login: Login) -> Self:
        if output.exit or output.truncated or not output.stdout.startswith("client "):
            raise ParseError(output.stderr.strip()[:200] or f"exit {output.exit}")
        settings: dict[str, str] = {}
        kinds: dict[str, str] = {}
        shared: list[KeyLine] = []
        local: list[KeyLine] = []
        path = ""
        for line in output.stdout.rstrip("\n").split("\n"):
            name, _, value = line.partition(" ")
            if name in {"client", "authority"}:
                settings[name] = value
            elif name != "key":
                path = value
                kinds[path] = name
            elif not value.lstrip().startswith("#") and (key := parse_key(value)):
                (shared if kinds[path] == "shared" else local).append(KeyLine(path, value, key))
        authority = settings.get("authority", "")
        has_authority = authority.startswith("/") and not authority.startswith("/etc/pve/")
        certificate = login.key.with_name(f"{login.key.name.removesuffix('.pub')}-cert.pub")
        blob = output.key.partition(" ")[2]
        return cls(blob, settings["client"], has_authority and certificate.exists(), kinds, shared, local)

    def first_file(self, kind: str) -> str | None:
        return next((path for path in self.kinds if self.kinds[path] == kind), None)

    @property
    def originals(self) -> list[KeyLine]:
        return [line for line in self.shared if line.key.blob == self.blob]

    @property
    def copies(self) -> list[KeyLine]:
        return [line for line in self.local if line.key.blob == self.blob]

    @property
    def is_copy_behind_shared_file(self) -> bool:
        """Whether there is a copy, but sshd would wait for a hung /etc/pve before it got there."""
        copy_paths = {line.path for line in self.copies if self.kinds[line.path] != "ignored"}
        for path, kind in self.kinds.items():
            if path in copy_paths:
                return False
            if kind == "shared":
                return bool(copy_paths)
        return False

    @property
    def has_default_files(self) -> bool:
        return list(self.kinds)[1:] == ["/root/.ssh/authorized_keys2"]

    @property
    def missing(self) -> list[str]:
        """The lines to add, so that each original has a copy that sshd accepts."""
        if self.has_certificate:
            return []
        copied = {line.key.options for line in self.copies if self.kinds[line.path] != "ignored"}
        keys = {line.key.options: line.key for line in self.originals if line.key.options not in copied}
        return [f"{key.options} {key.type} {key.blob} {COPY_COMMENT}".lstrip() for key in keys.values()]

    @property
    def differing(self) -> list[KeyLine]:
        """The copies with other restrictions. sshd tries every line, so a weaker copy lifts those of the original."""
        options = {line.key.options for line in self.originals}
        return [line for line in self.copies if options and line.key.options not in options]

    @property
    def revoked(self) -> list[KeyLine]:
        """The copies that init made of keys that have since been deleted. Unknown while /etc/pve is not mounted."""
        blobs = {line.key.blob for line in self.shared}
        is_mounted = self.first_file("shared") and not self.first_file("absent")
        if not blobs and not is_mounted:
            return []
        return [line for line in self.local if line.is_from_init and line.key.blob not in blobs]
