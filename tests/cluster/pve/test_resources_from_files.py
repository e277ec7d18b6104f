"""The guest list from /etc/pve means the same as the one that Proxmox VE 9.2's API gave in the same state."""

import re
import subprocess

import pytest

from bot.cluster.pve.members import Members
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pve.usage import ClusterUsage, parse_guests
from bot.core.action import CommandResult, ParseError
from tests.real_pve.replay import records
from tests.support.guest_files import under

ASK_API = ["pvesh", "get", "/cluster/resources", "--output-format", "json"]


def recorded(name, argv):
    return next(record.answer.stdout for record in records(name) if (record.node, record.argv) == ("pve01", argv))


def read_files(root, name, **changed):
    _, vmlist, rrd = re.split(r"(?m)^==> .* <==\n", recorded(name, ClusterUsage.ARGV))
    files = {".vmlist": vmlist, ".rrd": rrd, ".members": recorded(name, Members.ARGV)}
    files["storage.cfg"] = recorded(name, Storages.ARGV)
    for path, text in (files | changed).items():
        (root / "etc/pve" / path).parent.mkdir(parents=True, exist_ok=True)
        (root / "etc/pve" / path).write_text(text)
    (root / "pvesh").write_text('#!/bin/sh\necho "pvesh $*"\n')
    (root / "pvesh").chmod(0o755)
    argv = [under(root, word) for word in Resources.ARGV]
    return subprocess.run(argv, env={"PATH": f"{root}:/usr/bin"}, capture_output=True, text=True, check=True).stdout


def parse(text):
    return Resources.parse(CommandResult("pve01", 0, text))


@pytest.mark.parametrize("name", ["healthy", "node-off-30s", "node-off-recovered", "pvestatd-stopped"])
def test_it_agrees_with_the_api(tmp_path, name):
    ours, api = parse(read_files(tmp_path, name)), parse(recorded(name, Resources.ARGV))
    assert ours.guests == api.guests
    assert ours.guests
    # The usage changed between the two recordings.
    nodes, storages = [], []
    for resources in (ours, api):
        nodes.append({node: (capacity.memory, capacity.cpus) for node, capacity in resources.nodes.items()})
        storages.append({key: (room.size, room.is_there, room.is_shared) for key, room in resources.rooms.items()})
    assert (nodes[0], storages[0]) == (nodes[1], storages[1])


@pytest.mark.parametrize(("config", "lock"), [("lock: backup\n\n[old]\n", "backup"), ("[old]\nlock: snapshot\n", "")])
def test_a_lock_comes_from_the_current_configuration(tmp_path, config, lock):
    guest = parse(recorded("healthy", Resources.ARGV)).guests[100]
    changed = {f"nodes/{guest.node}/qemu-server/100.conf": config}
    assert parse(read_files(tmp_path, "healthy", **changed)).guests[100].lock == lock


def test_storages_follow_their_options(tmp_path):
    config = "nfs: nas\n\tnodes pve01,pve03\n\nlvm: san\n\tshared 1\n\tnodes pve02\n\ndir: old\n\tdisable\n"
    rooms = parse(read_files(tmp_path, "healthy", **{"storage.cfg": config})).rooms
    shared = {key for key, room in rooms.items() if room.is_shared}
    assert shared == {("pve01", "nas"), ("pve03", "nas"), ("pve02", "san")}
    assert {storage for _, storage in rooms.keys() - shared} == {"local"}


def test_the_layout_of_the_json_files_does_not_matter(tmp_path):
    usual = read_files(tmp_path, "healthy")
    compact = {name: re.sub(r"\s", "", (tmp_path / "etc/pve" / name).read_text()) for name in (".vmlist", ".members")}
    assert read_files(tmp_path, "healthy", **compact) == usual


def test_a_host_without_guests_needs_no_api(tmp_path):
    files = {".vmlist": '{\n"version": 1\n}\n', ".rrd": "pve2-storage/pve01/local:1798000000:100:10\n\0"}
    assert parse(read_files(tmp_path, "healthy", **files)).guests == {}


@pytest.mark.parametrize(
    ("name", "old", "new"),
    [
        (".vmlist", '"ids"', '"guests"'),
        (".vmlist", '"node"', '"host"'),
        (".vmlist", '"qemu"', '"vm"'),
        (".vmlist", "(?s),.*", "}"),
        (".vmlist", "[{}]", ""),
        (".members", '"nodelist"', '"nodes"'),
        (".members", '"online"', '"up"'),
        (".rrd", "pve-vm-9.0", "pve-vm-10.0"),
        (".rrd", "/100:", "/100:0:"),
        ("storage.cfg", r"(?m)^(\w+): (.*)", r"[\1.\2]"),
    ],
)
def test_the_api_answers_if_a_format_has_changed(tmp_path, name, old, new):
    read_files(tmp_path, "healthy")
    changed = re.sub(old, new, (tmp_path / "etc/pve" / name).read_text())
    assert read_files(tmp_path, "healthy", **{name: changed}).split() == ASK_API


def test_a_guest_list_under_a_new_key_is_not_taken_for_empty():
    assert parse_guests('{"version": 1}', "") == {}
    with pytest.raises(ParseError):
        parse_guests('{"version": 1, "guests": {"100": {"node": "pve01"}}}', "")


def test_a_standalone_host_lists_itself(tmp_path):
    members = '{\n"nodename": "pve01",\n"version": 0\n}\n'
    assert [*parse(read_files(tmp_path, "healthy", **{".members": members})).nodes] == ["pve01"]


@pytest.mark.parametrize("changed", [{".vmlist": ""}, {"storage.cfg": "storpool: fast\n"}], ids=["unread", "plugin"])
def test_the_api_answers_where_the_files_do_not(tmp_path, changed):
    assert read_files(tmp_path, "healthy", **changed).split() == ASK_API
