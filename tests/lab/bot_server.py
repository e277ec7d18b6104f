"""Run the whole bot against a lab and a local Slack."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from bot.app import server
from bot.config.loader import load
from bot.demo.slack.server import LocalSlack
from tests.demo.demo_process import Site
from tests.lab.conftest import config_file
from tests.lab.lab import Lab
from tests.lab.network import connector

READY_S = 20


@asynccontextmanager
async def serve_bot(lab: Lab, folder: Path, *, transport: str = "socket", tables: str = "") -> AsyncIterator[Site]:
    """Serve the bot with `tables` added to its configuration. It runs on this loop; use the site from threads."""
    with LocalSlack() as slack:
        path = _config(lab, folder, slack, transport)
        path.write_text(f"{path.read_text()}[http]\nport = 0\n{tables}")
        (folder / "demo.json").write_text(json.dumps({"url": slack.url, "token": slack.sim_token}))
        port: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        bot = asyncio.create_task(server.serve(load(path), port.set_result, connector(lab)))
        try:
            async with asyncio.timeout(READY_S):
                http = await port
            if transport == "http":
                await asyncio.to_thread(slack.connect_http, f"http://127.0.0.1:{http}/slack/events")
            yield Site(folder)
        finally:
            bot.cancel()
            await asyncio.gather(bot, return_exceptions=True)


def _config(lab: Lab, folder: Path, slack: LocalSlack, transport: str) -> Path:
    path = config_file(lab, folder)
    for name in ("bot_token", "app_token", "signing_secret"):
        (folder / name).write_text(getattr(slack, name))
    text = path.read_text().replace("[slack]\n", f'[slack]\ntransport = "{transport}"\nbase_url = "{slack.url}/api/"\n')
    path.write_text(text)
    return path
