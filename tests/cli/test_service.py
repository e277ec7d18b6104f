"""`service install` and `uninstall` below a temporary root, with a stand-in for systemd."""

import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing, nullcontext
from pathlib import Path
from unittest.mock import Mock

import psycopg
import pytest
from alembic import command

from bot import store
from bot.app.factories.database import require_head, upgrade
from bot.cli.options import CONFIG_VARIABLE, locate_config
from bot.cli.service import installer, layout, move, unit
from bot.cli.service.system import System
from bot.config.loader import database_url, load, resolve_secret, slack_proxy
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.store.admin.revisions import _config
from bot.store.db.engine import sqlite_path, write_tx
from bot.store.ledger.chain import append_event
from tests.store.conftest import empty_url, postgres_server  # noqa: F401 - fixtures

pytestmark = pytest.mark.integration

CONFIG = """# My notes
[slack]
bot_token = "file:bot_token"
app_token = "file:app_token"
[http]
port = 0
[database]
url = "sqlite:///pve-cluster-bot.db"  # the audit log
[audit]
key = "file:audit.key"
file = "checkpoints.jsonl"
[clusters.pve-prod]
nodes = [{ name = "pve01", host = "127.0.0.1" }]
"""
FILES = {
    "bot_token": "xoxb-1",
    "app_token": "xapp-1",
    "audit.key": "A" * 43 + "=",
    "id_ed25519": "private",
    "id_ed25519.pub": "public",
    "known_hosts": "hosts",
    "checkpoints.jsonl": "\n",
}


class FakeSystem(System):
    def __init__(self):
        self.calls, self.properties = [], {"ActiveState": "inactive"}

    def is_root(self):
        return True

    def run(self, *argv):
        self.calls.append(argv[1])
        if state := {"start": "active", "stop": "inactive", "disable": "inactive"}.get(argv[1]):
            self.properties["ActiveState"] = state
        return ""

    def show(self, name):
        return self.properties.get(name, "")

    def ids(self):
        return os.getuid(), os.getgid()

    def as_service(self):
        return nullcontext()


class Killed(BaseException):
    pass


@pytest.fixture
def system():
    return FakeSystem()


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    folder = tmp_path_factory.mktemp("setup")
    for name, text in {**FILES, "config.toml": CONFIG}.items():
        (folder / name).write_text(text)
    upgrade(load(folder / "config.toml"))
    return folder


@pytest.fixture
def home(tmp_path, template, monkeypatch):
    """The working directory, with a setup like that of `init`."""
    for name in ("etc", "var/lib", "run/systemd/system", "opt"):
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "opt/pve-cluster-bot").touch()
    monkeypatch.setattr(layout, "ROOT", tmp_path)
    monkeypatch.setattr(sys, "argv", [str(tmp_path / "opt/pve-cluster-bot")])
    monkeypatch.setattr(unit, "_probe", lambda _http: (True, []))
    monkeypatch.setattr(unit, "SETTLE_S", 0)
    monkeypatch.setenv("https_proxy", "")
    monkeypatch.delenv(CONFIG_VARIABLE, raising=False)
    monkeypatch.chdir(shutil.copytree(template, tmp_path / "home/alice"))
    return Path.cwd()


def edit(path, old, new):
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


def hashes(database):
    with closing(sqlite3.connect(f"file:{database}?mode=rw", uri=True)) as connection:
        return connection.execute("SELECT hash FROM audit_event ORDER BY seq").fetchall()


def live_database():
    return sqlite_path(database_url(load(locate_config())))


def names(folder):
    return {path.name for path in folder.iterdir()}


def install_by_hand(home):
    """Follow the instructions of the released unit."""
    layout.state_dir().mkdir()
    (home / "pve-cluster-bot.db").rename(layout.state_dir() / "bot.db")
    edit(home / "config.toml", "///pve-cluster-bot.db", f"///{layout.state_dir()}/bot.db")
    edit(home / "config.toml", 'file = "checkpoints.jsonl"\n', "")
    shutil.copytree(home, layout.config_dir())
    (home / "config.toml").unlink()


def test_install_moves_a_bmc_password(home, system):
    values = 'host = "bmc1"\nprotocol = "ipmi"\nuser = "bot"\npassword = "file:pve01.bmc"\nidentity = "serial:5Q4Q7Y1"'
    (home / "config.toml").write_text(f"{CONFIG}[clusters.pve-prod.bmc.pve01]\n{values}\n")
    (home / "pve01.bmc").write_text("sesame\n")
    installer.install(None, system)
    reference = load(layout.config_file()).clusters["pve-prod"].bmc["pve01"].password
    assert (resolve_secret(reference, layout.config_dir()), names(home)) == ("sesame", {"config.toml"})


def test_install_moves_the_setup(home, system):
    before = hashes(live_database())
    installer.install(None, system)
    assert names(home) == {"config.toml"}
    assert locate_config() == locate_config(home / "config.toml") == layout.config_file()
    assert live_database() == layout.state_dir() / "pve-cluster-bot.db"
    assert hashes(live_database()) == before
    assert load(layout.config_file()).audit.file.read_text() == "\n"
    assert layout.config_file().read_text().count("#") == CONFIG.count("#")
    assert names(layout.config_dir()) == {*FILES, "config.toml", "config.example.toml"} - {"checkpoints.jsonl"}
    assert (layout.config_dir() / "id_ed25519").stat().st_mode & 0o777 == 0o640
    assert layout.program_link().resolve() == layout.program()
    assert system.calls[-3:] == ["enable", "reset-failed", "start"]
    os.chdir(layout.ROOT)
    assert locate_config() == layout.config_file()


def test_committed_content_of_the_wal_is_kept(home, system):
    crash = (
        "import os, sqlite3; c = sqlite3.connect('pve-cluster-bot.db'); c.execute('PRAGMA user_version=7'); os._exit(0)"
    )
    subprocess.run([sys.executable, "-c", crash], check=True)
    assert (home / "pve-cluster-bot.db-wal").stat().st_size
    installer.install(None, system)
    with closing(sqlite3.connect(live_database())) as connection:
        assert connection.execute("PRAGMA user_version").fetchone() == (7,)
    assert names(home) == {"config.toml"}


@pytest.mark.parametrize("is_in_place", [False, True])
def test_a_kill_before_any_file_operation_leaves_one_audit_log(home, template, system, monkeypatch, is_in_place):
    expected, remaining, finished = hashes(live_database()), 0, False
    folder = layout.config_dir() if is_in_place else home

    def dying(operation):
        def call(*args, **options):
            nonlocal remaining
            remaining -= 1
            if remaining < 0:  # from then on, cleanup fails too
                raise Killed
            return operation(*args, **options)

        return call

    os.chdir(layout.ROOT)
    monkeypatch.setattr(os, "fsync", lambda _file: None)
    monkeypatch.setattr(installer, "_migrate", lambda *_args, **_options: None)
    for step in range(200):
        for path in (home, layout.config_dir(), layout.state_dir()):
            shutil.rmtree(path, ignore_errors=True)
        shutil.copytree(template, folder)
        remaining, config = step, folder / "config.toml"
        with monkeypatch.context() as patched:
            for name in ("replace", "unlink"):
                patched.setattr(os, name, dying(getattr(os, name)))
            try:
                installer.install(config, system)
                finished = True
            except Killed:
                pass
        usable = {
            sqlite_path(database_url(load(one.resolve()))) for one in (config, layout.config_file()) if one.exists()
        }
        assert [hashes(database) for database in usable] in ([], [expected]), step
        if not usable:
            with pytest.raises(UserError, match="interrupted"):
                locate_config(config)
        installer.install(config, system)
        assert hashes(live_database()) == expected
        assert [*layout.ROOT.rglob("*.db*")] == [live_database()], step
        assert (layout.config_dir() / "audit.key").read_text() == FILES["audit.key"]
        if finished:
            break
    assert finished
    assert step > 10


def test_a_new_database_in_the_old_place_does_not_replace_the_moved_one(home, system, monkeypatch):
    old = load(home / "config.toml")
    expected = hashes(live_database())
    with monkeypatch.context() as patched:
        patched.setattr(move, "tell", Mock(side_effect=Killed))  # just after the original is deleted
        with pytest.raises(Killed):
            installer.install(None, system)
    upgrade(old)
    with pytest.raises(UserError, match="another audit log"):
        installer.install(None, system)
    (home / "pve-cluster-bot.db").rename(home / "aside")
    installer.install(None, system)
    assert hashes(live_database()) == expected


@pytest.mark.parametrize("holder", ["serve", "command"])
def test_a_database_in_use_stays(home, system, monkeypatch, holder):
    monkeypatch.setattr(move, "BUSY_TIMEOUT_S", 0)
    database = live_database()
    with closing(sqlite3.connect(database)) as connection:
        lock = store.ProcessLock(home / "pve-cluster-bot.db.lock", database, "").held()
        if holder == "command":
            lock = nullcontext(connection.execute("SELECT * FROM audit_head").fetchall())
        with lock, pytest.raises(UserError, match="is in use"):
            installer.install(None, system)
    assert live_database() == database
    assert not layout.is_in_use()
    assert not names(layout.state_dir())
    installer.install(None, system)


@pytest.mark.parametrize("name", ["pve-cluster-bot.db", "bot.db", "checkpoints.jsonl"])
def test_another_audit_log_at_the_target_is_never_replaced(home, system, name):
    layout.state_dir().mkdir()
    (layout.state_dir() / name).write_text("other")
    with pytest.raises(UserError, match=f"{name}.* Nothing was moved"):
        installer.install(None, system)
    assert (layout.state_dir() / name).read_text() == "other"
    assert live_database().parent == home


def test_a_service_installed_by_hand_is_backed_up_once_and_restarted(home, system):
    install_by_hand(home)
    unit.unit_file().parent.mkdir(parents=True)
    unit.unit_file().write_text("[Service]\nNice=5\n")
    text, system.properties["ActiveState"] = layout.config_file().read_text(), "active"
    installer.install(None, system)
    installer.install(None, system)
    assert layout.config_file().read_text() == text
    (backup,) = (layout.state_dir() / "backups").iterdir()
    assert hashes(backup) == hashes(layout.state_dir() / "bot.db")
    assert system.calls.count("stop") == system.calls.count("start") == 2
    assert "Nice=5" in (layout.config_dir() / "pve-cluster-bot.service.old").read_text()


def test_a_second_config_is_refused_with_advice_that_works(home, system):
    install_by_hand(home)
    (home / "config.toml").write_text(CONFIG)
    with pytest.raises(UserError, match=f"service install --config {layout.config_file()}"):
        installer.install(None, system)
    installer.install(layout.config_file(), system)
    installer.uninstall(system)
    for folder in (layout.config_dir(), layout.state_dir()):
        folder.rename(f"{folder}.old")
    installer.install(None, system)


def test_a_failed_backup_stops_the_upgrade_and_restarts_the_bot(home, system):
    install_by_hand(home)
    with closing(sqlite3.connect(live_database())) as connection:
        connection.executescript("CREATE TRIGGER other AFTER INSERT ON audit_event BEGIN SELECT 1; END")
    system.properties["ActiveState"] = "active"
    with pytest.raises(UserError, match="backup before the upgrade failed"):
        installer.install(None, system)
    assert system.properties["ActiveState"] == "active"


def test_environment_secrets_become_files(home, system, monkeypatch):
    edit(home / "config.toml", "file:bot_token", "env:BOT_TOKEN")
    edit(home / "config.toml", "file:app_token", "env:APP_TOKEN")
    system.properties["Environment"] = "APP_TOKEN=xapp-1"
    with pytest.raises(UserError, match="sudo --preserve-env=BOT_TOKEN "):
        installer.install(None, system)
    monkeypatch.setenv("BOT_TOKEN", "xoxb-2")
    installer.install(None, system)
    config = load(layout.config_file())
    assert (config.slack.bot_token, config.slack.app_token) == ("file:bot_token", "env:APP_TOKEN")
    assert resolve_secret(config.slack.bot_token, config.folder).reveal() == "xoxb-2"


def test_environment_files_of_the_service_are_read(system, tmp_path):
    (tmp_path / "a b").write_text('# A=0\nA = "it\'s"\nB=x=y\n')
    system.properties["EnvironmentFiles"] = f"{tmp_path}/a b (ignore_errors=no)\n{tmp_path}/gone (ignore_errors=yes)"
    assert system.environment() == {"A": "it's", "B": "x=y"}


def test_files_in_other_directories_stay(home, system):
    for name in ("home/alice/.ssh/id_ed25519", "etc/known_hosts", "opt/checkpoints.jsonl"):
        (layout.ROOT / name).parent.mkdir(exist_ok=True)
        (layout.ROOT / name).write_text("\n")
    (home / "checkpoints.jsonl").unlink()
    (home / "checkpoints.jsonl").symlink_to(layout.ROOT / "opt/checkpoints.jsonl")
    own = '[ssh]\nknown_hosts = "../../etc/known_hosts"\n[clusters.pve-prod.ssh]\nkey = ".ssh/id_ed25519"\n'
    (home / "config.toml").write_text(CONFIG + own)
    installer.install(None, system)
    config = load(layout.config_file())
    assert config.ssh.key.read_text() == "private"
    assert config.clusters["pve-prod"].ssh.key.read_text() == (home / ".ssh/id_ed25519").read_text() == "\n"
    assert config.ssh.known_hosts == layout.ROOT / "etc/known_hosts"
    assert config.audit.file == layout.ROOT / "opt/checkpoints.jsonl"
    assert f'ReadWritePaths="-{layout.ROOT}/opt"' in next(layout.ROOT.rglob("10-install.conf")).read_text()


def create_old_schema(url):
    engine = store.open_engine(url)
    with write_tx(engine) as connection:
        command.upgrade(_config(connection), "0010")
        append_event(connection, Event(EventType.LEDGER_STARTED, "bot", detail={"deployment": "old"}), 1)
    engine.dispose()


def test_an_older_database_is_backed_up_and_migrated(home, system):
    url = database_url(load(home / "config.toml"))
    live_database().unlink()
    create_old_schema(url)
    installer.install(None, system)
    (backup,) = (layout.state_dir() / "backups").iterdir()
    assert hashes(live_database())[:-1] == hashes(backup)
    assert store.inspect_schema(f"sqlite:///{backup}") == store.OutdatedSchema("0010")
    require_head(load(layout.config_file()))


@pytest.mark.postgres
@pytest.mark.parametrize("empty_url", ["postgres"], indirect=True)
def test_postgresql_is_migrated_only_with_no_backup(home, system, empty_url):  # noqa: F811
    (home / "database_url").write_text(empty_url)
    edit(home / "config.toml", "sqlite:///pve-cluster-bot.db", "file:database_url")
    create_old_schema(empty_url)
    with pytest.raises(UserError, match="pg_dump"):
        installer.install(None, system)
    assert not layout.is_in_use()
    installer.install(None, system, backup=False)
    require_head(load(layout.config_file()))
    installer.install(None, system)


@pytest.mark.postgres
@pytest.mark.parametrize("empty_url", ["postgres"], indirect=True)
def test_another_replica_prevents_the_migration_before_the_service_stops(home, system, empty_url, capsys):  # noqa: F811
    (home / "database_url").write_text(empty_url)
    edit(home / "config.toml", "sqlite:///pve-cluster-bot.db", "file:database_url")
    create_old_schema(empty_url)
    system.properties["ActiveState"] = "active"
    with psycopg.connect(empty_url, autocommit=True) as database:
        database.execute("INSERT INTO procrastinate_workers (last_heartbeat) VALUES (now()), (now())")
        with pytest.raises(store.DatabaseInUseError, match="1 replica is using"):
            installer.install(None, system, backup=False)
        assert "stop" not in system.calls

        database.execute("DELETE FROM procrastinate_workers WHERE id = 2")
        run = system.run

        def stop_own_replica(*argv):
            if argv[1] == "stop":
                database.execute("DELETE FROM procrastinate_workers")
            return run(*argv)

        system.run = stop_own_replica
        installer.install(None, system, backup=False)
    assert "Applied revisions 0011, 0012" in "".join(capsys.readouterr())


@pytest.mark.parametrize(
    ("prepare", "message"),
    [
        (lambda root: (root / "etc/pve/local").mkdir(parents=True), "Proxmox VE node"),
        (lambda root: (root / "run/systemd/system").rmdir(), "does not run systemd"),
        (lambda root: sys.argv.insert(0, f"{root}/home/alice/.venv/bin/pve-cluster-bot"), "pipx install"),
        (lambda root: (root / "home/alice/config.toml").unlink(), "init HOST"),
        (lambda root: (root / "home/alice/bot_token").unlink(), "run init again"),
    ],
)
def test_a_refusal_moves_nothing(home, system, prepare, message):
    prepare(layout.ROOT)
    before = names(home)
    with pytest.raises(UserError, match=message):
        installer.install(None, system)
    assert names(home) == before
    assert not layout.is_in_use()


@pytest.mark.parametrize("is_installed", [False, True])
def test_advice_for_a_python_in_a_home_replaces_that_python(home, system, monkeypatch, is_installed):
    monkeypatch.setattr(sys, "executable", f"{home}/.pyenv/versions/3.15.1/bin/python")
    if is_installed:
        (layout.ROOT / "opt/pipx/venvs/pve-cluster-bot").mkdir(parents=True)
    with pytest.raises(UserError) as refused:
        installer.install(None, system)
    advice = [line.strip() for line in refused.value.text.render("en").splitlines()[1:-1]]
    uninstall = [installer.UNINSTALL_PACKAGE] if is_installed else []
    assert advice == [installer.INSTALL_PYTHON, *uninstall, installer.INSTALL_PACKAGE]


def test_without_root_the_command_names_a_program_that_sudo_finds(home, system):
    system.is_root = lambda: False
    with pytest.raises(UserError, match=f"sudo {layout.ROOT}/opt/pve-cluster-bot service install"):
        installer.install(None, system)


@pytest.mark.parametrize(
    ("started_by_sudo", "path", "is_short"),
    [
        ("usr/local/bin/pve-cluster-bot check", "usr/local/bin", True),
        ("usr/local/bin/pve-cluster-bot check", "usr/bin", False),
        ("bin/bash", "usr/local/bin", False),
        (None, "usr/local/bin", False),
    ],
)
def test_hints_omit_the_directory_only_if_sudo_searches_it(home, monkeypatch, started_by_sudo, path, is_short):
    link = layout.program_link()
    link.parent.mkdir(parents=True)
    link.symlink_to(layout.program())
    link.chmod(0o755)
    monkeypatch.setenv("PATH", str(layout.ROOT / path))
    monkeypatch.delenv("SUDO_COMMAND", raising=False)
    if started_by_sudo:
        monkeypatch.setenv("SUDO_COMMAND", str(layout.ROOT / started_by_sudo))
    assert layout.sudo_command() == f"sudo {link.name if is_short else link}"


@pytest.mark.parametrize(("problem", "timeout_s"), [("slack: invalid_auth", 600), ("database: locked", 0)])
def test_a_bot_that_is_not_ready_gives_its_reason(home, system, monkeypatch, problem, timeout_s):
    monkeypatch.setattr(unit, "_probe", Mock(side_effect=[(True, []), (False, [problem])]))
    monkeypatch.setattr(unit, "SETTLE_S", 600)
    monkeypatch.setattr(unit, "READY_TIMEOUT_S", timeout_s)
    with pytest.raises(UserError, match=problem):
        installer.install(None, system)


def test_uninstall_keeps_the_data_and_can_be_repeated(home, system, capsys):
    installer.install(None, system)
    before = hashes(live_database())
    capsys.readouterr()
    installer.uninstall(system)
    assert str(layout.state_dir()) in capsys.readouterr().err
    installer.uninstall(system)
    assert not unit.unit_file().exists()
    assert system.calls.count("disable") == 1
    assert hashes(live_database()) == before


@pytest.mark.usefixtures("home")
@pytest.mark.parametrize("url", ["http://proxy:3128", "http://bot:s3cret@proxy:3128"])
def test_a_new_service_gets_the_proxy_of_the_shell(system, monkeypatch, url):
    monkeypatch.setenv("https_proxy", url)
    installer.install(None, system)
    assert slack_proxy(load(layout.config_file())).reveal() == url
    assert "s3cret" not in layout.config_file().read_text()


@pytest.mark.usefixtures("home")
def test_an_upgrade_keeps_the_route_to_slack(system, monkeypatch):
    installer.install(None, system)
    monkeypatch.setenv("https_proxy", "http://proxy:3128")
    installer.install(None, system)
    assert slack_proxy(load(layout.config_file())) is None


@pytest.mark.usefixtures("home")
def test_uninstall_clears_a_failed_unit(system):
    installer.install(None, system)
    installer.uninstall(system)
    assert system.calls[-3:] == ["disable", "reset-failed", "daemon-reload"]
