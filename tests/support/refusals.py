"""List a subcommand's refusals by finding code, so that a test can require a case for each one.

Refusals are found by reading the source of the subcommand's `check` and of everything it calls. The scan errs on the
side of reporting: any coded `Text` counts unless it visibly belongs to a non-blocking finding. If it reports a code that
never blocks, add the code to `NEVER_BLOCKING`.
"""

import ast
import inspect
from collections.abc import Callable, Iterator, Mapping
from types import ModuleType

from bot.actions import load_actions
from bot.actions.guest.lists.request import ListRequest
from bot.actions.guest.lists.subcommands import with_lists
from bot.core.action import Finding, blocker, inconclusive_blocker
from tests.support.source_scan import SourceScan, resolve

_VOLUMES = {
    "placement.aliased-volume",
    "placement.foreign-volume",
    "placement.storage-setting",
    "placement.storage-type",
}
# Warnings, notes and fixes that reach their Finding through a variable or a helper.
NEVER_BLOCKING = {
    "ceph.see-detail",
    "cert.ca-expired",
    "cert.ca-expiring",
    "cert.expired",
    "cert.expiring",
    "conf.applies-at-restart",
    "conf.byte-order-mark",
    "conf.local-node-missing",
    "conf.offline-node-outdated",
    "conf.single-link",
    "corosync.stop-guest-impact",
    "corosync.stop-running-guests",
    "create.corosync-version-mismatch",
    "create.peer-clock-skew",
    "create.pve-version-mismatch",
    "disk.root-full",
    "evacuate.memory-overcommitted",
    "evacuate.older-target",
    "evacuate.replica-not-checked",
    "evacuate.target-capacity",
    "guest.disks-in-doubt",
    "guest.frozen",
    "guest.may-be-frozen",
    "guest.migration-failed-before",
    "guest.thaw-failed",
    "ha.arms-first-watchdog",
    "ha.arms-watchdog",
    "ha.removed-from-rules",
    "ha.rule-cleanup-unknown",
    "ha.service-error",
    "ha.stays-armed",
    "ha.stays-in-rules",
    "ha.will-disarm",
    "join.corosync-version-mismatch",
    "join.even-votes",
    "join.minor-version-mismatch",
    "join.odd-votes",
    "join.reset-node",
    "links.redundancy",
    "network.interface-down",
    "network.tcp-port-unreachable",
    "node.listed-standalone",
    "placement.config-check",
    "placement.cpu-differs",
    "placement.cpu-insufficient",
    "placement.drops-connections",
    "placement.memory-limits",
    "placement.qemu-too-old",
    "placement.start-in-doubt",
    "placement.target-hardware-fault",
    "placement.target-shuts-down",
    "power.guests-need-onboot",
    "power.guests-stay-down",
    "power.ha-restarts",
    "power.ha-restarts-unless-back",
    "power.resets-others",
    "recover.abandons-copy",
    "recover.loses-firmware-state",
    "recover.not-recovered-by-ha",
    "remove.node-unreachable",
    "remove.referenced-by-storage",
    "service.not-running",
    "tasks.hook-message",
    "tasks.lock-held",
    "tasks.unresolved",
    "unit.failed",
    "unit.not-started",
}
# tests/commands/test_broken_nodes.py has the cases of these, for all changes.
OF_BROKEN_NODES = {
    "node.blocks-disarming",
    "node.broken-ha-target",
    "node.cannot-receive-guests",
    "node.cannot-release-guests",
    "node.ha-cannot-act",
    "node.sync-resets-peers",
    "power.loses-quorum",
    "power.node-broken",
    "power.vote-needed",
    "remove.cleanup-folder-in-use",
}
# The health checks look for these findings to choose the repair that they offer.
_OF_REPAIR_OFFERS = {
    "network.address-missing",
    "network.bridge-without-port",
    "network.crypto-mismatch",
    "network.reload-refused",
    "network.source-rejected",
    "node.clock-ahead",
    "node.clock-behind",
    "pmxcfs.sync-stuck",
    "pmxcfs.unresponsive",
    "replication.overwrites-on-return",
}
_OF_BALANCER = {"placement.ha-overwrites-newer-disks"}  # only a warning if the load balancer would do it
# Refusals of shared code that do not apply to one subcommand, or to a whole action.
NOT_APPLICABLE = {
    "guest": {
        *_OF_REPAIR_OFFERS,
        # `guest` has no --keep, and has already checked the guest's node.
        "evacuate.ha-affinity",
        "evacuate.unknown-guest",
        "evacuate.no-quorum",
        "evacuate.node-offline",
        "evacuate.unknown-node",
        # Warnings that reach their Finding through a variable or a helper.
        "backup.not-listed",
        "ceph.error",
        "ceph.warning",
        "guest.backup-differs-from-job",
        "guest.deletes-snapshot",
        "guest.deletes-snapshots",
        "guest.ha-will-start",
        "guest.ha-will-stop",
        "guest.only-paused",
        "guest.reboot-downtime",
        "guest.rollback-loses-data",
        "guest.snapshot-description",
        "guest.snapshot-no-live-migration",
        "guest.snapshot-pins-guest",
        "guest.task-failed",
        "placement.ha-migrates-guests",
        "placement.ha-moves-stopped-guests",
        "placement.ha-recovers-guests",
        "placement.ha-restarts-guests",
        "risk.can-accept",
        # Warnings in the result of a list.
        "guest.down",
        "guest.later-emergency",
        "guest.left-to-emergency",
        "ha.service-not-restored",
    },
    "evacuate evacuate": {*_OF_REPAIR_OFFERS, *_OF_BALANCER},
    # These only quote the hang in the advice of another refusal.
    **{f"corosync {name}": {"pmxcfs.unresponsive"} for name in ("restart", "start", "stop")},
    # A reload writes no new file, and loading a newer one is its purpose.
    "corosync reload": {
        "conf.edit-contains-secret",
        "conf.edit-invalid",
        "conf.edit-loaded-version-mismatch",
        "conf.edit-no-change",
        "conf.edit-rejected",
        "conf.edit-untested",
    },
    # These take no section name, and `add` takes only one link, so two links cannot share an address.
    "links add": {"conf.edit-section-missing", "network.duplicate-address"},
    "links priority": {"conf.edit-section-missing"},
    "links remove": {"conf.edit-section-missing"},
    # HA moves the guests, so what placement and the health checks find only warns.
    "maintenance leave": _VOLUMES,
    # The same, and maintenance stops no Ceph daemon.
    "maintenance enter": {
        *_OF_BALANCER,
        *_OF_REPAIR_OFFERS,
        *_VOLUMES,
        "evacuate.cdrom-in-snapshot",
        "evacuate.guest-failed",
        "evacuate.guest-hibernated",
        "evacuate.guest-locked",
        "evacuate.guest-status-unknown",
        "evacuate.insufficient-memory",
        "evacuate.linked-clones",
        "evacuate.local-cdrom",
        "evacuate.local-devices",
        "evacuate.local-mounts",
        "evacuate.local-snapshots",
        "evacuate.preconditions-unknown",
        "ha.master-offline",
        "ha.master-starting",
        "ha.recovery-blocked",
        "ha.service-fence",
        "ha.service-node-offline",
        "ha.service-recovery",
        "ha.standby-lrm-stale",
        "placement.return-no-space",
        "ceph.bulk-restart",
        "ceph.not-ok-to-stop",
        "ceph.pgs-not-clean",
        "ceph.stop-degraded",
        "ceph.stop-errors",
        "ceph.stop-not-checked",
        "ceph.stop-unresponsive",
        "ceph.stop-warnings",
    },
}


def refusal_codes(action: str, *subcommands: str) -> set[str]:
    """Return the codes that can block the given subcommands of an action; by default, all of its changes."""
    changes = {subcommand.name: subcommand for subcommand in load_actions()[action].subcommands if subcommand.change}
    codes = set()
    for name in subcommands or changes:
        subcommand = changes[name]
        check = inspect.unwrap(subcommand.change.check)  # `with_ha_effects` has its cases in test_ha_effects.py
        codes |= scan_checks(check, subcommand.args) - NOT_APPLICABLE.get(f"{action} {name}", set())
    if action == "guest" and not subcommands:
        lists = [*_subclasses(ListRequest)]
        for_one = [inspect.unwrap(kind.SUBCOMMAND.change.check) for kind in lists if hasattr(kind, "SUBCOMMAND")]
        codes |= scan_checks(with_lists, *lists, *for_one)
    return codes - NEVER_BLOCKING - OF_BROKEN_NODES - NOT_APPLICABLE.get(action, set())


def _subclasses(base: type) -> Iterator[type]:
    for subclass in base.__subclasses__():
        yield subclass
        yield from _subclasses(subclass)


def scan_checks(*checks: Callable[..., object]) -> set[str]:
    """Return the possibly blocking codes reachable from these functions and classes, within their top-level package."""
    return set(RefusalScan(checks[0].__module__.partition(".")[0]).run(*checks))


class RefusalScan(SourceScan):
    """Skip `Finding(...)` calls that do not set `blocks`, the fix of a blocker, and what a class or function wraps."""

    def children(self, node: ast.AST, module: ModuleType) -> list[ast.AST]:
        called = resolve(node.func, module) if isinstance(node, ast.Call) else None
        if called is Finding and not _sets_blocks(node):
            return []
        is_blocker = called is blocker or called is inconclusive_blocker
        return node.args[:1] if is_blocker and node.args else super().children(node, module)

    def parts(self, value: object) -> list[object]:
        return super().parts(value) if isinstance(value, Mapping | tuple | list) else []

    def visit_fields(self, definition: ast.ClassDef, module: ModuleType) -> None:
        """Leave out the facts that a class holds. Their own refusals would count for every command."""


def _sets_blocks(call: ast.Call) -> bool:
    positional = list(inspect.signature(Finding).parameters)[: len(call.args)]
    return "blocks" in positional or any(keyword.arg in {"blocks", None} for keyword in call.keywords)
