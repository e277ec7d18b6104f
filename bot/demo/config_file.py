"""The demo's config.toml. It leaves the groups and policies to their defaults, so that policy.toml may define them."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping
from typing import Any

import tomlkit

from bot.commands.policy import OPT_IN_ACTIONS
from bot.demo.bmcs import SimulatedBmcs
from bot.demo.cluster.handlers.unit_restart import RESTART_UNIT
from bot.demo.cluster.model.state import QNETD
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.nodes import SimulatedNodes

_HEADER = "# Overwritten each time the demo starts. Put your own settings in policy.toml, which is appended.\n"
_HOST = "127.0.0.1"
_CHANNELS = ("C0OPS", "C0NEW")
_ALICE = "T0LOCAL/U0ALICE"


def render_config(
    slack: Mapping[str, str], nodes: SimulatedNodes, login: str, policy: str, bmcs: SimulatedBmcs | None = None
) -> str:
    """Return the file's text. The shell user `login` acts as alice, and `policy` is the user's own TOML."""
    config: dict[str, Any] = {
        "slack": {"bot_token": "file:bot_token", "app_token": "file:app_token", **slack},
        "database": {"url": "sqlite:///bot.db"},
        # No checkpoint file, so that deleting bot.db resets the demo.
        "audit": {"key": "file:audit.key", "digest_reads": True},
    }
    config["clusters"] = {
        cluster.situation.layout.cluster: _cluster_table(cluster, channel, nodes, bmcs)
        for cluster, channel in zip(nodes.clusters, _CHANNELS, strict=True)
    }
    config["http"] = {"port": 0}
    settings = _parse_settings(policy)
    commands = settings.get("commands", {})
    if isinstance(commands, dict) and "restart-unit" not in commands:
        config["commands"] = {"restart-unit": RESTART_UNIT}
    if login and "people" not in settings:
        config["people"] = {"alice": {"accounts": [_ALICE], "logins": [login]}}
    # A rule needs a requirement. This one is the default, so the rule only enables the actions.
    rule = {"actions": sorted(OPT_IN_ACTIONS), "approve_within_min": 240}
    opt_in = tomlkit.dumps({"policy": [rule]})
    return f"{_HEADER}{tomlkit.dumps(config)}\n{opt_in}\n{policy}"


def _cluster_table(
    cluster: SimulatedCluster, channel: str, nodes: SimulatedNodes, bmcs: SimulatedBmcs | None
) -> dict[str, object]:
    listed = tomlkit.array().multiline(multiline=True)
    for node in cluster.situation.layout.nodes:
        entry = tomlkit.inline_table()
        entry.update(name=node, host=_HOST, port=nodes.endpoints[node].port)
        listed.append(entry)
    return {
        "channels": [channel],
        **({"default": True} if cluster is nodes.clusters[0] else {}),
        "nodes": listed,
        "qnetd": {"name": QNETD, "host": _HOST, "port": nodes.qnetd_endpoint(cluster).port},
        **({"bmc": {node: bmcs.table(node) for node in cluster.situation.layout.nodes}} if bmcs else {}),
    }


def _parse_settings(text: str) -> dict[str, Any]:
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError:  # reported when the config is loaded
        return {}
