"""The reader: the one program that the read-only login may run as root (docs/adr/0022-read-only-reader.md)."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import asdict
from functools import cache, cached_property
from hashlib import sha256

from bot.connectors.ssh import supervisor
from bot.connectors.ssh.command_line import KILL_AFTER_S, SUDO, wrap_with_timeout
from bot.core.action import RemoteCommand
from bot.core.output import redact
from bot.core.read_list import AllowedRead
from bot.core.script_files import load_script

READER_PATH = "/usr/local/sbin/pve-cluster-bot-reader"
_TEMPLATE = load_script(__name__, "reader.pl")
_EXIT_REFUSED = 125
_UNKNOWN_READ = "pve-cluster-bot-reader: unknown read"
# Each call logs one line: none for a PAM session, and a batch is not split. With fqdn, which is Debian's default, sudo
# mails root on every call if the node cannot resolve its own name.
_SUDO_OPTIONS = "!fqdn, !pam_session, syslog_maxlen=32768"


def sudoers_rule(user: str) -> str:
    """Return the one rule of the read-only login, and a line of options. The reader checks its own arguments."""
    return f"{user} ALL=(root) NOPASSWD: {READER_PATH}\nDefaults:{user} {_SUDO_OPTIONS}"


def is_reader_refusal(exit_: int, stderr: str) -> bool:
    """Return whether the reader lacks the read, because another version of the bot generated it."""
    return exit_ == _EXIT_REFUSED and stderr.startswith(_UNKNOWN_READ)


class Reader:
    """The program that is generated from a table of reads, and the commands that call it."""

    def __init__(self, reads: Iterable[AllowedRead]) -> None:
        self._reads = tuple(reads)
        self._fixed = {read.command: read for read in self._reads if not (read.once or read.repeated)}
        self._variable = [read for read in self._reads if read.once or read.repeated]

    @cached_property
    def version(self) -> str:
        return _digest(self._source)

    @cached_property
    def program(self) -> str:
        return self._source.replace("@VERSION@", _quote(self.version), 1)

    def command(self, argv: tuple[str, ...], timeout_s: int) -> tuple[str, ...] | None:
        """Return the words that run `argv` under the read-only login, or None if that login cannot run it."""
        read = self._fixed.get(argv) or next((read for read in self._variable if read.matches(argv)), None)
        if read is None:
            return None
        arguments = argv[len(read.command) :]
        if read.without_root:
            return wrap_with_timeout((*read.without_root, *arguments), timeout_s)
        return (*SUDO, READER_PATH, _name(read), str(timeout_s), *arguments)

    def batch_command(self, calls: Sequence[RemoteCommand]) -> tuple[str, ...] | None:
        """Return the words that run all `calls` in one call of sudo, or None if one does not run in the reader."""
        prefix = (*SUDO, READER_PATH)
        words = [*prefix, "batch", str(max(call.max_bytes for call in calls))]
        for call in calls:
            single = self.command(call.argv, call.timeout_s)
            if single is None or single[: len(prefix)] != prefix:
                return None
            name, timeout_s, *arguments = single[len(prefix) :]
            words += [name, timeout_s, str(len(arguments)), *arguments]
        return tuple(words)

    @cached_property
    def _source(self) -> str:
        rows = sorted(f"    {_quote(_name(read))} => {_entry(read)}," for read in self._reads if not read.without_root)
        values = {
            "READS": "\n".join(rows),
            "SECRETS": "\n".join(f"    {_quote(pattern)}," for pattern in _secret_patterns()),
            "EXIT_REFUSED": _EXIT_REFUSED,
            "KILL_AFTER_S": KILL_AFTER_S,
            "SUPERVISOR": supervisor.SUPERVISOR,
            "SLOTS": supervisor.SLOTS,
            "SLOT_S": supervisor.SLOT_S,
            "MAX_READS": supervisor.MAX_READS,
        }
        return re.sub(f"@({'|'.join(values)})@", lambda match: str(values[match[1]]), _TEMPLATE)


def _secret_patterns() -> Iterator[str]:
    """Yield the patterns of `redact` in Perl's syntax, except the one for bytes that Python could not decode."""
    for secret in redact.SECRET_PATTERNS:
        if r"\udc80" not in secret.pattern:
            yield secret.pattern.replace("(?(quote)", "(?(<quote>)").replace("(?(blank)", "(?(<blank>)")


@cache
def _name(read: AllowedRead) -> str:
    return read.name


def _entry(read: AllowedRead) -> str:
    lists = {"command": read.command, "once": read.once, "repeated": read.repeated, **asdict(read.masks)}
    return "{" + ", ".join(f"{key} => {_list(words)}" for key, words in lists.items() if words) + "}"


def _list(words: Sequence[str]) -> str:
    return f"[{', '.join(map(_quote, words))}]"


def _quote(text: str) -> str:
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'"


def _digest(text: str) -> str:
    return sha256(text.encode()).hexdigest()[:12]
