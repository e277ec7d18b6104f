"""Recognize a command that interrupts a service on which HA's watchdog depends."""

from __future__ import annotations

import re
from fnmatch import fnmatchcase

_SERVICES = ("corosync", "pve-cluster", "pmxcfs", "pve-ha-crm", "pve-ha-lrm", "watchdog-mux", "networking")
_INTERRUPTION = re.compile(r"(?:[a-z-]+-|cond)?restart|stop|freeze|force-reload|p?kill|killall")
_PROGRAM_FOLDER = re.compile(r"(?:/usr)?/s?bin/|/etc/init\.d/")


def find_fencing_services(argv: tuple[str, ...]) -> list[str]:
    """Match words in any order, because a script gets its verb or its service as a later argument."""
    words = set(re.findall(r"[\w./@*?$-]+", _PROGRAM_FOLDER.sub(" ", " ".join(argv))))
    stops_now = "--now" in words and not words.isdisjoint({"disable", "mask"})
    if not stops_now and not any(map(_INTERRUPTION.fullmatch, words)):
        return []
    patterns = [word.removesuffix(".service") for word in words if word != "*" or word in argv]
    return [service for service in _SERVICES if any(fnmatchcase(service, pattern) for pattern in patterns)]
