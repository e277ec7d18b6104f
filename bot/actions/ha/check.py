"""What forbids each of HA's verbs, all of it at once."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from bot.action import Finding, Level, NoArgs, no
from bot.actions.ha import consequences, refusals, words
from bot.actions.ha.facts import Adding, Disarming, Facts, OfService, Setting
from bot.actions.ha.service import UNTOLD, Args
from bot.actions.ha.standing import disarmed, ground
from bot.actions.ha.typed import Sid
from bot.cluster import ha_words
from bot.cluster.ha import ERROR
from bot.cluster.ha_findings import CLEAR
from bot.cluster.ha_sight import sid_of
from bot.text import Text


def add(args: Adding, facts: Facts) -> list[Finding]:
    known = ((facts.resources, ha_words.ITS_GUESTS), (facts.file, words.ITS_FILE))
    if bad := ground(facts, *known) or [*facts.require_master(), *facts.offerable(_guest(args, facts))]:
        return bad
    return [*disarmed(facts), *consequences.add(args, facts)]


def remove(args: OfService, facts: Facts) -> list[Finding]:
    known = ((facts.resources, ha_words.ITS_GUESTS), (facts.rules, words.ITS_RULES))
    if bad := ground(facts, *known) or [*_managed(args, facts)]:
        return bad
    return [*_master_warning(facts), *disarmed(facts), *consequences.remove(args, facts)]


def set_(args: Setting, facts: Facts) -> list[Finding]:
    if bad := ground(facts, (facts.resources, ha_words.ITS_GUESTS)) or [*_managed(args, facts)]:
        return bad
    told, seen, sid = facts.told(args.sid), facts.seen(args.sid), facts.name(args.sid)
    # Only `disabled` is accepted then (pve-ha-manager 5.2.0, API2/HA/Resources.pm, check_service_state).
    if seen and seen[1] == ERROR:
        return [no(refusals.IN_ERROR.fill(sid=sid), CLEAR.fill(sid=sid, node=seen[0]))]
    if told and told.state == args.state:
        return [no(refusals.SAME.fill(sid=sid, state=told.state))]
    if args.state != "ignored" and (bad := [*facts.require_master()]):
        return bad
    return [*_master_warning(facts), *disarmed(facts), *consequences.set_(args, facts)]


def _master_warning(facts: Facts) -> Iterator[Finding]:
    """Taking a guest out of HA stays possible without a master: it is how one regains manual control."""
    if problem := facts.master_problem:
        yield replace(problem, level=Level.WARNING)


def disarm(args: Disarming, facts: Facts) -> list[Finding]:
    if bad := ground(facts, (facts.ha_package, ha_words.ITS_PACKAGE)):
        return bad
    bad = [*facts.require_master(), *_packages(facts), *facts.offerable(_needless(facts))]
    return bad or [*consequences.disarm(args, facts)]


def arm(_args: NoArgs, facts: Facts) -> list[Finding]:
    if bad := ground(facts, (facts.ha_package, ha_words.ITS_PACKAGE)):
        return bad
    is_disarmed = facts.state is not None and bool(facts.state.disarm)
    bad = [*facts.require_master(), *_packages(facts), *([] if is_disarmed else [no(refusals.NOT_DISARMED)])]
    return bad or [*consequences.arm(facts)]


def _guest(args: Adding, facts: Facts) -> Iterator[Finding]:
    """The wrong kind has the button of the right one only where that would not be refused in its turn."""
    guest = facts.guest(args.sid)
    if guest is None:
        yield no(refusals.NO_SUCH_GUEST.fill(id=args.sid.id))
        return
    sid = sid_of(guest)
    others = [*_unfit(args, facts, Sid(sid))]
    if args.sid.kind and sid != args.sid:
        yield no(refusals.WRONG_KIND.fill(typed=args.sid, is_=sid), ask="" if others else f"ha add {sid}")
    yield from others


def _unfit(args: Adding, facts: Facts, sid: Sid) -> Iterator[Finding]:
    if facts.file.any and facts.file.any.is_template:
        yield no(refusals.TEMPLATE.fill(sid=sid))
    if told := facts.told(sid):
        state, seen = args.state or UNTOLD, facts.seen(sid)
        can_set = state != told.state and not (seen and seen[1] == ERROR)
        yield no(
            refusals.ALREADY.fill(sid=sid, state=told.state), ask=f"ha set {sid} --state {state}" if can_set else ""
        )


def _needless(facts: Facts) -> Iterator[Finding]:
    state = facts.state
    if state and state.disarm:
        yield no(refusals.DISARMED_ALREADY.fill(state=state.disarm), ask="ha arm")
    if not (state and state.services) and not facts.armed:
        yield no(refusals.NOT_USED)


def _managed(args: Args, facts: Facts) -> Iterator[Finding]:
    if facts.told(args.sid) is None:
        known = ", ".join(sorted(facts.wanted.by_sid)) if facts.wanted else ""
        fix: Text | None = KNOWN.fill(services=known) if known else None
        yield no(refusals.NOT_MANAGED.fill(sid=facts.name(args.sid)), fix)


def _packages(facts: Facts) -> Iterator[Finding]:
    """Each node has a watchdog to let go of, and each may be the manager that takes the command."""
    online = {node: one for node, one in facts.ha_package.by_node.items() if facts.views.online(node)}
    if old := [node for node, one in online.items() if not one.can_disarm]:
        yield no(refusals.TOO_OLD.fill(nodes=", ".join(old)), words.UPGRADE)


KNOWN = Text(en="It looks after {services}", fr="Elle s'occupe de {services}")
