"""A refusal offers another way first, and that way plans."""

import json
from functools import partial

import pytest

from bot.demo.cluster.model import thin_pools
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.slack.handlers.command_form import CommandFormHandler
from bot.slack.outbound.replies import render_report
from bot.slack.views.command_form import FormChoices, render_command_form
from tests.actions.guest.restore_cases import with_free
from tests.actions.guest.snapshots_helpers import STORAGES, cluster
from tests.actions.patch_day.harness import NODES, PatchDay
from tests.support.builders import ALICE

pytestmark = pytest.mark.integration

SHARE = "\nnfs: share\n\tserver 192.0.2.9\n\texport /backup\n\tpath /mnt/pve/share\n\tcontent backup\n"


def site(*, crowded=("pve02",)):
    guests = [
        GuestSpec(100, "qemu", "web", "pve01", storage="nfs"),
        GuestSpec(101, "qemu", "db", "pve01", storage="nfs"),
    ]
    for node in crowded:
        first = 100 * int(node[-1])
        guests += [GuestSpec(first + number, "qemu", f"busy{first + number}", node) for number in range(30)]
    files = (("storage.cfg", STORAGES + SHARE),)
    return PatchDay(ClusterState(Layout(nodes=NODES, has_qdevice=False, guests=tuple(guests), files=files)))


def refuse(day, line):
    response = day.processor.process(line, ALICE)
    assert response.blocked, response.refusal
    return response.report


def find_offer(day, line):
    """Return the alternative's command, having checked that it plans."""
    offers = [finding.command for finding in refuse(day, line).findings if finding.code == "request.alternative"]
    assert len(offers) <= 1
    assert all(day.plan(offer).steps for offer in offers)
    return offers[0] if offers else None


@pytest.mark.parametrize(
    ("line", "offer"),
    [
        ("guest migrate 100 pve02", "guest migrate 100 pve03"),
        ("guest migrate 100,101 pve02", "guest migrate 100,101 pve03"),
        ("guest migrate 100 pve02 --accept space", "guest migrate 100 pve03"),
        ("guest migrate 100 pve02 --reason 'Noisy fan'", "guest migrate 100 pve03 --reason='Noisy fan'"),
        ("evacuate pve01 --to pve02", "evacuate pve01"),
        ("reboot pve01 --to pve02", "reboot pve01"),
        ("guest migrate 100 pve01", None),
        ("guest migrate 100 pve09", None),
    ],
)
def test_full_target_leads_to_an_eligible_one(line, offer):
    assert find_offer(site(), line) == offer


def test_offline_target_leads_to_an_eligible_one():
    day = site(crowded=())
    day.cluster.power("pve02", Power.OFF)
    assert find_offer(day, "guest migrate 100 pve02") == "guest migrate 100 pve03"


@pytest.mark.parametrize(
    "line", ["guest migrate 100 pve02", "guest migrate 100,101 pve02", "evacuate pve01 --to pve02"]
)
def test_no_target_is_offered_if_all_are_full(line):
    day = site(crowded=("pve02", "pve03"))
    assert find_offer(day, line) is None
    codes = {finding.code for finding in refuse(day, line).findings}
    assert codes == {"evacuate.insufficient-memory", "risk.can-accept"} | codes & {"evacuate.not-in-maintenance"}


def test_full_backup_storage_leads_to_one_with_room():
    day = site(crowded=())
    day.change(storage_free=(("share", 0),))
    assert find_offer(day, "guest backup 100 --storage share") == "guest backup 100 --storage local"
    shown = json.dumps(
        [part.block for part in render_report(refuse(day, "guest backup 100 --storage share"), "en", "")]
    )
    assert shown.index("--storage local") < shown.index("--accept space")


@pytest.mark.parametrize("free", [0, 2 << 30])
def test_storage_that_is_too_small_is_not_offered(free):
    day = site(crowded=())
    day.change(storage_free=(("share", 0), ("local", free)))
    assert find_offer(day, "guest backup 100 --storage share") is None


def test_full_storage_of_a_restore_leads_to_another():
    day = PatchDay(with_free(1 << 30))
    assert find_offer(day, "guest restore 131 --node new02 --storage local-lvm") == "guest restore 131 --node new02"
    assert find_offer(day, "guest restore 131 --storage local-lvm") == "guest restore 131"


def test_snapshot_on_a_full_pool_leads_to_a_backup_if_a_job_names_its_storage():
    for jobs, offer in (
        ("", None),
        ("vzdump: nightly\n\tschedule 02:00\n\tall 1\n\tstorage local\n\n", "guest backup web"),
    ):
        day = cluster(jobs=jobs)
        day.cluster.change(lambda state: thin_pools.with_free(state, "pve01", 1 << 20))
        assert find_offer(day, "guest snapshot web") == offer


def test_snapshot_whose_ram_does_not_fit_leads_to_one_without():
    day = cluster()
    day.cluster.change(lambda state: thin_pools.with_free(state, "pve01", 3 << 30))
    assert find_offer(day, "guest snapshot web --ram") == "guest snapshot web"


def render_form(day, line, language="en"):
    begun = CommandFormHandler(None, None, day.processor, None).parse_partial(line)
    (name,) = day.processor.clusters
    menus = day.processor.load_menus(begun.subcommand.menu, begun, name)
    return render_command_form(begun, FormChoices((name,), NODES, guest="VM 100 web", menus=menus), "C0OPS", language)


@pytest.mark.parametrize("full", [("pve02",), ("pve02", "pve03")])
def test_form_gives_each_full_target_its_reason_and_continues_only_with_an_eligible_one(full):
    day = cluster()
    for node in full:
        day.cluster.change(partial(thin_pools.with_free, node=node, free=1 << 20))
    form = render_form(day, "guest migrate web")
    shown = json.dumps(form)
    assert "No eligible target" not in shown
    assert all(f"Cannot migrate to {node}" in shown for node in full)
    has_target = len(full) == 1
    assert ("submit" in form) == has_target
    assert any(block["type"] == "input" for block in form["blocks"]) == has_target


@pytest.mark.parametrize(("guest", "does_shutdown_help"), [("web", False), ("cold", False), ("zvol", True)])
def test_snapshots_advise_a_shutdown_only_if_it_helps(guest, does_shutdown_help):
    day = cluster(f"guest snapshot {guest} first")
    (refusal,) = refuse(day, f"guest migrate {guest} pve02").findings
    assert refusal.code == "evacuate.local-snapshots"
    assert ("Shut the guest down" in refusal.fix.render("en")) == does_shutdown_help
    if does_shutdown_help:
        day.run(f"guest shutdown {guest}")
        assert day.plan(f"guest migrate {guest} pve02").steps
