"""The refusals of `recover`. What approvers are told about the guests is in `notes`."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.recover import notes
from bot.actions.recover.args import Args
from bot.actions.recover.facts import Facts
from bot.actions.recover.recovery import Recovery
from bot.cluster.changes.guest_runs import warn_of_interruption
from bot.cluster.changes.off_proof import check_power
from bot.cluster.changes.way_back import warn_of_manual_boot
from bot.cluster.impact.storage import assess_ceph, check_manager
from bot.cluster.operations.fencing import check_bmc, check_protected, describe_ceph
from bot.cluster.operations.replica_nodes import offer_replica_nodes
from bot.cluster.placement.checks import check_memory
from bot.cluster.placement.messages import format_guests
from bot.cluster.pve.guests.protected import UNPROTECT
from bot.cluster.quorum.forcing import advise_from_power
from bot.cluster.quorum.views import NODES_UNKNOWN
from bot.core import overrides
from bot.core.action import Finding, Severity, blocker, inconclusive_blocker
from bot.core.bmc import Power
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.i18n import Text, join_texts, suggest
from bot.core.introspect import format_line


def check(args: Args, facts: Facts) -> list[Finding]:
    if args.disable_replication and args.gives_up_disks:
        return [blocker(_CONTRADICTION)]
    recovery = Recovery(args, facts)
    if not recovery.absence.ring and facts.views.is_unjoined(args.node):
        return [blocker(ONLINE.format(node=args.node))]
    if not recovery.absence.ring:
        return [blocker(QUORUM_UNKNOWN.format(node=args.node), command="status")]
    for stage in (_check_node, _check_off, _check_cluster, _check_reads, _check_arguments):
        if refusals := [*stage(recovery)]:
            return refusals
    manager = [*check_manager(assess_ceph(facts, args.node), args.node)]
    replica_nodes = offer_replica_nodes((guest.id for guest in recovery.stranded), facts, facts.views)
    left = [*notes.describe_left(recovery), *replica_nodes]
    if not recovery.has_work:
        text = _NONE_RECOVERABLE if recovery.stranded else NOTHING_TO_DO
        return [blocker(text.format(node=args.node)), *left, *manager]
    memory = (finding for intake in recovery.intakes for finding in check_memory(intake))
    findings = [*memory, *_warn_of_second_copy(recovery), *notes.describe_moves(recovery), *left]
    return overrides.with_offer([*findings, *manager], "recover", args)


def _check_node(recovery: Recovery) -> Iterator[Finding]:
    """Accept a node that was removed with its guests, too."""
    views = recovery.absence.views
    if not views.ids:
        yield blocker(NODES_UNKNOWN)
    elif not (recovery.absence.is_listed or recovery.guests or recovery.unstarted):
        yield blocker(UNKNOWN_NODE.format(cluster=views.name, node=recovery.node, known=", ".join(views.ids)))


def _check_off(recovery: Recovery) -> Iterator[Finding]:
    node, absence = recovery.node, recovery.absence
    if absence.seen_by:
        is_hung = recovery.args.fence and not recovery.facts.responds(node)
        yield blocker(ONLINE.format(node=node), (_CUT_FIRST if is_hung else MIGRATE).format(node=node))
        yield from notes.describe_unstarted(recovery)
    elif recovery.args.fence:
        yield from _check_fence(recovery)
    elif signs := signs_of_life(recovery):
        yield blocker(ANSWERS.format(node=node, signs=join_texts(signs, "; ")), POWER_OFF.format(node=node))
        yield from _offer_fence(recovery, blocks=False)
    elif recovery.facts.verdict(node).is_on_but_silent and not overrides.accepts(
        recovery.args.accept, overrides.POWERED_ON
    ):
        yield from list(_check_cluster(recovery)) or _offer_fence(recovery, blocks=True)
    elif absence.addresses:
        for member, why in absence.probe_errors.items():
            yield blocker(PROBE_FAILED.format(node=node, member=member, why=why))


def _offer_fence(recovery: Recovery, *, blocks: bool) -> Iterator[Finding]:
    if recovery.power in {Power.ON, Power.CHANGING} and recovery.absence.view.quorate:
        fix = _FENCE.format(command=suggest(format_line("recover", replace(recovery.args_keeping_data, fence=True))))
        text = _STILL_ON.format(node=recovery.node)
        yield blocker(text, fix) if blocks else Finding(Severity.NOTE, text, fix)


def _check_fence(recovery: Recovery) -> Iterator[Finding]:
    """Accept signs of life, which the power-off ends, unless the BMC claims that the node is off already."""
    node, signs = recovery.node, signs_of_life(recovery)
    yield from check_bmc(node, recovery.facts.power, _WITHOUT_FENCE.format(node=node))
    if recovery.power is Power.OFF and signs:
        yield blocker(_OFF_BUT_ANSWERS.format(node=node, signs=join_texts(signs, "; ")), _FIND_OWNER)
    elif recovery.absence.addresses:
        for member, why in recovery.absence.probe_errors.items():
            yield blocker(PROBE_FAILED.format(node=node, member=member, why=why))


def _describe_fence(recovery: Recovery) -> Iterator[Finding]:
    node, facts = recovery.node, recovery.facts
    verdict = facts.verdict(node)
    if verdict.is_off:
        yield Finding(Severity.NOTE, verdict.describe().with_code("recover.is-off"))
        return
    guests = [guest for guest in recovery.guests if not recovery.entry(guest).is_template]
    yield Finding(Severity.WARNING, (_KILLS if guests else _CUTS).format(node=node, guests=format_guests(guests)))
    if signs := signs_of_life(recovery):
        yield Finding(Severity.WARNING, _MAY_WORK.format(node=node, signs=join_texts(signs, "; ")))
    yield from warn_of_interruption(node, facts.views)
    yield from check_protected(node, facts)
    yield from warn_of_manual_boot([node], facts.views)
    yield from describe_ceph(node, facts)


def signs_of_life(recovery: Recovery) -> list[Text]:
    """Describe every answer that the bot or a member got from the node."""
    return list(recovery.facts.probed_verdict(recovery.node).signs_of_life)


def _check_cluster(recovery: Recovery) -> Iterator[Finding]:
    absence = recovery.absence
    view = absence.view
    rivals = [
        node for node, peer_view in absence.views.by_node.items() if peer_view.quorate and node not in absence.ring
    ]
    if not view.quorate:
        fix, _ = advise_from_power(recovery.facts.views) or (RESTORE_QUORUM, "")
        yield blocker(NO_QUORUM.format(votes=view.total, needed=view.needed), fix)
    elif rivals:
        yield blocker(SPLIT.format(nodes=", ".join(rivals)), command="status")
    elif not recovery.hosts or len({member_view.ring for member_view in absence.ring.values()}) > 1:
        yield inconclusive_blocker(UNSETTLED, TRY_AGAIN)


def _check_reads(recovery: Recovery) -> Iterator[Finding]:
    facts, reader = recovery.facts, recovery.absence.executor
    required = (facts.ha, facts.services, facts.storages, facts.replication, facts.resources, facts.index)
    for read in (*required, facts.placement.configs, facts.progress):
        if reader in read.errors:
            yield blocker(READ_FAILED.format(member=reader, why=read.errors[reader]))
            return


def _check_arguments(recovery: Recovery) -> Iterator[Finding]:
    """Accept guests that have already left the node, so that an interrupted command can be repeated."""
    args, facts = recovery.args, recovery.facts
    if args.to and args.to not in recovery.hosts:
        yield blocker(BAD_TARGET.format(target=args.to, nodes=", ".join(recovery.hosts)))
    if unknown := [id_ for id_ in args.named_ids if facts.model.guest(id_) is None]:
        yield blocker(UNKNOWN_GUEST.format(ids=_format_ids(unknown)), command=recovery.impact_command("guests"))
    named = {*args.named_ids, *args.abandoned_ids}
    if managed := [guest for guest in recovery.affected if guest.id in named and recovery.is_ha(guest)]:
        yield blocker(HA_GUEST.format(guests=format_guests(managed)), command="ha status")
    if conflicts := [id_ for id_ in args.abandoned_ids if id_ in args.named_ids]:
        yield blocker(CONFLICT.format(ids=_format_ids(conflicts)))
    if excluded := [id_ for id_ in args.named_ids if not args.selects(id_) and id_ not in conflicts]:
        yield blocker(NOT_SELECTED.format(ids=_format_ids(excluded)))
    if protected := [guest for guest in recovery.abandoned if guest.id in facts.protected]:
        yield blocker(PROTECTED.format(guests=format_guests(protected)), UNPROTECT)


def _warn_of_second_copy(recovery: Recovery) -> Iterator[Finding]:
    node, absence = recovery.node, recovery.absence
    verdict = recovery.facts.verdict(node)
    if recovery.args.fence or verdict.is_off:
        yield from _describe_fence(recovery)
    elif verdict.is_on_but_silent:
        yield from check_power(verdict)
    else:
        yield Finding(Severity.WARNING, MUST_BE_OFF.format(node=node), CONFIRM_OFF)
        if verdict.bmc_error:
            yield Finding(Severity.WARNING, verdict.bmc_error)
    views = recovery.facts.views
    for other in views.possible_majority:  # that side would recover the same guests
        if other != node:
            yield from check_power(views.verdict(other))
    if recovery.is_quorum_forced and not all(views.verdict(other).is_off for other in views.missing()):
        configured = recovery.configured_votes
        yield Finding(Severity.WARNING, FORCED.format(expected=absence.view.expected, configured=configured))
    if not verdict.has_output and verdict.ssh_error is None:
        yield Finding(Severity.WARNING, NOT_CONFIGURED.format(node=node))
    if not absence.addresses:
        yield Finding(Severity.WARNING, NO_ADDRESS.format(node=node))
    if absence.unreachable_members:
        members = ", ".join(absence.unreachable_members)
        yield Finding(Severity.WARNING, MEMBER_UNREACHABLE.format(members=members, node=node))


def _format_ids(ids: list[int]) -> str:
    return ", ".join(map(str, ids))


QUORUM_UNKNOWN = Text("No node other than {node} reported its quorum state", code="recover.quorum-unknown")
UNKNOWN_NODE = Text(
    "Cluster {cluster} has no node “{node}”. Nodes: {known}",
    code="recover.unknown-node",
    traits=FindingTrait.UNKNOWN_NODE,
)
ONLINE = Text("{node} is online, so its guests need no recovery", code="recover.node-online")
MIGRATE = Text("To move guests off a running node, use `evacuate`")
ANSWERS = Text(
    "{node} still responds and may be running its guests: {signs}",
    code="recover.node-answers",
    traits=FindingTrait.WRONG_IF_REINSTALLED,
)
POWER_OFF = Text("Reconnect {node} to the cluster, or power it off and try again. Stopping corosync is not enough")
PROBE_FAILED = Text("Cannot probe {node} from {member}: {why}", code="recover.probe-failed")
NO_QUORUM = Text(
    "No quorum ({votes} of {needed} votes needed): /etc/pve is read-only",
    code="recover.no-quorum",
    traits=FindingTrait.NO_QUORUM,
)
RESTORE_QUORUM = Text("Restore quorum first: {suggestion}").suggest("expected")
SPLIT = Text("A second partition is quorate and could start the same guests: {nodes}", code="recover.split-brain")
UNSETTLED = Text("The membership is changing, or /etc/pve is not writable yet", code="recover.unsettled")
TRY_AGAIN = Text("Try again in a few seconds. If it persists: {suggestion}").suggest("status")
READ_FAILED = Text("Cannot read the guests and their HA state on {member}: {why}", code="recover.read-failed")
BAD_TARGET = Text(
    "{target} is not an online node that the bot can use. Choose from: {nodes}", code="recover.bad-target"
)
UNKNOWN_GUEST = Text("The cluster has no guest with these IDs: {ids}", code="recover.unknown-guest")
HA_GUEST = Text(
    "HA manages {guests}. Moving the config of an HA guest would stop HA for the whole cluster", code="recover.ha-guest"
)
CONFLICT = Text("These guests are named both to be recovered and to be abandoned: {ids}", code="recover.conflict")
NOT_SELECTED = Text("--guests leaves out guests that another option names: {ids}", code="recover.start-not-selected")
PROTECTED = Text("Protected guests cannot be abandoned: {guests}", code="recover.protected")
NOTHING_TO_DO = Text("There is no guest to move from {node} or to start", code="recover.nothing-to-do")
_NONE_RECOVERABLE = Text("The bot cannot recover any guest of {node} now", code=NOTHING_TO_DO.code)
MUST_BE_OFF = Text(
    "{node} does not respond, which does not prove that it is off. If it still runs its guests, a second copy "
    "corrupts their disks",
    code="recover.must-be-off",
)
CONFIRM_OFF = Text("Check its power at the console or BMC before approving")
_STILL_ON = Text("The BMC reports that {node} has power, so it may be running its guests", code="recover.still-on")
_FENCE = Text("To cut its power first: {command}")
_CUT_FIRST = Text("If {node} hangs although it is a member, use `power off` first")
_WITHOUT_FENCE = Text("Power {node} off by hand, and run `recover` without --fence")
_OFF_BUT_ANSWERS = Text(
    "The BMC reports that {node} is off, but its addresses respond: {signs}", code="recover.off-but-answers"
)
_FIND_OWNER = Text("Find out which machine responds. The BMC may belong to another one")
_KILLS = Text(
    "Cutting the power of {node} kills these guests, if they still run there: {guests}",
    code="recover.kills-guests",
    traits=FindingTrait.DOWNTIME,
)
_CUTS = Text("The bot will cut the power of {node}", code="recover.cuts-power")
_MAY_WORK = Text("{node} still responds, so its guests may be working: {signs}", code="recover.fences-live-node")
FORCED = Text(
    "Expected votes were lowered from {configured} to {expected}. The missing nodes may be running, even with a "
    "quorum of their own",
    code="recover.quorum-forced",
)
NOT_CONFIGURED = Text("{node} is not in config.toml, so the bot itself did not probe it", code="recover.not-configured")
NO_ADDRESS = Text("The cluster knows no address of {node}, so no member probed it", code="recover.no-address")
MEMBER_UNREACHABLE = Text(
    "The bot cannot reach {members}: no probe of {node} ran there, and no guest moves there",
    code="recover.member-unreachable",
    traits=FindingTrait.NODE_ABSENT,
)
_CONTRADICTION = Text(
    "--disable-replication keeps the node's newer disks, and --accept replication gives them up. Use only one",
    code="recover.options-conflict",
)
declare_traits("recover.is-off", FindingTrait.CAUTION)
