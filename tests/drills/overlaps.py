"""Judge which requests overlap and which wait, by their commands and the nodes' steps. Nothing here reads claims."""

from tests.drills.held_step import guests_in
from tests.drills.oracle import DrillFailedError

_EMERGENCIES = {"recover", "expected", "power"}
_PASSED_BY_FORCE = {"update", "reboot", *_EMERGENCIES}


def check_overlap(site, plan, step, held):
    """Fail unless the step may start while the step of the `held` run is active."""
    ticket = held.step.ticket
    if _is_thaw(plan):
        is_allowed = True
    elif held.plan.action != "guest":
        is_uninvolved = step.on not in held.plan.line.split()
        is_allowed = _is_forced(plan) and held.plan.action in _PASSED_BY_FORCE and is_uninvolved
    elif plan.action == "guest":
        is_allowed = not guests_in(step.argv, site) & guests_in(ticket.argv, site)
    elif plan.action in _EMERGENCIES:
        is_allowed = step.on_bmc or step.wait or not _guests_of(plan) & guests_in(ticket.argv, site)
    else:
        is_allowed = False
    if not is_allowed:
        raise DrillFailedError("forbidden overlap", f"`{plan.line}` runs beside `{held.plan.line}` on {ticket.node}")


def check_wait(site, plan, holders):
    """Fail if an urgent request still waits, although only unrelated guest work holds claims."""
    if _is_thaw(plan) and holders and not any(_is_thaw(holder.plan) for holder in holders):
        raise DrillFailedError("thaw held up", f"`{plan.line}` waits for `{holders[0].plan.line}`")
    is_urgent = plan.action in _EMERGENCIES or _is_forced(plan)
    if is_urgent and holders and not any(_may_delay(site, plan, holder.plan) for holder in holders):
        raise DrillFailedError("emergency held up", f"`{plan.line}` waits for `{holders[0].plan.line}`")


def check_order(site, request, waiting):
    """Fail if the request starts while one of the `waiting` ones, approved earlier, changes one of its guests."""
    plan = request.plan
    if plan.action in _EMERGENCIES or _is_forced(plan) or _is_thaw(plan):
        return
    for other in waiting:
        is_earlier = other.approved_us < request.approved_us and not other.parent_id  # a rollout gives way
        if is_earlier and _changed_guests(site, other.plan) & _changed_guests(site, plan):
            raise DrillFailedError("overtaken", f"`{plan.line}` starts before `{other.plan.line}`")


def _changed_guests(site, plan):
    changes = (step for step in plan.steps if not step.wait)
    return _guests_of(plan) or {vmid for step in changes for vmid in guests_in(step.argv, site)}


def _may_delay(site, plan, ahead):
    if ahead.action != "guest":
        return True
    if plan.action == "recover" and all(step.on in plan.line.split() for step in ahead.steps):
        return False
    guests = _guests_of(ahead)
    for rule in dict(site.state.layout.files).get("ha/rules.cfg", "").split("\n\n"):
        partners = {vmid for vmid in site.state.layout.all_guests if f":{vmid}" in rule}
        if rule.startswith("resource-affinity") and partners & guests:
            guests |= partners
    return bool(guests & _guests_of(plan))


def _is_thaw(plan):
    return (plan.action, plan.subcommand) == ("guest", "thaw")


def _is_forced(plan):
    """With a timeout, it takes its turn as a clean change does."""
    words = plan.line.split()
    return plan.action == "guest" and "--force" in words and "--timeout" not in words


def _guests_of(plan):
    if plan.action == "guest":
        return {guest["vmid"] for guest in plan.preconditions.get("guest_list", [plan.preconditions])}
    return set(map(int, plan.preconditions["targets"])) if plan.action == "recover" else set()
