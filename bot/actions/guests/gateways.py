"""Note a guest whose settings give it several default gateways. It may have routing rules of its own for that."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from bot.actions.guests.facts import Facts, ListedGuest
from bot.cluster.parsing.property_string import parse_boolean, parse_properties
from bot.cluster.pve.resources import LXC
from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName

_FAMILIES = {"gw": "IPv4", "gw6": "IPv6"}


def check_gateways(guest: ListedGuest, facts: Facts) -> Iterator[Finding]:
    listed = facts.guest_snapshots.by_node.get(guest.source)
    interfaces = _address_settings(guest, listed.current.options) if listed else {}
    for option, family in _FAMILIES.items():
        keys = [key for key, value in interfaces.items() if parse_properties(value).get(option)]
        if len(keys) > 1:
            text = _SEVERAL.format(keys=", ".join(keys), family=family)
            yield Finding(Severity.NOTE, text, _KEEP_ONE, subject=Subject((NodeName(guest.node),), (guest.id,)))


def _address_settings(guest: ListedGuest, options: Mapping[str, str]) -> dict[str, str]:
    """Return the option with the addresses of each connected interface. A VM gets them only from a cloud-init image."""
    if guest.kind != LXC and not any("cloudinit" in value and "media=cdrom" in value for value in options.values()):
        return {}
    settings = {}
    for key, value in options.items():
        nic = re.fullmatch(r"net(\d+)", key)
        if nic and not parse_boolean(parse_properties(value).get("link_down")):
            address_key = key if guest.kind == LXC else f"ipconfig{nic[1]}"
            settings[address_key] = options.get(address_key, "")
    return settings


_SEVERAL = Text(
    "{keys} each set a default {family} gateway, so replies can leave by the wrong interface",
    code="guest.several-gateways",
)
_KEEP_ONE = Text("Unless the guest has routing rules of its own, keep only one gateway")
