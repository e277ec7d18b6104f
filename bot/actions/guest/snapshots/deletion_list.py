"""`guest delsnapshot` for several guests or several snapshots. Each deletion has its own checks, guard and step.

No deletion changes what a later one requires. A guard tests its snapshot's name and time, not the digest or the parent,
which Proxmox VE rewrites (pve-guest-common 6.0.16, AbstractConfig.pm: snapshot_delete).
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from bot.actions.guest.facts import Facts, Selected
from bot.actions.guest.lists.parts import GuestPart, format_labels, name_guest, split_off_snapshot
from bot.actions.guest.lists.request import ABOUT, ListRequest
from bot.actions.guest.snapshots import delete
from bot.actions.guest.snapshots.facts import DESCRIPTION, GuestWithSnapshots
from bot.actions.guest.snapshots.selection import TOO_MANY, SnapshotSelection
from bot.cluster.pve.guests.snapshots import Snapshot
from bot.core.action import Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import MAX_SELECTED
from bot.core.i18n import Text, UserError


class DeletionList(ListRequest):
    """With one name, it has a part for each guest, like any list. Otherwise it has one for each snapshot."""

    SUBCOMMAND = delete.SUBCOMMAND
    SUMMARY = delete.SUMMARY
    DONE = Text("Snapshots deleted: {guests}")

    @classmethod
    def is_list(cls, args: delete.DeletionArgs) -> bool:
        return super().is_list(args) or not args.snapshot.is_one_name

    @classmethod
    def split(cls, args: delete.DeletionArgs, facts: Facts) -> list[GuestPart]:
        guests = super().split(args, facts)
        if args.snapshot.is_one_name:
            return guests
        if facts.approved:
            return [split_off_snapshot(part, part.facts.approved_guest.snapshot, facts) for part in guests]
        listed = [part.guest.entry for part in guests]
        parts = []
        for part in guests:
            chosen = [choice.name for choice in args.snapshot.choices if choice.applies_to(part.guest.entry, listed)]
            parts += [split_off_snapshot(part, name, facts) for name in _in_order(part.guest, chosen)]
        if sum(_find(part) is not None for part in parts) > MAX_SELECTED:
            raise UserError(TOO_MANY)
        return parts

    @classmethod
    def narrow(cls, args: delete.DeletionArgs, parts: Sequence[GuestPart]) -> delete.DeletionArgs:
        selection = SnapshotSelection.of((name_guest(part.guest), part.args.snapshot) for part in parts)
        narrowed: delete.DeletionArgs = super().narrow(args, parts)
        return replace(narrowed, snapshot=selection)

    def is_in_wanted_state(self, guest: Selected) -> bool:
        subject = GuestWithSnapshots(guest)
        return _is_read(guest) and subject.listed.find(self.args.snapshot) is None

    def skips(self, part: GuestPart) -> bool:
        """Skip only a name that is meant for all guests, and that another has. Any other may be mistyped."""
        if not part.snapshot:
            return super().skips(part)
        if _find(part) or not _is_read(part.guest):
            return False
        listed = [*dict.fromkeys(other.guest.entry for other in self.listed)]
        for choice in self.args.snapshot.choices:
            if choice.guest and choice.name == part.snapshot and choice.applies_to(part.guest.entry, listed):
                return False
        return any(other.snapshot == part.snapshot and _find(other) for other in self.listed)

    def note_skipped(self, skipped: Sequence[GuestPart]) -> Finding:
        if self.args.snapshot.is_one_name:
            return super().note_skipped(skipped)
        return Finding(Severity.NOTE, _SKIPPED.format(snapshots=format_labels(skipped)))

    @cached_property
    def parts(self) -> Sequence[GuestPart]:
        """Give each part the list's `--accept`, which decides its warnings and its guard."""
        return [replace(part, args=replace(part.args, accept=self.args.accept)) for part in self.pending]

    def findings_of(self, part: GuestPart) -> Iterator[Finding]:
        """Name all that a guest loses in one warning, and say which snapshot any other finding is about."""
        if not part.snapshot:
            yield from part.findings
            return
        siblings = [other for other in self.parts if other.guest.entry == part.guest.entry]
        for finding in part.findings:
            others = self.parts if finding.code == DESCRIPTION.code else siblings  # a description names no guest
            is_shared = all(finding in other.findings for other in others)
            if finding.code == delete.LOST.code:
                yield replace(finding, text=_LOST.format(guest=part.guest.label, snapshots=_list_times(siblings)))
            elif is_shared or "name" in finding.text.placeholders:
                yield finding
            else:
                text = ABOUT.format(guests=format_labels([part]), finding=finding.text)
                yield replace(finding, text=text.with_code(finding.code))

    def summary(self) -> Text:
        guests = ", ".join(dict.fromkeys(part.guest.label for part in self.parts))
        nodes = ", ".join(dict.fromkeys(part.guest.node for part in self.parts))
        names = {part.args.snapshot for part in self.parts}
        if len(names) > 1:
            return _SUMMARY.format(n=len(self.parts), guest=guests, node=nodes)
        return self.SUMMARY.format(name=str(names.pop()), guest=guests, node=nodes)

    def undo(self) -> Text:
        return delete.NO_UNDO


def _is_read(guest: Selected) -> bool:
    return guest.node in GuestWithSnapshots(guest).facts.snapshots.by_node


def _find(part: GuestPart) -> Snapshot | None:
    return GuestWithSnapshots(part.guest).listed.find(part.snapshot)


def _in_order(guest: Selected, names: Sequence[str]) -> list[str]:
    """Put the oldest first, so that a run that ends early keeps the newest.

    While the guest's snapshots are unknown, one name is enough to have them read, or to be refused.
    """
    if not _is_read(guest):
        return [*names[:1]]
    existing = [snapshot.name for snapshot in GuestWithSnapshots(guest).listed.snapshots if snapshot.name in names]
    return [*dict.fromkeys((*existing, *names))]


def _list_times(parts: Sequence[GuestPart]) -> str:
    snapshots = filter(None, map(_find, parts))
    return ", ".join(f"{snapshot.name} ({GuestWithSnapshots.describe_time(snapshot)})" for snapshot in snapshots)


_SUMMARY = Text("Delete {n} snapshots of {guest} on {node}")
_LOST = Text(
    "{guest} can no longer be rolled back to {snapshots}. Its current data is not affected",
    code="guest.deletes-snapshots",
    traits=FindingTrait.LOSES_DATA | FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_SKIPPED = Text(
    "Skipped, because there is no such snapshot: {snapshots}",
    code="guest.snapshots-skipped",
    traits=FindingTrait.CAUTION | FindingTrait.SHOWN_TO_DELEGATES,
)
