"""What an answer has beside its words: buttons to more of it, and files. Pure."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Literal

from bot.core.i18n import Text, per_language
from bot.core.names import truncate

AttachmentType = Literal["picture", "export"]
MAX_ALT_LENGTH = 1_000  # Slack: files.getUploadURLExternal


@dataclass(frozen=True)
class NavButton:
    """A button under an answer for more of it. *line*: the command of ours, as it is typed after /pve-cluster.

    *has_form*: its words are first shown in a form, to be changed.
    """

    label: Text
    line: str
    has_form: bool = field(default=False, kw_only=True)


@dataclass(frozen=True)
class Attachment:
    """Files that follow an answer, made by *maker* when they are sent, *of* a plain value: JSON, in each language.

    *comment*: what is said with them. *instead*: what is said in their place, given {why}. *alt*: a picture in words.
    *channel*: where all may see them; "" for who asked alone.
    """

    maker: AttachmentType
    of: Text
    comment: Text
    instead: Text
    alt: Text | None = None
    channel: str = ""


def picture_attachment(drawn: Text, alt: Text, comment: Text, channel: str = "") -> Attachment:
    """*drawn*: the value of a picture, as JSON in each language. *alt*: all that it shows, in words."""
    in_words = per_language(lambda language: truncate(alt.render(language), MAX_ALT_LENGTH))
    return Attachment("picture", drawn, comment, NO_PICTURE, in_words, channel)


COMMENT = Text(en="{headline} · `/pve-cluster {line}`", fr="{headline} · `/pve-cluster {line}`")
NO_PICTURE = Text(en="There is no picture of it: {why}", fr="Il n'y en a pas d'image : {why}")
