"""On a phone, the window, the card, the direct message and Home show the same result, in either language."""

from dataclasses import dataclass

import pytest
from playwright.sync_api import expect

from tests.browser.helpers import RUN_MS, layout_problems
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import Card, request_cards, submit_request, until
from tests.demo.request_cards import messages as messages_of

PHONE = {"width": 390, "height": 844}


@dataclass(frozen=True)
class Reader:
    user: str
    language: str
    force_off: str
    start: str
    moved: str
    outdated: str


READERS = [
    Reader("U0ALICE", "en", "Force off", "Start", "has moved to pve02", "Outdated by"),
    Reader("U0BOB", "fr", "Forcer l'arrêt", "Démarrer", "a migré vers pve02", "Dépassé par"),
]


def approve(demo, summary):
    def find_pending():
        cards = (Card(demo, card["ts"]) for card in request_cards(demo))
        return next((card for card in cards if summary in card.text and "deny" in card.buttons), None)

    card = until(find_pending)
    if "approve" in card.buttons:
        card.click("U0CAROL", "approve")
    else:
        card.approve("U0CAROL")


def button(place, label):
    return place.get_by_role("button", name=label, exact=True)


@pytest.mark.parametrize("reader", READERS, ids=lambda reader: reader.language)
def test_result_is_the_same_everywhere(windows, picture, tmp_path, reader):
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport=PHONE)
        page.select_option("#person", reader.user)
        places, messages, modal = page.locator("#channels button"), page.locator("#messages"), page.locator("#modal")

        def look(name, shown):
            shown.scroll_into_view_if_needed()
            assert layout_problems(shown) == []
            picture(page, f"one-result-{reader.language}-{name}")

        demo.sim("guest_fault", vmid=200, name="hung", on=True)
        failed = submit_request(demo, "guest shutdown 200 --timeout 10", reader.user)
        approve(demo, "Shut down VM 200")
        failed.becomes("failed", within_s=RUN_MS / 1000)
        places.last.click()
        direct = messages.locator("> li").last
        expect(direct).to_contain_text(f"{failed.request_id},")
        expect(button(direct, reader.force_off)).to_be_visible()
        look("direct", direct)

        places.first.click()
        look("home", button(messages, reader.force_off))
        button(messages, reader.force_off).click()
        approve(demo, "Force VM 200")
        expect(button(modal, reader.start)).to_be_visible(timeout=RUN_MS)
        look("window", modal)
        modal.get_by_role("button").last.click()
        places.last.click()
        expect(messages).to_contain_text(reader.outdated, timeout=RUN_MS)
        expect(button(messages, reader.force_off)).to_have_count(0, timeout=RUN_MS)
        look("outdated", messages.locator("> li", has_text=reader.outdated).last)

        def find_reply():
            replies = [message for message in messages_of(demo) if message.get("thread_ts") == failed.ts]
            return next((reply for reply in replies if "Outdated by" in str(reply["blocks"])), None)

        assert "--force" not in str([block for block in until(find_reply)["blocks"] if block["type"] == "actions"])

        demo.sim("guest_fault", vmid=102, name="unstartable", on=True)
        migration = submit_request(demo, "guest migrate 102 pve02", reader.user)
        approve(demo, "Migrate CT 102")
        migration.becomes("failed", within_s=RUN_MS / 1000)
        expect(direct).to_contain_text(reader.moved, timeout=RUN_MS)
        expect(button(direct, reader.start)).to_be_visible()
        look("migration-direct", direct)
        if reader.language == "en":
            places.nth(1).click()
        card = messages.locator("> li", has_text=reader.moved).first
        expect(button(card, reader.start)).to_be_visible(timeout=RUN_MS)
        look("migration-card", card)
        page.close()
