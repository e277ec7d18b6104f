"""How this program is called in other systems' records."""

from __future__ import annotations

from importlib.metadata import version

NAME = "pve-cluster-bot"
VERSION = version(NAME)
