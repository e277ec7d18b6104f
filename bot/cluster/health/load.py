"""Say which resource of a node is saturated, and which guests use it. This is no health check: load never alerts."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from bot.cluster.health.evidence import ORDER, extend_text
from bot.cluster.health.facts import Facts
from bot.cluster.host.pressure import RESOURCES, GuestIo, Pressure
from bot.cluster.pve.published_load import GuestLoad, PublishedLoad, published_load
from bot.cluster.pve.tasks.history import CONSOLE_TYPES, TaskEntry, TaskHistory
from bot.core.action import (
    NOT_QUERIED,
    Cell,
    FactGroup,
    Finding,
    FollowupReads,
    Json,
    PerNode,
    Report,
    Severity,
    Subject,
    Table,
)
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, abbreviate, truncate
from bot.core.wording.guest_label import guest_label
from bot.core.wording.sizes import format_bytes

# The share of time in which tasks wait, in percent. A busy but healthy node stays below these.
_STALL_LIMITS = {"cpu": 25, "memory": 10, "io": 20}
_CPU_FULL_PERCENT, _CPU_IDLE_PERCENT = 90, 50
_MEMORY_FULL_PERCENT, _MEMORY_IDLE_PERCENT = 95, 75
_IO_DELAY_PERCENT = 20
_MIN_RATE = 1 << 20
_GUESTS_SHARE = 0.3  # of a resource, below which the guests together do not explain its saturation
_MIN_SHARE = 0.2  # of the busiest guest's usage, for another to be named with it
_MAX_NAMED, _MAX_ROWS = 2, 3


@dataclass(frozen=True)
class Load:
    """What is known of one node's load. `published` is None without a current status from pvestatd."""

    node: NodeName
    published: PublishedLoad | None
    pressures: PerNode[Pressure]
    guest_io: PerNode[GuestIo]
    tasks: tuple[TaskEntry, ...]

    @property
    def pressure(self) -> Pressure | None:
        return self.pressures.by_node.get(self.node)

    @property
    def guests(self) -> tuple[GuestLoad, ...]:
        return (self.published.guests if self.published else None) or ()

    @property
    def rates(self) -> Mapping[int, int]:
        sample = self.guest_io.by_node.get(self.node)
        return sample.by_guest if sample else {}

    @property
    def cpu_percent(self) -> float | None:
        return self.published.cpu_percent if self.published else None

    @property
    def memory_percent(self) -> float | None:
        return 100 - 100 * self.pressure.available / self.pressure.memory if self.pressure else None

    @property
    def waits_for_io(self) -> bool:
        published = self.published
        if published and published.io_delay_percent >= _IO_DELAY_PERCENT:
            return True
        if published and self.pressure is None:
            return published.io_pressure_percent >= _STALL_LIMITS["io"]
        return self.is_stalled("io")

    @property
    def saturated(self) -> tuple[str, ...]:
        """The saturated resources. Memory comes first, because a lack of it also causes I/O."""
        by_resource = {
            "memory": self.is_stalled("memory") or (self.memory_percent or 0) >= _MEMORY_FULL_PERCENT,
            "io": self.waits_for_io,
            "cpu": self.is_stalled("cpu") or (self.cpu_percent or 0) >= _CPU_FULL_PERCENT,
        }
        return tuple(resource for resource, is_saturated in by_resource.items() if is_saturated)

    def stall(self, resource: str) -> float | None:
        stall = self.pressure.stalls.get(resource) if self.pressure else None
        return stall.recent if stall else None

    def is_stalled(self, resource: str) -> bool:
        return (self.stall(resource) or 0) >= _STALL_LIMITS[resource]

    def usage(self, resource: str, guest: GuestLoad) -> float:
        return {"cpu": guest.cpus_used, "memory": guest.memory, "io": self.rates.get(guest.vmid, 0)}[resource]

    def busiest(self, resource: str) -> list[GuestLoad]:
        return sorted(self.guests, key=lambda guest: (-self.usage(resource, guest), -guest.cpus_used, -guest.memory))


@dataclass(frozen=True)
class LoadFacts(FactGroup):
    """What a report reads for the load of some nodes, besides the health facts and the tasks."""

    pressure: PerNode[Pressure] = NOT_QUERIED
    guest_io: PerNode[GuestIo] = NOT_QUERIED

    def followup_reads(self, health: Facts, nodes: Iterable[NodeName]) -> FollowupReads:
        """Sample the guests' disk traffic, which takes a second, only on the nodes that wait for I/O."""
        loads = [self.of(node, health, NOT_QUERIED) for node in nodes]
        return {
            "pressure": {load.node: Pressure.ARGV for load in loads if self.pressure is NOT_QUERIED},
            "guest_io": {load.node: GuestIo.ARGV for load in loads if load.waits_for_io},
        }

    def of(self, node: NodeName, health: Facts, tasks: PerNode[TaskHistory]) -> Load:
        metrics = health.metrics.by_node.get(node) or health.from_member(health.metrics, node)
        clock = health.clocks.by_node.get(node)
        published = published_load(metrics, node, clock.offset_us if clock else 0) if metrics else None
        running = tasks.by_node.get(node, TaskHistory()).running
        workers = tuple(task for task in running if task.type not in CONSOLE_TYPES)
        return Load(node, published, self.pressure, self.guest_io, workers)

    def note_saturations(self, health: Facts, tasks: PerNode[TaskHistory], nodes: Iterable[NodeName]) -> list[Finding]:
        """Return the findings for a report on another subject, whose verdict the load does not change."""
        notes = []
        for node in nodes:
            for finding in find_saturations(self.of(node, health, tasks)):
                notes.append(replace(finding, level=Severity.NOTE, command=f"nodes {node}"))
        return notes


def find_saturations(load: Load) -> list[Finding]:
    findings = [_with_tasks(_SATURATIONS[resource](load), load) for resource in load.saturated]
    return [replace(finding, subject=Subject((load.node,))) for finding in findings]


def _with_tasks(finding: Finding, load: Load) -> Finding:
    """Name the running tasks. A backup or a disk move runs in the VM's own process, so it counts as the guest's load."""
    if not load.tasks or finding.code not in {_IO_FULL.code, _CPU_FULL.code}:
        return finding
    names = abbreviate([f"{task.type} {task.id}".strip() for task in load.tasks], _MAX_ROWS)
    text = extend_text(finding.text, _RUNNING_TASKS.format(n=len(load.tasks), tasks=names))
    return replace(finding, text=text, fix=_TASKS_FIRST.format(node=load.node), command=f"tasks --node {load.node}")


def lead_with_load(report: Report, notes: list[Finding]) -> Report:
    """Add the result of `note_saturations`. It is the headline of a report that has found no fault."""
    if not notes:
        return report
    if report.level not in {Severity.GOOD, Severity.NOTE}:
        return replace(report, findings=(*report.findings, *notes))
    others = sorted({node for note in notes for node in note.subject.nodes}.difference(notes[0].subject.nodes))
    headline = _ALSO_SATURATED.format(first=notes[0].text, nodes=abbreviate(others)) if others else notes[0].text
    return replace(report, level=Severity.NOTE, headline=headline, findings=(*notes, *report.findings))


def with_load(report: Report, load: Load) -> Report:
    """Add the load to a report on that node. Apply `lead_with_cause` afterwards."""
    saturations = find_saturations(load)
    gaps = [Finding(Severity.NOTE, text.format(node=load.node)) for text in _gaps(load)]
    findings = [replace(finding, subject=Subject((load.node,))) for finding in (*saturations, *gaps)]
    verdict = _OVERLOADED if saturations else _PARTLY_CHECKED if gaps else _NOT_OVERLOADED
    if load.published is None and load.pressure is None:
        verdict = _UNKNOWN_LOAD
    return replace(
        report,
        level=min((report.level, *(finding.level for finding in findings)), key=ORDER.index),
        headline=verdict.format(node=load.node),
        findings=(*findings[: len(saturations)], *report.findings, *findings[len(saturations) :]),
        findings_first=True,
        pairs=tuple(_describe(load)),
        tables=(*report.tables, *_guest_table(load)),
        data={**report.data, "load": _to_json(load)},
    )


def _gaps(load: Load) -> Iterator[Text]:
    if load.pressure is None:
        yield _NO_PRESSURE.format(why=load.pressures.errors.get(load.node, _UNKNOWN))
    elif not load.pressure.stalls.keys() >= {*RESOURCES}:
        yield _NO_PSI
    if load.published is None:
        yield _NO_STATUS
    elif load.published.guests is None:
        yield _NO_GUESTS
    if why := load.guest_io.errors.get(load.node):
        yield _NO_GUEST_IO.format(why=why)


def _cpu_finding(load: Load) -> Finding:
    if load.cpu_percent is not None and load.cpu_percent < _CPU_IDLE_PERCENT:
        limited = [guest for guest in load.busiest("cpu") if guest.cpus_used >= 0.9 * guest.cpus > 0]
        return _finding(load, _CPU_WAITS, _CHECK_CPU_LIMITS, limited, _format_cpus)
    users = _users(load, "cpu", _GUESTS_SHARE * load.published.cpus if load.published else 0)
    return _finding(load, _CPU_FULL, _MOVE if users else _SEE_PROCESSES, users, _format_cpus)


def _memory_finding(load: Load) -> Finding:
    if (load.memory_percent or 0) < _MEMORY_IDLE_PERCENT:
        return Finding(Severity.WARNING, _MEMORY_WAITS.format(node=load.node), _CHECK_MEMORY_LIMITS)
    users = _users(load, "memory", _GUESTS_SHARE * load.pressure.memory if load.pressure else 0)
    return _finding(
        load, _MEMORY_FULL, _MOVE if users else _SEE_PROCESSES, users, lambda guest: format_bytes(guest.memory)
    )


def _users(load: Load, resource: str, least: float) -> list[GuestLoad]:
    """Return the guests that use much of a resource, or none if they use less than `least` together."""
    guests = load.busiest(resource)
    if not guests or sum(load.usage(resource, guest) for guest in guests) < least:
        return []
    return [guest for guest in guests if load.usage(resource, guest) >= _MIN_SHARE * load.usage(resource, guests[0])]


def _io_finding(load: Load) -> Finding:
    users = _users(load, "io", _MIN_RATE)
    fix = _LIMIT_IO if users else _SEE_TASKS
    finding = _finding(load, _IO_FULL, fix, users, lambda guest: _format_rate(load, guest))
    return finding if users else replace(finding, command=f"tasks --node {load.node}")


def _finding(load: Load, text: Text, fix: Text, users: list[GuestLoad], usage: Callable[[GuestLoad], Text]) -> Finding:
    text = text.format(node=load.node)
    if named := [_USER.format(guest=_name(guest), usage=usage(guest)) for guest in users[:_MAX_NAMED]]:
        text = _WITH_USERS.format(what=text, guests=join_texts(named, ", ")).with_code(text.code)
    return Finding(Severity.WARNING, text, fix.format(node=load.node))


_SATURATIONS = {"cpu": _cpu_finding, "memory": _memory_finding, "io": _io_finding}


def _describe(load: Load) -> Iterator[tuple[Text, Cell]]:
    published, pressure = load.published, load.pressure
    cpu = memory = swap = delay = _UNKNOWN
    if published:
        cpu = _CPU_USED.format(percent=round(published.cpu_percent), n=published.cpus)
        delay = _PERCENT.format(percent=round(published.io_delay_percent))
    if pressure:
        memory = _USED.format(percent=round(load.memory_percent or 0), total=format_bytes(pressure.memory))
        swap = _NO_SWAP
    if pressure and pressure.swap:
        swap = _USED.format(percent=round(100 * pressure.swap_used / pressure.swap), total=format_bytes(pressure.swap))
    for label, value, resource in (
        (_CPU, cpu, "cpu"),
        (_MEMORY, memory, "memory"),
        (_SWAP, swap, ""),
        (_IO, delay, "io"),
    ):
        stall = load.stall(resource)
        yield label, value if stall is None else _WITH_STALL.format(value=value, percent=round(stall))


def _guest_table(load: Load) -> Iterator[Table]:
    """List the guests that use most of the first saturated resource, or of the CPU."""
    rows: list[tuple[Cell, ...]] = []
    for guest in load.busiest((*load.saturated, "cpu")[0])[:_MAX_ROWS]:
        disk = [_format_rate(load, guest)] if load.rates else []
        rows.append((_name(guest), _format_cpus(guest), format_bytes(guest.memory), *disk))
    if rows:
        yield Table((_GUEST, _CPU, _MEMORY, *([_DISK] if load.rates else [])), tuple(rows), _BUSIEST)


def _name(guest: GuestLoad) -> str:
    return guest_label(guest.vmid, truncate(guest.name))


def _format_cpus(guest: GuestLoad) -> Text:
    return _CPUS.format(used=round(guest.cpus_used, 1), n=int(guest.cpus) if guest.cpus % 1 == 0 else guest.cpus)


def _format_rate(load: Load, guest: GuestLoad) -> Text:
    return _RATE.format(size=format_bytes(load.rates[guest.vmid])) if guest.vmid in load.rates else _UNKNOWN


def _round(percent: float | None) -> int | None:
    return None if percent is None else round(percent)


def _to_json(load: Load) -> Json:
    published, pressure = load.published, load.pressure
    guests: list[Json] = [
        {
            "vmid": guest.vmid,
            "name": guest.name,
            "percent_of_one_cpu": round(100 * guest.cpus_used),
            "memory_bytes": guest.memory,
            "io_pressure_percent": _round(guest.io_wait_percent),
            "disk_bytes_per_s": load.rates.get(guest.vmid),
        }
        for guest in load.busiest("cpu")
    ]
    return {
        "saturated": [*load.saturated],
        "cpus": published.cpus if published else None,
        "cpu_percent": _round(load.cpu_percent),
        "io_delay_percent": round(published.io_delay_percent) if published else None,
        "memory_total_bytes": pressure.memory if pressure else None,
        "memory_available_bytes": pressure.available if pressure else None,
        "zfs_arc_bytes": pressure.arc if pressure else None,
        "swap_total_bytes": pressure.swap if pressure else None,
        "swap_used_bytes": pressure.swap_used if pressure else None,
        "pressure_percent": {resource: _round(load.stall(resource)) for resource in RESOURCES},
        "guests": guests if published and published.guests is not None else None,
    }


_NOT_OVERLOADED = Text("{node} is not overloaded: CPU, memory and I/O are not saturated")
_OVERLOADED = Text("Current load of {node}")
_PARTLY_CHECKED = Text("No overload found on {node}, but its load was only partly checked")
_UNKNOWN_LOAD = Text("The load of {node} is unknown")
_CPU_FULL = Text("The CPUs of {node} are saturated", code="load.cpu-saturated")
_CPU_WAITS = Text("Tasks on {node} wait for a CPU, although others are idle", code="load.cpu-limited")
_MEMORY_FULL = Text("{node} is short of memory", code="load.memory-saturated")
_MEMORY_WAITS = Text("Tasks on {node} wait for memory, although the node has enough", code="load.memory-limited")
_IO_FULL = Text("Tasks on {node} wait for disk I/O", code="load.io-saturated")
_WITH_USERS = Text("{what}. Busiest: {guests}")
_RUNNING_TASKS = Text("Running {n:task|tasks}: {tasks}")
_TASKS_FIRST = Text(
    "Check the tasks first, because a backup or migration counts as its guest's load: {suggestion}"
).suggest("tasks --node {node}")
_ALSO_SATURATED = Text("{first} (also saturated: {nodes})")
_USER = Text("{guest} ({usage})")
_MOVE = Text("Find out what the busiest guests are doing, or migrate one to a node with room")
_SEE_PROCESSES = Text("The guests' figures do not explain this. On {node}, top shows the processes")
_CHECK_CPU_LIMITS = Text("Check the guests' cores, CPU limit and CPU affinity")
_CHECK_MEMORY_LIMITS = Text("Look for a container at its memory limit, or a guest that is reading back from swap")
_LIMIT_IO = Text("Find out what the busiest guests are doing. A VM's disks can be given a bandwidth limit")
_SEE_TASKS = Text("No guest was seen to cause it. Look for a backup, migration, scrub or slow storage on {node}")
_NO_PRESSURE = Text(
    "{node}: memory, swap and pressure not checked: {why}",
    code="load.pressure-not-checked",
    traits=FindingTrait.NOT_CHECKED,
)
_NO_PSI = Text("{node}: pressure not checked: the kernel does not report it", code="load.no-psi")
_NO_STATUS = Text("{node}: CPU usage and guests not checked: no current status from pvestatd", code="load.no-status")
_NO_GUESTS = Text("{node}: the guests' load not checked: no current status from pvestatd", code="load.no-guest-status")
_NO_GUEST_IO = Text(
    "{node}: the guests' disk traffic not checked: {why}",
    code="load.guest-io-not-checked",
    traits=FindingTrait.NOT_CHECKED,
)
_CPU, _MEMORY, _SWAP, _IO = Text("CPU"), Text("Memory"), Text("Swap"), Text("I/O delay")
_BUSIEST, _GUEST, _DISK = Text("Busiest guests"), Text("Guest"), Text("Disk")
_CPU_USED = Text("{percent}% of {n} {n:CPU|CPUs}")
_USED = Text("{percent}% of {total}")
_PERCENT = Text("{percent}%")
_WITH_STALL = Text("{value}, pressure {percent}%")
_CPUS = Text("{used} of {n} {n:CPU|CPUs}")
_RATE = Text("{size}/s")
_NO_SWAP = Text("not configured")
_UNKNOWN = Text("unknown")
