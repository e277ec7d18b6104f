"""`guest delsnapshot`: delete one snapshot of a guest, whose current data stays as it is."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from bot.actions.guest import binding, checks, outcome, paused
from bot.actions.guest import claims as guest_claims
from bot.actions.guest.facts import Facts
from bot.actions.guest.snapshots import storage
from bot.actions.guest.snapshots.effects import check_health
from bot.actions.guest.snapshots.facts import (
    GuestWithSnapshots,
    SnapshotArgs,
    SnapshotFacts,
    as_failure,
    check_exists,
    check_guest,
    preconditions,
    require_snapshot,
    snapshot_reads,
    warn_of_copies,
    with_dataset_reads,
)
from bot.actions.guest.snapshots.selection import SnapshotSelection
from bot.cluster.health.task_reads import tasks_of
from bot.cluster.pve.guests.needs import format_volumes
from bot.cluster.pve.guests.snapshots import Snapshot
from bot.cluster.pve.storage.snapshot_support import REPLICATION_PREFIX, SnapshotMethod, local_dataset
from bot.cluster.task_failures.rollbacks import find_failed_rollbacks, may_be_only_copy
from bot.core import overrides
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, Report, Severity, Step, Subcommand, blocker
from bot.core.claims import Claims
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import GuestList
from bot.core.i18n import Text
from bot.core.parsed_command import GuestEffect
from bot.core.reads import StagedReads
from bot.core.units import HOUR_S

SCRIPT_NAME = "delete-snapshot"
_COMMAND = '"$tool" delsnapshot "$id" "$name"'
_SCRIPT = f"""set -eu
tool=$1 id=$2 name=$3
{_COMMAND}
"""
_OVERDUE_S = HOUR_S


@dataclass(frozen=True)
class DeletionArgs(SnapshotArgs):
    guest: GuestList
    snapshot: SnapshotSelection

    def __post_init__(self) -> None:
        """Drop the guests that were only offered in a form, so that the request is not filed under them."""
        if not isinstance(self.snapshot, SnapshotSelection):  # one part of a list
            return
        offered = GuestList(self.guest).selectors
        chosen = {choice.guest for choice in self.snapshot.choices}
        if chosen < set(offered):
            object.__setattr__(self, "guest", GuestList(",".join(word for word in offered if word in chosen)))


def _reads(args: SnapshotArgs, facts: Facts) -> FollowupReads:
    """Test the disks in the second round if the first has not, as for a guest's further snapshots in a list."""
    first_round = snapshot_reads(args, facts)

    def second_round(later: Facts) -> FollowupReads:
        reads = with_dataset_reads(args, first_round).then(later)
        is_listed = GuestWithSnapshots.select(args, later).listed.find(args.snapshot) is not None
        if is_listed and later.volumes is NOT_QUERIED and "volumes" in first_round:
            return {**reads, "volumes": first_round["volumes"]}
        return reads

    return StagedReads(first_round, second_round)


def _check(args: SnapshotArgs, facts: Facts) -> list[Finding]:
    subject = GuestWithSnapshots.select(args, facts)
    snapshot = subject.find(args.snapshot)
    refused = (
        checks.check_node(subject.guest)
        or storage.check_missing(subject, args.snapshot)
        or check_guest(subject)
        or check_exists(subject, args.snapshot)
        or [*_check_replication(subject, snapshot)]
    )
    if refused:
        return refused
    findings = [*_check_only_copy(subject, snapshot), *storage.check_deletion(subject, snapshot)]
    if not any(finding.blocks for finding in overrides.apply(findings, args.accept)):
        findings += [*_describe(subject, snapshot), *warn_of_copies(subject)]
        findings += check_health(subject, findings)
    return overrides.with_offer(findings, "guest delsnapshot", args)


def _check_only_copy(subject: GuestWithSnapshots, snapshot: Snapshot) -> Iterator[Finding]:
    """Refuse every snapshot from before a failed rollback: its task does not say which one it used."""
    guest = subject.guest
    rollback = find_failed_rollbacks(tasks_of(subject.facts.health), guest.views.ids, guest.node).get(guest.id)
    if rollback and may_be_only_copy(rollback, snapshot.taken_s, snapshot.settings.disks, subject.storages):
        text = _AFTER_FAILED_ROLLBACK.format(guest=guest.label)
        yield blocker(text, _CHECK_FIRST.format(vmid=str(guest.id)), override=overrides.UNCHECKED)


def _check_replication(subject: GuestWithSnapshots, snapshot: Snapshot) -> Iterator[Finding]:
    """Refuse as Proxmox VE does while a job has no snapshot of its own to continue from, as after a rollback."""
    listed = subject.facts.volume_snapshots.by_node.get(subject.guest.node)
    replicated = {local_dataset(disk, subject.storages) for disk in subject.listed.current.disks if disk.replicate}
    datasets = replicated.intersection(subject.datasets(snapshot))
    for job in subject.replication_jobs:
        prefix = f"{REPLICATION_PREFIX}{job.id}_"
        if listed and not all(listed.has_prefix(dataset, prefix) for dataset in datasets):
            yield checks.offer(blocker(_NEEDED.format(job=job.id, name=snapshot.name)), "replication")


def _describe(subject: GuestWithSnapshots, snapshot: Snapshot) -> Iterator[Finding]:
    label = subject.guest.label
    yield Finding(Severity.WARNING, LOST.format(guest=label, time=subject.describe_time(snapshot)))
    yield from subject.quote_description(snapshot)
    if subject.runs and (volumes := subject.volumes_with(SnapshotMethod.INTERNAL_QCOW2, snapshot)):
        yield Finding(Severity.WARNING, _BLOCKS.format(guest=label, volumes=format_volumes(volumes)))
    if volumes := subject.volumes_with(SnapshotMethod.VOLUME_CHAIN, snapshot):
        yield Finding(Severity.NOTE, _MERGES.format(volumes=format_volumes(volumes)))


def _plan(args: SnapshotArgs, facts: Facts) -> tuple[Step, ...]:
    subject = GuestWithSnapshots.select(args, facts)
    guest = subject.guest
    snapshot = subject.find(args.snapshot)
    step = Step(
        guest.node,
        _summarize(args, facts),
        ("sh", "-c", _SCRIPT, SCRIPT_NAME, guest.tool, str(guest.id), args.snapshot),
        binding.guard(guest, require_snapshot(snapshot), *storage.require_for_deletion(subject, snapshot, args.accept)),
        timeout_s=_OVERDUE_S,
        key_commands=(_COMMAND,),
        kill_on_timeout=False,
    )
    return (step,)


def _claim(args: SnapshotArgs, facts: Facts, steps: tuple[Step, ...]) -> Claims:
    """Claim the storages that a merge fills, and those that need room for a new snapshot table."""
    subject = GuestWithSnapshots.select(args, facts)
    disks = subject.disks(subject.find(args.snapshot))
    merged = [write.storage for write in disks.merge_writes()]
    rewritten = [disk.storage for disk in disks.find_rewritten_images(subject.listed.volumes_beside(args.snapshot))]
    claims = guest_claims.claim_guest(subject.guest, steps)
    return guest_claims.with_space(
        claims, facts.model, subject.pools, subject.guest.node, fills=merged, needs=rewritten
    )


def _summarize(args: SnapshotArgs, facts: Facts) -> Text:
    guest = GuestWithSnapshots.select(args, facts).guest
    return SUMMARY.format(name=args.snapshot, guest=guest.label, node=guest.node)


def _report(args: SnapshotArgs, before: Facts, after: Facts) -> Report:
    subject = GuestWithSnapshots.select(args, after)
    snapshot = subject.listed.find(args.snapshot)
    failure = _HALF_DELETED if snapshot and snapshot.state else _NOT_DELETED
    result = subject.conclude(args.snapshot, _DONE, is_done=snapshot is None, failure=failure)
    if result.level is not Severity.GOOD:
        return result
    planned = GuestWithSnapshots.select(args, replace(before, approved=after.approved))  # one guest, also of a list
    waiting = paused.offer_after_deletion(planned.guest, subject.guest)
    return replace(result, findings=(*result.findings, *waiting), is_final=True)


SUMMARY = Text("Delete snapshot {name} of {guest} on {node}")
_DONE = Text("Snapshot {name} of {guest} is deleted")
_NOT_DELETED = Text("{guest} still has snapshot {name}")
_HALF_DELETED = Text("Snapshot {name} of {guest} is partly deleted, and cannot be rolled back to")
NO_UNDO = Text("A deleted snapshot cannot be restored")
LOST = Text(
    "{guest} can no longer be rolled back to its state of {time}. Its current data is not affected",
    code="guest.deletes-snapshot",
    traits=FindingTrait.LOSES_DATA | FindingTrait.SHOWN_TO_DELEGATES,
)
_AFTER_FAILED_ROLLBACK = Text(
    "The last rollback of {guest} failed. If it stopped halfway, this snapshot may be the only intact copy of the disks",
    code="guest.delsnapshot-after-failed-rollback",
    traits=FindingTrait.LOSES_DATA | FindingTrait.SHOWN_TO_DELEGATES,
)
_CHECK_FIRST = Text("Repeat the rollback, or check the guest's data first. To see the error: {suggestion}").suggest(
    "tasks {vmid}"
)
_BLOCKS = Text(
    "{guest} is blocked while QEMU removes the snapshot from {volumes}. For a large qcow2 image, that can take minutes",
    code="guest.delsnapshot-blocks",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
_MERGES = Text(
    "The snapshot's data is merged into {volumes}, which can take long",
    code="guest.snapshot-merges",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NEEDED = Text(
    "Proxmox VE keeps snapshot {name} until replication job {job} has run, because the job may need it",
    code="guest.snapshot-needed",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)

SUBCOMMAND = Subcommand(
    name="delsnapshot",
    effect=GuestEffect.USES_DISKS,
    summary=Text("Delete snapshots of guests"),
    form_title=Text("Delete snapshots"),
    help=Text(
        "The guest keeps its current data, but can no longer be rolled back to the snapshot. A name applies to "
        "each listed guest that has it, and GUEST/NAME only to that guest."
    ),
    examples=("guest delsnapshot web01 before-upgrade", "guest delsnapshot 100,102 100/monday,102/test"),
    args=DeletionArgs,
    facts=SnapshotFacts,
    followup_reads=_reads,
    report=_report,
    change=outcome.guest_change(
        summary=_summarize,
        check=_check,
        plan=_plan,
        preconditions=preconditions,
        claims=_claim,
        undo=lambda _args, _facts: NO_UNDO,
        failure_report=lambda args, before, after, _number: as_failure(_report(args, before, after)),
    ),
)
