"""Formatting of sizes and guest lists for evacuation messages."""

from bot.cluster.placement.messages import GIB, GUEST_COUNT, format_gib, format_guests, guest_count

__all__ = ["GIB", "GUEST_COUNT", "format_gib", "format_guests", "guest_count"]
