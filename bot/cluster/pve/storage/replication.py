"""The replication jobs of the cluster, from `/etc/pve/replication.cfg`, and their state on each node."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.json_output import read_json
from bot.cluster.parsing.masks import CONFIG_NOTES, JSON_ERRORS
from bot.cluster.parsing.section_config import ConfigSection, parse_config_output, parse_node_name
from bot.cluster.pve.schedule import max_interval_s
from bot.core.action import CommandResult, ParseError
from bot.core.i18n import Text, UserError
from bot.core.masks import Masks
from bot.core.names import NodeName, truncate
from bot.core.output.redact import redact_log

_ID = re.compile(r"(\d{1,9})-\d{1,9}")
_MAX_ERROR, _ERROR_HEAD = 200, 70
DEFAULT_SCHEDULE = "*/15"


@dataclass(frozen=True)
class ReplicationJob:
    """One job. `source` is the node of its last run, or ""; the guest may have moved since."""

    id: str
    guest: int
    target: NodeName
    source: str = ""
    is_enabled: bool = True
    is_being_removed: bool = False
    schedule: str = DEFAULT_SCHEDULE
    removal_mode: str = field(default="", compare=False)  # "local" or "full" while it is being removed

    @property
    def max_interval_s(self) -> int | None:
        """An upper bound of the time between two scheduled runs, or None if that is unknown."""
        return max_interval_s(self.schedule)

    @property
    def will_run(self) -> bool:
        """Whether the scheduler runs it. It runs a job that is marked for removal even if that is disabled."""
        return self.is_enabled or self.is_being_removed

    def target_from(self, node: str) -> str:
        """Return its target with the guest on `node`. It reverses if that is its target (ReplicationState.pm: job_status)."""
        return self.source if self.target == node else self.target

    def as_run_from(self, node: str) -> Self:
        """Return the job as the scheduler on its guest's `node` rewrites it, within a minute of a recovery."""
        return replace(self, source=node, target=NodeName(self.target_from(node) or self.target))

    def has_synced_from(self, node: str, states: ReplicationStates | None) -> bool:
        """Return whether the `states` of `node` show a success. A migration takes the state along; a recovery cannot."""
        state = states.by_job.get((self.guest, self.target)) if states else None
        return self.source in {node, ""} and state is not None and state.last_sync_s > 0


class JobIds(str):
    """Comma-separated replication job IDs: `101-0,105-0`. Raises `UserError` if invalid."""

    SHOWN: ClassVar = "JOB,JOB…"
    ids: tuple[str, ...]

    def __new__(cls, word: str) -> Self:
        self = super().__new__(cls, word)
        self.ids = tuple(dict.fromkeys(word.split(",")))
        if not all(_ID.fullmatch(id_) for id_ in self.ids):
            raise UserError(_INVALID_IDS.format(word=truncate(word)))
        return self


def format_job_ids(jobs: Iterable[ReplicationJob]) -> str:
    """Return the IDs as `JobIds` accepts them."""
    return ",".join(job.id for job in jobs)


@dataclass(frozen=True)
class Replication:
    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/pve/replication.cfg")
    CLUSTER_WIDE: ClassVar[bool] = True
    MASKS: ClassVar[Masks] = CONFIG_NOTES
    RECORDED: ClassVar[filters.Filter] = filters.sections(filters.whole("disable remove_job schedule source target"))

    jobs: tuple[ReplicationJob, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        return cls(tuple(map(_parse_job, parse_config_output(output))))

    def find(self, guest: int, target: NodeName, *, home: str = "") -> ReplicationJob | None:
        """Return the guest's job to `target`. With the guest's node as `home`, follow a job that is about to reverse."""
        return next((job for job in self.jobs if job.guest == guest and job.target_from(home) == target), None)


def _parse_job(entry: ConfigSection) -> ReplicationJob:
    match = _ID.fullmatch(entry.id)
    if match is None or "target" not in entry.keys:
        raise ParseError(f"line {entry.line}: not a replication job: {entry.id!r}")
    return ReplicationJob(
        entry.id,
        int(match[1]),
        parse_node_name(entry.keys["target"], entry.line),
        entry.keys.get("source", ""),
        is_enabled=not entry.get_bool("disable"),
        is_being_removed="remove_job" in entry.keys,
        schedule=entry.keys.get("schedule", DEFAULT_SCHEDULE),
        removal_mode=entry.keys.get("remove_job", ""),
    )


@dataclass(frozen=True)
class JobState:
    """A job's last runs. `last_sync_s` is the start of the last success, or 0. A success resets `fail_count`."""

    last_sync_s: int = 0
    duration_s: int = 0
    fail_count: int = 0
    error: str = ""
    is_running: bool = False
    last_try_s: int = field(default=0, compare=False)

    def running_for_s(self, now_s: int) -> int | None:
        """Return the age of the unfinished run, if there is one. Its process may have died."""
        return max(0, now_s - self.last_try_s) if self.is_running and self.last_try_s else None

    @property
    def short_error(self) -> str:
        """The error on one line. A long one keeps its end, where Proxmox VE puts the cause after a command line."""
        text = redact_log(" ".join(self.error.split()))
        return text if len(text) <= _MAX_ERROR else f"{text[:_ERROR_HEAD]}…{text[_ERROR_HEAD + 1 - _MAX_ERROR :]}"


@dataclass(frozen=True)
class ReplicationStates:
    """The jobs that one node runs, by guest and target (pve-guest-common 6.0.2, ReplicationState.pm)."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/var/lib/pve-manager/pve-replication-state.json")
    MASKS: ClassVar[Masks] = JSON_ERRORS

    by_job: Mapping[tuple[int, str], JobState] = field(default_factory=dict)
    asked_at_us: int = 0

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == 1 and "No such file or directory" in output.stderr:
            return cls()
        stdout = output.complete_stdout()
        try:
            states = {
                (int(guest), target.removeprefix("local/")): JobState(
                    int(state.get("last_sync", 0)),
                    int(float(state.get("duration", 0))),
                    int(state.get("fail_count", 0)),
                    str(state.get("error", "")),
                    "pid" in state,
                    int(state.get("last_try", 0)),
                )
                for guest, jobs in read_json(stdout.strip() or "{}").items()
                for target, state in jobs.items()
            }
        except (AttributeError, TypeError, ValueError, OverflowError) as error:
            raise ParseError(f"line 1: not a replication state: {error}") from error
        return cls(states, output.sent_at_us)


_INVALID_IDS = Text("“{word}” is not a list of replication jobs. Use comma-separated job IDs, as in 101-0,105-0")
