"""Claims for tests of the queue and the store."""

from bot.core.claims import Claims, ClaimType, GuestStep, guest_key


def guest_claims(*vmids, on="pve01", type_=ClaimType.GUEST, target="", resources=()):
    """Claim one step on a node for each guest. With a `target`, the guests take memory there."""
    steps = tuple(GuestStep(number, on, guest_key(vmid)) for number, vmid in enumerate(vmids))
    return Claims(
        type_,
        guests=frozenset(step.guest for step in steps),
        nodes=frozenset({on, target or on}),
        arrivals=frozenset((target, vmid) for vmid in vmids if target),
        resources=frozenset(resources),
        steps=steps,
    )


def shutdown_claims(*vmids):
    return guest_claims(*vmids, type_=ClaimType.CLEAN_STOP)


def force_claims(vmid, on="pve01"):
    return guest_claims(vmid, on=on, type_=ClaimType.FORCE)


def emergency_claims(absent="pve03", *vmids):
    return Claims(ClaimType.EMERGENCY, frozenset(map(guest_key, vmids)), frozenset({absent}))


def node_claims(node="pve03", *vmids):
    return Claims(ClaimType.NODE, frozenset(map(guest_key, vmids)), frozenset({node}))
