"""Reasons to distrust a ledger or an anchored checkpoint, shared by the store and the checkpointer."""

from __future__ import annotations

from bot.core.i18n import Text, UserError
from bot.ledger.checkpoint import Keyring, SignedCheckpoint


class LedgerIntegrityError(UserError):
    """The ledger was altered and must not be signed. `problem` describes the first bad row."""

    def __init__(self, problem: str) -> None:
        super().__init__(BROKEN.format(problem=problem))
        self.problem = problem


def require_trusted_anchor(anchor: SignedCheckpoint, keyring: Keyring) -> None:
    """Raise `UserError` unless a trusted key signed the anchor. Anyone with write access could have added it."""
    one = anchor.checkpoint
    if problem := keyring.checkpoint_error(anchor):
        raise UserError(ANCHOR_UNTRUSTED.format(number=one.number, problem=problem, key=one.key_id))


BROKEN = Text(
    code="audit.log-altered",
    en="The ledger is not as it was written ({problem}), so no checkpoint is signed: pve-cluster-bot audit verify --config F",
    fr="Le registre n'est pas tel qu'il fut écrit ({problem}), donc aucun point de contrôle n'est signé : "
    "pve-cluster-bot audit verify --config F",
)
ANCHOR_UNTRUSTED = Text(
    en="checkpoint {number}, kept elsewhere, cannot be relied upon ({problem}: {key}); if that key was in use before, "
    "add its public key to audit.former_keys; if not, find out who wrote it, and name a copy of the file without that line",
    fr="le point de contrôle {number}, gardé ailleurs, n'est pas fiable ({problem} : {key}) ; si cette clé servait avant, "
    "ajoutez sa clé publique à audit.former_keys ; sinon, cherchez qui l'a écrit et indiquez une copie du fichier sans cette ligne",
)
