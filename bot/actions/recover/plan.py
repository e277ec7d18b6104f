"""The plan of `recover`.

A guest's move and start are separate steps, each with the full guard. If the node returns just before the move and
starts the guest itself, the start here is refused; after the move, the node no longer has the config.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace

from bot.actions.recover import scripts
from bot.actions.recover.abandoning import describe_for_record
from bot.actions.recover.args import Args
from bot.actions.recover.facts import (
    ABANDONED_DETAILS,
    DETACHED,
    TARGETS,
    TO_ABANDON,
    TO_START,
    TO_STOP,
    UNEVEN,
    WAS_RUNNING,
    Facts,
)
from bot.actions.recover.recovery import Move, Recovery
from bot.cluster.changes import guards
from bot.cluster.changes.abandoned_guests import ABANDONED_SUFFIX
from bot.cluster.changes.absence import require_same_ring, require_silence
from bot.cluster.changes.guest_runs import with_unfinished_steps
from bot.cluster.changes.off_proof import ask_about_accepted
from bot.cluster.changes.power import confirm_off_step
from bot.cluster.operations.fencing import ATTEST_NOT_WORKING, fence_step
from bot.cluster.operations.guests.scripts import RUNNING, RUNNING_NAME
from bot.cluster.operations.replication_jobs import stop_job_step
from bot.cluster.placement.guest import Guest
from bot.cluster.pve.recovery_state import note_path
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.cluster.quorum.votes import as_votes
from bot.core.action import Json, Step, Votes
from bot.core.bmc import Power
from bot.core.claims import Claims, ClaimType, guest_key
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.step_intents import AbandonGuest, RecoverGuest, StartGuests

_VERIFY_S = 120
_LISTED_GUESTS_MAX = 12
_NO_TARGET = "-"  # no later `recover` acts on a start note with this target, but `return` reports the stopped guest


def summary(args: Args, facts: Facts) -> Text:
    recovery = Recovery(args, facts)
    n, abandoned = sum(move.starts or not move.is_moved for move in recovery.moves), len(recovery.abandoned)
    text = RECOVER if not abandoned else RECOVER_AND_ABANDON if n else ABANDON_ONLY
    text = (text if n or abandoned else _DISABLE_ONLY).format(n=n, abandoned=abandoned, node=args.node)
    return _AFTER_FENCING.format(summary=text) if args.fence else text


def plan(args: Args, facts: Facts) -> tuple[Step, ...]:
    recovery = Recovery(args, facts)
    return (
        *([replace(fence_step(args.node, facts, facts.power), phase=_FENCING)] if args.fence else []),
        *(_stop_job_step(recovery, job) for job in recovery.jobs_to_stop),
        *(
            replace(step, phase=_phase(recovery, move))
            for move in recovery.moves
            for step in _guest_steps(recovery, move)
        ),
        *(_abandon_step(recovery, guest) for guest in recovery.abandoned),
        *_verify_steps(recovery),
    )


def _phase(recovery: Recovery, move: Move) -> Text:
    """Say where each guest goes, because the card shows only the phases."""
    if len(recovery.moves) <= _LISTED_GUESTS_MAX:
        return (_START_ON if move.starts else _MOVE_TO).format(guest=move.guest.label, target=move.target.node)
    counts = Counter(other.target.node for other in recovery.moves)
    routes = (_GUESTS_TO.format(n=count, target=target) for target, count in sorted(counts.items()))
    return join_texts(routes, ", ")


def _stop_job_step(recovery: Recovery, job: ReplicationJob) -> Step:
    executor = next((move.target.node for move in recovery.moves if move.guest.id == job.guest), recovery.hosts[0])
    guard = guards.build_guard(*_node_guards(recovery, executor))
    return replace(stop_job_step(job, executor, guard), phase=_STOPPING_JOBS)


def _guest_steps(recovery: Recovery, move: Move) -> Iterator[Step]:
    guest, target = move.guest, move.target.node
    progress, note = recovery.progress, note_path(recovery.node, guest.id)
    pending = f"{target} {progress.notes[guest.id].digest if move.is_moved else progress.digests[guest.id]}"
    if recovery.args.fence or recovery.facts.verdict(recovery.node).is_off:
        yield confirm_off_step(recovery.node, recovery.facts.power.bmcs[recovery.node])
    if not move.is_moved:
        yield _move_step(recovery, move, note)
    if move.starts:
        up_s = recovery.startup.of(guest.id).up_s
        words = (scripts.tool(guest), str(guest.id), note, pending, str(up_s), "unlock" if move.unlocks else "")
        edited = scripts.require_noted_config(guest, target, note) if move.target.missing else ""
        yield Step(
            target,
            START.format(guest=guest.label),
            ("sh", "-c", scripts.START, scripts.START_NAME, *words),
            _guard(recovery, guest, on=target, owner=target, config=edited),
            timeout_s=scripts.START_TIMEOUT_S + _VERIFY_S + up_s,
            key_commands=(*[scripts.UNLOCK_COMMAND] * move.unlocks, scripts.START_COMMAND),
            declares=StartGuests((guest.id,)),
        )


def _move_step(recovery: Recovery, move: Move, note: str) -> Step:
    guest, target, missing = move.guest, move.target.node, move.target.missing
    paths: tuple[str, ...] = scripts.config_path(guest, recovery.node), scripts.config_path(guest, target), note
    starts_on = target if move.starts else _NO_TARGET if recovery.may_have_run(guest) else ""
    if missing:
        title = _MOVE_WITHOUT.format(guest=guest.label, target=target, disks=", ".join(disk.key for disk in missing))
        volumes = " ".join(disk.volume for disk in missing)
        argv = ("sh", "-c", scripts.DETACH, scripts.DETACH_NAME, *paths, starts_on, volumes)
    else:
        title = MOVE.format(guest=guest.label, target=target)
        pending = f"{starts_on} {recovery.progress.digests[guest.id]}" if starts_on else ""
        argv = ("sh", "-c", scripts.MOVE, scripts.MOVE_NAME, *paths, pending)
    guard = _guard(recovery, guest, on=target, owner=recovery.node)
    intent = RecoverGuest(guest.id, leaves_disks=bool(missing))
    return Step(target, title, argv, guard, key_commands=(scripts.MOVE_COMMAND,), declares=intent)


def _abandon_step(recovery: Recovery, guest: Guest) -> Step:
    """Put the config beside the guest's disks, also if HA has moved it. Renaming it back then undoes the step."""
    executor = recovery.hosts[0]
    path = scripts.config_path(guest, guest.node)
    aside = scripts.config_path(guest, recovery.node) + ABANDONED_SUFFIX
    is_moved = guest.node != recovery.node
    config = scripts.require_volume(guest, recovery.facts.model.local_disks(guest)[0].volume) if is_moved else ""
    return Step(
        executor,
        ABANDON.format(guest=guest.label),
        ("sh", "-c", scripts.ABANDON, scripts.ABANDON_NAME, path, aside),
        _guard(recovery, guest, on=executor, owner=recovery.node, config=config),
        key_commands=(scripts.MOVE_COMMAND,),
        phase=ABANDON.format(guest=guest.label) if len(recovery.abandoned) <= _LISTED_GUESTS_MAX else ABANDONING,
        declares=AbandonGuest(guest.id),
    )


def _verify_steps(recovery: Recovery) -> Iterator[Step]:
    """Ask each target. The cluster's guest list shows the dead node's last status for minutes."""
    for intake in recovery.intakes:
        argv = ("sh", "-c", RUNNING, RUNNING_NAME, *(str(guest.id) for guest in intake.guests))
        yield Step(intake.node, VERIFY.format(node=intake.node), argv, timeout_s=_VERIFY_S, wait=True, phase=VERIFYING)


def _guard(recovery: Recovery, guest: Guest, *, on: NodeName, owner: NodeName, config: str = "") -> str:
    config = config or scripts.require_config(guest, owner, recovery.progress.digests[guest.id])
    return guards.build_guard(*_node_guards(recovery, on), config, scripts.require_no_ha(guest))


def _node_guards(recovery: Recovery, on: NodeName) -> tuple[str, ...]:
    """Read the membership last, because the probes take seconds."""
    absence = recovery.absence
    return (
        guards.require_hostname(on),
        guards.require_cluster_name(absence.views.name),
        require_silence(recovery.node, absence.views.ids.get(recovery.node), absence.addresses),
        *require_same_ring(absence.ring[on]),
    )


def preconditions(args: Args, facts: Facts) -> dict[str, Json]:
    recovery = Recovery(args, facts)
    view = recovery.absence.view
    optional: dict[str, Json] = {
        TO_STOP: [job.id for job in recovery.jobs_to_stop],
        DETACHED: {
            str(move.guest.id): [disk.volume for disk in move.target.missing]
            for move in recovery.moves
            if move.target.missing
        },
        WAS_RUNNING: {str(vmid): ran for vmid, ran in recovery.was_running.items()},
        ABANDONED_DETAILS: describe_for_record(recovery),
        UNEVEN: [move.guest.id for move in recovery.moves if move.target.replica and move.target.replica.ahead],
    }
    return {
        **{key: value for key, value in optional.items() if value},
        "cluster": facts.views.name,
        "config_version": facts.version,
        "node": args.node,
        "ring": [*sorted(view.member_ids)],
        "ring_id": view.ring,
        "expected": view.expected,
        **({"power": _approved_power(recovery)} if args.fence else {}),
        TARGETS: {str(move.guest.id): move.target.node for move in recovery.moves},
        TO_START: [move.guest.id for move in recovery.moves if move.starts],
        TO_ABANDON: [guest.id for guest in recovery.abandoned],
    }


def _approved_power(recovery: Recovery) -> Json:
    """Keep the approval if someone has powered the node off meanwhile, but not if they have powered it on."""
    now = str(recovery.power)
    return recovery.facts.rechecked.get("power", now) if recovery.power is Power.OFF else now


def claim(args: Args, facts: Facts, _steps: tuple[Step, ...]) -> Claims:
    """Name no other absent node: only this one is proven or stated to be off, so a step may still run on the others."""
    recovery = Recovery(args, facts)
    guests = [move.guest for move in recovery.moves if move.starts or not move.is_moved]
    keys = frozenset(guest_key(guest.id) for guest in (*guests, *recovery.abandoned))
    return Claims(ClaimType.EMERGENCY, guests=keys, nodes=frozenset({args.node}))


def votes(args: Args, facts: Facts) -> tuple[Votes, Votes]:
    now = as_votes(Recovery(args, facts).absence.view)
    return now, now


def undo(args: Args, _facts: Facts) -> Text:
    recovery = Recovery(args, _facts)
    if not recovery.absence.is_listed:
        return _undo_for_removed_node(recovery)
    has_replicas = any(recovery.reversed_jobs(move) for move in recovery.moves)
    disables_jobs = any(not job.is_being_removed for job in recovery.jobs_to_stop)
    parts = (
        (_UNDO_REPLICATED if has_replicas else UNDO, recovery.moves),
        (_UNDO_ABANDON, recovery.abandoned),
        (_UNDO_DISABLE, disables_jobs and not (has_replicas or recovery.abandoned)),
    )
    sentences = [text.format(node=args.node, suffix=ABANDONED_SUFFIX) for text, applies in parts if applies]
    details = join_texts(sentences or [_UNDO_DELETE], ". ")
    if args.fence and has_replicas:  # the card shows only the first line
        return join_texts((_UNDO_OVERWRITES.format(node=args.node), details), "\n")
    return details


def _undo_for_removed_node(recovery: Recovery) -> Text:
    sentences = [_NO_RETURN.format(node=recovery.node)]
    if recovery.abandoned:
        sentences.append(_UNDO_ABANDON.format(suffix=ABANDONED_SUFFIX))
    return join_texts(sentences, ". ")


def attestation(args: Args, _facts: Facts) -> Text | None:
    verdict = _facts.verdict(args.node)
    if not (args.fence or verdict.is_off):
        question = ask_about_accepted([verdict]) or ATTEST_OFF.format(node=args.node)
        return with_unfinished_steps(question, [args.node], _facts.views)
    majority = _facts.views.possible_majority
    return ATTEST_NOT_WORKING.format(nodes=", ".join(majority)) if majority else None


RECOVER = Text("Recover {n} {n:guest|guests} from {node}")
RECOVER_AND_ABANDON = Text("Recover {n} {n:guest|guests} from {node}, and abandon {abandoned}")
ABANDON_ONLY = Text("Abandon {abandoned} {abandoned:guest|guests} of {node}")
RECOVERING, ABANDONING, VERIFYING = Text("Recover the guests"), Text("Abandon guests"), Text("Check the result")
MOVE = Text("Move the config of {guest} to {target}")
START = Text("Start {guest}")
ABANDON = Text("Set the config of {guest} aside")
VERIFY = Text("Check that the recovered guests run on {node}")
UNDO = Text("`return {node}` migrates the guests back")
_UNDO_REPLICATED = Text(
    "`return {node}` migrates back the guests without newer data there. The others need `--accept replication`, "
    "which overwrites that data"
)
_UNDO_DISABLE = Text("`return {node} --accept replication` resumes replication, which overwrites the newer data there")
_UNDO_ABANDON = Text("While an abandoned guest's ID is free, rename its ID.conf{suffix} back to ID.conf")
_UNDO_OVERWRITES = Text("Run `return {node}`. A migration back, also by HA, overwrites the newer data there")
_NO_RETURN = Text("{node} has been removed from the cluster, so no guest or replication job can return to it")
_START_ON = Text("{guest} → {target}")
_MOVE_TO = Text("{guest} → {target}, stays stopped")
_GUESTS_TO = Text("{n} {n:guest|guests} → {target}")
_UNDO_DELETE = Text("Create the jobs again")
_DISABLE_ONLY = Text("Disable replication to {node}")
_AFTER_FENCING = Text("{summary}, after cutting its power")
_FENCING = Text("Fence the node")
_STOPPING_JOBS = Text("Stop replication")
_MOVE_WITHOUT = Text("Move the config of {guest} to {target}, without {disks}")
ATTEST_OFF = Text("How do you know that {node} is powered off, and not just cut off from the network?")
