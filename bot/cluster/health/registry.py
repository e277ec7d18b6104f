"""The list of health checks. `diagnose`, `status`, the watch, cards and rollouts follow what each one declares."""

from collections.abc import Iterable
from importlib import import_module
from pkgutil import iter_modules

from bot.cluster.health import failed_tasks, host, migration_leftovers, migration_logins, open_measures
from bot.cluster.health.ceph import osds
from bot.cluster.health.ceph import status as ceph
from bot.cluster.health.ceph.causes import explain_down_daemons
from bot.cluster.health.corosync import membership, network, quorum
from bot.cluster.health.corosync import service as corosync
from bot.cluster.health.declaration import Alert, Check, InRollout, Topic
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests import (
    abandoned,
    backups,
    copies,
    down,
    failed_starts,
    frozen,
    interrupted,
    locks,
    needs,
    paused,
    stuck_tasks,
)
from bot.cluster.health.ha import disks as ha_disks
from bot.cluster.health.ha import fencing
from bot.cluster.health.ha import migrations as ha_migrations
from bot.cluster.health.ha import services as ha_services
from bot.cluster.health.nodes import (
    boot_loader,
    certs,
    crashes,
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
from bot.cluster.health.storage import container_disks, outdated, replication
from bot.cluster.health.storage import status as storage
from bot.core.action import Finding


def _find_host_checks() -> tuple[Check, ...]:
    """Import the modules in `host/`, so that a check there needs no entry in `CHECKS`."""
    checks = []
    for entry in iter_modules(host.__path__):
        module = import_module(f"{host.__name__}.{entry.name}")
        if hasattr(module, "CHECK"):  # the others are helpers
            checks.append(module.CHECK)
    return tuple(checks)


HOST_CHECKS = _find_host_checks()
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
    abandoned.CHECK,
    frozen.CHECK,
    interrupted.CHECK,
    copies.CHECK,
    stuck_tasks.CHECK,
    migration_leftovers.CHECK,
    locks.CHECK,
    migration_logins.CHECK,
    ha_migrations.CHECK,
    ha_disks.CHECK,
    outdated.CHECK,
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


def _index_topics() -> dict[str, Topic]:
    topics = {}
    for check in CHECKS:
        for topic in check.covers:
            topics[topic.key] = topic
    return topics


def _index_alerts() -> dict[str, tuple[Check, Alert]]:
    alerts = {}
    for check in CHECKS:
        for alert in check.alerts:
            alerts[alert.kind] = (check, alert)
    return alerts


TOPICS = _index_topics()
"""What a report can list as checked or not checked, by key."""
ALERTS = _index_alerts()
"""Each kind of alert, with the check that raises it."""


def select(*names: str) -> tuple[Check, ...]:
    """Return the named checks in the order of `CHECKS`. Raise `KeyError` for an unknown name."""
    by_name = {check.name: check for check in CHECKS}
    selected = [by_name[name] for name in names]
    return tuple(sorted(selected, key=CHECKS.index))


def all_except(*names: str) -> tuple[Check, ...]:
    excluded = select(*names)
    return tuple(check for check in CHECKS if check not in excluded)


def run(checks: Iterable[Check], facts: Facts) -> list[Finding]:
    """Run the checks, and combine their findings so that each fault is reported once, with its cause and repair."""
    findings: list[Finding] = []
    for check in checks:
        findings.extend(check.run(facts))

    # The checks do not know of each other, so one may report what another explains better.
    findings = failed_tasks.without_restated(findings)
    stopping_nodes = shutdown.find_stopping(facts)
    findings = shutdown.without_symptoms(stopping_nodes, findings)

    findings = explain_down_daemons(facts, findings)
    findings = offer_repairs(facts, findings)
    findings = [*crashes.explain_crashes(facts, findings)]
    findings = [*failed_starts.explain_ha_errors(facts, findings)]
    return units.merge_unit_faults(facts, findings)


def topics_of(checks: Iterable[Check]) -> tuple[str, ...]:
    """Return the keys of the checks' topics, each once."""
    keys: list[str] = []
    for check in checks:
        keys.extend(check.topics)
    return tuple(dict.fromkeys(keys))


def reads_of(checks: Iterable[Check], facts: Facts) -> Reads:
    """Return the reads on which each of the checks' topics rests."""
    return {key: TOPICS[key].reads(facts) for key in topics_of(checks)}


def codes_with(behaviour: InRollout) -> frozenset[str]:
    """Return the finding codes for which a rollout behaves that way."""
    codes: set[str] = set()
    for check in CHECKS:
        codes.update(check.codes_with(behaviour))
    return frozenset(codes)


DIAGNOSE = all_except("membership")
"""`quorum` and `corosync` report all that `membership` does, with its causes."""
