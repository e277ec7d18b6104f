"""What people read of the ledger's checkpoints: a line in the audit channel, a receipt in a request's thread. Pure."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from bot.action import Finding, Level
from bot.checkpoint import Receipt, Signed
from bot.event import canonical
from bot.message import Letter
from bot.moments import moment
from bot.request import Request
from bot.slack import parts
from bot.slack.parts import Part
from bot.text import Language, Text


@dataclass(frozen=True)
class Witness:
    """*channel*: where people read of the ledger, "" for nowhere."""

    now_us: Callable[[], int]
    language: Language = "en"
    channel: str = ""

    def anchored(self, signed: Signed) -> tuple[Letter, ...]:
        """Who reads it can compare it one day: whoever changes the database cannot change what people have seen."""
        one = signed.checkpoint
        text = ANCHORED.fill(number=one.number, size=one.size, moment=moment(one.at_us), key=one.key_id)
        return self._to_channel([*self._said(Level.NOTE, text), *parts.preformatted(signed.line)])

    def broken(self, why: Text) -> tuple[Letter, ...]:
        return self._to_channel(self._said(Level.BAD, why))

    def receipt(self, request: Request, receipt: Receipt) -> tuple[Letter, ...]:
        """In the thread of *request*; enough to verify it with `verify_audit.py` and nothing else."""
        one = receipt.signed.checkpoint
        text = RECEIPT.fill(id=request.id, seq=receipt.seq, number=one.number, size=one.size, bytes=receipt.bytes)
        drawn = [*self._said(Level.NOTE, text), *parts.preformatted(canonical(receipt.told))]
        return (parts.letter(f"{request.channel}#{request.id}/{request.requester.user}", drawn, self.now_us()),)

    def _to_channel(self, drawn: list[Part]) -> tuple[Letter, ...]:
        return (parts.letter(self.channel, drawn, self.now_us()),) if self.channel else ()

    def _said(self, level: Level, text: Text) -> list[Part]:
        return parts.finding(Finding(level, text), self.language)


ANCHORED = Text(
    code="audit.checkpoint",
    en="Checkpoint {number} of the ledger: {size} events, {moment}, signed by key {key}",
    fr="Point de contrôle {number} du registre : {size} événements, {moment}, signé par la clé {key}",
)
RECEIPT = Text(
    code="audit.receipt",
    en="Receipt for request {id}: event {seq} is in checkpoint {number} of {size} events; the proof has {bytes} bytes. "
    "Save the lines below in a file and run verify_audit.py on it",
    fr="Reçu pour la demande {id} : l'événement {seq} est dans le point de contrôle {number} de {size} événements ; la "
    "preuve a {bytes} octets. Enregistrez les lignes ci-dessous dans un fichier et lancez verify_audit.py dessus",
)
