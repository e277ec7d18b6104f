"""Formatting of sizes and guest lists for evacuation messages."""

from bot.cluster.placement.messages import GUEST_COUNT, format_guests, guest_count

__all__ = ["GUEST_COUNT", "format_guests", "guest_count"]
