"""Value types and small utilities shared by all layers: the action API, plans, events, identities and text.

Nothing here does I/O or imports another package of the bot.
"""
