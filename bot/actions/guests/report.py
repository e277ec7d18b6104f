"""Select the guests that were asked for, and report them as a list or in detail."""

from collections import Counter
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import replace

from bot.actions.guests.busy import with_activity
from bot.actions.guests.buttons import change_buttons, details_line, without_ruled_out_start
from bot.actions.guests.causes import find_causes, request_evidence, with_damage_reads
from bot.actions.guests.details import describe_guest, describe_state, guest_to_json, name_guest
from bot.actions.guests.facts import UNKNOWN, Facts, GuestsArgs, ListedGuest
from bot.actions.guests.frozen import check_frozen
from bot.actions.guests.selection import select_guests
from bot.actions.guests.snapshots import report_snapshots
from bot.actions.guests.usage import SORT_COLUMNS, format_usage, rank_by_usage
from bot.cluster.health import failed_tasks, registry
from bot.cluster.health.coverage import REFUSED
from bot.cluster.health.guests.down import describe_paused, find_down_guests
from bot.cluster.health.guests.frozen import find_frozen_guests
from bot.cluster.health.guests.held_locks import find_held_locks
from bot.cluster.health.guests.locks import describe_own_locks, find_stale_locks
from bot.cluster.health.guests.paused import find_halted_vms
from bot.cluster.health.guests.quorum_effects import without_refused_changes
from bot.cluster.health.guests.should_resume import list_paused
from bot.cluster.health.ha.migrations import find_guests_kept_down
from bot.cluster.health.host.container_volumes import find_damaged_containers
from bot.cluster.health.listing import MAX_ROWS, with_problems, with_table
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.needs import GuestNeeds
from bot.cluster.recent_evidence.subjects import cluster_tasks
from bot.cluster.task_failures.findings import describe_failures
from bot.cluster.task_failures.tasks import TaskFailure
from bot.cluster.usage_graph import graph_button, report_graph
from bot.core.action import Cell, Finding, Json, PerNode, Report, Severity, Table
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate, truncate
from bot.core.wording.evidence_links import resolve_links
from bot.core.wording.guest_label import guest_label

_CHECKS = registry.select("ha", "guest-copies", "outdated-disks")


def report(args: GuestsArgs, facts: Facts, _after: Facts) -> Report:
    sources = [source for source in facts.sources_for(args.node) if facts.has_list(source)]
    if not sources:
        return facts.unreadable_report(UNREADABLE, "guests", facts.base.metrics)
    for value, fact, headline in ((args.tag, facts.index, NO_TAGS), (args.pool, facts.pools, NO_POOLS)):
        if value is not None and not fact.by_node.keys() >= set(sources):
            return facts.unreadable_report(headline, "guests", fact)
    everyone = [guest for source in sources for guest in facts.guests_of(source)]
    guests = select_guests(args, everyone)
    if not args.snapshots:
        return _report_guests(args, facts, guests, everyone)
    listing = report_snapshots(args, facts, sources, guests)
    return listing if guests else replace(listing, next=(*listing.next, *_list_choices(args, everyone)))


def _report_guests(
    args: GuestsArgs, facts: Facts, guests: Sequence[ListedGuest], everyone: Sequence[ListedGuest]
) -> Report:
    if args.graph and len(guests) == 1:
        return report_graph(name_guest(guests[0]), details_line(guests[0], facts), facts.history)
    problems = failed_tasks.without_restated([*_find_problems(args, facts, guests)])
    if args.guest is not None and len(guests) == 1:
        guest = guests[0]
        problems = [*check_frozen(guest, facts), *problems, *find_causes(guest, facts)]
        return _report_guest(args, facts, guest, everyone, facts.screen(problems))
    problems = facts.screen(problems)
    if not guests:
        hints = tuple(_list_choices(args, everyone))
        return with_problems(
            Report(Severity.NOTE, NO_MATCH if everyone else NONE, next=hints, data={"guests": []}), problems
        )
    listing = (
        _list_by_usage(args, args.sort, facts, guests) if args.sort else _list_by_problem(args, facts, guests, problems)
    )
    return resolve_links(with_problems(listing, problems, show_all=args.all), "guests --node ")


def _list_by_problem(
    args: GuestsArgs, facts: Facts, guests: Sequence[ListedGuest], problems: Sequence[Finding]
) -> Report:
    troubled = {vmid for finding in problems for vmid in finding.subject.guests}
    ranked = sorted(
        guests, key=lambda guest: (guest.id not in troubled, not _is_unknown(guest), not guest.lock, guest.id)
    )
    data: dict[str, Json] = {"guests": [guest_to_json(guest, facts) for guest in guests]}
    listing = Report(Severity.GOOD, _headline(guests), next=_explain_locks(guests), data=data)
    rows = [_row(guest, facts) for guest in ranked]
    return with_table(listing, COLUMNS, rows, "--node, --tag, --pool, GUEST", show_all=args.all)


def _report_guest(
    args: GuestsArgs, facts: Facts, guest: ListedGuest, everyone: Sequence[ListedGuest], problems: Sequence[Finding]
) -> Report:
    details = describe_guest(guest, facts, show_all=args.all)
    details = replace(details, findings=tuple(facts.screen(details.findings)))
    quiet_findings = details.findings
    details = with_activity(details, guest, facts)
    problems = without_ruled_out_start(problems)
    graph = () if guest.is_template else (graph_button(details_line(guest, facts)),)
    buttons = (*graph, *change_buttons(guest, everyone, facts, problems))
    is_busy = details.findings != quiet_findings
    has_problems = is_busy or bool(problems) or any(finding.level is not Severity.NOTE for finding in details.findings)
    details = replace(details, next=_explain_locks([guest]), buttons=buttons, findings_first=has_problems)
    details = replace(details, evidence_request=request_evidence(guest, facts))
    # A paused VM's finding already names its full storage, and leads there.
    offered = {finding.command for finding in problems if finding.code == "guest.io-error"} - {""}
    others = [finding for finding in details.findings if finding.command not in offered]
    return resolve_links(with_problems(details, (*problems, *others), show_all=args.all), "guests ")


def _list_by_usage(args: GuestsArgs, resource: str, facts: Facts, guests: Sequence[ListedGuest]) -> Report:
    ranked = sorted(guests, key=lambda guest: rank_by_usage(guest, resource))
    shown = ranked if args.all else ranked[:MAX_ROWS]
    rows = tuple((_label(guest), guest.node, format_usage(guest, resource)) for guest in shown)
    return Report(
        Severity.GOOD,
        _headline(guests),
        tables=(Table((*COLUMNS[:2], SORT_COLUMNS[resource]), rows),),
        next=(_MORE_SORTED.format(shown=len(shown), n=len(ranked)),) if len(shown) < len(ranked) else (),
        data={"guests": [guest_to_json(guest, facts) for guest in ranked]},
    )


def _find_problems(args: GuestsArgs, facts: Facts, guests: Sequence[ListedGuest]) -> Iterator[Finding]:
    vmids, nodes = {guest.id for guest in guests}, {guest.node for guest in guests}
    in_cluster = any(guest.source == facts.member for guest in guests)
    others = set(facts.base.standalone_hosts if in_cluster else facts.members.by_node) - nodes
    uses_ha = any(guest.ha_state for guest in guests)
    checked = registry.run(_CHECKS, with_damage_reads(facts))
    kept_down = find_guests_kept_down(facts.health, facts.tasks, facts.failures.logs)
    for finding in (*checked, *kept_down, *find_halted_vms(facts.health, _configs_by_node(facts), facts.visible)):
        # A standalone host has VMIDs of its own.
        is_elsewhere = not others.isdisjoint(finding.subject.nodes)
        is_listed = not is_elsewhere and not vmids.isdisjoint(finding.subject.guests)
        if is_listed or (uses_ha and finding.has(FindingTrait.ABOUT_ALL_HA_RESOURCES)):
            yield finding
    runnable = [guest for guest in guests if not guest.is_template]
    yield from _check_exits(args, facts, runnable)
    yield from _check_pauses(facts, runnable)
    yield from _check_log_reads(args, facts, runnable)
    yield from _check_volumes(facts, [guest for guest in guests if guest.kind == "lxc"])
    yield from _check_locks(facts, [guest for guest in guests if guest.lock])
    yield from _check_tasks(args, facts, guests)
    yield from _check_nodes(facts, guests, {*nodes, *filter(None, [args.node])})
    yield from facts.check_reads(
        guests=(facts.base.metrics,),
        ha=(facts.ha, facts.lrm, facts.resources, facts.rules),
        replication=(facts.replication,),
    )
    for fact, text in ((facts.index, NO_INDEX), (facts.pools, NO_POOLS_READ), (facts.configs, NO_CONFIG)):
        yield from (Finding(Severity.NOTE, text.format(why=why)) for why in fact.errors.values())
    if not facts.member and args.node is None:
        yield from facts.check_reads(guests=(facts.members,))  # a standalone host that is off


def _configs_by_node(facts: Facts) -> dict[NodeName, Mapping[int, GuestNeeds]]:
    """Return those that were read, with the storages, to show one guest. A member reads those of the whole cluster."""
    by_node: dict[NodeName, Mapping[int, GuestNeeds]] = {}
    for source, configs in facts.configs.by_node.items():
        by_node |= dict.fromkeys(facts.base.views.ids if source == facts.member else (source,), configs.by_id)
    return by_node


def _check_nodes(facts: Facts, guests: Sequence[ListedGuest], nodes: set[str]) -> Iterator[Finding]:
    """Say what a node without quorum reports about its guests, instead of calling their state unknown."""
    for finding in _check_inquorate(facts, guests):
        if not nodes.isdisjoint(finding.subject.nodes):
            level = Severity.WARNING if finding.level is Severity.NOTE else finding.level
            yield replace(finding, level=level, command="diagnose quorum")
    yield from facts.check_sources(nodes - facts.inquorate_guests.keys())


def _check_inquorate(facts: Facts, guests: Sequence[ListedGuest]) -> Iterator[Finding]:
    if facts.visible.guests is None:
        yield from facts.inquorate.check(facts.base.views)
        return
    for node, inquorate in facts.inquorate_guests.items():
        if vmids := {guest.id for guest in guests if guest.node == node}:
            yield inquorate.describe_guests(vmids)


def _check_tasks(args: GuestsArgs, facts: Facts, guests: Sequence[ListedGuest]) -> Iterator[Finding]:
    listed = {(guest.source, guest.id) for guest in guests}
    failures = []
    for failure in _find_failures(args, facts, guests):
        source = failure.node if failure.node in facts.base.standalone_hosts else facts.member
        if (source, failure.vmid) in listed:
            failures.append(failure)
    yield from describe_failures(failures)
    places = {(guest.node, guest.id) for guest in guests}
    for finding in find_held_locks(facts.health, facts.tasks.by_node):
        if (finding.subject.nodes[0], finding.subject.guests[0]) in places:
            yield finding
    tasks = facts.failures.on({NodeName(guest.node) for guest in guests})
    for finding in facts.check_reads(**{failed_tasks.TOPIC: (tasks.history, tasks.logs)}):
        if args.guest is not None or finding.code != REFUSED.code:
            yield finding


def _find_failures(args: GuestsArgs, facts: Facts, guests: Sequence[ListedGuest]) -> list[TaskFailure]:
    """Give a delegate also a guest's first failure. Others read it under the recent events, or in `tasks`."""
    if facts.visible.guests is None or args.guest is None or len(guests) != 1:
        return failed_tasks.find_persistent(facts.health, facts.failures)
    return failed_tasks.find_current(
        facts.health, cluster_tasks(facts.health, facts.failures, NodeName(guests[0].node))
    )


def _check_exits(args: GuestsArgs, facts: Facts, guests: Sequence[ListedGuest]) -> Iterator[Finding]:
    # A guest may have died on another member. A standalone host has VMIDs of its own.
    hosts = facts.base.standalone_hosts
    for nodes in (facts.exits.by_node.keys() - {*hosts}, *({host} for host in hosts)):
        vmids = {guest.id for guest in guests if guest.node in nodes or guest.source in nodes}
        yield from find_down_guests(facts.health, _only_on(nodes, facts.exits), facts.kernel_logs, vmids)
        if args.guest is None or len(guests) > 1:  # the details ask the agent themselves
            yield from find_frozen_guests(facts.health, _only_on(nodes, facts.exits), vmids)


def _check_pauses(facts: Facts, guests: Sequence[ListedGuest]) -> Iterator[Finding]:
    listed = {(guest.node, guest.id) for guest in guests}
    paused = list_paused(facts.health, facts.exits, facts.index, facts.failures.history)
    return describe_paused(guest for guest in paused if (guest.node, guest.vmid) in listed)


def _check_log_reads(args: GuestsArgs, facts: Facts, guests: Sequence[ListedGuest]) -> Iterator[Finding]:
    nodes = {guest.node for guest in guests if guest.state == "stopped" or args.guest is not None}
    exits, logs = _only_on(nodes, facts.exits), _only_on(nodes, facts.kernel_logs)
    container_logs = _only_on({guest.node for guest in guests if guest.kind == "lxc"}, facts.kernel_logs)
    reads = {"down-guests": (exits, logs), "container-volumes": (container_logs,)}
    yield from facts.check_reads(**reads)


def _check_volumes(facts: Facts, containers: Sequence[ListedGuest]) -> Iterator[Finding]:
    vmids = {container.id for container in containers}
    logs = _only_on({container.node for container in containers}, facts.kernel_logs)
    for finding in find_damaged_containers(facts.health, logs):
        if not vmids.isdisjoint(finding.subject.guests):
            yield finding


def _only_on[T](nodes: Container[str], read: PerNode[T]) -> PerNode[T]:
    values = {node: value for node, value in read.by_node.items() if node in nodes}
    return PerNode(values, {node: why for node, why in read.errors.items() if node in nodes})


def _check_locks(facts: Facts, locked: Sequence[ListedGuest]) -> Iterator[Finding]:
    views, histories = facts.base.views, facts.tasks.by_node
    for source in dict.fromkeys(guest.source for guest in locked):
        index = GuestIndex({guest.id: guest.config for guest in locked if guest.source == source and guest.config})
        yield from describe_own_locks(index, views.work)
        locks = find_stale_locks(
            index,
            views.work,
            histories,
            facts.snapshots.by_node.get(source),
            facts.change_times.by_node.get(source),
            has_all_nodes=all(node in histories for node in views.ids if views.online(node)),
        )
        yield from without_refused_changes(locks, facts.base.members)
    if locked:
        yield from facts.check_reads(locks=(facts.tasks,))


def _list_choices(args: GuestsArgs, guests: Sequence[ListedGuest]) -> Iterator[Text]:
    tags = {tag for guest in guests for tag in guest.tags}
    pools = {guest.pool for guest in guests if guest.pool}
    for value, names, text in ((args.tag, tags, TAGS), (args.pool, pools, POOLS)):
        if value is not None:
            yield text.format(names=abbreviate([*map(truncate, sorted(names))], 20) or "–")


def _explain_locks(guests: Sequence[ListedGuest]) -> tuple[Text, ...]:
    return (BACKUP_LOCK,) if any(guest.lock == "backup" for guest in guests) else ()


def _is_unknown(guest: ListedGuest) -> bool:
    return guest.state == UNKNOWN and not guest.is_template


def _headline(guests: Sequence[ListedGuest]) -> Text:
    states = Counter(guest.state for guest in guests if not guest.is_template)
    total = states.total()
    counts = [(text, states.pop(state, 0)) for state, text in _COUNTS.items()]
    parts = [text.format(n=n) for text, n in (*counts, (OTHER, states.total())) if n]
    headline = HEADLINE.format(n=total, states=join_texts(parts, ", "))
    templates = [TEMPLATES.format(n=len(guests) - total)] if total < len(guests) else []
    return join_texts([*([headline] if total else []), *templates], " · ")


def _label(guest: ListedGuest) -> str:
    return f"{guest_type(guest.kind)} {guest_label(guest.id, truncate(guest.name, 30))}"


def _row(guest: ListedGuest, facts: Facts) -> tuple[Cell, ...]:
    ha_state = "?" if guest.ha_state is None else guest.ha_state or "–"
    return _label(guest), guest.node, describe_state(guest, facts), ha_state


COLUMNS = (Text("Guest"), Text("Node"), Text("State"), Text("HA"))
HEADLINE = Text("{n} {n:guest|guests}: {states}")
_COUNTS = {UNKNOWN: Text("{n} unknown"), "running": Text("{n} running"), "stopped": Text("{n} stopped")}
OTHER = Text("{n} paused or in another state")
TEMPLATES = Text("{n} {n:template|templates}")
BACKUP_LOCK = Text("To see whether a backup lock is stale: {suggestion}").suggest("tasks")
_MORE_SORTED = Text("Showing the busiest {shown} of {n}. For the others, add --all")
NONE = Text("There are no guests")
NO_MATCH = Text("No guest matches")
TAGS = Text("Tags in use: {names}")
POOLS = Text("Pools with guests: {names}")
NO_INDEX = for_delegates(
    Text("Tags and locks were not read: {why}", code="guest.tags-not-read", traits=FindingTrait.IMPACT_GUESTS),
    READ_FAILED,
)
NO_POOLS_READ = for_delegates(
    Text("Pools were not read: {why}", code="guest.pools-not-read", traits=FindingTrait.IMPACT_GUESTS), READ_FAILED
)
NO_CONFIG = for_delegates(
    Text("Disks and devices were not read: {why}", code="guest.config-not-read", traits=FindingTrait.IMPACT_GUESTS),
    READ_FAILED,
)
UNREADABLE = Text("Cannot read the list of guests")
NO_TAGS = Text("Cannot read the guests' tags")
NO_POOLS = Text("Cannot read the pools")
