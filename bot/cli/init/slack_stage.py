"""The second stage of `init`: the Slack app, its tokens, the channel and the operators."""

import os
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from bot.app.factories import configuration
from bot.cli.check.access import report_public_channel
from bot.cli.init import config_file, files
from bot.cli.init.audit_trail import record_setup_change
from bot.cli.init.operators import add_operators
from bot.cli.init.prompts import Prompts, tell, warn
from bot.cli.init.settings_toml import is_from_init, set_value
from bot.cli.slack_setup import PROXY_FILE, find_token_mistake, unsaved_proxy
from bot.config.loader import Config, ConfigError, resolve_token, slack_proxy
from bot.config.proxy import has_credentials
from bot.config.schema import ClusterTable, GroupTable
from bot.config.user_files import read_text
from bot.core.i18n import Text, UserError, join_texts
from bot.core.names import Secret
from bot.slack.api.check import NO_ANSWER, check_tokens
from bot.slack.api.client import sync_client
from bot.slack.api.manifest import create_app_url
from bot.slack.api.name_search import Match, NameSearch
from bot.slack.api.settings import SlackSettings


@dataclass(frozen=True)
class SlackStage:
    """Asks only for what neither the options nor an earlier run provide. Each answer is saved at once."""

    path: Path
    prompts: Prompts
    cluster: str
    channel: str | None
    operators: Sequence[str]
    _changed: list[str] = field(default_factory=list, init=False)

    def run(self) -> bool:
        """Connect the bot to Slack. Return False if the tokens are not available."""
        try:
            return self._connect(configuration.load_config(self.path))
        finally:
            if self._changed:
                record_setup_change(self.path, settings=self._changed)

    def _connect(self, config: Config) -> bool:
        slack = config.slack
        bot_token = self._token(config, slack.bot_token)
        app_reference = slack.app_token if slack.transport == "socket" else None
        if bot_token is None or (app_reference and self._token(config, app_reference, bot_token) is None):
            if self.channel or self.operators:
                raise UserError(TOKENS_NEEDED)
            return False
        search = NameSearch(sync_client(_settings(config, bot_token)), tell)
        tell(CONNECTED.format(team=search.identity["team"], bot=search.identity["user"]))
        self._save_proxy(config)
        self._choose_channel(search, config)
        self._choose_operators(search, config.groups.get("operators"))
        return True

    def _save_proxy(self, config: Config) -> None:
        """Keep the proxy through which Slack has just answered, for the service and for commands under sudo."""
        value = unsaved_proxy(config)
        if value is None:
            return
        if has_credentials(value):
            path = config.folder / PROXY_FILE
            if path.exists():
                files.update(path, f"{value}\n")
            else:
                files.create(path, f"{value}\n", is_secret=True)
            value = f"file:{PROXY_FILE}"
        with config_file.edit(self.path) as document:
            set_value(document, ("slack", "proxy"), value)
        self._changed.append("slack.proxy")
        tell(config_file.FILLED.format(key="slack.proxy", path=self.path, value=value))

    def _token(self, config: Config, reference: str, bot_token: Secret | None = None) -> Secret | None:
        """Get the bot token or, given that, the app token. A token is replaced only if Slack rejects it."""
        variable = "SLACK_APP_TOKEN" if bot_token else "SLACK_BOT_TOKEN"
        given, is_file = os.environ.get(variable, "").strip(), reference.startswith("file:")
        path = config.folder / reference.removeprefix("file:")
        if is_file and not (path.exists() and path.read_bytes().strip()):
            if not given:
                tell(CREATE_APP_TOKEN if bot_token else CREATE_APP.format(url=create_app_url()))
            return self._new_token(config, path, variable, bot_token)
        try:
            saved = resolve_token(reference, config.folder)
        except ConfigError:
            if is_file:
                raise
            warn(NOT_IN_THIS_SHELL.format(reference=reference))  # it may be set for the service only
            return None
        problem = find_token_mistake(saved) or _rejection(saved, bot_token, config)
        if problem is None:
            if given and given != saved.reveal():
                warn(TOKEN_KEPT.format(variable=variable, reference=reference))
            return saved
        if is_file:
            warn(BAD_VARIABLE.format(variable=reference, why=problem))
            if new := self._new_token(config, path, variable, bot_token):
                return new
        raise UserError(NEEDS_VALID_TOKEN.format(where=variable if is_file else reference, why=problem))

    def _new_token(self, config: Config, path: Path, variable: str, bot_token: Secret | None) -> Secret | None:
        """Take a token from the environment or a prompt, and save it once Slack accepts it."""
        given = os.environ.get(variable, "").strip()
        while typed := given or self.prompts.read(APP_TOKEN if bot_token else BOT_TOKEN, is_secret=True):
            problem = _token_problem(Secret(typed), bot_token, config)
            if problem is None:
                if path.exists():
                    files.update(path, f"{typed}\n")
                    tell(TOKEN_REPLACED.format(path=path))
                else:
                    files.create(path, f"{typed}\n", is_secret=True)
                self._changed.append("slack.app_token" if bot_token else "slack.bot_token")
                return Secret(typed)
            if given:
                why = BAD_VARIABLE.format(variable=variable, why=problem)
                raise UserError(NEEDS_VALID_TOKEN.format(where=variable, why=why))
            warn(problem)
        return None

    def _choose_channel(self, search: NameSearch, config: Config) -> None:
        table = config.clusters[self.cluster]

        def find(name: str) -> Match:
            channel = search.channel(name)
            for other, theirs in config.clusters.items():
                if other != self.cluster and channel.id in theirs.channels:
                    raise UserError(CHANNEL_TAKEN.format(channel=channel.label, other=other, cluster=self.cluster))
            return channel

        if self.channel:
            channel = find(self.channel)
        elif table.channels or "channels" not in table.model_fields_set:
            return
        elif not any(other.channels for other in config.clusters.values()) and is_from_init(read_text(self.path)):
            channel = self._ask(CHANNEL, "--channel", find)
        elif chosen := self._ask_optional(CLUSTER_CHANNEL.format(cluster=self.cluster), find):
            channel = chosen
        else:
            warn(WITHOUT_CHANNEL.format(cluster=self.cluster))
            return
        if channel.id not in table.channels:
            config_file.fill_list(self.path, f"clusters.{self.cluster}", "channels", {channel.id: channel.label})
            self._changed.append(f"clusters.{self.cluster}.channels")
        self._advise_on_channel(channel, search, table)

    def _advise_on_channel(self, channel: Match, search: NameSearch, table: ClusterTable) -> None:
        if channel.is_public and not table.workspace_reads:
            finding = report_public_channel(channel.label, self.cluster)
            warn(join_texts(filter(None, (finding.text, finding.fix)), ".\n"))
        if channel.needs_invite:  # `check` reports it if the bot is still not invited
            self.prompts.read(INVITE.format(bot=search.identity["user"], channel=channel.label))

    def _ask_optional[T](self, question: Text, find: Callable[[str], T]) -> T | None:
        while answer := self.prompts.read(question):
            try:
                return find(answer)
            except UserError as error:
                warn(error.text)
        return None

    def _choose_operators(self, search: NameSearch, group: GroupTable | None) -> None:
        if not self.operators and (group is None or group.people or group.usergroups):
            return

        def find(names: str) -> list[Match]:
            return [search.member(name.strip()) for name in names.strip(", ").split(",")]

        members = find(",".join(self.operators)) if self.operators else self._ask(OPERATORS, "--operator", find)
        if add_operators(self.path, {member.id: member.label for member in members}):
            self._changed.append("groups.operators.people")

    def _ask[T](self, question: Text, option: str, find: Callable[[str], T]) -> T:
        while True:
            if answer := self.prompts.ask(question, option):
                try:
                    return find(answer)
                except UserError as error:
                    warn(error.text)


def _settings(config: Config, bot_token: Secret, app_token: Secret | None = None) -> SlackSettings:
    return SlackSettings(bot_token, app_token, base_url=config.slack.base_url, proxy=slack_proxy(config))


def _token_problem(token: Secret, bot_token: Secret | None, config: Config) -> Text | None:
    prefix = "xapp-" if bot_token else "xoxb-"
    if not re.fullmatch(rf"{prefix}[!-~]+", token.reveal()):
        return WRONG_TOKEN.format(prefix=prefix)
    return _rejection(token, bot_token, config)


def _rejection(token: Secret, bot_token: Secret | None, config: Config) -> Text | None:
    """Return why Slack rejects a token, or None. Raise `UserError` if Slack cannot be asked."""
    settings = _settings(config, bot_token or token, token if bot_token else None)
    for finding in check_tokens(sync_client(settings), settings):
        if finding.code == NO_ANSWER.code:
            raise UserError(UNREACHABLE.format(why=finding.text))
        return finding.text
    return None


CREATE_APP = Text(
    "\nCreate the Slack app with this link:\n\n{url}\n\n"
    "The app takes over the command /pve-cluster. If another bot in the workspace has it, run init with --command /NAME first.\n"
    "Under Install App, install it in your workspace and copy the Bot User OAuth Token."
)
CREATE_APP_TOKEN = Text(
    "\nUnder the Slack app's Basic Information > App-Level Tokens, generate a token with the scope connections:write."
)
BOT_TOKEN = Text("Bot token (xoxb-…, hidden; Enter to finish later):")
APP_TOKEN = Text("App-level token (xapp-…, hidden; Enter to finish later):")
WRONG_TOKEN = Text("Expected a token that starts with {prefix}")
BAD_VARIABLE = Text("Cannot use {variable}. {why}")
TOKEN_KEPT = Text("Ignored {variable}: {reference} already contains a different token")
TOKENS_NEEDED = Text(
    "--channel and --operator need both Slack tokens. Set SLACK_BOT_TOKEN and SLACK_APP_TOKEN and run init again."
)
CONNECTED = Text("Connected to the Slack workspace {team} as @{bot}")
CHANNEL = Text("Channel for approval requests:")
INVITE = Text("Type /invite @{bot} in {channel}, then press Enter here.")
OPERATORS = Text("Operators who may request changes and approve each other's (one or more names, separated by commas):")
ONE_OPERATOR = Text(
    "Changes that need approval cannot run until you add a second operator. Run init again with --operator NAME."
)
NEEDS_VALID_TOKEN = Text("{why}\nPut a valid token in {where} and run the same command again.")
UNREACHABLE = Text(
    "{why}\nAllow outbound HTTPS to Slack (firewall, HTTPS_PROXY or slack.proxy) and run the same command again."
)
TOKEN_REPLACED = Text("Replaced the token in {path}")
NOT_IN_THIS_SHELL = Text("{reference} is not available in this shell, so Slack was not checked")
CLUSTER_CHANNEL = Text("Channel for approval requests on {cluster} (Enter to choose later):")
CHANNEL_TAKEN = Text("{channel} belongs to {other}. Each cluster needs its own channel; choose another for {cluster}.")
WITHOUT_CHANNEL = Text(
    "{cluster} has no channel, so nobody can request a change on it. Run init again with --name {cluster} "
    "--channel NAME."
)
