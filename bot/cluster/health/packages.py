"""Check for unfinished installations, and for nodes on different major versions of Proxmox VE."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.health.declaration import (
    NODE,
    Alert,
    InRollout,
    InStatus,
    Topic,
    declare,
)
from bot.cluster.health.facts import Facts
from bot.cluster.host.versions import PveVersion
from bot.cluster.packages.dpkg import UNFINISHED, check_dpkg
from bot.cluster.quorum.views import format_by_value
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.i18n import Text


def check_installations(facts: Facts) -> Iterator[Finding]:
    for node, state in facts.dpkg.by_node.items():
        if state.needs_repair:
            found = check_dpkg(facts.dpkg, node, facts.last_install)
            yield from (replace(one, blocks=False, subject=Subject((node,))) for one in found)


def check_versions(facts: Facts) -> Iterator[Finding]:
    members = {node: version for node, version in facts.versions.by_node.items() if node in facts.views.ids}
    return check_major_versions(PerNode(members, {}))


def check_major_versions(versions: PerNode[PveVersion]) -> Iterator[Finding]:
    majors = {node: version.release[0] for node, version in versions.by_node.items()}
    if len(set(majors.values())) > 1:
        older = tuple(node for node, major in majors.items() if major < max(majors.values()))
        text = MIXED_MAJORS.format(
            versions=format_by_value({node: own.version for node, own in versions.by_node.items()})
        )
        yield Finding(Severity.WARNING, text, FINISH_UPGRADE.format(nodes=", ".join(older)), subject=Subject(older))


MIXED_MAJORS = Text(
    "The nodes run different major versions of Proxmox VE ({versions}): migration to an older version can fail",
    code="node.mixed-major-versions",
)
FINISH_UPGRADE = Text(
    "Major versions should differ only during an upgrade. Finish it on {nodes}, following Proxmox's upgrade guide"
)

INSTALLATIONS_CHECK = declare(
    "packages",
    check_installations,
    # `updates` and every reboot check these again.
    Topic("packages", Text("unfinished installations"), lambda facts: (facts.dpkg_status, facts.dpkg), is_minor=True),
    status=InStatus.PROBLEMS,
    rollout=InRollout.HALT,
    alerts=(Alert("packages", {NODE: (UNFINISHED,)}),),
)
VERSIONS_CHECK = declare(
    "versions",
    check_versions,
    Topic("versions", Text("Proxmox VE versions"), lambda facts: (facts.versions,)),
    status=InStatus.NONE,
    rollout=InRollout.IGNORE,
    without_alert=(MIXED_MAJORS.code,),
)
