"""A node's apt repositories, when each was last refreshed, and its subscription.

Proxmox's daily refresh runs a plain `apt-get update` (pve-manager 9.2.11, PVE/API2/APT.pm), which exits with 0 when a
mirror is down, so a successful task proves nothing. The evidence is the ctime of each Release file: apt updates it
whenever a signed repository answers, even with "not modified" (apt 2.6.1 and 3.0.4). The mtime is the server's. An
unsigned, unchanged repository leaves no such trace, so only the bot's own refresh confirms it.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import TASK_STATUS
from bot.cluster.parsing.sections import build_read, match_line, split_sections
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import truncate
from bot.core.output.redact import redact, redact_log

LISTS = "/var/lib/apt/lists"
# Both hold the error output of the bot's refresh, which renames the first to the second on success.
REFRESH_FAILED = "/var/lib/apt/pve-cluster-bot.failed"
REFRESH_OK = "/var/lib/apt/pve-cluster-bot.ok"
MAX_REFRESH_S = 900
REFRESH_S = 150  # the time limit of the bot's refresh

_SECONDS = re.compile(r"\d{1,12}")
_STAT = re.compile(r"(\d{1,12}\.\d+) (\d{1,12}) (/.*)")
_RELEASE = re.compile(r"(.*_)(?:InRelease|Release|Release\.gpg)")
_TARGET = re.compile(r"(/.*)\|(.*)\|(.*)\|(.*)")
# The start, end and status of a finished task (pve-manager 9.2.11, PVE/API2/Tasks.pm).
_TASK = re.compile(r":([0-9A-F]{8}):aptupdate:\S* ([0-9A-F]{8}) (.+)")
_ORIGIN = re.compile(r"(.*?)\|(.*?)\|(.*)\|(.*)")
_SYSTEM_ORIGINS = ("Debian", "Debian Backports", "Proxmox")
# A mirror that signs its own Release file also sets its own origin, but keeps the components.
_PROXMOX_COMPONENTS = ("pve-enterprise", "pve-no-subscription", "pve-test", "pvetest")
_SYSTEM_SITE = re.compile(r"[/.@](?:debian\.org|proxmox\.com)(?:[:/]|$)")
_CREDENTIALS = re.compile(r"(?<=://)[^\s/]*@")  # apt prints them in errors, but not in the site of a source
_SUMMARY_ERROR = "E: Some index files failed to download"
_STATUS = re.compile(r'"status": ?"(\w+)"')


@dataclass(frozen=True)
class Repository:
    """One component of an enabled source. `refreshed_s` is Unix time, or 0 if the node has no list for it."""

    site: str
    suite: str
    component: str
    refreshed_s: float

    @property
    def label(self) -> str:
        return f"{self.site} {self.suite}"

    def is_named_in(self, error: str) -> bool:
        """Whether an error of `apt-get update` is about this source."""
        folder = f"{self.site}/dists/{self.suite}/" if self.component else f"{self.site}/{self.suite}"
        return folder in error or f"'{self.label} " in error


def _filter_sources(text: str, hide: filters.Hide) -> str:
    """Remove the logins from URLs. Vendors also put a token in the path, so only plain words and versions stay."""
    text = re.sub(r"(?<=://)[^\s/|]*@", "", text)
    parts = {part for path in re.findall(r"://[^\s/|]*/([^\s|]*)\|", text) for part in path.split("/")}
    for part in sorted(parts, key=lambda part: (-len(part), part)):
        if not re.fullmatch(r"(?=.{0,24}$)([A-Z]?[a-z]{0,15}[._-]?){1,3}[\d.]{0,6}", part):
            # In the names of apt's list files (apt, strutl.cc: URItoFileName).
            escaped = re.sub(r'[\\|{}\[\]<>"^~_=!@#$%&*]', lambda match: f"%{ord(match[0]):02x}", part)
            text = text.replace(part, hide(part)).replace(escaped, hide(part))
    return text


@dataclass(frozen=True)
class Repositories:
    """The enabled sources, as apt reads them. All times are by the node's clock.

    Attributes:
        codename: The installed Debian release.
        attempted_s: When the latest refresh started.
        error: Why apt cannot read the sources.
        refresh_error: Why the latest refresh failed, if it reported a failure.
        failed: The labels of the sources that caused `refresh_error`. Empty if it may concern all of them.
    """

    ARGV: ClassVar[tuple[str, ...]] = build_read(
        "apt-repositories",
        now="date +%s",
        release="grep ^VERSION_CODENAME= /etc/os-release",
        sources="apt-get indextargets --no-release-info --format '$(FILENAME)|$(SITE)|$(RELEASE)|$(COMPONENT)' "
        "'Created-By: Packages' 2>&1 || echo E: cannot list the sources",
        times=f"stat -c '%.3Z %Y %n' {LISTS}/* {REFRESH_OK} {REFRESH_FAILED} 2>/dev/null",
        failure=f"grep -s ^E: {REFRESH_FAILED}",
        task="grep -ahs :aptupdate: /var/log/pve/tasks/index.1 /var/log/pve/tasks/index | tail -n 1",
    )
    MASKS: ClassVar[Masks] = Masks(free_text=(rf"{TASK_STATUS}|^[EW]: \K.+",))
    RECORDED: ClassVar[filters.Filter] = _filter_sources

    now_s: int
    codename: str
    sources: tuple[Repository, ...]
    attempted_s: float = 0
    error: str = ""
    refresh_error: str = ""
    failed: tuple[str, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        now, release, targets, times, failure, task_line = split_sections(
            output, "now", "release", "sources", "times", "failure", "task"
        )
        stats = [match_line(_STAT, line) for line in times.splitlines()]
        ctimes = {stat[3]: float(stat[1]) for stat in stats}
        sources = _parse_sources(targets, ctimes)
        # A refresh from a shell leaves no start time, but writes to the download directory until it ends.
        attempts = [int(stat[2]) - MAX_REFRESH_S for stat in stats if stat[3] == f"{LISTS}/partial"]
        failures: list[tuple[float, str, list[Repository]]] = []
        if ended_s := ctimes.get(REFRESH_FAILED):
            failure = _CREDENTIALS.sub("", failure)
            culprits = _blame(sources, failure) if failure else _not_since(sources, ended_s - REFRESH_S - 10)
            failures.append((ended_s, first_error(failure) or "apt-get update did not finish", culprits))
            if failure and culprits:  # apt reached the others, even if they left no trace
                sources = tuple(source if source in culprits else _refreshed_at(source, ended_s) for source in sources)
        if task := _TASK.search(task_line):
            attempts.append(int(task[1], 16))
            if not task[3].startswith(("OK", "WARNINGS")):
                # The end time is rounded down.
                failures.append((int(task[2], 16) + 1, first_error(task[3]), _not_since(sources, int(task[1], 16))))
        failed_s, reason, culprits = max(failures, key=lambda failure: failure[0], default=(0, "", []))
        unresolved = {source.label for source in culprits or sources if source.refreshed_s <= failed_s}
        return cls(
            int(match_line(_SECONDS, now)[0]),
            release.partition("=")[2].strip('"'),
            sources,
            max(attempts, default=0),
            first_error(targets) if re.search("^E: ", targets, re.MULTILINE) else "",
            reason if unresolved else "",
            tuple(sorted(unresolved)) if culprits else (),
        )

    @property
    def age_s(self) -> int | None:
        """The age of the oldest package list, or None if there is none."""
        times = [source.refreshed_s for source in self.sources if source.refreshed_s]
        return max(0, int(self.now_s - min(times))) if times else None

    @property
    def uses_enterprise(self) -> bool:
        return any("//enterprise.proxmox.com/" in source.site for source in self.sources)

    @property
    def missed(self) -> list[str]:
        """The repositories that the latest refresh is not known to have reached."""
        return sorted({source.label for source in self.sources if source.refreshed_s < max(1, self.attempted_s)})


def first_error(text: str) -> str:
    """Return apt's first error. Later ones mislead: after a 401, apt also calls the repository unsigned."""
    lines = text.strip().splitlines() or [""]
    line = next((line.removeprefix("E: ") for line in lines if line.startswith("E: ")), lines[0])
    return truncate(redact_log(" ".join(line.split())), 200)


def _blame(sources: Sequence[Repository], errors: str) -> list[Repository]:
    """Return the sources that apt's errors name, or none if any error is about something else."""
    lines = [redact_log(line) for line in errors.splitlines() if not line.startswith(_SUMMARY_ERROR)]
    named = [[source for source in sources if source.is_named_in(line)] for line in lines]
    return [source for group in named for source in group] if all(named) else []


def _not_since(sources: Sequence[Repository], time_s: float) -> list[Repository]:
    return [source for source in sources if source.refreshed_s < time_s]


def _refreshed_at(source: Repository, time_s: float) -> Repository:
    return replace(source, refreshed_s=max(source.refreshed_s, time_s)) if source.refreshed_s else source


def _parse_sources(targets: str, ctimes: Mapping[str, float]) -> tuple[Repository, ...]:
    releases = [(match[1], time) for path, time in ctimes.items() if (match := _RELEASE.fullmatch(path))]
    refreshed: dict[tuple[str, str, str], float] = {}
    for line in targets.splitlines():
        if line.startswith("/"):
            index, site, suite, component = match_line(_TARGET, line).groups()
            times = [time for prefix, time in releases if index.startswith(prefix)]
            times = times or [time for path, time in ctimes.items() if path.startswith(index)]  # no Release file
            key = (redact(site), suite, component.removeprefix("$(COMPONENT)"))  # a flat repository has none
            latest = max(*times, ctimes.get(REFRESH_OK, 0)) if times else 0
            refreshed[key] = max(latest, refreshed.get(key, 0))
    return tuple(Repository(*key, time) for key, time in refreshed.items())


@dataclass(frozen=True)
class SourceOrigins:
    """The origin and codename in the Release file of each source that has been fetched, by `Repository.label`."""

    ARGV: ClassVar[tuple[str, ...]] = (
        *("apt-get", "indextargets", "--format", "$(SITE)|$(RELEASE)|$(ORIGIN)|$(CODENAME)"),
        "Created-By: Packages",
    )
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = _filter_sources

    by_label: Mapping[str, tuple[str, str]] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        rows = [_ORIGIN.fullmatch(line) for line in output.stdout.splitlines() if line]
        if output.exit != 0 or output.truncated or not all(rows):
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        # apt leaves the placeholder of a field that the Release file lacks.
        values = [[re.sub(r"^\$\(\w+\)$", "", value) for value in row.groups()] for row in rows if row]
        return cls({f"{redact(site)} {suite}": (origin, codename) for site, suite, origin, codename in values})

    def is_vendor(self, source: Repository) -> bool:
        """Whether the source is neither Debian's nor Proxmox's. Without an origin, its address has to tell."""
        origin, _ = self.by_label.get(source.label, ("", ""))
        if origin:
            return origin not in _SYSTEM_ORIGINS and source.component not in _PROXMOX_COMPONENTS
        is_debian_suite = source.suite.endswith(("-security", "-updates"))
        return not (_SYSTEM_SITE.search(source.site) or source.component.startswith("pve") or is_debian_suite)

    def release_of(self, source: Repository) -> str:
        """Return the codename without a suffix such as -security. Without one, return the suite as typed."""
        _, codename = self.by_label.get(source.label, ("", ""))
        return re.split("[-/]", codename or source.suite)[0]


@dataclass(frozen=True)
class Subscription:
    """The subscription's status. The answer is filtered on the node, because it contains the key."""

    ARGV: ClassVar[tuple[str, ...]] = build_read(
        "subscription-status",
        status="if test -e /etc/subscription; then pvesh get /nodes/localhost/subscription --output-format json "
        "| grep -oE '.status.: ?.[A-Za-z]+.' || exit; fi",
    )
    MASKS: ClassVar[Masks] = NO_SECRETS

    status: str

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        (status,) = split_sections(output, "status")
        return cls(match_line(_STATUS, status)[1].lower() if status else "notfound")
