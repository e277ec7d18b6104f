"""What the fork server loads once, so that the programs forked from it start quickly."""

import gc
from importlib import import_module

from bot.actions import load_actions
from bot.connectors.charts import renderer

MODULES = (
    "bot.cli",
    "bot.app.server",
    "bot.demo.run",
    "bot.store.admin.revisions",
    "bot.slack.api.check",
    "tests.chaos.crash_points",
)

for name in MODULES:
    import_module(name)
load_actions()
renderer.TIMEOUT_S = 300  # charts are drawn at low priority, so they are slow beside other tests
gc.freeze()
