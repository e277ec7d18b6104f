"""`links add`, `priority` and `remove` in the demo, with a link on the management network."""

from collections.abc import Iterator

import pytest

from tests.demo.demo_process import Demo, running_demo
from tests.demo.request_cards import Card, submit_request

pytestmark = pytest.mark.integration

ADD = "links add 2 pve01=10.0.0.11 pve02=10.0.0.12 pve03=10.0.0.13 pve04=10.0.0.14"


@pytest.fixture(scope="module")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        running.sim("node", node="pve04", power="on")
        yield running


def done(card: Card, by: str = "U0BOB") -> None:
    card.click(by, "approve") if "approve" in card.buttons else card.send(card.open_form(by), by)
    card.becomes("done")


def test_a_link_is_added_ranked_and_removed(demo: Demo) -> None:
    card = submit_request(demo, ADD)
    assert "+    ring2_addr: 10.0.0.11" in card.full_plan()
    done(card)
    assert "is loaded on all nodes" in card.text
    assert "Link 2" in demo.send_command("links")
    done(submit_request(demo, "links priority 2=10"), "U0ALICE")
    assert "priority 10" in demo.send_command("links")
    done(submit_request(demo, "links remove 2"))
    assert "Link 2" not in demo.send_command("links")


def test_removing_only_link_between_two_nodes_is_refused(demo: Demo) -> None:
    demo.sim("link", node="pve03", link=0, up=False)
    assert "is known to work between these nodes" in demo.send_command("links remove 1")
    demo.sim("link", node="pve03", link=0, up=True)
