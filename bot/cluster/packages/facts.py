"""The sets of package facts that actions read."""

from __future__ import annotations

from dataclasses import dataclass

from bot.cluster.packages.dpkg import DpkgState
from bot.cluster.packages.kernels import Kernels
from bot.cluster.packages.repositories import Repositories, Subscription
from bot.cluster.packages.space import PackageSpace
from bot.cluster.packages.transaction import PendingUpgrade
from bot.core.action import PerNode


@dataclass(frozen=True, kw_only=True)
class BootFacts:
    """Whether a reboot is due, and whether dpkg allows one."""

    kernels: PerNode[Kernels]
    dpkg: PerNode[DpkgState]


@dataclass(frozen=True, kw_only=True)
class PackageFacts(BootFacts):
    """The pending updates, and whether they can be installed."""

    upgrade: PerNode[PendingUpgrade]
    repositories: PerNode[Repositories]
    subscription: PerNode[Subscription]
    package_space: PerNode[PackageSpace]
