"""The README's example on a phone, and its picture. `make pictures` copies the picture to docs/."""

from playwright.sync_api import expect

from tests.browser.helpers import RUN_MS, layout_problems
from tests.browser.page_helpers import type_line
from tests.demo.demo_process import running_demo
from tests.support.doc_commands import readme_example


def test_example_shows_what_the_readme_promises(windows, picture, tmp_path):
    change, history, verify = readme_example()
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], toured=False, viewport={"width": 390, "height": 1500})
        messages = page.locator("#messages > li")
        type_line(page, change)
        expect(messages.filter(has_text="waiting for approval")).to_be_visible()
        page.get_by_label("You are").select_option(label="carol")
        messages.get_by_role("button", name="Approve", exact=True).click()
        expect(page.locator("#messages")).to_contain_text("— done", timeout=RUN_MS)

        type_line(page, history)
        changes = messages.filter(has_text=history).last
        for fact in ("100", "alice", "carol", "done"):
            expect(changes).to_contain_text(fact)
        assert layout_problems(changes) == []
        type_line(page, verify)
        expect(messages.last).to_contain_text("intact", timeout=RUN_MS)
        picture(page, "readme-example")

        page.set_viewport_size({"width": 1320, "height": 1500})
        demo.sim("guests", cluster="pve-new")
        type_line(page, "/pve-cluster overview")
        expect(messages.last).to_contain_text("pve-new · 3 nodes")
        messages.last.evaluate("message => message.style.border = '12px solid transparent'")
        picture(messages.last, "overview")
        page.close()
