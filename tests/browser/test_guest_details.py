"""A guest's details on a phone: they fit one screen, and their buttons lead on."""

import re

import pytest
from playwright.sync_api import expect

from tests.browser.helpers import layout_problems
from tests.browser.page_helpers import type_line
from tests.demo.charts_helpers import picture as shared_picture
from tests.support.deadlines import scaled

pytestmark = pytest.mark.smoke

REPLY_MS = scaled(30_000)
PHONE = {"width": 390, "height": 844}
TOPS = "elements => elements.map(element => element.getBoundingClientRect().top)"


@pytest.mark.parametrize(
    ("user", "graph", "back"), [("U0ALICE", "Graph", "Details"), ("U0BOB", "Graphique", "Détails")]
)
def test_details_lead_to_the_graph_and_back(demo, windows, picture, user, graph, back):
    page = windows(demo.about["page"], viewport=PHONE)
    page.select_option("#person", user)
    type_line(page, "/pve-cluster guests 100")
    messages = page.locator("#messages > li")  # on a slow machine, these include preliminary results
    reply = messages.filter(has_text="VM 100 qemu100").filter(has=page.get_by_role("button")).last
    expect(reply).to_contain_text("10.20.1.10", timeout=REPLY_MS)
    picture(reply, f"guest-details-{user}")
    assert layout_problems(reply) == []
    assert reply.bounding_box()["height"] < PHONE["height"]

    reply.get_by_role("button", name=graph).click()
    expect(reply.get_by_role("button", name=back)).to_be_visible(timeout=REPLY_MS)
    picture(reply, f"guest-graph-{user}")
    assert "VM 100" in shared_picture(demo, "history.png")["alt_txt"]

    reply.get_by_role("button", name=back).click()
    expect(reply).to_contain_text("10.20.1.10", timeout=REPLY_MS)
    type_line(page, "/pve-cluster guests --sort cpu")
    reply = messages.filter(has=page.locator("table")).filter(has_text="--sort cpu").last
    expect(reply).to_be_visible(timeout=REPLY_MS)
    picture(reply, f"guests-sorted-{user}")
    assert layout_problems(reply) == []
    page.close()


@pytest.mark.parametrize("line", ["guests 100", "clone 100"])
def test_reply_links_to_the_guest_and_its_console(demo, windows, picture, line):
    page = windows(demo.about["page"], viewport=PHONE)
    page.select_option("#person", "U0ALICE")
    type_line(page, f"/pve-cluster {line}")
    reply = page.locator("#messages > li").filter(has_text=line).filter(has=page.get_by_role("link")).last
    guest = reply.get_by_role("link", name="VM 100 in Proxmox VE")
    expect(guest).to_have_attribute("href", re.compile(r"/\?mobile=0#v1:0:=qemu%2F100$"), timeout=REPLY_MS)
    console = reply.get_by_role("link", name="Console")
    expect(console).to_have_attribute("href", re.compile(r"/\?console=kvm&novnc=1&vmid=100&node=pve01"))
    picture(reply, f"links-{line.split()[0]}")
    # One measurement for both links, because the page scrolls whenever a message arrives.
    guest_top, console_top = guest.or_(console).evaluate_all(TOPS)
    assert guest_top == console_top
    assert layout_problems(reply) == []
    page.close()
