"""Snapshots, a rollback and a deletion on a phone."""

import pytest
from playwright.sync_api import expect

from tests.browser.helpers import RUN_MS, layout_problems
from tests.browser.page_helpers import type_line
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import Card, request_cards, submit_request


def test_a_rollback_shows_its_losses_and_needs_a_second_person(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        demo.sim("guests", cluster="pve-new")
        page = windows(demo.about["page"], toured=False, viewport={"width": 390, "height": 2000})
        page.locator("#channels button", has_text="pve-new").click()
        messages = page.locator("#messages > li")
        type_line(page, '/pve-cluster guest snapshot db before-upgrade --reason "PostgreSQL 18"')
        expect(page.locator("#messages")).to_contain_text("pauses for a moment", timeout=RUN_MS)
        picture(page, "snapshot-card")
        messages.get_by_role("button", name="Confirm", exact=True).click()
        expect(page.locator("#messages")).to_contain_text("— done", timeout=RUN_MS)

        type_line(page, "/pve-cluster guest rollback db before-upgrade")
        card = messages.filter(has_text="waiting for approval")
        expect(card).to_contain_text("is lost", timeout=RUN_MS)
        assert layout_problems(card) == []
        picture(page, "rollback-card")
        page.get_by_label("You are").select_option(label="carol")
        card.get_by_role("button", name="Review and approve").click()
        page.get_by_role("dialog").get_by_role("button", name="Approve", exact=True).click()
        expect(messages.filter(has_text="Roll back VM 133").first).to_contain_text("— done", timeout=RUN_MS)
        picture(page, "rollback-result")
        page.close()


@pytest.fixture(scope="module")
def with_snapshots(disposable_demo):
    for words in ("101 snap-20270109-2005", "200 snap-20270109-2005", "200 snap-20270109-2006"):
        card = submit_request(disposable_demo, f"guest snapshot {words}")
        card.click("U0ALICE", "approve")
        card.becomes("done")
    return disposable_demo


@pytest.mark.parametrize(
    ("person", "several", "submit"),
    [("U0BOB", "En supprimer plusieurs…", "Continuer"), ("U0ALICE", "Delete several…", "Continue")],
)
def test_snapshots_with_different_names_are_chosen_by_taps(with_snapshots, windows, picture, person, several, submit):
    page = windows(with_snapshots.about["page"], viewport={"width": 390, "height": 1100})
    page.get_by_label("You are").select_option(person)
    type_line(page, "/pve-cluster guests --snapshots")
    button = page.get_by_role("button", name=several)
    expect(button).to_be_visible()
    picture(page, f"snapshot-buttons-{person}")
    button.click()
    form = page.locator("#modal")
    form.get_by_label("101 qemu101 · snap-20270109-2005").check()
    form.get_by_label("200 qemu200 · snap-20270109-2006").check()
    expect(form.get_by_label("200 qemu200 · snap-20270109-2005")).not_to_be_checked()
    assert layout_problems(form) == []
    picture(page, f"snapshot-form-{person}")
    form.get_by_role("button", name=submit, exact=True).click()

    card = page.locator("#messages > li", has_text="qm delsnapshot 101").filter(has_text="waiting for approval")
    expect(card).to_contain_text("snap-20270109-2005 (")
    expect(card).to_contain_text("snap-20270109-2006 (")
    assert layout_problems(card) == []
    picture(page, f"snapshot-deletion-{person}")
    pending = Card(with_snapshots, request_cards(with_snapshots)[-1]["ts"])
    pending.click(person, "cancel")
    pending.becomes("cancelled by the requester")
    page.close()
