"""A request on the demo: alice asks, the card hangs, somebody presses a button."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, TypeVar

from bot.demo.slack.user_actions import is_interim
from tests.demo.demo_process import Site

T = TypeVar("T")
OPS = "C0OPS"
WAIT_S = 120  # a bot that was killed starts anew beside much else


@dataclass(frozen=True)
class Card:
    """A message with a request's card, in *channel*."""

    demo: Site
    ts: str
    channel: str = OPS

    @property
    def text(self) -> str:
        """All of it as it stands now."""
        return blocks_text(self._message["blocks"])

    @property
    def buttons(self) -> list[str]:
        rows = [block["elements"] for block in self._message["blocks"] if block["type"] == "actions"]
        return [button["action_id"] for row in rows for button in row]

    @property
    def thread(self) -> list[str]:
        return [blocks_text(one["blocks"]) for one in messages(self.demo) if one.get("thread_ts") == self.ts]

    def tells(self, words: str) -> str:
        """The message of its thread that has *words*, as soon as there is one: a report comes after the card's new title."""
        return until(lambda: next((one for one in self.thread if words in one), None), lambda: str(self.thread))

    def click(self, user: str, action: str) -> dict[str, Any]:
        return self.demo.sim("click", user=user, channel=self.channel, ts=self.ts, action_id=action)

    def approve(self, user: str, typed: str = "pve-prod", statement: str = "I pulled the plugs") -> dict[str, Any]:
        """Open the form and send it."""
        return self.send(self.open_form(user), user, typed, statement)

    def open_form(self, user: str) -> str:
        return str(self.click(user, "form/approve")["views"][-1]["id"])

    def send(self, view_id: str, user: str, typed: str = "pve-prod", statement: str = "Plugs") -> dict[str, Any]:
        values = {"typed": typed, "statement": statement}
        return self.demo.sim("submit", user=user, view_id=view_id, values=values)

    @property
    def state(self) -> str:
        """As its title has it."""
        return self.text.splitlines()[0].rpartition(" — ")[2]

    def becomes(self, state: str, within_s: float = WAIT_S) -> str:
        """Wait until its title says so."""
        return until(lambda: self.text if self.state == state else None, lambda: self.text, within_s)

    @property
    def _message(self) -> dict[str, Any]:
        return next(one for one in messages(self.demo) if (one["channel"], one["ts"]) == (self.channel, self.ts))


def until(look: Callable[[], T | None], why: Callable[[], str] = str, within_s: float = WAIT_S) -> T:
    """What *look* finds. It rests for twice as long as it looks: each look takes all that the local Slack has."""
    begun = time.monotonic()
    end = begun + within_s
    while (found := look()) is None:
        assert begun < end, why()
        time.sleep(max(0.05, 2 * (time.monotonic() - begun)))
        begun = time.monotonic()
    return found


def lose_quorum(demo: Site) -> None:
    """pve01 alone with the QDevice, booted just now: nothing of an earlier test is left in its corosync."""
    for host in ("pve02", "pve03", "pve04", "pve01"):
        demo.sim("node", node=host, power="off")
    demo.sim("node", node="pve01", power="on")


def submit_request(demo: Site, line: str = "expected 2", user: str = "U0ALICE", channel: str = OPS) -> Card:
    before = {one["ts"] for one in cards(demo, channel)}
    told = demo.types(line, user=user, channel=channel)
    new = lambda: next((c["ts"] for c in cards(demo, channel) if c["ts"] not in before), None)  # noqa: E731 - one use
    return Card(demo, until(new, lambda: told), channel)


def cards(demo: Site, channel: str = OPS) -> list[dict[str, Any]]:
    """What everybody in the channel sees, threads aside."""
    return [one for one in messages(demo) if one["channel"] == channel and not one.get("thread_ts") and is_public(one)]


def is_public(message: dict[str, Any]) -> bool:
    return not message.get("ephemeral_to")


def messages(demo: Site) -> list[dict[str, Any]]:
    """Without interim messages, which any command may send on a busy machine."""
    return [one for one in demo.sim("state")["messages"] if not is_interim(one["blocks"])]


def last_ephemeral(demo: Site, user: str) -> str:
    """The last thing that only *user* sees, "" for nothing."""
    said = [blocks_text(one["blocks"]) or one["text"] for one in messages(demo) if one.get("ephemeral_to") == user]
    return said[-1] if said else ""


def event_kinds(demo: Site) -> list[str]:
    """The ledger's story, in order."""
    return [event["kind"] for event in demo.ask("audit", "list", "--json", "--limit", "1000")["events"]]


def tickets(demo: Site) -> dict[str, Any]:
    """What the disk of pve01 keeps of the changes that were started there."""
    kept: dict[str, Any] = json.loads((demo.folder / "nodes.json").read_text())["tickets"]["pve01"]
    return kept


def blocks_text(part: Any) -> str:
    """The words of a message, a paragraph a block."""
    return "\n".join("".join(_texts(block)) for block in part)


def _texts(part: Any) -> list[str]:
    if isinstance(part, list):
        return [text for one in part for text in _texts(one)]
    if not isinstance(part, dict):
        return []
    own = [one for one in (part.get("text"), part.get("fallback")) if isinstance(one, str)]
    return own + [text for key, one in part.items() if key != "text" or not own for text in _texts(one)]
