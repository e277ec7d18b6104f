"""Run the whole bot against a lab and a local Slack."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from multiprocessing import forkserver
from pathlib import Path

from bot.app import server
from bot.config.loader import load
from bot.demo.slack.server import LocalSlack
from tests.demo.demo_process import ENGLISH, Site
from tests.demo.request_cards import OPS, until
from tests.lab.conftest import config_file
from tests.lab.lab import Lab
from tests.lab.network import connector, inside

READY_S = 20


@asynccontextmanager
async def serve_bot(lab: Lab, folder: Path, *, transport: str = "socket", tables: str = "") -> AsyncIterator[Site]:
    """Serve the bot with `tables` added to its configuration. It runs on this loop; use the site from threads."""
    with LocalSlack() as slack:
        path = _config(lab, folder, slack, transport, tables)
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


class BotProcess:
    """`pve-cluster-bot serve` in its own process, which logs to serve.log in the site's folder."""

    def __init__(self, site: Site) -> None:
        self.site = site

    def start(self) -> None:
        """Start the bot and wait until it acknowledges a command."""
        log = self.site.folder / "serve.log"
        argv = [sys.executable, "-m", "bot", "serve", "--config", str(self.site.folder / "config.toml")]
        with log.open("a") as output:
            self._process = subprocess.Popen(argv, env=ENGLISH, stdout=output, stderr=output)
        command = {"user": "U0ALICE", "channel": OPS, "text": "help"}
        until(lambda: self.site.sim("slash", **command)["ack"]["ok"] or None, log.read_text)

    def kill(self) -> None:
        self._process.kill()
        self._process.wait()


@contextmanager
def serve_process(lab: Lab, folder: Path, tables: str = "") -> Iterator[BotProcess]:
    """Run the bot, the local Slack and the calling thread in the lab's network."""
    forkserver.ensure_running()  # `Site.shell` would start it in this network, and later tests share it
    with inside(lab), LocalSlack() as slack:
        _config(lab, folder, slack, "socket", tables)
        bot = BotProcess(Site(folder))
        try:
            bot.start()
            yield bot
        finally:
            bot.kill()


def _config(lab: Lab, folder: Path, slack: LocalSlack, transport: str, tables: str) -> Path:
    path = config_file(lab, folder)
    for name in ("bot_token", "app_token", "signing_secret"):
        (folder / name).write_text(getattr(slack, name))
    text = path.read_text().replace("[slack]\n", f'[slack]\ntransport = "{transport}"\nbase_url = "{slack.url}/api/"\n')
    path.write_text(f"{text}[http]\nport = 0\n{tables}")
    (folder / "demo.json").write_text(json.dumps({"url": slack.url, "token": slack.sim_token}))
    return path
