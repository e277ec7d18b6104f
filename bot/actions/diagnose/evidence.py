"""The released import path of `bot.cluster.evidence`."""

from bot.cluster.evidence import is_about, plainly, ranked, seen

__all__ = ["is_about", "plainly", "ranked", "seen"]
