"""Tell a node that is silent from one that the bot cannot use for another reason."""

from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Text


def is_silence(error: Text) -> bool:
    """Return whether the error of a connection could mean that the node is off. It never proves that.

    An error without a code is a read that got no answer in time. One with a code has to declare it.
    """
    return not error.code or has_trait(error.code, FindingTrait.SSH_SILENCE)


def is_reader_error(error: Text) -> bool:
    """Return whether a read failed because the read-only login's reader is missing or outdated."""
    return has_trait(error.code, FindingTrait.READER_UNUSABLE)
