"""login_prelude.sh and inspect_login.sh, run against stand-ins for the user database, sudo and sshd."""

import shlex
import shutil
from types import SimpleNamespace

import pytest

from bot.cli.init.node_login import NodeLogin
from bot.connectors.ssh.reader import READER_PATH, sudoers_rule
from bot.core.i18n import UserError
from tests.support.script_sandbox import Sandbox

KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
FILES = {
    "/var/lib/pvebot/.ssh/authorized_keys": f"restrict {KEY}\nssh-rsa OTHER\n",
    "/etc/sudoers.d/pve-cluster-bot-pvebot": sudoers_rule("pvebot"),
    READER_PATH: "program",
    "/writable": "",
}
PROGRAMS = {
    "getent": 'echo "pvebot:*:999:999:pve-cluster-bot read-only login:$PWD/var/lib/pvebot:/bin/sh"',
    "id": "case $1 in -u) echo 999 ;; *) echo pvebot adm ;; esac",
    # Root seems to own everything, and the user can write the paths that the file `writable` lists.
    "find": f'[ "$1" = -H ] || exec {shutil.which("find")} "$@"',
    "runuser": 'shift 3; if [ "$1" = test ]; then grep -qxF "${3#"$PWD"}" writable; else "$@"; fi',
    "sshd": 'echo "authorizedkeysfile $PWD/etc/ssh/keys/%u"',
    "sudo": "",
    "visudo": "",
}


@pytest.fixture
def node(tmp_path):
    node = Sandbox(tmp_path, FILES, PROGRAMS)
    node.path(READER_PATH).chmod(0o755)
    return node


def inspect(node):
    def run(line, _timeout_s):
        return node.run(shlex.split(line.removesuffix("</dev/null")))

    return NodeLogin(SimpleNamespace(host="pve01", run=run), "pvebot", KEY).inspect()


def test_an_installed_login_is_recognized(node):
    state = inspect(node)
    assert (state.is_ours, state.has_sudo, state.is_home_protected) == (True, True, True)
    assert (state.lines, state.other_keys, state.groups) == ([f"restrict {KEY}"], 1, ["adm"])
    assert state.has_reader("program")
    assert state.root_lines == {}


def test_the_key_is_found_in_all_of_roots_files(node):
    paths = ("/etc/pve/priv/authorized_keys", "/root/.ssh/authorized_keys.org", "/etc/ssh/keys/root")
    for path in paths:
        node.write(path, f"ssh-rsa ADMIN\n{KEY}\n")
    assert inspect(node).root_lines == {path: [KEY] for path in paths}


def test_a_home_that_the_user_can_change_is_read_as_the_user(node):
    node.write("/writable", "/var/lib/pvebot\n")
    assert not inspect(node).is_home_protected
    assert any(call.startswith("runuser -u pvebot -- find -L") for call in node.calls)


def test_a_reader_that_the_user_can_replace_does_not_count(node):
    node.write("/writable", "/usr/local\n")
    state = inspect(node)
    assert (state.has_whole_rule, state.reader_digest) == (True, "")


def test_an_alias_of_root_is_refused(node):
    node.stand_in("id", "echo 0")
    with pytest.raises(UserError):
        inspect(node)


def test_sshd_settings_in_mixed_case_are_read(node):
    node.stand_in("sshd", 'echo "AuthorizedKeysFile $PWD/etc/ssh/keys/%u"')
    node.write("/etc/ssh/keys/root", f"{KEY}\n")
    assert inspect(node).root_lines == {"/etc/ssh/keys/root": [KEY]}


def test_sshd_settings_without_key_files_are_an_error(node):
    node.stand_in("sshd", "echo port 22")
    with pytest.raises(UserError):
        inspect(node)
