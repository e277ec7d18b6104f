"""`reset` in the demo turns an isolated member into a standalone host."""

from collections.abc import Iterator
from urllib.error import HTTPError

import pytest

from tests.demo.demo_process import Demo, running_demo
from tests.demo.request_cards import Card, request_cards, submit_request, until

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    """pve04, which has no guests, is on; all its links are cut."""
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        running.sim("node", node="pve04", power="on")
        for link in (0, 1):
            running.sim("link", node="pve04", link=link, up=False)
        yield running


def test_a_node_with_guests_is_not_separated(demo: Demo) -> None:
    assert "guests" in demo.send_command("reset pve02")


def test_a_stuck_node_is_separated_after_its_name_was_typed(demo: Demo) -> None:
    card: Card = submit_request(demo, "reset pve04")
    form = card.open_form("U0BOB")
    assert card.send(form, "U0BOB", typed="pve-prod")["errors"].keys() == {"typed"}
    card.send(form, "U0BOB", typed="pve04")
    done = card.becomes("done")
    assert "stands alone; 5 keys are authorized" in done
    card.tells("/pve-cluster remove pve04")
    assert "pve04 is still listed in the cluster, but is now a standalone host" in demo.send_command("status")


def test_long_plan_is_sent_in_full_on_request(demo: Demo) -> None:
    card = Card(demo, request_cards(demo)[-1]["ts"]) if request_cards(demo) else submit_request(demo, "reset pve04")
    demo.sim("click", user="U0ALICE", view_id=card.open_form("U0ALICE", "form/plan"), action_id="file/plan")
    files = until(lambda: [one for one in demo.sim("state")["files"] if one["channel"] == "D0ALICE"] or None)
    assert "rm -f /etc/pve/corosync.conf" in demo.read(f"file/{files[0]['id']}")
    with pytest.raises(HTTPError, match="403"):
        demo.read(f"file/{files[0]['id']}", token="wrong")
