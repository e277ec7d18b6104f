"""The URLs of Proxmox VE's web interface and consoles."""

from urllib.parse import parse_qs, urlsplit

import pytest

from bot.cluster.pve.web_interface import WebInterface
from bot.core.action import Report, Severity
from bot.core.attachments import WebTarget
from bot.core.i18n import verbatim
from tests.support.builders import make_plan

HOSTS = {"pve01": "10.0.1.11", "pve02": "10.0.1.12"}
PROXY = "https://pve.example.com"


def urls(target, hosts=HOSTS, url=""):
    return [link.url for link in WebInterface("pve-prod", hosts, url).links(target)]


@pytest.mark.parametrize(
    ("target", "paths"),
    [
        (WebTarget(via="pve01"), ["?mobile=0#v1:0:=root"]),
        (WebTarget(node="pve02", via="pve01"), ["?mobile=0#v1:0:=node%2Fpve02"]),
        (
            WebTarget(node="pve02", vmid=100, kind="qemu", has_console=True, via="pve01"),
            ["?mobile=0#v1:0:=qemu%2F100", "?console=kvm&novnc=1&vmid=100&node=pve02&resize=scale"],
        ),
        (
            WebTarget(node="pve02", vmid=102, kind="lxc", has_console=True, via="pve01"),
            ["?mobile=0#v1:0:=lxc%2F102", "?console=lxc&xtermjs=1&vmid=102&node=pve02&resize=scale"],
        ),
    ],
)
def test_formats(target, paths):
    assert urls(target) == [f"https://10.0.1.11:8006/{path}" for path in paths]
    assert urls(target, url=f"{PROXY}/") == [f"{PROXY}/{path}" for path in paths]


@pytest.mark.parametrize(
    ("ssh_host", "address"),
    [
        ("pve01.example.com", "pve01.example.com:8006"),
        ("2001:db8::11", "[2001:db8::11]:8006"),
        *((host, "pve01:8006") for host in ("127.0.0.1", "::1", "localhost", "fe80::1%eth0", "a#b", "a\\b", "a:22")),
    ],
)
def test_default_address(ssh_host, address):
    (url,) = urls(WebTarget(via="pve01"), {"pve01": ssh_host})
    assert urlsplit(url).netloc == address


@pytest.mark.parametrize("via", ["", "other.example.com"])
def test_no_link_without_a_configured_node(via):
    assert urls(WebTarget(node="pve01", via=via)) == []


def test_text_from_a_node_stays_one_value():
    name = "x&cmd=login#:@other.example/|> <!here"
    page, console = urls(WebTarget(node=name, vmid=100, kind=name, has_console=True, via="pve01"))
    (node,) = urls(WebTarget(node=name, via="pve01"))
    assert {urlsplit(url).netloc for url in (page, console, node)} == {"10.0.1.11:8006"}
    assert parse_qs(urlsplit(console).query)["node"] == [name]
    assert urlsplit(node).fragment.count(":") == 2
    assert not set("<>| @") & set(page + console + node)


def test_web_url_covers_a_single_host_but_not_one_beside_a_cluster():
    host = WebTarget(node="pve02", via="pve02", is_standalone=True)
    assert urls(host, {"pve02": "10.0.1.12"}, PROXY)[0].startswith(PROXY)
    assert urls(host, HOSTS, PROXY)[0].startswith("https://10.0.1.12:8006/")


def test_a_result_is_linked_only_if_it_refers_to_the_web_interface():
    interface = WebInterface("pve-prod", HOSTS)
    plain = Report(Severity.NOTE, verbatim("done"))
    advising = Report(Severity.NOTE, verbatim("done"), next=(verbatim("restore it").with_web_link(),))
    assert interface.link_result(plain, make_plan()).links == ()
    assert [link.url for link in interface.link_result(advising, make_plan()).links] == urls(WebTarget(via="pve01"))
