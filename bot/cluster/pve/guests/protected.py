"""Refusals that keep the guests listed in `protected_guests` running."""

from collections.abc import Iterable, Iterator

from bot.core.action import Finding, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text


def check_shutdown(protected: frozenset[int], ids: Iterable[int]) -> Iterator[Finding]:
    if vmids := sorted(protected.intersection(ids)):
        yield blocker(SHUTDOWN.format(guests=", ".join(map(str, vmids))), UNPROTECT)


def check_migration(protected: frozenset[int], sids: Iterable[str]) -> Iterator[Finding]:
    """Refuse to migrate protected containers among the running guests `sids`. VMs migrate live."""
    if containers := sorted({f"ct:{id_}" for id_ in protected}.intersection(sids)):
        yield blocker(RESTART.format(guests=", ".join(containers)), UNPROTECT)


SHUTDOWN = Text(
    "Protected guests cannot be shut down: {guests}",
    code="guests.protected-shutdown",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
RESTART = Text(
    "Migration would restart these protected containers: {guests}",
    code="guests.protected-restart",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
UNPROTECT = Text(
    "Handle these guests in Proxmox VE, or remove them from protected_guests in the bot's configuration"
).with_web_link()
