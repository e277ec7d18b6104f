"""The steps of `service install` and `service uninstall`."""

import fcntl
import hashlib
import os
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from importlib.metadata import distribution
from pathlib import Path

from bot import store
from bot.app.factories import configuration, signing
from bot.cli import db
from bot.cli.init.config_file import FILLED
from bot.cli.init.prompts import tell, warn
from bot.cli.options import CONFIG_VARIABLE
from bot.cli.service import layout, move, unit
from bot.cli.service.layout import NAME
from bot.cli.service.plan import file_of, make_plan, settings
from bot.cli.service.system import System, write
from bot.config.loader import Config, database_url
from bot.core.i18n import Text, UserError
from bot.core.units import SECOND_US
from bot.services.clock import now_us, system_time_us
from bot.store.admin.backup import copy_verified
from bot.store.admin.migrate import require_upgradable
from bot.store.db.engine import sqlite_path

_PIPX = "sudo env PIPX_HOME=/opt/pipx PIPX_BIN_DIR=/usr/local/bin pipx"
INSTALL_PYTHON = "sudo pipx run deploy/install_python.py"
# The path has double quotes, because Debian 13's pipx strips a single quote from the end of --pip-args.
INSTALL_PACKAGE = (
    f"{_PIPX} install --force --python /opt/python3.15/bin/python3.15 "
    r"""--pip-args="-c \"$PWD/constraints.txt\"" '.[bmc,postgres,pictures]'"""
)
UNINSTALL_PACKAGE = f"{_PIPX} uninstall {NAME}"


def install(named: Path | None, system: System, *, backup: bool = True) -> None:
    """Move a setup to the service, bring the database up to date, and start the bot."""
    _require_systemd(system, "install")
    if os.path.lexists(layout.ROOT / "etc/pve/local"):
        raise UserError(ON_A_NODE)
    _require_visible_program()
    if not layout.journal().exists():
        _find_source(named)  # before anything is created
    with _exclusive():
        _prepare(system)
        move.resume(system)
        source, environment = _find_source(named), system.environment()
        with _with_variables(environment):
            config = configuration.load_config(source)
            plan = make_plan(source, config, system, environment)
            url = database_url(config)  # a systemd credential is only readable while the service runs
            if not sqlite_path(url):
                _require_postgres_upgradable(url, system, backup=backup)
            with _stopped(system):
                unit.require_free_port(config.http)
                if not plan.is_empty:
                    move.move(plan, system)
                    config = configuration.load_config(layout.config_file())
                    if proxy := plan.settings.get(("slack", "proxy")):
                        tell(FILLED.format(key="slack.proxy", path=layout.config_file(), value=proxy))
                    url = database_url(config) if plan.database else url
                _fix_owners(config, system)
                unit.install(system, _prepare_checkpoints(config, system))
                _migrate(config, url, system, backup=backup, was_installed=plan.is_in_place)
        if config.ssh.agent and not config.ssh.agent_socket and "SSH_AUTH_SOCK" not in environment:
            warn(NO_AGENT)
        unit.start(system, config.http)
    tell(READY.format(config=layout.config_file(), state=layout.state_dir(), command=layout.sudo_command()))


def uninstall(system: System) -> None:
    """Stop the bot and remove the unit. The config, the data and their owner stay."""
    _require_systemd(system, "uninstall")
    tell(REMOVED if unit.remove(system) else NOT_INSTALLED)
    if layout.is_in_use():
        tell(KEPT.format(config=layout.config_dir(), state=layout.state_dir(), command=layout.sudo_command()))


def _require_systemd(system: System, subcommand: str) -> None:
    if not (layout.ROOT / "run/systemd/system").is_dir():
        raise UserError(NO_SYSTEMD)
    if not system.is_root():
        if subcommand == "install":
            _require_visible_program()
        raise UserError(NEEDS_ROOT.format(command=layout.sudo_command(), verb=subcommand))


def _program_files() -> tuple[Path, ...]:
    return layout.program(), Path(sys.executable), Path(__file__)


def _require_visible_program() -> None:
    if hidden := next(filter(layout.is_hidden, _program_files()), None):
        commands = [INSTALL_PYTHON, INSTALL_PACKAGE]
        if (layout.ROOT / "opt/pipx/venvs" / NAME).exists():  # pipx would keep that installation's Python
            commands.insert(1, UNINSTALL_PACKAGE)
        raise UserError(HIDDEN.format(path=hidden.resolve(), command="\n  ".join(commands)))


def _find_source(named: Path | None) -> Path:
    """Return the config to install: the user's, or else the service's own."""
    given = named or os.environ.get(CONFIG_VARIABLE)
    path, installed = Path(given or "config.toml").absolute(), layout.config_file()
    if layout.is_installed_config(path) or not (given or path.exists()):
        if not installed.exists():
            raise UserError(NO_CONFIG)
        return installed
    configuration.load_config(path)
    if installed.exists():
        folders = {"config": layout.config_dir(), "state": layout.state_dir()}
        raise UserError(TWO_CONFIGS.format(own=path, installed=installed, command=layout.sudo_command(), **folders))
    return path.parent.resolve() / path.name


@contextmanager
def _exclusive() -> Iterator[None]:
    with (layout.ROOT / f"run/{NAME}-install.lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise UserError(RUNNING) from None
        try:
            yield
        finally:
            with suppress(OSError):  # if empty; users who cannot look inside would take it for an installation
                layout.config_dir().rmdir()


def _prepare(system: System) -> None:
    """Create the service's user and directories."""
    unit.create_user(system)
    if closed := next((path for path in _program_files() if not system.may(path, os.R_OK)), None):
        raise UserError(UNREADABLE.format(path=closed))
    for folder in (layout.config_dir(), layout.state_dir()):
        folder.mkdir(mode=0o700, exist_ok=True)
    system.share(layout.config_dir())
    system.give(layout.state_dir())


@contextmanager
def _with_variables(variables: Mapping[str, str]) -> Iterator[None]:
    """Resolve `env:` references as the service does."""
    before = dict(os.environ)
    os.environ.update(variables)
    try:
        yield
    finally:
        os.environ.clear()
        os.environ.update(before)


def _is_running(system: System) -> bool:
    return system.show("ActiveState") not in {"inactive", "failed"}


@contextmanager
def _stopped(system: System) -> Iterator[None]:
    """Stop the service. If the block fails, start it again."""
    was_running = _is_running(system)
    try:
        if was_running:
            system.run("systemctl", "stop", NAME)
        yield
    except BaseException:
        if was_running:
            with suppress(UserError):
                system.run("systemctl", "start", NAME)
        raise


def _fix_owners(config: Config, system: System) -> None:
    """Make files that were added or restored as root usable by the service."""
    files = (file_of(value, config.folder) for _, value in settings(config))
    for path in (layout.config_file(), *filter(None, files)):
        if path.is_file() and path.resolve().is_relative_to(layout.config_dir()):
            system.share(path)
    for path in layout.state_dir().rglob("*"):
        system.give(path)


def _prepare_checkpoints(config: Config, system: System) -> Path | None:
    """Let the service write an `audit.file` outside its state directory, and return that file's directory."""
    if not config.audit.file or config.audit.file.is_relative_to(layout.state_dir()):
        return None
    path = config.audit.file.resolve()
    if not system.may(path if path.exists() else path.parent, os.W_OK):
        with suppress(OSError):
            path.touch(0o600)
            system.give(path)
        if not system.may(path, os.W_OK):
            raise UserError(CHECKPOINTS_CLOSED.format(path=path))
    return path.parent


def _require_postgres_upgradable(url: str, system: System, *, backup: bool) -> None:
    """Refuse before the service is stopped, because the new version could not start again on the old schema."""
    with system.as_service():
        schema = store.inspect_schema(url)
    if not isinstance(schema, store.OutdatedSchema):
        return
    if backup:
        raise UserError(DUMP_FIRST.format(command=layout.sudo_command()))
    stopping = 1 if _is_running(system) else 0
    with system.as_service():
        require_upgradable(url, schema, stopping)


def _migrate(config: Config, url: str, system: System, *, backup: bool, was_installed: bool) -> None:
    """Back up the database if the package has changed, then create or upgrade the schema."""
    stamp, package, file = layout.state_dir() / ".package", _package_id(), sqlite_path(url)
    with system.as_service():
        schema = store.inspect_schema(url)
        is_new_package = was_installed and (not stamp.exists() or stamp.read_bytes() != package)
    is_outdated = isinstance(schema, store.OutdatedSchema)
    if file and backup and (is_outdated or (is_new_package and isinstance(schema, store.CurrentSchema))):
        _back_up(config, file, system)
    with system.as_service():
        if is_outdated:
            if applied := store.upgrade(url, now_us):
                tell(db.APPLIED.format(n=len(applied), revisions=", ".join(applied)))
            tell(MIGRATED)
        elif isinstance(schema, store.EmptySchema):
            db.upgrade(layout.config_file())  # says that it starts a new audit log
        store.require_current_schema(url)
        write(stamp, package, 0o600)


def _package_id() -> bytes:
    """Return a value that changes whenever the package is installed, since the version may stay the same."""
    files = distribution(NAME).read_text("RECORD")
    return hashlib.sha256(f"{Path(__file__).stat().st_ctime_ns} {files}".encode()).hexdigest().encode()


def _back_up(config: Config, file: Path, system: System) -> None:
    moment = datetime.fromtimestamp(system_time_us() / SECOND_US, UTC)
    target = layout.state_dir() / "backups" / f"before-upgrade-{moment:%Y%m%dT%H%M%S.%fZ}.db"
    trust = store.TrustSources(None)
    with suppress(UserError):  # a systemd credential is gone once the service has stopped
        trust = store.TrustSources(signing.load_trust(config).keyring)
    try:
        with system.as_service():
            target.parent.mkdir(mode=0o700, exist_ok=True)
            copy_verified(file, target, trust)
    except UserError as failed:
        raise UserError(NO_BACKUP.format(why=failed.text, command=layout.sudo_command())) from None
    tell(BACKED_UP.format(path=target))


NO_SYSTEMD = Text(
    "This host does not run systemd. Run `pve-cluster-bot serve` under its init system, or use the container."
)
NEEDS_ROOT = Text("This command needs root. Run: {command} service {verb}")
ON_A_NODE = Text(
    "This host is a Proxmox VE node. There, root runs files from /var/lib/pve-cluster-bot, so the service must not "
    "own that directory. Install the bot on another machine, preferably outside the cluster."
)
HIDDEN = Text(
    "The service cannot run {path}, because its sandbox hides home and temporary directories. Install the package "
    "for all users, in a clone of the repository:\n  {command}\n"
    "Then run: sudo /usr/local/bin/pve-cluster-bot service install"
)
UNREADABLE = Text(
    "The user pve-cluster-bot cannot read {path}. Make the installation readable by all users, or reinstall it with "
    "umask 022."
)
NO_CONFIG = Text("There is no config.toml in this directory. Run `pve-cluster-bot init HOST` first, or pass --config.")
TWO_CONFIGS = Text(
    "The service already has a config, {installed}, and {own} is a different one. Nothing was changed. To upgrade or "
    "restart the service with its own config, run:\n  {command} service install --config {installed}\n"
    "To use this setup instead, run `{command} service uninstall`, rename the directories {config} and {state}, "
    "and run this command again."
)
RUNNING = Text("Another `service install` is running. Wait for it to finish.")
CHECKPOINTS_CLOSED = Text(
    "The user pve-cluster-bot cannot write to {path} (audit.file). Mount or create its directory and give that user "
    "access, then run this command again."
)
DUMP_FIRST = Text(
    "This version must migrate the PostgreSQL database. Back it up with pg_dump and stop any other replicas, then "
    "run: {command} service install --no-backup"
)
NO_BACKUP = Text(
    "The backup before the upgrade failed. {why}\nTo continue without a backup, run: {command} service install --no-backup"
)
BACKED_UP = Text("Backed up the database to {path}")
MIGRATED = Text("Migrated the database to this version")
NO_AGENT = Text("ssh.agent is set, but the service has no SSH agent. Set ssh.agent_socket, or use a key file.")
READY = Text(
    "The bot is ready and starts at boot. Type /pve-cluster status in Slack.\n"
    "  Config: {config}\n  Data: {state}\n  Log: sudo journalctl -u pve-cluster-bot\n"
    "From now on, run commands with sudo, in any directory: {command} check"
)
REMOVED = Text("Stopped the bot and removed the service.")
NOT_INSTALLED = Text("The service is not installed.")
KEPT = Text(
    "Kept the config and keys in {config}, the data in {state}, and the user pve-cluster-bot. The nodes still accept "
    "the bot's SSH key.\nTo start the bot again with the same audit log, run: {command} service install"
)
