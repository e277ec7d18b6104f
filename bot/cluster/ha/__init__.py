"""High availability: manager status, configuration, health checks and watchdog handling.

`selection` says where HA may put a resource, and `arrivals` which guests it moves to a node by itself. `forecast` says
which other guests it moves after a plan's steps; `bot.cluster.operations.ha_effects` turns that into the card's
warnings and refusals.
"""
