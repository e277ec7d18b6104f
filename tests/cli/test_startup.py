"""What a process loads: a shell command little, and `serve` everything, since an upgrade replaces the files."""

import gc
import re
import subprocess
import sys
from base64 import b64encode
from importlib import import_module

import pytest

from bot import actions
from bot.app.factories import base, configuration, database
from bot.app.factories.configuration import list_action_names
from bot.app.factories.people import shell_account
from bot.app.loading import import_without, loading_code
from bot.cli.init.template import render
from bot.commands.replies.help import with_help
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
    database.upgrade(configuration.load_config(shell.config))
    argv = [sys.executable, "-c", SCRIPT, "do", "--config", shell.config, "nodes"]
    result = subprocess.run(argv, env=shell.env, capture_output=True, text=True, check=False)
    assert result.returncode == 3, result.stderr  # the node is unreachable
    *_, collector, after_do, after_server = map(str.split, result.stdout.splitlines())
    assert collector == ["True", "True"]
    assert ONLY_SERVER.intersection(after_do) == set()
    assert ONLY_SERVER.difference(after_server) == set()
    assert NEITHER.intersection(after_server) == set()


def load_modules(shell, *words):
    """Run a command in a new interpreter, and return the names of the modules that it imported."""
    script = "import sys\nfrom bot.cli import main\ntry: main()\nfinally: print('\\n', *sys.modules)"
    argv = [sys.executable, "-c", script, *words]
    result = subprocess.run(argv, env=shell.env, cwd=shell.folder, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    return result.stdout.splitlines()[-1].split()


def matching(modules, pattern):
    return [name for name in modules if re.match(pattern, name)]


@pytest.mark.integration
@pytest.mark.parametrize("line", ["--version", "--help", "help"])
def test_version_and_help_import_no_command(line, tmp_path):
    modules = load_modules(Shell(tmp_path), line)
    assert matching(modules, r"(cryptography|paramiko|pydantic|sqlalchemy)$") == []
    assert matching(modules, r"bot\.(?!core|app$|app\.(loading|logs)$|cli$|cli\.(commands|root_group)$)") == []


@pytest.fixture
def initialized(tmp_path):
    """A shell with the config that `init` writes, whose policy names actions, and with an event to sign."""
    people = f'[people.alice]\nlogins = ["{shell_account().user}"]'
    shell = Shell(tmp_path).configure(render("pve-prod", '{ name = "pve01", host = "127.0.0.1", port = 9 }'), people)
    (tmp_path / "audit.key").touch(0o600)
    (tmp_path / "audit.key").write_bytes(b64encode(bytes(range(32))))
    config = configuration.load_config(shell.config)
    database.upgrade(config)
    with database.LedgerSession.open(config) as session:
        session.record_read(shell_account(), "list")
    return shell


@pytest.mark.integration
@pytest.mark.parametrize(
    "lines",
    [
        ["db upgrade", "db check", "db backup --to copy.db", "db restore copy.db"],
        ["audit list action:reboot", "audit show 1", "audit hold 1 --reason review"],
        ["audit checkpoint", "audit verify", "audit export --to events.jsonl"],
    ],
    ids=lambda lines: lines[0],
)
def test_audit_and_db_import_neither_actions_nor_ssh(lines, initialized):
    for line in lines:
        modules = load_modules(initialized, *line.split(), "--config", str(initialized.config))
        # A new built-in action belongs in the table of bot/commands/policy.py.
        assert matching(modules, r"bot\.actions\.") == [], line
        assert matching(modules, r"paramiko$|slack_sdk$|bot\.(commands\.processor|services\.monitoring)$") == [], line
        assert len(matching(modules, r"bot\.cluster\.")) <= 20, line  # for the layout of reports and notices


def test_listed_action_names_are_those_of_the_actions():
    assert list_action_names() == with_help(base.all_actions()).keys()


def test_a_teams_own_action_is_listed_by_its_name(tmp_path, monkeypatch):
    (tmp_path / "team_module.py").write_text("import types\nACTION = types.SimpleNamespace(name='statd')")
    built_in = list_action_names()
    monkeypatch.setattr(actions, "__path__", [*actions.__path__, str(tmp_path)])
    try:
        assert list_action_names() - built_in == {"statd"}
    finally:
        del sys.modules["bot.actions.team_module"], actions.team_module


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
    script = """import sys, typer, bot.cli
typer.main.get_command(bot.cli.app).commands["serve"]
import paramiko
assert "invoke" not in sys.modules
print(paramiko.SSHConfig.from_text(sys.argv[1]).lookup("pve01")["port"])"""
    argv = [sys.executable, "-c", script, "Match exec true\n  Port 2222"]
    assert subprocess.check_output(argv, stdin=subprocess.DEVNULL, text=True) == "2222\n"


def test_a_failed_import_leaves_the_collector_as_it_was():
    frozen = gc.get_freeze_count()
    with pytest.raises(ImportError), loading_code():
        raise ImportError
    assert gc.isenabled()
    assert gc.get_freeze_count() <= frozen
