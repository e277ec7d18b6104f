"""The readers that the releases installed, and simulated nodes that have one."""

import gzip
import json
from dataclasses import dataclass, replace
from pathlib import Path

from bot.app.factories.base import node_reader
from bot.connectors.ssh import messages
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.reader import READER_PATH
from bot.demo.cluster.model.state import Power
from tests.support.simulated_nodes import SimulatedNodes


def _load_reader(commit: str) -> dict[str, str]:
    file = Path(__file__).with_name("upgrade_fixture") / commit / "reader.json.gz"
    return json.loads(gzip.decompress(file.read_bytes()))


READERS = {"0.10.0": _load_reader("47b300ed"), "0.11.0": _load_reader("b70fae05")}
INSTALLED = READERS["0.10.0"]  # it refuses a read of every report


@dataclass
class NodesWithReader(SimulatedNodes):
    """They refuse each read whose name is not in the reader's `program`. With `only`, just that node does."""

    program: str = INSTALLED["program"]
    only: str | None = None
    has_refused: bool = False

    def ask(self, calls):
        """Report the bot's login key, as the SSH connector does."""
        answers = super().ask(calls)
        return [one if isinstance(one, Exception) else replace(one, key=self.cluster.bot_key) for one in answers]

    def _answer(self, call):
        is_outdated = self.only in {None, call.node} and call.node in self.names
        if not is_outdated or self.cluster.situation.power_of(call.node) is not Power.ON:
            return super()._answer(call)
        words = node_reader().command(call.argv, call.timeout_s)
        if READER_PATH in words and f"'{words[words.index(READER_PATH) + 1]}' =>" not in self.program:
            self.has_refused = True
            login = Login(call.node, 22, "pvebot", Path(), reader=node_reader())
            return messages.reader_error(messages.READER_OUTDATED, login)
        return super()._answer(call)
