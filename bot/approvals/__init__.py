"""The approval workflow as pure functions and values: request states, requirements, votes and timers.

Votes are checked in `decisions`. Nothing here does I/O: `bot.services` drives this code and `bot.store` persists the
results.
"""
