"""Runs the bot's Ceph scripts in a real shell, against the recordings in tests/data/ceph-18.2."""

import json
import re
import shlex
from pathlib import Path

from bot.core.action import CommandResult
from bot.core.names import NodeName
from bot.demo.cluster.guard import run_guard
from bot.demo.cluster.program import ProcessOutput

DATA = Path(__file__).parents[1] / "data" / "ceph-18.2"
NODE = NodeName("pve01")
SET_UP = {
    "ceph-mon": ProcessOutput(),
    "cat /etc/pve/.members": ProcessOutput("{}\n"),
    "cat /etc/pve/ceph.conf": ProcessOutput("[global]\n\tmon_host = 10.0.0.11\n"),
}


def recorded(state):
    """Return the output of each command line."""
    entries = json.loads((DATA / f"{state}.json").read_text(encoding="utf-8"))
    return {line: ProcessOutput(**entry) for line, entry in entries.items()}


def run_recorded(state, argv, changes=None):
    """Run `argv`. `changes` replaces the output of command lines; None removes a command."""
    answers = SET_UP | recorded(state) | (changes or {})
    stubs = {tuple(line.split()): output for line, output in answers.items() if output}
    output = run_guard(shlex.join(argv), stubs, 30)
    return CommandResult(NODE, output.exit, output.stdout, output.stderr)


def dead_node(*later):
    """Return the outputs after pve05 died with the only manager, and then the changes of the `later` states."""
    states = ("dead-node", *(f"dead-node-{name}" for name in later if name))
    return {line: output for state in states for line, output in recorded(state).items()}


def answer_read(outputs, call):
    """Answer a fact's command from `outputs`. Only scripts need a shell."""
    if call.argv[0] == "sh":
        stubs = {tuple(line.split()): output for line, output in (SET_UP | outputs).items()}
        output = run_guard(shlex.join(call.argv), stubs, 30)
    else:
        output = outputs[re.sub(r"^timeout -k 1 \d+ |--connect-timeout 5 ", "", " ".join(call.argv))]
    return CommandResult(call.node, output.exit, output.stdout, output.stderr)
