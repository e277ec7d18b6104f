"""Property strings, by the rules of pve-common 9.2.1, JSONSchema.pm."""

import pytest

from bot.cluster.parsing.property_string import parse_boolean, parse_properties


@pytest.mark.parametrize(
    ("text", "properties"),
    [
        ("", {}),
        ("local:vm-100-disk-0,backup=0", {"file": "local:vm-100-disk-0", "backup": "0"}),
        ("backup=0,local:vm-100-disk-0", {"file": "local:vm-100-disk-0", "backup": "0"}),
        ("file=ceph:vm-100-disk-0", {"file": "ceph:vm-100-disk-0"}),
        ("serial=YQ==,model=a b", {"serial": "YQ==", "model": "a b"}),
        ("none,, ,media=cdrom,", {"file": "none", "media": "cdrom"}),
        (" order=scsi0;net0\n", {"order": "scsi0;net0"}),
        ("=1,size=", {"size": ""}),
    ],
)
def test_properties(text, properties):
    assert parse_properties(text, "file") == properties


@pytest.mark.parametrize(
    ("words", "value"),
    [
        (("1", "on", "Yes", "TRUE"), True),
        (("0", "off", "No", "FALSE"), False),
        ((None, "", "2", "enabled"), None),
    ],
)
def test_booleans(words, value):
    assert {parse_boolean(word) for word in words} == {value}
