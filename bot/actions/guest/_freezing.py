"""What snapshots and backups share about the risks of freezing a guest."""

from __future__ import annotations

import re
from collections.abc import Mapping

from bot.core.i18n import Text

_FUSE_ON = re.compile(r"(?:^|,)fuse=(?:1|on|yes|true)\b", re.IGNORECASE)


def allows_fuse(options: Mapping[str, str]) -> bool:
    """Return whether a freeze can deadlock the container (pve-container 6.1.10, LXC/Config.pm: $features_desc)."""
    return _FUSE_ON.search(options.get("features", "")) is not None


STOP_FIRST = Text("To avoid the freeze, shut the guest down first")
