"""What a running corosync goes by, against the corosync.conf with which it would start again. Pure.

Of a key that it does not change while it runs corosync keeps the old value in its map (cfg.c); but a port it shows as the new
one, and keeps its sockets (seen with 3.1.7): so those are looked at.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from bot.cluster.conf.diff import IMMUTABLE_KEYS, RESTART_KEYS
from bot.cluster.conf.model import CorosyncConf, is_ip, link_port, link_transport
from bot.cluster.conf.parser import Section
from bot.cluster.corosync.cmap import LoadedTotem
from bot.cluster.host.udp_sockets import UdpSockets
from bot.core.names import NodeName

_DEFAULTS = {"version": "2", "transport": "knet", "secauth": "off", "crypto_model": "nss"}
_SECAUTH_DEFAULTS = {
    "crypto_cipher": "aes256",
    "crypto_hash": "sha256",
}  # with secauth, where nothing else is said (totemconfig.c)
# It is said by cipher and hash, and only they count.
_COMPARED_INDIRECTLY = frozenset({"secauth", "mcastport"})


@dataclass(frozen=True)
class TotemDifference:
    """A key of the section totem: the value that *runs* and that of the *file*; "" for none."""

    key: str
    runs: str
    file: str


def incompatible_settings(loaded: LoadedTotem, root: Section) -> Iterator[TotemDifference]:
    """Where nodes that have the one and nodes that have the other do not talk, or are not of one cluster."""
    yield from _compare(IMMUTABLE_KEYS - _COMPARED_INDIRECTLY, loaded, root)


def pending_restart_settings(loaded: LoadedTotem, root: Section) -> Iterator[TotemDifference]:
    """What a start brings into force."""
    yield from _compare(RESTART_KEYS, loaded, root)


def unbound_links(node: NodeName, sockets: UdpSockets, conf: CorosyncConf) -> Iterator[tuple[int, str, int]]:
    """Link, address and port of *node* by the file, where its running corosync has no socket."""
    listed = conf.nodes.get(node)
    for link, address in sorted(listed.addresses.items()) if listed else ():
        port = link_port(conf.root, link)
        if is_ip(address) and link_transport(conf.root, link) == "udp" and not sockets.has(address, port):
            yield link, address, port


def _compare(keys: frozenset[str], loaded: LoadedTotem, root: Section) -> Iterator[TotemDifference]:
    written = {key: found.value for key in (*keys, *_COMPARED_INDIRECTLY) if (found := root.last("totem", key))}
    for key in sorted(keys):
        runs, file = _effective(key, loaded.settings), _effective(key, written)
        if runs != file:
            yield TotemDifference(key, runs, file)


def _effective(key: str, settings: Mapping[str, str]) -> str:
    if key in _SECAUTH_DEFAULTS:
        return settings.get(key, _SECAUTH_DEFAULTS[key] if settings.get("secauth") == "on" else "none")
    return settings.get(key, _DEFAULTS.get(key, ""))
