"""The second stage of `init`: the Slack app, its tokens, the channel and the operators."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar

from bot.app.factories import base
from bot.cli.init import config_file, files
from bot.cli.init.prompts import Prompts, tell, warn
from bot.config.loader import Config, resolve_token
from bot.config.schema import GroupTable
from bot.core.i18n import Text, UserError
from bot.core.names import Secret
from bot.slack.api.check import check_tokens
from bot.slack.api.client import sync_client
from bot.slack.api.manifest import create_app_url
from bot.slack.api.name_search import Match, NameSearch
from bot.slack.api.settings import SlackSettings

T = TypeVar("T")


@dataclass(frozen=True)
class SlackStage:
    """Asks only for what neither the options nor an earlier run provide. Each answer is saved at once."""

    path: Path
    prompts: Prompts
    cluster: str
    channel: str | None
    operators: Sequence[str]

    def run(self) -> bool:
        """Connect the bot to Slack. Return False if the administrator has no tokens yet."""
        config = base.load_config(self.path)
        bot_token = self._token(config, config.slack.bot_token)
        app_reference = config.slack.app_token if config.slack.transport == "socket" else None
        if bot_token is None or (app_reference and self._token(config, app_reference, bot_token) is None):
            if self.channel or self.operators:
                raise UserError(TOKENS_NEEDED)
            return False
        search = NameSearch(sync_client(base.slack_settings(config)))
        tell(CONNECTED.format(team=search.identity["team"], bot=search.identity["user"]))
        self._choose_channel(search, config.clusters[self.cluster].channels)
        self._choose_operators(search, config.groups.get("operators"))
        return True

    def _token(self, config: Config, reference: str, bot_token: Secret | None = None) -> Secret | None:
        """Get the bot token or, given that, the app token. A new token is saved only after Slack accepts it."""
        variable, question = ("SLACK_APP_TOKEN", APP_TOKEN) if bot_token else ("SLACK_BOT_TOKEN", BOT_TOKEN)
        given = os.environ.get(variable, "").strip()
        path = config.folder / reference.removeprefix("file:")
        if not reference.startswith("file:") or path.exists():
            saved = resolve_token(reference, config.folder)
            if given and given != saved.reveal():
                warn(TOKEN_KEPT.format(variable=variable, reference=reference))
            return saved
        if not given:
            tell(CREATE_APP_TOKEN if bot_token else CREATE_APP.format(url=create_app_url()))
        while typed := given or self.prompts.read(question, is_secret=True):
            problem = _token_problem(Secret(typed), bot_token, config.slack.base_url)
            if problem is None:
                files.create(path, f"{typed}\n", is_secret=True)
                return Secret(typed)
            if given:
                raise UserError(BAD_VARIABLE.format(variable=variable, why=problem))
            warn(problem)
        return None

    def _choose_channel(self, search: NameSearch, configured: frozenset[str]) -> None:
        if configured and not self.channel:
            return
        channel = search.channel(self.channel) if self.channel else self._ask(CHANNEL, "--channel", search.channel)
        if channel.id not in configured:
            config_file.fill_list(self.path, f"clusters.{self.cluster}", "channels", {channel.id: channel.label})
        if channel.needs_invite:  # `check` reports it if the bot is still not invited
            self.prompts.read(INVITE.format(bot=search.identity["user"], channel=channel.label))

    def _choose_operators(self, search: NameSearch, group: GroupTable | None) -> None:
        if not self.operators and (group is None or group.people or group.usergroups):
            return

        def find(names: str) -> list[Match]:
            return [search.member(name.strip()) for name in names.strip(", ").split(",")]

        members = find(",".join(self.operators)) if self.operators else self._ask(OPERATORS, "--operator", find)
        labels = {member.id: member.label for member in members}
        if group is None or group.people != set(labels):
            config_file.fill_list(self.path, "groups.operators", "people", labels)
        if len(labels) == 1:
            warn(ONE_OPERATOR.format(path=self.path))

    def _ask(self, question: Text, option: str, find: Callable[[str], T]) -> T:
        while True:
            if answer := self.prompts.ask(question, option):
                try:
                    return find(answer)
                except UserError as error:
                    warn(error.text)


def _token_problem(token: Secret, bot_token: Secret | None, base_url: str) -> Text | None:
    prefix = "xapp-" if bot_token else "xoxb-"
    if not re.fullmatch(rf"{prefix}[!-~]+", token.reveal()):
        return WRONG_TOKEN.format(prefix=prefix)
    settings = SlackSettings(bot_token or token, token if bot_token else None, base_url=base_url)
    return next((finding.text for finding in check_tokens(sync_client(settings), settings)), None)


CREATE_APP = Text(
    "\nCreate the Slack app with this link:\n\n{url}\n\n"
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
OPERATORS = Text("Operators who may request and approve changes (two or more names, separated by commas):")
ONE_OPERATOR = Text("No change can be approved until you add a second operator to [groups.operators] in {path}")
