"""The scope of a rollout in words: a summary for its card, and the complete scope for the full plan."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from bot.cluster.packages.transaction import PackageChange
from bot.core.action import Cell, CodeBlock, Finding, Severity
from bot.core.i18n import Text, format_date, join_texts, per_language, verbatim
from bot.core.names import abbreviate
from bot.core.plan import Plan
from bot.core.rollout import NodeScope, Scope
from bot.core.times.parsing import format_timestamp
from bot.core.times.spans import format_exact
from bot.core.units import SECOND_US
lazy from bot.cluster.operations.rollout.args import DEFAULT_SOAK_S

NAMES_LENGTH_MAX = 320  # characters of node names on a card
GUESTS_MAX, GUESTS_LENGTH_MAX = 12, 120


def describe_scope(scope: Scope) -> tuple[tuple[Text, Cell], ...]:
    """Describe the order, the window, the soak, the packages and the reboots."""
    rows: tuple[tuple[Text, Cell], ...] = (
        (ORDER, list_nodes([work.node for work in scope.nodes], " → ")),
        (WINDOW, describe_window(scope)),
        (SOAK, _describe_soak(scope)),
        *_package_rows(scope),
        (REBOOTS, _describe_reboots(scope)),
        (PLACEMENT, AT_RUN_TIME if any(work.drains for work in scope.nodes) and len(scope.hosts) > 1 else ""),
    )
    return tuple(row for row in rows if row[1])


def summarize_scope(scope: Scope) -> tuple[tuple[Text, Cell], ...]:
    """Describe the work for the form. Its title has the start, and the full plan has what is the same in every rollout."""
    rows: tuple[tuple[Text, Cell], ...] = (
        (ORDER, list_nodes([work.node for work in scope.nodes], " → ")),
        (SOAK, "" if scope.soak_s == DEFAULT_SOAK_S else _describe_soak(scope)),
        *_package_rows(scope),
        (REBOOTS, _describe_reboots(scope)),
    )
    return tuple(row for row in rows if row[1])


def outline_scope(scope: Scope) -> tuple[tuple[Text, Cell], ...]:
    """Describe the work for a card, whose title has the reboots. Every approver sees the packages in the form."""
    rows = [row for row in summarize_scope(scope) if row[0] not in (PACKAGES, REBOOTS)]
    kernels = _list_kernels(scope)
    return (*rows, (_KERNEL, kernels)) if kernels else tuple(rows)


def with_start(plan: Plan) -> Text:
    """Return the plan's summary and, if it is a scheduled rollout, its start."""
    if plan.scope is None or not plan.scope.scheduled:
        return plan.summary
    start = _local_time(plan.scope, plan.scope.start_us)
    return _STARTING.format(words=plan.summary, start=_format_local(start), zone=str(start.tzinfo))


def summarize_window(scope: Scope) -> tuple[Text, Text]:
    """Describe the window below a title that has a scheduled start in the requester's time zone.

    Slack shows these timestamps in each reader's own.
    """
    if not scope.scheduled:
        return WINDOW, describe_window(scope)
    return _START_WINDOW, verbatim(f"{format_timestamp(scope.start_us)}–{format_timestamp(scope.until_us)}")


def describe_window(scope: Scope, *, has_begun: bool = False) -> Text:
    start = _local_time(scope, scope.start_us)
    until = _local_time(scope, scope.until_us)
    text = BEGUN if has_begun else SCHEDULED if scope.scheduled else AT_ONCE
    return text.format(start=_format_local(start), until=_format_local(until), zone=str(start.tzinfo))


def _local_time(scope: Scope, at_us: int) -> datetime:
    """Use the requester's time zone, so that all approvers read the same times."""
    try:
        zone = ZoneInfo(scope.zone)
    except ZoneInfoNotFoundError, ValueError:  # another replica may know more zones
        zone = ZoneInfo("UTC")
    return datetime.fromtimestamp(at_us // SECOND_US, zone)


def describe_downtime(scope: Scope, labels: Mapping[str, str]) -> tuple[Finding, ...]:
    """Name every kind of effect on guests. A long list is cut short, but its count is complete."""
    guests = scope.guests
    kinds = (
        (Severity.WARNING, SHUT_DOWN, guests.shutdown),
        (Severity.WARNING, RESTARTED_OFTEN if len(scope.nodes) > 1 else RESTARTED, guests.restarted),
        (Severity.NOTE, COPIED, guests.copied),
    )
    findings = [
        Finding(level, text.format(n=len(ids), guests=list_guests(ids, labels))) for level, text, ids in kinds if ids
    ]
    return (*([] if guests.shutdown or guests.restarted else [Finding(Severity.GOOD, NO_DOWNTIME)]), *findings)


def format_scope(scope: Scope, labels: Mapping[str, str]) -> tuple[CodeBlock, ...]:
    """List everything that the rollout may do, without abridging."""
    guests, shape = scope.guests, scope.shape
    warnings = _group((caveat.code, caveat.subject) for caveat in scope.warnings)
    members = SHAPE.format(version=shape.config_version, members=_join(shape.members), votes=shape.votes)
    blocks = (
        CodeBlock(NODES, join_texts((_describe_work(*item) for item in enumerate(scope.nodes, 1)), "\n")),
        CodeBlock(MAY_SHUT_DOWN, _join(_label(guests.shutdown, labels))),
        CodeBlock(MAY_RESTART, _join(_label(guests.restarted, labels))),
        CodeBlock(MAY_COPY, _join(_label(guests.copied, labels))),
        CodeBlock(TARGETS, _join(scope.targets)),
        CodeBlock(COROSYNC, "" if shape.config_version is None else members),
        CodeBlock(HOSTS, "\n".join(f"{host.node}: {host.login} {host.fingerprint}" for host in scope.hosts)),
        CodeBlock(ACCEPTED, "\n".join(f"{code}: {_join(subjects)}" for code, subjects in warnings.items())),
        CodeBlock(TOLERATED, _join(scope.tolerated)),
        *_format_packages(scope),
    )
    return tuple(block for block in blocks if block.lines)


def list_nodes(names: Sequence[str], between: str = ", ") -> str:
    """Join node names. If they are too long for a card, those before the last one are left out and counted."""
    for count in range(len(names) - 1, 0, -1):
        omitted = len(names) - 1 - count
        text = between.join([*names[:count], *([f"… (+{omitted})"] if omitted else []), names[-1]])
        if len(text) <= NAMES_LENGTH_MAX:
            return text
    return between.join(names)


def list_guests(ids: Sequence[int], labels: Mapping[str, str]) -> str:
    """Name the guests. Of many, name the first ones and count the others."""
    named = _label(ids, labels)
    return _join(named) if len(_join(named)) <= GUESTS_LENGTH_MAX else abbreviate(named, GUESTS_MAX)


def guest_labels(plan: Plan) -> dict[str, str]:
    """Return the VMID and name of each guest that a rollout affects, by VMID."""
    labels = plan.preconditions.get("guests")
    return {vmid: str(label) for vmid, label in labels.items()} if isinstance(labels, dict) else {}


def _label(ids: Sequence[int], labels: Mapping[str, str]) -> list[str]:
    return [labels.get(str(vmid), str(vmid)) for vmid in ids]


def _format_clock(at: datetime) -> str:
    clock = f"{at:%H:%M:%S}".removesuffix(":00")
    if at.replace(fold=0).utcoffset() != at.replace(fold=1).utcoffset():  # the hour that daylight saving repeats
        clock += f" {at:%z}"
    return clock


def _format_local(at: datetime) -> Text:
    clock = _format_clock(at)
    return per_language(lambda language: f"{format_date(at.replace(tzinfo=None), 'MMMEd', language)} {clock}")


def _describe_soak(scope: Scope) -> Cell:
    if not scope.soak_s:
        return NO_SOAK
    text = SOAKS if len(scope.nodes) > 1 else SOAKS_ONCE
    return text.format(
        node=scope.nodes[0].node, first=format_exact(scope.soak_s), later=format_exact(scope.later_soak_s)
    )


def _package_rows(scope: Scope) -> Iterator[tuple[Text, Cell]]:
    changes = [PackageChange.from_line(line) for line in {line for work in scope.nodes for line in work.packages}]
    if not changes:
        return
    counts = sorted({len(work.packages) for work in scope.nodes})
    names = sorted({change.name for change in changes}, key=lambda name: (not name.startswith(_NOTABLE), name))
    text = SAME_COUNT if len(counts) == 1 else VARYING_COUNT
    yield PACKAGES, text.format(least=counts[0], n=counts[-1], names=abbreviate(names, 4))
    yield REMOVED, abbreviate(sorted({change.name for change in changes if not change.new}))


def _list_kernels(scope: Scope) -> str:
    return abbreviate(sorted({work.kernel for work in scope.nodes if work.reboots and work.kernel}), 3)


def _describe_reboots(scope: Scope) -> Text:
    rebooted = [work for work in scope.nodes if work.reboots]
    kernels = _list_kernels(scope)
    text = (INTO_KERNEL if kernels else REBOOTED) if rebooted else NO_REBOOT
    return text.format(count=len(rebooted), n=len(scope.nodes), kernel=kernels)


def _describe_work(number: int, work: NodeScope) -> Text:
    parts = [
        *([CHANGES.format(n=len(work.packages))] if work.packages else []),
        DRAINED if work.drains else NOT_DRAINED,
        (REBOOT_INTO.format(kernel=work.kernel) if work.kernel else REBOOT) if work.reboots else NOT_REBOOTED,
        BOOT_ID.format(id=work.boot_id),
    ]
    return join_texts([verbatim(f"{number}. {work.node}"), *parts], " · ")


def _format_packages(scope: Scope) -> Iterator[CodeBlock]:
    """List each change once, with the others that apply to the same nodes."""
    nodes_by_line = _group((line, work.node) for work in scope.nodes for line in work.packages)
    lines_by_nodes = _group((_join(nodes), line) for line, nodes in nodes_by_line.items())
    sections = (f"{nodes}:\n  " + "\n  ".join(lines) for nodes, lines in lines_by_nodes.items())
    yield CodeBlock(VERSIONS, "\n".join(sections))


def _group(items: Iterable[tuple[str, str]]) -> dict[str, list[str]]:
    groups = defaultdict(list)
    for key, value in items:
        groups[key].append(value)
    return groups


def _join(items: Iterable[object]) -> str:
    return ", ".join(map(str, items))


_NOTABLE = ("pve-manager", "pve-qemu-kvm", "pve-cluster", "corosync", "ceph-osd")
ORDER = Text("Order")
WINDOW = Text("Window")
SCHEDULED = Text("starts {start}; no node starts after {until} ({zone})")
AT_ONCE = Text("starts once approved; no node starts after {until} ({zone})")
BEGUN = Text("no node starts after {until} ({zone})")
_STARTING = Text("{words}, from {start} ({zone})")
_START_WINDOW = Text("Start window")
SOAK = Text("Soak")
SOAKS = Text("{first} after {node} (canary), then {later} after each node")
SOAKS_ONCE = Text("{first} after {node}")
NO_SOAK = Text("no wait after a node")
PACKAGES = Text("Packages")
SAME_COUNT = Text("{n} per node: {names}")
VARYING_COUNT = Text("{least} to {n} per node: {names}")
REMOVED = Text("Removed packages")
REBOOTS = Text("Reboots")
_KERNEL = Text("Kernel")
REBOOTED = Text("{count} of {n} {n:node|nodes}")
INTO_KERNEL = Text("{count} of {n} {n:node|nodes}, into kernel {kernel}")
NO_REBOOT = Text("no node")
PLACEMENT = Text("Guest placement")
AT_RUN_TIME = Text("chosen at run time; guests return to their node")
NO_DOWNTIME = Text("No guest is shut down or restarted", code="rollout.no-downtime")
SHUT_DOWN = Text(
    "Downtime for {n} {n:guest|guests}, shut down while the node is serviced: {guests}", code="rollout.guests-shut-down"
)
RESTARTED = Text(
    "Downtime for {n} {n:container|containers}, restarted when leaving the node and when returning: {guests}",
    code="rollout.containers-restarted",
)
RESTARTED_OFTEN = Text(
    "Downtime for {n} {n:container|containers}, restarted twice or more: {guests}",
    code="rollout.containers-restarted-repeatedly",
)
COPIED = Text("Local disks are copied for {n} {n:guest|guests}: {guests}", code="rollout.disks-copied")
NODES = Text("Nodes, in order")
CHANGES = Text("{n} {n:package|packages}")
DRAINED = Text("drain")
NOT_DRAINED = Text("no drain")
REBOOT = Text("reboot")
REBOOT_INTO = Text("reboot into {kernel}")
NOT_REBOOTED = Text("no reboot")
BOOT_ID = Text("boot ID {id}")
MAY_SHUT_DOWN = Text("Guests that may be shut down")
MAY_RESTART = Text("Containers that may be restarted")
MAY_COPY = Text("Guests whose local disks may be copied")
TARGETS = Text("Nodes that may receive guests")
COROSYNC = Text("Required corosync state")
SHAPE = Text("config version {version}, node IDs {members}, votes {votes}")
HOSTS = Text("Logins and host keys")
ACCEPTED = Text("Accepted warnings")
TOLERATED = Text("Warnings that never halt the rollout")
VERSIONS = Text("Package versions in the plan")
