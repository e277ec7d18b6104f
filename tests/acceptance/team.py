"""The real bot on the local Slack, and its two users: Alice requests, and Bob approves what is not routine."""

import getpass
import json
import os
import re
import sqlite3
import subprocess
import sys
import time
import tomllib
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from itertools import takewhile
from pathlib import Path
from tempfile import TemporaryDirectory

import tomlkit

from bot.demo.slack.server import LocalSlack
from bot.ledger import verify_audit
from tests.acceptance.delegate import GRACE, Delegate
from tests.acceptance.inventory import Inventory
from tests.acceptance.safety import CLUSTER
from tests.demo.demo_process import ENGLISH, Site
from tests.demo.request_cards import OPS, Card, blocks_text, cards, is_public, messages, request_cards, until
from tests.lab.bot_server import BotProcess, describe_site

_ALICE = "U0ALICE"
_BOB = "U0BOB"
_UNCONFIRMED = "waiting for confirmation"
_PENDING_STATES = ("waiting for approval", _UNCONFIRMED)
_ROUTINE_COMMANDS = (
    "guest start",
    "guest resume",
    "guest thaw",
    "guest unlock",
    "guest migrate",
    "guest snapshot",
    "guest backup",
    "replication disable",
    "updates refresh",
    "pmxcfs backup",
)
_OPEN_STATES = (*_PENDING_STATES, "approved and queued", "running", "in progress", "scheduled")
_CONFIRMATION = re.compile(r"(\S+) pour confirmer")  # Bob's Slack is in French
_PROBLEM = "⛔"
_CLOSED = re.compile(r"\((recovered|alert ended) after \d+ min\)")
_NOTE = "💬"
_RESULT_ICONS = ("✅", "ℹ️", "⚠️", "❔", _PROBLEM)
_REPLY_TIMEOUT_S = 120
_SETTLE_TIMEOUT_S = 360  # after power cuts, the bot distrusts the membership for five minutes
_ALERT_TIMEOUT_S = 420
_RUN_TIMEOUT_S = 2400


@dataclass(frozen=True)
class Reply:
    """A message that answers a command or a button."""

    message: dict

    @property
    def text(self) -> str:
        return blocks_text(self.message["blocks"])

    @property
    def commands(self) -> list[str]:
        """Those of its buttons."""
        return [*map(_command_of, _buttons(self.message))]

    @property
    def code_spans(self) -> list[str]:
        return [*_find_code_spans(self.message["blocks"])]

    def button(self, command: str) -> dict:
        assert command in self.commands, f"the reply offers {self.commands}, but not `{command}`\n{self.text}"
        return _buttons(self.message)[self.commands.index(command)]

    def text_above(self, command: str) -> str:
        blocks = self.message["blocks"]
        button = self.button(command)
        return blocks_text(takewhile(lambda block: button not in block.get("elements", ()), blocks))


class Team:
    def __init__(self, inventory: Inventory, progress: Callable[[str], None]) -> None:
        self._inventory = inventory
        self._progress = progress
        self._resources = ExitStack()
        self._folder = Path(self._resources.enter_context(TemporaryDirectory(prefix="acceptance-")))
        self._slack = self._resources.enter_context(LocalSlack())
        self._site = Site(self._folder)
        self.request_ids: list[str] = []
        self.routine_ids: set[str] = set()  # the requests that their requester confirms
        self._delegated_alone: tuple[str, ...] = ()
        self.last_result = ""  # of the latest change that succeeded
        describe_site(self._folder, self._slack)

    def start_bot(self) -> None:
        """Set the bot up as the quick start does, and start it."""
        inventory = self._inventory
        slack = (f"--slack-url={self._slack.url}/api/", "--channel=ops", "--operator=alice", "--operator=bob")
        shell_user = f"--shell-user={getpass.getuser()}=alice"  # so that `do` may read the journal, as operators may
        self.init(*slack, shell_user, *(f"root@{host.address}" for host in inventory.hosts))
        if inventory.qdevice:
            self.init("--qdevice", f"root@{inventory.qdevice}")
        for host in inventory.hosts:
            if bmc := host.bmc:
                options = ["--yes", "--address", bmc.address, "--user", bmc.user]
                if bmc.fingerprint:
                    options += ["--fingerprint", bmc.fingerprint]
                self.shell("bmc", "add", host.name, *options, BMC_PASSWORD=os.environ[bmc.password_env])
        path = self._folder / "config.toml"
        config = tomlkit.parse(path.read_text())
        config["http"] = {"port": 0}  # the default port may be in use on this machine
        if inventory.root_password_env:
            config["clusters"][CLUSTER]["root_password"] = f"env:{inventory.root_password_env}"
        path.write_text(tomlkit.dumps(config))
        self._bot = BotProcess(self._site)
        self._resources.callback(self._bot.kill)
        self._bot.start()

    def init(self, *arguments: str) -> None:
        self._progress("pve-cluster-bot init")
        options = ["--yes", "--name", CLUSTER]
        if self._inventory.ssh_config:
            options += ["--ssh-config", str(self._inventory.ssh_config)]
        self.shell("init", *options, *arguments)

    def restart_bot(self) -> None:
        self._progress("killing and restarting the bot")
        self._bot.kill()
        self._bot.start()

    @contextmanager
    def stopped_bot(self):
        self._progress("killing the bot")
        self._bot.kill()
        yield
        self._bot.start()

    @contextmanager
    def reconfigured(self, edit: Callable[[dict], None]) -> Iterator[None]:
        """Within the block, run the bot with an edited config."""
        path = self._folder / "config.toml"
        original = path.read_text()
        config = tomllib.loads(original)
        edit(config)
        with self.stopped_bot():
            path.write_text(tomlkit.dumps(config))
        try:
            yield
        finally:
            with self.stopped_bot():
                path.write_text(original)

    @contextmanager
    def delegating(self, *delegations: dict) -> Iterator[Delegate]:
        """Within the block, Alice may request the delegated subcommands only as a member of the group `devs`.

        Yield its other member, who has no access to the cluster.
        """

        def delegate(config: dict) -> None:
            alice, bob = config["groups"]["operators"]["people"]
            config["groups"] |= {"devs": {"people": [alice, alice.replace(_ALICE, GRACE)]}, "leads": {"people": [bob]}}
            actions = sorted({action for delegation in delegations for action in delegation["actions"]})
            config["policy"].append({"actions": actions, "groups": ["leads"]})
            config["delegation"] = [{"groups": ["devs"], **delegation} for delegation in delegations]

        self._delegated_alone = tuple(name for table in delegations for name in table.get("confirm_alone", ()))
        try:
            with self.reconfigured(delegate):
                yield Delegate(self._site, self._progress, self._record_routine)
        finally:
            self._delegated_alone = ()

    def _record_routine(self, request_id: str) -> None:
        self.request_ids.append(request_id)
        self.routine_ids.add(request_id)

    def forget_open_measures(self) -> None:
        """Lose all that the bot has observed, as the restore of an older database does."""
        self._edit_database("DELETE FROM open_measures")

    def forget_alerts(self) -> None:
        self._edit_database("DELETE FROM sight")

    def _edit_database(self, statement: str) -> None:
        (database,) = self._folder.glob("*.db")
        with self.stopped_bot(), closing(sqlite3.connect(database)) as connection, connection:
            connection.execute(statement)

    def read_events(self) -> list[dict]:
        """Return the audit log, without adding the record of a query to it."""
        (database,) = self._folder.glob("*.db")
        with closing(sqlite3.connect(database)) as connection:
            return [json.loads(body) for (body,) in connection.execute("SELECT body FROM audit_event ORDER BY seq")]

    def find_files_with(self, text: str) -> list[str]:
        """Search the database, the log and the bot's other files."""
        return [path.name for path in self._folder.rglob("*") if path.is_file() and text.encode() in path.read_bytes()]

    def verify_export(self) -> None:
        """Export the whole log, and require the standalone verifier to accept it."""
        export = self._folder / "export.jsonl"
        export.unlink(missing_ok=True)
        self.shell("audit", "export", "--to", str(export))
        key = json.loads(export.read_text().partition("\n")[0])["public"]
        argv = [sys.executable, "-I", verify_audit.__file__, str(export), "--pubkey", key]
        process = subprocess.run(argv, capture_output=True, text=True, check=False)
        assert process.returncode == 0, f"the export does not verify\n{process.stdout}{process.stderr}"

    def close(self) -> None:
        self._resources.close()

    @property
    def public_keys(self) -> list[str]:
        return [path.read_text().split()[1] for path in self._folder.glob("id_*.pub")]

    @property
    def bot_log(self) -> str:
        log = self._folder / "serve.log"
        return log.read_text() if log.exists() else ""

    @property
    def transcript(self) -> list[str]:
        return [blocks_text(message["blocks"]) or message["text"] for message in messages(self._site)]

    def shell(self, *words: str, **variables: str) -> str:
        """Run `pve-cluster-bot`, and require exit code 0."""
        process = self._run_command(*words, **variables)
        assert process.returncode == 0, f"`pve-cluster-bot {words[0]}` failed\n{process.stdout}{process.stderr}"
        return process.stdout

    def read_report(self, *words: str) -> dict:
        """Return the JSON of a read command, whatever its severity."""
        process = self._run_command("do", *words, "--json")
        assert process.stdout, f"`{words[0]}` gave no report\n{process.stderr}"
        return json.loads(process.stdout)

    def _run_command(self, *words: str, **variables: str) -> subprocess.CompletedProcess:
        argv = [sys.executable, "-m", "bot", *words, "--config", str(self._folder / "config.toml")]
        tokens = {"SLACK_BOT_TOKEN": self._slack.bot_token, "SLACK_APP_TOKEN": self._slack.app_token}
        options = {"stdin": subprocess.DEVNULL, "capture_output": True, "text": True, "timeout": 600}
        return subprocess.run(argv, env=ENGLISH | tokens | variables, check=False, **options)

    def ask(self, line: str) -> str:
        """Type a slash command, and return the reply."""
        self._progress(f"/pve-cluster {line}")
        return self._act("slash", text=line)

    def open_report(self, line: str) -> Reply:
        """Type a slash command, and return the reply with its buttons."""
        self._progress(f"/pve-cluster {line}")
        return Reply(self._collect_replies("slash", text=line)[0])

    def follow(self, reply: Reply, command: str) -> Reply:
        """Press a button that opens another report."""
        button = reply.button(command)
        self._progress(f"[{button['text']['text']}]")
        click = {"ts": reply.message["ts"], "action_id": button["action_id"], "value": button["value"]}
        return Reply(self._collect_replies("click", **click)[0])

    def change_from(self, reply: Reply, command: str) -> None:
        """Press a button that requests a change, approve it and wait until it has succeeded."""
        self._press(command, reply.message["ts"], reply.button(command))

    def change_through_form(self, reply: Reply, command: str) -> None:
        """Press a button that opens the form of a change, and submit that form as it is."""
        button = reply.button(command)
        self._progress(f"[{button['text']['text']}]")

        def submit():
            self._act("click", ts=reply.message["ts"], action_id=button["action_id"], value=button["value"])
            form = self._site.sim("state")["views"][-1]
            answer = self._site.sim("submit", user=_ALICE, view_id=form["id"], values={})
            assert not answer["errors"], f"the form of `{command}` was rejected: {answer['errors']}"
            return ""

        self._complete(command, submit)

    def read_errors(self, *words: str) -> list[str]:
        """Return the failed tasks and journal lines among the recent events of a guest, node or storage."""
        report = self.read_report(*words)
        gaps = [finding["message"] for finding in report["findings"] if finding["code"].startswith("evidence.")]
        assert not gaps, f"`{' '.join(words)}` lacks some events: {gaps}"
        errors = [event for event in report["data"]["evidence"]["events"] if event["kind"] != "operation"]
        return [f"{event['text']}: {event['error']}" if event["error"] else event["text"] for event in errors]

    def expect_reply(self, line: str, *quotes: str) -> str:
        reply = self.ask(line)
        for quote in quotes:
            assert quote in reply, f"the reply to `{line}` lacks “{quote}”\n{reply}"
        return reply

    def change(self, line: str, *quotes: str) -> None:
        """Request a change whose card shows `quotes`, approve it and wait until it has succeeded."""
        self._complete(line, lambda: self.ask(line), *quotes)

    def change_alone(self, line: str) -> None:
        """Run a change that its requester confirms."""
        self.change(line, _UNCONFIRMED)

    @contextmanager
    def running_change(self, line: str) -> Iterator[None]:
        """Request and approve a change. After the block, wait until it has succeeded."""
        card = self.begin_change(line)
        yield
        self.await_success(line, card)

    @contextmanager
    def pending_change(self, line: str) -> Iterator[None]:
        """Request a change. After the block, approve it and wait until it has succeeded."""
        card = self._submit(line, lambda: self.ask(line))
        yield
        self._approve(card)
        self.await_success(line, card)

    def begin_change(self, line: str, *quotes: str) -> Card:
        """Request and approve a change whose card shows `quotes`, without waiting for its run."""
        card = self._submit(line, lambda: self.ask(line))
        _expect_quotes(line, card, quotes)
        self._approve(card)
        return card

    def stop_from(self, card: Card) -> None:
        """Press the card's first Stop button, which on a waiting emergency stops the change ahead."""
        self._progress("[Stop]")
        card.click(_BOB, "stop")

    def answer_cannot_tell(self, card: Card, statement: str = "") -> None:
        """Press the card's button. Without a statement, that tap must be enough."""
        self._progress("[Cannot tell]")
        if statement:
            errors = card.send(card.open_form(_BOB, "cannot_tell"), _BOB, statement=statement)["errors"]
            assert not errors, f"the statement was rejected: {errors}"
        else:
            card.click(_BOB, "cannot_tell")

    def answer_did_not_run(self, card: Card) -> None:
        self._progress("[The step did not run]")
        card.click(_BOB, "did_not")

    def time_change(self, line: str) -> float:
        """Confirm or approve a change as soon as its card appears. Return the seconds from the command to its result."""
        self._progress(f"/pve-cluster {line}")
        earlier = len(request_cards(self._site))
        started = time.monotonic()
        self._site.sim("slash", user=_ALICE, channel=OPS, text=line, wait_s=0)
        posted = self._watch_for(lambda: request_cards(self._site)[earlier:], f"`{line}` got no card")
        card = Card(self._site, posted[0]["ts"])
        is_routine = _UNCONFIRMED in blocks_text(posted[0]["blocks"])
        user = _ALICE if is_routine else _BOB
        self._site.sim("click", user=user, channel=OPS, ts=card.ts, action_id="approve", wait_s=0)
        self._watch_for(lambda: _result_of(card), f"`{line}` has no result")
        took_s = time.monotonic() - started

        self.request_ids.append(card.request_id)
        if is_routine:
            self.routine_ids.add(card.request_id)
        card.becomes("done")
        self._check_result(line, card)
        return took_s

    def _watch_for(self, look: Callable, failure: str):
        """Unlike `until`, look whenever Slack has changed and only then, so that waiting adds nothing to a time."""
        changes = self._slack.workspace.changes
        deadline = time.monotonic() + _REPLY_TIMEOUT_S
        seen = None
        while time.monotonic() < deadline:
            if changes.count != seen:
                seen = changes.count
                if value := look():
                    return value
            time.sleep(0.01)
        raise AssertionError(f"{failure}\n{self.transcript[-1]}")

    def expect_refusal(self, line: str, *quotes: str) -> None:
        self.expect_reply(line, "No request was created", *quotes)

    def expect_refusal_code(self, line: str, code: str, *quotes: str) -> None:
        """Slack does not show the code, so also make a dry run in the shell."""
        self.expect_refusal(line, *quotes)
        codes = [finding["code"] for finding in self.read_report(*line.split(), "--dry-run")["findings"]]
        assert code in codes, f"`{line}` is refused with {codes} instead of {code}"

    def attempt_change(self, line: str, state: str) -> Reply:
        """Request and approve a change that must end in `state`. Return its result, whatever the severity."""
        return self.await_result(line, self.begin_change(line), state)

    def await_result(self, line: str, card: Card, state: str) -> Reply:
        _wait_for_end(card)
        assert card.state.startswith(state), f"`{line}` ended as {card.state}\n{card.text}"
        text = until(lambda: _result_of(card), lambda: f"`{line}` has no result", _REPLY_TIMEOUT_S)
        return next(reply for reply in map(Reply, reversed(messages(self._site))) if reply.text == text)

    @contextmanager
    def superseded_change(self, line: str) -> Iterator[None]:
        """Request a change, and approve it after the block. It must then not run."""
        card = self._submit(line, lambda: self.ask(line))
        yield
        self._approve(card)
        _wait_for_end(card)
        assert card.state.startswith("superseded"), f"`{line}` ended as {card.state}\n{card.text}"

    def expect_abort(self, line: str, quote: str, within_s: float) -> None:
        """Request and approve a change that must end without having run."""
        card = self.begin_change(line)
        card.becomes("aborted", within_s)
        report = "\n".join([card.text, *card.thread])
        assert quote in report, f"the report of `{line}` lacks “{quote}”\n{report}"

    def expect_failure(self, line: str, quote: str) -> None:
        """Request and approve a change that must fail."""
        card = self.begin_change(line)
        _wait_for_end(card)
        assert card.state.startswith("failed"), f"`{line}` ended as {card.state}\n{card.text}"
        card.tells(quote)

    def stop_change_at(self, line: str, quote: str) -> None:
        """Request and approve a change, and stop it once its progress shows `quote`."""
        card = self.begin_change(line)

        def has_arrived():
            assert card.state.startswith(_OPEN_STATES), f"`{line}` ended before “{quote}”\n{card.text}"
            return quote in "\n".join([card.text, *card.thread]) or None

        until(has_arrived, lambda: f"`{line}` never showed “{quote}”\n{card.text}", _RUN_TIMEOUT_S)
        self.ask(f"requests stop {card.request_id}")
        _wait_for_end(card)

    def wait_for_alert(self, quote: str, since: float = 0) -> list[str]:
        """Wait for an alert that contains `quote`, and return the commands of its buttons."""
        return [button.get("value", "") for button in _buttons(self._await_alert(quote, since))]

    def expect_no_alert(self, since: float) -> None:
        alerts = [blocks_text(alert["blocks"]) for alert in self._alerts(since)]
        assert not alerts, "unexpected alert\n" + "\n\n".join(alerts)

    def expect_no_alert_about(self, names: Collection[str], since: float) -> None:
        for alert in self._alerts(since):
            text = blocks_text(alert["blocks"])
            assert not any(name in text for name in names), f"unexpected alert\n{text}"

    def read_posts(self, since: float) -> list[str]:
        """Return the text of every message that the channel got, oldest first."""
        return [blocks_text(post["blocks"]) for post in self._posts(since)]

    def read_alert(self, quote: str, since: float) -> str:
        """Wait for an alert that contains `quote`, and return its text."""
        return blocks_text(self._await_alert(quote, since)["blocks"])

    def open_alert(self, quote: str, since: float) -> Reply:
        """Wait for an alert that contains `quote`, and return it with its buttons."""
        return Reply(self._await_alert(quote, since))

    def _await_alert(self, quote: str, since: float) -> dict:
        self._progress("waiting for the alert")

        def find_alert():
            return next(
                (alert for alert in reversed(self._posts(since)) if quote in blocks_text(alert["blocks"])), None
            )

        return until(find_alert, lambda: f"no alert says “{quote}”", _ALERT_TIMEOUT_S)

    def wait_for_resolution(self, nodes: Collection[str], since: float) -> None:
        """Wait until an incident after the Unix time `since` is closed, and no alert offers `return`.

        Only `nodes` must have recovered, because the incident can include a crash from the previous scenario.
        """
        self._progress("waiting for the alert to close")

        def find_closed():
            alerts = (blocks_text(post["blocks"]) for post in reversed(self._posts(since)))
            return next(filter(_CLOSED.search, alerts), None)

        alert = until(find_closed, lambda: "no alert is closed", _ALERT_TIMEOUT_S)
        notes = "\n".join(line for line in alert.splitlines() if line.startswith(_NOTE))
        assert not any(node in notes for node in nodes), f"the alert ended without a recovery\n{alert}"

        def is_offered():
            buttons = (button for alert in self._alerts(since) for button in _buttons(alert))
            return any(button.get("value", "").startswith("return ") for button in buttons)

        until(lambda: not is_offered() or None, lambda: "an alert still offers `return`", _ALERT_TIMEOUT_S)

    def _posts(self, since: float) -> list[dict]:
        return [message for message in cards(self._site) if float(message["ts"]) >= since]

    def _alerts(self, since: float) -> list[dict]:
        """Leave out the cards of requests, which keep the next step that their result named."""
        posts = self._posts(since)
        requests = {card["ts"] for card in request_cards(self._site)}
        return [post for post in posts if post["ts"] not in requests]

    def wait_until_allowed(self, line: str) -> None:
        """Repeat a dry run while it is refused, as it is for a while after a node has failed or booted."""
        deadline = time.monotonic() + _SETTLE_TIMEOUT_S
        while (reply := self.ask(f"{line} --dry-run")).startswith(_PROBLEM):
            assert time.monotonic() < deadline, f"`{line}` stays refused\n{reply}"
            time.sleep(10)

    def change_by_button(self, command: str, since: float) -> str:
        """Press the button of an alert or result after the Unix time `since`. Return what the approver saw."""
        self._progress(f"waiting for a button for `{command}`")
        failure = f"no alert or result offers `{command}`"
        ts, button = until(lambda: self._find_button(command, since), lambda: failure, _ALERT_TIMEOUT_S)
        return self._press(command, ts, button)

    def change_from_status(self, command: str) -> None:
        """Press a button in the reply to `status`."""
        asked_at = int(time.time())  # the fraction of a message's ts is a counter
        reply = self.ask("status")
        offer = self._find_button(command, asked_at, public=False)
        assert offer, f"`status` does not offer `{command}`\n{reply}"
        self._press(command, *offer)

    def _press(self, command: str, ts: str, button: dict) -> str:
        self._progress(f"[{button['text']['text']}]")
        return self._complete(
            command, lambda: self._act("click", ts=ts, action_id=button["action_id"], value=button["value"])
        )

    def _find_button(self, command: str, since: float, *, public: bool = True):
        for message in reversed(messages(self._site)):
            if float(message["ts"]) < since:
                break
            if message["channel"] != OPS or is_public(message) != public:  # a direct message can repeat the button
                continue
            for button in _buttons(message):
                if _command_of(button) == command:
                    return message["ts"], button
        return None

    def _act(self, action: str, **details) -> str:
        return "\n".join(blocks_text(message["blocks"]) for message in self._collect_replies(action, **details))

    def _collect_replies(self, action: str, **details) -> list[dict]:
        """Return the messages that appeared or changed, beginning with the action's own reply."""
        answer = self._site.sim(action, user=_ALICE, channel=OPS, wait_s=_REPLY_TIMEOUT_S, **details)
        assert answer["ack"]["ok"], f"the bot did not acknowledge {details}"
        return answer["messages"]

    def _submit(self, line: str, request: Callable[[], str]) -> Card:
        earlier = len(request_cards(self._site))
        reply = request()
        assert not reply.startswith(_PROBLEM), f"`{line}` was refused\n{reply}"
        posted = until(lambda: request_cards(self._site)[earlier:] or None, lambda: f"`{line}` got no card\n{reply}")
        card = Card(self._site, posted[0]["ts"])
        self.request_ids.append(card.request_id)
        if card.state == _UNCONFIRMED:
            assert line.startswith(_ROUTINE_COMMANDS + self._delegated_alone), (
                f"`{line}` needs no second person\n{card.text}"
            )
            self.routine_ids.add(card.request_id)
        return card

    def _complete(self, line: str, request: Callable[[], str], *quotes: str) -> str:
        card = self._submit(line, request)
        _expect_quotes(line, card, quotes)
        shown = self._approve(card)
        self.await_success(line, card)
        return shown

    def await_success(self, line: str, card: Card) -> None:
        _wait_for_end(card)
        assert card.state == "done", f"`{line}` ended as {card.state}\n{card.text}"
        self._check_result(line, card)

    def _check_result(self, line: str, card: Card) -> None:
        result = until(lambda: _result_of(card), lambda: f"`{line}` has no result")
        assert not result.startswith(_PROBLEM), f"`{line}` reported a problem\n{result}"
        self.last_result = result

    def _approve(self, card: Card) -> str:
        shown = card.text
        user = _ALICE if card.request_id in self.routine_ids else _BOB
        if "approve" in card.buttons:
            card.click(user, "approve")
        else:
            form_id = card.open_form(user)
            (form,) = (view for view in self._site.sim("state")["views"] if view["id"] == form_id)
            shown = blocks_text(form["blocks"])
            prompt = _CONFIRMATION.search(shown)
            errors = card.send(form_id, user, prompt[1] if prompt else "", "The suite controls the power")["errors"]
            assert not errors, f"the approval was rejected: {errors}"
        until(lambda: card.state not in _PENDING_STATES or None, lambda: f"the approval did not count\n{card.text}")
        return shown


def _expect_quotes(line: str, card: Card, quotes: Collection[str]) -> None:
    for quote in quotes:
        assert quote in card.text, f"the card of `{line}` lacks “{quote}”\n{card.text}"


def _wait_for_end(card: Card) -> None:
    until(lambda: not card.state.startswith(_OPEN_STATES) or None, lambda: card.text, _RUN_TIMEOUT_S)


def _result_of(card: Card) -> str | None:
    return next((message for message in reversed(card.thread) if message.startswith(_RESULT_ICONS)), None)


def _find_code_spans(elements: list[dict]) -> Iterator[str]:
    for element in elements:
        if element["type"] == "text" and element.get("style", {}).get("code"):
            yield element["text"]
        yield from _find_code_spans(element.get("elements", []))


def _buttons(message: dict) -> list[dict]:
    elements = (element for block in message["blocks"] for element in block.get("elements", ()))
    return [element for element in elements if element["type"] == "button"]


def _command_of(button: dict) -> str:
    return button.get("value", "").partition(" --cluster")[0]
