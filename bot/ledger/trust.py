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
    en="The audit log has been altered ({problem}), so no checkpoint is signed. Run pve-cluster-bot audit verify "
    "--config F",
    fr="Le journal d'audit a été altéré ({problem}) : aucun point de contrôle n'est signé. Lancez "
    "pve-cluster-bot audit verify --config F",
)
ANCHOR_UNTRUSTED = Text(
    en="external checkpoint {number} is not trusted ({problem}: {key}). If you used that key before, add its "
    "public key to audit.former_keys. Otherwise, find out who wrote the checkpoint and use a copy of the file "
    "without that line",
    fr="le point de contrôle externe {number} n'est pas fiable ({problem} : {key}). S'il s'agit d'une de vos "
    "anciennes clés, ajoutez sa clé publique à audit.former_keys. Sinon, identifiez son auteur et utilisez "
    "une copie du fichier sans cette ligne",
)
