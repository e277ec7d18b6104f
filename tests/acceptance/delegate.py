"""Grace, a delegate who is not in the cluster's channel. She types in #general, and gets her cards directly."""

from collections.abc import Callable
from dataclasses import dataclass, field

from tests.demo.demo_process import Site
from tests.demo.request_cards import Card, blocks_text, cards, messages, request_cards, until

GRACE = "U0GRACE"
_GENERAL, _DIRECT = "C0GENERAL", "D0GRACE"
_REPLY_TIMEOUT_S = 120
_RUN_TIMEOUT_S = 600


@dataclass(frozen=True)
class Delegate:
    """`record_request` takes the ID of each request that she confirms, for the audit of the log."""

    site: Site
    progress: Callable[[str], None]
    record_request: Callable[[str], None]
    _earlier: list[str] = field(default_factory=list)  # what she has read, and Slack may no longer show

    @property
    def transcript(self) -> str:
        """Everything that she has been shown."""
        own = [
            message
            for message in messages(self.site)
            if message["channel"] == _DIRECT or message.get("ephemeral_to") == GRACE
        ]
        return "\n".join([*self._earlier, *(f"{message['text']}\n{blocks_text(message['blocks'])}" for message in own)])

    def ask(self, line: str) -> str:
        self.progress(f"the delegate types /pve-cluster {line}")
        answer = self.site.sim("slash", user=GRACE, channel=_GENERAL, text=line, wait_s=_REPLY_TIMEOUT_S)
        return "\n".join(blocks_text(message["blocks"]) for message in answer["messages"])

    def expect_reply(self, line: str, quote: str) -> None:
        reply = self.ask(line)
        assert quote in reply, f"the reply to `{line}` lacks “{quote}”\n{reply}"

    def open_home(self) -> None:
        self.site.sim("open_home", user=GRACE)

        def find_home() -> dict | None:
            views = self.site.sim("state")["views"]
            return next((view for view in views if (view["user"], view["type"]) == (GRACE, "home")), None)

        self._earlier.append(blocks_text(until(find_home, lambda: "no Home tab", _REPLY_TIMEOUT_S)["blocks"]))

    def change_alone(self, line: str, state: str) -> str:
        """Request and confirm a change that must end in `state`. Return the one message that says so."""
        earlier = len(request_cards(self.site, _DIRECT))
        reply = self.ask(line)
        posted = until(lambda: request_cards(self.site, _DIRECT)[earlier:] or None, lambda: f"no card\n{reply}")
        card = Card(self.site, posted[0]["ts"], _DIRECT)
        request_id = card.request_id
        assert card.state == "waiting for confirmation", f"`{line}` needs a second person\n{card.text}"
        self._earlier.extend([card.text, card.full_plan(GRACE)])

        if "approve" in card.buttons:
            card.click(GRACE, "approve")
        else:
            errors = card.send(card.open_form(GRACE), GRACE)["errors"]
            assert not errors, f"the confirmation was rejected: {errors}"
        self.record_request(request_id)
        card.becomes(state, _RUN_TIMEOUT_S)

        def find_results() -> list[str] | None:
            later = [post for post in cards(self.site, _DIRECT) if post["ts"] > card.ts]
            return [text for post in later if request_id in (text := blocks_text(post["blocks"]))] or None

        results = until(find_results, lambda: f"the delegate was not told that `{line}` has ended")
        assert len(results) == 1, "the delegate was told more than once\n" + "\n".join(results)
        return results[0]
