"""Logs contain errors but no payloads or secrets."""

import json
import subprocess
import sys
from dataclasses import replace

from structlog import DropEvent

from bot.app.logs import RepeatFilter
from bot.approvals.messages import InboundCommand, Interaction, InteractionType, OutboundMessage
from bot.core.identity import Account

WORD = "typed-by-a-person"
SCRIPT = f"""
import logging, sys
import structlog
from slack_bolt.async_app import AsyncApp
from slack_bolt.logger import get_bolt_logger
from bot.app.logs import log_to_stderr

log = structlog.get_logger()
log_to_stderr()

def fails(words):
    return words[{{}}["missing-key"]]

try:
    fails("".join(["typed-", "by-a-", "person"]))
except KeyError:
    log.exception("it failed", number=7, reason="--password hunter2")
for name in ("slack_sdk.socket_mode.aiohttp", "slack_sdk.web.base_client", "paramiko.transport", "aiohttp.access"):
    logging.getLogger(name).error("{WORD}")
get_bolt_logger(AsyncApp).error("{WORD}")
"""


def test_exception_log_has_location_without_values_and_avoids_stdout() -> None:
    ran = subprocess.run([sys.executable, "-c", SCRIPT], capture_output=True, text=True, check=True)
    assert "it failed" in ran.stderr
    assert "KeyError: 'missing-key'" in ran.stderr
    assert WORD not in ran.stderr
    assert "hunter2" not in ran.stderr
    assert ran.stdout == ""


def test_as_json_each_line_is_one_object_without_a_secret() -> None:
    script = SCRIPT.replace("log_to_stderr()", "log_to_stderr(as_json=True)")
    ran = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True)
    [line] = [json.loads(line) for line in ran.stderr.splitlines()]
    assert (line["event"], line["level"], line["number"], line["reason"]) == ("it failed", "error", 7, "--password ***")
    assert "KeyError: 'missing-key'" in line["exception"]
    assert WORD not in ran.stderr


def test_only_warnings_are_limited_to_one_per_minute() -> None:
    now_s = 0.0
    repeat_filter = RepeatFilter(monotonic=lambda: now_s)

    def is_said(method: str, **event: object) -> bool:
        try:
            return repeat_filter(None, method, event) == event
        except DropEvent:
            return False

    assert is_said("warning", event="away", reason="refused")
    assert not is_said("warning", event="away", reason="refused")
    assert is_said("warning", event="away", reason="timed out")
    assert all(is_said("error", event="away") for _ in range(2))
    now_s = 61
    assert is_said("warning", event="away", reason="refused")


def test_request_logs_include_request_id() -> None:
    """Clicks and thread messages carry a request ID; a typed command has none yet."""
    asked = InboundCommand("click/1", "approve", Account("T1", "U1"), "slack", 1)
    assert asked.names == {"command_id": "click/1"}
    assert replace(asked, act=Interaction(InteractionType.APPROVE, "k7m2", "button")).names == {
        "command_id": "click/1",
        "request_id": "k7m2",
    }
    message = OutboundMessage("message", "C1", {}, 1, id=5)
    assert message.names == {"message_id": 5}
    assert replace(message, to="C1#k7m2/U1").names == {"message_id": 5, "request_id": "k7m2"}


def test_every_command_keeps_its_log_off_stdout() -> None:
    script = "import structlog; from bot.cli import main\ntry: main(['--help'])\nfinally: structlog.get_logger().error('logged')"
    ran = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True)
    assert "logged" in ran.stderr
    assert "logged" not in ran.stdout
