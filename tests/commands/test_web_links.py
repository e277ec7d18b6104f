"""Which replies link to Proxmox VE, to what, and through which node."""

import ast
import re
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import unquote, urlsplit

import pytest

import bot
from bot.approvals.messages import SHARE_KEY, InboundCommand
from bot.commands.cluster import Cluster
from bot.commands.policy import Rule
from bot.commands.result import Response
from bot.core.i18n import verbatim
from bot.demo.cluster.model.state import Power
from bot.demo.cluster.simulated import SimulatedCluster, pve_new, pve_prod
from bot.slack.outbound.replies import build_replies
from tests.commands.phrase_helpers import demo_processor
from tests.support.builders import ALICE, NOON_US
from tests.support.command_handlers import read_only_handler
from tests.support.in_process import OPT_IN_RULES
from tests.support.simulated_nodes import SimulatedNodes

PROXY = "https://pve.example.com"


def processor_for(state=None, rules=OPT_IN_RULES, **settings):
    demo = demo_processor(rules)
    nodes = SimulatedNodes(SimulatedCluster(state or pve_prod()))
    return replace(demo, clusters={"pve-prod": replace(demo.clusters["pve-prod"], nodes=nodes, **settings)})


def command(line, via="slack"):
    return InboundCommand(key="1", account=ALICE.account, line=line, channel="C0OPS", at_us=NOON_US, via=via)


def handle(line, processor=None, via="slack"):
    directory = SimpleNamespace(who=lambda _account: ALICE)
    return read_only_handler(processor or processor_for(), directory, lambda: NOON_US).handle(command(line, via))


def linked(line, processor=None, via="slack"):
    """Return "HOST RESOURCE" for a page and "console" for a console."""
    shown = []
    for link in handle(line, processor, via).answer.links:
        url = urlsplit(link.url)
        shown.append(f"{url.hostname} {unquote(url.fragment.partition('=')[2])}" if link.kind == "page" else link.kind)
    return shown


@pytest.mark.parametrize("via", ["slack", "cli"])
@pytest.mark.parametrize(
    ("line", "links"),
    [
        ("guests 100", ["pve01 qemu/100", "console"]),
        ("guests 102", ["pve01 lxc/102", "console"]),
        ("nodes pve02", ["pve02 node/pve02"]),
        ("nodes pve04", ["pve01 node/pve04"]),  # it is off
        ("clone 100", ["pve01 qemu/100", "console"]),
        ("resize the disk of qemu200 to 100", ["pve01 qemu/200", "console"]),
        ("increase the memory of vm nginx to 200", ["pve01 root"]),
        ("open the console of qemu100", ["pve01 qemu/100", "console"]),
        ("guest clone 102", ["pve01 lxc/102", "console"]),
        ("edit the firewall of pve03", ["pve01 node/pve03"]),
        ("add a user", ["pve01 root"]),
        ("delete vm 999", ["pve01 root"]),
        ("delete vm 100 and 101", ["pve01 root"]),
        *((line, []) for line in ("guests", "nodes", "status", "guests 999", "nonsense")),
    ],
)
def test_reply_links_to_its_object(line, links, via):
    assert linked(line, via=via) == links


def test_refused_change_links_to_its_guest_and_not_to_one_in_the_reason():
    processor = processor_for(protected_guests=frozenset({100}))
    assert linked('guest shutdown 100 --reason "for vm 101"', processor) == ["pve01 qemu/100", "console"]


@pytest.mark.parametrize("line", ["guests 100", "clone 100"])
def test_guest_of_a_dead_node_is_linked_through_another_without_a_console(line):
    state = pve_prod().with_power("pve04", Power.ON).with_power("pve01", Power.OFF)
    assert linked(line, processor_for(state)) == ["pve02 qemu/100"]


@pytest.mark.parametrize("line", ["nodes pve01", "add a user"])
def test_no_link_if_no_node_is_online(line):
    state = pve_prod()
    for node in state.layout.nodes:
        state = state.with_power(node, Power.OFF)
    assert linked(line, processor_for(state)) == []


def test_standalone_hosts_serve_only_themselves():
    processor = processor_for(pve_new().with_power("new03", Power.OFF), web_url=PROXY)
    assert linked("nodes new02", processor) == linked("shell on new02", processor) == ["new02 node/new02"]
    assert linked("nodes new03", processor) == []


def test_details_and_a_configured_url_cost_no_read():
    for line in ("guests 100", "nodes pve02"):
        assert len(handle(line).event.detail["outputs"]) == len(processor_for().process(line, ALICE).outputs)
    handled = handle("add a user", processor_for(web_url=PROXY))
    assert [link.url for link in handled.answer.links] == [f"{PROXY}/?mobile=0#v1:0:=root"]
    assert handled.event.detail["outputs"] == []


def test_the_reads_for_a_link_are_audited():
    assert len(handle("add a user").event.detail["outputs"]) == len(pve_prod().layout.nodes)


def test_a_link_does_not_wait_for_a_node_that_the_watch_found_silent():
    processor = replace(processor_for(), known_silent=lambda _cluster: ["pve01"])
    assert linked("add a user", processor) == ["pve02 root"]
    assert "pve01" not in {call.node for call in processor.clusters["pve-prod"].nodes.asked}


def test_a_barred_user_gets_no_link_and_causes_no_read():
    processor = processor_for(rules=[Rule(groups=frozenset({"others"}))], web_url=PROXY)
    assert linked("clone 100", processor) == []
    assert processor.clusters["pve-prod"].nodes.asked == []


def test_a_user_who_may_not_list_guests_gets_the_cluster():
    processor = processor_for(rules=[Rule(actions=frozenset({"guests"}), groups=frozenset({"others"}))])
    assert linked("delete vm 100", processor) == ["pve01 root"]


@pytest.mark.parametrize("line", ["add a user on east", "add a user --cluster east", "add a user --cluster=east"])
def test_a_named_cluster_is_linked(line):
    processor = processor_for()
    east = Cluster("east", SimpleNamespace(names=("east1",)), web_url="https://east.example.com")
    assert linked(line, replace(processor, clusters={**processor.clusters, "east": east})) == ["east.example.com root"]


@pytest.mark.parametrize("line", ["guests 100", "clone 100"])
def test_slack_shows_links_without_a_preview(line):
    answer = handle(line).answer
    (message,) = build_replies(answer, command(line), ALICE)
    texts = [block["elements"][0]["elements"] for block in message.payload["blocks"] if block["type"] == "rich_text"]
    assert texts[-1] == [
        {"type": "link", "url": answer.links[0].url, "text": "VM 100 in Proxmox VE"},
        {"type": "text", "text": " · "},
        {"type": "link", "url": answer.links[1].url, "text": "Console"},
    ]
    assert (message.payload["unfurl_links"], message.payload["unfurl_media"]) == (False, False)


def test_a_shared_report_has_no_preview_either():
    (message,) = build_replies(handle("guests 100").answer, command("guests 100"), ALICE)
    shared = Response("", message=verbatim("Shared"), shared=tuple(message.payload[SHARE_KEY]["messages"]))
    (copy,) = build_replies(shared, replace(command(""), reply_url="https://hooks.slack.com/1"), ALICE)
    assert copy.payload["unfurl_links"] is False


ADVICE = re.compile(r"\b(in|[Uu]se) Proxmox VE(?!')|in the web interface")
NOT_LINKED = (
    # A plan's Undo, and the notes of its card.
    *("Pause the VM in", "A finished backup can be removed", "Shut the guests down in", "Inside the VM, look for"),
    # These do not send the reader there.
    *("For what was done in", "To give them up", "Delete the duplicate line", "/etc/pve/nodes/{name} is left over"),
    "Only requests to the bot are listed",
    "This button is outdated",
    "Accounts and SSH keys in",  # printed by `init`
    "Delete files in the VM",  # shown in a guest's details, which have the links
    "{name} in Proxmox VE",  # the label of a link
)


def test_all_advice_to_use_proxmox_ve_is_marked():
    unmarked = []
    for path in Path(bot.__file__).parent.rglob("*.py"):
        source = path.read_text()
        if not ADVICE.search(source):
            continue
        calls = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Call)]
        marking = (call for call in calls if getattr(call.func, "attr", "") == "with_web_link")
        marked = {node for call in marking for node in ast.walk(call)}
        texts = (call for call in calls if getattr(call.func, "id", "") == "Text" and call not in marked)
        unmarked += [str(getattr(text.args[0], "value", "")) for text in texts]
    assert [text for text in unmarked if ADVICE.search(text) and not text.startswith(NOT_LINKED)] == []
