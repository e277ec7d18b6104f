"""Which keys differ between two corosync.conf, and which of them corosync takes only when it starts."""

from __future__ import annotations

from collections import Counter

from bot.cluster.conf.parser import Section

# cfg.c (3.1.9) puts back what cannot be changed while it runs; link_mode is taken without a word, and not applied.
RESTART_KEYS = frozenset({"link_mode", "netmtu", "threads", "ip_version", "knet_mtu", "knet_compression_model"})
# Nodes that have another value do not talk to each other, or are another cluster.
IMMUTABLE_KEYS = frozenset(
    {"cluster_name", "version", "transport", "secauth", "crypto_cipher", "crypto_hash", "crypto_model", "mcastport"}
)
TIMEOUT_KEYS = frozenset({"token", "token_coefficient", "consensus", "token_retransmits_before_loss_const", "hold"})
_VERSION = ("totem", "config_version")
KeyPath = tuple[str, ...]


def changed_keys(old: Section, new: Section) -> list[KeyPath]:
    """The path of each key that one of them has otherwise, or has not; but for config_version."""
    before, after = _values(old), _values(new)
    found = {path for path, _ in (before - after) | (after - before)}
    return sorted(found - {_VERSION})


def needs_restart(path: KeyPath) -> bool:
    return path[0] == "system" or (path[0] == "totem" and path[-1] in RESTART_KEYS)


def is_immutable(path: KeyPath) -> bool:
    return path[0] == "totem" and path[-1] in IMMUTABLE_KEYS


def _values(root: Section) -> Counter[tuple[KeyPath, tuple[str, ...]]]:
    """Every value of every key, with the section it is in: which of several interfaces is told by its linknumber."""
    return Counter(
        ((*path, setting.key), (section.get("linknumber"), section.get("name"), setting.value))
        for path, section in root.walk()
        for setting in section.settings
    )
