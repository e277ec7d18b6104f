"""The command pipeline: parse a line, authorize it, gather facts, then report or plan.

`processor` ties the stages together. Nodes are reached only through the protocols in `gather`. Individual commands
belong in `bot.actions`.
"""
