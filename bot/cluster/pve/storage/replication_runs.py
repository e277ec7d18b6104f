"""What a node knows about its replication jobs besides their state: their logs, and whether their processes live."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.pve.storage.replication import ReplicationStates
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import NUMBER, CommandPattern
from bot.core.masks import LOG_TEXT, NO_SECRETS, Masks
from bot.core.output.failure_cause import find_cause

# The test that the API uses (pve-common 9.2.1, ProcFSTools.pm: check_process_running).
IS_SYNCING = r"""sub is_syncing {
  my ($job) = @_;
  $job->{pid} && $job->{ptime} && open my $stat, "<", "/proc/$job->{pid}/stat" or return 0;
  my ($state, $started) = (split " ", join("", <$stat>) =~ s/.*\) //sr)[0, 19];
  return $started && $started eq $job->{ptime} && $state ne "Z";
}"""
"""A Perl function that takes a job's entry in the state file."""

_LIST_PROCESSES = f"""require JSON::PP;
{IS_SYNCING}
open my $file, "<", "{ReplicationStates.ARGV[-1]}" or die "$!\\n";
my $guests = JSON::PP::decode_json(join "", <$file>);
for my $guest (sort keys %$guests) {{
  for my $target (sort keys %{{ $guests->{{$guest}} }}) {{
    my $job = $guests->{{$guest}}{{$target}};
    print $guest, $target, is_syncing($job) ? "alive" : "dead" if $job->{{pid}};
  }}
}}"""
_PROCESS = re.compile(r"(\d{1,9}) local/(\S+) (alive|dead)")

# The path and the lines follow pve-guest-common 6.0.2, ReplicationState.pm and Replication.pm.
LOG_DIRECTORY = "/var/log/pve/replicate"
_HEADER = re.compile(rf"==> {LOG_DIRECTORY}/(\d+-\d+) <==")
_PREFIX = re.compile(r"^(?:\d{4}-\d\d-\d\d \d\d:\d\d:\d\d )?\d+-\d+: (?:\(remote_\w+_local_job\) )?")
_END = "end replication job"
# Proxmox's account of the run, and the progress that `zfs send -v` prints.
_PROGRESS = re.compile(
    r"start replication job|(?:guest|volumes) => |(?:freeze|thaw) guest |create snapshot |using \w+ transmission"
    r"|(?:full|incremental) sync |(?:\d+-\d+: )?delete (?:previous|stale) |.*\bestimated size is "
    r"|TIME +SENT |\d\d:\d\d:\d\d |successfully imported "
)


@dataclass(frozen=True)
class SyncProcesses:
    """Whether the process of each unfinished run lives, by guest and target. A killed one leaves its PID in the state."""

    ARGV: ClassVar[tuple[str, ...]] = perl_read("sync-processes", _LIST_PROCESSES)
    MASKS: ClassVar[Masks] = NO_SECRETS

    is_alive: Mapping[tuple[int, str], bool] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        is_alive = {}
        for number, line in enumerate(output.complete_stdout().splitlines(), 1):
            match = _PROCESS.fullmatch(line)
            if match is None:
                raise ParseError(f"line {number}: {line[:80]!r}")
            is_alive[int(match[1]), match[2]] = match[3] == "alive"
        return cls(is_alive)


@dataclass(frozen=True)
class ReplicationLogs:
    """What ssh, zfs and the target printed in the last run of some jobs, by job ID. Only the log has their messages."""

    COMMAND: ClassVar = ("tail", "-v", "-n", "30")
    MASKS: ClassVar[Masks] = LOG_TEXT
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, repeated=(f"{LOG_DIRECTORY}/{NUMBER}-{NUMBER}",)),)

    messages: Mapping[str, tuple[str, ...]] = field(default_factory=dict)

    @staticmethod
    def argv(job_ids: Iterable[str]) -> tuple[str, ...]:
        return (*ReplicationLogs.COMMAND, *(f"{LOG_DIRECTORY}/{job_id}" for job_id in job_ids))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        errors = output.stderr.splitlines()
        only_lacks_files = bool(errors) and all(line.endswith("No such file or directory") for line in errors)
        stdout = output.stdout if output.exit == 1 and only_lacks_files else output.complete_stdout()
        before, *parts = _HEADER.split(stdout)
        if before.strip():
            raise ParseError(f"line 1: {before[:80]!r}")
        return cls({job_id: _parse_messages(log) for job_id, log in zip(parts[::2], parts[1::2], strict=True)})

    def explain(self, job_id: str, error: str) -> str:
        """Return the quote that explains the job's `error`, or "" if its log adds nothing."""
        messages = self.messages.get(job_id)
        return find_cause("\n".join((*messages, f"ERROR: {' '.join(error.split())}"))) if messages else ""


def _parse_messages(log: str) -> tuple[str, ...]:
    messages = []
    for line in log.splitlines():
        message = _PREFIX.sub("", line).strip()
        if message.startswith(_END):
            break
        if message and not _PROGRESS.match(message):
            messages.append(message)
    return tuple(messages)
