"""Check for removed packages, unfinished installations, and major versions that differ or are no longer supported."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime

from bot.cluster.health.declaration import NODE, Alert, InRollout, InStatus, Topic, declare, declare_per_node
from bot.cluster.health.facts import Facts
from bot.cluster.host.clock import Clock
from bot.cluster.host.versions import PveVersion
from bot.cluster.packages.dpkg import UNFINISHED, check_dpkg
from bot.cluster.packages.essentials import NO_META, REMOVED, EssentialPackages, check_essentials
from bot.cluster.quorum.views import format_by_value
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, abbreviate
from bot.core.units import SECOND_US

# The last month of support by major version (pve-docs of 2026-04-30, pve-faq.adoc). None is announced for 9.
_END_OF_SUPPORT = {6: "2022-09", 7: "2024-07", 8: "2026-08"}


def check_installations(facts: Facts) -> Iterator[Finding]:
    for node, state in facts.dpkg.by_node.items():
        if state.needs_repair:
            # `check` lets the stopped daemons be folded into this finding, if their own packages are unfinished.
            packages = facts.read(EssentialPackages).by_node.get(node)
            check = "proxmox" if packages and packages.is_unfinished else ""
            for finding in check_dpkg(facts.dpkg, node, facts.last_install):
                yield replace(finding, text=finding.text.format(check=check), blocks=False, subject=Subject((node,)))


def _check_essentials(facts: Facts, node: NodeName, packages: EssentialPackages) -> Iterator[Finding]:
    return check_essentials(packages, node, is_member=node in facts.views.ids)


def _version_reads(facts: Facts) -> tuple[PerNode[PveVersion], PerNode[Clock]]:
    """Omit the errors of nodes without a configured pve-manager, which have no version to read."""
    without = {node for node, packages in facts.read(EssentialPackages).by_node.items() if not packages.has_manager}
    errors = {node: why for node, why in facts.versions.errors.items() if node not in without}
    return PerNode(facts.versions.by_node, errors) if without else facts.versions, facts.clocks


def check_versions(facts: Facts) -> Iterator[Finding]:
    members = {node: version for node, version in facts.versions.by_node.items() if node in facts.views.ids}
    yield from check_major_versions(PerNode(members, {}))
    yield from check_support(facts.versions, facts.clocks)


def check_support(versions: PerNode[PveVersion], clocks: PerNode[Clock]) -> Iterator[Finding]:
    """Warn of each major version past its end of support. The date is that of the reads, by the bot's clock."""
    read_at_us = max((clock.at_us - clock.offset_us for clock in clocks.by_node.values()), default=0)
    month = f"{datetime.fromtimestamp(read_at_us // SECOND_US, UTC):%Y-%m}"
    for major, last_month in _END_OF_SUPPORT.items():
        nodes = tuple(node for node, version in versions.by_node.items() if version.release[0] == major)
        if nodes and month > last_month:
            text = END_OF_SUPPORT.format(major=major, month=last_month, nodes=abbreviate(nodes))
            yield Finding(Severity.WARNING, text, _UPGRADE.format(next=major + 1), subject=Subject(nodes))


def check_major_versions(versions: PerNode[PveVersion]) -> Iterator[Finding]:
    majors = {node: version.release[0] for node, version in versions.by_node.items()}
    if len(set(majors.values())) > 1:
        older = tuple(node for node, major in majors.items() if major < max(majors.values()))
        text = MIXED_MAJORS.format(
            versions=format_by_value({node: pve.version for node, pve in versions.by_node.items()})
        )
        yield Finding(Severity.WARNING, text, FINISH_UPGRADE.format(nodes=", ".join(older)), subject=Subject(older))


MIXED_MAJORS = Text(
    "The nodes run different major versions of Proxmox VE ({versions}): migration to an older version can fail",
    code="node.mixed-major-versions",
    traits=FindingTrait.MINOR,
)
FINISH_UPGRADE = Text(
    "Major versions should differ only during an upgrade. Finish it on {nodes}, following Proxmox's upgrade guide"
)
END_OF_SUPPORT = Text(
    "Support for Proxmox VE {major} ended in {month}: it gets no more security updates on {nodes}",
    code="node.end-of-support",
    traits=FindingTrait.MINOR,
)
_UPGRADE = Text("Upgrade to Proxmox VE {next}, following Proxmox's upgrade guide")

ESSENTIALS_CHECK = declare_per_node(
    "proxmox-packages",
    Text("Proxmox VE's packages"),
    EssentialPackages,
    _check_essentials,
    REMOVED,
    resolved=Text("{node} no longer lacks a package that Proxmox VE needs"),
    rollout=InRollout.HALT,
    alerts=(
        Alert(
            "meta-package",
            {NODE: (NO_META,)},
            worse="proxmox-packages",
            resolved=Text("{node} no longer lacks the meta package proxmox-ve"),
        ),
    ),
)
INSTALLATIONS_CHECK = declare(
    "packages",
    check_installations,
    # `updates` and every reboot check these again.
    Topic("packages", Text("unfinished installations"), lambda facts: (facts.dpkg_status, facts.dpkg), is_minor=True),
    status=InStatus.CAUSES,
    rollout=InRollout.HALT,
    alerts=(Alert("packages", {NODE: (UNFINISHED,)}, resolved=Text("{node} has no unfinished installation")),),
)
VERSIONS_CHECK = declare(
    "versions",
    check_versions,
    Topic("versions", Text("Proxmox VE versions"), _version_reads),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    without_alert=(MIXED_MAJORS.code, END_OF_SUPPORT.code),
)
