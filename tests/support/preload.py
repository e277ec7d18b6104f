"""What the fork server loads once, so that the programs forked from it start quickly."""

import gc
from functools import cache
from importlib import import_module

import typer

gc.disable()  # imports leave little garbage
# Includes what the bot and its libraries import only on first use, which every program would otherwise repeat.
MODULES = (
    "babel.dates",
    "babel.numbers",
    "bot.cli",
    "bot.cli.init.cluster_stage",
    "bot.cli.init.settings_stage",
    "bot.cli.init.slack_stage",
    "bot.app.postgres_dispatcher",
    "bot.app.restore",
    "bot.app.server",
    "bot.connectors.pve_api.nodes",
    "bot.demo.run",
    "bot.store.admin.revisions",
    "bot.slack.api.check",
    "tests.chaos.crash_points",
    "uvicorn.protocols.http.auto",
    "uvicorn.protocols.websockets.auto",
)

for name in MODULES:
    import_module(name)
import_module("bot.actions").load_actions()
import_module("tests.support.guard_cache").cache_guards()
# Building the tree of commands takes as long as running a short one.
typer.main.get_command = cache(typer.main.get_command)
list(typer.main.get_command(import_module("bot.cli").app).commands.values())  # imports each command
import_module("tests.support.deadlines").stretch_limits(["api", "chart"])
gc.freeze()
gc.enable()
