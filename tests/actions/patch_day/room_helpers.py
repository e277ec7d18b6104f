"""What test_room.py shares with other tests."""

from dataclasses import replace

from bot.demo.cluster.model import pmxcfs, thin_pools
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.workloads import with_shared_disks
from tests.actions.patch_day.harness import PLAIN, PatchDay

GIB = 1 << 30

PROXY = GuestSpec(100, "lxc", "proxy", "pve01", storage="local-lvm")


def cluster(*guests, by_ha=True, rules="", **free_gib):
    layout = with_shared_disks(PLAIN.layout)
    day = PatchDay(replace(PLAIN, layout=replace(layout, guests=guests)))
    for spec in guests if by_ha else ():
        day.run(f"ha add {spec.id} --accept replication")
    if rules:
        set_rules(day, rules)
    leave_free(day, **free_gib)
    return day


def set_rules(day, rules):
    files = (*day.cluster.situation.pve_of("pve01").files, ("ha/rules.cfg", rules))
    day.cluster.change(lambda state: pmxcfs.write(state, "pve01", files=files))


def leave_free(day, **free_gib):
    for node, gib in free_gib.items():
        day.cluster.change(lambda state, node=node, gib=gib: thin_pools.with_free(state, node, int(gib * GIB)))


def before(word, action):
    """Return a hook that acts before the first step with this word in its command."""
    return lambda step: action() if word in step.argv else None
