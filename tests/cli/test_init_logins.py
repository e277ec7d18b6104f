"""The decisions of `init` when it switches between root and the read-only login."""

import tomllib
from dataclasses import fields

import pytest
import tomlkit

from bot.cli.init import config_file
from bot.cli.init.node_login import LoginState
from bot.cli.init.reader_access import earlier_sources, merge_sources
from bot.cli.init.shells import HostGroup
from tests.cli.shell import SLACK

KEY = "ssh-ed25519 AAAA"
NODES = 'nodes = [{ name = "pve01", host = "10.0.1.11" }]'
QNETD = 'name = "q", host = "10.0.1.100"'
OTHER = '[clusters.other]\nnodes = [{ name = "lab01", host = "10.0.9.11" }]\n'
CONFIGS = {
    "plain": f"[clusters.a]\ndefault = true\n{NODES}\nqnetd = {{ {QNETD} }}\n{OTHER}",
    "tables apart": (
        f'[clusters.a]\ndefault = true\n{NODES}\n{OTHER}[http]\n[clusters.a.ssh]\nkey = "own"\n'
        '[clusters.a.qnetd]\nname = "q"\nhost = "10.0.1.100"\n'
    ),
    "inline": f"[clusters]\na = {{ default = true, {NODES}, qnetd = {{ {QNETD} }} }}\n{OTHER}",
    "dotted": f'[clusters.a]\ndefault = true\n{NODES}\nssh.user = "ops"\nssh.sudo = true\nqnetd = {{ {QNETD} }}\n{OTHER}',
    "inherited": f'[ssh]\nuser = "ops"\nreader = true\n[clusters.a]\ndefault = true\n{NODES}\nqnetd = {{ {QNETD} }}\n{OTHER}',
}
READER, ROOT = {"user": "pvebot", "reader": True}, {"user": "root", "sudo": False, "reader": False}


def line(sources, options="restrict", comment="pve-cluster-bot"):
    return f'from="{sources}",{options} {KEY} {comment}'


def state(**values):
    return LoginState(**{one.name: () for one in fields(LoginState)} | {"root_lines": {}} | values)


@pytest.mark.parametrize("text", CONFIGS.values(), ids=CONFIGS)
def test_switching_one_group_leaves_the_login_of_the_others(text, tmp_path):
    def logins():
        config = config_file.validate(tmp_path / "config.toml", text)
        found = {group: next(iter(group.logins(config).values())) for group in HostGroup.all_in(config)}
        return {group: (login.user, login.sudo, bool(login.reader)) for group, login in found.items()}

    text = f"{SLACK}\n{text}"
    for values, is_qdevice in ((READER, False), (READER, True), (ROOT, False), (ROOT, True), (READER, True)):
        before, document = logins(), tomlkit.parse(text)
        config_file.set_login(document, "a", values, is_qdevice=is_qdevice)
        text = document.as_string()
        expected = (values["user"], values["reader"], values["reader"])
        assert logins() == before | {HostGroup("a", is_qdevice): expected}, text


def test_enabling_changes_restores_the_config():
    document = tomlkit.parse(CONFIGS["plain"])
    for values, is_qdevice in ((READER, False), (READER, True), (ROOT, False), (ROOT, True)):
        config_file.set_login(document, "a", values, is_qdevice=is_qdevice)
        document = tomlkit.parse(document.as_string())
    assert document.unwrap() == tomllib.loads(CONFIGS["plain"])


@pytest.mark.parametrize(
    ("present", "is_exact", "wanted"),
    [
        ([], False, [line("10.0.1.5")]),
        ([KEY, line("10.0.1.5", "pty")], False, [line("10.0.1.5")]),
        ([line("10.0.1.0/24")], False, [line("10.0.1.0/24")]),
        ([line("10.0.1.0/24")], True, [line("10.0.1.5")]),
        ([line("10.0.2.5")], False, [line("10.0.2.5"), line("10.0.1.5")]),
        ([line("10.0.2.5", 'restrict,command="wrap"')], True, [line("10.0.2.5", 'restrict,command="wrap"')]),
    ],
)
def test_the_key_ends_up_restricted_and_keeps_the_administrators_options(present, is_exact, wanted):
    assert state(lines=present).wanted_lines(line("10.0.1.5"), is_exact=is_exact) == wanted


def test_a_root_line_that_may_be_the_administrators_own_is_kept():
    ours = [line("10.0.1.5"), line("10.0.1.5", comment="by-hand"), f"{KEY} pve-cluster-bot"]
    found = state(root_lines={"/a": [*ours, f"{KEY} alice@laptop"], "/b": [KEY]})
    assert found.removable_root_lines == {"/a": ours}


@pytest.mark.parametrize(("is_protected", "sources"), [(True, ["10.0.0.0/8"]), (False, ["10.0.1.5"])])
def test_the_login_cannot_widen_the_addresses_of_a_later_root_key(is_protected, sources):
    found = state(lines=[line("10.0.0.0/8")], is_home_protected=is_protected)
    assert merge_sources(earlier_sources(found), ["10.0.1.5"]) == sources
