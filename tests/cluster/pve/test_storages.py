"""Which storages can hold guests, which are shared, and who serves them."""

import pytest

from bot.cluster.impact.storage_guests import serves
from bot.cluster.pve.storage.storages import Storages
from bot.core.action import CommandResult


def storage(type_, *lines):
    text = f"{type_}: one\n" + "".join(f"\t{line}\n" for line in lines)
    return Storages.parse(CommandResult("pve01", 0, text, "")).by_id["one"]


@pytest.mark.parametrize(
    "content", ["images", "rootdir", "vm-vol", "ct-vol", "vm-state,iso", "backup,not-yet-invented"]
)
def test_guest_and_unknown_content_types_can_hold_guests(content):
    assert storage("nfs", f"content {content}").can_hold_guests


@pytest.mark.parametrize("content", ["none", "backup", "iso,vztmpl,snippets,import,backup"])
def test_file_content_types_cannot_hold_guests(content):
    assert not storage("nfs", f"content {content}").can_hold_guests


def test_default_content_depends_on_the_type():
    types = ("pbs", "cephfs", "esxi", "dir", "nvmeof", "vendor-plugin")
    assert [type_ for type_ in types if storage(type_).can_hold_guests] == ["dir", "nvmeof", "vendor-plugin"]


def test_nvme_over_fabrics_is_shared_and_has_a_server():
    found = storage("nvmeof", "portals 192.0.2.1:4420,[2001:db8::2]:4421", "subsysnqn nqn.test")
    assert found.is_shared
    assert serves("nas", ["192.0.2.1"], found)
    assert not serves("nas", ["192.0.2.9"], found)
