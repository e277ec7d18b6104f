"""Everything that forbids `qdevice remove` besides, whoever approves."""

from __future__ import annotations

from bot.text import Text

NOTHING = Text(
    code="qdevice.nothing-to-remove",
    en="No QDevice is configured, and nothing is left of one on any node",
    fr="Aucun QDevice n'est configuré, et il n'en reste rien sur aucun nœud",
)
