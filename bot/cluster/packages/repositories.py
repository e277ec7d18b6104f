"""A node's apt repositories, when each was last refreshed, and its subscription.

Proxmox's daily refresh runs a plain `apt-get update` (pve-manager 9.2.11, PVE/API2/APT.pm), which exits with 0 when a
mirror is down, so a successful task proves nothing. The evidence is the ctime of each Release file: apt updates it
whenever a signed repository answers, even with "not modified" (apt 2.6.1 and 3.0.4). The mtime is the server's. An
unsigned, unchanged repository leaves no such trace, so only the bot's own refresh confirms it.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.packages.sections import build_read, match_line, split_sections
from bot.cluster.packages.summaries import first_error
from bot.core.action import CommandResult
from bot.core.redact import redact

LISTS = "/var/lib/apt/lists"
# Both hold the error output of the bot's refresh, which renames the first to the second on success.
REFRESH_FAILED = "/var/lib/apt/pve-cluster-bot.failed"
REFRESH_OK = "/var/lib/apt/pve-cluster-bot.ok"
MAX_REFRESH_S = 900

_SECONDS = re.compile(r"\d{1,12}")
_STAT = re.compile(r"(\d{1,12}\.\d+) (\d{1,12}) (/.*)")
_RELEASE = re.compile(r"(.*_)(?:InRelease|Release|Release\.gpg)")
_TARGET = re.compile(r"(/.*)\|(.*)\|(.*)\|(.*)")
# The start, end and status of a finished task (pve-manager 9.2.11, PVE/API2/Tasks.pm).
_TASK = re.compile(r":([0-9A-F]{8}):aptupdate:\S* ([0-9A-F]{8}) (.+)")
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


@dataclass(frozen=True)
class Repositories:
    """The enabled sources, as apt reads them. All times are by the node's clock.

    Attributes:
        codename: The installed Debian release.
        attempted_s: When the latest refresh started.
        error: Why apt cannot read the sources.
        refresh_error: Why the latest refresh failed, if it reported a failure.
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

    now_s: int
    codename: str
    sources: tuple[Repository, ...]
    attempted_s: float = 0
    error: str = ""
    refresh_error: str = ""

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
        failures: list[tuple[float, str]] = []
        if REFRESH_FAILED in ctimes:
            failures.append((ctimes[REFRESH_FAILED], first_error(failure) or "apt-get update did not finish"))
        if task := _TASK.search(task_line):
            attempts.append(int(task[1], 16))
            if not task[3].startswith(("OK", "WARNINGS")):
                failures.append((int(task[2], 16) + 1, first_error(task[3])))  # the end time is rounded down
        failed_s, reason = max(failures, default=(0, ""))
        return cls(
            int(match_line(_SECONDS, now)[0]),
            release.partition("=")[2].strip('"'),
            sources,
            max(attempts, default=0),
            first_error(targets) if re.search("^E: ", targets, re.MULTILINE) else "",
            reason if any(source.refreshed_s <= failed_s for source in sources) else "",
        )

    @property
    def age_s(self) -> int | None:
        """The age of the oldest package list, or None if there is none."""
        times = [source.refreshed_s for source in self.sources if source.refreshed_s]
        return max(0, int(self.now_s - min(times))) if times else None

    @property
    def missed(self) -> list[str]:
        """The repositories that the latest refresh is not known to have reached."""
        return sorted({source.label for source in self.sources if source.refreshed_s < max(1, self.attempted_s)})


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
class Subscription:
    """The subscription's status. The answer is filtered on the node, because it contains the key."""

    ARGV: ClassVar[tuple[str, ...]] = build_read(
        "subscription-status",
        status="if test -e /etc/subscription; then pvesh get /nodes/localhost/subscription --output-format json "
        "| grep -oE '.status.: ?.[A-Za-z]+.' || exit; fi",
    )

    status: str

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        (status,) = split_sections(output, "status")
        return cls(match_line(_STATUS, status)[1].lower() if status else "notfound")
