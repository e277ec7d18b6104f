"""Describe one guest, for people and as JSON."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from bot.actions.guests.care import describe_addresses, describe_last_backup, describe_snapshots
from bot.actions.guests.facts import UNKNOWN, Facts, ListedGuest
from bot.actions.guests.space import check_storages, describe_file_systems
from bot.actions.guests.usage import cpu_percent
from bot.cluster.parsing.property_string import parse_boolean, parse_properties
from bot.cluster.placement.volumes import find_borrowed_volumes
from bot.cluster.pve.guests.needs import Disk, GuestNeeds, without_base
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.storage.replication import ReplicationJob
from bot.core.action import Cell, Finding, Json, Report, Severity, Subject
from bot.core.attachments import WebTarget
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import NodeName, truncate
from bot.core.times.spans import format_duration
from bot.core.wording.guest_label import guest_label
from bot.core.wording.sizes import format_bytes

_MAX_DISKS = 6

_GATEWAY_FAMILIES = {"gw": "IPv4", "gw6": "IPv6"}


def describe_guest(guest: ListedGuest, facts: Facts, *, show_all: bool) -> Report:
    configs, replication = facts.configs.by_node.get(guest.source), facts.replication.by_node.get(guest.source)
    needs = configs.by_id.get(guest.id, GuestNeeds()) if configs else None
    if needs and facts.visible.guests is not None:
        needs = replace(needs, disks=tuple(_without_other_owners(disk, guest.id) for disk in needs.disks))
    jobs = [job.as_run_from(guest.node) for job in replication.jobs if job.guest == guest.id] if replication else []
    details: dict[str, Json] = {
        "disks": [_disk_to_json(disk) for disk in _disks(needs)] if needs else None,
        "bridges": [*needs.bridges] if needs else None,
        "replication_jobs": [job.id for job in jobs] if replication else None,
    }
    care = (
        describe_addresses(guest, facts, show_all=show_all),
        describe_file_systems(guest, facts, show_all=show_all),
        describe_last_backup(guest, facts),
        describe_snapshots(guest, facts, show_all=show_all),
    )
    for detail in care:
        details |= detail.data
    answers = [(detail.label, detail.value) for detail in care if detail.value]
    findings = [finding for detail in care for finding in detail.findings]
    figures, settings = tuple(_describe_figures(guest, needs)), tuple(_describe_settings(guest, needs, jobs))
    return Report(
        Severity.UNKNOWN if guest.state == UNKNOWN and not guest.is_template else Severity.GOOD,
        HEADLINE.format(guest=name_guest(guest), node=guest.node, state=describe_state(guest, facts)),
        pairs=(*figures, *answers, *settings),
        small_pairs=(tuple(label for label, _ in figures), _minor_labels(guest, settings)),
        findings=(*check_storages(guest, facts), *findings, *_check_gateways(guest, facts)),
        data={"guests": [{**guest_to_json(guest, facts), **details}]},
        web_target=_web_target(guest, facts),
    )


def _web_target(guest: ListedGuest, facts: Facts) -> WebTarget:
    """Use the node that listed the guest. The same one for every guest spares the reader a login to each node."""
    return WebTarget(
        node=guest.node,
        vmid=guest.id,
        kind=guest.kind,
        has_console=not guest.is_template and not facts.is_offline(guest.node),
        via=guest.source,
        is_standalone=guest.source in facts.base.standalone_hosts,
    )


def _minor_labels(guest: ListedGuest, settings: Sequence[tuple[Text, Cell]]) -> tuple[Text, ...]:
    """Keep an HA state in normal type: HA may override what people do with the guest."""
    return tuple(label for label, _ in settings if label is not HA or guest.ha_state == "")


def name_guest(guest: ListedGuest) -> str:
    return f"{guest_type(guest.kind)} {guest_label(guest.id, truncate(guest.name))}"


def describe_state(guest: ListedGuest, facts: Facts) -> Text:
    """Describe the state with any lock. Proxmox VE's rarer state names are not translated."""
    if guest.is_template:
        state = TEMPLATE
    elif guest.state == UNKNOWN:
        state = NODE_OFFLINE if facts.is_offline(guest.node) else NO_STATUS
    else:
        state = _STATES.get(guest.state) or verbatim(guest.state)
        if inquorate := facts.inquorate_guests.get(guest.node):
            state = _WAITING if inquorate.is_waiting(guest.id) else _WITHOUT_QUORUM.format(state=state)
    return LOCKED.format(state=state, lock=truncate(guest.lock, 20)) if guest.lock else state


def guest_to_json(guest: ListedGuest, facts: Facts) -> dict[str, Json]:
    config, figures = guest.config, guest.figures
    return {
        "id": guest.id,
        "type": guest.kind,
        "name": guest.name,
        "node": guest.node,
        "node_offline": facts.is_offline(guest.node),
        "state": guest.state,
        "template": guest.is_template,
        "ha_state": guest.ha_state,
        "pool": guest.pool if guest.source in facts.pools.by_node else None,
        "tags": [*config.tags] if config else None,
        "lock": config.lock if config else None,
        "onboot": config.starts_at_boot if config else None,
        "uptime_s": figures.uptime_s if figures else None,
        "cpus": figures.cpus if figures else None,
        "cpu_percent": cpu_percent(guest),
        "memory_bytes": figures.memory if figures else None,
        "memory_used_bytes": figures.memory_used if figures else None,
    }


def _describe_figures(guest: ListedGuest, needs: GuestNeeds | None) -> Iterator[tuple[Text, Cell]]:
    figures = guest.figures
    if figures and figures.uptime_s:
        yield UPTIME, format_duration(figures.uptime_s)
    if figures and (percent := cpu_percent(guest)) is not None:
        yield _CPU, _CPU_USED.format(percent=percent, n=figures.cpu_limit if figures.cpu_limit % 1 else figures.cpus)
    elif cpus := (figures and figures.cpus) or (needs and needs.vcpus):
        yield CPUS, str(cpus)
    if memory := (figures and figures.memory) or (needs and needs.memory):
        total = format_bytes(memory)
        used = figures.memory_used if figures else 0
        yield MEMORY, USED_OF.format(used=format_bytes(used), total=total) if used else total


def _describe_settings(
    guest: ListedGuest, needs: GuestNeeds | None, jobs: list[ReplicationJob]
) -> Iterator[tuple[Text, Cell]]:
    yield HA, NO_STATUS if guest.ha_state is None else guest.ha_state or NOT_MANAGED
    if guest.config and not guest.is_template and guest.ha_state in {"", "ignored"}:  # HA overrides onboot
        yield ONBOOT, YES if guest.config.starts_at_boot else NO
    disks = [*map(_describe_disk, _disks(needs))] if needs else []
    more = [verbatim(f"(+{len(disks) - _MAX_DISKS})")] if len(disks) > _MAX_DISKS else []
    if disks:
        yield DISKS, join_texts([*disks[:_MAX_DISKS], *more], ", ")
    lists = (
        (HOST_RESOURCES, (*needs.devices, *needs.mappings, *needs.mounts, *needs.wants) if needs else ()),
        (BRIDGES, needs.bridges if needs else ()),
        (REPLICATED_TO, [job.target for job in jobs if job.is_enabled and not job.is_being_removed]),
        (TAGS, guest.tags),
        (POOL, [guest.pool] if guest.pool else ()),
    )
    yield from ((label, truncate(", ".join(values), 200)) for label, values in lists if values)


def _disks(needs: GuestNeeds) -> list[Disk]:
    return [disk for disk in needs.disks if disk.is_attached and not disk.is_cdrom and not disk.is_cloudinit]


def _without_other_owners(disk: Disk, vmid: int) -> Disk:
    """Leave out the VMID of a linked clone's template, or of the guest from which the volume is borrowed."""
    if find_borrowed_volumes(vmid, [disk]):
        return replace(disk, volume=f"{disk.storage}:…" if disk.storage else "…")
    return replace(disk, volume=without_base(disk.volume))


def _describe_disk(disk: Disk) -> Text:
    return join_texts([verbatim(disk.volume), *([format_bytes(disk.size)] if disk.size else [])], " ")


def _disk_to_json(disk: Disk) -> Json:
    return {"volume": disk.volume, "storage": disk.storage, "size_bytes": disk.size or None}


def _check_gateways(guest: ListedGuest, facts: Facts) -> Iterator[Finding]:
    listed = facts.guest_snapshots.by_node.get(guest.source)
    interfaces = _address_settings(guest, listed.current.options) if listed else {}
    for option, family in _GATEWAY_FAMILIES.items():
        keys = [key for key, value in interfaces.items() if parse_properties(value).get(option)]
        if len(keys) > 1:
            text = _SEVERAL_GATEWAYS.format(keys=", ".join(keys), family=family)
            yield Finding(Severity.NOTE, text, _KEEP_ONE_GATEWAY, subject=Subject((NodeName(guest.node),), (guest.id,)))


def _address_settings(guest: ListedGuest, options: Mapping[str, str]) -> dict[str, str]:
    """Return the option with the addresses of each connected interface. A VM gets them only from a cloud-init image."""
    if guest.kind != LXC and not any("cloudinit" in value and "media=cdrom" in value for value in options.values()):
        return {}
    settings = {}
    for key, value in options.items():
        nic = re.fullmatch(r"net(\d+)", key)
        if nic and not parse_boolean(parse_properties(value).get("link_down")):
            address_key = key if guest.kind == LXC else f"ipconfig{nic[1]}"
            settings[address_key] = options.get(address_key, "")
    return settings


_STATES = {
    "running": Text("running", context="guest"),
    "stopped": Text("stopped", context="guest"),
    "paused": Text("paused", context="guest"),
}
HEADLINE = Text("{guest} on {node}: {state}")
TEMPLATE = Text("template")
NODE_OFFLINE = Text("unknown (node offline)")
_WAITING = Text("stopped, waits for quorum")
_WITHOUT_QUORUM = Text("{state} (no quorum)")
NO_STATUS = Text("unknown")
LOCKED = Text("{state}, locked ({lock})")
UPTIME, CPUS, MEMORY = Text("Uptime"), Text("vCPUs"), Text("Memory")
_CPU, _CPU_USED = Text("CPU"), Text("{percent}% of {n} {n:CPU|CPUs}")
USED_OF = Text("{used} of {total}")
HA, NOT_MANAGED = Text("HA"), Text("not an HA resource")
ONBOOT, YES, NO = Text("Start at boot"), Text("yes"), Text("no")
DISKS, HOST_RESOURCES, BRIDGES = Text("Disks"), Text("Host devices and paths"), Text("Bridges")
REPLICATED_TO, TAGS, POOL = Text("Replicates to"), Text("Tags"), Text("Pool")


_SEVERAL_GATEWAYS = Text(
    "{keys} each set a default {family} gateway, so replies can leave by the wrong interface",
    code="guest.several-gateways",
    traits=FindingTrait.IMPACT_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
_KEEP_ONE_GATEWAY = Text("Unless the guest has routing rules of its own, keep only one gateway")
