"""Navigation buttons, links and files that accompany a report."""

from dataclasses import dataclass, field
from typing import Literal

from bot.core.i18n import Text, per_language
from bot.core.names import truncate

AttachmentType = Literal["picture", "export"]
MAX_ALT_LENGTH = 1_000  # Slack: files.getUploadURLExternal


@dataclass(frozen=True)
class NavButton:
    """A button below a report that runs a related command.

    Attributes:
        line: The command, without the leading /pve-cluster.
        has_form: Whether to open a form for editing the arguments first.
        is_doubtful: Whether the report cannot tell if the command would be refused, so that it has to be tried.
    """

    label: Text
    line: str
    has_form: bool = field(default=False, kw_only=True)
    is_doubtful: bool = field(default=False, kw_only=True)


@dataclass(frozen=True, kw_only=True)
class WebTarget:
    """What a link opens in Proxmox VE's web interface: a guest, else a node, else the cluster.

    Attributes:
        node: The node, or the guest's node.
        kind: The guest's type, "qemu" or "lxc".
        via: An online node whose web interface shows it, if one is known.
        is_standalone: Whether `via` belongs to no cluster.
    """

    node: str = ""
    vmid: int | None = None
    kind: str = ""
    has_console: bool = False
    via: str = ""
    is_standalone: bool = False


@dataclass(frozen=True)
class WebLink:
    """A link to Proxmox VE, built by `bot.cluster.pve.web_interface`."""

    kind: Literal["page", "console"]
    label: Text
    url: str


@dataclass(frozen=True)
class Attachment:
    """Files that follow a report, generated when they are sent.

    Attributes:
        maker: The generator to use.
        of: The generator's input, as JSON in each language.
        comment: The message sent with the files.
        instead: The message sent if they are unavailable, with a `{why}` placeholder.
        alt: The alt text of a picture.
        channel: The channel to share them in; empty to send them only to the requester.
    """

    maker: AttachmentType
    of: Text
    comment: Text
    instead: Text
    alt: Text | None = None
    channel: str = ""


def picture_attachment(drawn: Text, alt: Text, comment: Text, channel: str = "") -> Attachment:
    """Build a picture attachment from its JSON specification (`drawn`) and a complete description (`alt`)."""
    in_words = per_language(lambda language: truncate(alt.render(language), MAX_ALT_LENGTH))
    return Attachment("picture", drawn, comment, NO_PICTURE, in_words, channel)


COMMENT = Text("{headline} · `{suggestion}`").suggest("{line:words}", has_button=False)
NO_PICTURE = Text("Cannot create the image: {why}")
