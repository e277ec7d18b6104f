"""Every path to Slack through tinyproxy, with TLS and a password. This Slack accepts no direct connection."""

import asyncio
import shutil
import socket
import ssl
import subprocess
import sys
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from bot.config.loader import load
from tests.cli.server import READY, READY_S, Environment, local_environment
from tests.cli.shell import Shell
from tests.connectors.ssh.sshd import until

pytestmark = [pytest.mark.integration, pytest.mark.skipif(not shutil.which("tinyproxy"), reason="needs tinyproxy")]

SLACK_HOST = "127.0.0.2"  # the bot never uses a proxy for 127.0.0.1
PROXY_SOURCE = "127.0.0.3"


@dataclass
class Site:
    environment: Environment
    folder: Path
    port: int

    def proxy_url(self, password="s3cret%2Dword"):
        return f"http://bot:{password}@127.0.0.1:{self.port}"

    def shell(self, proxy_url=None):
        variables = {"SSL_CERT_FILE": str(self.folder / "slack.pem"), "no_proxy": "", "https_proxy": ""}
        # aiohttp loads its certificates on import, so a preloaded interpreter will not do.
        shell = Shell(self.folder, {**self.environment.secrets, **variables}, inside=("env",))
        setting = ""
        if proxy_url:
            (self.folder / "proxy").write_text(proxy_url)
            setting = 'proxy = "file:proxy"\n'
        shell.configure(self.environment.slack_table() + setting, self.environment.tables)
        Shell(self.folder).run("db upgrade")
        return shell


@contextmanager
def running(argv, log, **options):
    with log.open("w") as output, subprocess.Popen(argv, stdout=output, stderr=output, **options) as process:
        try:
            yield
        finally:
            process.kill()


async def forward(reader, writer):
    with closing(writer), suppress(OSError):
        while data := await reader.read(65536):
            writer.write(data)


def put_behind_tls(slack, folder):
    request = f"req -x509 -newkey ed25519 -nodes -subj /CN=slack -addext subjectAltName=IP:{SLACK_HOST}"
    subprocess.run(["openssl", *request.split(), "-keyout", "slack.key", "-out", "slack.pem"], cwd=folder, check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "slack.pem", folder / "slack.key")
    port = urlsplit(slack.url).port

    async def accept(reader, writer):
        if writer.get_extra_info("peername")[0] != PROXY_SOURCE:
            writer.close()
            return
        slack_reader, slack_writer = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(forward(reader, slack_writer), forward(slack_reader, writer))

    server = slack.run(asyncio.start_server(accept, SLACK_HOST, port, ssl=context))
    slack.url = slack.web_api.base_url = slack.response_urls.base_url = f"https://{SLACK_HOST}:{port}"
    return server


@pytest.fixture
def site(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    config = tmp_path / "tinyproxy.conf"
    config.write_text(f"Listen 127.0.0.1\nPort {port}\nBind {PROXY_SOURCE}\nBasicAuth bot s3cret-word\nTimeout 60\n")
    log = tmp_path / "tinyproxy.log"
    with local_environment(tmp_path) as environment, running(["tinyproxy", "-d", "-c", config], log):
        until(lambda: "Accepting connections" in log.read_text(), READY_S)
        server = put_behind_tls(environment.slack, tmp_path)
        yield Site(environment, tmp_path, port)
        environment.slack.on_loop(server.close)


def test_the_proxy_that_init_saves_carries_commands_replies_and_files(site):
    shell = site.shell()
    shell.environment["https_proxy"] = site.proxy_url()
    result = shell.run("init", "--yes")
    assert load(shell.config).slack.proxy == "file:slack_proxy", result
    assert (site.folder / "slack_proxy").stat().st_mode & 0o077 == 0

    shell.environment["https_proxy"] = ""
    slack = site.environment.slack
    log = site.folder / "serve.log"
    with running([sys.executable, "-m", "bot", "serve", "--config", shell.config], log, env=shell.env):
        until(lambda: READY.search(log.read_text()) and slack.socket_mode.greeted, READY_S)
        site.environment.send_command("audit chart")
        until(lambda: any(url.uses for url in slack.response_urls.urls.values()), READY_S)
        until(lambda: any(file.content for file in [*slack.workspace.files.values()]), READY_S)
    assert "s3cret" not in result.stdout + result.stderr + log.read_text() + shell.config.read_text()


def test_a_wrong_password_is_blamed_on_the_proxy_and_not_shown(site):
    result = site.shell(site.proxy_url("s3cret-typo")).run("check", "--slack")
    assert result.code == 1
    assert f"through the proxy 127.0.0.1:{site.port}" in result.stdout
    assert "s3cret" not in result.stdout + result.stderr


def test_the_workspace_test_uses_the_proxy(site):
    result = site.shell(site.proxy_url()).run("check", "--slack", "--samples")
    assert result.code == 0, result
    assert "Uploaded a file" in result.stdout
