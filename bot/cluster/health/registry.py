"""Every health check, defined once. `diagnose`, `status`, the health watch and the cards of changes select from them."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from bot.cluster.health import (
    backups,
    certs,
    corosync,
    drained,
    fencing,
    general,
    guest_copies,
    guests,
    membership,
    network,
    packages,
    quorum,
    replication,
    storage,
)
from bot.cluster.health.coverage import Reads
from bot.cluster.health.facts import Facts
from bot.cluster.pveceph.health import check_health
from bot.core.action import Finding


@dataclass(frozen=True)
class Check:
    """One health check.

    Attributes:
        topics: The keys in `Facts.reads` of the facts that it needs.
        run: Yields findings with a code, a severity and a subject. It concludes nothing from a fact that was not read.
    """

    name: str
    topics: tuple[str, ...]
    run: Callable[[Facts], Iterable[Finding]]


# Causes come before symptoms, because findings of equal severity keep this order.
CHECKS = (
    Check("membership", ("quorum",), membership.check),
    Check("corosync", ("corosync",), corosync.check),
    Check("links", ("links", "network"), network.check),
    Check("quorum", ("quorum", "qdevice"), quorum.check),
    Check("certificates", ("certificates", "web"), certs.check),
    Check("names", ("names",), general.check_names),
    Check("clocks", ("clocks",), general.check_clocks),
    Check("nodes", ("daemons", "metrics", "disk", "inodes", "pmxcfs"), general.check_nodes),
    Check("host-keys", ("host-keys",), general.check_host_keys),
    Check("ha", ("ha",), general.check_ha),
    Check("drained", ("drained",), drained.check),
    Check("fencing", ("fencing",), fencing.check),
    Check("storage", ("storage", "pools"), storage.check),
    Check("guests", ("guests",), guests.check),
    Check("guest-copies", ("processes",), guest_copies.check),
    Check("replication", ("replication",), replication.check),
    Check("backups", ("backups",), backups.check),
    Check("ceph", ("ceph",), lambda facts: check_health(facts.ceph)),
    Check("packages", ("packages",), packages.check_installations),
    Check("versions", ("versions",), packages.check_versions),
    Check("leftovers", ("leftovers",), general.check_leftovers),
    Check("corosync-log", ("corosync",), corosync.check_log),
)


def select(*names: str) -> tuple[Check, ...]:
    by_name = {check.name: check for check in CHECKS}
    return tuple(sorted((by_name[name] for name in names), key=CHECKS.index))


def all_except(*names: str) -> tuple[Check, ...]:
    excluded = select(*names)
    return tuple(check for check in CHECKS if check not in excluded)


def run(checks: Iterable[Check], facts: Facts) -> list[Finding]:
    return [finding for check in checks for finding in check.run(facts)]


def topics_of(checks: Iterable[Check]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(topic for check in checks for topic in check.topics))


def reads_of(checks: Iterable[Check], facts: Facts) -> Reads:
    topics = topics_of(checks)
    return {topic: reads for topic, reads in facts.reads.items() if topic in topics}


DIAGNOSE = all_except("membership")
"""`quorum` and `corosync` report all that `membership` does, with its causes."""
