"""The menu that finds a guest, and the forms of `guest`, on the whole bot."""

import pytest

from bot.slack.handlers.modal_window import PLACEHOLDER
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import blocks_text, request_cards, submit_request, until

pytestmark = pytest.mark.integration
ALICE, BOB, OPS = "U0ALICE", "U0BOB", "C0OPS"
POLICY = """
[people.alice]
accounts = ["T0LOCAL/U0ALICE"]

[people.carol]
accounts = ["T0LOCAL/U0CAROL"]

[groups.owners]
people = ["alice", "carol"]

[[policy]]
clusters = ["pve-prod"]
groups = ["owners"]
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("guest-forms")
    (folder / "policy.toml").write_text(POLICY)
    with running_demo(folder) as demo:
        demo.sim("guests", cluster="pve-new")
        until(lambda: "config reloaded" in (folder / "said").read_text() or None)
        yield demo


@pytest.fixture
def demo(site):
    yield site
    for view in reversed(site.sim("state")["views"]):
        if view["type"] == "modal":
            site.sim("close", user=view["user"], view_id=view["id"])


def reply(demo, line, user=ALICE, channel=OPS):
    """Not for a command that opens a form: the form ends the wait, and may come before the reply."""
    return demo.sim("slash", user=user, channel=channel, text=line)["messages"][0]


def search(demo, message, text, user=ALICE):
    where = {"channel": message["channel"], "ts": message["ts"]}
    answer = demo.sim("suggest", user=user, **where, action_id="find-guest", value=text)
    assert answer["ack"]["ok"], answer
    return [option["value"] for option in answer["options"]]


def modal_with(demo, words):
    def find():
        views = [view for view in demo.sim("state")["views"] if view["type"] == "modal"]
        is_ready = views and views[-1]["callback_id"] != PLACEHOLDER and words in str(views[-1]["blocks"])
        return views[-1] if is_ready else None

    return until(find, lambda: str(demo.sim("state")["views"]))


def fields(view):
    return {block["block_id"]: block["element"] for block in view["blocks"] if block["type"] == "input"}


def press(demo, message, label):
    rows = [block["elements"] for block in message["blocks"] if block["type"] == "actions"]
    (button,) = [button for row in rows for button in row if button.get("text", {}).get("text") == label]
    where = {"channel": message["channel"], "ts": message["ts"]}
    demo.sim("click", user=ALICE, **where, action_id=button["action_id"], value=button["value"])


def await_card(demo, words):
    return until(lambda: next((card for card in request_cards(demo) if words in blocks_text(card["blocks"])), None))


@pytest.mark.parametrize(("line", "vmid"), [("overview", 100), ("guests", 201), ("guests --sort cpu", 300)])
def test_a_list_leads_to_a_guest(demo, line, vmid):
    demo.send_command("overview")
    message = reply(demo, line)
    (option,) = search(demo, message, f"mu{vmid}")
    where = {"channel": OPS, "ts": message["ts"]}
    answer = demo.sim("click", user=ALICE, **where, action_id="find-guest", value=option)
    (details,) = answer["messages"]
    assert f"VM {vmid} qemu{vmid}" in details["text"]
    assert "find-guest" not in str(details["blocks"])


def test_a_barred_user_finds_none_of_the_clusters_guests(demo):
    demo.send_command("overview")
    message = reply(demo, "overview", BOB, "C0NEW")
    assert search(demo, message, "qemu", BOB) == []
    assert {line.split()[-1] for line in search(demo, message, "", BOB)} == {"pve-new"}
    where = {"channel": "C0NEW", "ts": message["ts"]}
    forged = demo.sim("click", user=BOB, **where, action_id="find-guest", value="guests 300 --cluster pve-prod")
    assert "qemu300" not in str(forged["messages"])


def test_a_bare_command_asks_for_the_guest_and_then_offers_its_snapshots(demo):
    snapshot = submit_request(demo, "guest snapshot 101 before")
    snapshot.click(ALICE, "approve")
    snapshot.becomes("done")
    demo.send_command('guest rollback --reason "bad upgrade"')
    first = modal_with(demo, "Guest")
    assert [*fields(first)] == ["guest", "reason"]
    assert demo.sim("submit", user=ALICE, view_id=first["id"], values={"guest": "two words"})["errors"]
    demo.sim("submit", user=ALICE, view_id=first["id"], values={"guest": "qemu101"})
    second = modal_with(demo, "before · ")
    assert (second["id"], [*fields(second)]) == (first["id"], ["snapshot", "reason", "ticket", "dry_run"])
    demo.sim("submit", user=ALICE, view_id=second["id"], values={"snapshot": "before"})
    assert "bad upgrade" in blocks_text(await_card(demo, "Roll back VM 101")["blocks"])


def test_a_guest_without_snapshots_gets_the_reason_and_no_form(demo):
    demo.send_command("guest rollback 300")
    assert fields(modal_with(demo, "has no snapshots")) == {}


def test_an_unknown_guest_can_be_corrected(demo):
    demo.send_command("guest rollback 999")
    view = modal_with(demo, "999")
    assert fields(view)["guest"]["initial_value"] == "999"


def test_a_reboot_is_forced_only_if_ticked(demo):
    for values, summary in (({}, "Reboot VM 200"), ({"force": ["yes"]}, "Reset VM 200")):
        press(demo, reply(demo, "guests 200"), "Reboot…")
        view = modal_with(demo, "Unsaved data is lost")
        assert "initial_options" not in fields(view)["force"]
        demo.sim("submit", user=ALICE, view_id=view["id"], values=values)
        await_card(demo, summary)
