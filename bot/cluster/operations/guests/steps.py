"""Steps that shut down, start and return single guests, and the guard for a drained node."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from shlex import join

from bot.cluster.changes import guards
from bot.cluster.ha.facts import service_id
from bot.cluster.ha.status import IGNORE_MODE, Ha
from bot.cluster.operations.evacuate import plan
from bot.cluster.operations.guests import scripts
from bot.cluster.operations.guests.facts import Facts
from bot.cluster.pve.guests.onboot import Startup
from bot.cluster.pve.resources import LXC, QEMU, Resource
from bot.core.action import Finding, Severity, Step
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName, format_list
from bot.core.preconditions import precondition
from bot.core.step_intents import AwaitHa, ReturnGuest, SetHaState, ShutDownGuest, StartByHa, StartGuests
from bot.core.wording.guest_label import guest_label

TOOLS = {QEMU: "qm", LXC: "pct"}
DEFAULT_SHUTDOWN_S = 180
_SHUTDOWN_MARGIN_S = 180


def require_no_running_guests(node: NodeName) -> str:
    """Return a guard line for a step that runs on `node`. A paused guest counts as running."""
    return precondition(NONE_RUNNING.format(node=node), scripts.NONE_RUNNING)


def require_guests(node: NodeName, vmids: Iterable[int]) -> str:
    """Return a guard line for a step that runs on `node`: these guests are there, and no other runs."""
    planned = " ".join(map(str, sorted(vmids)))
    return precondition(_SAME_GUESTS.format(node=node), f"planned='{planned}'", scripts.SAME_GUESTS)


def require_ignore_mode() -> str:
    """Otherwise `qm` and `pct` hand the command to HA, whose shutdown ends in a forced stop."""
    count = f"""{join(Ha.ARGV)} | grep -c '"mode": *"{IGNORE_MODE}"' || :"""
    return guards.require_output("signs that HA ignores its resources", count, 1, _HA_IGNORES)


def host_guard(node: NodeName, facts: Facts, *lines: str) -> str:
    views = facts.ha_facts.views
    cluster = () if views.is_unjoined(node) else (guards.require_cluster_name(views.name),)
    return guards.build_guard(guards.require_hostname(node), *cluster, *lines)


def startup_of(facts: Facts) -> Startup:
    return facts.startup.any or Startup()


def in_start_order(guests: Iterable[Resource], facts: Facts) -> list[Resource]:
    return sorted(guests, key=lambda guest: startup_of(facts).position(guest.id))


def split_at_ha(guests: Iterable[Resource], facts: Facts) -> tuple[list[Resource], list[Resource]]:
    """Split the guests, in start order, into those that may run while HA's guests are stopped, and the rest.

    HA's guests stop before maintenance and start after it. So does any guest ordered after one of them.
    """
    ordered, startup = in_start_order(guests, facts), startup_of(facts)
    firsts = (at for at, guest in enumerate(ordered) if facts.is_ha(guest) and startup.of(guest.id).order is not None)
    early = [guest for guest in ordered[: next(firsts, None)] if not facts.is_ha(guest)]
    return early, [guest for guest in ordered if guest not in early]


def label(guest: Resource) -> str:
    return guest_label(guest.id, guest.name)


def labels(guests: Iterable[Resource]) -> list[str]:
    return [*map(label, guests)]


def longest_shutdown_s(tool: str, timeout_s: int) -> int:
    """Return how long `qm` or `pct` waits for a guest to stop, given its `--timeout`.

    When `lxc-stop` has timed out, `pct` waits as long again, plus 5 s (pve-container 6.1.10, LXC.pm: vm_stop).
    """
    return 2 * timeout_s + 5 if tool == TOOLS[LXC] else timeout_s


def shutdown_timeout_s(guest: Resource, facts: Facts, wait_s: int) -> int:
    """Return the `--timeout` for the guest: `wait_s`, or its `down` delay if that is longer."""
    return max(wait_s, startup_of(facts).of(guest.id).down_s)


def shutdown_step(guest: Resource, facts: Facts, wait_s: int) -> Step:
    sid = service_id(guest)
    guard = host_guard(guest.node, facts, plan.ha_unchanged_guard(sid, is_in_ha=sid in facts.ha_config.by_sid))
    return clean_shutdown_step(guest, shutdown_timeout_s(guest, facts, wait_s), guard, is_ha=facts.is_ha(guest))


def clean_shutdown_step(guest: Resource, wait_s: int, guard: str, *, is_ha: bool) -> Step:
    """Shut a guest down without ever forcing it off. With `is_ha`, its requested state then becomes stopped."""
    sid, words = service_id(guest), (TOOLS[guest.kind], str(guest.id), str(wait_s))
    by_ha = ("sh", "-c", scripts.HA_SHUTDOWN, scripts.HA_SHUTDOWN_NAME, *words, sid)
    return Step(
        guest.node,
        SHUT_DOWN.format(guest=label(guest)),
        by_ha if is_ha else ("sh", "-c", scripts.SHUTDOWN, scripts.SHUTDOWN_NAME, *words),
        guard,
        timeout_s=longest_shutdown_s(TOOLS[guest.kind], wait_s) + _SHUTDOWN_MARGIN_S,
        key_commands=(scripts.SHUTDOWN_COMMAND,),
        declares=ShutDownGuest(guest.id, sid if is_ha else ""),
    )


def offer_force(guest_name: str, command: str) -> Finding:
    """Describe a guest that a clean shutdown has left running. `command` forces it."""
    fix = _OFFER_FORCE.format(command=suggest(command))
    return Finding(Severity.WARNING, STILL_RUNNING.format(guest=guest_name), fix=fix, command=command)


def start_step(guest: Resource, facts: Facts, wait_s: int, *, is_retried: bool = False) -> Step:
    """Start a guest. With `is_retried`, a failure is left for a later `start_all_step` to report."""
    title, guard = START.format(guest=label(guest)), host_guard(guest.node, facts)
    if facts.is_ha(guest):
        sid = service_id(guest)
        request = ("ha-manager", "set", sid, "--state", "started")
        return Step(guest.node, title, request, guard, declares=SetHaState(sid, "started"))
    if up_s := startup_of(facts).of(guest.id).up_s:
        title = START_AND_WAIT.format(guest=label(guest), seconds=up_s)
    words = (TOOLS[guest.kind], str(guest.id), str(up_s), *(["retried"] if is_retried else ()))
    argv = ("sh", "-c", scripts.START, scripts.START_NAME, *words)
    return Step(
        guest.node,
        title,
        argv,
        guard,
        timeout_s=wait_s + up_s,
        key_commands=(scripts.START_COMMAND,),
        declares=StartGuests((guest.id,)),
    )


def start_all_step(node: NodeName, guests: Sequence[Resource], facts: Facts, wait_s: int) -> Step:
    """Start those of the guests that are stopped on the node by then. HA must not manage them."""
    delays = {guest: startup_of(facts).of(guest.id).up_s for guest in in_start_order(guests, facts)}
    words = (f"{TOOLS[guest.kind]}:{guest.id}:{up_s}" for guest, up_s in delays.items())
    return Step(
        node,
        START_STOPPED.format(guests=format_list(labels(delays))),
        ("sh", "-c", scripts.START_ALL, scripts.START_ALL_NAME, *words),
        host_guard(node, facts),
        timeout_s=wait_s + sum(delays.values()),
        key_commands=tuple(dict.fromkeys(f"{TOOLS[guest.kind]} start" for guest in delays)),
        kill_on_timeout=False,
        declares=StartGuests(tuple(guest.id for guest in delays)),
    )


def ha_start_all_step(node: NodeName, guests: Sequence[Resource], facts: Facts, wait_s: int) -> Step:
    sids = tuple(map(service_id, guests))
    return Step(
        node,
        START_STOPPED.format(guests=format_list(labels(guests))),
        ("sh", "-c", scripts.HA_START, scripts.HA_START_NAME, *sids),
        host_guard(node, facts),
        timeout_s=wait_s,
        key_commands=(scripts.HA_START_COMMAND,),
        declares=StartByHa(sids),
    )


def delay_step(node: NodeName, guest: Resource, up_s: int) -> Step:
    title = DELAY.format(guest=label(guest), seconds=up_s)
    return Step(node, title, ("sleep", str(up_s)), timeout_s=up_s + _SHUTDOWN_MARGIN_S)


def running_check(node: NodeName, guests: Sequence[Resource], wait_s: int) -> Step:
    argv = ("sh", "-c", scripts.RUNNING, scripts.RUNNING_NAME, *(str(guest.id) for guest in guests))
    return Step(node, CHECK_RUNNING, argv, timeout_s=wait_s, wait=True)


def ha_start_wait(on: NodeName, sids: Sequence[str], wait_s: int) -> Step:
    probe = ("sh", "-c", scripts.STARTED, scripts.STARTED_NAME, *sids)
    return Step(on, HA_STARTS, probe, timeout_s=wait_s, wait=True, declares=AwaitHa(tuple(sids)))


def replication_wait(guest: Resource, home: NodeName, wait_s: int) -> Step:
    return plan.replication_wait(home, guest.id, label(guest), home, wait_s)


def return_step(guest: Resource, home: NodeName, facts: Facts, limit_s: int, guard_lines: Sequence[str]) -> Step:
    """Migrate a guest home from `guest.node`, or from wherever it is by then. A stopped guest ignores the options.

    Its disks may be unknown, so the time limit only marks the step as overdue.
    """
    options = ["--online", "--with-local-disks"] if guest.kind == QEMU else ["--restart"]
    model, known = facts.model, facts.model.guest(guest.id)
    if known and model.keeps_connections(replace(known, resource=guest), guest.node, home):
        options += plan.CONNTRACK_OPTION
    script = scripts.RETURN_REPLICATED if known and model.replication_targets(known) else scripts.RETURN
    words = (
        TOOLS[guest.kind],
        guest.kind,
        str(guest.id),
        guest.node,
        home,
        " ".join(options if guest.is_running else ()),
    )
    return Step(
        guest.node,
        RETURN.format(guest=label(guest), node=home),
        ("sh", "-c", script, scripts.RETURN_NAME, *words),
        host_guard(guest.node, facts, *guard_lines),
        timeout_s=limit_s,
        key_commands=(scripts.RETURN_COMMAND,),
        kill_on_timeout=False,
        declares=ReturnGuest(guest.id, plan.migration_mode(guest.kind, runs=guest.is_running)),
    )


NONE_RUNNING = Text("no guest runs on {node}")
_SAME_GUESTS = Text("{node} runs the planned guests")
_HA_IGNORES = Text("HA is disarmed in mode ignore")
STILL_RUNNING = Text(
    "{guest} has not shut down, and is still running",
    code="guest.not-shut-down",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_OFFER_FORCE = Text("Check its console. To force it, which loses unsaved data: {command}")
SHUT_DOWN = Text("Shut down {guest}")
START = Text("Start {guest}")
START_AND_WAIT = Text("Start {guest}, then wait {seconds} s")
START_STOPPED = Text("Start if stopped: {guests}")
DELAY = Text("Wait {seconds} s after the start of {guest}")
CHECK_RUNNING = Text("Check that the guests run")
HA_STARTS = Text("Wait for HA to start the guests")
RETURN = Text("Migrate {guest} back to {node}")
STAYS_HOME = Text("Check that {guest} is on {node}")
