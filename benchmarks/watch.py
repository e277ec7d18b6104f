"""What a round of the health watch costs a node with real sshd, sudo and journald, against the last release."""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from statistics import mean, median_low

import pytest

from benchmarks.figure import Figure
from benchmarks.release import RELEASE, exported
from benchmarks.turns import own_script
from bot.connectors.ssh.reader import READER_PATH
from tests.lab.lab import Lab, lab_up
from tests.lab.requirements import unavailable_reason
from tests.support.fake_guests import START_GUESTS

NODE, ROUNDS = "pve01", 7
_ROOT = Path(__file__).parents[1]
# Prints its reader and sudo rule, then runs a round for each user name that it is sent.
_WORKER = """
import json, sys
from contextlib import ExitStack
from pathlib import Path
from bot.app.factories import base
from bot.cluster.task_records import follower
from bot.config.loader import parse
from bot.connectors.ssh.reader import sudoers_rule
from bot.services.monitoring import snapshot
node, host, key, known_hosts = sys.argv[1:]
print(json.dumps([base.node_reader().program, sudoers_rule("pvebot")]), flush=True)
with ExitStack() as stack:
    clusters = {}
    for user in ("root", "pvebot"):
        config = {
            "slack": {"bot_token": "env:NONE", "app_token": "env:NONE"},
            "ssh": {"user": user, "reader": user != "root", "key": key, "known_hosts": known_hosts},
            "clusters": {"lab": {"nodes": [{"name": node, "host": host}]}},
        }
        clusters[user] = stack.enter_context(base.open_clusters(parse(config, Path(key).parent)))["lab"]
    trails = {node: follower.NodeTrail()}
    for user in sys.stdin:
        collector = clusters[user.strip()].background_collector()
        facts = collector.gather(snapshot.Facts, snapshot.followup_reads)
        assert len(facts.processes.any.kinds) >= 64 and not collector.reader_errors
        news = collector.gather_followups(follower.ActivityFacts(), lambda _: follower.select_reads(trails))
        assert news.activity.any
        trails, _ = follower.follow(trails, news, 0)
        print("done", flush=True)
"""
_SETUP = r"""
useradd --system --create-home --shell /bin/sh --password '*' pvebot
install -D -m 644 /root/.ssh/authorized_keys ~pvebot/.ssh/authorized_keys
rm -f /usr/sbin/sendmail
printf '#!/bin/sh\ncat >/dev/null; echo >>/run/mails\n' >/usr/sbin/sendmail
chmod 755 /usr/sbin/sendmail
install -m 666 /dev/null /run/mails
perl -e "$1" 32 32
"""
# The reader comes on stdin, because it exceeds Linux's limit for one argument.
_INSTALL = f'cat >{READER_PATH}; chmod 755 {READER_PATH}; echo "$1" >/etc/sudoers.d/pvebot'
_FORGET_NAME = 'hosts=$(grep -v "$(hostname)" /etc/hosts); echo "$hosts" >/etc/hosts'
# The CPU time is that of journald, and of sshd with all that it has run.
_COUNTERS = """
journalctl --sync; journalctl --boot --quiet | wc -l; wc -l </run/mails
cat /proc/[0-9]*/stat 2>/dev/null | awk '$2 ~ /sshd|systemd-journal/ { n += $14 + $15 + $16 + $17 } END { print n }'
"""


@dataclass(frozen=True)
class _Cost:
    processes: int
    lines: int
    mails: int
    cpu_s: float


@dataclass(frozen=True)
class _Bot:
    reader: str
    rule: str
    watch: Callable[[str], None]


def run() -> Iterator[Figure]:
    if reason := unavailable_reason():
        pytest.skip(reason)
    with lab_up(1, name="bench-watch") as lab:
        lab.guests(NODE, "vm:100:stopped")  # causes the follow-up reads
        # Unlike pveproxy, its stand-in starts a unit for each connection, which systemd logs.
        _shell(lab, "systemctl stop pveproxy-lab.socket")
        yield from _compare(lab)


def _compare(lab: Lab) -> Iterator[Figure]:
    _shell(lab, _SETUP, START_GUESTS)
    with exported(RELEASE) as export, _start_bot(lab, _ROOT) as current, _start_bot(lab, export) as released:
        for user, login in (("root", "root"), ("pvebot", "read-only")):
            # The first turn logs in.
            turns = [(_round(lab, current, user), _round(lab, released, user)) for _ in range(ROUNDS + 1)][1:]
            new, old = map(_typical, zip(*turns, strict=True))
            yield Figure(f"watch, {login}: processes", new.processes, "", 100, f"against {old.processes}")
            yield Figure(f"watch, {login}: journal lines", new.lines, "", 3, f"against {old.lines}")
            note = f"{new.cpu_s:.2f} s against {old.cpu_s:.2f} s"
            yield Figure(f"watch, {login}: CPU time against {RELEASE}", new.cpu_s / old.cpu_s, "x", None, note)
        _shell(lab, _FORGET_NAME)
        new, old = _round(lab, current, "pvebot"), _round(lab, released, "pvebot")
        yield Figure("watch, read-only, unresolvable name: mails", new.mails, "", 0, f"against {old.mails}")
        yield Figure("watch, read-only, unresolvable name: journal lines", new.lines, "", 3, f"against {old.lines}")


def _typical(costs: tuple[_Cost, ...]) -> _Cost:
    """Take the median of the counts, which include whatever else the node did during a round."""
    return _Cost(
        median_low(cost.processes for cost in costs),
        median_low(cost.lines for cost in costs),
        max(cost.mails for cost in costs),
        mean(cost.cpu_s for cost in costs),
    )


def _round(lab: Lab, bot: _Bot, user: str) -> _Cost:
    _shell(lab, _INSTALL, bot.rule, stdin=bot.reader)
    before = _shell(lab, _COUNTERS).split()
    first_pid = int(_shell(lab, "echo $$"))
    bot.watch(user)
    processes = int(_shell(lab, "echo $$")) - first_pid - 1
    after = _shell(lab, _COUNTERS).split()
    lines, mails, ticks = (int(end) - int(start) for start, end in zip(before, after, strict=True))
    return _Cost(processes, lines, mails, ticks / os.sysconf("SC_CLK_TCK"))


def _shell(lab: Lab, script: str, *arguments: str, stdin: str = "") -> str:
    return lab.exec(NODE, "sh", "-ec", script, "sh", *arguments, check=True, input=stdin).stdout


@contextmanager
def _start_bot(lab: Lab, tree: Path) -> Iterator[_Bot]:
    login = (NODE, lab.address(NODE), lab.key, lab.known_hosts_file())
    argv = ["nsenter", f"--net={lab.network}", sys.executable, *own_script("watch"), *login]
    env = {**os.environ, "PYTHONPATH": str(tree)}
    with subprocess.Popen(argv, cwd=tree, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as worker:

        def watch(user: str) -> None:
            print(user, file=worker.stdin, flush=True)
            if not worker.stdout.readline():
                raise RuntimeError(f"the round failed in {tree}")

        yield _Bot(*json.loads(worker.stdout.readline()), watch)
