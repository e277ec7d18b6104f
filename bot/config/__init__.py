"""Loading and validation of config.toml, and resolution of the secrets it refers to.

Start at `loader`. Building running objects from a configuration belongs in `bot.app`.
"""
