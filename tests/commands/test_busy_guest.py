"""A busy guest's details during a backup, and as a delegate reads them."""

from dataclasses import replace

import pytest

from bot.cluster.work import GuestChange, Stage, Work
from bot.core.i18n import verbatim
from bot.core.parsed_command import GuestEffect
from tests.actions.guest.backup_helpers import GUEST_S, Site
from tests.support.delegate_site import OPERATOR, DelegateSite, Neighbors

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(("vmid", "offered"), [(100, {"reboot", "shutdown"}), (103, {"start"})])
def test_changes_that_are_offered_during_a_backup_plan(engine, vmid, offered):
    site = Site(engine)
    site.start(f"guest backup {vmid} --storage local")
    site.tick(GUEST_S / 4)
    report = site.ask(f"guests {vmid}").report
    assert ": backup in progress · " in (report.summary or report.headline).render("en")
    lines = [button.line for button in report.buttons if button.line.startswith("guest ")]
    assert offered <= {line.split()[1] for line in lines}
    assert all(site.plan(line).steps for line in lines)
    site.cluster.close()


@pytest.mark.parametrize("stage", [Stage.QUEUED, Stage.RUNNING, Stage.UNKNOWN])
def test_delegate_learns_of_the_change_but_not_of_its_request_or_other_guests(stage):
    site = DelegateSite(Neighbors().build_state())
    summary = verbatim("Shut down VM 100 shop-web, VM 7711 payroll-a")
    change = GuestChange("secretid", "", summary, "shutdown", GuestEffect.STOPS, stage, 100, "pve01", "", False, "")
    work = Work(changes=(change,))
    clusters = {name: replace(each, load_work=lambda _us: work) for name, each in site.processor.clusters.items()}
    site.processor = replace(site.processor, clusters=clusters)

    shown = site.read("guests 100")
    assert "on pve01: shutdown " in shown
    assert not any(word in shown for word in ("secretid", "7711", "payroll"))
    assert "secretid" in site.answer("guests 100", OPERATOR).text
    assert bool(site.ask("guest start 100").proposal) == (stage is not Stage.UNKNOWN)
