"""Check the file systems beside the root disk to which Proxmox VE and Ceph must write."""

import shlex
from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.health.declaration import Alert, InRollout, InStatus, Read, Topic, declare
from bot.cluster.health.facts import Facts
from bot.cluster.health.margins import is_near
from bot.cluster.health.node_health import LOW_KIB, LOW_PERCENT
from bot.cluster.health.nodes.watchdog_reset import WATCHDOG_READ, announce_reset
from bot.cluster.host.file_systems import CHECK_DISK, FREE_INODES, FREE_SPACE, FileSystem, FileSystems
from bot.cluster.host.root_disk import FULL_INODES
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


def _check(facts: Facts) -> Iterator[Finding]:
    for node, file_systems in sorted(facts.read(FileSystems).by_node.items()):
        # The check of the nodes reports the root disk's space and inodes.
        read_only_root = [file_systems.root] if file_systems.root.inodes.is_read_only else []
        for file_system in (*read_only_root, *file_systems.others):
            fault = _find_fault(file_system)
            if fault is None:
                continue
            finding = _on_node(fault, node, file_system)
            yield announce_reset(facts, node, finding) if file_system.endangers_pmxcfs else finding


def _find_fault(file_system: FileSystem) -> Finding | None:
    """Return only the worst fault."""
    if file_system.inodes.is_read_only:
        return Finding(Severity.BAD, _READ_ONLY, CHECK_DISK)
    if file_system.is_full:
        return Finding(Severity.BAD, _FULL if file_system.is_unwritable else _ALMOST_FULL, FREE_SPACE)
    if file_system.lacks_inodes:
        return Finding(Severity.BAD, _NO_INODES if file_system.is_unwritable else _LAST_INODES, FREE_INODES)
    if file_system.blocks.used_percent >= LOW_PERCENT and file_system.blocks.available_kib < LOW_KIB:
        # `unit` lets the finding about a monitor that lacks this space take this one in.
        text = _LOW.format(unit="ceph-mon") if file_system.monitors else _LOW
        return Finding(Severity.WARNING, text, FREE_SPACE)
    if _inodes_used_percent(file_system) >= LOW_PERCENT:
        return Finding(Severity.WARNING, _INODES_LOW, FREE_INODES)
    return None


def _on_node(finding: Finding, node: NodeName, file_system: FileSystem) -> Finding:
    text = finding.text.format(
        node=node,
        mount=file_system.mount,
        percent=file_system.blocks.used_percent,
        mib=file_system.blocks.available_kib // 1024,
        free=file_system.inodes.available,
        total=file_system.inodes.total,
        consequence=file_system.consequence,
        holds_ceph=file_system.holds_ceph,
    )
    fix = finding.fix.format(node=node, path=shlex.quote(file_system.mount)) if finding.fix else None
    return replace(finding, text=text, fix=fix, subject=Subject((node,)))


def _inodes_used_percent(file_system: FileSystem) -> float:
    inodes = file_system.inodes
    return 100 * (inodes.total - inodes.available) / inodes.total if inodes.total else 0


def _all_others(facts: Facts) -> Iterator[tuple[NodeName, FileSystem]]:
    for node, file_systems in facts.read(FileSystems).by_node.items():
        for file_system in file_systems.others:
            yield node, file_system


def _near_low(facts: Facts) -> Iterator[tuple[str, str]]:
    for node, file_system in _all_others(facts):
        blocks = file_system.blocks
        is_space_near = is_near(blocks.used_percent, LOW_PERCENT) and blocks.available_kib < 1.2 * LOW_KIB
        if is_space_near or is_near(_inodes_used_percent(file_system), LOW_PERCENT):
            yield node, file_system.mount


def _near_full(facts: Facts) -> Iterator[tuple[str, str]]:
    for node, file_system in _all_others(facts):
        has_few_inodes = file_system.inodes.available < 2 * min(FULL_INODES, file_system.inodes.total // 10)
        if has_few_inodes or file_system.blocks.available_kib < 2 * file_system.full_kib:
            yield node, file_system.mount


_FULL = Text(
    "{mount} on {node} is full ({percent}% used, {mib} MiB free), so {consequence}",
    code="disk.file-system-full",
    traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_PART_OF_NODE,
)
_ALMOST_FULL = Text(
    "{mount} on {node} is full ({percent}% used, {mib} MiB free). Once root has used the rest, {consequence}"
).with_code(_FULL.code)
_NO_INODES = Text(
    "{mount} on {node} has run out of inodes ({free} of {total} free), so {consequence}",
    code="disk.file-system-inodes-full",
    traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_PART_OF_NODE,
)
_LAST_INODES = Text(
    "{mount} on {node} has almost run out of inodes ({free} of {total} free). Without any, {consequence}"
).with_code(_NO_INODES.code)
_READ_ONLY = Text(
    "{mount} on {node} is read-only, so {consequence}",
    code="disk.file-system-read-only",
    traits=FindingTrait.DATA_RISK | FindingTrait.IMPACT_PART_OF_NODE,
)
_LOW = Text("{mount} on {node} is low on space ({percent}% used, {mib} MiB free)", code="disk.file-system-low")
_INODES_LOW = Text("{mount} on {node} is low on inodes ({free} of {total} free)", code="disk.file-system-inodes-low")
_KEY = ("node", "mount")
CHECK = declare(
    "file-systems",
    _check,
    Topic("file-systems", Text("other file systems"), lambda facts: (facts.read(FileSystems),)),
    reads=(Read(FileSystems), WATCHDOG_READ),
    status=InStatus.ALL,
    rollout=InRollout.HALT,
    traits=FindingTrait.IMPACT_REDUNDANCY,
    is_on_cards=True,
    alerts=(
        Alert(
            "file-system",
            {_KEY: (_LOW, _INODES_LOW)},
            worse="file-system-full",
            near_limit=_near_low,
            resolved=Text("{mount} on {node} is no longer low on space or inodes"),
        ),
        Alert(
            "file-system-full",
            {_KEY: (_FULL, _NO_INODES, _READ_ONLY)},
            near_limit=_near_full,
            resolved=Text("{mount} on {node} is no longer full or read-only"),
        ),
    ),
)
