"""The plan of `guest backup`: first a step that starts each node's task, then a wait that follows each."""

from bot.actions.guest import alternatives, binding, claims, outcome
from bot.actions.guest.backup import checks, hooks, report, scripts
from bot.actions.guest.backup.facts import STORAGE_KEY, Args, Facts, NodeBackup, followup_reads, plan_backups
from bot.actions.guest.backup.job_settings import choose_excluded_paths, choose_options
from bot.actions.guest.backup.protection import is_protected
from bot.actions.guest.backup.room import guarded_writes, with_claimed_space
from bot.actions.guest.lists.parts import split
from bot.cluster.backups.listing import MARKER
from bot.cluster.changes.approved_guests import BACKUP_WRITES_KEY, LIST_KEY
from bot.cluster.pve.vzdump_jobs import EXCLUDE_PATH
from bot.core.action import Change, Json, Step, Subcommand, Votes
from bot.core.claims import Claims
from bot.core.i18n import Text, join_texts
from bot.core.parsed_command import GuestEffect
from bot.core.step_intents import FollowBackup
from bot.core.step_ticket import BACKGROUND_WAIT_NAME
from bot.core.units import DAY_S
from bot.core.wording import guest_buttons

_FOLLOW_S = 7 * DAY_S
# These override vzdump.conf and the storage (pve-manager 9.2.11, VZDump.pm). With `--remove 0` alone, vzdump fails
# once the retention's limit is reached. A hook script may do anything, and `--stop` would end another backup.
_SAFE_OPTIONS = {
    "mode": "snapshot",
    "remove": "0",
    "prune-backups": "keep-all=1",
    "lockwait": "0",
    "stop": "0",
    "script": "",
    "notes-template": f"{{{{guestname}}}}, {MARKER}",
}


def _start_step(backup: NodeBackup) -> Step:
    protected = "1" if is_protected(backup) else "0"
    options = {"storage": backup.storage_id, **_SAFE_OPTIONS, "protected": protected, **choose_options(backup)}
    words = [str(guest.id) for guest in backup.guests]
    for key, value in options.items():
        words += [f"--{key}", value]
    for path in choose_excluded_paths(backup):
        words += [f"--{EXCLUDE_PATH}", path]
    first, *others = backup.guests
    same_guests = (line for guest in others for line in binding.guest_lines(guest))
    return Step(
        backup.node,
        _START.format(guests=backup.labels, storage=backup.storage_id),
        ("sh", "-c", scripts.START, scripts.START_NAME, *words),
        binding.guard(first, *same_guests, *backup.pools.require_room(guarded_writes(backup))),
        timeout_s=scripts.START_S + 120,
        key_commands=(scripts.START_COMMAND,),
    )


def _plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    backups = plan_backups(args, facts)
    follow = ("sh", "-c", scripts.FOLLOW, BACKGROUND_WAIT_NAME)
    waits = (
        Step(
            backup.node,
            _FOLLOW.format(node=backup.node),
            follow,
            timeout_s=_FOLLOW_S,
            wait=True,
            declares=FollowBackup(),
        )
        for backup in backups
    )
    return (*map(_start_step, backups), *waits)


def _preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    backups = plan_backups(args, facts)
    guests = [
        binding.describe(guest) | {STORAGE_KEY: backup.storage_id} for backup in backups for guest in backup.guests
    ]
    writes: list[Json] = [
        [write.node, write.storage, write.size] for backup in backups for write in guarded_writes(backup)
    ]
    return {
        "cluster": guests[0]["cluster"],
        "config_version": guests[0]["config_version"],
        "backup_duration_s": max(backup.duration_s for backup in backups),
        **({BACKUP_WRITES_KEY: writes} if writes else {}),
        **hooks.preconditions(backups),
        LIST_KEY: [*guests],
    }


def _claim(args: Args, facts: Facts, steps: tuple[Step, ...]) -> Claims:
    """Also hold each node's vzdump, which runs one backup at a time."""
    parts = []
    for backup in plan_backups(args, facts):
        numbers = [number for number, step in enumerate(steps) if step.on == backup.node]
        own_steps = [steps[number] for number in numbers]
        guests = [claims.claim_guest(guest, own_steps, resources=[f"vzdump@{backup.node}"]) for guest in backup.guests]
        parts.append(with_claimed_space(claims.renumber(claims.merge(guests), numbers), backup))
    return claims.merge(parts)


def _summarize(args: Args, facts: Facts) -> Text:
    by_storage: dict[str, list[str]] = {}
    for backup in plan_backups(args, facts):
        by_storage.setdefault(backup.storage_id, []).append(backup.labels)
    targets = (_TARGET.format(guests=", ".join(labels), storage=id_) for id_, labels in by_storage.items())
    return _SUMMARY.format(targets=join_texts(targets, "; "))


def _predict_votes(args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    first = split(SUBCOMMAND, args, facts)[0]
    return outcome.predict_votes(first.args, first.facts)


_SUMMARY = Text("Back up {targets}")
_TARGET = Text("{guests} to {storage}")
_START = Text("Start the backup of {guests} to {storage}")
_FOLLOW = Text("Follow the task on {node}")
_UNDO = Text("A finished backup can be removed in Proxmox VE, or on Proxmox Backup Server")

SUBCOMMAND: Subcommand[Args, Facts] = Subcommand(
    name="backup",
    effect=GuestEffect.USES_DISKS,
    button_label=guest_buttons.BACK_UP,
    summary=Text("Back up guests now, without pruning"),
    form_title=Text("Back up a guest"),
    help=Text(
        "Uses the storage of the guest's backup job, or the one that `--storage` names. Nothing is pruned, and "
        "other changes can run meanwhile."
    ),
    examples=("guest backup web01",),
    args=Args,
    facts=Facts,
    followup_reads=followup_reads,
    report=report.report,
    change=Change(
        summary=_summarize,
        check=checks.check,
        plan=_plan,
        preconditions=_preconditions,
        claims=_claim,
        undo=lambda _args, _facts: _UNDO,
        votes=_predict_votes,
        failure_report=report.failure_report,
        alternatives=alternatives.list_other_storages,
    ),
)
