"""Name the migrations that HA adds to a plan's own, and refuse those that do harm."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from bot.cluster.ha.arrivals import forecast_arrivals
from bot.cluster.ha.facts import service_id
from bot.cluster.ha.forecast import ForecastMove, GuestPlace, forecast_moves
from bot.cluster.ha.requests import Boot, HaRequest, Remove, SetState, WaitForHa
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.ha.status import RECOVERY
from bot.cluster.placement import risks, space
from bot.cluster.placement.checks import check_moves
from bot.cluster.placement.ha_moves import refuse_overwrite
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.guests.protected import check_migration
from bot.core.action import Finding, Severity, Subject
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName

_MAX_TARGETS = 3


def may_react(ha: HaScheduler) -> bool:
    """Return whether anything makes HA migrate a guest by itself, apart from its load balancer."""
    has_rules = ha.configured_rules.rules or ha.configured_rules.affinities
    has_maintenance = ha.status.homes or len(ha.usable_nodes) < len(ha.nodes)
    return bool(has_rules or has_maintenance or ha.balancer.moves_on_start or ha.unread)


def check_reactions(
    model: ClusterModel,
    online: Collection[NodeName],
    requests: Sequence[HaRequest],
    protected: Collection[int],
    earlier: Sequence[Finding],
) -> list[Finding]:
    """`earlier` holds the plan's other findings, which are not repeated."""
    if model.ha.unread:
        return [Finding(Severity.WARNING, _NOT_CHECKED.format(why=model.ha.unread))]
    moves = _unplanned(model, online, requests, _forecast(model, online, requests))
    migrations = [move for move in moves if not move.is_recovery]
    findings = [
        *_check_overwrites(model, migrations, earlier),
        *model.fitness.check_ha_targets(_targets_by_sid(migrations)),
        *_describe(model, moves),
        *_check_targets(model, migrations, only_stops=all(map(_starts_nothing, requests))),
        *space.check_ha_arrivals(model, _to_arrivals(model, migrations)),
    ]
    if not any(isinstance(request, Boot) for request in requests):  # protection does not keep a node off
        findings += check_migration(frozenset(protected), (move.sid for move in migrations if move.runs))
    return [finding for finding in findings if finding not in earlier]


def find_unplanned_arrivals(
    model: ClusterModel, online: Collection[NodeName], requests: Sequence[HaRequest]
) -> space.Arrivals:
    """Return the migrations whose room `check_reactions` judges."""
    moves = [] if model.ha.unread else _unplanned(model, online, requests, _forecast(model, online, requests))
    return _to_arrivals(model, [move for move in moves if not move.is_recovery])


def find_running_arrivals(
    model: ClusterModel, online: Collection[NodeName], requests: Sequence[HaRequest]
) -> set[tuple[str, int]]:
    """Return the target and VMID of each migration that HA may make of a guest that runs or is being started."""
    started = {request.sid for request in requests if isinstance(request, SetState) and request.state == "started"}
    arrivals = set()
    for move in _forecast(model, online, requests):
        number = move.sid.partition(":")[2]
        if (move.runs or move.sid in started) and number.isdecimal():
            arrivals.add((move.target, int(number)))
    return arrivals


def _forecast(model: ClusterModel, online: Collection[NodeName], requests: Sequence[HaRequest]) -> set[ForecastMove]:
    places = {service_id(guest): GuestPlace(guest.node, guest.is_running) for guest in model.resources.guests.values()}
    return forecast_moves(model.ha, online, requests, places)


def _unplanned(
    model: ClusterModel, online: Collection[NodeName], requests: Sequence[HaRequest], moves: Iterable[ForecastMove]
) -> list[ForecastMove]:
    """Drop the moves that the plan waits for, those to a node that it boots, and recoveries that it does not cause."""
    departures: set[tuple[str, str]] = set()
    arrivals: set[tuple[str, str]] = set()
    stuck = {sid for sid, (_, state) in model.ha.status.services.items() if state == RECOVERY}
    for request in requests:
        match request:
            case WaitForHa(sids, source, target):
                departures.update((sid, source) for sid in sids if source)
                arrivals.update((sid, target) for sid in sids if target)
            case Boot(node):
                arrivals.update((sid, node) for sid in forecast_arrivals(model.ha, NodeName(node), online).drawn)
            case SetState(sid):
                stuck.discard(sid)
    unplanned = []
    for move in sorted(moves):
        is_planned = (move.sid, move.source) in departures or (move.sid, move.target) in arrivals
        if not is_planned and (move.sid in stuck or not move.is_recovery):
            unplanned.append(move)
    return unplanned


def _targets_by_sid(moves: Iterable[ForecastMove]) -> dict[str, list[NodeName]]:
    targets: dict[str, set[NodeName]] = {}
    for move in moves:
        targets.setdefault(move.sid, set()).add(NodeName(move.target))
    return {sid: sorted(nodes) for sid, nodes in targets.items()}


def _check_overwrites(
    model: ClusterModel, moves: Iterable[ForecastMove], earlier: Iterable[Finding]
) -> Iterator[Finding]:
    """Refuse a migration onto newer disks. It runs the guest's replication job, even a disabled one."""
    asked = {vmid for finding in earlier if finding.question for vmid in finding.subject.guests}
    for sid, targets in _targets_by_sid(moves).items():
        guest = model.guest_of(sid)
        if guest is None or guest.id in asked:
            continue
        for target in targets:
            if detail := model.describe_newer_disks(guest, target):
                yield refuse_overwrite(model, guest, target, detail)


def _starts_nothing(request: HaRequest) -> bool:
    return isinstance(request, Remove | WaitForHa) or (isinstance(request, SetState) and request.state != "started")


def _check_targets(model: ClusterModel, moves: Iterable[ForecastMove], *, only_stops: bool) -> Iterator[Finding]:
    """HA compares neither processors nor networks. Stopping a guest may be urgent, and has no `--accept` for that."""
    routes = []
    for sid, targets in _targets_by_sid(moves).items():
        if guest := model.guest_of(sid):
            routes += [(guest, NodeName(guest.node), target) for target in targets if target != guest.node]
    findings = check_moves(model, routes, ha_chooses=True) if routes else ()
    for finding in findings:
        if only_stops and finding.code in risks.OUTAGE_CODES:
            yield replace(finding, level=Severity.WARNING, blocks=False, override="")
        elif finding.code not in risks.DATA_LOSS_CODES:
            yield finding


def _to_arrivals(model: ClusterModel, moves: Sequence[ForecastMove]) -> space.Arrivals:
    """HA does not look at storages either. A VM that it has started by then migrates live."""
    running = {move.sid for move in moves if move.runs}
    routes = []
    for sid, targets in sorted(_targets_by_sid(moves).items()):
        if guest := model.guest_of(sid):
            moving = replace(guest, conditions=replace(guest.conditions, runs=True)) if sid in running else guest
            routes.append((moving, [target for target in targets if target != guest.node]))
    return space.by_target(routes)


def _describe(model: ClusterModel, moves: Sequence[ForecastMove]) -> Iterator[Finding]:
    running = {move.sid for move in moves if move.runs}
    migrating = {move.sid for move in moves if not move.is_recovery}
    targets = _targets_by_sid(moves)
    kinds = (
        (Severity.WARNING, _RESTARTS, {sid for sid in running if sid.startswith("ct:")}),
        (Severity.WARNING, _MIGRATES, {sid for sid in running if not sid.startswith("ct:")}),
        (Severity.WARNING, _RECOVERS, targets.keys() - migrating),
        (Severity.NOTE, _MOVES_STOPPED, migrating - running),
    )
    for level, text, sids in kinds:
        if sids:
            details = join_texts((_describe_guest(model, sid, targets) for sid in sorted(sids)), "; ")
            vmids = tuple(int(number) for sid in sorted(sids) if (number := sid.partition(":")[2]).isdecimal())
            yield Finding(level, text.format(details=details), subject=Subject(guests=vmids))


def _describe_guest(model: ClusterModel, sid: str, targets: Mapping[str, Sequence[NodeName]]) -> Text:
    nodes = targets[sid]
    destination: Text | str = nodes[-1]
    if len(nodes) > _MAX_TARGETS:
        destination = _ANOTHER_NODE
    elif len(nodes) > 1:
        destination = _EITHER.format(others=", ".join(nodes[:-1]), last=nodes[-1])
    names = model.ha.rules.names_for_service(sid)
    text = _BY_RULE if names else _TO
    return text.format(guest=model.label_of(sid), target=destination, rules=", ".join(names), n=len(names))


_RESTARTS = for_delegates(
    Text(
        "HA may then stop these containers and restart them on another node: {details}",
        code="placement.ha-restarts-guests",
        traits=FindingTrait.MOVES_GUESTS | FindingTrait.MOVES_BY_RULE | FindingTrait.DOWNTIME,
    ),
    Text("HA may then stop {n:container|containers} {vmids} and restart {n:it|them} on another node"),
)
_MIGRATES = for_delegates(
    Text(
        "HA may then migrate these VMs live: {details}",
        code="placement.ha-migrates-guests",
        traits=FindingTrait.MOVES_GUESTS | FindingTrait.MOVES_BY_RULE,
    ),
    Text("HA may then move {n:guest|guests} {vmids} to another node"),
)
_RECOVERS = for_delegates(
    Text(
        "HA may then recover these guests from a failed node: {details}",
        code="placement.ha-recovers-guests",
        traits=FindingTrait.MOVES_GUESTS,
    ),
    Text("HA may then move {n:guest|guests} {vmids} to another node"),
)
_MOVES_STOPPED = for_delegates(
    Text(
        "HA may move these guests while they are not running: {details}",
        code="placement.ha-moves-stopped-guests",
        traits=FindingTrait.MOVES_GUESTS,
    ),
    Text("HA may then move {n:guest|guests} {vmids} to another node"),
)
_NOT_CHECKED = Text(
    "Not checked: whether HA then moves other guests. {why}",
    code="placement.ha-not-checked",
    traits=FindingTrait.MOVES_GUESTS | FindingTrait.NOT_CHECKED,
)
_TO = Text("{guest} to {target}")
_BY_RULE = Text("{guest} to {target} ({n:rule|rules} {rules})")
_EITHER = Text("{others} or {last}")
_ANOTHER_NODE = Text("another node")
