"""What `return --all` restores from a record when nodes or storages are left out."""

from dataclasses import replace

import pytest

from bot.actions.return_node.left_out import LeftOut, StorageNames
from bot.cluster.operations.outage.record import Outage
from bot.cluster.operations.outage.scripts import CEPH_ACTIVE_NAME
from bot.cluster.operations.outage.steps import up_steps
from bot.cluster.operations.reboot.boot import awaited_storages
from bot.core.i18n import UserError

NODES = ("pve01", "pve02", "pve03")
# As 0.4.0 stores it.
STORED = {
    "boot_ids": dict.fromkeys(NODES, "02fd0d77-25e6-402f-b600-501c137f5571"),
    "ceph_node": "pve01",
    "disarmed": True,
    "guests": [
        {
            "group": [1, 1, 0, 1],
            "id": 100,
            "name": "web",
            "node": "pve01",
            "storages": ["nfs"],
            "tool": "qm",
            "up_s": 0,
        },
        {"group": [1, 0, 2, 0], "id": 200, "name": "db", "node": "pve02", "storages": [], "tool": "pct", "up_s": 0},
    ],
    "noout": True,
    "remote_storages": {node: ["nfs"] for node in NODES},
    "storages": {node: ["rbd"] for node in NODES},
}
OLD = Outage.of({"outage": STORED})
NEW = replace(
    OLD,
    guests=(OLD.guests[0], replace(OLD.guests[1], other_storages=("rbd",))),
    ceph_nodes=("pve01", "pve03"),
    ceph_storages=("rbd",),
    stops_in_background=True,
)


def test_a_record_of_0_4_0_keeps_its_preconditions():
    assert LeftOut(OLD).preconditions() == {"outage": STORED}


def test_the_approved_preconditions_hold_what_was_left_out():
    left_out = LeftOut(NEW, ["pve01"], ["nfs"])
    assert LeftOut.of(left_out.preconditions()) == left_out


@pytest.mark.parametrize("record", [OLD, NEW])
def test_no_step_needs_a_node_or_storage_that_is_left_out(record):
    steps = up_steps(LeftOut(record, ["pve01"], ["nfs", "pve03/rbd"]).rest, NODES, None)
    assert {step.on for step in steps} == {"pve02", "pve03"}
    assert [(step.on, id_) for step in steps for id_ in awaited_storages(step)] == [("pve02", "rbd")]
    assert not any("arm-ha" in step.argv for step in steps)


def test_another_ceph_node_takes_over():
    steps = up_steps(LeftOut(NEW, ["pve01"]).rest, NODES, None)
    assert [step.on for step in steps if {CEPH_ACTIVE_NAME, "noout"} & {*step.argv}] == ["pve03"] * 2


def test_ceph_is_not_awaited_without_its_storages():
    rest = LeftOut(NEW, storages=["rbd"]).rest
    assert ([guest.id for guest in rest.guests], rest.noout, rest.disarmed) == ([100], False, True)
    assert not any(CEPH_ACTIVE_NAME in step.argv for step in up_steps(rest, NODES, None))


@pytest.mark.parametrize("word", ["", "nas,", "a b", "pve01/", "pve01/a/b", "$(id)"])
def test_invalid_storage_names(word):
    with pytest.raises(UserError):
        StorageNames(word)
