"""Replays the recordings of real Proxmox VE programs in tests/data/real-pve-9.2, and those of `do --record`."""

import json
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

from bot.cli.recording import recorded_argv
from bot.cluster.pve.node_metrics import FullMetrics, NodeMetrics
from bot.connectors.ssh import messages
from bot.core.action import CommandResult, NodeUnreachableError, RemoteCommand
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.core.supplied_facts import BackupExemptions
from tests.real_pve.old_commands import current_command
from tests.support.in_process import run, split_option, ssh_failure

DATA = Path(__file__).parents[1] / "data" / "real-pve-9.2"
BUG_REPORTS = DATA.with_name("bug-reports")
STATES = sorted(path.stem for path in DATA.glob("*.json") if path.stem != "operations")
_FAILURES = {"connection": messages.REFUSED, "login": messages.LOGIN_REFUSED, "banner": messages.NOT_SSH}


@dataclass(frozen=True)
class Record:
    """One answer. `group` is the bot command that asked for it, or a label (see the data's README)."""

    group: str
    node: str
    argv: tuple[str, ...]
    at: float
    answer: CommandResult | NodeUnreachableError


@cache
def records(state):
    return _decode(json.loads((DATA / f"{state}.json").read_text(encoding="utf-8")))


def _decode(entries):
    return tuple(
        Record(group, entry["node"], current_command(entry["argv"]), at, _answer(entry, at, took_s))
        for entry in entries
        for group, (at, took_s) in entry["sent"].items()
    )


def commands(state):
    """The bot commands that were recorded in `state`."""
    return sorted({record.group for record in records(state)} - {"cause", "extra", "console"})


def _answer(entry, at, took_s):
    if isinstance(failure := entry.get("unreachable"), dict):
        return NodeUnreachableError(
            verbatim(failure["message"]).format(user=failure["user"]).with_code(failure["code"])
        )
    if "unreachable" in entry:
        return ssh_failure(_FAILURES[entry["unreachable"]], entry["node"], error="Error reading SSH protocol banner")
    stdout = entry.get("stdout", "")
    if isinstance(stdout, list):
        name, first, last = stdout
        stdout = "\n".join(_lines(name)[first - 1 : last]) + "\n"
    times = {"sent_at_us": round(at * 1e6), "took_us": round(took_s * 1e6)}
    optional = {"truncated": entry.get("truncated", False), "key": entry.get("public_key", "")}
    return CommandResult(NodeName(entry["node"]), entry["exit"], stdout, entry.get("stderr", ""), **times, **optional)


@cache
def _lines(name):
    return (DATA / "outputs" / name).read_text(encoding="utf-8").split("\n")


class ReplayedNodes:
    """The cluster in `state`. A read gets the answer recorded for `command`, or else the one closest in time.

    A read that was never recorded is listed in `unrecorded` and refused, as sudo would refuse it.
    `override` may answer a call first; it returns None to pass. `console` replaces pve02's failed logins with the
    answers recorded at its console.
    """

    names = tuple(map(NodeName, ("pve01", "pve02", "pve03")))

    def __init__(self, state, command="diagnose", *, override=lambda _call: None, console=False):
        usable = [record for record in records(state) if record.group != "cause"]
        if console:
            usable = [record for record in usable if isinstance(record.answer, CommandResult)]
        else:
            usable = [record for record in usable if record.group != "console"]
        own = {command, f"{command} --dry-run"}
        start = min((record.at for record in usable if record.group in own), default=usable[0].at)
        self._records = sorted(usable, key=lambda record: (record.group not in own, abs(record.at - start)))
        self._override = override
        self.unrecorded = []

    def ask(self, calls):
        return [self._override(call) or self._answer(call) for call in calls]

    def _answer(self, call):
        of_node = [record for record in self._records if record.node == call.node]
        argv = NodeMetrics.ARGV if call.argv == FullMetrics.ARGV else call.argv  # the same files, with a lower cap
        for record in of_node:
            if record.argv == argv:
                return record.answer
        if isinstance(of_node[0].answer, NodeUnreachableError):
            return of_node[0].answer
        if call.argv[:2] == ("systemctl", "show") and (output := _select_properties(call.argv[2:], of_node)):
            return output
        self.unrecorded.append(call)
        return ssh_failure(messages.SUDO_REFUSED, call.node, error="this read was not recorded")


def _select_properties(args, of_node):
    """Answer `systemctl show --property=…` with the recorded units and properties, and leave out the others."""
    shown = [record.answer for record in of_node if record.argv[:2] == ("systemctl", "show")]
    blocks = [block for output in shown for block in output.stdout.split("\n\n")]
    units = [dict(line.split("=", 1) for line in block.splitlines()) for block in blocks]
    by_name = {unit["Id"].removesuffix(".service"): unit for unit in reversed(units)}
    properties, names = split_option(args, "-p", "--property")
    keys = ",".join(properties).split(",")
    recorded = filter(None, (by_name.get(name.removesuffix(".service")) for name in names))
    selected = ["".join(f"{key}={unit[key]}\n" for key in keys if key in unit) for unit in recorded]
    return replace(shown[0], stdout="\n".join(selected)) if selected else None


def replay(state, line, **options):
    """Run the bot command `line` against `state`. `options` are those of `ReplayedNodes`."""
    return run(ReplayedNodes(state, line, **options), line)


class _RecordedCluster:
    """The nodes and API of one `do --record`. A repeated read gets its answers in order, and then the last again."""

    def __init__(self, names, recorded, override):
        self.names, self._override, self._answers = tuple(map(NodeName, names)), override, {}
        for record in recorded:
            self._answers.setdefault((record.node, recorded_argv(record.argv)), []).append(record.answer)

    def ask(self, calls):
        return [self._override(call) or self._answer(call) for call in calls]

    def get_all(self, nodes, path):
        return self.ask([RemoteCommand(node, ("GET", path)) for node in nodes])

    def _answer(self, call):
        if answers := self._answers.get((call.node, recorded_argv(call.argv))):
            return answers.pop(0) if len(answers) > 1 else answers[0]
        of_node = [answers[0] for (node, _), answers in self._answers.items() if node == call.node]
        if of_node and all(isinstance(answer, NodeUnreachableError) for answer in of_node):
            return of_node[0]
        return ssh_failure(messages.SUDO_REFUSED, call.node, error="this read was not recorded")


def replay_file(path, *, override=lambda _call: None):
    """Run the command of a `do --record` file again, at its time and with its cluster's settings.

    `path` is absolute or relative to `BUG_REPORTS`. `override` and unrecorded reads work as in `ReplayedNodes`.
    """
    header, *entries = json.loads((BUG_REPORTS / path).read_text(encoding="utf-8"))
    nodes = _RecordedCluster(header["nodes"], _decode(entries), override)
    exempt = {name: value if name == "all" else frozenset(value) for name, value in header["backup_exempt"].items()}
    return run(
        nodes,
        header["command"],
        name=header["cluster"],
        clock=lambda: round(header["at"] * 1e6),
        api=nodes if header["has_api"] else None,
        hosts=header["nodes"],
        beside=tuple(map(NodeName, header["external_hosts"])),
        secrets=dict.fromkeys(header["secret_names"], "env:NOT_RECORDED"),
        protected_guests=frozenset(header["protected_guests"]),
        backup_exemptions=BackupExemptions(**exempt),
    )
