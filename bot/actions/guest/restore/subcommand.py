"""The plan of `guest restore`: one step, which holds only the new VMID and its share of the storage."""

from bot.actions.guest import claims
from bot.actions.guest.restore import card, checks, report
from bot.actions.guest.restore.choice import restore_of
from bot.actions.guest.restore.facts import Args, Facts, Mode
from bot.actions.guest.restore.reads import followup_reads
from bot.cluster.operations.evacuate.plan import quorum_guard
from bot.cluster.operations.guests.steps import host_guard
from bot.cluster.operations.restore.step import require_unused_vmid, restore_step
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Change, Json, Step, Subcommand, Votes
from bot.core.claims import Claims, ClaimType, GuestStep, guest_key
from bot.core.i18n import Text
from bot.core.overrides import SPACE, accepts
from bot.core.parsed_command import GuestEffect
from bot.core.wording import guest_buttons

_SETTLE_S = 10


def _plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    restore = restore_of(args, facts)
    node, is_copy = restore.place.node, restore.mode is Mode.COPY
    guard = host_guard(
        node,
        facts,
        *(() if restore.views.is_unjoined(node) else (quorum_guard(),)),
        *(() if accepts(args.accept, SPACE) else facts.model.pools.require_room(restore.place.room.writes)),
        *require_unused_vmid(restore.vmid, is_copy=is_copy),
    )
    step = restore_step(
        node,
        kind=restore.kind,
        archive=restore.point.volume,
        vmid=restore.vmid,
        storage=restore.place.storage,
        is_copy=is_copy,
        guard=guard,
    )
    return (step,)


def _preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    restore = restore_of(args, facts)
    conf = restore.views.file
    # A copy has its original's name, which in a command still means the original.
    name = restore.config.name if restore.mode is Mode.RETURN else ""
    return {
        "cluster": restore.views.name,
        "config_version": conf.version if conf else None,
        "guest_name": name,
        **restore.planned.to_stored(),
    }


def _claim(args: Args, facts: Facts, _steps: tuple[Step, ...]) -> Claims:
    """Leave the original alone, and the storage too if it has room for all the restores that can run at once."""
    restore = restore_of(args, facts)
    planned = restore.planned
    key = guest_key(planned.vmid, planned.node if restore.views.is_unjoined(planned.node) else "")
    own = Claims(
        ClaimType.GUEST,
        guests=frozenset({key}),
        nodes=frozenset({planned.node}),
        steps=(GuestStep(0, planned.node, key),),
    )
    filled = [] if planned.is_small else [planned.storage]
    return claims.with_space(own, facts.model, facts.model.pools, planned.node, fills=filled, needs=[planned.storage])


def _predict_votes(_args: Args, facts: Facts) -> tuple[Votes | None, Votes | None]:
    best = facts.ha_facts.views.best
    now = as_votes(best) if best else None
    return now, now


_UNDO = Text("Remove guest {vmid} in Proxmox VE, without the option to destroy unreferenced disks").with_web_link()

SUBCOMMAND: Subcommand[Args, Facts] = Subcommand(
    name="restore",
    effect=GuestEffect.CHANGES_CONFIG,
    button_label=guest_buttons.RESTORE,
    summary=Text("Restore a backup, without overwriting a guest"),
    form_title=Text("Restore a guest"),
    help=Text(
        "Restores the newest good backup, or one that `backups GUEST` lists. A guest that is gone returns under its "
        "own VMID, with its network. Beside an existing guest, or with `--as`, the result is a copy that is stopped "
        "and isolated."
    ),
    examples=("guest restore web01",),
    args=Args,
    facts=Facts,
    followup_reads=followup_reads,
    report=report.report,
    change=Change(
        summary=lambda args, facts: card.summarize(restore_of(args, facts)),
        check=checks.check,
        plan=_plan,
        preconditions=_preconditions,
        claims=_claim,
        guests=lambda args, facts: (restore_of(args, facts).points.vmid,),
        undo=lambda args, facts: _UNDO.format(vmid=str(restore_of(args, facts).vmid)),
        votes=_predict_votes,
        settle_s=_SETTLE_S,
        alternatives=checks.list_other_places,
        failure_report=report.failure_report,
    ),
)
