"""The options of `init` and the order of its stages."""

import os
import re
import shlex
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from ipaddress import ip_network
from pathlib import Path
from typing import Annotated

import typer

from bot.app.factories import configuration
from bot.cli.check.command import run_checks
from bot.cli.do import do
from bot.cli.init.daily_option import DailyOverviewOption
from bot.cli.init.prompts import Prompts, tell, warn
from bot.cli.init.settings_options import (
    BreakGlassOption,
    LanguageOption,
    SettingsOptions,
    ShellUserOption,
    WatchOption,
)
from bot.cli.options import CONFIG_HELP, CommandOption, locate_config
from bot.cli.output import language
from bot.cli.service import layout
from bot.cluster.conf.model import is_ip
from bot.core.i18n import Text, UserError
lazy from bot.cli.init import audit_trail, config_file, operators, single_operator
lazy from bot.cli.init.secure_stage import secure_config
lazy from bot.cli.init.settings_toml import set_value

ENDPOINT = re.compile(r"(?:\[([\w:.%]+)\]|(\w[\w.-]*))(?::(\d{1,5}))?", re.ASCII)
SLACK_URL = re.compile(r"(https://[\w.-]+|http://(127\.0\.0\.1|localhost|\[::1\]))(:\d+)?(/[\w./-]*)?", re.ASCII)
EXIT_INTERRUPTED = 130


def _usage_error(expected: str, hint: str | None = None) -> typer.BadParameter:
    return typer.BadParameter(EXPECTED.format(form=expected).render(language()), param_hint=hint)


def _parse_endpoint(word: str, hint: str) -> tuple[str, int | None]:
    if is_ip(word):
        return word, None
    match = ENDPOINT.fullmatch(word)
    if match is None or not 1 <= int(match[3] or 22) <= 65535:
        raise _usage_error("NAME=HOST[:PORT]" if hint == "--node" else "[USER@]HOST[:PORT]", hint)
    return match[1] or match[2], int(match[3]) if match[3] else None


def _parse_fingerprint(word: str) -> str:
    if not re.fullmatch(r"SHA256:[A-Za-z0-9+/]{43}", word):
        raise _usage_error("SHA256:… (ssh-keygen -l)")
    return word


def _parse_sources(word: str) -> str:
    with suppress(ValueError):
        if re.fullmatch(r"[0-9a-fA-F:./,]+", word):
            networks = map(ip_network, word.split(","))
            return ",".join(str(net if net.num_addresses > 1 else net.network_address) for net in networks)
    raise _usage_error("10.0.1.5, 10.0.1.0/24, 2001:db8::/64")


def _parse_slack_url(word: str) -> str:
    if not SLACK_URL.fullmatch(word):
        raise _usage_error("https://HOST/api/")
    return f"{word.rstrip('/')}/"


def init(
    host: Annotated[
        list[str] | None,
        typer.Argument(metavar="[HOST]...", help="A node or empty host, as [USER@]ADDRESS or an ssh config alias."),
    ] = None,
    *,
    config: Annotated[Path | None, typer.Option(metavar="FILE", readable=False, help=CONFIG_HELP)] = None,
    port: Annotated[
        int | None, typer.Option("--port", "-p", metavar="PORT", min=1, max=65535, help="SSH port of HOST.")
    ] = None,
    identity: Annotated[
        Path | None, typer.Option("--identity", "-i", exists=True, dir_okay=False, help="Your own SSH key.")
    ] = None,
    ssh_config: Annotated[
        Path | None, typer.Option("--ssh-config", "-F", exists=True, dir_okay=False, help="Your ssh config file.")
    ] = None,
    host_key: Annotated[
        list[str] | None,
        typer.Option(metavar="SHA256:…", parser=_parse_fingerprint, help="Expected fingerprint of a HOST. Repeatable."),
    ] = None,
    replace_host_key: Annotated[
        bool, typer.Option("--replace-host-key", help="Replace a changed host key that matches --host-key.")
    ] = False,
    qdevice: Annotated[bool, typer.Option("--qdevice", help="HOST is the cluster's QDevice host.")] = False,
    sources: Annotated[
        list[str] | None,
        typer.Option(
            "--from",
            metavar="ADDRESS",
            parser=_parse_sources,
            help="Address or network that may use the bot's key. Repeatable. Default: this machine.",
        ),
    ] = None,
    node: Annotated[
        list[str] | None, typer.Option(metavar="NAME=HOST", help="Use this HOST or HOST:PORT for a node. Repeatable.")
    ] = None,
    name: Annotated[
        str | None, typer.Option("--name", metavar="NAME", help="Cluster to add to, or a name for a new one.")
    ] = None,
    yes: Annotated[
        bool,
        typer.Option("--yes", "-y", help="Install the bot's key and ask nothing. An unknown HOST needs --host-key."),
    ] = False,
    no_slack: Annotated[bool, typer.Option("--no-slack", help="Stop after printing the cluster status.")] = False,
    channel: Annotated[str | None, typer.Option(metavar="NAME", help="Slack channel for approval requests.")] = None,
    operator: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME", help="Add a Slack member who may request and approve changes. Repeatable."),
    ] = None,
    remove_operator: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME", help="Only remove a person's groups and logins, and end their requests. Repeatable."
        ),
    ] = None,
    slack_url: Annotated[
        str | None, typer.Option(metavar="URL", parser=_parse_slack_url, help="Base URL of the Slack Web API.")
    ] = None,
    slash_name: CommandOption = None,
    language_code: LanguageOption = None,
    break_glass: BreakGlassOption = None,
    shell_user: ShellUserOption = None,
    watch: WatchOption = None,
    read_only: Annotated[
        bool | None,
        typer.Option(
            "--read-only/--no-read-only",
            help="Refuse every change and, with HOST, set up a login without root. Or enable changes.",
        ),
    ] = None,
    key_copy: Annotated[
        bool | None,
        typer.Option(
            "--key-copy/--no-key-copy",
            help="Keep a copy of the bot's root key on each node, for when /etc/pve is down. Or remove the copies.",
        ),
    ] = None,
    copy_first: Annotated[
        bool,
        typer.Option("--copy-first", help="Keep the key copy, and make sshd read it first, for when /etc/pve hangs."),
    ] = False,
    routine: Annotated[
        bool | None,
        typer.Option(
            "--routine/--no-routine", help="Let an operator confirm routine changes alone. Default: on in a new config."
        ),
    ] = None,
    daily_overview: DailyOverviewOption = None,
    rotate_key: Annotated[
        bool, typer.Option("--rotate-key", help="Only replace the bot's SSH key on every host, while the bot runs.")
    ] = False,
    secure: Annotated[
        bool,
        typer.Option("--secure", help="Only add the audit key and the operators' rule, if the config lacks them."),
    ] = False,
) -> None:
    """Set up the bot or add hosts to it, using your own SSH access.

    One node is enough for an existing cluster; without HOST, only Slack, settings and key copies are set up.
    Safe to run again. Slack tokens come from a prompt, or from SLACK_BOT_TOKEN and SLACK_APP_TOKEN.
    """
    from bot.cli.init import (
        cluster_stage,
        settings_stage,
        slack_stage,  # for faster startup
    )
    from bot.cli.init.key_copy import KeyCopyStage
    from bot.cli.init.read_only import ReadOnlyStage
    from bot.connectors.ssh.sudo_user import find_sudo_user

    hosts = dict.fromkeys([host] if isinstance(host, str) else host or ())
    _refuse("--no-slack", CONFLICT, when=no_slack and (channel or operator))
    _refuse("--replace-host-key", NEEDS_HOST_KEY, when=replace_host_key and not host_key)
    _refuse("--qdevice", ONE_HOST, when=qdevice and len(hosts) != 1)
    key_copy = _choose_key_copy(key_copy=key_copy, copy_first=copy_first, read_only=read_only)
    endpoints = {word.partition("=")[0]: _parse_endpoint(word.partition("=")[2], "--node") for word in node or ()}
    ssh_options = {"-i": identity, "-F": ssh_config, "-o": "BatchMode=yes" if yes else None}
    destinations = [cluster_stage.Destination(*_parse_host(word, port, ssh_options)) for word in hosts]
    path, prompts = locate_config(config), Prompts(is_unattended=yes)
    _refuse("HOST", NEEDS_HOST, when=not hosts and (host_key or sources or node or not os.path.lexists(path)))
    settings = SettingsOptions(language_code, break_glass, shell_user or (), watch, routine, daily_overview)
    option = f" --config {shlex.quote(str(config))}" if config and not layout.is_installed_config(path) else ""
    has_settings = settings != SettingsOptions() or read_only is not None or key_copy is not None
    has_setup = any((has_settings, channel, slack_url, slash_name, name))
    _refuse("--secure", _SECURE_ALONE, when=secure and (has_setup or hosts or rotate_key or remove_operator))
    _refuse("--rotate-key", _ROTATE_ALONE, when=rotate_key and (has_setup or operator or remove_operator))
    _refuse("--remove-operator", _REMOVE_ALONE, when=remove_operator and (has_setup or hosts or operator))
    if remove_operator:
        _remove(path, remove_operator)
        return
    if secure:
        _secure(path, prompts, operator or ())
        return
    with _resumable():
        mode = ReadOnlyStage(path, prompts, read_only)
        mode.begin(name)
        command = f"{_program(path)} init{option}"
        stage = cluster_stage.ClusterStage(
            path,
            prompts,
            host_key,
            sources or (),
            endpoints,
            name,
            qdevice,
            replace_host_key,
            find_sudo_user(filter(None, (identity, ssh_config))),
            is_read_only=bool(read_only),
            enables_changes=read_only is False,
            rotates_keys=rotate_key,
            ssh_arguments=_ssh_arguments(ssh_options),
            command=command,
        )
        if rotate_key:
            stage.enroll(destinations)
            return
        copies = KeyCopyStage(path, prompts, key_copy, command, copy_first)
        trials = copies.trial_clusters()
        clusters = stage.enroll(destinations) if hosts else [stage.configured_cluster()]
        _set_slack_url(path, slack_url)
        _set_command(path, slash_name)
        _print_statuses(path, clusters if hosts else ())
        is_left_alone = no_slack or _is_slack_left_alone(path, hosts, has_settings=has_settings)
        needs_slack = bool(channel or operator) or not is_left_alone
        is_connected = needs_slack and slack_stage.SlackStage(path, prompts, clusters[0], channel, operator or ()).run()
        for cluster in clusters:
            settings_stage.SettingsStage(path, prompts, cluster, settings, may_ask=is_connected).run()
        may_ask = not any((hosts, has_settings, name, channel, operator))
        mode.finish(command, may_ask=may_ask, grant_root=None if hosts else stage.grant_root)
        with_copies = trials - copies.trial_clusters()  # they have just received a root key
        if key_copy is not None or (hosts and not qdevice) or (may_ask and is_connected and copies.can_ask):
            with_copies.update(clusters if hosts or name else configuration.load_config(path).clusters)
        copies.run(sorted(with_copies))
        _conclude(path, option, is_connected=is_connected)


def _refuse(option: str, why: Text, *, when: object) -> None:
    if when:
        raise typer.BadParameter(why.render(language()), param_hint=option)


def _choose_key_copy(*, key_copy: bool | None, copy_first: bool, read_only: bool | None) -> bool | None:
    _refuse("--copy-first", _NEEDS_KEY_COPY, when=copy_first and (key_copy is False or read_only))
    _refuse("--key-copy", _NO_ROOT_KEY, when=key_copy and read_only)
    return copy_first or key_copy


def _secure(path: Path, prompts: Prompts, operators: Sequence[str]) -> None:
    with _resumable():
        secure_config(path, prompts, operators)


def _remove(path: Path, names: Sequence[str]) -> None:
    with _resumable():
        operators.remove_people(path, names)
    for line in single_operator.describe_single_operator(configuration.load_config(path)):
        tell(line)


def _parse_host(word: str, port: int | None, ssh_options: Mapping[str, object]) -> tuple[str, list[str]]:
    """Return the destination and the arguments for ssh."""
    user, at, endpoint = word.removeprefix("ssh://").rpartition("@")
    address, own_port = _parse_endpoint(endpoint, "HOST")
    return user + at + address, _ssh_arguments({"-p": own_port or port, **ssh_options})


def _ssh_arguments(options: Mapping[str, object]) -> list[str]:
    return [f"{flag}{value}" for flag, value in options.items() if value]


def _print_statuses(path: Path, clusters: Sequence[str]) -> None:
    """Neither an unhealthy cluster nor a secret that only the service can read stops the setup."""
    for cluster in clusters:
        try:
            with suppress(SystemExit):
                do(path, ["status"], cluster)
        except UserError as error:
            warn(NO_STATUS.format(why=error.text))


def _set_slack_url(path: Path, url: str | None) -> None:
    if url and url != configuration.load_config(path).slack.base_url:
        config_file.fill_slack_url(path, url)
        audit_trail.record_setup_change(path, settings=["slack.base_url"])


def _set_command(path: Path, name: str | None) -> None:
    if name and name != configuration.load_config(path).slack.command:
        with config_file.edit(path) as document:
            set_value(document, ("slack", "command"), name)
        audit_trail.record_setup_change(path, settings=["slack.command"])
        tell(config_file.FILLED.format(key="slack.command", path=path, value=name))
        tell(_RENAME_IN_SLACK.format(name=name))


def _is_slack_left_alone(path: Path, hosts: Collection[str], *, has_settings: bool) -> bool:
    """Return whether the command only adds hosts to a hand-written config, or only sets options."""
    return config_file.is_hand_written(path) if hosts else has_settings


def _program(path: Path) -> str:
    return layout.sudo_command() if layout.is_installed_config(path) else "pve-cluster-bot"


def _conclude(path: Path, option: str, *, is_connected: bool) -> None:
    """Check a setup that includes Slack, and name the next step."""
    is_installed = layout.is_installed_config(path)
    command = _program(path)
    if is_connected:
        has_passed = run_checks(path)
        for line in single_operator.describe_single_operator(configuration.load_config(path)):
            tell(line)
        if not has_passed:
            raise UserError(CHECK_FAILED.format(command=command, option=option))
        tell(SAVED if is_installed else DONE.format(sudo=layout.sudo_command(), option=option))
    elif config_file.is_hand_written(path) or any(
        cluster.channels for cluster in configuration.load_config(path).clusters.values()
    ):
        tell(SAVED)
    else:
        tell(SLACK_SKIPPED.format(command=command, option=option))


@contextmanager
def _resumable() -> Iterator[None]:
    """Keep new files private, and report an interruption or a file error with the way to continue."""
    umask = os.umask(0o077)
    try:
        yield
    except KeyboardInterrupt:
        tell(INTERRUPTED)
        raise typer.Exit(EXIT_INTERRUPTED) from None
    except OSError as error:
        raise UserError(FILE_ERROR.format(why=str(error))) from None
    finally:
        os.umask(umask)


EXPECTED = Text("expected format: {form}")
CONFLICT = Text("cannot be combined with --channel or --operator")
_NEEDS_KEY_COPY = Text("cannot be combined with --no-key-copy or --read-only")
_NO_ROOT_KEY = Text("cannot be combined with --read-only, which gives the bot no root key")
_SECURE_ALONE = Text("can be combined only with --operator, --config and --yes")
_REMOVE_ALONE = Text("can be combined only with --config and --yes")
_ROTATE_ALONE = Text("can be combined only with hosts, SSH options, --config and --yes")
NEEDS_HOST_KEY = Text("needs --host-key with the new fingerprint")
NEEDS_HOST = Text("name at least one host, such as root@10.0.1.11")
NO_STATUS = Text("Cannot show the status: {why}")
ONE_HOST = Text("takes exactly one HOST")
SLACK_SKIPPED = Text(
    "\nSkipped the Slack setup; run init again to finish it. Read-only commands already work:\n"
    "  {command} do{option} diagnose"
)
SAVED = Text("\nThe setup is saved. A running bot picks it up within seconds.")
DONE = Text(
    "\nSetup is complete. Unless the bot is already running, start it as a service:\n  {sudo} service install{option}\n"
    "or in this terminal:\n  pve-cluster-bot serve{option}\nThen type /pve-cluster status in Slack."
)
CHECK_FAILED = Text(
    "\nThe setup is saved, but some checks failed. Fix the problems above, then run:\n  {command} check{option}"
)
INTERRUPTED = Text("\nInterrupted. Run the same command again to continue.")
FILE_ERROR = Text("Setup stopped: {why}. Fix this and run init again.")
_RENAME_IN_SLACK = Text("If the Slack app already exists, rename its command to {name} under Slash Commands.")
