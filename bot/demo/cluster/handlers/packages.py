"""Simulate apt, dpkg and the kernels of a node."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from bot.cluster.packages import dpkg, scripts
from bot.cluster.packages.kernels import Kernels
from bot.cluster.packages.repositories import LISTS, REFRESH_FAILED, Repositories, Subscription
from bot.cluster.packages.space import PackageSpace
from bot.cluster.packages.transaction import APT_ERROR, PackageChange, PendingRepair, PendingUpgrade
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model.defects import DAY_S
from bot.demo.cluster.model.packages import PVE, published_updates
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.program import Invocation, ProcessOutput, Program, Scripts, Stage, print_effect, single_stage

DAILY_REFRESH_S = 3 * 3600  # after midnight
SOURCES = (("deb.debian.org/debian", "main"), ("download.proxmox.com/debian/pve", "pve-no-subscription"))
MIRROR_DOWN = (
    "E: Failed to fetch http://download.proxmox.com/debian/pve/dists/trixie/InRelease  "
    "Temporary failure resolving 'download.proxmox.com'\n"
)
SPACE = " Avail File           Mounted on\n73007M /              /\n73007M /var/cache/apt /\n73007M /boot          /\n"


def set_packages(state: ClusterState, node: str, **values: Any) -> ClusterState:
    """Return `state` with these fields of the node's `NodePackages` replaced."""
    packages = {**dict(state.packages), node: replace(state.packages_of(node), **values)}
    return replace(state, packages=tuple(sorted(packages.items())))


def boot(state: ClusterState, node: str) -> ClusterState:
    """Switch the node to its newest kernel."""
    return set_packages(state, node, running=state.packages_of(node).kernels[-1])


def installed_versions(host: HostContext) -> dict[str, str]:
    updated = host.now.packages_of(host.node).updated
    versions = {change.name: change.new if change.name in updated else change.old for change in _updates(host)}
    return {name: version for name, version in versions.items() if version}


def _updates(host: HostContext) -> tuple[PackageChange, ...]:
    return published_updates(host.blemishes.pve.get(host.node, PVE))


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    own, text = host.now.packages_of(host.node), None
    match argv:
        case PendingUpgrade.ARGV:
            text = _simulation([change for change in _updates(host) if change.name not in own.updated])
        case PendingRepair.ARGV:
            text = _simulation([])
        case Kernels.ARGV:
            images = "\n".join(f"vmlinuz-{kernel}" for kernel in own.kernels)
            text = _sections(running=own.running, boot=images, pins="", grub="GRUB_DEFAULT=0", flag="")
        case dpkg.DpkgState.ARGV:
            text = _sections(packages=_package_list(host), journal="", check="", running="", configs="")
        case dpkg.LIST_ARGV:
            text = _package_list(host)
        case Repositories.ARGV:
            text = _repositories(host)
        case _:
            text = {dpkg.CHECK_ARGV: "", Subscription.ARGV: _sections(status=""), PackageSpace.ARGV: SPACE}.get(argv)
    return None if text is None else ProcessOutput(text)


def _sections(**sections: str) -> str:
    return "".join(f"@{name}\n{text}\n" for name, text in sections.items()) + "@end\n"


def _simulation(changes: list[PackageChange]) -> str:
    new = sum(not change.old for change in changes)
    text = f"{len(changes) - new} upgraded, {new} newly installed, 0 to remove and 0 not upgraded.\n"
    for change in changes:
        old = f" [{change.old}]" if change.old else ""
        text += f"Inst {change.name}{old} ({change.new} stable [amd64])\n"
    return text


def _package_list(host: HostContext) -> str:
    unfinished = host.now.packages_of(host.node).unfinished
    versions = sorted(installed_versions(host).items())
    return "".join(f"{'iF' if name in unfinished else 'ii'}  {name} {version};" for name, version in versions)


def _repositories(host: HostContext) -> str:
    own = host.now.packages_of(host.node)
    refreshed_s = max(own.refreshed_s, host.clock - (host.clock - DAILY_REFRESH_S) % DAY_S)
    sources, times = [], {REFRESH_FAILED: own.refresh_failed_s} if own.refresh_failed_s else {}
    for site, component in SOURCES:
        prefix = f"{LISTS}/{site.replace('/', '_')}_dists_trixie"
        sources.append(f"{prefix}_{component}_binary-amd64_Packages|http://{site}|trixie|{component}")
        times[f"{prefix}_InRelease"] = refreshed_s
    return _sections(
        now=str(int(host.clock)),
        release="VERSION_CODENAME=trixie",
        sources="\n".join(sources),
        times="\n".join(f"{time:.3f} {int(time)} {path}" for path, time in times.items()),
        failure=MIRROR_DOWN if own.refresh_failed_s else "",
        task="",
    )


def _refresh(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
    if state.packages_of(node).is_mirror_down:
        return ProcessOutput("", MIRROR_DOWN), set_packages(state, node, refresh_failed_s=clock)
    hits = "".join(f"Hit:{number} http://{site} trixie InRelease\n" for number, (site, _) in enumerate(SOURCES, 1))
    return ProcessOutput(hits), set_packages(state, node, refreshed_s=clock, refresh_failed_s=0)


def _download(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
    if state.packages_of(node).is_mirror_down:
        return ProcessOutput("", "E: Some files failed to download\n", APT_ERROR), state
    return ProcessOutput("Download complete and in download only mode\n"), state


def _install(invocation: Invocation) -> Program:
    versions = dict(word.split("=") for word in invocation.words)

    def log(verb: str) -> str:
        return "".join(f"{verb} {name} ({version}) ...\n" for name, version in versions.items())

    def configure(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        own = state.packages_of(node)
        state = set_packages(state, node, updated=own.updated.union(versions), install_fails=False)
        if own.install_fails:
            error = ProcessOutput("", "E: Sub-process /usr/bin/dpkg returned an error code (1)\n", APT_ERROR)
            return error, set_packages(state, node, unfinished=frozenset({max(versions)}))
        return ProcessOutput(log("Setting up")), state

    return Program((Stage(print_effect(log("Unpacking")), 1.0), Stage(configure, 1.5)))


def _repair(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
    log = "".join(f"Setting up {name} ...\n" for name in sorted(state.packages_of(node).unfinished))
    return ProcessOutput(log), set_packages(state, node, unfinished=frozenset())


HANDLER = ReadHandler(_answer, guarded=lambda _host: (dpkg.LIST_ARGV, dpkg.CHECK_ARGV))
SCRIPTS: Scripts = {
    scripts.REFRESH_ARGV[-1]: lambda _invocation: single_stage(_refresh, 0.3),
    scripts.DOWNLOAD_ARGV[-1]: lambda _invocation: single_stage(_download, 0.5),
    scripts.INSTALL_ARGV[-1]: _install,
    scripts.REPAIR_ARGV[-1]: lambda _invocation: single_stage(_repair, 0.5),
}
