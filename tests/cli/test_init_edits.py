"""How `init` edits config.toml and known_hosts, and reads `from=`."""

import codecs

import pytest

from bot.cli.init import config_file
from bot.config.loader import ConfigError, load
from bot.connectors.ssh.enrollment import DiscoveredNode
from bot.connectors.ssh.host_keys import read_known_hosts, without_host
from bot.connectors.ssh.key_restrictions import allows, is_generated
from bot.core.names import NodeName

SLACK = '[slack]\nbot_token = "env:A"\napp_token = "env:B"  # ours\n'
NODE = '{ name = "pve01", host = "10.0.1.11" }'
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"
LAYOUTS = {
    "one line": f"{SLACK}[clusters.a]\nnodes = [{NODE}]",
    "comments": f"{SLACK}[clusters.a]\nnodes = [\n  {NODE}  # rack 3\n  # more soon\n]\n\n# Web\n[http]\nport = 1\n",
    "array of tables": f'{SLACK}[[clusters.a.nodes]]\nname = "pve01"\nhost = "10.0.1.11"\n[http]\nport = 1\n',
    "split": f'[clusters.a]\nnodes = [{NODE}]\n{SLACK}[clusters.a.ssh]\nuser = "root"\n',
    "dotted": f"clusters.a.nodes = [{NODE}]\n{SLACK}",
    "dotted in a table": f"[clusters]\na.nodes = [{NODE}]\na.channels = []\n{SLACK}",
    "inline": f"{SLACK}[clusters]\na = {{ nodes = [{NODE}] }}\n",
}


def host(name, address):
    return DiscoveredNode(NodeName(name), address, 22, is_online=True, keys=frozenset())


@pytest.mark.parametrize("text", LAYOUTS.values(), ids=LAYOUTS)
def test_hosts_are_added_to_any_layout(tmp_path, text):
    path = tmp_path / "config.toml"
    path.write_text(text)
    with config_file.edit(path) as document:
        config_file.add_node(document, "a", host("pve02", "10.0.1.12"))
        config_file.update_host(document, "a", "pve01", {"port": 2222})
    with config_file.edit(path) as document:
        config_file.add_qdevice_host(document, "a", host("qnetd", "10.0.1.100"))
    with config_file.edit(path) as document:
        config_file.add_node(document, "b", host("lab01", "10.0.9.11"))
        config_file.add_node(document, "b", host("lab02", "10.0.9.12"))
    a, b = load(path).clusters.values()
    assert [(node.name, node.port) for node in a.nodes] == [("pve01", 2222), ("pve02", 22)]
    assert (a.default, a.qnetd.host, b.default, len(b.nodes)) == (True, "10.0.1.100", False, 2)
    assert all(line[line.index("#") :] in path.read_text() for line in text.splitlines() if "#" in line)


@pytest.mark.parametrize(("mark", "encoding"), [(codecs.BOM_UTF8, "utf-8"), (codecs.BOM_UTF16_LE, "utf-16-le")])
def test_an_edit_keeps_the_encoding_and_line_endings(tmp_path, mark, encoding):
    path, text = tmp_path / "config.toml", LAYOUTS["comments"].replace("\n", "\r\n")
    path.write_bytes(mark + text.encode(encoding))
    with config_file.edit(path) as document:
        document["http"]["port"] = 2
    assert path.read_bytes() == mark + text.replace("port = 1", "port = 2").encode(encoding)


def test_a_node_is_added_to_node_tables_that_are_apart(tmp_path):
    path, node = tmp_path / "config.toml", '[[clusters.a.nodes]]\nname = "pve0{0}"\nhost = "10.0.1.1{0}"\n'
    path.write_text(node.format(1) + SLACK + node.format(2))
    with config_file.edit(path) as document:
        config_file.add_node(document, "a", host("pve03", "10.0.1.13"))
        config_file.add_node(document, "a", host("pve04", "10.0.1.14"))
        config_file.update_host(document, "a", "pve02", {"port": 2222})
    assert [(one.name, one.port) for one in load(path).clusters["a"].nodes] == [
        ("pve01", 22),
        ("pve02", 2222),
        ("pve03", 22),
        ("pve04", 22),
    ]


def test_an_invalid_edit_is_not_saved(tmp_path):
    path = tmp_path / "config.toml"
    path.write_text(LAYOUTS["one line"])
    with pytest.raises(ConfigError), config_file.edit(path) as document:
        config_file.add_node(document, "a", host("pve01", "10.0.1.12"))
    assert path.read_text() == LAYOUTS["one line"]


@pytest.mark.parametrize("patterns", ["10.0.1.11,10.0.1.12", "10.0.1.*", "10.0.1.11,10.0.1.1?"])
def test_removing_a_hosts_key_keeps_it_for_others(patterns):
    others = f"# 10.0.1.11 was reinstalled\n@revoked 10.0.1.11 {KEY}\n"
    text = without_host(f"{others}{patterns} {KEY}\n10.0.1.11 {KEY}\n", "10.0.1.11", 22)
    assert [len(read_known_hosts(text, address, 22).keys) for address in ("10.0.1.11", "10.0.1.12")] == [0, 1]
    assert text.startswith(others)


@pytest.mark.parametrize(
    ("options", "source", "is_allowed"),
    [
        ("restrict", "10.0.1.5", True),
        ('from="10.0.1.0/24"', "10.0.1.5", True),
        ('from="10.0.1.*"', "10.0.1.5", True),
        ('from="10.0.1.5"', "10.0.1.0/24", False),
        ('from="10.0.1.5"', "10.0.1.50", False),
        ('from="0.0.0.0/0"', "::1", False),
        ('restrict,from="10.0.1.0/24,!10.0.1.5"', "10.0.1.5", False),
    ],
)
def test_from_patterns(options, source, is_allowed):
    assert allows([f"{options} {KEY}"], source) is is_allowed


def test_a_forced_command_is_not_mistaken_for_inits_line():
    assert is_generated(f'from="10.0.1.5",restrict {KEY} pve-cluster-bot')
    assert not is_generated(f'from="10.0.1.5",restrict,command="wrapper" {KEY} pve-cluster-bot')
