"""The backup jobs in jobs.cfg and in the legacy vzdump.cron, and the pools that they select from."""

import re
import shlex
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import BACKUP_KEYS, VZDUMP_NOTES, values_except
from bot.cluster.parsing.section_config import MAX_FILE_BYTES, ConfigSection, parse_sections, split_head_output
from bot.cluster.pve import vzdump_cron
from bot.cluster.pve.guests.needs import require_grep_output
from bot.cluster.pve.schedule import max_interval_s
from bot.core.action import CommandResult, ParseError
from bot.core.masks import Masks
from bot.core.output.redact import MASK
from bot.core.units import SECOND_US

JOBS_FILE, CRON_FILE, USERS_FILE = "/etc/pve/jobs.cfg", "/etc/pve/vzdump.cron", "/etc/pve/user.cfg"
EXCLUDE_PATH = "exclude-path"
_CRON_HEADER = r"^==> /etc/pve/vzdump\.cron <==\n"
_OTHER_COMMAND = r"(?!.*vzdump|#)(?:@\w+|\S+(?:[ \t]+\S+){4})[ \t]+\S+[ \t]++#?+"


@dataclass(frozen=True)
class VzdumpJob:
    """One backup job.

    Attributes:
        node: The only node whose guests it backs up, or "" for all.
        storage: The target, or "" if the job leaves it to the node's vzdump.conf or writes to a plain directory.
        file: The file that defines it.
        cron_schedule: Its schedule in vzdump.cron, or "" if that does not tell when it runs.
        has_unknown_guests: Whether it is a line of vzdump.cron that may back up any guest, such as a script.
        options: All its settings, as in the file.
        excluded_paths: The patterns of the files that it leaves out of containers.
    """

    id: str
    schedule: str
    is_enabled: bool = True
    node: str = ""
    storage: str = ""
    pool: str = ""
    vmids: frozenset[int] = frozenset()
    takes_all: bool = False
    excluded: frozenset[int] = frozenset()
    has_dumpdir: bool = False
    file: str = JOBS_FILE
    cron_schedule: str | None = None
    has_unknown_guests: bool = False
    options: Mapping[str, str] = field(default_factory=dict, compare=False, kw_only=True)
    excluded_paths: tuple[str, ...] = field(default=(), compare=False, kw_only=True)

    @cached_property
    def max_interval_s(self) -> int | None:
        if self.cron_schedule is None:
            return max_interval_s(self.schedule)
        return vzdump_cron.longest_gap_s(self.cron_schedule)

    @property
    def has_unknown_schedule(self) -> bool:
        return self.cron_schedule is not None and self.max_interval_s is None

    def selects(self, vmid: int, pool: str) -> bool:
        """Return whether the job names the guest, on any node (pve-manager, VZDump.pm: get_included_guests)."""
        if self.pool:
            return self.pool == pool
        if self.vmids:
            return vmid in self.vmids
        return self.takes_all and vmid not in self.excluded


_RECORDED_KEYS: filters.Keys = {**filters.whole(BACKUP_KEYS), "dumpdir": ()}
RECORDED_JOBS = filters.sections(_RECORDED_KEYS, only_type="vzdump")


def filter_arguments(words: Collection[str], hide: filters.Hide) -> str:
    """Return what a recording keeps of vzdump's arguments."""
    kept = []
    for key, value in parse_arguments(words).items():
        if key in {"vmid", "exclude"}:  # the bot takes any stray word for a list of VMIDs
            kept += [f"--{key}", ",".join(re.findall(r"[0-9]{1,9}", value))]
        elif key in _RECORDED_KEYS:
            kept += [f"--{key}", filters.filter_value(value, _RECORDED_KEYS[key], hide)]
    return shlex.join(kept)


def _filter_cron_line(text: str, hide: filters.Hide) -> str:
    """Filter a line of vzdump.cron by writing its job anew."""
    line = next(vzdump_cron.parse_lines(text), None)
    if line is None:
        return "#"
    arguments = "$hidden" if line.arguments is None else filter_arguments(line.arguments, hide)
    command = f"{'' if line.is_enabled else '#'}vzdump {arguments}"
    if not line.schedule:
        return f"* * * * * {command}" if line.arguments is not None else "hidden"
    is_schedule = re.fullmatch(r"@[a-z]+|[\d*/,-]+( [\d*/,-]+){2}( ([\d*/,-]|[A-Za-z]{3}\b)+){2}", line.schedule)
    schedule = line.schedule if is_schedule else " ".join(map(hide, line.schedule.split()))
    return f"{schedule} root {'hidden && ' * line.is_conditional}{command}"


@dataclass(frozen=True)
class VzdumpJobs:
    """All backup jobs, including disabled ones."""

    ARGV: ClassVar[tuple[str, ...]] = ("head", "-v", "-c", str(MAX_FILE_BYTES), JOBS_FILE, CRON_FILE)
    # Only Perl has (*SKIP), so recordings use a filter of their own.
    MASKS: ClassVar[Masks] = Masks(
        hidden=(
            r"^(?!.*vzdump)[ \t]*#\K.+",
            rf"{_CRON_HEADER}[\s\S]*(*SKIP)(*FAIL)|{values_except(BACKUP_KEYS)}",
            rf"\A[\s\S]*?(?:{_CRON_HEADER}|\z)(*SKIP)(*FAIL)|^[ \t]*(?:\w+[ \t]*=|{_OTHER_COMMAND})\K.+",
            VZDUMP_NOTES,
        ),
        free_text=(rf"{_CRON_HEADER}\K[\s\S]+",),
    )
    RECORDED: ClassVar[filters.Filter] = filters.files(
        {JOBS_FILE: RECORDED_JOBS, CRON_FILE: filters.each_line(_filter_cron_line)}
    )

    jobs: tuple[VzdumpJob, ...] = ()
    asked_at_s: int = 0

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        current, legacy = split_head_output(output, (JOBS_FILE, CRON_FILE)).values()
        return cls(
            (*parse_jobs(current), *map(_parse_cron_job, vzdump_cron.parse_lines(legacy))),
            output.sent_at_us // SECOND_US,
        )


def parse_jobs(text: str) -> tuple[VzdumpJob, ...]:
    """Parse jobs.cfg, which also holds other kinds of jobs."""
    return tuple(_parse_job(entry, JOBS_FILE) for entry in parse_sections(text) if entry.type == "vzdump")


def _parse_job(entry: ConfigSection, file: str) -> VzdumpJob:
    return VzdumpJob(
        entry.id,
        entry.keys.get("schedule", ""),
        is_enabled="enabled" not in entry.keys or entry.get_bool("enabled"),
        node=entry.keys.get("node", ""),
        storage=entry.keys.get("storage", ""),
        pool=entry.keys.get("pool", ""),
        vmids=_vmids(entry.keys.get("vmid", "")),
        takes_all=entry.get_bool("all") or "exclude" in entry.keys,  # VZDump.pm, verify_vzdump_parameters
        excluded=_vmids(entry.keys.get("exclude", "")),
        has_dumpdir="dumpdir" in entry.keys,
        file=file,
        options=entry.keys,
        excluded_paths=tuple(value for key, value in entry.pairs if key == EXCLUDE_PATH),
    )


def _vmids(text: str) -> frozenset[int]:
    return frozenset(map(int, re.findall(r"[0-9]{1,9}", text)))


def _parse_cron_job(line: vzdump_cron.CronLine) -> VzdumpJob:
    keys = {**parse_arguments(line.arguments or ()), "schedule": line.display_schedule}
    pairs = tuple(_split_arguments(line.arguments or ())[0])
    job = _parse_job(ConfigSection("vzdump", f"vzdump.cron:{line.number}", line.number, keys, pairs=pairs), CRON_FILE)
    return replace(
        job,
        is_enabled=line.is_enabled,
        cron_schedule="" if line.is_conditional else line.schedule,
        has_unknown_guests=not (job.pool or job.vmids or job.takes_all),
    )


def parse_arguments(words: Iterable[str]) -> dict[str, str]:
    """Parse vzdump's arguments. An option without a value is a flag, and other words are VMIDs."""
    pairs, vmids = _split_arguments(words)
    options = dict(pairs)
    if vmids:
        options["vmid"] = " ".join([options.get("vmid", ""), *vmids])
    return options


def _split_arguments(words: Iterable[str]) -> tuple[list[tuple[str, str]], list[str]]:
    """Return the options, which may repeat, and the other words."""
    pairs, others = [], []
    waiting = ""
    for word in words:
        if word.startswith("-"):
            name, equals, value = word.lstrip("-").partition("=")
            pairs.append((name, value if equals else "1"))
            waiting = "" if equals else name
        elif waiting:
            pairs[-1] = (waiting, word)
            waiting = ""
        else:
            others.append(word)
    return pairs, others


def parse_command(command: str) -> VzdumpJob:
    """Parse the command line that a backup task logs."""
    try:
        words = shlex.split(command)
    except ValueError:  # a newline in an option cuts it short
        words = command.split()
    return _parse_job(ConfigSection("vzdump", "", keys=parse_arguments(words[1:])), "")


def _filter_pool(line: str, _hide: filters.Hide) -> str:
    """Filter a line of user.cfg."""
    kind, name, _comment, members, *_ = *line.split(":"), "", "", ""
    return f"pool:{name}::{members}::" if kind == "pool" else MASK


@dataclass(frozen=True)
class PoolMembers:
    """The pool of each guest that has one. A job for a pool does not include the pools nested in it."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "^pool:", USERS_FILE)
    MASKS: ClassVar[Masks] = Masks(hidden=(r"^pool:[^:\n]*:\K[^:\n]+",))
    RECORDED: ClassVar[filters.Filter] = filters.each_line(_filter_pool)

    by_id: Mapping[int, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        pools: dict[int, str] = {}
        for number, line in enumerate(output.stdout.splitlines(), 1):
            kind, pool, _comment, members, *_ = [*line.split(":"), "", "", ""]
            if kind != "pool" or not pool:
                raise ParseError(f"line {number}: {line[:80]!r}")
            pools |= dict.fromkeys(_vmids(members), pool)
        return cls(pools)
