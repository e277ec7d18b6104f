"""What the administrator can do about a rejected token or a missing scope."""

from bot.core.i18n import Text
from bot.core.wording.slash_command import DEFAULT_COMMAND, slash_command


def advise_manifest_update() -> Text:
    """Name the command: with another bot's config, `manifest` would make this app take over that bot's commands."""
    name = slash_command()
    return _UPDATE_MANIFEST.format(option="" if name == DEFAULT_COMMAND else f" --command {name}")


NO_TOKEN_FIX = Text("Copy the Bot User OAuth Token (xoxb-…) to the file or variable named in slack.bot_token")
_UPDATE_MANIFEST = Text(
    "Update the app's manifest with the output of `pve-cluster-bot manifest{option}`, then reinstall the app"
)
