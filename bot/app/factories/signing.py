"""What the configuration says of the ledger's seals: who signs, whose signatures count, what lies elsewhere."""

from __future__ import annotations

from sqlalchemy import Engine

from bot.config.loader import Config, resolve_token
from bot.connectors.anchors import FileAnchor
from bot.ledger.checkpoint import Keyring, Signer, parse_public_key
from bot.ledger.mac import NO_MAC, RowMac
from bot.store import RestoreGate, TrustSources

MAC_CONTEXT = b"pve-cluster-bot stamps 1"


def load_signer(config: Config) -> Signer | None:
    """None: nothing is signed. Raise `Refused` if its key is not where it is said to be, or is none."""
    return Signer.of(resolve_token(config.audit.key, config.folder), _former_keys(config)) if config.audit.key else None


def build_row_mac(config: Config) -> RowMac:
    """By which the bot knows again what it wrote. Raise `Refused` as `signer` does."""
    own = load_signer(config)
    return RowMac(own.derive_key(MAC_CONTEXT)) if own else NO_MAC


def load_keyring(config: Config) -> Keyring:
    """The keys whose signatures count: the one in use, and those before it."""
    own = load_signer(config)
    return own.keyring if own else Keyring.of(_former_keys(config))


def _former_keys(config: Config) -> list[bytes]:
    return [parse_public_key(one) for one in config.audit.former_keys]


def file_anchor(config: Config) -> FileAnchor | None:
    return FileAnchor(config.audit.file) if config.audit.file else None


def load_trust(config: Config) -> TrustSources:
    """By what the ledger is judged: the keys of the configuration, and what is kept outside of the database."""
    known, file = load_keyring(config), file_anchor(config)
    return TrustSources(known if known.keys else None, [*file.all()] if file else [], file.missing if file else None)


def build_restore_gate(config: Config, engine: Engine) -> RestoreGate:
    """Open at once where nothing is kept elsewhere."""
    file = file_anchor(config)
    if file is None:
        return RestoreGate(engine, lambda: None, Keyring({}))
    return RestoreGate(engine, file.last, load_keyring(config), lambda: file.missing)
