"""The base class of the bot's exceptions."""


class BotError(Exception):
    """Any error that the bot defines."""
