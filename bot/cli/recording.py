"""`do --record`: save the nodes' answers to one command (docs/bug-reports.md).

The file is a JSON array with one object per line. The first has the `command`, the bot's `version`, the Unix time `at`
and the cluster's settings. Each of the others is an answer, in the order asked:

- `node`, `argv`: the read. An API request is `["GET", PATH]`.
- `exit`, `stdout`, `stderr`: the result, without empty output. Or `unreachable`: a `code`, `message` and SSH `user`.
- `sent`: the bot command, with the read's Unix time and its duration in seconds.
- `truncated`, `redacted`: whether the output exceeded the limit, and whether something was masked or removed.
- `public_key`: the key with which the bot logged in.
"""

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from importlib.metadata import version
from io import TextIOWrapper
from pathlib import Path
from typing import TextIO

from bot.actions import load_actions
from bot.cluster.corosync.conf_test import Candidate
from bot.cluster.parsing.filters import numbered_placeholders, reduce_output
from bot.cluster.pve.api_status import ApiStatus
from bot.commands.cluster import Cluster
from bot.commands.cluster_access import ApiReader, SlowReader
from bot.commands.processor import CommandProcessor
from bot.commands.reads.allowed_reads import list_allowed_reads
from bot.commands.syntax.parser import Command
from bot.config.private_files import open_private
from bot.core.action import CommandResult, Json, NodeUnreachableError, RemoteCommand
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName
from bot.core.output.redact import MASK, redact, redact_log
from bot.core.read_list import AllowedRead
from bot.core.units import SECOND_US
from bot.services.clock import system_time_us

_Answer = CommandResult | NodeUnreachableError
# The reason may quote the value (pve-common, SectionConfig.pm; qemu-server, QemuServer.pm).
_INVALID_VALUE = re.compile(r"(unable to parse value of '[^']*').*")
_HIDDEN_BYTES = re.compile(r'("MESSAGE" ?: ?)\[\*{3}\]')  # left by `JOURNAL_JSON`, and not valid JSON
_PACKED_CONF = re.compile(r"\bzeN[\w-]{20,}")  # the argument of `corosync replace`
# After an API token named "token", the end time of a task would look like its secret.
_TASK = re.compile(r"(UPID:\S+: [0-9A-F]{8} )")


class Recording:
    """The answers to one command, and the file that they go to."""

    def __init__(self, path: Path, file: TextIO) -> None:
        self._path, self._file = path, file
        self._started_us = system_time_us()
        self._cluster: Cluster | None = None
        self._reads: list[tuple[RemoteCommand, _Answer]] = []
        self.is_saved = False

    def attach(self, processor: CommandProcessor) -> CommandProcessor:
        """Return a processor that records its reads, and refuses every command that could change anything."""

        def require_read(command: Command) -> None:
            if command.action.name == "overview":
                raise UserError(_USES_STORED_DATA)
            if command.action.name in processor.local_handlers:
                raise UserError(_READS_NO_NODE.format(action=command.action.name))
            if (name := f"{command.action.name} {command.subcommand.name}") in processor.local_handlers:
                raise UserError(_NO_READ.format(command=name))
            if command.subcommand.change is not None and not command.dry_run:
                raise UserError(_NEEDS_DRY_RUN)

        clusters = {name: self._tap(cluster) for name, cluster in processor.clusters.items()}
        return replace(processor, clusters=clusters, precheck=require_read)

    def _tap(self, cluster: Cluster) -> Cluster:
        return replace(
            cluster,
            nodes=_Nodes(self, cluster),
            api=_Api(self, cluster, cluster.api) if cluster.api else None,
            cache=_Cache(self, cluster, cluster.cache) if cluster.cache else None,
        )

    def add(self, cluster: Cluster, calls: Sequence[RemoteCommand], answers: list[_Answer]) -> list[_Answer]:
        """Remember the answers, and return them unchanged."""
        self._cluster = cluster
        self._reads += zip(calls, answers, strict=True)
        return answers

    def save(self, line: str) -> Text:
        """Write the file if a node was asked, and return the message for the user. Raise `UserError` on failure."""
        if self._cluster is None or not self._reads:
            return _NOTHING_RECORDED.format(path=self._path)
        line, reduce = redact(_PACKED_CONF.sub(MASK, line)), _Reducer()
        entries = [
            _encode_header(self._cluster, line, self._started_us),
            *(_encode_read(call, answer, line, self._started_us, reduce) for call, answer in self._reads),
        ]
        try:
            with self._file:
                self._file.write("[\n" + ",\n".join(map(json.dumps, entries)) + "\n]\n")
        except OSError as error:
            raise UserError(_NOT_WRITTEN.format(path=self._path, why=error.strerror)) from None
        self.is_saved = True
        return _SAVED.format(n=len(self._reads), path=self._path)


@contextmanager
def open_recording(path: Path) -> Iterator[Recording]:
    """Create a private file, and remove it again unless it was saved. Raise `UserError` if it exists."""
    try:
        created = open_private(path)
    except FileExistsError:
        raise UserError(_EXISTS.format(path=path)) from None
    except OSError as error:
        raise UserError(_NOT_WRITTEN.format(path=path, why=error.strerror)) from None
    with TextIOWrapper(created, encoding="utf-8") as file:
        recording = Recording(path, file)
        try:
            yield recording
        finally:
            if not recording.is_saved:
                path.unlink(missing_ok=True)


@dataclass(frozen=True)
class _Nodes:
    recording: Recording
    cluster: Cluster

    @property
    def names(self) -> tuple[NodeName, ...]:
        return self.cluster.nodes.names

    def ask(self, calls: Sequence[RemoteCommand]) -> list[_Answer]:
        return self.recording.add(self.cluster, calls, self.cluster.nodes.ask(calls))


@dataclass(frozen=True)
class _Cache:
    recording: Recording
    cluster: Cluster
    cache: SlowReader

    def ask(self, calls: Sequence[RemoteCommand], max_age_s: float, wait_s: float) -> list[_Answer]:
        return self.recording.add(self.cluster, calls, self.cache.ask(calls, max_age_s, wait_s))


@dataclass(frozen=True)
class _Api:
    recording: Recording
    cluster: Cluster
    api: ApiReader

    def get_all(self, nodes: Sequence[NodeName], path: str) -> list[_Answer]:
        calls = [RemoteCommand(node, ("GET", path)) for node in nodes]
        return self.recording.add(self.cluster, calls, self.api.get_all(nodes, path))


class _Reducer:
    """Reduces outputs to what a recording may hold."""

    def __init__(self) -> None:
        self._reads = (*list_allowed_reads(load_actions()), AllowedRead(ApiStatus, ("GET", ApiStatus.PATH)))
        self._hide = numbered_placeholders()

    def __call__(self, argv: tuple[str, ...], stdout: str) -> str:
        fact = next((read.fact for read in self._reads if read.matches(argv)), None)
        return _redact_output(reduce_output(fact, stdout, self._hide))


def recorded_argv(argv: tuple[str, ...]) -> tuple[str, ...]:
    """Return a command as a recording has it. The test of a new corosync.conf has that whole file as an argument."""
    masked = Candidate.argv(MASK)
    return masked if argv[:-1] == masked[:-1] else tuple(map(redact, argv))


def _encode_header(cluster: Cluster, line: str, started_us: int) -> dict[str, object]:
    """Describe the command, and the settings on which its result depends."""
    exempt = cluster.backup_exemptions
    return {
        "command": line,
        "version": version("pve-cluster-bot"),
        "at": started_us / SECOND_US,
        "cluster": cluster.name,
        "nodes": {node: cluster.hosts.get(node, "") for node in cluster.nodes.names},
        "external_hosts": cluster.beside,
        "has_api": cluster.api is not None,
        "secret_names": sorted(cluster.secrets),
        "protected_guests": sorted(cluster.protected_guests),
        "backup_exempt": {name: value if name == "all" else sorted(value) for name, value in vars(exempt).items()},
    }


def _encode_read(
    call: RemoteCommand, answer: _Answer, line: str, started_us: int, reduce: _Reducer
) -> dict[str, object]:
    entry = {"node": call.node, "argv": recorded_argv(call.argv)}
    if isinstance(answer, NodeUnreachableError):
        error = answer.text
        failure = {"code": error.code, "message": redact(error.render("en")), "user": error.values.get("user")}
        return {**entry, "unreachable": failure, "sent": {line: [started_us / SECOND_US, 0]}}
    stdout, stderr = reduce(call.argv, answer.stdout), _redact(answer.stderr)
    optional = {
        "stdout": stdout,
        "stderr": stderr,
        "truncated": answer.truncated,
        "redacted": (stdout, stderr) != (answer.stdout, answer.stderr),
        "public_key": answer.key,
    }
    return {
        **entry,
        "exit": answer.exit,
        **{name: value for name, value in optional.items() if value},
        "sent": {line: [answer.sent_at_us / SECOND_US, answer.took_us / SECOND_US]},
    }


def _redact(text: str) -> str:
    return redact_log(_INVALID_VALUE.sub(rf"\1 {MASK}", text))


def _redact_lines(text: str) -> str:
    """Mask a list of messages, in which only a private key spans lines."""
    return "\n".join(map(_redact, redact(text).split("\n")))


def _redact_output(output: str) -> str:
    """Mask secrets, but keep JSON and task lists parsable: a plain mask can reach the end of its line."""
    if _redact(output) == output:
        return output
    output = _HIDDEN_BYTES.sub(rf'\1"{MASK}"', output)
    with suppress(ValueError):
        return "".join(f"{json.dumps(_redact_json(json.loads(line)))}\n" for line in output.splitlines())
    return "".join(part if _TASK.fullmatch(part) else _redact_lines(part) for part in _TASK.split(output))


def _redact_json(value: Json, key: str = "") -> Json:
    if isinstance(value, dict):
        return {name: _redact_json(member, name) for name, member in value.items()}
    if isinstance(value, list):
        return [_redact_json(element, key) for element in value]
    pair = json.dumps({key: value})
    if redact(pair) == pair:
        return _redact(value) if isinstance(value, str) else value
    return MASK


_NEEDS_DRY_RUN = Text("--record works only with reads and dry runs. Add --dry-run. No request was created.")
_USES_STORED_DATA = Text("`overview` uses stored data, so it cannot be recorded. Record `diagnose` instead.")
_NO_READ = Text("`{command}` is not a read, so it cannot be recorded")
_READS_NO_NODE = Text("`{action}` reads no node, so it cannot be recorded. Run it without --record.")
_EXISTS = Text("{path} already exists. Give --record the name of a new file.")
_NOT_WRITTEN = Text("Cannot write the recording to {path}: {why}")
_NOTHING_RECORDED = Text("No node was queried, so {path} was not created.")
_SAVED = Text(
    "Saved {n} {n:answer|answers} to {path}, readable only by its owner. Of configuration files it holds only the "
    "values that the bot uses, but it still holds names, addresses and log lines. Read it before you share it."
)
