"""What a process loads: a shell command little, and `serve` everything, since an upgrade replaces the files."""

import gc
import subprocess
import sys
from base64 import b64encode
from importlib import import_module

import pytest

from bot.app._loading import import_without, loading_code
from bot.app.factories import base
from bot.cli.do import shell_account
from tests.cli.shell import NODES, SLACK, Shell

SCRIPT = """
import gc, sys
from bot.cli import main
try:
    main()
finally:
    print(gc.isenabled(), gc.get_freeze_count() > len(gc.get_objects()))
    print(*sys.modules)
    import bot.app.server
    print(*sys.modules)
"""
ONLY_SERVER = {
    "aiohttp",
    "requests",
    "slack_bolt",
    "slack_sdk",
    "uvicorn",
    "bot.connectors.http",
    "bot.slack.api.client",
    "bot.slack.api.directory",
    "bot.slack.api.shared_channels",
    "bot.slack.outbound.delivery",
    "bot.slack.outbound.uploads",
}
NEITHER = {"alembic", "invoke", "matplotlib", "proxmoxer", "psycopg", "rich.traceback", "tomlkit", "bot.demo"}


@pytest.mark.integration
def test_do_skips_the_libraries_that_the_server_loads_at_start(tmp_path):
    audit = '[audit]\nkey = "env:AUDIT_KEY"\nfile = "checkpoints.jsonl"\nsign_promptly = true'
    people = f'[people.alice]\nlogins = ["{shell_account().user}"]'
    shell = Shell(tmp_path, {"AUDIT_KEY": b64encode(bytes(range(32))).decode()}).configure(SLACK, NODES, audit, people)
    base.upgrade(base.load_config(shell.config))
    argv = [sys.executable, "-c", SCRIPT, "do", "--config", shell.config, "nodes"]
    result = subprocess.run(argv, env=shell.env, capture_output=True, text=True, check=False)
    assert result.returncode == 3, result.stderr  # the node is unreachable
    *_, collector, after_do, after_server = map(str.split, result.stdout.splitlines())
    assert collector == ["True", "True"]
    assert ONLY_SERVER.intersection(after_do) == set()
    assert ONLY_SERVER.difference(after_server) == set()
    assert NEITHER.intersection(after_server) == set()


def test_skipped_dependency_stays_importable(tmp_path, monkeypatch):
    (tmp_path / "an_extra.py").write_text("VALUE = 1")
    (tmp_path / "a_library.py").write_text("try: import an_extra\nexcept ImportError: an_extra = None")
    monkeypatch.syspath_prepend(tmp_path)
    import_without("a_library", "an_extra")
    assert sys.modules.pop("a_library").an_extra is None
    extra = import_module("an_extra")
    import_without("a_library", "an_extra")
    assert sys.modules.pop("a_library").an_extra is sys.modules.pop("an_extra") is extra


@pytest.mark.integration
def test_plugins_can_use_match_exec_in_paramiko():
    script = "import sys, bot.cli, paramiko; print(paramiko.SSHConfig.from_text(sys.argv[1]).lookup('pve01')['port'])"
    argv = [sys.executable, "-c", script, "Match exec true\n  Port 2222"]
    assert subprocess.check_output(argv, stdin=subprocess.DEVNULL, text=True) == "2222\n"


def test_a_failed_import_leaves_the_collector_as_it_was():
    frozen = gc.get_freeze_count()
    with pytest.raises(ImportError), loading_code():
        raise ImportError
    assert gc.isenabled()
    assert gc.get_freeze_count() <= frozen
