"""Reboot a node once, and wait until it is back in service.

A step that rebooted the node itself could not record its result. The step therefore arms a timer and ends, and the
following wait reads the timer's status. Deadlines use the uptime, which setting the clock does not affect.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from shlex import join

from bot.cluster.changes import guards
from bot.cluster.ha import live_status
from bot.cluster.ha.shutdown import DONE_IF_KEEPING_QUORUM, keep_quorum, require_released
from bot.cluster.ha.status import LRM_FILE
from bot.cluster.host.boot_state import BOOT_ID, NEW_INTERFACES, REBOOT_STATUS, UPTIME
from bot.cluster.host.shutdown_jobs import LIST_JOBS, WATCHDOG_MARKER
from bot.cluster.operations.reboot import gates
from bot.cluster.operations.reboot.gates import Facts
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.writable import Writable
from bot.core.action import NOT_YET, Step
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.preconditions import describe, precondition, with_descriptions
from bot.core.script_files import load_script
from bot.core.step_intents import AwaitStorages, RebootNode
from bot.core.step_ticket import NODE_STATE_DIR, unit_name

ARM_NAME, WAIT_NAME = "arm-reboot", "wait-boot"
ARM_POWEROFF_NAME, WAIT_OFF_NAME = "arm-poweroff", "wait-off"
REBOOT_COMMAND, POWEROFF_COMMAND = "systemctl reboot", "systemctl poweroff"
_POWEROFF_MINUTES = 10
DEFAULT_WAIT_MINUTES = 20
DELAY_S = 5  # lets the bot read the step's result while the node is still up
GUARD_S = 40
ARM_S = 60
WINDOW_S = 50  # shorter than any wait, so that the node cannot reboot after a timeout
SHUTDOWN_S = 45  # inhibitor locks may delay the start of the shutdown
ARMED, REQUESTED, REFUSED = "the reboot timer is armed", "systemd was asked to reboot", "a check failed"
POWEROFF_ARMED, POWEROFF_REQUESTED = "the power-off timer is armed", "systemd was asked to power off"
STORAGE_STATUS = ("cat", "/etc/pve/.rrd")
SYSTEM_STATE = ("systemctl", "is-system-running")
GUEST_STARTUP = ("systemctl", "list-jobs", "--no-legend", "pve-guests.service")
_CORE_UNITS = ("pve-cluster", "pvedaemon", "pvestatd")


def reboot_steps(
    node: NodeName,
    facts: Facts,
    extra_guard: Iterable[str] = (),
    *,
    late_guard: Iterable[str] = (),
    kernel: str = "",
    minutes: int | None = None,
) -> tuple[Step, Step]:
    """Return the step that arms the reboot, and the wait for a new boot ID and for `kernel`, if given.

    Slow checks belong in `extra_guard`, which runs first. `late_guard` follows the check for running tasks, so that
    an arriving guest is seen either as a migration or as a running guest.
    """
    lines = shutdown_guard(node, facts, extra_guard, late_guard)
    return guarded_reboot_steps(node, gates.boot_id(node, facts), lines, kernel=kernel, minutes=minutes)


def guarded_reboot_steps(
    node: NodeName, boot_id: str, guard: str, *, kernel: str = "", minutes: int | None
) -> tuple[Step, Step]:
    """Return `reboot_steps` with `guard` as their only check."""
    minutes = minutes or DEFAULT_WAIT_MINUTES
    arm = Step(
        node,
        REBOOT.format(node=node),
        ("sh", "-c", _ARM, ARM_NAME),
        with_descriptions(_TIME_LIMITED.replace("@GUARD@", guard), describe(guard)),
        timeout_s=ARM_S,
        marker=ARMED,
        key_commands=(REBOOT_COMMAND,),
        disrupts=(node,),
        declares=RebootNode(),
    )
    probe = ("sh", "-c", _WAIT_BOOT, WAIT_NAME, node, boot_id, kernel)
    title = WAIT_BOOT.format(node=node, minutes=minutes)
    return arm, Step(node, title, probe, timeout_s=minutes * 60, wait=True, disrupts=(node,))


def poweroff_steps(node: NodeName, boot_id: str, guard: str, minutes: int | None) -> tuple[Step, Step]:
    """Return the step that arms a power-off behind `guard`, and the wait until the node stops responding."""
    arm = Step(
        node,
        _POWER_OFF.format(node=node),
        ("sh", "-c", _for_poweroff(_ARM), ARM_POWEROFF_NAME),
        with_descriptions(_TIME_LIMITED.replace("@GUARD@", guard), describe(guard)),
        timeout_s=ARM_S,
        marker=POWEROFF_ARMED,
        key_commands=(POWEROFF_COMMAND,),
        disrupts=(node,),
        until_silent=True,
    )
    probe = ("sh", "-c", _for_poweroff(_WAIT_OFF), WAIT_OFF_NAME, node, boot_id, "")
    title, timeout_s = _WAIT_SILENT.format(node=node), (minutes or _POWEROFF_MINUTES) * 60
    return arm, Step(node, title, probe, timeout_s=timeout_s, wait=True, disrupts=(node,), until_silent=True)


def keeping_quorum(arm: Step, wait: Step, *, others_follow: bool) -> tuple[Step, Step]:
    """Change a pair of `poweroff_steps`, so that the node keeps its vote until every member's HA LRM has exited.

    `others_follow` means that more nodes are powered off only after this wait.
    """
    limit_s = max(wait.timeout_s, _POWEROFF_MINUTES * 60)
    script = _ARM.replace(_REPORT_REQUEST, keep_quorum(limit_s) + _REPORT_REQUEST)
    argv = ("sh", "-c", _for_poweroff(script), ARM_POWEROFF_NAME)
    arm = replace(arm, title=_POWER_OFF_AFTER_LRMS.format(node=arm.on), argv=argv)
    if others_follow:
        wait = replace(wait, argv=("sh", "-c", DONE_IF_KEEPING_QUORUM + wait.argv[2], *wait.argv[3:]))
    return arm, wait


def with_preparation(arm: Step, wait: Step, lines: str) -> tuple[Step, Step]:
    """Change a pair of reboot or power-off steps, so that the timer runs shell `lines` once its checks have passed."""
    script = arm.argv[2].replace(_REPORT_DEADLINE, lines + _REPORT_DEADLINE)
    return replace(arm, argv=("sh", "-c", script, *arm.argv[3:])), wait


def _for_poweroff(script: str) -> str:
    for reboot, poweroff in (
        (REBOOT_COMMAND, POWEROFF_COMMAND),
        (REQUESTED, POWEROFF_REQUESTED),
        ("reboot timer", "power-off timer"),
        ("a reboot is", "a shutdown is"),
    ):
        script = script.replace(reboot, poweroff)
    return script


def departure_steps(node: NodeName, facts: Facts, minutes: int | None) -> Iterator[Step]:
    """Wait on a peer, if there is one, until the node has left the membership. sshd stops long before corosync."""
    for peer in facts.online_peers(node)[:1]:
        line = _HAS_LEFT.replace("@ID@", f"0x{facts.ids[node]:08x}").replace("@NODE@", node)
        yield replace(_wait_step(peer, _WAIT_LEFT.format(node=node), "wait-left", (line,), minutes), disrupts=(node,))


def shutdown_guard(node: NodeName, facts: Facts, slow: Iterable[str], late: Iterable[str]) -> str:
    """Return the last checks before the node shuts down, in the order that `reboot_steps` explains."""
    lines = gates.guard_lines(node, facts, *late, require_released(node))
    return guards.build_guard(*slow, *network_guard(node, facts), *lines)


def network_guard(node: NodeName, facts: Facts) -> Iterator[str]:
    """Refuse network changes that the approvers were not warned of."""
    if not facts.boots.by_node[node].has_new_interfaces:
        yield precondition(NO_NETWORK_CHANGE, _NO_NEW_INTERFACES)


def recovery_step(
    node: NodeName, facts: Facts, minutes: int | None = None, *, storages: bool = True, resumed: bool = False
) -> Step:
    """Return a wait until the node is a quorate member and everything that works in `facts` works again.

    Without `storages`, those are left to `storage_step`. `resumed` means that `facts` were read during the recovery:
    the wait then does not depend on its progress.
    """
    awaited = active_storages(node, facts) if storages and not resumed else []
    lines = (*_recovery_lines(node, facts, resumed=resumed), *_storage_lines(node, awaited))
    title = WAIT_READY if storages and not resumed else WAIT_SERVICES
    if facts.views.is_unjoined(node):
        title = _WAIT_STANDALONE
    return _wait_step(node, title.format(node=node), "wait-ready", lines, minutes)


def cold_start_step(node: NodeName, minutes: int, *also: str) -> Step:
    """Return a wait until the node is a quorate member, and has started its services and its onboot guests."""
    lines = (_STAYS_UP, _QUORATE, _WRITABLE, _DAEMONS_RUN.replace("@UNITS@", join(_CORE_UNITS)), _GUESTS_STARTED)
    return _wait_step(node, WAIT_SERVICES.format(node=node), "wait-ready", (*lines, *also), minutes)


def storage_step(node: NodeName, storages: Sequence[str], minutes: int | None) -> Step:
    """Return a wait until `storages` are active on the node."""
    step = _wait_step(node, WAIT_STORAGES.format(node=node), "wait-storages", _storage_lines(node, storages), minutes)
    return replace(step, declares=AwaitStorages(tuple(storages)))


def awaited_storages(step: Step) -> list[str]:
    """Return the storages that a `storage_step` waits for, or none for another step."""
    return [*step.intent.storages] if isinstance(step.intent, AwaitStorages) else []


def active_storages(node: NodeName, facts: Facts) -> list[str]:
    resources = facts.resources.by_node.get(node) or facts.resources.any
    usage = resources.rooms if resources else {}
    return sorted(name for (owner, name), storage in usage.items() if owner == node and storage.is_there)


def _wait_step(node: NodeName, title: Text, name: str, lines: Iterable[str], minutes: int | None) -> Step:
    script = guards.build_guard(guards.require_hostname(node), gates.RETRY_ON_FAILURE, _FAIL, *lines)
    timeout_s = (minutes or gates.DEFAULT_WAIT_MINUTES) * 60
    return Step(node, title, ("sh", "-c", str(script), name), timeout_s=timeout_s, wait=True, disrupts=(node,))


def _recovery_lines(node: NodeName, facts: Facts, *, resumed: bool) -> Iterator[str]:
    yield _STAYS_UP
    if node in facts.ids:
        yield _QUORATE
    if node in facts.ids and not resumed:
        if links := facts.working_links(node):
            yield _LINKS_UP.replace("@LINKS@", join(map(str, links)))
        if (facts.views.qdevice_flags(node) or "").startswith("A,V,"):
            yield _QDEVICE_VOTES
    yield _WRITABLE
    # pvescheduler starts after pve-guests, so this also waits for the guests that start at boot.
    units = facts.daemons.by_node[node].by_name if node in facts.daemons.by_node else {}
    if running := _CORE_UNITS if resumed else sorted(name for name, unit in units.items() if unit.is_running):
        yield _DAEMONS_RUN.replace("@UNITS@", join(running))
    if resumed:
        yield _GUESTS_STARTED
    if node in facts.ids and facts.uses_ha:
        yield from (live_status.READ_HA, gates.MASTER_ACTIVE)
        yield _LRM_RUNS.replace("@NODE@", node).replace("@RECENT@", join(recent_lrm_status(node)))


def _storage_lines(node: NodeName, storages: Sequence[str]) -> Iterator[str]:
    if storages:
        yield _STORAGES_ACTIVE.replace("@NODE@", node).replace("@STORAGES@", join(storages))


def recent_lrm_status(node: str) -> tuple[str, ...]:
    """Return a command that prints the LRM's status file if it was written within a minute."""
    return ("find", f"{NODES_DIR}/{node}/{LRM_FILE}", "-mmin", "-1")


_TIME_LIMITED = f"""set -eu
code=0
timeout -k 2 {GUARD_S} sh /dev/fd/3 3<<'REBOOT_GUARD' || code=$?
@GUARD@REBOOT_GUARD
[ "$code" -ne 124 ] || echo "the checks took more than {GUARD_S} s" >&2
exit "$code"
"""
_NO_NEW_INTERFACES = (
    f'! cat {NEW_INTERFACES} >/dev/null 2>&1 || {{ echo "{NEW_INTERFACES} appeared after the request" >&2; exit 1; }}'
)
_NOW = f"now() {{ cat {UPTIME} | cut -d. -f1; }}"
_REPORT = f"""report() {{ printf '%s\\n' "$*" >{REBOOT_STATUS}.$$ && mv -f {REBOOT_STATUS}.$$ {REBOOT_STATUS}; }}"""
_REPORT_DEADLINE = f'report "$(($(now) + {SHUTDOWN_S}))"'
_REPORT_REQUEST = f'{_REPORT_DEADLINE} "{REQUESTED}"'
# The uptime is read first: if it is past the deadline that is read next, the timer can no longer reboot.
_IS_PENDING = f"""{_NOW}
is_pending() {{
  at=$(now)
  status=$(cat {REBOOT_STATUS} 2>/dev/null) || status="0 no reboot timer was armed"
  [ "$at" -lt "${{status%% *}}" ]
}}"""

# $1: the path of the arming step's files, without the suffix. $2: the deadline.
# A timer that starts late reports nothing, because the status may by then belong to a newer one.
# Without the two variables, newer systemd may turn the reboot into a kexec or a soft reboot (systemctl(1)).
_FIRE = f"""set -eu
{_NOW}
{_REPORT}
refuse() {{ report 0 "$*"; exit 1; }}
mkdir "$1.fired"
[ "$(now)" -lt "$2" ] || exit 1
while [ ! -s "$1.result" ] && [ "$(now)" -lt "$2" ]; do sleep 1; done
grep -qs '^success' "$1.result" || refuse "the step that armed the timer did not succeed"
sync "$1.result" {NODE_STATE_DIR}
output=$(sh "$1.guard" 2>&1) || refuse "{REFUSED}: $(printf '%s\\n' "$output" | tail -n 1)"
{_REPORT_REQUEST}
[ "$(now)" -lt "$2" ] || refuse "the timer missed its {WINDOW_S} s deadline"
export SYSTEMCTL_SKIP_AUTO_KEXEC=1 SYSTEMCTL_SKIP_AUTO_SOFT_REBOOT=1
output=$({REBOOT_COMMAND} 2>&1) || refuse "systemd refused:" $output
"""
_ARM = f"""set -eu
{_IS_PENDING}
{_REPORT}
! is_pending || {{ echo "a reboot is already pending" >&2; exit 1; }}
ticket=$(sed -n 's|.*/{unit_name("")}\\(.*\\)\\.service$|\\1|p' /proc/self/cgroup | head -n 1)
step={NODE_STATE_DIR}/$ticket
[ -s "$step.guard" ] || {{ echo "cannot find the guard of this step" >&2; exit 1; }}
cat >"$step.reboot" <<'END'
{_FIRE}END
deadline=$(($(now) + {WINDOW_S}))
systemd-run --quiet --collect --unit="{unit_name("$ticket")}-reboot" --on-active={DELAY_S} \\
  --timer-property=AccuracySec=100ms -p RuntimeMaxSec={WINDOW_S + SHUTDOWN_S} -E HOME=/root -E LC_ALL=C \\
  /bin/sh "$step.reboot" "$step" "$deadline"
report "$deadline" "{ARMED}"
echo "{ARMED}"
"""
_WAIT_SHUTDOWN = load_script(
    __name__,
    "shutdown_probe.sh",
    IS_PENDING=_IS_PENDING,
    NOT_YET=NOT_YET,
    BOOT_ID=BOOT_ID,
    SYSTEM_STATE=join(SYSTEM_STATE),
    LIST_JOBS=join(LIST_JOBS),
    WATCHDOG_MARKER=WATCHDOG_MARKER,
    ARMED=ARMED,
    WINDOW_S=WINDOW_S,
    REQUESTED=REQUESTED,
    SHUTDOWN_S=SHUTDOWN_S,
)
_BOOTED = """[ "${kernel:-$running}" = "$running" ] || { echo "$node booted kernel $running instead of $kernel"; exit 1; }
  echo "$node booted kernel $running"
  exit 0"""
_WAIT_BOOT = (
    _WAIT_SHUTDOWN.replace("@BOOTED@", _BOOTED)
    .replace("@ACTION@", "reboot")
    .replace("@KERNEL@", " kernel=$3")
    .replace("@RUNNING@", " && running=$(cat /proc/sys/kernel/osrelease)")
)
_WAIT_OFF = (
    _WAIT_SHUTDOWN.replace("@BOOTED@", 'echo "$node has booted again"; exit 1')
    .replace("@ACTION@", "power off")
    .replace("@KERNEL@", "")
    .replace("@RUNNING@", "")
)

_FAIL = 'fail() { echo "$*"; exit 1; }'
# The bot passes its own time to each probe. A node whose clock is ahead would reject the next ticket as expired.
_STAYS_UP = f"""{_IS_PENDING}
skew=$(($(date +%s) - ${{BOT_TIME:-$(date +%s)}}))
[ "${{skew#-}}" -le {gates.MAX_CLOCK_SKEW_S} ] || fail "the clock is off by more than {gates.MAX_CLOCK_SKEW_S} s"
! is_pending && [ "$({join(SYSTEM_STATE)})" != stopping ] || fail 'the node is about to reboot'"""
_QUORATE = r"""quorum=$(corosync-quorumtool -siH) || fail "the node has not joined a quorate cluster"
members=$(printf '%s\n' "$quorum" | sed -n 's/^Nodes: *//p')"""
_HAS_LEFT = r"""quorum=$(corosync-quorumtool -siH) || fail "the remaining nodes have no quorum"
! printf '%s\n' "$quorum" | grep -q '^ *@ID@ ' || fail '@NODE@ is still a member'"""
_LINKS_UP = """for link in @LINKS@; do
  [ "$(corosync-cfgtool -n | grep -c "LINK: $link .* connected ")" -ge $((members - 1)) ] || fail "link $link is down"
done"""
_QDEVICE_VOTES = r"""printf '%s\n' "$quorum" | grep -q ' A,V,.*(local)' || fail 'the QDevice is not voting'"""
_WRITABLE = f'[ -n "$({join(Writable.ARGV)})" ] || fail "/etc/pve is read-only"'
_DAEMONS_RUN = 'for unit in @UNITS@; do systemctl is-active --quiet "$unit" || fail "$unit is not running"; done'
# The job of this oneshot unit exists while it waits for other units, and until the last guest has started.
_GUESTS_STARTED = f'! {join(GUEST_STARTUP)} 2>/dev/null | grep -q pve-guests || fail "guests are starting at boot"'
# `pvesm status` contacts every storage, even with --storage, so a dead one would outlast the probe. pvestatd publishes
# only active storages (pve-manager 9.2.11, pvestatd.pm), and a node's own .rrd starts empty (pve-cluster, status.c).
_STORAGES_ACTIVE = rf"""storages=$({join(STORAGE_STATUS)} | grep -aE '^pve[^/]*-storage[^/]*/') || :
for id in @STORAGES@; do
  case $storages in *"/@NODE@/$id:"*) ;; *) fail "storage $id is not active" ;; esac
done"""
# ha-manager shows maintenance and disarm mode even for a dead LRM (pve-ha-manager 5.2.0, API2/HA/Status.pm).
_LRM_RUNS = r"""[ -n "$(@RECENT@)" ] &&
  printf '%s\n' "$ha" | grep -Eq '^lrm @NODE@ \((active|idle|maintenance|disarm)' || fail 'the HA LRM is not ready'"""

REBOOT = Text("Check again and reboot {node}")
WAIT_BOOT = Text("Wait up to {minutes} min for {node} to boot")
WAIT_READY = Text("Wait for quorum, services and storages on {node}")
_WAIT_STANDALONE = Text("Wait until {node} is ready")
WAIT_SERVICES = Text("Wait for quorum and services on {node}")
WAIT_STORAGES = Text("Wait for the storages on {node}")
NO_NETWORK_CHANGE = Text("no network change is pending")
_POWER_OFF = Text("Check again and power off {node}")
_POWER_OFF_AFTER_LRMS = Text("Check again and power off {node}, keeping quorum until all HA LRMs have exited")
_WAIT_SILENT = Text("Wait until {node} stops responding")
_WAIT_LEFT = Text("Wait until {node} has left the membership")
