"""What must still hold on a node right before its corosync is restarted, started or stopped."""

from __future__ import annotations

from shlex import join

from bot.actions.corosync.service.facts import Facts
from bot.cluster.changes import guards
from bot.cluster.corosync.conf_test import ConfTest
from bot.cluster.ha.status import LRM_FILE, WATCHDOG_STATES, Ha
from bot.cluster.host.identity import CONF
from bot.cluster.pve.guest_config import NODES_DIR
from bot.cluster.pve.writable import Writable
from bot.cluster.quorum.quorumtool import QuorumView
from bot.core.names import NodeName


def before_restart(node: NodeName, facts: Facts, view: QuorumView) -> str:
    """All are in the ring with the approved votes, of which the margin was made; /etc/pve is whole; it could come back."""
    return guards.build_guard(
        *_identity_guards(node, facts),
        *guards.require_ring(view),
        guards.require_qdevice_flags(view),
        *_loaded_version_guard(facts),
        _WRITABLE,
        _WOULD_START,
    )


def before_stop(node: NodeName, facts: Facts, view: QuorumView) -> str:
    return guards.build_guard(
        *_identity_guards(node, facts),
        *guards.require_ring(view),
        guards.require_qdevice_flags(view),
        _NO_HA.replace("@NODE@", node),
    )


def before_start(node: NodeName, facts: Facts) -> str:
    return guards.build_guard(*_identity_guards(node, facts), guards.require_corosync_stopped(), _WOULD_START)


def _loaded_version_guard(facts: Facts) -> tuple[str, ...]:
    """What the others run with is what is read at the start."""
    file = facts.views.file
    return (guards.require_loaded_version(file.version),) if file else ()


def _identity_guards(node: NodeName, facts: Facts) -> tuple[str, ...]:
    """It is that host, and its file is the approved one's version."""
    own = facts.identity.by_node[node]
    return (guards.require_hostname(node), *guards.require_conf(own.cluster, own.conf.version if own.conf else 0, CONF))


_WRITABLE = f'[ -n "$({join(Writable.ARGV)})" ] || {{ echo "/etc/pve is read-only" >&2; exit 1; }}'
_WOULD_START = (
    f'{join(ConfTest.ARGV)} >/dev/null 2>&1 || {{ echo "corosync would not start with its file" >&2; exit 1; }}'
)
# Each service is an object of its own in the file; those at rest no watchdog guards. Only where HA never ran is there none,
# and that is known only where pmxcfs, whose file .members is, runs. The watchdog is held for a while without any service; by
# what has written nothing for a minute it is not.
_NO_HA = f"""\
cat /etc/pve/.members >/dev/null
services=""
[ ! -e {Ha.ARGV[1]} ] || services=$(cat {Ha.ARGV[1]})
found=$(printf '%s' "$services" | tr -d '\\n' | grep -o '{{[^{{}}]*}}' | grep '"node" *: *"@NODE@"' |
  grep -Ev '"state" *: *"({"|".join(sorted(Ha.AT_REST))})"') || :
[ -z "$found" ] || {{ echo "HA has services here" >&2; exit 1; }}
lrm={NODES_DIR}/@NODE@/{LRM_FILE}
held=""
[ ! -e "$lrm" ] || held=$(find "$lrm" -mmin -1 -exec grep -Eq '"state" *: *"({"|".join(WATCHDOG_STATES)})"' {{}} ';' -print)
[ -z "$held" ] || {{ echo "HA holds the watchdog here" >&2; exit 1; }}"""
