"""With Socket Mode switched off, apps.connections.open still succeeds, and only warns."""

import asyncio
from dataclasses import replace

import pytest

from bot.core.names import Secret
from bot.demo.slack import web_api
from bot.slack.api.check import check, check_tokens
from bot.slack.api.client import sync_client
from tests.demo.slack.helpers import until
from tests.slack.bot_helpers import app_on, over_socket, settings_of

OFF = "[WARN] Socket Mode is not turned on."


@pytest.fixture
def warnings(monkeypatch):
    """The messages that apps.connections.open adds to its answer."""
    messages = []
    method = web_api.METHODS["apps.connections.open"]

    def run(call):
        return method.run(call) | {"response_metadata": {"messages": [*messages]}}

    monkeypatch.setitem(web_api.METHODS, "apps.connections.open", replace(method, run=run))
    return messages


@pytest.mark.parametrize(("warning", "codes"), [(OFF, ["slack.socket-mode-off"]), ("[WARN] superfluous_charset", [])])
def test_check_and_init_fail_only_on_that_warning(local_slack, warnings, warning, codes):
    warnings.append(warning)
    settings = replace(settings_of(local_slack), app_token=Secret(local_slack.app_token))
    assert [finding.code for finding in check_tokens(sync_client(settings), settings)] == codes
    is_ready = "slack.socket-mode-ready" in [finding.code for finding in check(sync_client(settings), settings)]
    assert is_ready is not bool(codes)


async def test_health_follows_the_switch(local_slack, warnings):
    warnings.append(OFF)
    async with over_socket(local_slack, app_on(local_slack), watch_s=0.2) as connection:
        await until(lambda: "switched off" in connection.health_error())
        warnings.clear()
        await until(lambda: connection.health_error() is None)

        warnings.append(OFF)
        await asyncio.to_thread(local_slack.run, local_slack.socket_mode.close())
        await until(lambda: "switched off" in (connection.health_error() or ""))
