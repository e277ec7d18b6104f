"""pvesr: the replication jobs."""

import time

from .command import CommandError, echo
from .files import NODE
from .options import split
from .replication import FILE, jobs
from .sections import change


def run(args: list[str]) -> None:
    subcommand = args[0] if args else ""
    if subcommand == "list":
        _list()
    elif subcommand == "status":
        _status()
    elif subcommand in {"disable", "enable"} and len(args) == 2:
        change(FILE, args[1], {"disable": "1" if subcommand == "disable" else None}, f"no such job '{args[1]}'")
    elif subcommand == "delete":
        words, options = split(args[1:])
        name = words[0] if words else ""
        # The lab has no scheduler to carry out a removal. That of --keep needs no other node, so it happens at once.
        is_immediate = "force" in options or "keep" in options
        change(FILE, name, None if is_immediate else {"remove_job": "full"}, f"no such replication job '{name}'")
    else:
        raise CommandError(f"ERROR: unknown command 'pvesr {subcommand}'")


def _list() -> None:
    echo(f"{'JobID':<15} {'Target':<20} {'Schedule':>10} {'Rate':>5} {'Enabled':>8}")
    for job in jobs():
        schedule, rate, enabled = job.get("schedule", "*/15"), job.get("rate", "-"), "no" if "disable" in job else "yes"
        echo(f"{job['id']:<15} {'local/' + job['target']:<20} {schedule:>10} {rate:>5} {enabled:>8}")


def _status() -> None:
    row = "{:<10} {:<10} {:<20} {:>20} {:>20} {:>10} {:>10} {}"
    echo(row.format("JobID", "Enabled", "Target", "LastSync", "NextSync", "Duration", "FailCount", "State"))
    last, following = (time.strftime("%Y-%m-%d_%H:%M:%S", time.localtime(time.time() + later)) for later in (0, 900))
    for job in jobs():
        if job["source"] == NODE:
            echo(row.format(job["id"], "Yes", f"local/{job['target']}", last, following, "3.141592", 0, "OK"))
