"""Where checkpoints are kept outside of the database: whoever changes that cannot change these."""

from bot.connectors.anchors.file import FileAnchor
from bot.connectors.anchors.webhook import WebhookAnchor, fetch_checkpoints

__all__ = ["FileAnchor", "WebhookAnchor", "fetch_checkpoints"]
