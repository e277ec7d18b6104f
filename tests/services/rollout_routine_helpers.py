"""What test_rollout_routine.py shares with other tests."""

from dataclasses import replace
from pathlib import Path

import pytest

from bot.app.factories.base import _rule
from bot.approvals.messages import InteractionType
from bot.approvals.request import State
from bot.approvals.routine import is_routine
from bot.cli.init import config_file, template
from bot.demo.cluster.model.guests import NFS, GuestSpec
from bot.slack.views.request_card import render_card
from tests.support.builders import ALICE, BOB
from tests.support.rollout_harness import RolloutHarness, three_nodes

TWO = "reboot pve01,pve02"
_INIT = config_file.validate(Path("config.toml"), template.render("lab", '{ name = "pve01", host = "192.0.2.1" }'))
GUESTS = (
    GuestSpec(140, "qemu", "web", "pve03", storage=NFS),
    GuestSpec(150, "qemu", "spare", "pve02", runs=False, storage=NFS),
    GuestSpec(151, "lxc", "cache", "pve02", runs=False, storage=NFS),
    GuestSpec(152, "qemu", "scratch", "pve02", runs=False, storage="local-lvm"),
    GuestSpec(153, "lxc", "proxy", "pve01", runs=False, storage=NFS),
)


@pytest.fixture
def site(engine):
    state = three_nodes()
    state = replace(state, layout=replace(state.layout, guests=(*state.layout.guests, *GUESTS)))
    harness = RolloutHarness(engine, state, tuple(map(_rule, _INIT.policy)))
    for user in (ALICE, BOB):
        harness.people.known[user.account.user] = replace(user, groups=user.groups | {"operators"})
    yield harness
    harness.cluster.close()


def after_first_node(site, line=TWO):
    id_ = site.approved(line)
    site.tick()
    assert [child.state for child in site.children(id_)] == [State.SUCCEEDED]
    site.clock.advance(30)
    return id_


def confirm(site, line):
    id_ = site.submit(line)
    assert is_routine(site.get(id_).plan)
    site.act(InteractionType.APPROVE, id_, ALICE)
    return id_


def card(site, id_):
    return str(render_card(site.get(id_), site.clock(), "en").blocks)
