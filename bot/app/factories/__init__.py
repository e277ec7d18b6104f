"""Functions that build services and their adapters from the configuration, for the server and the CLI.

`_safety` gives commands and the health watch the record of open measures and the heartbeats. `serve`, the shell and the
drills all build them there.
"""
