"""How Slack marks the kinds of conversation."""

SHARED_FLAGS = ("is_ext_shared", "is_pending_ext_shared")
DM_PREFIXES = ("U", "W", "D")  # a person, or the direct messages with one
