"""Recordings of the daemon probe, and a simulated cluster in which pve02 answers with one."""

from dataclasses import replace
from pathlib import Path

from bot.cluster.host.daemon_probe import DaemonProbe

DATA = Path(__file__).parents[1] / "data" / "daemon-probe"


def recorded(name):
    return (DATA / f"{name}.txt").read_text(encoding="utf-8")


class Probed:
    """`nodes`, with `answer` as the fields of pve02's result for the probe."""

    def __init__(self, nodes, **answer):
        self._nodes, self.names, self.answer = nodes, nodes.names, answer

    def ask(self, calls):
        return [
            replace(output, **self.answer) if (call.node, call.argv) == ("pve02", DaemonProbe.ARGV) else output
            for call, output in zip(calls, self._nodes.ask(calls), strict=True)
        ]
