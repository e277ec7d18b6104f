"""Report guests that died in the last day and run again, which hides the fault."""

from collections.abc import Container, Iterator, Sequence

from bot.cluster.health.facts import Facts
from bot.cluster.host.logs.kernel_log import OomKill
from bot.cluster.pve.guests.exits import GuestExit, GuestExits
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.times.ages import format_age
from bot.core.units import SECOND_US
from bot.core.wording.suggestion import Suggestion

_SAME_DEATH_S = 10  # the kernel, systemd and qmeventd each log it
_UPTIME_MARGIN_S = 60


def find_restarted_guests(
    facts: Facts, node: NodeName, exits: GuestExits, kills: Sequence[OomKill], only: Container[int] | None
) -> Iterator[Finding]:
    """Yield a finding for each guest that ended on `node`, wherever it runs now."""
    usage = facts.usage_by_node.get(node)
    resources = facts.from_member(facts.resources, node)
    if usage is None:
        return
    for vmid in sorted({end.vmid for end in exits.recent} & usage.guests.keys()):
        if usage.current_state(vmid) != "running" or (only is not None and vmid not in only):
            continue
        guest = usage.guests[vmid]
        kind = guest_type(guest.kind)
        # A guest that has run for longer has not ended: that was another process, such as a migration's target.
        started_s = guest.at_s - guest.uptime_s
        ends = [end for end in exits.recent if end.vmid == vmid and end.at_s <= started_s + _UPTIME_MARGIN_S]
        restarts = [end for end in ends if end.was_restarted]
        is_ha = resources is not None and resources.manages(f"{kind.lower()}:{vmid}")
        values = {"kind": kind, "vmid": vmid, "node": node}
        subject = Subject((node,), (vmid,))
        clock = facts.clocks.by_node.get(node)
        now_s = clock.at_us // SECOND_US if clock else guest.at_s
        if deaths := _find_deaths(ends, kills):
            text = _describe_deaths(deaths, now_s, is_ha=is_ha).format(**values)
            if any(kill.is_host_wide and kill.line == deaths[-1].crash for kill in kills):
                text = text.format(check="oom")  # the node's own finding about its memory is folded into this one
            command = f"logs {node} --guest {vmid}"
            yield Finding(Severity.WARNING, text, _FIND_CAUSE.format(**values), command=command, subject=subject)
        elif is_ha and restarts:
            text = RESTARTED_BY_HA.format(**values, age=format_age(now_s - restarts[-1].at_s))
            yield Finding(Severity.NOTE, text, subject=subject)


def _find_deaths(ends: Sequence[GuestExit], kills: Sequence[OomKill]) -> list[GuestExit]:
    deaths: list[GuestExit] = []
    for end in ends:
        kill_lines = (kill.line for kill in reversed(kills) if kill.vmid == end.vmid and end.follows(kill.line))
        crash = next(kill_lines, end.crash)
        if crash and not (deaths and end.at_s - deaths[-1].at_s <= _SAME_DEATH_S):
            deaths.append(GuestExit(end.vmid, end.at_s, crash, end.was_restarted))
    return deaths


def _describe_deaths(deaths: Sequence[GuestExit], now_s: int, *, is_ha: bool) -> Text:
    last = deaths[-1]
    when = format_age(now_s - last.at_s)
    if last.was_migrating:
        when = _WHILE_MIGRATING.format(age=when)
    if len(deaths) > 1:
        when = _REPEATEDLY.format(n=len(deaths), when=when)
    text = _DIED_UNDER_HA if is_ha and last.was_restarted else DIED_EARLIER
    # The quotation is part of the text, because alerts omit the evidence.
    return text.format(when=when, line=last.crash.text[:200] if last.crash else "")


DIED_EARLIER = Text(
    "{kind} {vmid} died on {node} {when}, and is running again. The journal says “{line}”",
    code="guest.died-earlier",
    traits=FindingTrait.RESTART | FindingTrait.SHOWN_TO_DELEGATES,
)
_DIED_UNDER_HA = Text(
    "{kind} {vmid} died on {node} {when}, and HA started it again. The journal says “{line}”"
).with_code(DIED_EARLIER.code)
_WHILE_MIGRATING = Text("{age} during a live migration")
_REPEATEDLY = Text("at least {n} times in a day, most recently {when}")
_FIND_CAUSE = (
    Text("It can die again until the cause is fixed. See {suggestion} and {tasks_command}")
    .suggest("logs {node} --guest {vmid}")
    .format(tasks_command=Suggestion("tasks {vmid}", has_button=False))
)
RESTARTED_BY_HA = Text(
    "{kind} {vmid} on {node} stopped without a task {age}, and HA started it again. It was shut down from inside or killed",
    code="guest.restarted-by-ha",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
