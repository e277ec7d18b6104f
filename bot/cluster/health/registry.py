"""The list of health checks. `diagnose`, `status`, the watch, cards and rollouts follow what each one declares."""

from __future__ import annotations

from collections.abc import Iterable
from importlib import import_module
from pkgutil import iter_modules

from bot.cluster.health import declaration, failed_tasks, host, migration_leftovers, open_measures
from bot.cluster.health.ceph import osds
from bot.cluster.health.ceph import status as ceph
from bot.cluster.health.ceph.causes import explain_down_daemons
from bot.cluster.health.corosync import membership, network, quorum
from bot.cluster.health.corosync import service as corosync
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests import backups, copies, down, interrupted, locks, needs, paused, stuck_tasks
from bot.cluster.health.ha import fencing
from bot.cluster.health.ha import migrations as ha_migrations
from bot.cluster.health.ha import services as ha_services
from bot.cluster.health.nodes import (
    boot_loader,
    certs,
    drained,
    general,
    hung_daemons,
    packages,
    shutdown,
    time_sync,
    units,
)
from bot.cluster.health.reads import Reads
from bot.cluster.health.repairs import offer_repairs
from bot.cluster.health.storage import container_disks, replication
from bot.cluster.health.storage import status as storage
from bot.core.action import Finding

Check = declaration.Check
_HOST_MODULES = [import_module(module.name) for module in iter_modules(host.__path__, f"{host.__name__}.")]
HOST_CHECKS: tuple[Check, ...] = tuple(module.CHECK for module in _HOST_MODULES if hasattr(module, "CHECK"))
# Causes come before symptoms, because findings of equal severity keep this order.
CHECKS = (
    membership.CHECK,
    corosync.CHECK,
    network.CHECK,
    quorum.CHECK,
    certs.CHECK,
    general.NAMES_CHECK,
    general.CLOCKS_CHECK,
    time_sync.CHECK,
    *HOST_CHECKS,
    general.NODES_CHECK,
    hung_daemons.CHECK,
    units.CHECK,
    general.HOST_KEYS_CHECK,
    ha_services.CHECK,
    drained.CHECK,
    fencing.CHECK,
    storage.CHECK,
    container_disks.CHECK,
    paused.CHECK,
    needs.CHECK,
    down.CHECK,
    interrupted.CHECK,
    copies.CHECK,
    stuck_tasks.CHECK,
    migration_leftovers.CHECK,
    locks.CHECK,
    ha_migrations.CHECK,
    replication.CHECK,
    open_measures.CHECK,
    backups.CHECK,
    ceph.CHECK,
    osds.CHECK,
    packages.ESSENTIALS_CHECK,
    packages.INSTALLATIONS_CHECK,
    boot_loader.CHECK,
    packages.VERSIONS_CHECK,
    failed_tasks.CHECK,  # after ha_migrations, whose read of the task logs it extends
    general.LEFTOVERS_CHECK,
    corosync.LOG_CHECK,
)
TOPICS = {topic.key: topic for check in CHECKS for topic in check.covers}
ALERTS = {alert.kind: (check, alert) for check in CHECKS for alert in check.alerts}


def select(*names: str) -> tuple[Check, ...]:
    by_name = {check.name: check for check in CHECKS}
    return tuple(sorted((by_name[name] for name in names), key=CHECKS.index))


def all_except(*names: str) -> tuple[Check, ...]:
    excluded = select(*names)
    return tuple(check for check in CHECKS if check not in excluded)


def run(checks: Iterable[Check], facts: Facts) -> list[Finding]:
    findings = failed_tasks.without_restated([finding for check in checks for finding in check.run(facts)])
    findings = shutdown.without_symptoms(shutdown.find_stopping(facts), findings)
    return units.merge_unit_faults(facts, offer_repairs(facts, explain_down_daemons(facts, findings)))


def topics_of(checks: Iterable[Check]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(topic for check in checks for topic in check.topics))


def reads_of(checks: Iterable[Check], facts: Facts) -> Reads:
    return {key: TOPICS[key].reads(facts) for key in topics_of(checks)}


def codes_with(behaviour: declaration.InRollout) -> frozenset[str]:
    """Return the finding codes for which a rollout behaves that way."""
    return frozenset(code for check in CHECKS for code in check.codes_with(behaviour))


DIAGNOSE = all_except("membership")
"""`quorum` and `corosync` report all that `membership` does, with its causes."""
