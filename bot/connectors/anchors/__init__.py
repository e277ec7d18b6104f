"""External storage for checkpoints, out of reach of someone who can alter the database."""

from bot.connectors.anchors.file import FileAnchor
from bot.connectors.anchors.sequence import AnchorReader, AnchorSequence
from bot.connectors.anchors.webhook import WebhookAnchor, fetch_checkpoints

__all__ = ["AnchorReader", "AnchorSequence", "FileAnchor", "WebhookAnchor", "fetch_checkpoints"]
